package devcluster

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/child"
	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

func TestTally_SeparatesStaleReadsFromFailures(t *testing.T) {
	began := time.Now()
	c := &tally{began: began}
	for _, a := range []load.Outcome{
		{Kind: "read", OK: true},
		{Kind: "read", Code: load.Stale, Detail: "node n1 shows write 0 after write 1 was acknowledged"},
		{Kind: "patch", Write: true, Code: "no_leader", Detail: "node n2 answers \x1b[2J"},
	} {
		a.Received = began.Add(time.Second)
		c.recordResponse(a)
	}
	if c.requests != 3 || c.stale != 1 || c.failed != 1 || c.spotless() {
		t.Errorf("%d requests, %d stale, %d failed", c.requests, c.stale, c.failed)
	}
	said := strings.Join(c.summary(began, 0), "\n")
	for _, want := range []string{
		"wrong, after 1s: read: node n1 shows write 0 after write 1 was acknowledged", `wrong, after 1s: patch: "node n2 answers \x1b[2J"`,
	} {
		if !strings.Contains(said, want) {
			t.Errorf("%q is not in:\n%s", want, said)
		}
	}
}

func TestTally_PauseEndsWithWriteAfterKill(t *testing.T) {
	began := time.Now()
	at := func(ms int) time.Time { return began.Add(time.Duration(ms) * time.Millisecond) }
	c := &tally{began: began}
	c.wrote(at(0), at(10))
	resumed := c.leaderDied(at(20))
	c.wrote(at(15), at(25)) // sent before the kill, so the dead leader may have carried it out
	select {
	case <-resumed:
		t.Fatal("a write from before the kill ended the pause")
	default:
	}
	c.wrote(at(30), at(910))
	<-resumed
	c.wrote(at(31), at(911))
	if got := c.lastPause(); got != 900*time.Millisecond || c.failovers != 1 || c.kills != 1 {
		t.Errorf("pause %s, %d failovers of %d kills", got, c.failovers, c.kills)
	}
	<-closedBy(c, at(2000), at(2001), at(2500))
	if line := c.line(at(3000)); !strings.Contains(line, "2 failovers") || !strings.Contains(line, "write pause 1.59 s (median 1.59 s, longest 1.59 s)") {
		t.Error(line)
	}
}

func closedBy(c *tally, killed, sent, acknowledged time.Time) <-chan struct{} {
	resumed := c.leaderDied(killed)
	c.wrote(sent, acknowledged)
	return resumed
}

func TestTerminal_KeepsStatusLineBelowMessages(t *testing.T) {
	var out bytes.Buffer
	screen := &terminal{w: &out, screen: true}
	screen.refresh("one")
	screen.say("killed %s", "n1")
	screen.refresh("")
	screen.say("bye")
	want := clearLine + output.WrapOff + "one" + output.WrapOn + clearLine + "killed n1\n" + output.WrapOff + "one" + output.WrapOn + clearLine + "bye\n"
	if out.String() != want {
		t.Errorf("%q, want %q", out.String(), want)
	}
	out.Reset()
	paper := &terminal{w: &out}
	paper.refresh("one")
	paper.say("two")
	if out.String() != "two\n" {
		t.Errorf("%q", out.String())
	}
}

func TestBalancer_RetriesTruncatedResponse(t *testing.T) {
	dying := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			return
		}
		w.Header().Set("Content-Length", "100")
		_, _ = io.WriteString(w, "half of")
		panic(http.ErrAbortHandler)
	})
	url := balanced(t, dying, http.HandlerFunc(echo))
	for range 6 {
		r := must.Get(http.NewRequest(http.MethodPatch, url+"/x", strings.NewReader("hello")))(t)
		r.Header.Set("Idempotency-Key", "k")
		response := must.Get(http.DefaultClient.Do(r))(t)
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || string(body) != "hello" {
			t.Fatal(response.Status, string(body), err)
		}
	}
}

// freeDevPort returns a value for --port for which all ports that `holdfast dev` uses are free.
func freeDevPort(t *testing.T, nodes int) int {
	t.Helper()
	for range 100 {
		port := 20000 + rand.IntN(10000) // below the ephemeral ports
		if reserveDevPorts(t, port, nodes) {
			return port
		}
	}
	t.Fatal("no free ports for dev")
	return 0
}

