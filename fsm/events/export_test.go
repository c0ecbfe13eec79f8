package events

import (
	"context"

	"github.com/holdfastdb/holdfast/session"
)

const (
	FeedCheckInterval = feedCheckInterval
	MaxQueued         = maxQueued
	MaxRejections     = maxRejections
	MaxStreamsOfOne   = maxStreamsOfOne
	RejectionPause    = rejectionPause
)

func (s *Events) CheckFeed(ctx context.Context) { s.checkFeed(ctx) }

func Queued(of session.Stream) (session.Event, bool, error) { return of.(*subscriber).queued() }
