package redis

import (
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/session"
)

// Rejection describes a command that Holdfast doesn't support. It never contains arguments, which may be secret.
type Rejection struct {
	What   string // such as "LPUSH", or a script with its SHA-1
	Key    string // name of the client's API key
	Remedy string
}

const (
	keepInRedis = "give the application's queue, cache, and pub/sub a URL that points to Redis; only its sessions and locks belong here"
	otherLabel  = "other"
	scriptLabel = "script"
	fullLabel   = "too_large"
)

// unsupported lists the Redis commands that a report may name. Any other word could be a part of a secret.
var unsupported = strings.Split("append,bitcount,bitfield,bitop,bitpos,blmove,blmpop,blpop,brpop,brpoplpush,bzmpop,bzpopmax,bzpopmin,config set,copy,dump,"+
	"eval_ro,evalsha_ro,fcall,fcall_ro,function,geoadd,geodist,geopos,georadius,geosearch,getbit,getrange,hexpire,hgetdel,hgetex,hincrbyfloat,hpersist,hpexpire,"+
	"hrandfield,hscan,hsetex,hstrlen,httl,incrbyfloat,json.del,json.get,json.set,lindex,linsert,llen,lmove,lmpop,lpop,lpos,lpush,lpushx,lrange,lrem,lset,ltrim,"+
	"move,msetnx,object,pfadd,pfcount,pfmerge,psubscribe,publish,pubsub,randomkey,restore,rpop,rpoplpush,rpush,rpushx,script flush,sdiff,sdiffstore,setbit,"+
	"setrange,sinter,sintercard,sinterstore,smove,sort,spop,spublish,srandmember,ssubscribe,subscribe,sunion,sunionstore,swapdb,xack,xadd,xautoclaim,xclaim,"+
	"xdel,xgroup,xinfo,xlen,xpending,xrange,xread,xreadgroup,xrevrange,xtrim,zadd,zcard,zcount,zincrby,zinterstore,zmpop,zmscore,zpopmax,zpopmin,zrange,"+
	"zrangebylex,zrangebyscore,zrank,zrem,zremrangebyrank,zremrangebyscore,zrevrange,zrevrangebyscore,zrevrank,zscan,zscore,zunionstore", ",")

// probes lists the commands with which clients and monitoring tools find out what a server can do. They expect errors.
var probes = strings.Fields("acl client cluster command config debug lastsave latency memory module readonly readwrite sentinel slowlog")

// noteUnknown reports a command that doesn't exist here. For a subcommand, the name has two words.
func (c *conn) noteUnknown(name string) {
	name = strings.ToLower(name)
	first, _, _ := strings.Cut(name, " ")
	switch {
	case slices.Contains(unsupported, name):
		c.noteRejected(name, strings.ToUpper(name), keepInRedis)
	case !slices.Contains(probes, first):
		c.noteRejected(otherLabel, "an unknown command", "check that the client speaks the Redis protocol, and that it uses no Redis module")
	}
}

func (c *conn) noteScript(sha string) {
	c.noteRejected(scriptLabel, "the Lua script with the SHA-1 "+sha, "Holdfast runs only the scripts of common session stores and locks: keep the feature that sends this one in Redis")
}

// noteFailed reports a command that has failed because its script is unknown, or because its set or hash is full.
func (c *conn) noteFailed(st *step) {
	isFull := func(r session.ValueResult) bool { return r.Fault == session.ValueTooLarge }
	switch {
	case st.fault == errUnknownScript:
		c.noteScript(scriptSHA(string(st.args[1])))
	case len(st.ops) > 0 && len(st.ops[0].Fields) > 0 && (st.fault == errTooLarge || slices.ContainsFunc(st.results, isFull)):
		c.noteRejected(fullLabel, strings.ToUpper(st.cmd.name)+" beyond 4,096 entries or 512 KiB",
			"a set or hash of all sessions outgrows this limit, and one per user doesn't: turn off that index, or keep it in Redis")
	}
}

func (c *conn) noteRejected(label, what, remedy string) {
	grant := c.grant.Load()
	if grant == nil {
		return
	}
	c.srv.rejected.WithLabelValues(label).Inc()
	rejection := Rejection{What: what, Remedy: remedy}
	if grant.Credential != nil {
		rejection.Key = grant.Credential.Key.Name
	}
	c.srv.cfg.OnRejected(rejection)
}
