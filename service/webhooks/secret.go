package webhooks

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"io"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

const (
	secretPrefix = "whsec_"
	secretBytes  = 32
)

// secret signs the requests of one webhook.
type secret []byte

func newSecret() secret {
	s := make(secret, secretBytes)
	rand.Read(s) // never fails
	return s
}

// text returns the form in which receivers get the secret.
func (s secret) text() string { return secretPrefix + base64.StdEncoding.EncodeToString(s) }

// String hides the secret from logs.
func (s secret) String() string { return secretPrefix + "…" }

// GoString hides the secret from logs.
func (s secret) GoString() string { return s.String() }

// signature returns the header webhook-signature of the Standard Webhooks specification: one signature for each secret.
func signature(secrets []secret, id string, at time.Time, body []byte) string {
	all := ""
	for _, s := range secrets {
		mac := hmac.New(sha256.New, s)
		_, _ = io.WriteString(mac, id+"."+strconv.FormatInt(at.Unix(), 10)+".")
		_, _ = mac.Write(body)
		if all != "" {
			all += " "
		}
		all += "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}
	return all
}

var errSealed = errors.New("the secret is encrypted with a cluster key that this node does not have: give the webhook a new secret")

const sealPurpose = "holdfast webhook secret v1"

// seal encrypts a secret for the holders of a cluster key, as the secret of the webhook with this id.
func (s secret) seal(clusterKey []byte, webhook string) ([]byte, error) {
	sealer, err := session.NewSealer(clusterKey, nil, sealPurpose)
	if err != nil {
		return nil, err
	}
	return sealer.Seal(rand.Reader, s, []byte(webhook))
}

// openSecret decrypts the result of seal with one of the cluster's keys.
func openSecret(clusterKeys [][]byte, webhook string, sealed []byte) (secret, error) {
	for _, key := range clusterKeys {
		sealer, err := session.NewSealer(key, nil, sealPurpose)
		if err != nil {
			return nil, err
		}
		if plain, ok := sealer.Open(sealed, []byte(webhook)); ok {
			return plain, nil
		}
	}
	return nil, errSealed
}
