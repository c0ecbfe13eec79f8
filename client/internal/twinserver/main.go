// Command twinserver serves a twin to the test that compares the twins with a node, client/js/node/test/drift.test.ts.
// It prints its URL, and ends when its standard input closes.
//
//	twinserver WRITABLE,KEYS PROTECTED,KEYS
package main

import (
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"strings"

	"github.com/holdfastdb/holdfast/client/twin"
)

func main() {
	config := twin.Config{WritableKeys: strings.Split(os.Args[1], ","), ProtectedKeys: strings.Split(os.Args[2], ",")}
	fmt.Println(httptest.NewServer(twin.New(config)).URL)
	_, _ = io.Copy(io.Discard, os.Stdin) // an error also means that the test is gone
}
