package sso

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"

	"golang.org/x/oauth2"

	"github.com/holdfastdb/holdfast/session"
)

// Refresh implements provider.Provider.
func (c *Client) Refresh(ctx context.Context, token string) (session.ProviderTokens, session.Lifetimes, error) {
	endpoints, err := c.endpoints(ctx)
	if err != nil {
		return session.ProviderTokens{}, session.Lifetimes{}, fmt.Errorf("%w: %w", session.ErrNotRefreshed, err)
	}
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	issued, err := c.oauth(&endpoints, "", nil).TokenSource(context.WithValue(ctx, oauth2.HTTPClient, c.http), &oauth2.Token{RefreshToken: token}).Token()
	if err == nil {
		tokens := c.tokens(issued)
		tokens.ID, _ = issued.Extra("id_token").(string)
		return tokens, lifetimesOf(issued), nil
	}
	rejected, responded := errors.AsType[*oauth2.RetrieveError](err)
	if responded { // the library's message can quote the body, which may contain a token
		err = fmt.Errorf("%s responded with %s%s", c.Host(), rejected.Response.Status, because(rejected.ErrorCode, ""))
	}
	switch certain := responded && rejected.Response.StatusCode < http.StatusInternalServerError; {
	case certain && blamesToken(rejected) && rejected.ErrorCode == "invalid_grant":
		err = session.ErrGrantInvalid
	case certain && blamesToken(rejected):
		err = fmt.Errorf("%w: %w", session.ErrTokenDead, err)
	case certain, !connected.Load():
		err = fmt.Errorf("%w: %w", session.ErrNotRefreshed, err)
	}
	return session.ProviderTokens{}, session.Lifetimes{}, err
}

// blamesToken reports whether a provider has rejected a refresh because of the token. Providers use many codes for that, so it
// lists the others. Keycloak responds to a wrong client secret with unauthorized_client.
func blamesToken(rejected *oauth2.RetrieveError) bool {
	status := rejected.Response.StatusCode
	switch rejected.ErrorCode {
	case "invalid_client", "unauthorized_client", "temporarily_unavailable", "server_error", "slow_down":
		return false
	case "": // with another status, the response may come from a firewall
		return status == http.StatusBadRequest
	}
	return status != http.StatusTooManyRequests && status != http.StatusRequestTimeout
}

// Probe returns an error if the provider is unreachable or fails for everyone. It sends a refresh token that doesn't exist, which a working
// provider rejects for that reason.
func (c *Client) Probe(ctx context.Context) error {
	_, _, err := c.Refresh(ctx, "holdfast-probe")
	if errors.Is(err, session.ErrGrantInvalid) || errors.Is(err, session.ErrTokenDead) {
		return nil
	}
	return err
}

// Describe returns what the tokens from a refresh say about the user of a session. Any failure of the UserInfo endpoint is in NoUserInfo.
func (c *Client) Describe(ctx context.Context, of *session.Session, issued session.ProviderTokens) (Result, error) {
	result := Result{Tokens: issued}
	endpoints, err := c.endpoints(ctx)
	switch {
	case err != nil:
	case issued.ID != "":
		if result.Identity, err = c.provider.VerifyRefreshed(ctx, issued.ID, c.cfg.GroupsClaim); err == nil {
			result.NoUserInfo = c.complete(ctx, &result.Identity, &endpoints, issued.Access)
		}
	case endpoints.UserInfo != "":
		result.Identity, err = c.provider.UserInfo(ctx, endpoints.UserInfo, issued.Access, c.cfg.GroupsClaim)
	default:
		err = errors.New("it has no ID token, and the provider has no UserInfo endpoint")
	}
	if err != nil {
		return result, err
	}
	user, tenant, err := c.provider.Names(result.Identity)
	if err == nil && (user != of.UserID || tenant != of.TenantID) {
		err = errors.New("it names another user or tenant than the login")
	}
	return result, err
}
