package output

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"unicode"
	"unicode/utf8"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

// Values of -o.
const (
	Table = "table"
	JSON  = "json"
)

func WriteJSON(w io.Writer, value any) error {
	encoder := json.NewEncoder(JSONEscaper{w})
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	return encoder.Encode(value)
}

// JSONEscaper writes JSON, and escapes the characters that JSON allows in a string although they control a terminal.
// A write must not end within a character.
type JSONEscaper struct{ W io.Writer }

func (e JSONEscaper) Write(text []byte) (int, error) {
	mustEscape := func(r rune) bool { return r >= ' ' && controlsTerminal(r) } // a line break is outside the strings
	if !bytes.ContainsFunc(text, mustEscape) {
		return e.W.Write(text)
	}
	var escaped []byte
	for _, r := range string(text) {
		if mustEscape(r) {
			escaped = fmt.Appendf(escaped, `\u%04x`, r)
		} else {
			escaped = utf8.AppendRune(escaped, r)
		}
	}
	if _, err := e.W.Write(escaped); err != nil {
		return 0, err
	}
	return len(text), nil
}

// ListWriter writes a JSON array part by part. The output is the same as if WriteJSON wrote the whole array.
type ListWriter struct {
	W     io.Writer
	begun bool
}

func (l *ListWriter) Write(values []json.RawMessage) error {
	var part bytes.Buffer
	for _, value := range values {
		if l.begun {
			part.WriteString(",\n  ")
		} else {
			part.WriteString("[\n  ")
		}
		l.begun = true
		if err := json.Indent(&part, value, "  ", "  "); err != nil {
			return err
		}
	}
	_, err := JSONEscaper{l.W}.Write(part.Bytes())
	return err
}

// End completes the array. The caller must not call it after an error: the missing end tells readers that the list is
// incomplete.
func (l *ListWriter) End() error {
	last := "\n]\n"
	if !l.begun {
		last = "[]\n"
	}
	_, err := io.WriteString(l.W, last)
	return err
}

// TableWriter writes a table part by part, with the header above the first part. A column is never narrower than in the
// part before.
type TableWriter struct {
	W       io.Writer
	Header  []any
	columns []table.ColumnConfig
}

// Write writes rows. It quotes texts that could move a terminal's cursor.
func (t *TableWriter) Write(rows [][]any) error {
	if t.columns != nil && len(rows) == 0 {
		return nil
	}
	part := table.NewWriter()
	part.SetStyle(table.StyleLight)
	part.Style().Options = table.OptionsNoBordersAndSeparators
	if t.columns == nil {
		part.AppendHeader(table.Row(t.Header))
		for i, name := range t.Header {
			t.columns = append(t.columns, table.ColumnConfig{Number: i + 1, WidthMin: text.StringWidth(fmt.Sprint(name))})
		}
	}
	for _, row := range rows {
		for i, cell := range row {
			if name, ok := cell.(string); ok {
				row[i] = Printable(name)
			}
			t.columns[i].WidthMin = max(t.columns[i].WidthMin, text.StringWidth(fmt.Sprint(row[i])))
		}
		part.AppendRow(table.Row(row))
	}
	part.SetColumnConfigs(t.columns)
	_, err := fmt.Fprintln(t.W, part.Render())
	return err
}

// WriteTable writes rows under a header.
func WriteTable(w io.Writer, header []any, rows [][]any) {
	_ = (&TableWriter{W: w, Header: header}).Write(rows)
}

// Printable quotes a text if it could control a terminal.
func Printable(text string) string {
	if strings.ContainsFunc(text, controlsTerminal) {
		return fmt.Sprintf("%q", text)
	}
	return text
}

// controlsTerminal reports whether a character can move a terminal's cursor, or reorder the text around it.
func controlsTerminal(r rune) bool {
	return unicode.IsControl(r) || r >= '\u2028' && r <= '\u202e' || r >= '\u2066' && r <= '\u2069'
}

// Listed joins names with commas. Without names it returns "none".
func Listed(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return Printable(strings.Join(names, ", "))
}

// CheckedWriter remembers the first failed write, so that a command needn't check each line that it prints.
type CheckedWriter struct {
	W     io.Writer
	first atomic.Pointer[error]
}

func (c *CheckedWriter) Write(text []byte) (int, error) {
	n, err := c.W.Write(text)
	if err != nil {
		c.first.CompareAndSwap(nil, &err)
	}
	return n, err
}

// Err returns the error of the first failed write, or nil.
func (c *CheckedWriter) Err() error {
	if first := c.first.Load(); first != nil {
		return *first
	}
	return nil
}

// FileOf returns the file that w writes to, if there is one. A type assertion would miss a file behind a CheckedWriter.
func FileOf(w io.Writer) (*os.File, bool) {
	if checked, ok := w.(*CheckedWriter); ok {
		return FileOf(checked.W)
	}
	file, ok := w.(*os.File)
	return file, ok
}

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool {
	file, ok := FileOf(w)
	if !ok {
		return false
	}
	stat, err := file.Stat()
	if err != nil || stat.Mode()&os.ModeCharDevice == 0 || stat.Mode()&os.ModeDevice == 0 {
		return false
	}
	null, err := os.Stat(os.DevNull)
	return err != nil || !os.SameFile(stat, null)
}
