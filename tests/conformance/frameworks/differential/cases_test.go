package differential

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// effect is a set of things that a call may do. The rule for overlapping requests depends on them.
type effect int

const (
	changesKey effect = 1 << iota
	logsIn
	leaves  // ends the login that the request has read
	revokes // ends the user's logins on other devices
)

// call is one step of a handler.
type call struct {
	name     string
	effects  effect
	variants []string // the variants that the app knows
	variant  string   // the variant that a program uses, or ""
}

var (
	write      = call{name: "write"}
	save       = call{name: "save"}
	reload     = call{name: "reload"}
	rekey      = call{name: "rekey", effects: changesKey}
	remove     = call{name: "delete", effects: leaves}
	login      = call{name: "login", effects: changesKey | logsIn}
	loginOther = call{name: "login-other", effects: changesKey | logsIn | leaves}
	logout     = call{name: "logout", effects: leaves}
	endOthers  = call{name: "end-others", effects: revokes}
	endAll     = call{name: "end-all", effects: revokes | leaves}
	pause      = call{name: "pause"}
)

// with returns the call with these variants.
func (c call) with(variants ...string) call {
	c.variants = variants
	return c
}

// program is what a handler does.
type program []call

func (p program) String() string {
	var names []string
	for _, c := range p {
		names = append(names, strings.TrimSuffix(c.name+":"+c.variant, ":"))
	}
	return strings.Join(names, " ")
}

// does reports whether a call has one of these effects.
func (p program) does(effects effect) bool {
	return slices.ContainsFunc(p, func(c call) bool { return c.effects&effects != 0 })
}

// has reports whether the program makes one of these calls, in any variant.
func (p program) has(calls ...call) bool {
	return slices.ContainsFunc(p, func(c call) bool {
		return slices.ContainsFunc(calls, func(other call) bool { return c.name == other.name })
	})
}

func (p program) hasVariant() bool {
	return slices.ContainsFunc(p, func(c call) bool { return c.variant != "" })
}

// beforePause returns the calls before the pause, or all calls if there is none.
func (p program) beforePause() program {
	for i, c := range p {
		if c.name == pause.name {
			return p[:i]
		}
	}
	return p
}

// state is what the browser has when a case starts.
type state string

const (
	noCookie state = "no cookie"
	guest    state = "guest"
	loggedIn state = "logged in"
)

// actor is who acts during a pause.
type actor string

const (
	sameBrowser actor = "same browser"
	secondClick actor = "second click" // the same browser runs the same program
	otherDevice actor = "other device"
	operator    actor = "operator" // revokes the user's sessions
)

// testCase is a request, and what happens during its pause, if it has one.
type testCase struct {
	start   state
	program program
	actor   actor
	during  program
}

func (c testCase) String() string {
	if c.actor == "" {
		return fmt.Sprintf("%s: %s", c.start, c.program)
	}
	return strings.TrimSuffix(fmt.Sprintf("%s: %s; %s: %s", c.start, c.program, c.actor, c.during), ": ")
}

// programs returns every sequence of one to n calls.
func programs(calls []call, n int) []program {
	var all []program
	shorter := []program{nil}
	for range n {
		var longer []program
		for _, p := range shorter {
			for _, c := range calls {
				longer = append(longer, slices.Concat(p, program{c}))
			}
		}
		all, shorter = append(all, longer...), longer
	}
	return all
}

// casesAlone returns the cases with one request.
func casesAlone(calls []call) []testCase {
	varied := slices.Clone(calls)
	for _, c := range calls {
		for _, c.variant = range c.variants {
			varied = append(varied, c)
		}
	}
	withVariants := slices.DeleteFunc(programs(varied, 2), func(p program) bool { return !p.hasVariant() })
	var all []testCase
	for _, p := range slices.Concat(programs(calls, 3), withVariants) {
		for _, start := range []state{noCookie, guest, loggedIn} {
			all = append(all, testCase{start: start, program: p})
		}
	}
	return all
}

// paused returns the program with a pause in each possible place.
func paused(p program) []program {
	var all []program
	for i := range len(p) + 1 {
		all = append(all, slices.Concat(p[:i], program{pause}, p[i:]))
	}
	return all
}

// overlaps returns the cases in which one call or a revocation happens during a request. Other devices and operators can't reach a guest.
func overlaps(calls []call) []testCase {
	var all []testCase
	for _, whole := range programs(calls, 2) {
		for _, p := range paused(whole) {
			all = append(all, testCase{loggedIn, p, operator, nil})
			for _, c := range calls {
				all = append(all,
					testCase{guest, p, sameBrowser, program{c}},
					testCase{loggedIn, p, sameBrowser, program{c}},
					testCase{loggedIn, p, otherDevice, program{c}})
			}
		}
	}
	return all
}

// doubleClick returns the cases in which a browser sends a request twice. The user must be logged in afterward.
func doubleClick(start state, calls ...call) []testCase {
	var all []testCase
	for _, p := range paused(calls) {
		all = append(all, testCase{start, p, secondClick, calls})
	}
	return all
}

// sample returns n of the cases.
func sample(cases []testCase, n int, seed uint64) []testCase {
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(cases), func(i, j int) { cases[i], cases[j] = cases[j], cases[i] })
	return cases[:min(n, len(cases))]
}
