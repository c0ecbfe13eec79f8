package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cluster/wire"
)

// Followers need each other only for an election, so a firewall between them would go unnoticed until the leader fails.
// The leader therefore has them test their links once in linkInterval, and after linkRetry if a link has failed.
const linkInterval, linkRetry = 5 * time.Second, time.Second

// brokenLink says that one follower can't connect to another. The leader includes it in its report.
type brokenLink struct {
	From   string `json:"from"`
	To     string `json:"to"`
	Reason string `json:"reason"`
}

// watchLinks records the broken links during a term. A link must fail twice in a row, because a node may be restarting.
func (ck *checkups) watchLinks(ctx context.Context) {
	defer ck.broken.Store(nil)
	var previous []brokenLink
	for wait := linkRetry; pause(ctx, ck.ctx, wait) == nil && ctx.Err() == nil; {
		failed := ck.callLinks(ctx)
		var broken []brokenLink
		for _, link := range failed {
			if slices.ContainsFunc(previous, func(p brokenLink) bool { return p.From == link.From && p.To == link.To }) {
				broken = append(broken, link)
			}
		}
		ck.broken.Store(&broken)
		previous, wait = failed, linkInterval
		if len(failed) > 0 {
			wait = linkRetry
		}
	}
}

// callLinks asks the voting followers that keep up to connect to each other. Older releases reject the request.
// If a follower doesn't respond, its broken links stay broken.
func (ck *checkups) callLinks(ctx context.Context) (failed []brokenLink) {
	ctx, cancel := context.WithTimeout(ctx, ck.cfg.scaled(3*time.Second))
	defer cancel()
	ids := slices.DeleteFunc(ck.otherVoters(), func(id string) bool { return !ck.membership.memberSeen(id).healthy })
	body, _ := json.Marshal(ids)
	reasons := askEach(ids, func(id string) (byTarget map[string]string, ok bool) {
		b, err := ck.quiet.Call(ctx, id, methodLinks, body)
		responded := err == nil
		if b, err = checkResponse(id, b, err); err != nil {
			return nil, responded
		}
		ok = json.Unmarshal(b, &byTarget) == nil
		return byTarget, ok
	})
	for _, link := range ck.brokenLinks() {
		if _, responded := reasons[link.From]; !responded && slices.Contains(ids, link.From) {
			failed = append(failed, link)
		}
	}
	for _, from := range ids {
		for _, to := range ids {
			if reason, ok := reasons[from][to]; ok {
				failed = append(failed, brokenLink{from, to, reason})
			}
		}
	}
	return failed
}

// serveLinks returns the reason for each requested node that this one can't connect to. It opens new connections,
// as an election may have to, because a new firewall rule often doesn't affect established ones.
func (ck *checkups) serveLinks(ctx context.Context, body []byte) ([]byte, error) {
	var ids []string
	if json.Unmarshal(body, &ids) != nil {
		return nil, errMalformed
	}
	client := ck.newClient()
	defer client.Close()
	ids = slices.DeleteFunc(ids, func(id string) bool { return id == ck.cfg.NodeID })
	return json.Marshal(askEach(ids, func(id string) (string, bool) {
		if _, err := client.Call(ctx, id, methodEcho, nil); err != nil {
			return wire.Reason(err), true
		}
		return "", false
	}))
}

// brokenLinks returns what this leader has found. The caller must not change the slice.
func (ck *checkups) brokenLinks() []brokenLink {
	if found := ck.broken.Load(); found != nil {
		return *found
	}
	return nil
}

// separatedVoters returns the voters that must not count as healthy, each with the reason. It keeps excluding the voter
// with the most broken links until the rest can all connect to each other.
func separatedVoters(healthy []string, links []brokenLink) map[string]string {
	separated := make(map[string]string)
	counts := func(id string) bool { return slices.Contains(healthy, id) && separated[id] == "" }
	for {
		broken, example := make(map[string]int), make(map[string]brokenLink)
		for _, link := range links {
			if counts(link.From) && counts(link.To) {
				broken[link.From]++
				broken[link.To]++
				example[link.From], example[link.To] = link, link
			}
		}
		if len(broken) == 0 {
			return separated
		}
		worst := slices.MaxFunc(healthy, func(a, b string) int { return cmp.Or(broken[a]-broken[b], cmp.Compare(b, a)) })
		link := example[worst]
		separated[worst] = fmt.Sprintf("%s can't connect to %s (%s), so an election could fail; check the firewalls between them",
			link.From, link.To, link.Reason)
	}
}
