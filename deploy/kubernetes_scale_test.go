package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// standIn is a script that replaces kubectl and holdfast. It records its arguments. As kubectl it returns the number of
// replicas and reports that no pod is left. It fails if its name and arguments match the variable FAIL.
const standIn = `#!/bin/sh
call="$(basename "$0") $*"
echo "$call" >>"$CALLS"
case $call in
"$FAIL") exit 1 ;;
"kubectl get statefulset "*) echo "$REPLICAS" ;;
"holdfast cluster status --output json") echo "$MEMBERS" ;;
esac
`

// scale runs scale.sh with standIn in place of kubectl and holdfast, and returns the recorded calls.
func scale(t *testing.T, replicas, members, wanted, failing string) (calls []string, err error) {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"kubectl", "holdfast", "sleep"} {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte(standIn), 0o700))
	}
	log := filepath.Join(dir, "calls")
	cmd := exec.CommandContext(t.Context(), "sh", "kubernetes/scale.sh", wanted)
	cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "CALLS=" + log, "REPLICAS=" + replicas, "MEMBERS=" + members, "FAIL=" + failing}
	err = cmd.Run()
	raw, _ := os.ReadFile(log) // the file does not exist if nothing was called
	for call := range strings.Lines(string(raw)) {
		if call = strings.TrimSpace(call); !strings.HasPrefix(call, "sleep ") && !strings.HasPrefix(call, "kubectl get ") && !strings.HasSuffix(call, "json") {
			calls = append(calls, call)
		}
	}
	return calls, err
}

func TestScale_RunsStepsInSafeOrder(t *testing.T) {
	down := []string{
		"holdfast cluster demote holdfast-4", "kubectl scale statefulset holdfast --replicas=4",
		"holdfast cluster remove holdfast-4", "kubectl delete persistentvolumeclaim data-holdfast-4 --ignore-not-found",
		"holdfast cluster demote holdfast-3", "kubectl scale statefulset holdfast --replicas=3",
		"holdfast cluster remove holdfast-3", "kubectl delete persistentvolumeclaim data-holdfast-3 --ignore-not-found",
	}
	end := []string{"kubectl rollout status statefulset holdfast", "holdfast cluster status"}
	for _, test := range []struct {
		name, replicas, wanted, failing string
		want                            []string
		fails                           bool
	}{
		{"down", "5", "3", "", append(down[:8:8], end...), false},
		{"up", "3", "5", "", append([]string{"kubectl scale statefulset holdfast --replicas=5"}, end...), false},
		{"nothing to do", "3", "3", "", end, false},
		{"a refused demotion stops it", "5", "3", down[0], down[:1], true},
		{"no volume is deleted before its member is removed", "5", "3", down[2], down[:3], true},
		{"too few", "3", "2", "", nil, true},
		{"no number", "3", "x", "", nil, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			calls, err := scale(t, test.replicas, `{"nodes":[{"id":"holdfast-0"}]}`, test.wanted, test.failing)
			if (err != nil) != test.fails || strings.Join(calls, "\n") != strings.Join(test.want, "\n") {
				t.Errorf("%v; called:\n%s\nwant:\n%s", err, strings.Join(calls, "\n"), strings.Join(test.want, "\n"))
			}
		})
	}
}

func TestScale_FirstRemovesMembersWithoutPods(t *testing.T) {
	calls, err := scale(t, "3", `{"nodes":[{"id":"holdfast-2"},{"id":"holdfast-3"},{"id":"holdfast-4"}]}`, "3", "")
	want := []string{
		"holdfast cluster remove holdfast-3", "kubectl delete persistentvolumeclaim data-holdfast-3 --ignore-not-found",
		"holdfast cluster remove holdfast-4", "kubectl delete persistentvolumeclaim data-holdfast-4 --ignore-not-found",
		"kubectl rollout status statefulset holdfast", "holdfast cluster status",
	}
	if err != nil || strings.Join(calls, "\n") != strings.Join(want, "\n") {
		t.Errorf("%v; called:\n%s\nwant:\n%s", err, strings.Join(calls, "\n"), strings.Join(want, "\n"))
	}
}
