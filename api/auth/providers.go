package auth

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// This file contains the special cases of individual providers.

const (
	// TenantPart is the placeholder for the tenant in Issuer.Issuer, as Microsoft Entra writes it in the discovery
	// document of multi-tenant applications. Each tenant counts as an issuer of its own with its own users.
	TenantPart = "{tenantid}"
	// anyTenant is the tenant under which Entra publishes the documents that all tenants share.
	anyTenant      = "common"
	maxTenantBytes = 64

	// Google uses both names as the issuer of its tokens (developers.google.com/identity/openid-connect/reference).
	googleIssuer      = "https://accounts.google.com"
	googleShortIssuer = "accounts.google.com"
)

// isGoogle reports whether both names belong to Google.
func isGoogle(a, b string) bool {
	names := []string{googleIssuer, googleShortIssuer}
	return slices.Contains(names, a) && slices.Contains(names, b)
}

// IsGoogle reports whether Google runs the issuer.
func (i Issuer) IsGoogle() bool { return i.inDomain("google.com") }

// IsEntra reports whether the issuer is a tenant of Microsoft Entra, in any of its clouds.
func (i Issuer) IsEntra() bool {
	return i.inDomain("microsoftonline.com", "microsoftonline.us", "microsoftonline.cn", "chinacloudapi.cn", "microsoft.com", "sts.windows.net",
		"login.windows.net", "ciamlogin.com", "b2clogin.com")
}

// IsKeycloak reports whether the issuer's URL is that of a Keycloak realm.
func (i Issuer) IsKeycloak() bool { return strings.Contains(i.Issuer, "/realms/") }

func (i Issuer) inDomain(domains ...string) bool {
	issuer, err := url.Parse(i.Issuer)
	return err == nil && slices.ContainsFunc(domains, func(domain string) bool {
		return strings.HasSuffix("."+strings.ToLower(issuer.Hostname()), "."+domain)
	})
}

// issueTime returns when a token was issued at the earliest. Entra dates iat five minutes back, so a later auth_time is the better
// bound. Adding five minutes to every iat instead would revive logins from just before a logout.
func issueTime(claims jwt.MapClaims, now time.Time) (time.Time, error) {
	issued, _, err := dateClaim(claims, "iat")
	at, _, _ := dateClaim(claims, "auth_time")
	if at.After(issued) && at.Sub(issued) <= 5*time.Minute && !at.After(now.Add(leeway)) {
		issued = at
	}
	return issued, err
}

// googleOwns reports whether Google itself knows who has a verified address: it is one of Gmail or of a Workspace domain. Any
// other one was verified once, and may have another owner now
// (developers.google.com/identity/gsi/web/guides/verify-google-id-token).
func googleOwns(email string, claims jwt.MapClaims) bool {
	domain, _ := claims["hd"].(string)
	return domain != "" || strings.HasSuffix(strings.ToLower(email), "@gmail.com")
}

// OmitsAuthTime reports whether the issuer is known to leave the claim auth_time out of access tokens, and no other claim is
// configured in its place. Auth0 does so, and drops custom claims of that name
// (auth0.com/docs/secure/tokens/json-web-tokens/create-custom-claims).
func (i Issuer) OmitsAuthTime() bool {
	return i.AuthTimeClaim == "" && i.inDomain("auth0.com")
}

// tenantIn returns the tenant in an issuer's name. The pattern is the name with TenantPart in place of the tenant. If the
// name does not match the pattern, it returns false.
func tenantIn(pattern, issuer string) (tenant string, ok bool) {
	before, after, found := strings.Cut(pattern, TenantPart)
	if !found || len(issuer) < len(before)+len(after) || !strings.HasPrefix(issuer, before) || !strings.HasSuffix(issuer, after) {
		return "", false
	}
	tenant = issuer[len(before) : len(issuer)-len(after)]
	// Allow only letters, digits and hyphens. With a separator such as / or |, one tenant could imitate another.
	other := func(r rune) bool {
		return r != '-' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	}
	return tenant, tenant != "" && len(tenant) <= maxTenantBytes && !strings.ContainsFunc(tenant, other)
}

// isForClient reports whether the token is an access token of Amazon Cognito for one of these client ids. Such a token
// has the claim client_id instead of aud.
func isForClient(claims jwt.MapClaims, clients []string) bool {
	if _, there := claims["aud"]; there || claims["token_use"] != "access" {
		return false
	}
	client, _ := claims["client_id"].(string)
	return client != "" && slices.Contains(clients, client)
}

// oktaUser returns the person's ID in an access token of Okta, whose subject is the login name. For other tokens, it returns "".
func oktaUser(claims jwt.MapClaims) string {
	if user, _ := claims["uid"].(string); claims["cid"] != nil {
		return user
	}
	return ""
}

// isMachine reports whether the token's subject seems to be a client application instead of a person. That's enough to reject the
// token, but not to grant it anything, because people can choose Keycloak's name for a machine.
func isMachine(claims jwt.MapClaims) bool {
	return hasMachineSubject(claims) || slices.ContainsFunc(clientsIn(claims), func(client string) bool {
		return claims["preferred_username"] == "service-account-"+client
	})
}

// provenMachine returns the IDs of the token's client, and reports whether claims that no user can edit show that the client acts as itself.
func provenMachine(claims jwt.MapClaims) (clients []string, proven bool) {
	clients = clientsIn(claims)
	subject, _ := claims["sub"].(string)
	party, _ := claims["azp"].(string)
	switch client, prefixed := strings.CutPrefix(subject, "client-"); {
	case oktaUser(claims) != "":
		return clients, false
	case hasMachineSubject(claims), claims["clientHost"] != nil, strings.HasSuffix(party, ".gserviceaccount.com"): // Keycloak, and Google
		return clients, true
	case !prefixed, claims["auth_time"] != nil, claims["amr"] != nil:
		return clients, false
	default: // Pocket ID, which may name the client only in aud
		if len(clients) == 0 && checkAudience(claims, []string{client}) == nil {
			clients = []string{client}
		}
		return clients, slices.Contains(clients, client)
	}
}

func hasMachineSubject(claims jwt.MapClaims) bool {
	subject, _ := claims["sub"].(string)
	for _, client := range clientsIn(claims) {
		if subject == client || subject == client+"@clients" { // RFC 9068, section 2.2, and Auth0
			return true
		}
	}
	// Entra: the subject equals the object id for applications, but not for people.
	app := claims["idtyp"] == "app" || claims["tid"] != nil && subject != "" && subject == claims["oid"]
	return app || claims["gty"] == "client-credentials" // Auth0
}
