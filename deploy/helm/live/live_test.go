// Package live runs the manual's Kubernetes procedures on a real cluster with five machines, under load. It drains a machine, so it
// only runs against the context in HOLDFAST_TEST_CONTEXT. See `make test-kubernetes`.
package live

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// release is the Helm release under test, with the application that uses it.
type release struct {
	*cluster
	chart             string
	values            map[string]any
	service, operator string // API keys
}

func TestKubernetes_LifecycleLosesNoSessions(t *testing.T) {
	r := &release{cluster: newCluster(t)}
	r.buildImages()
	r.startLoad(r.certificate())
	for _, step := range []struct {
		name   string
		outage bool // requests may fail, but no session may be lost
		do     func()
	}{
		{"install the previous release", false, r.install},
		{"upgrade", false, r.upgrade},
		{"roll back", false, r.rollBack},
		{"upgrade again and finish", false, r.finishUpgrade},
		{"delete the leader's pod", false, r.deleteLeader},
		{"delete all pods", true, r.deleteAll},
		{"scale up and down", false, r.scale},
		{"lose a volume", false, r.loseVolume},
		{"drain a machine", false, r.drain},
		{"turn on TLS", false, r.turnOnTLS},
		{"restore a stored backup into a new release", true, r.restore},
	} {
		began := time.Now()
		step.do()
		var sent tally
		r.eventually("100 requests in a row have succeeded", func() bool {
			<-time.After(4 * time.Second)
			last := r.tally("/failures")
			if sent.Requests += last.Requests; len(last.Failed) > 0 {
				t.Logf("%s: requests failed for %.1f s: %v", step.name, last.Last.Sub(last.First).Seconds(), last.Failed)
				sent.Failed = last.Failed
			}
			return last.Requests > 0 && len(last.Failed) == 0
		})
		sessions := r.tally("/lost")
		t.Logf("%s: %d requests, %d sessions checked, %s", step.name, sent.Requests, sessions.Requests, time.Since(began).Round(time.Second))
		if len(sent.Failed) > 0 && !step.outage {
			t.Errorf("%s: requests have failed", step.name)
		}
		if len(sessions.Failed) > 0 || sessions.Requests == 0 {
			t.Fatalf("%s: sessions are lost: %v", step.name, sessions.Failed)
		}
	}
}

// helm installs or upgrades the release with r.values.
func (r *release) helm(verb string) error {
	values, err := json.Marshal(r.values)
	r.must(err)
	_, err = r.try("helm", verb, "holdfast", r.chart, "--values", r.write("values.yaml", values))
	return err
}

// createKeys runs a command that creates a key twice, for the application and for the operator.
func (r *release) createKeys(command string) {
	r.service, r.operator = r.sh(command+" --role service --name web"), r.sh(command+" --role operator --name ops")
}

func (r *release) aimLoad(url string) { r.askLoad("/target?url=" + url + "&key=" + r.service) }

func (r *release) install() {
	commit := regexp.MustCompile("Commit `([0-9a-f]+)`").FindSubmatch(r.read(r.root + "/CHANGELOG.md"))[1]
	r.sh(fmt.Sprintf("git -C %q archive %s deploy/helm deploy/monitoring | tar -x", r.root, commit))
	r.chart = r.path("deploy/helm/holdfast")
	r.values = map[string]any{
		"image": map[string]string{"repository": repository, "tag": r.tag("previous")}, "resources": map[string]any{"requests": map[string]string{"cpu": "100m"}},
	}
	r.sh("holdfast cluster-key create --out cluster.key; kubectl create secret generic holdfast-keys --from-file=cluster.key")
	r.must(r.helm("install"))
	r.awaitVoters(3, "--addr", "127.0.0.1:8080")
	addr, stop := r.forward()
	defer stop()
	r.createKeys("HOLDFAST_ADDR=" + addr + " holdfast keys create --cluster-key-file cluster.key")
	r.aimLoad("http://holdfast:8080")
}

func (r *release) upgrade() {
	r.chart, r.values["image"] = r.root+"/deploy/helm/holdfast", map[string]string{"repository": repository, "tag": r.tag("current")}
	r.values["backups"] = map[string]any{"volume": map[string]any{"emptyDir": struct{}{}}, "schedule": "1m"}
	r.must(r.helm("upgrade"))
	r.awaitVoters(3)
	r.sh("kubectl exec holdfast-0 -- /holdfast doctor")
}

func (r *release) rollBack() {
	r.sh("helm rollback holdfast")
	s := r.awaitVoters(3, "--addr", "127.0.0.1:8080")
	images := r.kubectl("get", "pods", "-l", "app.kubernetes.io/name=holdfast", "-o", "jsonpath={.items[*].spec.containers[0].image}")
	if strings.Count(images, r.tag("previous")) != 3 || s.FeatureLevel != s.Members[0].FeatureLevel {
		r.t.Fatalf("after the rollback, the pods run %s, and the status is %+v", images, s)
	}
}

