package settings

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/holdfastdb/holdfast/session/duration"
)

// ParseDuration is duration.Parse for the value of a setting, which may have quotes or white space around it.
func ParseDuration(text string) (time.Duration, error) { return duration.Parse(clean(text)) }

// size matches a number of bytes with an optional unit.
var size = regexp.MustCompile(`(?i)^([0-9]+(?:\.[0-9]+)?)[\s\pZ]*([KMGTP]i?)?(?:b|bytes?)?$`)

// ParseSize parses a number of bytes: 67108864, 64MiB, 256 MB, 1G. KiB, MiB and GiB are powers of 1024; K, M, G, KB, MB
// and GB are powers of 1000.
func ParseSize(text string) (int64, error) {
	text = clean(text)
	if n, err := parseWhole(text); err == nil || errors.Is(err, errThousands) {
		return n, err
	}
	found := size.FindStringSubmatch(text)
	if found == nil {
		return 0, fmt.Errorf("%q is not a size: write it as 67108864, 64MiB or 64MB", text)
	}
	n, err := humanize.ParseBytes(found[1] + found[2])
	if err != nil || n > math.MaxInt64 {
		return 0, fmt.Errorf("%q is too large", text)
	}
	return int64(n), nil
}
