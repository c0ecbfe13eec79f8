package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestRedisPort_MistakesAreNamed(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, harness.ClusterConfig{
		Size: 3, RedisNamespace: "shop", Args: []string{"--redis-final-delete", "sess:*", "--redis-advertise-addr", "redis.example.com:6379"},
	})
	c.startAll()
	c.awaitNewestLevel()
	n := c.nodes[0]
	client := must.Get(harness.DialRedis(t.Context(), n.RedisAddr, c.Redis))(t)
	defer client.Close()
	for _, command := range []string{"LLEN a-secret", "LLEN a-secret", "RPUSH a-secret x", "SET sess:1 x", "DEL sess:1"} {
		_, _ = client.Do(strings.Fields(command)...)
	}
	c.says(exitDone, "doctor", "rejected LLEN, RPUSH from the API key", "announces the same Redis address")
	metrics := n.ask("GET", "/metrics", "", "").Body
	if strings.Count(n.log(), `"LLEN"`) != 1 || n.logged("a-secret") || !strings.Contains(metrics, `holdfast_redis_refused_total{command="llen"} 2`) {
		t.Error("the log or the metrics are wrong")
	}

	old := miniredis.RunT(t)
	must.Do(t, old.Set("sess:1", "logged out in the cluster"))
	must.Get(old.SetAdd("user:1", "sess:1"))(t)
	migrate := "migrate redis --from redis://" + old.Addr() + " --to redis://:" + c.Redis + "@" + n.RedisAddr
	c.says(exitDone, migrate, "1 sets", "warning: NOT copied: 1 key that the cluster has finally deleted")
	c.says(exitFailed, migrate+" --strict", "--strict is set")
	c.says(exitDone, migrate+" --match session:*", "found no keys to copy")

	// The second copy only moves the expiries. It must add no slack, or the third would keep the outdated values.
	for _, step := range []struct {
		value string
		ttl   time.Duration
	}{{"ada", 30 * time.Minute}, {"ada", time.Hour}, {"logged out", time.Hour + 50*time.Second}} {
		must.Do(t, old.Set("sess:2", step.value))
		old.HSet("sess:3", "user", step.value)
		old.SetTTL("sess:2", step.ttl)
		old.SetTTL("sess:3", step.ttl)
		c.says(exitDone, migrate, "1 strings, 1 hashes")
	}
}
