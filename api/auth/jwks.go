package auth

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/MicahParks/jwkset"
	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/storage/textfile"
)

const (
	maxJWKSBytes  = 1 << 20
	maxJWKSKeys   = 100
	maxSameKid    = 4 // maximum number of keys with the same kid; a token may be checked with each of them
	maxKidBytes   = 256
	minRSAKeyBits = 2048
	maxRSAKeyBits = 8192 // the cost of a signature check grows with the square of the size
)

// algEd25519 is another name for EdDSA with a key of the curve Ed25519 (RFC 9864). Neither library knows it.
const algEd25519 = "Ed25519"

var (
	rsaAlgorithms = []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"}
	// curveAlgorithms has the only algorithm for each curve.
	curveAlgorithms = map[jwkset.CRV]string{"P-256": "ES256", "P-384": "ES384", "P-521": "ES512", "Ed25519": "EdDSA"}
	allAlgorithms   = slices.Concat(rsaAlgorithms, slices.Sorted(maps.Values(curveAlgorithms)))
)

var errNotForSignatures = errors.New("its key_ops has neither verify nor sign")

func init() {
	jwt.RegisterSigningMethod(algEd25519, func() jwt.SigningMethod { return jwt.SigningMethodEdDSA })
}

// keySet is a loaded JWKS. It is immutable: a refresh creates a new one.
type keySet struct {
	kids map[string][]publicKey // several keys may share a kid
	// unusable says why the set has no keys. It is nil if there are some.
	unusable error
}

// publicKey is a key, and the tokens that it may verify.
type publicKey struct {
	algorithms []string
	key        jwt.VerificationKey
	// issuer restricts the key to tokens of one issuer. Only key sets of Microsoft Entra contain such restrictions.
	// Empty means any issuer.
	issuer string
}

// parseJWKS returns the usable keys of a JWKS. As RFC 7517, section 5 requires, it skips encryption keys, symmetric keys
// and unsupported types. A set without a usable key is no error, because an issuer may have withdrawn its only key.
func parseJWKS(raw []byte) (*keySet, error) {
	members, isSet, err := keysIn(raw)
	if err != nil {
		return nil, fmt.Errorf("parse key set: %w", err)
	}
	if len(members) > maxJWKSKeys {
		return nil, fmt.Errorf("the key set has %d keys, but the limit is %d", len(members), maxJWKSKeys)
	}
	set := &keySet{kids: make(map[string][]publicKey)}
	var skipped []error
	for _, raw := range members {
		// Decode each key separately. A key of an unknown type may not fit into this struct, and then only this key is
		// skipped.
		var marshal struct {
			jwkset.JWKMarshal
			Issuer any `json:"issuer"`
		}
		if err := json.Unmarshal(raw, &marshal); err != nil {
			skipped = append(skipped, err)
			continue
		}
		key, err := usableKey(marshal.JWKMarshal)
		if err == nil && len(set.kids[marshal.KID]) == maxSameKid {
			err = fmt.Errorf("more than %d keys have this kid", maxSameKid)
		}
		if err != nil {
			skipped = append(skipped, fmt.Errorf("key %q: %w", marshal.KID, err))
			continue
		}
		key.issuer, _ = marshal.Issuer.(string)
		set.kids[marshal.KID] = append(set.kids[marshal.KID], key)
	}
	if len(set.kids) > 0 {
		return set, nil
	}
	set.unusable = fmt.Errorf("the key set has no usable key: %w", cmp.Or(errors.Join(skipped...), errors.New("it is empty")))
	if !isSet && !errors.Is(set.unusable, errNotForSignatures) { // any JSON may look like this, such as an error message
		return nil, set.unusable
	}
	return set, nil
}

// named returns the keys that a token's header names. A token without a kid, for which the caller passes "", names the keys for its
// algorithm if they all have the same kid.
func (s *keySet) named(kid, algorithm string) (found []publicKey) {
	if s == nil {
		return nil
	}
	if kid != "" {
		return s.kids[kid]
	}
	for _, keys := range s.kids {
		if !slices.ContainsFunc(keys, func(k publicKey) bool { return slices.Contains(k.algorithms, algorithm) }) {
			continue
		}
		if found != nil {
			return nil
		}
		found = keys
	}
	return found
}

// size returns the number of keys.
func (s *keySet) size() (n int) {
	for _, keys := range s.kids {
		n += len(keys)
	}
	return n
}

// mayVerify reports whether the key may verify tokens of an issuer. Entra signs tokens of all tenants with keys from
// one set, but some keys are for a single tenant. Only the tenants are compared, because the issuer's host and path
// differ between versions 1 and 2 of Entra's tokens.
func (k publicKey) mayVerify(issuer string) bool {
	of := tenantPartOf(k.issuer)
	return k.issuer == "" || of == TenantPart || of == tenantPartOf(issuer)
}

