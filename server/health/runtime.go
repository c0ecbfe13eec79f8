package health

import (
	"os"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/storage/textfile/provided"
)

// Runtime returns what has started this process, as in clusterstatus.Member.Runtime. It is empty if unknown.
func Runtime() string {
	switch {
	case os.Getenv("KUBERNETES_SERVICE_HOST") != "":
		return clusterstatus.RuntimeKubernetes
	case provided.InContainer():
		return clusterstatus.RuntimeContainer
	case os.Getenv("INVOCATION_ID") != "":
		return clusterstatus.RuntimeSystemd
	}
	return ""
}

// Commands are what an operator runs on the machine of a node.
type Commands struct {
	Log      string // also shows the log of a node that does not run
	Start    string
	Reload   string
	WriteKey string // sends SIGUSR2
}

// CommandsFor returns the commands for a node with this runtime, which may be empty.
func CommandsFor(runtime, id string) Commands {
	switch id = output.ShellQuote(id); runtime {
	case clusterstatus.RuntimeKubernetes:
		return Commands{
			Log:   "kubectl logs " + id + " --previous (if it never started: kubectl describe pod " + id + ")",
			Start: "kubectl get pods shows why they do not run", Reload: "kubectl rollout restart statefulset/holdfast",
			WriteKey: "kubectl debug " + id + " --image=busybox --target=holdfast --profile=restricted -- kill -USR2 1",
		}
	case clusterstatus.RuntimeContainer:
		return Commands{"docker logs CONTAINER (docker ps -a lists the names)", "docker start CONTAINER", "docker kill --signal HUP CONTAINER", "docker kill --signal USR2 CONTAINER"}
	}
	return Commands{"journalctl -u holdfast", "systemctl start holdfast", "systemctl reload holdfast", "systemctl kill --signal USR2 holdfast"}
}

// RuntimeOf returns what runs the nodes of a cluster. A member that is down cannot say it, but usually all have the same.
func RuntimeOf(s clusterstatus.Status) string {
	for _, m := range s.Members {
		if m.Runtime != "" {
			return m.Runtime
		}
	}
	return Runtime()
}
