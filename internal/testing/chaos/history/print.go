package history

import (
	"fmt"
	"strings"
	"time"
)

// String returns the request in one line: its times, client, node, arguments and response.
func (o *Op) String() string {
	return fmt.Sprintf("%11s … %-11s client %d, node %d: %s → %s", clock(o.Call), clock(o.Return), o.Client, o.Node, o.asked(), o.describeResponse())
}

// asked describes the request with its arguments.
func (o *Op) asked() string {
	b := new(strings.Builder)
	b.WriteString(o.Kind.String())
	if o.Strong {
		b.WriteString(" strongly")
	}
	if o.Session != 0 {
		fmt.Fprintf(b, " session %d", o.Session)
	}
	if o.User != 0 {
		fmt.Fprintf(b, " of user %d", o.User)
	}
	if o.Staff != 0 {
		fmt.Fprintf(b, " by session %d", o.Staff)
	}
	if o.Proved != 0 {
		fmt.Fprintf(b, " with level %d", o.Proved)
	}
	switch {
	case o.Item != 0 && o.Redis:
		fmt.Fprintf(b, " value %d", o.Item)
	case o.Item != 0:
		fmt.Fprintf(b, " item %d", o.Item)
	}
	if o.Kind == Swap || o.Kind == Replace {
		fmt.Fprintf(b, " if version %d", o.IfVersion)
	}
	if o.Kind.WritesN() || o.Kind == Release {
		fmt.Fprintf(b, " n=%d", o.N)
	}
	if o.Once != 0 {
		fmt.Fprintf(b, " once=%d", o.Once)
	}
	if o.AtLeast != 0 {
		fmt.Fprintf(b, " at least %d", o.AtLeast)
	}
	return b.String()
}

// describeResponse describes the outcome with the values in the response.
func (o *Op) describeResponse() string {
	b := new(strings.Builder)
	b.WriteString(o.Outcome.String())
	if o.Outcome == OK {
		o.printResponse(b)
	}
	if o.Index != 0 {
		fmt.Fprintf(b, " at index %d", o.Index)
	}
	return b.String()
}

func (o *Op) printResponse(b *strings.Builder) {
	if o.Kind == List {
		fmt.Fprintf(b, " sessions %v", o.Found)
	}
	if o.Version != 0 {
		fmt.Fprintf(b, " version %d", o.Version)
	}
	switch {
	case o.Shown != 0:
		fmt.Fprintf(b, " n=%d", o.Shown)
	case o.N != 0 && !o.Kind.WritesN() && o.Kind != Release:
		fmt.Fprintf(b, " n=%d", o.N)
	}
	if o.Level != 0 {
		fmt.Fprintf(b, " level %d", o.Level)
	}
	if o.ExpiresAt != 0 {
		fmt.Fprintf(b, " ends %s", time.UnixMilli(o.ExpiresAt).UTC().Format("15:04:05.000"))
	}
	if o.Remaining != 0 {
		fmt.Fprintf(b, " in %v", o.Remaining)
	}
}

func clock(d time.Duration) string {
	if d == Forever {
		return "?"
	}
	return fmt.Sprintf("%.6fs", d.Seconds())
}