// tenantPartOf returns the first part of the path of an issuer's URL. In Entra's issuers, this is the tenant id.
func tenantPartOf(issuer string) string {
	_, rest, _ := strings.Cut(issuer, "://")
	_, path, _ := strings.Cut(rest, "/")
	tenant, _, _ := strings.Cut(path, "/")
	return tenant
}

// keysIn returns the keys in a JWKS. It also accepts a single JWK and a JSON array of JWKs, because key generators
// print these forms. isSet is true only for an object with the array "keys".
func keysIn(raw []byte) (keys []json.RawMessage, isSet bool, err error) {
	raw, err = textfile.Decode(raw)
	if err != nil {
		return nil, false, err
	}
	start := bytes.TrimSpace(raw)
	if bytes.HasPrefix(start, []byte("-----BEGIN")) {
		return nil, false, errors.New("this is a PEM file, but a JSON Web Key Set is required: {\"keys\":[…]}")
	}
	if bytes.HasPrefix(start, []byte("[")) {
		err := json.Unmarshal(raw, &keys)
		return keys, false, atLine(raw, err)
	}
	var doc struct {
		Keys []json.RawMessage `json:"keys"`
		Type string            `json:"kty"`
	}
	err = json.Unmarshal(raw, &doc)
	if err == nil && doc.Keys == nil && doc.Type != "" {
		return []json.RawMessage{raw}, false, nil
	}
	return doc.Keys, doc.Keys != nil, atLine(raw, err)
}

func usableKey(marshal jwkset.JWKMarshal) (publicKey, error) {
	if len(marshal.KID) > maxKidBytes {
		return publicKey{}, errors.New("the kid is too long")
	}
	if marshal.USE != "" && marshal.USE != jwkset.UseSig {
		return publicKey{}, fmt.Errorf("the use %q is not supported", marshal.USE)
	}
	if ops := marshal.KEYOPS; len(ops) > 0 && !slices.Contains(ops, jwkset.KeyOpsVerify) && !slices.Contains(ops, jwkset.KeyOpsSign) {
		return publicKey{}, errNotForSignatures
	}
	algorithms, err := algorithmsOf(marshal)
	if err != nil {
		return publicKey{}, err
	}
	// Remove the certificates: they are not needed, and the library would connect to the address in x5u.
	marshal.X5U, marshal.X5C, marshal.X5T, marshal.X5TS256 = "", nil, "", ""
	marshal.ALG = jwkset.ALG(algorithms[0])
	key, err := jwkset.NewJWKFromMarshal(marshal, jwkset.JWKMarshalOptions{}, jwkset.JWKValidateOptions{})
	if err != nil {
		return publicKey{}, err
	}
	switch public := key.Key().(type) {
	case *rsa.PublicKey:
		if bits := public.N.BitLen(); bits < minRSAKeyBits || bits > maxRSAKeyBits || public.E < 3 || public.E%2 == 0 {
			return publicKey{}, fmt.Errorf("an RSA key of %d bits and exponent %d is not accepted", bits, public.E)
		}
	case *ecdsa.PublicKey, ed25519.PublicKey:
	default:
		return publicKey{}, fmt.Errorf("type %T is not accepted", public)
	}
	return publicKey{algorithms: algorithms, key: key.Key()}, nil
}

// algorithmsOf returns the algorithms with which a key may be used. Its curve or its member alg fixes it to one (RFC 8725, section
// 3.1). An RSA key without alg gets all RSA algorithms, because providers such as oidc-provider let each client choose.
func algorithmsOf(marshal jwkset.JWKMarshal) ([]string, error) {
	var allowed []string
	switch marshal.KTY {
	case jwkset.KtyRSA:
		allowed = rsaAlgorithms
	case jwkset.KtyEC, jwkset.KtyOKP:
		algorithm, known := curveAlgorithms[marshal.CRV]
		if !known {
			return nil, fmt.Errorf("the curve %q is not accepted", marshal.CRV)
		}
		allowed = []string{algorithm}
	default:
		return nil, fmt.Errorf("type %q is not accepted", marshal.KTY)
	}
	named := marshal.ALG.String()
	if named == algEd25519 {
		named = "EdDSA"
	}
	switch {
	case named == "":
		return allowed, nil
	case slices.Contains(allowed, named):
		return []string{named}, nil
	}
	return nil, fmt.Errorf("type %q with algorithm %q is not accepted", marshal.KTY, marshal.ALG)
}
