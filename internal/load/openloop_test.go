package load

import (
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestOpenLoop_SlowResponseDelaysNoOtherClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients = 5
		held := make(chan struct{})
		var all sync.WaitGroup
		all.Add(clients)
		node, dial := newNodeInMemory(t, func(http.ResponseWriter, *http.Request, int) bool {
			all.Done()
			<-held
			return false
		})
		go func() {
			all.Wait() // each client has sent a request, although none got a response
			time.AfterFunc(250*time.Millisecond, func() { close(held) })
		}()
		result := mustRun(t, Options{
			Addrs: []string{node.addr()}, dial: dial, Profile: Checked, Clients: clients, RatePerSecond: 1000, Count: clients, Key: "hfk_test",
		})
		if result.Operations != clients || result.Errors+result.Abandoned != 0 || result.Skipped == 0 {
			t.Errorf("result %+v", result)
		}
	})
}

func TestOpenLoop_KeepsItsRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, dial := newNodeInMemory(t, nil)
		result := mustRun(t, Options{
			Addrs: []string{node.addr()}, dial: dial, Profile: Checked, Clients: 50, RatePerSecond: 200, Count: 10 * requestsOfALife, Key: "hfk_test",
		})
		if result.Operations != 10*requestsOfALife || result.Errors != 0 || result.Seconds < .5 {
			t.Errorf("result %+v", result)
		}
	})
}

func TestIdleClients_LastInFirstOut(t *testing.T) {
	first, last := &client{}, &client{}
	var idle idleClients
	idle.push(first)
	idle.push(last)
	if idle.pop() != last || idle.pop() != first || idle.pop() != nil {
		t.Error("another client is next")
	}
}
