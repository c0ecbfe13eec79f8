package sso

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// Refresh implements provider.Provider.
func (c *Client) Refresh(ctx context.Context, of *session.Session, old session.ProviderTokens) (session.ProviderTokens, session.Lifetimes, error) {
	endpoints, err := c.Discover(ctx)
	if err != nil {
		return session.ProviderTokens{}, session.Lifetimes{}, fmt.Errorf("%w: %w", session.ErrNotRefreshed, err)
	}
	request := clientcredentials.Config{ // oauth2.Config can't send scopes with a refresh
		ClientID: c.cfg.ClientID, ClientSecret: c.cfg.Secret, TokenURL: endpoints.Token, AuthStyle: c.oauth(&endpoints, "", nil).Endpoint.AuthStyle,
		EndpointParams: url.Values{"grant_type": {"refresh_token"}, "refresh_token": {old.Refresh}},
	}
	if c.cfg.Issuer.IsEntra() && old.FromLogin { // otherwise, a login with the scope of the client's own API fails with AADSTS90009
		request.Scopes = c.scopes(&endpoints)
	}
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	user := cmp.Or(of.UserID, of.ID.String())
	issued, rejected, err := c.requestTokens(ctx, visitor{user: user}, request.Token)
	if err == nil {
		c.rejections.forgive(user)
		tokens := c.tokens(issued)
		tokens.ID, _ = issued.Extra("id_token").(string)
		return tokens, lifetimesOf(issued), nil
	}
	switch certain := rejected != nil && rejected.Response.StatusCode < http.StatusInternalServerError; {
	case certain && !isOutage(err) && rejected.ErrorCode == "invalid_grant":
		err = session.ErrGrantInvalid
	case certain && !isOutage(err) && !isAmbiguous(rejected):
		err = fmt.Errorf("%w: %w", session.ErrTokenDead, err)
	case certain, !connected.Load():
		err = fmt.Errorf("%w: %w", session.ErrNotRefreshed, err)
	}
	return session.ProviderTokens{}, session.Lifetimes{}, err
}

// requestTokens sends a request to the token endpoint on behalf of a visitor. The error may be a session.Outage, and comes with the
// provider's response if there is one.
func (c *Client) requestTokens(ctx context.Context, who visitor, send func(context.Context) (*oauth2.Token, error)) (issued *oauth2.Token, rejected *oauth2.RetrieveError, err error) {
	unsent := c.rejections.limit(ctx, who, func() bool {
		issued, err = send(context.WithValue(ctx, oauth2.HTTPClient, c.http))
		if errors.As(err, &rejected) {
			err = c.errorIn(rejected)
		} else if _, silent := errors.AsType[*url.Error](err); silent || err != nil && ctx.Err() != nil {
			err = &session.Outage{Err: err}
		}
		return err != nil && !isOutage(err)
	})
	return issued, rejected, cmp.Or(unsent, err)
}

// errorIn returns the error for a response of the token endpoint. The library's own can quote the body, which may contain a token.
func (c *Client) errorIn(rejected *oauth2.RetrieveError) error {
	response := rejected.Response
	err := auth.AsOutage(fmt.Errorf("%s responded with %s%s", c.Host(), response.Status, because(rejected.ErrorCode, "")), response)
	switch outage, ok := errors.AsType[*session.Outage](err); {
	case ok:
		outage.Unproven = response.StatusCode == http.StatusTooManyRequests && c.rejections.wereProvoked()
	case response.StatusCode >= http.StatusInternalServerError:
	case blamesClient(rejected), rejected.ErrorCode == "temporarily_unavailable":
		err = &session.Outage{Err: err}
	}
	return err
}

func isOutage(err error) bool {
	_, ok := errors.AsType[*session.Outage](err)
	return ok
}

// isAmbiguous reports whether a rejected refresh may be the fault of the client or the provider, and not of the token.
func isAmbiguous(rejected *oauth2.RetrieveError) bool {
	switch rejected.ErrorCode {
	case "unauthorized_client", "server_error", "slow_down":
		return true
	case "": // with another status, the response may come from a firewall
		return rejected.Response.StatusCode != http.StatusBadRequest
	}
	return rejected.Response.StatusCode == http.StatusUnauthorized
}

// Ping requests the provider's discovery document.
func (c *Client) Ping(ctx context.Context) error {
	_, err := c.provider.Endpoints(ctx)
	return err
}

// Describe returns what the tokens from a refresh say about the user of a session. Any failure of the UserInfo endpoint is in NoUserInfo.
func (c *Client) Describe(ctx context.Context, of *session.Session, issued session.ProviderTokens) (Result, error) {
	result := Result{Tokens: issued}
	endpoints, err := c.Discover(ctx)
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
	if errors.Is(err, session.ErrStaleNode) { // the node can't download the provider's keys
		err = &session.Outage{Err: err, Unproven: true}
	}
	if err != nil {
		return result, err
	}
	if !result.HasGroups && result.NoUserInfo == nil && len(of.Profile.Groups) > 0 {
		c.cfg.Logger.Warn("a session loses its groups, because the identity provider's confirmation lacks the claim", "session", of.ID, "claim", c.cfg.GroupsClaim,
			"remedy", "if the user still has groups, make the provider send the claim in refreshed ID tokens or in UserInfo")
	}
	user, tenant, err := c.provider.Names(result.Identity)
	if err == nil && (user != of.UserID || tenant != of.TenantID) {
		err = errors.New("it names another user or tenant than the login")
	}
	return result, err
}
