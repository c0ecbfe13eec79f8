package load

import (
	"context"
	"fmt"
)

const (
	preloadRounds  = 5
	preloadClients = 256
)

// Preload creates n sessions and returns their tokens. If Options.Tokens is set, it adds the new tokens there. If creates
// fail, Preload makes up to four more rounds for the missing sessions, and then returns an error if some are still missing.
// The returned Result is that of the last round. Preload ignores Options.Profile, Count and WarmUp. Options.Duration limits
// each round; the default is 10 minutes.
func Preload(ctx context.Context, options Options, n int) (*Tokens, Result, error) {
	options.Profile, options.WarmUp = Create, 0
	if options.Tokens == nil {
		options.Tokens = &Tokens{}
	}
	if options.Clients == 0 {
		options.Clients = preloadClients
	}
	goal := options.Tokens.Len() + n
	var last Result
	for range preloadRounds {
		missing := goal - options.Tokens.Len()
		if missing <= 0 {
			return options.Tokens, last, nil
		}
		round := options
		round.Count = uint64(missing)
		round.Clients = min(options.Clients, missing)
		result, err := Run(ctx, round)
		if err != nil {
			return options.Tokens, result, err
		}
		last = result
		options.Seed += round.Count
	}
	if missing := goal - options.Tokens.Len(); missing > 0 {
		return options.Tokens, last, fmt.Errorf("preload: %d of %d sessions could not be created: %s",
			missing, n, last.MostFrequentError())
	}
	return options.Tokens, last, nil
}
