package settings

import (
	"fmt"
	"slices"
	"strings"
)

// Check returns an error with the given text unless ok is true. Like the functions below, it is for the arguments of
// errors.Join, so that the operator sees all faults at once.
func Check(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// OneOf returns an error unless the flag has one of the given values.
func OneOf(flag, value string, choices ...string) error {
	if slices.Contains(choices, value) {
		return nil
	}
	return fmt.Errorf("%s %q: must be one of %s", flag, value, strings.Join(choices, ", "))
}

// Required returns an error if the flag has no value.
func Required(flag, value string) error {
	if value == "" {
		return fmt.Errorf("%s is required", flag)
	}
	return nil
}
