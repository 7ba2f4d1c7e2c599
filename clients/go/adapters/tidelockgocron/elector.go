package tidelockgocron

import (
	"context"
	"errors"
	"sync/atomic"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

// ErrNotLeader makes gocron skip a run, because this process does not lead.
var ErrNotLeader = errors.New("tidelock: this process is not the leader")

// Elector is a gocron.Elector. It campaigns in the background, and again after each loss.
type Elector struct {
	term    atomic.Pointer[tidelock.Grant]
	stop    context.CancelFunc
	stopped chan struct{}
	err     error // set before stopped is closed
}

// NewElector starts to campaign in the election at path, and publishes the client's name.
func NewElector(client *tidelock.Client, path string) *Elector {
	ctx, stop := context.WithCancel(context.Background())
	e := &Elector{stop: stop, stopped: make(chan struct{})}
	go func() {
		defer close(e.stopped)
		e.err = client.WhileLeading(ctx, path, client.ClientName, func(ctx context.Context, term *tidelock.Grant) error {
			e.term.Store(term)
			<-ctx.Done()
			return ctx.Err()
		})
	}()
	return e
}

// Term returns the latest term, which may have ended, or nil before the first. It is never nil in a job.
func (e *Elector) Term() *tidelock.Grant { return e.term.Load() }

// IsLeader sends no request. Its error is [ErrNotLeader], or the error that has ended the campaign,
// such as a missing permission.
func (e *Elector) IsLeader(context.Context) error {
	if term := e.Term(); term != nil && term.Held() {
		return nil
	}
	select {
	case <-e.stopped:
		return e.err
	default:
		return ErrNotLeader
	}
}

// Close resigns. Shut the scheduler down first, so that no job overlaps with the next leader's.
func (e *Elector) Close() {
	e.stop()
	<-e.stopped
}
