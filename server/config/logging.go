package config

import (
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
)

// Log formats.
const (
	logJSON = "json" // one object a line
	logText = "text"
)

// Logger returns a logger that writes to w. If w is nil, it only validates the flags.
func (c Config) Logger(w io.Writer) (*slog.Logger, error) {
	var faults []error
	var level slog.Level
	// UnmarshalText also accepts offsets such as "INFO+2", but only the four names are allowed.
	if err := settings.OneOf("log-level", c.LogLevel, "debug", "info", "warn", "error"); err != nil {
		faults = append(faults, err)
	} else if err := level.UnmarshalText([]byte(c.LogLevel)); err != nil {
		faults = append(faults, fmt.Errorf("log-level: %w", err))
	}
	faults = append(faults, settings.OneOf("log-format", c.LogFormat, logJSON, logText))
	if err := errors.Join(faults...); err != nil || w == nil {
		return nil, err
	}
	options := &slog.HandlerOptions{Level: level}
	if c.LogFormat == logText {
		return slog.New(slog.NewTextHandler(w, options)), nil
	}
	return slog.New(slog.NewJSONHandler(output.JSONEscaper{W: w}, options)), nil
}
