package checks

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/health"
)

// figure is one value that `holdfast check` judges and prints: the worst that was seen. Times are in seconds.
type figure struct {
	label, unit string // in the output
	flag        string // --warn-FLAG and --crit-FLAG set the limits
	text        string // of the finding; its arguments are who and the value
	lowIsBad    bool   // a value violates a limit if it is lower, and otherwise if it is equal or higher
	warn, crit  float64
	value       float64
	who         string // the node or certificate that has the value; empty if the value is unknown
}

// limits holds the values of the flags.
type limits struct {
	tolerance, down, lag, disk struct{ warn, crit int }
	fresh, cert                struct{ warn, crit time.Duration }
}

func (l *limits) flags(f *settings.Flags) {
	f.IntVar(&l.tolerance.warn, "warn-tolerance", 1, "warn if the cluster can lose fewer than this many more nodes")
	f.IntVar(&l.tolerance.crit, "crit-tolerance", 0, "critical if the cluster can lose fewer than this many more nodes")
	f.IntVar(&l.down.warn, "warn-down", 1, "warn if this many nodes are down or unhealthy")
	f.IntVar(&l.down.crit, "crit-down", 2, "critical if this many nodes are down or unhealthy; always critical if all are")
	f.IntVar(&l.lag.warn, "warn-lag", 1000, "warn if a node is this many entries behind")
	f.IntVar(&l.lag.crit, "crit-lag", 100_000, "critical if a node is this many entries behind")
	f.DurationVar(&l.fresh.warn, "warn-fresh", 2*time.Second, "warn if a node's last proof of freshness is this old")
	f.DurationVar(&l.fresh.crit, "crit-fresh", 5*time.Second, "critical if a node's last proof of freshness is this old")
	f.DurationVar(&l.cert.warn, "warn-cert", 7*24*time.Hour, "warn if a certificate expires within this time; nodes renew their own certificates ten days before they expire")
	f.DurationVar(&l.cert.crit, "crit-cert", 2*24*time.Hour, "critical if a certificate expires within this time")
	f.IntVar(&l.disk.warn, "warn-disk", 20, "warn if less than this percentage of a disk is free")
	f.IntVar(&l.disk.crit, "crit-disk", 10, "critical if less than this percentage of a disk is free")
}

// The indexes of figures.
const (
	down = iota
	tolerance
	lag
	fresh
	certificate
	disk
)

// figures holds all figures in the order of the output.
type figures [disk + 1]figure

func (l *limits) figures() figures {
	f := figures{
		down:        {label: "down", flag: "down"},
		tolerance:   {label: "tolerance", flag: "tolerance", lowIsBad: true},
		lag:         {label: "lag", flag: "lag", text: "%s is %s entries behind"},
		fresh:       {label: "fresh", flag: "fresh", unit: "s", text: "%s last confirmed that it is up to date %s ago"},
		certificate: {label: "certificate", flag: "cert", unit: "s", lowIsBad: true, text: "%s expires in %s"},
		disk:        {label: "disk_free", flag: "disk", unit: "%", lowIsBad: true, text: "%[2]s %% of the disk of %[1]s is free"},
	}
	for i, limit := range map[int]struct{ warn, crit int }{down: l.down, tolerance: l.tolerance, lag: l.lag, disk: l.disk} {
		f[i].warn, f[i].crit = float64(limit.warn), float64(limit.crit)
	}
	f[fresh].warn, f[fresh].crit = l.fresh.warn.Seconds(), l.fresh.crit.Seconds()
	f[certificate].warn, f[certificate].crit = l.cert.warn.Seconds(), l.cert.crit.Seconds()
	return f
}

func (l *limits) check() error {
	var faults []error
	for _, f := range l.figures() {
		if f.warn < 0 || f.crit < 0 {
			faults = append(faults, fmt.Errorf("warn-%s and crit-%[1]s must not be negative", f.flag))
		} else if f.warn != f.crit && (f.crit > f.warn) == f.lowIsBad {
			faults = append(faults, fmt.Errorf("crit-%s %s: must not be less severe than warn-%[1]s %[3]s", f.flag, f.describe(f.crit), f.describe(f.warn)))
		}
	}
	return errors.Join(faults...)
}

// add keeps a value if it is worse than the present one. It ignores NaN.
func (f *figure) add(value float64, who string) {
	if !math.IsNaN(value) && (f.who == "" || value != f.value && (value < f.value) == f.lowIsBad) {
		f.value, f.who = value, who
	}
}

func (f *figure) level() clusterstatus.Level {
	switch {
	case (f.value < f.crit) == f.lowIsBad:
		return health.Bad
	case (f.value < f.warn) == f.lowIsBad:
		return health.Warn
	}
	return health.OK
}

// describe formats a value for people.
func (f *figure) describe(value float64) string {
	if f.unit != "s" {
		return strconv.Itoa(int(value))
	}
	d := time.Duration(value * float64(time.Second))
	if d < time.Minute {
		return d.Round(time.Millisecond).String()
	}
	return output.Days(d)
}

// String returns the figure in the format of monitoring plugins: 'label'=value[unit];warn;crit;min;max. There, "~:4" means an alert
// above 4. As `holdfast check` also raises an alert at the limit itself, it writes the whole number 5 as "~:4".
func (f *figure) String() string {
	number := func(value float64) string { return strconv.FormatFloat(value, 'f', -1, 64) }
	bound := func(limit float64) string {
		switch {
		case f.lowIsBad:
			return number(limit) + ":"
		case f.unit == "":
			limit--
		}
		return "~:" + number(limit)
	}
	return fmt.Sprintf("%s=%s%s;%s;%s;0", f.label, number(f.value), f.unit, bound(f.warn), bound(f.crit))
}
