package events

import "github.com/holdfastdb/holdfast/session"

const (
	FeedCheckInterval = feedCheckInterval
	MaxQueued         = maxQueued
	MaxRejections     = maxRejections
	MaxStreamsOfOne   = maxStreamsOfOne
	RejectionPause    = rejectionPause
)

func Queued(of session.Stream) (session.Event, bool, error) { return of.(*subscriber).queued() }
