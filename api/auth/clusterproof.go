package auth

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// ClusterScheme is the scheme of the header Authorization for requests that are signed with the cluster key.
	ClusterScheme = "Holdfast-Cluster"
	// ClusterKeyName names the signer of such a request in the audit trail and in logs. No key of a person or a service can
	// have this name.
	ClusterKeyName = "(cluster key)"

	// proofLifetime is how far the clocks of the signer and of the node may differ. It also limits how long somebody can repeat
	// a request that was sent without TLS.
	proofLifetime = time.Minute
	proofPurpose  = "holdfast signed request v1\n"
)

var errNotSigned = errors.New("the request is not signed with the cluster key of this cluster")

// SignRequest proves that the sender of a request has the cluster key. It returns the text that follows "Authorization:
// Holdfast-Cluster ". The secret is pki.Key.Requests. The path includes the query, exactly as the request line has it
// (url.URL.RequestURI).
func SignRequest(secret []byte, now time.Time, method, path string, body []byte) string {
	at := strconv.FormatInt(now.Unix(), 10)
	return at + "." + base64.RawURLEncoding.EncodeToString(requestMAC(secret, at, method, path, body))
}

// CheckRequest verifies a text of SignRequest. There is a secret for each valid cluster key. It returns the one that
// signed.
func CheckRequest(secrets [][]byte, now time.Time, method, path string, body []byte, text string) (signer []byte, err error) {
	at, sum, _ := strings.Cut(text, ".")
	mac, err := base64.RawURLEncoding.DecodeString(sum)
	if err != nil {
		return nil, errNotSigned
	}
	for _, secret := range secrets {
		if hmac.Equal(mac, requestMAC(secret, at, method, path, body)) {
			signer = secret
		}
	}
	seconds, err := strconv.ParseInt(at, 10, 64)
	if signer == nil || err != nil {
		return nil, errNotSigned
	}
	if age := now.Sub(time.Unix(seconds, 0)); age.Abs() > proofLifetime {
		return nil, fmt.Errorf("the request was signed at %s, but this node's clock says %s: set both clocks and repeat the command",
			time.Unix(seconds, 0).UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	return signer, nil
}

// ClusterCredential returns the key of a request that CheckRequest has accepted. Its rights are those of an operator, and cannot
// be revoked without a new cluster key.
func ClusterCredential() Key {
	return Key{Name: ClusterKeyName, Role: RoleOperator, hash: sha256.Sum256([]byte(proofPurpose))}
}

// requestMAC authenticates the parts of a request. Neither a time, a method nor a path contains a line feed in HTTP, so
// different requests never have the same text.
func requestMAC(secret []byte, at, method, path string, body []byte) []byte {
	mac := hmac.New(sha256.New, secret)
	content := sha256.Sum256(body)
	mac.Write([]byte(proofPurpose + at + "\n" + method + "\n" + path + "\n"))
	mac.Write(content[:])
	return mac.Sum(nil)
}
