package clusterops

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/health"
)

const (
	// RotateWait is the default time for which a rotation retries failed steps. A step fails, for example, while a node
	// restarts.
	RotateWait = 10 * time.Minute
	// rotatePause is the time between two attempts of a step.
	rotatePause = time.Second
)

// RotateKey replaces the cluster key. It retries failed steps until the given time is over. If resume is set, it only
// continues an unfinished rotation and does not start a new one.
func RotateKey(ctx context.Context, r *remote.Remote, stdout io.Writer, wait time.Duration, resume bool) error {
	rotation := &keyRotation{stdout: stdout, remote: r, until: time.Now().Add(wait)}
	if resume {
		begun, err := rotation.begun(ctx)
		if err != nil || !begun {
			return err
		}
	}
	return rotation.run(ctx)
}

// keyRotation is one call of RotateKey.
type keyRotation struct {
	stdout io.Writer
	remote *remote.Remote
	until  time.Time

	said []string // the printed lines, without what varies; none is printed again
	done rotated
}

// rotated is the JSON output of a rotation.
type rotated struct {
	Key      string             `json:"key"`
	Finished bool               `json:"finished"`
	Steps    []operator.KeyStep `json:"steps"`          // the last response to each step
	Left     string             `json:"left,omitempty"` // why the rotation is not finished
}

// keySteps lists the steps of a rotation in order. The field "result" says what every node does after the step, for the
// message about success. The field "state" says what is true if the rotation stops at the step, for the error message.
var keySteps = []struct{ step, result, state string }{
	{"install", "also accepts key %s", "The old key stays in use and nothing is interrupted"},
	{"use", "uses key %s", "Both keys are valid and nothing is interrupted"},
	{"remove", "accepts only key %s", "The old key is still valid"},
}

func (k *keyRotation) run(ctx context.Context) error {
	var err error
	for _, s := range keySteps {
		if err = k.make(ctx, s.step, s.result); err != nil {
			again := remote.FixFirst(err, "run this again")
			// Suggest --resume only if a node has responded. Otherwise perhaps no node has the new key, and there is no
			// rotation to resume.
			if k.done.Key != "" {
				again += " with --resume"
			}
			err = fmt.Errorf("the rotation is not finished, step %s: %w. %s; to continue, %s", s.step, err, s.state, again)
			k.done.Left = err.Error()
			break
		}
	}
	k.done.Finished = err == nil
	if k.remote.Output == output.JSON {
		return errors.Join(err, output.WriteJSON(k.stdout, k.done))
	}
	if err == nil {
		fmt.Fprintf(k.stdout, "done: key %s is the only valid one\n", output.Printable(k.done.Key))
	}
	return err
}

// begun reports whether a rotation is unfinished: a node has more than one key, or the keys of two nodes differ.
func (k *keyRotation) begun(ctx context.Context) (bool, error) {
	var status clusterstatus.Status
	if err := k.remote.Ask(ctx, http.MethodGet, "/cluster/status", &status); err != nil {
		return false, err
	}
	if health.Differ(status, "cluster-key") {
		return true, nil
	}
	k.done.Finished, k.done.Steps = true, []operator.KeyStep{}
	for _, m := range status.Members {
		if len(m.ClusterKeys) > 0 {
			k.done.Key = m.ClusterKeys[0]
		}
	}
	if k.remote.Output == output.JSON {
		return false, output.WriteJSON(k.stdout, k.done)
	}
	fmt.Fprintf(k.stdout, "no rotation to continue: every responding node has only key %s\n", output.Printable(k.done.Key))
	return false, nil
}

// make retries a step until every member has carried it out, or until the time for the rotation is over.
func (k *keyRotation) make(ctx context.Context, step, result string) error {
	at := len(k.done.Steps)
	for {
		var made operator.KeyStep
		err := k.remote.Send(ctx, http.MethodPost, "/cluster/key/"+step, nil, &made)
		if err == nil {
			k.done.Key, k.done.Steps = made.Key, append(k.done.Steps[:at], made)
			if len(made.Missing) == 0 {
				k.say("%-8s every node "+result+" (%s)", step, made.Key, output.Listed(made.Done))
				return nil
			}
			err = missingNodes(made.Missing)
		} else if rejected, responded := errors.AsType[*remote.Rejection](err); responded && rejected.Status != http.StatusConflict {
			return err
		}
		if !time.Now().Add(rotatePause).Before(k.until) {
			return err
		}
		k.say("%-8s waits: %v", step, err)
		if !lifecycle.Pause(ctx, rotatePause) {
			return err
		}
	}
}

// varying matches what differs between two errors with the same cause: the name of a temporary file, and a connection's own port.
var varying = regexp.MustCompile(`\.new-\d+|:\d+->`)

func (k *keyRotation) say(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	gist := varying.ReplaceAllString(line, "")
	if k.remote.Output == output.Table && !slices.Contains(k.said, gist) {
		fmt.Fprintln(k.stdout, line)
		k.said = append(k.said, gist)
	}
}

func missingNodes(missing []operator.KeyMissing) error {
	var texts []string
	for _, m := range missing {
		texts = append(texts, output.Printable(m.ID+" "+m.Reason))
	}
	return errors.New(strings.Join(texts, ", "))
}
