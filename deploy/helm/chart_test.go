// Package helm tests the chart: it renders the chart, and decodes each object into the type of the Kubernetes API. It is a module
// of its own, so that the server's module does not depend on these types.
package helm

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/yaml"
)

var update = flag.Bool("update", false, "write the manifests in deploy/kubernetes")

// helm runs a helm command, and returns what it prints to stdout and to stderr.
func helm(t *testing.T, args ...string) (stdout, stderr string, err error) {
	t.Helper()
	program, err := exec.LookPath("helm")
	if err != nil {
		const missing = "helm is not installed; scripts/ci-packages says how to install it"
		if os.Getenv("HOLDFAST_TOOLS") == "required" {
			t.Fatal(missing)
		}
		t.Skip("NOT CHECKED: " + missing)
	}
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	err = cmd.Run()
	return out.String(), errs.String(), err
}

// render returns the objects of a release. The keys have the form Kind/name.
func render(t *testing.T, release, chart, values string) map[string]meta.Object {
	t.Helper()
	text, errs, err := helm(t, "template", release, chart, "--namespace", "web", "--values", "testdata/"+values)
	if err != nil {
		t.Fatal(errs)
	}
	objects := make(map[string]meta.Object)
	for document := range strings.SplitSeq(text, "\n---\n") {
		kind, object := decode(t, document)
		objects[kind+"/"+object.GetName()] = object
	}
	return objects
}

// decode rejects fields that the type does not have, and fields that occur twice.
func decode(t *testing.T, document string) (string, meta.Object) {
	t.Helper()
	var of meta.TypeMeta
	if err := yaml.Unmarshal([]byte(document), &of); err != nil {
		t.Fatalf("%v\n%s", err, document)
	}
	object := map[string]meta.Object{
		"apps/v1 StatefulSet": &apps.StatefulSet{}, "v1 Service": &core.Service{}, "v1 ConfigMap": &core.ConfigMap{}, "v1 ServiceAccount": &core.ServiceAccount{},
		"policy/v1 PodDisruptionBudget":      &policy.PodDisruptionBudget{},
		"networking.k8s.io/v1 NetworkPolicy": &networking.NetworkPolicy{}, "networking.k8s.io/v1 Ingress": &networking.Ingress{},
		"monitoring.coreos.com/v1 ServiceMonitor": &monitoring.ServiceMonitor{}, "monitoring.coreos.com/v1 PrometheusRule": &monitoring.PrometheusRule{},
	}[of.APIVersion+" "+of.Kind]
	if object == nil {
		t.Fatalf("unknown kind %+v in:\n%s", of, document)
	}
	if err := yaml.UnmarshalStrict([]byte(document), object); err != nil {
		t.Errorf("%v\n%s", err, document)
	}
	return of.Kind, object
}

func TestChart_RendersValidObjects(t *testing.T) {
	long := strings.Repeat("x", 53) // helm allows no longer name
	for _, c := range []struct {
		values, release, name string
		objects               int
	}{
		{"plain.yaml", "holdfast", "holdfast", 6},
		{"tls.yaml", "shop", "shop-holdfast", 6},
		{"everything.yaml", "holdfast-shop", "holdfast-shop", 11},
		{"everything.yaml", long, long[:52], 11},
	} {
		t.Run(c.release+" "+c.values, func(t *testing.T) {
			objects := render(t, c.release, "holdfast", c.values)
			if len(objects) != c.objects {
				t.Errorf("%d objects, want %d", len(objects), c.objects)
			}
			for key, object := range objects {
				if labels := object.GetLabels(); object.GetNamespace() != "web" || labels["app.kubernetes.io/name"] != c.name || (labels["owner"] == "shop") != (c.values == "everything.yaml") {
					t.Errorf("%s has the namespace %q and the labels %v", key, object.GetNamespace(), labels)
				}
				if faults := validation.IsDNS1035Label(object.GetName()); faults != nil {
					t.Errorf("%s: %v", key, faults)
				}
			}
			set := objects["StatefulSet/"+c.name].(*apps.StatefulSet)
			pod := set.Spec.Template
			if len(set.Spec.Selector.MatchLabels) != 1 || len(set.Spec.VolumeClaimTemplates[0].Labels) != 0 {
				t.Errorf("labels in immutable fields: %v, %v", set.Spec.Selector, set.Spec.VolumeClaimTemplates[0].Labels)
			}
			for name, value := range pod.Labels {
				if faults := validation.IsValidLabelValue(value); faults != nil {
					t.Errorf("label %s: %v", name, faults)
				}
			}
			if revision := c.name + "-0123456789"; len(revision) > 63 {
				t.Errorf("Kubernetes gives the pods a label with %d characters", len(revision))
			}
			if got := pod.Labels["app.kubernetes.io/name"]; got != c.name {
				t.Errorf("the pods belong to %s", got)
			}
			node, tls := pod.Spec.Containers[0], strings.Contains(fmt.Sprint(pod.Spec.Containers[0].Args), "--tls-cert")
			for _, probe := range []*core.Probe{node.StartupProbe, node.LivenessProbe, node.ReadinessProbe} {
				if https := probe.HTTPGet.Scheme == core.URISchemeHTTPS; https != tls {
					t.Errorf("the node has TLS: %t, a probe uses it: %t", tls, https)
				}
			}
			if tls == (c.values == "plain.yaml") {
				t.Errorf("TLS: %t", tls)
			}
		})
	}
}

