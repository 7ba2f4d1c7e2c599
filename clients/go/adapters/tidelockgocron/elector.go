package tidelockgocron

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

// pollPause applies only while a run waits for the outcome of an election. Polling sends no request.
const pollPause = 10 * time.Millisecond

// ErrNotLeader makes gocron skip a run, because this process does not lead.
var ErrNotLeader = errors.New("tidelock: this process is not the leader")

// Elector is a gocron.Elector. It campaigns in the background, and again after each loss.
type Elector struct {
	client   *tidelock.Client
	path     string
	term     atomic.Pointer[tidelock.Grant]
	hasRival atomic.Bool // the last known leader is another process
	stop     context.CancelFunc
	stopped  chan struct{}
	err      error // set before stopped is closed
}

// NewElector starts to campaign in the election at path, and publishes the client's name. The user
// needs the permissions election and read.
func NewElector(client *tidelock.Client, path string) *Elector {
	ctx, stop := context.WithCancel(context.Background())
	e := &Elector{client: client, path: path, stop: stop, stopped: make(chan struct{})}
	go e.observe(ctx)
	go func() {
		defer close(e.stopped)
		defer stop()
		e.err = client.WhileLeading(ctx, path, client.ClientName, func(ctx context.Context, term *tidelock.Grant) error {
			e.term.Store(term)
			<-ctx.Done()
			return ctx.Err()
		})
	}()
	return e
}

func (e *Elector) observe(ctx context.Context) {
	_ = e.client.Election(e.path).Observe(ctx, func(leader *tidelock.Leader) error {
		e.hasRival.Store(leader != nil && leader.Session != e.client.Status().Session)
		return nil
	})
	// Without an observer, a run that waited for the next term could repeat the last leader's run.
	e.hasRival.Store(true)
}

// Term returns the latest term, which may have ended, or nil before the first. It is never nil in a job.
func (e *Elector) Term() *tidelock.Grant { return e.term.Load() }

// IsLeader sends no request. While no leader is known, as at the start, it waits up to 10 seconds
// for the outcome of the election, because otherwise every process would skip the run. Its error is
// [ErrNotLeader], or the error that has ended the campaign, such as a missing permission.
func (e *Elector) IsLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		if term := e.Term(); term != nil && term.Held() {
			return nil
		}
		select {
		case <-e.stopped:
			if !errors.Is(e.err, context.Canceled) {
				warn(e.client, "job_skipped", e.path, e.err)
			}
			return e.err
		default:
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			warn(e.client, "job_skipped", e.path, errors.New("no leader was elected in time"))
		}
		if e.hasRival.Load() || ctx.Err() != nil {
			return ErrNotLeader
		}
		time.Sleep(pollPause)
	}
}

// Close resigns. Shut the scheduler down first, and close the client last, so that no job overlaps
// with the next leader's.
func (e *Elector) Close() {
	e.stop()
	<-e.stopped
}
