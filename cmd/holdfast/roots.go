// With this setting, the pool of x509.SetFallbackRoots replaces the system's.
//go:debug x509usefallbackroots=1

package main

import (
	"crypto/x509"
	"fmt"
	"io"
	"os"

	"github.com/holdfastdb/holdfast/storage/textfile/pemfile"
)

// trustPrivateCAs makes every TLS client of this process, including those of libraries, accept the files in SSL_CERT_FILE and
// SSL_CERT_DIR in the same forms as all other certificates. It may be called only once.
func trustPrivateCAs(stderr io.Writer) {
	file, dirs := os.Getenv("SSL_CERT_FILE"), os.Getenv("SSL_CERT_DIR")
	if file == "" && dirs == "" {
		return
	}
	roots, err := pemfile.SystemRoots(file, dirs)
	if err != nil {
		fmt.Fprintf(stderr, "warning: %v\n", err)
	}
	x509.SetFallbackRoots(roots)
}
