// Package must ends a test whose preparation fails. Steps whose error is what the test is about say what they expect instead.
package must

// tester is a *testing.T, or one of those that resemble it.
type tester interface {
	Helper()
	Fatal(...any)
}

// Do ends the test if a step has failed.
func Do(t tester, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Get returns the result of a step, or ends the test if the step has failed: file := must.Get(os.Open(path))(t).
func Get[T any](result T, err error) func(tester) T {
	return func(t tester) T {
		t.Helper()
		Do(t, err)
		return result
	}
}
