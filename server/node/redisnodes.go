package node

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/peers"
)

const (
	// membersPoll is the time between two looks at the membership, which cost next to nothing.
	membersPoll = time.Second
	// redisPortTimeout limits how long a node waits for the address of a member's Redis port. Until then, or if the leader does not
	// respond, the node names itself as the master.
	redisPortTimeout = time.Second
)

// redisPort says where clients reach the Redis port of a node. The address is empty if the port is closed, or if the node listens on all
// interfaces and no flag says at which host others reach it. A node tells its own address when it asks for that of a member. So the
// others learn it after a restart with another address or a newer release.
type redisPort struct {
	Node string `json:"node"`
	Addr string `json:"addr"`
}

// redisPorts are the known addresses of the members' Redis ports. Until a member has responded, the node assumes
// that it has no Redis port.
type redisPorts struct {
	own redisPort

	mu      sync.Mutex
	addrs   map[string]string // by node id
	learned chan struct{}     // receives a value after a change
}

func newRedisPorts(node, addr string) *redisPorts {
	if !config.IsReachable(addr) {
		addr = ""
	}
	return &redisPorts{own: redisPort{node, addr}, addrs: map[string]string{node: addr}, learned: make(chan struct{}, 1)}
}

// exchange handles the topic peers.RedisPort.
func (p *redisPorts) exchange(_ context.Context, asking redisPort) (redisPort, error) {
	p.learn(asking, true)
	return p.own, nil
}

// learn stores the address from a member's request or response. If the member has not responded, an earlier address stays.
func (p *redisPorts) learn(port redisPort, responded bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if known, ok := p.addrs[port.Node]; ok && (known == port.Addr || !responded) {
		return
	}
	p.addrs[port.Node] = port.Addr
	select {
	case p.learned <- struct{}{}:
	default:
	}
}

// find returns the address that SENTINEL names as the master, and those of the other members. The master is empty without a leader, and
// until the leader's address is known. If the leader has none, this node is the master: it accepts every command, too.
func (p *redisPorts) find(leader string, members []string) (master string, others []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, member := range members {
		if addr := p.addrs[member]; addr != "" && member != p.own.Node {
			others = append(others, addr)
		}
	}
	if addr, known := p.addrs[leader]; known && leader != "" {
		master = cmp.Or(addr, p.own.Addr)
	}
	return master, others
}

// followLeader tells the Redis port which node leads, and where clients reach the others. It asks the members for their addresses
// when the leader or the membership changes, so that no command waits for a response.
func (s *Server) followLeader(ctx context.Context) {
	if s.redis == nil {
		return
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	tick := time.NewTicker(membersPoll)
	defer tick.Stop()
	var askedFor string
	var asked []string
	isCutOff, wasCutOff := s.isCutOff(time.Now()), false
	for {
		changed := s.node.LeaderChanged()
		leader, _ := s.node.Leader()
		members := s.node.MemberIDs()
		if leader != "" && (leader != askedFor || !slices.Equal(members, asked)) {
			for _, member := range members {
				if member != s.cfg.NodeID {
					asking.Go(func() { s.askRedisPort(ctx, member) })
				}
			}
		}
		askedFor, asked = leader, members
		s.redis.SetNodes(s.redisPorts.find(leader, members))
		if isCutOff() != wasCutOff {
			if wasCutOff = !wasCutOff; wasCutOff {
				s.redis.CloseIdle()
			}
		}
		select {
		case <-changed:
		case <-s.redisPorts.learned:
		case <-tick.C:
		case <-s.node.Done():
			return
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) askRedisPort(ctx context.Context, member string) {
	ctx, cancel := context.WithTimeout(ctx, redisPortTimeout)
	defer cancel()
	port, err := peers.Ask[redisPort](ctx, s.node, member, peers.RedisPort, s.redisPorts.own)
	s.redisPorts.learn(redisPort{member, port.Addr}, err == nil)
}
