package tidelock

import (
	"context"
	"time"
)

const (
	loopPauseMin = 100 * time.Millisecond
	loopPauseMax = 5 * time.Second // a loop that is active for this long starts again at loopPauseMin

	loopWaiting  = "waiting"
	loopActive   = "active"
	loopRetrying = "retrying"
)

// loop has what leader loops, registrations, followers and mirrors share: a state for
// [Client.Status], and a pause that grows with each failure.
type loop struct {
	LoopStatus
	client      *Client
	pause       time.Duration
	activeSince time.Time
}

// isTransient reports whether an error comes from the cluster's condition and not from the request.
func isTransient(err error) bool {
	switch name := Name(err); name {
	case "session_expired", "unreachable", "timeout", "cancelled", "lock_lost", "resting", "bad_key",
		"busy", "disk_full", "over_quota", "over_budget", "no_quorum", "stopping":
		return true
	}
	return false
}

// withJitter returns a random time between half of limit and limit.
func withJitter(limit time.Duration) time.Duration {
	return limit - time.Duration(jitter(int64(limit/2)+1))
}

func clamp(d, least, most time.Duration) time.Duration {
	if d > most {
		d = most
	}
	if d < least {
		return least
	}
	return d
}

func (c *Client) startLoop(kind, path string) *loop {
	l := &loop{LoopStatus: LoopStatus{Kind: kind, Path: c.localPath(path), State: loopWaiting}, client: c}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loops[l] = struct{}{}
	return l
}

func (l *loop) end() {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	delete(l.client.loops, l)
}

func (l *loop) enter(state string) {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	l.change(state)
}

// change requires the client's mutex.
func (l *loop) change(state string) {
	switch {
	case state == l.State:
	case state == loopActive:
		l.activeSince, l.Err = time.Now(), nil
	case l.State == loopActive && time.Since(l.activeSince) >= loopPauseMax:
		l.pause = 0
	}
	l.State = state
}

// failed records a failure, and returns the time before the next attempt. It requires the client's
// mutex.
func (l *loop) failed(operation string, cause error, pauseMax time.Duration) time.Duration {
	l.change(loopRetrying)
	l.Err, l.pause = cause, clamp(2*l.pause, loopPauseMin, pauseMax)
	delay := withJitter(l.pause)
	l.client.logRetry(Logger.Warn, operation, l.client.FullPath(l.Path), cause, delay)
	return delay
}

// backOff pauses after a failure. It returns an error if the loop must end.
func (l *loop) backOff(ctx context.Context, operation string, cause error) error {
	c := l.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed == nil && ctx.Err() == nil {
		pause, cancel := context.WithTimeout(ctx, l.failed(operation, cause, loopPauseMax))
		defer cancel()
		for c.closed == nil && c.changed.wait(pause, &c.mu) == nil {
		}
	}
	if c.closed != nil {
		return c.closed
	}
	return ctx.Err()
}
