package deploy

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"maps"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

const dockerfile = "docker/Dockerfile"

// imageSettings returns the variables that the image sets with ENV.
func imageSettings(t *testing.T, dockerfile string) map[string]string {
	t.Helper()
	settings := make(map[string]string)
	for _, m := range regexp.MustCompile(`(HOLDFAST_[A-Z_]+)=(\S+)`).FindAllStringSubmatch(read(t, dockerfile), -1) {
		settings[m[1]] = m[2]
	}
	return settings
}

func TestImage_UsesGoVersionOfModule(t *testing.T) {
	want := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindStringSubmatch(read(t, "../go.mod"))[1]
	if got := regexp.MustCompile(`golang:(\d+\.\d+)-`).FindStringSubmatch(read(t, dockerfile)); got == nil || got[1] != want {
		t.Errorf("%v, the module needs %s", got, want)
	}
	if !strings.Contains(read(t, "../.dockerignore"), ".git\n") {
		t.Error(".git is sent to the builder")
	}
}

func TestImage_ExposesPortsAndRunsUnprivileged(t *testing.T) {
	text, settings := read(t, dockerfile), imageSettings(t, dockerfile)
	exposed := regexp.MustCompile(`(?m)^EXPOSE (.*)$`).FindStringSubmatch(text)[1]
	for _, name := range []string{"HTTP_ADDR", "CLUSTER_ADDR", "GOSSIP_ADDR"} {
		if port := strings.TrimPrefix(settings["HOLDFAST_"+name], ":"); port == "" || !strings.Contains(exposed, port) {
			t.Errorf("%s is %q, exposed are %s", name, port, exposed)
		}
	}
	for _, line := range []string{"FROM scratch\n", "USER 65532:65532\n", "STOPSIGNAL SIGTERM\n", "CGO_ENABLED=0", "VOLUME " + settings["HOLDFAST_DATA_DIR"]} {
		if !strings.Contains(text, line) {
			t.Errorf("the Dockerfile lacks %q", line)
		}
	}
}

// sandbox runs a node in a container, as Docker and Kubernetes do: with the image's variables, as its user, without
// capabilities, with a read-only root, and with a mounted secret. It then runs the image's health check in the same container
// until that succeeds, and stops the node. The arguments are those of holdfast.
const sandbox = `
mount -t tmpfs -o mode=0755 tmpfs "$ROOT" && cd "$ROOT"
mkdir -p proc etc/holdfast var/lib/holdfast && touch holdfast && mount --bind "$BINARY" holdfast && mount -t proc proc proc
echo "127.0.0.1 holdfast-nodes holdfast-0.holdfast-nodes" >etc/hosts
mount -t tmpfs -o "$VOLUME" tmpfs var/lib/holdfast
mount -t tmpfs -o mode=3777,gid=65532 tmpfs etc/holdfast
mkdir etc/holdfast/..1 && cp "$KEYS"/* etc/holdfast/..1 && chgrp -R 65532 etc/holdfast/..1 && chmod 0440 etc/holdfast/..1/*
ln -s ..1 etc/holdfast/..data && for file in "$KEYS"/*; do ln -s "..data/${file##*/}" etc/holdfast; done
mount -o remount,ro etc/holdfast && mount -o remount,ro "$ROOT" && ip link set lo up
inside() { exec setpriv --no-new-privs chroot --userspec=65532:65532 "$ROOT" /holdfast "$@"; }
inside "$@" & node=$!
for try in $(seq 300); do
	(inside $HEALTHCHECK) && break
	test $try != 300 && kill -0 $node
	sleep 0.1
done
kill $node && wait $node
`

