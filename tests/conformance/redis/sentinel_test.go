package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
	goredis "github.com/redis/go-redis/v9"
)

// testSentinel moves the leadership and expects that a client with Sentinels follows. All nodes stay up, so the client learns of the new
// leader only from the message +switch-master.
func testSentinel(t *testing.T, cluster *nodes.Cluster, port redisPort) {
	operator := must.Get(holdfast.New(holdfast.Config{Addresses: cluster.Addresses(), Key: cluster.Operator}))(t)
	defer operator.Close()
	client := goredis.NewFailoverClient(&goredis.FailoverOptions{
		MasterName: "mymaster", SentinelAddrs: slices.Clone(port.nodes), SentinelPassword: port.password, Password: port.password,
	})
	defer client.Close()
	// The client asks for the master, and then subscribes on another connection. It would miss a change in between.
	must.Do(t, client.Ping(t.Context()).Err())
	var moves []time.Duration
	for range 3 {
		if _, err := operator.Cluster().TransferLeadership(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		nodes.Await(t, "following the leader", func() error {
			_, leading, _ := strings.Cut(cluster.Leader(t).Redis, ":")
			info, err := client.Info(t.Context(), "server").Result()
			if err == nil && !strings.Contains(info, "\r\ntcp_port:"+leading+"\r\n") {
				err = fmt.Errorf("%s leads, and the client uses\n%s", leading, info)
			}
			return err
		})
		moves = append(moves, time.Since(began))
	}
	if slices.Min(moves) > time.Second { // other programs may delay some of them
		t.Errorf("the client followed the leader after %s, want a second at most", moves)
	}
}
