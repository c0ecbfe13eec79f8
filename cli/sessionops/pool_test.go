package sessionops

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
)

func TestForEach_CtrlCAwaitsAnErasureButNoFrozenNode(t *testing.T) {
	for takes, want := range map[time.Duration]error{2 * time.Second: nil, time.Minute: context.Canceled} {
		synctest.Test(t, func(t *testing.T) {
			ctx, ctrlC := context.WithCancel(t.Context())
			request := func(ctx context.Context, _ *remote.Remote, _ output.Console, _ int) error {
				ctrlC()
				select {
				case <-time.After(takes):
				case <-ctx.Done():
				}
				return ctx.Err()
			}
			if _, err := forEach(ctx, &remote.Remote{}, output.Console{Err: io.Discard}, "", 1, request); err != want {
				t.Errorf("a request of %v got %v", takes, err)
			}
		})
	}
}
