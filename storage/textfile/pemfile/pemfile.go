// Package pemfile reads certificates and private keys from PEM files. It accepts
// files that other programs reject: blocks that were joined without a line break,
// text around them, and certificates in any order.
//
// If a file cannot be used, the error says what the file contains and how to
// convert it.
package pemfile

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/storage/textfile"
)

// maxBytes is the maximum size of a PEM file. It is four times the size of a file with the
// certificates of all public authorities.
const maxBytes = 1 << 20

const (
	begin = "-----BEGIN "
	end   = "-----END "
	dash  = "-----"

	certificateBlock = "CERTIFICATE"
)

// read returns the PEM blocks of a file.
func read(path string) ([]*pem.Block, error) {
	text, err := textfile.Read(path, maxBytes)
	if err != nil {
		return nil, err
	}
	found, err := blocks(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(found) > 0 {
		return found, nil
	}
	if bytes.HasPrefix(text, []byte{0x30, 0x82}) { // probably a certificate or key in binary form
		return nil, fmt.Errorf("%s is binary and must be PEM: convert a certificate with openssl x509 -inform der -in %s -out NEW.pem, "+
			"and a .pfx or .p12 file with openssl pkcs12 -nodes -in %s -out NEW.pem", path, path, path)
	}
	return nil, fmt.Errorf("%s contains no PEM block: it must have a line that begins with %q", path, begin)
}

// blocks returns the PEM blocks in a text. Unlike pem.Decode, it also finds a block that
// does not begin on a new line.
func blocks(text string) ([]*pem.Block, error) {
	// Text from JSON or an environment variable may contain \n instead of line ends.
	text = strings.NewReplacer(`\r`, "", `\n`, "\n").Replace(text)
	var found []*pem.Block
	for {
		_, after, more := strings.Cut(text, begin)
		if !more {
			return found, nil
		}
		label, after, _ := strings.Cut(after, dash)
		body, rest, whole := strings.Cut(after, end+label+dash)
		if !whole || strings.Contains(body, begin) {
			return nil, fmt.Errorf("PEM block %d begins with %q and has no %q: the file was cut off or copied in part", len(found)+1, begin+label+dash, end+label+dash)
		}
		block, _ := pem.Decode([]byte(begin + label + dash + "\n" + strings.TrimSpace(body) + "\n" + end + label + dash + "\n"))
		if block == nil {
			return nil, fmt.Errorf("PEM block %d, %s, is damaged: copy the complete block again", len(found)+1, label)
		}
		found, text = append(found, block), rest
	}
}

// readCertificates returns the certificates in the file at path, without duplicates.
func readCertificates(path string) ([][]byte, error) {
	blocks, err := read(path)
	if err != nil {
		return nil, err
	}
	var found [][]byte
	for _, block := range blocks {
		known := slices.ContainsFunc(found, func(der []byte) bool { return bytes.Equal(der, block.Bytes) })
		if block.Type == certificateBlock && !known {
			found = append(found, block.Bytes)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("%s contains no certificate, but %s", path, labels(blocks))
	}
	return found, nil
}

// LoadKey returns the first private key in the file at path.
func LoadKey(path string) (*pem.Block, error) {
	blocks, err := read(path)
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		switch {
		case !strings.HasSuffix(block.Type, "PRIVATE KEY"):
		case block.Type == "ENCRYPTED PRIVATE KEY", strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED"):
			return nil, fmt.Errorf("the private key in %s is encrypted with a passphrase, which a server cannot enter: decrypt it (openssl pkey -in %s -out NEW.pem) and use the new file",
				path, path)
		case block.Type == "OPENSSH PRIVATE KEY":
			return nil, fmt.Errorf("the private key in %s is in OpenSSH format, which TLS does not support: use the key that belongs to the certificate", path)
		default:
			return block, nil
		}
	}
	return nil, fmt.Errorf("%s contains no private key, but %s", path, labels(blocks))
}

func labels(blocks []*pem.Block) string {
	var types []string
	for _, block := range blocks {
		if !slices.Contains(types, block.Type) {
			types = append(types, block.Type)
		}
	}
	return strings.Join(types, " and ")
}
