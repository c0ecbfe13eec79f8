package auth

import (
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// AsOutage wraps the error of a request to a provider in a session.Outage, if there is no response or if its status says that the
// provider can't serve anyone. 500 doesn't say so: Dex responds with it to a deleted user's refresh.
func AsOutage(err error, response *http.Response) error {
	if response == nil {
		return &session.Outage{Err: err}
	}
	switch response.StatusCode {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		text := response.Header.Get("Retry-After")
		wait, _ := session.ParseLifetime(text)
		if at, err := http.ParseTime(text); err == nil {
			wait = max(time.Until(at), 0)
		}
		return &session.Outage{Err: err, RetryAfter: wait}
	}
	return err
}
