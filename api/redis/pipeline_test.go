package redis_test

import (
	"strings"
	"testing"
)

func TestPipeline_RejectedCommandHasNoEffect(t *testing.T) {
	c := serve(t, nil).dial(t)
	for _, rejected := range []string{
		"SET " + strings.Repeat("k", 1025) + " v",
		"EVALSHA a08c9c69b7c07ae2485190873b90d128a23e502d 1 lock v 1.5", // Laravel's Cache::add
	} {
		c.wantPipeline("SET k v, "+rejected+", DEL k", "OK, (error) ERR, (integer) 1")
		for _, other := range []string{"DEL k", "GETDEL k"} {
			c.wantPipeline("SET k v, MULTI, "+rejected+", "+other+", EXEC", "OK, OK, QUEUED, QUEUED, [(error) ERR")
			c.want("(integer) 0", "DBSIZE")
		}
	}
}
