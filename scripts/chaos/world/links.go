package world

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// BetweenNodes matches all packets between nodes, in the notation of nftables.
const BetweenNodes = "ip saddr 198.51.100.0/24"

// Between returns expressions that match the packets between some nodes and all others.
func Between(nodes ...int) []string {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, backAddr(n))
	}
	these := "{ " + strings.Join(addrs, ", ") + " }"
	return []string{
		fmt.Sprintf("ip saddr %s ip daddr != %[1]s", these),
		fmt.Sprintf("ip daddr %s ip saddr != %[1]s", these),
	}
}

// Port returns two expressions that match the packets to and from a port.
func Port(port int) []string {
	const match = "meta l4proto { tcp, udp } th %s %d"
	return []string{fmt.Sprintf(match, "sport", port), fmt.Sprintf(match, "dport", port)}
}

// Drop drops all packets that one of the given expressions matches. The function that it returns ends this and returns how
// many packets were dropped.
func (w *World) Drop(matches ...string) (end func() (packets int, err error), err error) {
	var rules strings.Builder
	rules.WriteString("table bridge faults {\n chain forward {\n  type filter hook forward priority 0;\n")
	for _, match := range matches {
		fmt.Fprintf(&rules, "  %s counter drop\n", match)
	}
	rules.WriteString(" }\n}\n")
	return func() (int, error) {
		listed, err := output("", "nft", "list", "table", "bridge", "faults")
		return sum(`counter packets (\d+)`, listed), errors.Join(err, run("", "nft", "delete", "table", "bridge", "faults"))
	}, run(rules.String(), "nft", "-f", "-")
}

// Narrow limits what each of the nodes sends to other nodes, and what it receives from them. Packets below 1 KiB don't wait, so
// heartbeats pass, as they do on a link with fair queuing. The function that it returns ends this and returns how many packets
// had to wait.
func (w *World) Narrow(bytesPerSecond int, nodes ...int) (end func() (packets int, err error), err error) {
	const rules = `qdisc add dev %[1]s root handle 1: htb default 1
class add dev %[1]s parent 1: classid 1:1 htb rate 10gbit quantum 1514
class add dev %[1]s parent 1: classid 1:2 htb rate 10gbit quantum 1514
qdisc add dev %[1]s parent 1:2 tbf rate %[2]dbps burst 10000 latency 100ms
filter add dev %[1]s parent 1: protocol ip prio 1 u32 match u16 0 0xfc00 at 2 flowid 1:1
filter add dev %[1]s parent 1: protocol ip prio 2 u32 match u32 0 0 flowid 1:2
`
	type device struct {
		name string
		tc   []string // the arguments that select its namespace
	}
	var narrowed []device
	for _, n := range nodes {
		for _, d := range []device{{"back-" + name(n), nil}, {"back", []string{"-n", name(n)}}} {
			narrowed = append(narrowed, d)
			err = errors.Join(err, run(fmt.Sprintf(rules, d.name, bytesPerSecond), "tc", append(d.tc, "-batch", "-")...))
		}
	}
	return func() (packets int, err error) {
		for _, d := range narrowed {
			listed, failure := output(fmt.Sprintf("qdisc show dev %[1]s\nqdisc del dev %[1]s root\n", d.name), "tc", append(d.tc, "-s", "-batch", "-")...)
			packets, err = packets+sum(`overlimits (\d+)`, listed), errors.Join(err, failure)
		}
		return packets, err
	}, err
}

// sum adds the numbers that the pattern's group matches.
func sum(pattern string, text []byte) (total int) {
	for _, found := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
		n, _ := strconv.Atoi(string(found[1])) // the group matches digits only
		total += n
	}
	return total
}
