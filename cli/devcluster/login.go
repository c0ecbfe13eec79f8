package devcluster

import (
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// The login issuer of a development cluster takes the place of Auth0 or another OIDC provider. Its host name does not
// exist (RFC 2606), so the servers read its keys from a file.
const (
	Issuer      = "https://login.holdfast.invalid/"
	Audience    = "holdfast-dev"
	devKid      = "dev"
	DefaultUser = "dev|ada"

	devLoginLifetime = 12 * time.Hour
)

// Login returns a signed login JWT for a user.
func (d Files) Login(user string, now time.Time) (string, error) {
	private, err := d.readLogin()
	if err != nil {
		return "", err
	}
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{
		"iss": Issuer, "aud": Audience, "sub": user,
		"iat": now.Unix(), "auth_time": now.Unix(), "exp": now.Add(devLoginLifetime).Unix(),
	})
	token.Header["kid"] = devKid
	return token.SignedString(private)
}
