package pemfile

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
)

// SystemRoots returns the system's certificate authorities, with those in file and in the directories of dirs. The arguments are the
// values of SSL_CERT_FILE and SSL_CERT_DIR, from which Go itself silently skips whatever isn't strict PEM.
//
// The pool is usable even with an error, which says why file adds nothing. Directories may contain other files.
func SystemRoots(file, dirs string) (*x509.CertPool, error) {
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	for _, dir := range filepath.SplitList(dirs) {
		entries, _ := os.ReadDir(dir)
		for _, entry := range entries {
			_ = addRoots(pool, filepath.Join(dir, entry.Name()))
		}
	}
	info, err := os.Stat(file)
	if file == "" || err == nil && info.Mode()&(os.ModeNamedPipe|os.ModeDevice) != 0 { // Go has already emptied a pipe
		return pool, nil
	}
	if err := addRoots(pool, file); err != nil {
		return pool, fmt.Errorf("SSL_CERT_FILE: %w", err)
	}
	return pool, nil
}

// addRoots skips certificates that Go can't parse, because the bundles of some systems have a few.
func addRoots(pool *x509.CertPool, path string) error {
	found, err := readCertificates(path)
	for _, der := range found {
		if authority, err := x509.ParseCertificate(der); err == nil {
			pool.AddCert(authority)
		}
	}
	return err
}
