package load

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestRun_EndsAtDeadlineWithoutResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, dial := newNodeInMemory(t, func(_ http.ResponseWriter, r *http.Request, _ int) bool {
			<-r.Context().Done()
			return true
		})
		result := mustRun(t, Options{
			Addrs: []string{node.addr()}, dial: dial, Profile: Get, Clients: 4, Duration: 50 * time.Millisecond, Timeout: 100 * time.Millisecond,
			Tokens: testTokens(t, 3),
		})
		if result.Operations != 0 || result.Errors+result.Abandoned != 4 || result.Seconds > 5 {
			t.Errorf("result %+v", result)
		}
	})
}

func TestRun_CancelAbandonsPendingRequests(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var waiting sync.WaitGroup
	waiting.Add(4)
	node := newFakeNode(t, func(_ http.ResponseWriter, r *http.Request, _ int) bool {
		waiting.Done()
		<-r.Context().Done()
		return true
	})
	go func() {
		waiting.Wait()
		cancel()
	}()
	result, err := Run(ctx, Options{Addrs: []string{node.addr()}, Profile: Get, Clients: 4, Count: 100, Tokens: testTokens(t, 3)})
	if !errors.Is(err, context.Canceled) || result.Abandoned != 4 || result.Errors != 0 || result.Operations != 0 {
		t.Errorf("error %v, result %+v", err, result)
	}
}

func TestRun_StopFinishesPendingRequests(t *testing.T) {
	stop := make(chan struct{})
	var once sync.Once
	node := newFakeNode(t, func(_ http.ResponseWriter, _ *http.Request, number int) bool {
		if number > 100 {
			once.Do(func() { close(stop) })
		}
		return false
	})
	result := mustRun(t, Options{
		Addrs: []string{node.addr()}, Profile: Get, Clients: 4, Duration: time.Minute, Tokens: testTokens(t, 3), Stop: stop,
	})
	if result.Seconds > 30 || result.Abandoned != 0 || uint64(node.count()) != result.Operations {
		t.Errorf("result %+v of %d", result, node.count())
	}
}
