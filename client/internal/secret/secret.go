// Package secret keeps keys and tokens out of logs. Values that an application may print store them as a Text, or as a hash.
package secret

// Text is a string that fmt prints as an address. A String method wouldn't do, because fmt calls no methods of unexported fields.
type Text func() string

// Hide returns the Text of a string, or nil if the string is empty.
func Hide(text string) Text {
	if text == "" {
		return nil
	}
	return func() string { return text }
}

// Reveal returns the string.
func (t Text) Reveal() string {
	if t == nil {
		return ""
	}
	return t()
}
