package live

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// cluster is a Kubernetes cluster, seen through a namespace that belongs to the test.
type cluster struct {
	t                  *testing.T
	context, namespace string
	root, dir          string   // of the repository, and of the test's files
	environ            []string // of all commands
}

// waitTimeout limits each command and each wait.
const waitTimeout = 6 * time.Minute

// newCluster makes a namespace with the "restricted" policy. Commands get a kubeconfig that has only the named context.
func newCluster(t *testing.T) *cluster {
	c := &cluster{t: t, context: os.Getenv("HOLDFAST_TEST_CONTEXT"), namespace: "holdfast-test-" + strings.ToLower(rand.Text()[:6]), dir: t.TempDir()}
	if c.context == "" {
		t.Skip("NOT CHECKED: HOLDFAST_TEST_CONTEXT names no cluster; see make test-kubernetes")
	}
	var err error
	c.root, err = filepath.Abs("../../..")
	c.must(err)
	c.environ = slices.DeleteFunc(os.Environ(), func(pair string) bool { return strings.HasPrefix(pair, "HOLDFAST_") })
	own := c.write("kubeconfig", []byte(c.kubectl("config", "view", "--context", c.context, "--minify", "--flatten", "--raw")))
	c.environ = append(c.environ, "KUBECONFIG="+own, "PATH="+c.root+"/bin:"+os.Getenv("PATH"))
	c.kubectl("create", "namespace", c.namespace)
	t.Cleanup(func() {
		if t.Failed() {
			for _, args := range []string{"get pods,pvc -o wide", "logs --prefix --tail 30 -l app.kubernetes.io/name=holdfast"} {
				said, _ := c.try(append([]string{"kubectl"}, strings.Fields(args)...)...)
				t.Log(said)
			}
		}
		c.kubectl("delete", "namespace", c.namespace)
	})
	c.kubectl("label", "namespace", c.namespace, "pod-security.kubernetes.io/enforce=restricted")
	c.kubectl("config", "set-context", "--current", "--namespace", c.namespace)
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) path(name string) string { return filepath.Join(c.dir, name) }

func (c *cluster) read(path string) []byte {
	content, err := os.ReadFile(path)
	c.must(err)
	return content
}

func (c *cluster) write(name string, content []byte) (path string) {
	c.must(os.WriteFile(c.path(name), content, 0o600))
	return c.path(name)
}

func (c *cluster) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "env", args...) // env finds the program in the commands' own PATH
	cmd.Dir, cmd.Env = c.dir, c.environ
	return cmd
}

// try runs a command, and returns its standard output. The error contains its messages.
func (c *cluster) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	said, err := c.command(ctx, args...).Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s: %w\n%.2000s%s", strings.Join(args, " "), err, said, failed.Stderr)
	}
	return string(said), err
}

func (c *cluster) run(args ...string) string {
	c.t.Helper()
	said, err := c.try(args...)
	c.must(err)
	return strings.TrimSpace(said)
}

func (c *cluster) kubectl(args ...string) string {
	c.t.Helper()
	return c.run(append([]string{"kubectl"}, args...)...)
}

// sh runs a command line of the manual.
func (c *cluster) sh(line string) string {
	c.t.Helper()
	return c.run("sh", "-ec", line)
}

func (c *cluster) eventually(what string, ok func() bool) {
	c.t.Helper()
	for limit, tick := time.After(waitTimeout), time.Tick(500*time.Millisecond); !ok(); {
		select {
		case <-limit:
			c.t.Fatal("timed out until " + what)
		case <-tick:
		}
	}
}

// forward forwards a local port to the first pod until stop is called, and returns its address.
func (c *cluster) forward() (addr string, stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	cmd := c.command(ctx, "kubectl", "port-forward", "holdfast-0", ":8080")
	out, err := cmd.StdoutPipe()
	c.must(errors.Join(err, cmd.Start()))
	line, err := bufio.NewReader(out).ReadString('\n')
	c.must(err)
	go func() { _, _ = io.Copy(io.Discard, out) }()
	return "localhost" + regexp.MustCompile(`:\d+`).FindString(line), func() { cancel(); _ = cmd.Wait() }
}

// status is the part of the cluster's status that the test needs.
type status struct {
	Leader       string
	Healthy      bool
	FeatureLevel int `json:"feature_level"`
	Members      []member
}

type member struct {
	Voter        bool
	FeatureLevel int `json:"feature_level"` // the highest that its release knows
}

// awaitVoters waits until the StatefulSet is up to date, and the cluster is healthy with this many members, all of them voters.
func (c *cluster) awaitVoters(want int, flags ...string) (s status) {
	c.t.Helper()
	c.kubectl("rollout", "status", "statefulset/holdfast")
	c.eventually("the cluster is healthy", func() bool {
		said, err := c.try(append(strings.Fields("kubectl exec holdfast-0 -- /holdfast cluster status -o json"), flags...)...)
		return err == nil && json.Unmarshal([]byte(said), &s) == nil && s.Healthy && len(s.Members) == want &&
			!slices.ContainsFunc(s.Members, func(m member) bool { return !m.Voter })
	})
	c.kubectl("wait", "--for=condition=Ready", "--timeout=2m", "pod", "-l", "app.kubernetes.io/name=holdfast")
	return s
}

// tally is what the load reports.
type tally struct {
	Requests    int
	Failed      map[string]int
	First, Last time.Time
}

func (c *cluster) askLoad(path string) string {
	c.t.Helper()
	return c.kubectl("get", "--raw", "/api/v1/namespaces/"+c.namespace+"/pods/load:9000/proxy"+path)
}

func (c *cluster) tally(path string) (got tally) {
	c.t.Helper()
	c.must(json.Unmarshal([]byte(c.askLoad(path)), &got))
	return got
}

func (c *cluster) startLoad(authority string) {
	c.write("load.yaml", fmt.Appendf(nil, `{apiVersion: v1, kind: Pod, metadata: {name: load}, spec: {terminationGracePeriodSeconds: 1,
  containers: [{name: load, image: "%s:%s", env: [{name: AUTHORITY, value: %q}], readinessProbe: {tcpSocket: {port: 9000}, periodSeconds: 1},
    securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}}]}}`,
		repository, c.tag("load"), authority))
	c.eventually("the namespace has its service account", func() bool { _, err := c.try("kubectl", "apply", "-f", "load.yaml"); return err == nil })
	c.kubectl("wait", "--for=condition=Ready", "--timeout=2m", "pod/load")
}