func TestChart_IngressExposesOnlyApplicationPaths(t *testing.T) {
	ingress := render(t, "holdfast", "holdfast", "everything.yaml")["Ingress/holdfast"].(*networking.Ingress)
	var paths []string
	for _, path := range ingress.Spec.Rules[0].HTTP.Paths {
		paths = append(paths, path.Path)
	}
	if got := strings.Join(paths, " "); got != "/.well-known/jwks.json /api /errors" {
		t.Errorf("the ingress exposes %s", got)
	}
}

// Kubernetes rejects an upgrade that changes one of these fields. They are those of the manifests that people have installed.
func TestChart_UpgradeKeepsImmutableFields(t *testing.T) {
	const released = `
serviceName: holdfast-nodes
podManagementPolicy: Parallel
selector: {matchLabels: {app.kubernetes.io/name: holdfast}}
volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
template: {}
`
	fixed := func(s apps.StatefulSetSpec) string {
		text, err := yaml.Marshal([]any{s.ServiceName, s.PodManagementPolicy, s.Selector, s.VolumeClaimTemplates})
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	var want apps.StatefulSetSpec
	if err := yaml.UnmarshalStrict([]byte(released), &want); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if _, errs, err := helm(t, "package", "holdfast", "--version", "9.8.7", "--app-version", "9.8.7", "--destination", dir); err != nil {
		t.Fatal(errs)
	}
	for chart, values := range map[string]string{"holdfast": "plain.yaml", filepath.Join(dir, "holdfast-9.8.7.tgz"): "tls.yaml"} {
		if got := render(t, "holdfast", chart, values)["StatefulSet/holdfast"].(*apps.StatefulSet).Spec; fixed(got) != fixed(want) {
			t.Errorf("%s:\n%s\nwant:\n%s", chart, fixed(got), fixed(want))
		}
	}
}

func TestChart_RulesMatchMonitoringAlerts(t *testing.T) {
	source, err := os.ReadFile("../monitoring/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var want monitoring.PrometheusRuleSpec
	if err := yaml.UnmarshalStrict(source, &want); err != nil {
		t.Fatal(err)
	}
	got := render(t, "holdfast", "holdfast", "everything.yaml")["PrometheusRule/holdfast"].(*monitoring.PrometheusRule).Spec
	if len(got.Groups) == 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v\nwant:\n%+v", got, want)
	}
}

func TestChart_ExplainsInvalidValues(t *testing.T) {
	for set, want := range map[string]string{
		"replicaCount=5":                  "additional properties 'replicaCount' not allowed",
		"redis.enable=false":              "at '/redis': additional properties 'enable' not allowed",
		"image.repository=":               "set image.repository",
		"image.tag=110":                   "at '/image/tag': got number, want string",
		"replicas=1":                      "also set bootstrapExpect=1",
		"bootstrapExpect=1":               "would begin a cluster of its own",
		"ingress.enabled=true":            "set ingress.hosts",
		"extraArgs={idle-timeout=30m}":    "'idle-timeout=30m' does not match pattern",
		"terminationGracePeriodSeconds=5": "minimum: got 5, want 40",
	} {
		if _, errs, err := helm(t, "template", "holdfast", "holdfast", "--values", "testdata/plain.yaml", "--set", set); err == nil || !strings.Contains(errs, want) {
			t.Errorf("%s: %s", set, errs)
		}
	}
}

// Other charts accept these values, so people write them.
func TestChart_AcceptsCommonIdioms(t *testing.T) {
	for _, c := range []struct{ release, set, want string }{
		{"holdfast", "resources=null", "kind: StatefulSet"},
		{"holdfast", "persistence.storageClass=-", `storageClassName: ""`},
		{"holdfast", "bootstrapExpect=null,replicas=5", `expect: "5"`},
		{"holdfast", "bootstrapExpect=null,replicas=1", `expect: "1"`},
		{"holdfast", "serviceAccountName=mine", "serviceAccountName: mine"},
		{"holdfast", "readinessProbe.tcpSocket.port=http", "periodSeconds: 2\n            tcpSocket:"},
		{"shop.example", "replicas=3", "set fullnameOverride"},
		{"shop.example", "fullnameOverride=shop", "serviceName: shop-nodes"},
	} {
		text, errs, _ := helm(t, "template", c.release, "holdfast", "--values", "testdata/plain.yaml", "--set", c.set)
		if !strings.Contains(text+errs, c.want) {
			t.Errorf("%s with %s lacks %q: %s", c.release, c.set, c.want, errs)
		}
	}
}

// `make manifests` runs this test with -update.
func TestChart_GeneratesPlainManifests(t *testing.T) {
	source := regexp.MustCompile(`(?m)^(# Source: |  namespace: ).*\n`) // kubectl chooses the namespace
	for _, name := range []string{"networkpolicy.yaml", "poddisruptionbudget.yaml", "service.yaml", "statefulset.yaml"} {
		text, errs, err := helm(t, "template", "holdfast", "holdfast", "--values", "testdata/plain.yaml", "--show-only", "templates/"+name)
		if err != nil {
			t.Fatal(errs)
		}
		want := strings.TrimSpace(strings.TrimPrefix(source.ReplaceAllString(text, ""), "---\n")) + "\n"
		path := filepath.Join("../kubernetes", name)
		if *update {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s differs from the chart: run make manifests (%v)", path, err)
		}
	}
}

func TestChart_ReadmeListsEveryValue(t *testing.T) {
	read := func(path string) []byte {
		text, err := os.ReadFile(filepath.Join("holdfast", path))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	var values map[string]any
	if err := yaml.Unmarshal(read("values.yaml"), &values); err != nil {
		t.Fatal(err)
	}
	for name := range values {
		if !bytes.Contains(read("README.md"), []byte("`"+name)) {
			t.Errorf("README.md lacks %s", name)
		}
	}
}