// inContainer runs the sandbox with the files, a cluster key and a keys file in /etc/holdfast. The volume for the data has the
// given owner and mode, as options of mount.
func inContainer(t *testing.T, volume string, environ, files map[string]string, args ...string) {
	t.Helper()
	needed.Time(t)
	if runtime.GOOS != "linux" || os.Getuid() != 0 {
		t.Skip("NOT CHECKED: only root can run a container on Linux")
	}
	keys := t.TempDir()
	for name, text := range files {
		must.Do(t, os.WriteFile(filepath.Join(keys, name), []byte(text), 0o600))
	}
	for _, create := range [][]string{{"cluster-key", "create", "--out", keys + "/cluster.key"}, {"keys", "create", "--keys-file", keys + "/keys.json", "--role", "operator", "--name", "ops"}} {
		if code, output := holdfast(t, nil, create...); code != 0 {
			t.Fatal(output)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "unshare", append([]string{"--mount", "--pid", "--net", "--fork", "--kill-child", "sh", "-ec", sandbox, "sh"}, args...)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "ROOT=" + t.TempDir(), "BINARY=" + binary, "KEYS=" + keys, "VOLUME=" + volume, "HEALTHCHECK=" + strings.Join(healthCheck(t), " ")}
	settings := imageSettings(t, dockerfile)
	maps.Copy(settings, environ)
	for name, value := range settings {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if output, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(output), "is alive") {
		t.Errorf("%v\n%s", err, output)
	}
}

// healthCheck returns the arguments of the image's health check.
func healthCheck(t *testing.T) []string {
	t.Helper()
	m := regexp.MustCompile(`HEALTHCHECK [^[]*CMD \["/holdfast", (.*)\]`).FindStringSubmatch(read(t, dockerfile))
	if m == nil {
		t.Fatal("no health check")
	}
	return strings.Split(strings.ReplaceAll(m[1], `"`, ""), ", ")
}

// certificate returns the files tls.crt and tls.key, from an unknown authority.
func certificate(t *testing.T) map[string]string {
	t.Helper()
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	pair := server.TLS.Certificates[0]
	key := must.Get(x509.MarshalPKCS8PrivateKey(pair.PrivateKey))(t)
	return map[string]string{
		"tls.crt": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})),
		"tls.key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
	}
}

func TestImage_HealthCheckFindsNode(t *testing.T) {
	files := certificate(t)
	files["node.yaml"] = "http-addr: '[::1]:9003'\n"
	alone := map[string]string{"HOLDFAST_NODE_ID": "n1", "HOLDFAST_BOOTSTRAP_EXPECT": "1"}
	with := func(more map[string]string) map[string]string {
		all := maps.Clone(alone)
		maps.Copy(all, more)
		return all
	}
	for _, c := range []struct {
		name    string
		environ map[string]string
		args    []string
	}{
		{"where the image puts it", alone, nil},
		{"by variables", with(map[string]string{"HOLDFAST_HTTP_ADDR": ":9001", "HOLDFAST_TLS_CERT": "/etc/holdfast/tls.crt", "HOLDFAST_TLS_KEY": "/etc/holdfast/tls.key"}), nil},
		{"by arguments", alone, []string{"--http-addr=127.0.0.1:9002", "--admin-addr=:9090", "--tls-cert", "/etc/holdfast/tls.crt", "--tls-key", "/etc/holdfast/tls.key"}},
		{"by a file", with(map[string]string{"HOLDFAST_HTTP_ADDR": "", "HOLDFAST_CONFIG": "/etc/holdfast/node.yaml"}), nil},
		{"although HOLDFAST_ADDR names other nodes", with(map[string]string{"HOLDFAST_ADDR": "n1:1,n2:1"}), nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			inContainer(t, "mode=0700,uid=65532,gid=65532", c.environ, files, append([]string{"server", "--drain-wait=0s"}, c.args...)...)
		})
	}
}

// Without a node, the health check must report a critical state and not a usage error.
func TestImage_HealthCheckDetectsDeadNode(t *testing.T) {
	code, output := holdfast(t, []string{"HOLDFAST_DATA_DIR=/var/lib/holdfast", "HOLDFAST_HTTP_ADDR=127.0.0.1:1"}, healthCheck(t)...)
	if code != 2 || !strings.Contains(output, "HOLDFAST CRITICAL: http://127.0.0.1:1: /livez") {
		t.Errorf("exit code %d: %s", code, output)
	}
}

type composeService struct {
	Image           string
	Environment     map[string]string
	Networks        map[string]map[string]string
	Volumes         []string
	Ports           []string
	StopGracePeriod string `yaml:"stop_grace_period"`
	ReadOnly        bool   `yaml:"read_only"`
	Healthcheck     any
	Profiles        []string
	Logging         struct{ Options map[string]string }
}

func (s composeService) address() string { return s.Networks["holdfast"]["ipv4_address"] }

func compose(t *testing.T) map[string]composeService {
	t.Helper()
	var file struct {
		Services map[string]composeService
		Volumes  map[string]any
	}
	readYAML(t, "docker/compose.yaml", &file)
	for name, service := range file.Services {
		for _, mount := range service.Volumes {
			source, _, _ := strings.Cut(mount, ":")
			_, named := file.Volumes[source]
			if _, err := os.Stat(filepath.Join("docker", source)); !named && err != nil {
				t.Errorf("%s mounts %s: %v", name, source, err)
			}
		}
	}
	return file.Services
}

