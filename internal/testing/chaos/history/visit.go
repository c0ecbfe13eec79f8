package history

import (
	"fmt"
	"math"
	"time"
)

// Visit is one call of an honest visitor, including the retries of her client library or load balancer. Nobody logs her out.
type Visit struct {
	Way          string // how she reaches the cluster
	Session      string // the session's public id; empty after a failed login
	Kind         Kind   // Create, Read, Patch, or Rotate
	Outcome      Outcome
	Detail       string // of an error
	Node         uint8  // the node that served a successful call, or UnknownNode
	Call, Return time.Duration
	// Lasts is how long the session must live after this call: its idle timeout, less one touch interval.
	Lasts time.Duration
}

// The values of Visit.Way for visitors whose application uses a client library.
const (
	GoClient         = "the Go client"
	JavaScriptClient = "the JavaScript client"
	PythonClient     = "the Python client"
)

// UnknownNode is the Visit.Node of a library that doesn't reveal which node it used.
const UnknownNode = math.MaxUint8

// ByLibrary reports whether a client library made the call.
func (v *Visit) ByLibrary() bool {
	return v.Way == GoClient || v.Way == JavaScriptClient || v.Way == PythonClient
}

// Failed reports whether the call ended without saying if the session is valid.
func (v *Visit) Failed() bool { return v.Outcome != OK && v.Outcome != Dead }

func (v *Visit) String() string {
	way := v.Way
	if !v.Failed() && v.Node != UnknownNode {
		way += fmt.Sprintf(" and n%d", v.Node+1)
	}
	return fmt.Sprintf("%.3f to %.3f: %v of %s through %s: %v %s", v.Call.Seconds(), v.Return.Seconds(), v.Kind, v.Session, way, v.Outcome, v.Detail)
}

// Visit records a visitor's call that has ended.
func (r *Recorder) Visit(one Visit) { r.note(func(h *History) { h.Visits = append(h.Visits, one) }) }
