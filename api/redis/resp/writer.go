package resp

import "strconv"

// Writer appends replies to Bytes. What RESP2 lacks is written as RESP2 clients expect it: a map, for example, as an array
// of keys and values.
type Writer struct {
	Bytes  []byte
	RESP3  bool // the client has asked for RESP3
	Errors int  // the number of error replies so far
	// Full is called after a string if there are at least Limit bytes. It sends them, for example. It may be nil.
	Full  func()
	Limit int
	// Muted makes Bulk and String write nothing, because nobody will read the replies.
	Muted bool
}

const lineEnd = "\r\n"

func (w *Writer) header(kind byte, n int) {
	w.Bytes = append(w.Bytes, kind)
	w.Bytes = strconv.AppendInt(w.Bytes, int64(n), 10)
	w.Bytes = append(w.Bytes, lineEnd...)
}

// Simple writes a short text without line ends, such as OK.
func (w *Writer) Simple(text string) {
	w.Bytes = append(w.Bytes, '+')
	w.Bytes = append(w.Bytes, text...)
	w.Bytes = append(w.Bytes, lineEnd...)
}

// Error writes an error. The text begins with a code in capitals. Control characters are replaced by spaces, because a text
// may quote what the client has sent.
func (w *Writer) Error(text string) {
	w.Errors++
	w.Bytes = append(w.Bytes, '-')
	from := len(w.Bytes)
	w.Bytes = append(w.Bytes, text...)
	for i, c := range w.Bytes[from:] {
		if c < ' ' {
			w.Bytes[from+i] = ' '
		}
	}
	w.Bytes = append(w.Bytes, lineEnd...)
}

// Int writes an integer.
func (w *Writer) Int(n int64) {
	w.Bytes = append(w.Bytes, ':')
	w.Bytes = strconv.AppendInt(w.Bytes, n, 10)
	w.Bytes = append(w.Bytes, lineEnd...)
}

// Bulk writes a string of any bytes.
func (w *Writer) Bulk(data []byte) {
	if w.Muted {
		return
	}
	w.header('$', len(data))
	w.Bytes = append(w.Bytes, data...)
	w.endString()
}

// String writes a string of any bytes.
func (w *Writer) String(text string) {
	if w.Muted {
		return
	}
	w.header('$', len(text))
	w.Bytes = append(w.Bytes, text...)
	w.endString()
}

func (w *Writer) endString() {
	w.Bytes = append(w.Bytes, lineEnd...)
	if w.Full != nil && len(w.Bytes) >= w.Limit {
		w.Full()
	}
}

// Text writes a text for people. A RESP3 client learns that it need not be quoted.
func (w *Writer) Text(text string) {
	if !w.RESP3 {
		w.String(text)
		return
	}
	w.header('=', len(text)+len("txt:"))
	w.Bytes = append(w.Bytes, "txt:"...)
	w.Bytes = append(w.Bytes, text...)
	w.Bytes = append(w.Bytes, lineEnd...)
}

// Null writes the reply for a value that does not exist.
func (w *Writer) Null() { w.null("$-1\r\n") }

// NullArray writes the reply for an array that does not exist.
func (w *Writer) NullArray() { w.null("*-1\r\n") }

func (w *Writer) null(resp2 string) {
	if w.RESP3 {
		resp2 = "_\r\n"
	}
	w.Bytes = append(w.Bytes, resp2...)
}

// Array begins an array; the caller writes its n elements.
func (w *Writer) Array(n int) { w.header('*', n) }

// Map begins a map; the caller writes its n keys, each followed by its value.
func (w *Writer) Map(n int) {
	if w.RESP3 {
		w.header('%', n)
		return
	}
	w.header('*', 2*n)
}

// Set begins a set; the caller writes its n elements.
func (w *Writer) Set(n int) { w.aggregate('~', n) }

// Push begins a message that isn't a reply to a command; the caller writes its n elements.
func (w *Writer) Push(n int) { w.aggregate('>', n) }

func (w *Writer) aggregate(kind byte, n int) {
	if !w.RESP3 {
		kind = '*'
	}
	w.header(kind, n)
}