func TestCompose_ConnectsNodesAndBalancer(t *testing.T) {
	services := compose(t)
	balancer := services["haproxy"]
	addresses, data := make(map[string]bool), make(map[string]bool)
	var gossip []string
	for _, name := range []string{"n1", "n2", "n3"} {
		n := services[name]
		addresses[n.address()], data[n.Volumes[0]] = true, true
		gossip = append(gossip, n.address()+imageSettings(t, dockerfile)["HOLDFAST_GOSSIP_ADDR"])
		if n.Environment["HOLDFAST_NODE_ID"] != name || n.Environment["HOLDFAST_ADVERTISE_ADDR"] != n.address()+imageSettings(t, dockerfile)["HOLDFAST_CLUSTER_ADDR"] {
			t.Errorf("%s at %s: %v", name, n.address(), n.Environment)
		}
		if got := balancer.Environment["HOLDFAST_"+strings.ToUpper(name)]; got != n.address()+imageSettings(t, dockerfile)["HOLDFAST_HTTP_ADDR"] {
			t.Errorf("the balancer looks for %s at %s", name, got)
		}
		if n.Environment["HOLDFAST_TRUSTED_PROXIES"] != balancer.address()+"/32" {
			t.Errorf("%s trusts %s, the balancer is at %s", name, n.Environment["HOLDFAST_TRUSTED_PROXIES"], balancer.address())
		}
		if stop, err := time.ParseDuration(n.StopGracePeriod); err != nil || stop < stopTime(t, n.Environment) {
			t.Errorf("%s has %s to stop and may need %s", name, n.StopGracePeriod, stopTime(t, n.Environment))
		}
		if !n.ReadOnly || n.Healthcheck != nil {
			t.Errorf("%s may write to its image, or has another health check than the image's", name)
		}
	}
	if len(addresses) != 3 || len(data) != 3 {
		t.Errorf("addresses %v, volumes %v", addresses, data)
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		settings := imageSettings(t, dockerfile)
		for key, value := range services[name].Environment {
			settings[key] = value
		}
		if settings["HOLDFAST_JOIN"] != strings.Join(gossip, ",") {
			t.Errorf("%s joins %s, the nodes are %v", name, settings["HOLDFAST_JOIN"], gossip)
		}
		accepted(t, settings)
	}
	for name, s := range services {
		for _, port := range s.Ports {
			if !strings.HasPrefix(port, "127.0.0.1:") {
				t.Errorf("%s is open to every network: %s", name, port)
			}
		}
	}
}

func TestCompose_LimitsLogs(t *testing.T) {
	for _, path := range []string{"docker/compose.yaml", "docker/one-server/compose.yaml"} {
		var file struct{ Services map[string]composeService }
		readYAML(t, path, &file)
		for name, s := range file.Services {
			if s.Profiles == nil && s.Logging.Options["max-size"] == "" {
				t.Errorf("%s: the log of %s grows forever", path, name)
			}
		}
	}
}

func TestCompose_OneServerKeepsKeyApartAndPortsOnLoopback(t *testing.T) {
	var file struct{ Services map[string]composeService }
	readYAML(t, "docker/one-server/compose.yaml", &file)
	node, settings := file.Services["holdfast"], imageSettings(t, dockerfile)
	if got := strings.Join(node.Volumes, " "); got != "data:/var/lib/holdfast key:/etc/holdfast" {
		t.Errorf("the volumes are %s", got)
	}
	if stop, err := time.ParseDuration(node.StopGracePeriod); err != nil || stop < stopTime(t, node.Environment) {
		t.Errorf("the node has %s to stop and may need %s", node.StopGracePeriod, stopTime(t, node.Environment))
	}
	settings["HOLDFAST_NODE_ID"] = "n1" // from holdfast init
	maps.Copy(settings, node.Environment)
	accepted(t, settings)
	for name, s := range file.Services {
		for _, port := range s.Ports {
			if !strings.HasPrefix(port, "127.0.0.1:") {
				t.Errorf("%s is open to every network: %s", name, port)
			}
		}
	}
}

func TestCompose_PrometheusConfigIsValid(t *testing.T) {
	dir := t.TempDir()
	for name, source := range map[string]string{"prometheus.yml": "docker/prometheus.yml", "alerts.yaml": "monitoring/alerts.yaml"} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(read(t, source)), 0o600))
	}
	tool(t, "promtool", "check", "config", filepath.Join(dir, "prometheus.yml"))
	for name, s := range compose(t) {
		if port := map[string]string{"n1": ":8080", "n2": ":8080", "n3": ":8080", "haproxy": ":8404"}[name]; port != "" {
			if !strings.Contains(read(t, "docker/prometheus.yml"), s.address()+port) {
				t.Errorf("Prometheus does not look at %s", name)
			}
		}
	}
}