func (r *release) finishUpgrade() {
	r.upgrade()
	r.sh("kubectl exec holdfast-0 -- /holdfast cluster finish-upgrade")
	if s := r.awaitVoters(3); s.FeatureLevel != s.Members[0].FeatureLevel {
		r.t.Fatalf("after finish-upgrade, the status is %+v", s)
	}
}

func (r *release) deleteLeader() {
	r.kubectl("delete", "pod", r.awaitVoters(3).Leader)
	r.awaitVoters(3)
}

func (r *release) deleteAll() {
	r.kubectl("delete", "pod", "holdfast-0", "holdfast-1", "holdfast-2")
	r.awaitVoters(3)
	var started, led []time.Time
	for line := range strings.Lines(r.kubectl("logs", "--tail=-1", "--timestamps", "--prefix", "-l", "app.kubernetes.io/name=holdfast")) {
		words := strings.Fields(line)
		at, err := time.Parse(time.RFC3339, words[1])
		r.must(err)
		if strings.Contains(line, `"msg":"ready"`) {
			led = append(led, at)
		}
		if strings.Contains(line, `"msg":"there is no keys file`) { // the first line of a node in this chart
			started = append(started, at)
		}
	}
	if len(started) != 3 || len(led) != 3 {
		r.t.Fatalf("the logs have %d starts, and %d nodes that became ready", len(started), len(led))
	}
	slices.SortFunc(started, time.Time.Compare)
	r.t.Logf("the first node was ready %.1f s after a majority had started", slices.MinFunc(led, time.Time.Compare).Sub(started[1]).Seconds())
}

func (r *release) scale() {
	addr, stop := r.forward()
	defer stop()
	pod := r.kubectl("get", "pod", "holdfast-0", "-o", "jsonpath={.metadata.uid}")
	for _, nodes := range []int{5, 3} {
		r.run("HOLDFAST_ADDR="+addr, "HOLDFAST_KEY="+r.operator, r.root+"/deploy/kubernetes/scale.sh", strconv.Itoa(nodes))
		if nodes == 5 {
			if err := r.helm("upgrade"); err == nil || !strings.Contains(err.Error(), "set replicas: 5") {
				r.t.Fatalf("an upgrade with too few replicas: %v", err)
			}
		}
		r.values["replicas"] = nodes
		r.must(r.helm("upgrade"))
		r.awaitVoters(nodes)
	}
	if r.kubectl("get", "pod", "holdfast-0", "-o", "jsonpath={.metadata.uid}") != pod {
		r.t.Error("scaling has restarted a node")
	}
}

func (r *release) loseVolume() {
	r.sh("kubectl delete pvc data-holdfast-2 --wait=false; kubectl delete pod holdfast-2")
	r.awaitVoters(3)
}

func (r *release) drain() {
	machine := r.kubectl("get", "pod", r.awaitVoters(3).Leader, "-o", "jsonpath={.spec.nodeName}")
	defer r.kubectl("uncordon", machine)
	r.kubectl("drain", machine, "--ignore-daemonsets", "--delete-emptydir-data", "--pod-selector", "app.kubernetes.io/name=holdfast")
	r.kubectl("uncordon", machine) // a local volume ties the pod to its machine
	r.awaitVoters(3)
}

func (r *release) turnOnTLS() {
	r.sh("kubectl create secret tls holdfast-tls --cert=tls.crt --key=tls.key")
	for _, optional := range []bool{true, false} {
		r.values["tls"] = map[string]any{"secretName": "holdfast-tls", "optional": optional}
		r.must(r.helm("upgrade"))
		r.awaitVoters(3)
		r.aimLoad("https://holdfast:8080")
		if said := r.sh("kubectl exec holdfast-0 -- /holdfast doctor"); strings.Contains(said, "without TLS") != optional {
			r.t.Errorf("with tls.optional=%t, doctor says:\n%s", optional, said)
		}
	}
}

func (r *release) restore() {
	r.aimLoad("")
	paused := time.Now().Add(time.Second)
	r.eventually("a node has stored all sessions", func() bool {
		var list struct{ Newest time.Time }
		r.must(json.Unmarshal([]byte(r.sh("kubectl exec holdfast-0 -- /holdfast snapshot list -o json")), &list))
		return list.Newest.After(paused)
	})
	r.sh("kubectl exec holdfast-0 -- /holdfast snapshot download newest - >holdfast.archive")
	r.sh("helm uninstall holdfast --wait; kubectl delete pvc --selector app.kubernetes.io/name=holdfast")

	r.values["replicas"] = 5
	r.must(r.helm("install"))
	r.awaitVoters(5)
	r.createKeys("kubectl exec holdfast-0 -- /holdfast keys create")
	addr, stop := r.forward()
	defer stop()
	r.run("SSL_CERT_FILE=ca.crt", "HOLDFAST_ADDR=https://"+addr, "HOLDFAST_KEY="+r.operator, "holdfast", "snapshot", "restore", "holdfast.archive", "--sessions", "all", "--yes")
	r.aimLoad("https://holdfast:8080")
}