// reservedPorts keeps parallel tests apart, because a test starts to listen only seconds after it has chosen its ports.
var reservedPorts sync.Map

// reserveDevPorts reports whether the cluster's ports are free, and reserves them until the test ends.
func reserveDevPorts(t *testing.T, port, nodes int) bool {
	c := &localCluster{flags: &Options{Nodes: nodes, Port: port}}
	wanted := []int{port, c.port(devRedisPort, -1), c.port(devConsolePort, -1), c.port(devAppPort, -1), c.port(devProviderPort, -1)}
	for i := range nodes {
		wanted = append(wanted, c.port(DefaultPort, i), c.port(devClusterPort, i), c.port(devGossipPort, i), c.port(devRedisPort, i), c.port(devConsolePort, i))
	}
	for _, p := range wanted {
		if _, taken := reservedPorts.LoadOrStore(p, true); taken {
			return false
		}
		t.Cleanup(func() { reservedPorts.Delete(p) })
		ln, err := net.Listen("tcp", loopback(p))
		if err != nil {
			return false
		}
		ln.Close()
	}
	return true
}

func TestFreeDevPort_KeepsClustersApartBeforeTheyListen(t *testing.T) {
	port := freeDevPort(t, 3)
	for _, overlapping := range []int{port, port + 1, port + devGossipPort - devClusterPort} {
		if reserveDevPorts(t, overlapping, 3) {
			t.Errorf("the clusters on %d and %d share a port", port, overlapping)
		}
	}
}

// TestChaos_FailsNoRequest runs `holdfast dev --chaos` for some seconds, with real servers that are killed under load.
func TestChaos_FailsNoRequest(t *testing.T) {
	needed.Time(t)
	program := must.Get(harness.Build(t.Context(), t.TempDir()))(t)
	dir := filepath.Join(t.TempDir(), "dev")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "dev", "--chaos", "--chaos-for", "8s", "--chaos-every", "3s", "--chaos-rate", "30",
		"--data-dir", dir, "--port", fmt.Sprint(freeDevPort(t, 3)))
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	dev := must.Get(child.Start(cmd))(t)
	<-dev.Done()
	guide, report, _ := strings.Cut(out.String(), "\nchaos: ")
	if !dev.State().Success() {
		t.Fatalf("%v\n%s", dev.State(), &out)
	}
	if !strings.Contains(guide, "/login?code=") {
		t.Errorf("there is no link to the console:\n%s", guide)
	}
	counts := regexp.MustCompile(`of chaos: (\d+) requests, 0 failed, 0 stale reads; the leader was killed (\d+) times, writes resumed (\d+) times`).FindStringSubmatch(report)
	if counts == nil || counts[1] == "0" || counts[2] == "0" || counts[3] == "0" {
		t.Errorf("no leader was killed under load:\n%s", report)
	}
}

func TestChaos_FailsIfAnyRequestFails(t *testing.T) {
	files := must.Get(OpenFiles(t.TempDir()))(t)
	// In place of the balancer, this listener closes each connection without a response, and then ends the chaos.
	ln := must.Get(net.Listen("tcp", loopback(0)))(t)
	ctx, cancel := context.WithCancel(t.Context())
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			conn.Close()
			cancel()
		}
	})
	defer accepting.Wait()
	defer ln.Close()

	var out bytes.Buffer
	c := &localCluster{files: files, balancer: &balancer{}, term: &terminal{w: &out}, flags: &Options{
		Port: ln.Addr().(*net.TCPAddr).Port, ChaosEvery: time.Hour, ChaosRate: 100,
	}}
	if err := c.chaos(ctx); !errors.Is(err, output.ErrReported) {
		t.Errorf("%v", err)
	}
	if !strings.Contains(out.String(), "wrong, after") || strings.Contains(out.String(), " 0 failed") {
		t.Errorf("the failures are not told:\n%s", &out)
	}
}

func TestTerminal_NeverBlocks(t *testing.T) {
	paused, w := io.Pipe()
	defer paused.Close()
	term, _ := newTerminal(w)
	term.say("n1 died")
	if got, err := bufio.NewReader(paused).ReadString('\n'); got != "n1 died\n" {
		t.Errorf("got %q, %v", got, err)
	}
}
