package twin

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// daysOrWeeks matches the parts of a duration that nodes accept and time.ParseDuration doesn't.
var daysOrWeeks = regexp.MustCompile(`([0-9.]+)([dw])`)

// parseDuration parses a duration in the format of Go, with days and weeks, such as "30d".
func parseDuration(text string) (time.Duration, error) {
	return time.ParseDuration(daysOrWeeks.ReplaceAllStringFunc(text, func(part string) string {
		hours, err := strconv.ParseFloat(part[:len(part)-1], 64)
		if err != nil {
			return part
		}
		if hours *= 24; strings.HasSuffix(part, "w") {
			hours *= 7
		}
		return strconv.FormatFloat(hours, 'f', -1, 64) + "h"
	}))
}
