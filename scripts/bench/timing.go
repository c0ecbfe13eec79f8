package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// The time to reject an invalid session token must not reveal why the token is invalid. So requests with an invalid token of
// some kind alternate with requests whose token belongs to no session.

// timingKept is the share of the responses that are compared. The slowest tenth is left out, because the machine has probably
// delayed these responses (Reparaz, Balasch and Verbauwhede, "Dude, is my code constant time?", DATE 2017).
const timingKept = .9

// measureTiming reports Welch's t for each kind of invalid token: how clearly the response times differ from those for tokens
// of no session.
func (b *bench) measureTiming(ctx context.Context, c *cluster) error {
	n, err := c.follower(ctx)
	if err != nil {
		return err
	}
	client := timingClient{n, c.Service, &http.Client{Timeout: load.DefaultTimeout}}
	defer client.http.CloseIdleConnections()
	options := c.options()
	options.Tokens, options.ExpireAt = nil, time.Now().Add(5*time.Second)
	ending, _, err := load.Preload(ctx, options, 2)
	if err != nil {
		return err
	}
	expired, revoked := ending.At(0), ending.At(1)
	if _, err := client.send(ctx, http.MethodDelete, revoked, http.StatusNoContent); err != nil {
		return err
	}
	if err := harness.Poll(ctx, harness.StartTimeout, func() error {
		_, err := client.send(ctx, http.MethodGet, expired, http.StatusUnauthorized)
		return err
	}); err != nil {
		return err
	}
	live := c.tokens.At(0)
	id, secret, _ := strings.Cut(live, ".")
	// An id begins with its creation time. Replace only its last digits, so that both ids have the same creation time.
	unknown := id[:len(id)-12] + fmt.Sprintf("%012x", rand.Uint64()>>16) + "." + secret
	for _, kind := range []struct{ name, token string }{
		{"wrong secret", id + "." + strings.Repeat("A", len(secret))}, {"expired", expired}, {"revoked", revoked},
	} {
		var times [2][]float64 // for the unknown token and for this one, in milliseconds
		tokens := [2]string{unknown, kind.token}
		for range b.pairs {
			first := rand.IntN(2)
			for _, i := range []int{first, 1 - first} {
				took, err := client.send(ctx, http.MethodGet, tokens[i], http.StatusUnauthorized)
				if err != nil {
					return err
				}
				times[i] = append(times[i], took.Seconds()*1e3)
			}
		}
		for i := range times {
			slices.Sort(times[i])
			times[i] = times[i][:int(timingKept*float64(b.pairs))]
		}
		middle := len(times[0]) / 2
		b.report("timing", fmt.Sprintf("%-12s |t| = %.2f", kind.name, math.Abs(welch(times[0], times[1]))),
			fmt.Sprintf("median %.3f ms, and %.3f ms for an unknown token", times[1][middle], times[0][middle]))
	}
	return nil
}

// timingClient sends requests to one node over one connection.
type timingClient struct {
	node *harness.Node
	key  string
	http *http.Client
}

// send sends a request for the session of a token, and returns the time until the end of the response.
func (c timingClient) send(ctx context.Context, method, token string, want int) (time.Duration, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+c.node.HTTPAddr+"/api/sessions/current/", nil)
	if err != nil {
		return 0, err
	}
	// Ask with a service key, because the number of invalid tokens from a client without one is limited.
	request.Header.Set("Authorization", "Bearer "+c.key)
	request.Header.Set("Holdfast-Session", token)
	began := time.Now()
	response, err := c.http.Do(request)
	if err != nil {
		return 0, err
	}
	_, err = io.Copy(io.Discard, response.Body)
	took := time.Since(began)
	if err = errors.Join(err, response.Body.Close()); err == nil && response.StatusCode != want {
		err = fmt.Errorf("status %d, want %d", response.StatusCode, want)
	}
	return took, err
}

// welch returns Welch's t (Biometrika 34, 1947).
func welch(x, y []float64) float64 {
	mx, vx := moments(x)
	my, vy := moments(y)
	return (mx - my) / math.Sqrt(vx/float64(len(x))+vy/float64(len(y)))
}

// moments returns the mean and the unbiased variance of the values.
func moments(values []float64) (mean, variance float64) {
	for _, v := range values {
		mean += v / float64(len(values))
	}
	for _, v := range values {
		variance += (v - mean) * (v - mean) / float64(len(values)-1)
	}
	return mean, variance
}
