package sso

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"golang.org/x/oauth2"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/limit"
	"github.com/holdfastdb/holdfast/session"
)

// Result is a finished login.
type Result struct {
	auth.Identity
	Tokens   session.ProviderTokens // without times
	Lifetime session.Lifetimes
	// NoUserInfo is why the groups are unknown, if the provider's UserInfo endpoint has failed. The person may not need any.
	NoUserInfo error
}

// Finish exchanges the code in a request to the callback for an ID token, verifies it, and returns who has logged in. If the token
// lacks the person's groups or verified address, Finish also asks the provider's UserInfo endpoint.
func (c *Client) Finish(r *http.Request, clientIP, callback string, begun *Attempt) (Result, error) {
	query := r.URL.Query()
	if code := query.Get("error"); code != "" {
		return Result{}, c.rejectedLogin(code, query.Get("error_description"))
	}
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	endpoints, err := c.endpoints(ctx)
	if err != nil {
		return Result{}, err
	}
	issued, rejected, err := c.requestTokens(ctx, visitor{network: limit.Network(clientIP)}, func(ctx context.Context) (*oauth2.Token, error) {
		return c.oauth(&endpoints, callback, begun.Scopes).Exchange(ctx, query.Get("code"), oauth2.VerifierOption(begun.Verifier))
	})
	if err != nil {
		return Result{}, c.rejectedCode(rejected, err)
	}
	result := Result{Tokens: c.tokens(issued), Lifetime: lifetimesOf(issued)}
	idToken, _ := issued.Extra("id_token").(string)
	if result.Identity, err = c.provider.Verify(ctx, idToken, begun.Nonce, c.cfg.GroupsClaim); err != nil {
		return Result{}, c.rejectedToken(err)
	}
	if len(idToken) <= maxLogoutURLBytes {
		result.Tokens.ID = idToken
	}
	result.Tokens.FromLogin = true
	if err := c.complete(ctx, &result.Identity, &endpoints, result.Tokens.Access); err != nil && !result.HasGroups {
		result.NoUserInfo = &Failure{http.StatusBadGateway, fmt.Sprintf("%s does not say which groups you are in: %v.", c.Host(), err), "Try again."}
	}
	return result, nil
}

// complete asks the provider's UserInfo endpoint for what the ID token lacks.
func (c *Client) complete(ctx context.Context, who *auth.Identity, endpoints *auth.Endpoints, accessToken string) (err error) {
	if !who.IsWhole(c.cfg.Claims) && endpoints.UserInfo != "" {
		*who, err = c.provider.Complete(ctx, *who, endpoints.UserInfo, accessToken, c.cfg.GroupsClaim)
	}
	return err
}

// Login returns the login that a result proves, with the user's ID.
func (c *Client) Login(who auth.Identity) (auth.Login, error) {
	login, err := c.provider.Login(who)
	if err != nil {
		return login, c.rejectedToken(err)
	}
	c.rejections.forgive(login.UserID)
	return login, nil
}

// VerifyBearer checks a JWT that an API client has sent. The errors are those of auth.Logins.Verify.
func (c *Client) VerifyBearer(ctx context.Context, token string, rules auth.BearerRules) (auth.Bearer, error) {
	return c.provider.VerifyBearer(ctx, token, rules, c.cfg.GroupsClaim)
}

// rejectedLogin explains why the provider sent the browser back without a code.
func (c *Client) rejectedLogin(code, description string) error {
	problem, remedy := "%s has rejected the login%s.", "Try again, or ask the people who manage your identity provider."
	switch code {
	case "access_denied":
		problem = "The login at %s was canceled or denied%s."
	case "invalid_scope":
		remedy = fmt.Sprintf("An operator must set --%s-oidc-scopes to scopes that the provider allows for this client.", c.cfg.Flags)
	}
	return &Failure{http.StatusForbidden, fmt.Sprintf(problem, c.Host(), because(code, description)), remedy}
}

// rejectedCode explains why the provider issued no token.
func (c *Client) rejectedCode(rejected *oauth2.RetrieveError, err error) error {
	switch {
	case errors.Is(err, errTooManyRejections):
		return &Failure{http.StatusTooManyRequests, fmt.Sprintf("%s has rejected too many logins from your address.", c.Host()), "Try again in a minute."}
	case rejected == nil:
		return &Failure{http.StatusBadGateway, fmt.Sprintf("%s doesn't respond: %v.", c.Host(), err), "Try again."}
	case blamesClient(rejected):
		return &Failure{
			http.StatusBadGateway, fmt.Sprintf("%s doesn't accept Holdfast's client ID and secret.", c.Host()),
			fmt.Sprintf("An operator must check --%[1]s-oidc-client-id and --%[1]s-oidc-secret-file.", c.cfg.Flags),
		}
	}
	return &Failure{
		http.StatusBadGateway, fmt.Sprintf("%s rejected the login%s.", c.Host(), because(rejected.ErrorCode, rejected.ErrorDescription)),
		"Log in again: a login at the provider can be used once, and only for a short time.",
	}
}

// rejectedToken explains why an ID token wasn't accepted.
func (c *Client) rejectedToken(err error) error {
	invalid, ok := errors.AsType[*session.Error](err)
	switch {
	case !ok:
		return err
	case invalid.Code == session.CodeStaleNode:
		return &Failure{
			http.StatusServiceUnavailable, fmt.Sprintf("This node does not have the current keys of %s.", c.Host()),
			"Try again in a few seconds. If it keeps failing, the node's log says why.",
		}
	}
	return &Failure{
		http.StatusBadGateway, fmt.Sprintf("The ID token of %s is not accepted: %s.", c.Host(), strings.TrimSuffix(invalid.Detail, ".")),
		"Try again. If it keeps failing, check the client at the provider, and the clocks of the provider and this node.",
	}
}

// because returns the texts of a provider's error as the end of a sentence.
func because(code, description string) string {
	text := code
	if description != "" {
		text = strings.TrimSuffix(description, ".") + " (" + code + ")"
	}
	if text == "" {
		return ""
	}
	return ": " + text[:min(len(text), 300)]
}
