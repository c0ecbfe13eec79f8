package auth

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"github.com/holdfastdb/holdfast/internal/httpclient"
)

const (
	discoveryPath     = "/.well-known/openid-configuration"
	maxDiscoveryBytes = 256 << 10
	maxRedirects      = 3
)

// errNoDocument means that a server has no document at the requested address. Some issuers have no discovery document.
var errNoDocument = errors.New("no document found")

// newKeysClient returns the HTTP client for discovery documents and key sets. It follows redirects only within an
// origin, so that no other host can supply the keys.
func newKeysClient(urls []InternalURL) *http.Client {
	client := httpclient.New(newProviderTransport(urls), 0)
	client.CheckRedirect = func(next *http.Request, via []*http.Request) error {
		if len(via) > maxRedirects {
			return errors.New("too many redirects")
		}
		if origin(next.URL) != origin(via[0].URL) {
			return fmt.Errorf("redirected to another origin, %s", origin(next.URL))
		}
		return nil
	}
	return client
}

func origin(u *url.URL) string { return u.Scheme + "://" + u.Host }

// fetcher downloads documents. The timeout applies to each document separately, because a slow provider may need most of it
// for a single one.
type fetcher struct {
	client  *http.Client
	timeout time.Duration
	urls    []InternalURL
}

// get downloads a JSON document. It sends the access token, unless that is nil. A document with more bytes than the limit is an
// error.
func (f fetcher) get(ctx context.Context, address string, token *oauth2.Token, limit int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/json, application/jwk-set+json")
	if token != nil {
		token.SetAuthHeader(request)
	}
	response, err := f.client.Do(request)
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		err = fmt.Errorf("%w: if you use a private CA, set SSL_CERT_DIR to a directory with its certificate", err)
	}
	if err != nil {
		return nil, AsOutage(err, response)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s responded with %s", target(response.Request), response.Status)
		if response.StatusCode == http.StatusNotFound || response.StatusCode == http.StatusGone {
			err = fmt.Errorf("%w: %w", errNoDocument, err)
		}
		return nil, AsOutage(err, response)
	}
	raw, err := io.ReadAll(io.LimitReader(response.Body, limit+1))
	if err != nil {
		return nil, AsOutage(fmt.Errorf("read %s: %w", address, err), nil)
	}
	if int64(len(raw)) > limit {
		return nil, fmt.Errorf("%s is larger than %d bytes", address, limit)
	}
	return raw, nil
}

// discover returns the address of the issuer's key set, from its discovery document.
func (f fetcher) discover(ctx context.Context, issuer Issuer) (string, error) {
	var document struct {
		JWKS string `json:"jwks_uri"`
	}
	if err := f.readDiscovery(ctx, issuer, &document); err != nil {
		return "", err
	}
	return f.endpoint(issuer, "jwks_uri", document.JWKS)
}

// readDiscovery reads the issuer's discovery document (OpenID Connect Discovery 1.0, section 4) into a struct. The
// document must name the same issuer.
func (f fetcher) readDiscovery(ctx context.Context, issuer Issuer, into any) error {
	address := issuer.discoveryURL()
	raw, err := f.get(ctx, address, nil, maxDiscoveryBytes)
	if err != nil {
		return err
	}
	var named struct {
		Issuer string `json:"issuer"`
	}
	if err := errors.Join(json.Unmarshal(raw, &named), json.Unmarshal(raw, into)); err != nil {
		return fmt.Errorf("%w: %s is not valid JSON", errNoDocument, address)
	}
	if named.Issuer != issuer.Issuer && !isGoogle(named.Issuer, issuer.Issuer) {
		return fmt.Errorf("%s names the issuer %q, but %q is configured: they must be equal, byte for byte", address, named.Issuer, issuer.Issuer)
	}
	return nil
}

// endpoint returns the public form of an address in the issuer's discovery document. It returns an error if the address is
// unusable or less secure than that of the document.
func (f fetcher) endpoint(issuer Issuer, name, address string) (string, error) {
	document := issuer.discoveryURL()
	for _, u := range f.urls {
		if u.Serves(document) {
			address = u.public(address)
			break
		}
	}
	if err := validAddress(address); err != nil {
		return "", fmt.Errorf("%s in %s: %w", name, document, err)
	}
	if strings.HasPrefix(document, "https:") && !strings.HasPrefix(address, "https:") {
		return "", fmt.Errorf("%s in %s: %q must be an https address, like that of the issuer", name, document, address)
	}
	return address, nil
}

// validAddress returns an error unless the address is an http or https URL without credentials.
func validAddress(text string) error {
	address, err := url.Parse(text)
	if err != nil || address.Host == "" || address.User != nil || strings.Contains(text, " ") || (address.Scheme != "https" && address.Scheme != "http") {
		return fmt.Errorf("%q is not an http or https address", text)
	}
	return nil
}

// fetchResult is a downloaded key set and the address that it came from.
type fetchResult struct {
	set  *keySet
	from string
	// ignored says what was wrong with the discovery document. It is nil if the document was used, does not exist, or
	// is not needed because the key set's address is configured.
	ignored error
}

// keys downloads the issuer's key set. It uses the first of these addresses that exists: the configured one, the one in the
// discovery document, the one of the previous download, or the default one. The caller passes the address of the previous
// download, or "" if there was none.
func (f fetcher) keys(ctx context.Context, issuer Issuer, known string) (fetchResult, error) {
	found := fetchResult{from: issuer.JWKSURL}
	var missing error
	if found.from == "" {
		found.from, missing = f.discover(ctx, issuer)
		if missing != nil {
			if found.from = known; known == "" {
				found.from = issuer.defaultURL()
			}
			if !errors.Is(missing, errNoDocument) {
				found.ignored = missing
			}
		}
	}
	raw, err := f.get(ctx, found.from, nil, maxJWKSBytes)
	if err == nil {
		if found.set, err = parseJWKS(raw); err != nil {
			err = fmt.Errorf("%s: %w", found.from, err)
		}
	}
	if err != nil && missing != nil {
		err = fmt.Errorf("%w; discovery: %w", err, missing)
	}
	return found, err
}
