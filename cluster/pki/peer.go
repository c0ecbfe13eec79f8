package pki

import (
	"crypto/x509"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

const (
	scheme   = "holdfast"
	nodePath = "/node/"
)

var (
	nodeID      = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)
	clusterName = regexp.MustCompile(`^[0-9a-f]{16}$`)
)

// CheckNodeID returns an error unless id has 1 to 64 letters, digits, dots, dashes
// or underscores.
func CheckNodeID(id string) error {
	if !nodeID.MatchString(id) {
		return fmt.Errorf("node ID %q: must be 1 to 64 letters, digits, dots, dashes or underscores", id)
	}
	return nil
}

// NodeURI returns the URI in a node's certificate: holdfast://<cluster>/node/<id>.
func NodeURI(cluster, id string) string {
	return scheme + "://" + cluster + nodePath + id
}

// parseNodeURI returns the cluster and the node id in a URI of the form that NodeURI
// returns. It returns an error for any other URI.
func parseNodeURI(uri *url.URL) (cluster, id string, err error) {
	rest, isOurs := strings.CutPrefix(uri.String(), scheme+"://")
	cluster, id, isNode := strings.Cut(rest, nodePath)
	if !isOurs || !isNode || !clusterName.MatchString(cluster) || !nodeID.MatchString(id) {
		return "", "", fmt.Errorf("certificate proves no cluster key: it is for %q, which is not a node's URI", uri)
	}
	return cluster, id, nil
}

// nodeOf returns the cluster and the node id in a certificate. It does not verify
// the certificate.
func nodeOf(cert *x509.Certificate) (cluster, id string, err error) {
	if len(cert.URIs) != 1 {
		return "", "", fmt.Errorf("certificate of %q proves no cluster key: it has %d URIs instead of one, a node's", cert.Subject, len(cert.URIs))
	}
	return parseNodeURI(cert.URIs[0])
}

// namesNode returns an error unless an operator's certificate is for the node with this id.
// It must have the id as a DNS name or as the first label of one, or the URI holdfast:<id>.
func namesNode(cert *x509.Certificate, id string) error {
	for _, name := range cert.DNSNames {
		first, _, _ := strings.Cut(name, ".")
		if strings.EqualFold(name, id) || strings.EqualFold(first, id) {
			return nil
		}
	}
	names := slices.Clone(cert.DNSNames)
	for _, uri := range cert.URIs {
		if uri.String() == scheme+":"+id {
			return nil
		}
		names = append(names, uri.String())
	}
	return fmt.Errorf("certificate is for %q and not for node %s: it needs the DNS name %s, a DNS name that begins with %s., or the URI %s:%s",
		names, id, id, id, scheme, id)
}
