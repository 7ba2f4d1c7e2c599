package tidelock

import (
	"sort"
	"time"
)

// Status is a client's state, for health checks.
type Status struct {
	State            string        // "connecting", "connected", "expired" (and not reopened) or "closed"
	Server           string        // empty while the client is not connected
	Session          int64         // the ID of the live session, or 0
	SessionRemaining time.Duration // until the session expires unless it is renewed
	Grants           int           // the number of grants that are held
	LastError        error         // why the last connection failed; nil while connected
	Loops            []LoopStatus  // ordered by path
}

// LoopStatus is the state of a background task that has not ended.
type LoopStatus struct {
	Kind  string // "leader", "worker", "partitions", "registration", "follower" or "mirror"
	Path  string
	State string // "waiting", "active" or "retrying"
	Err   error  // the last failure; nil once the loop is active again
}

// Status returns the client's state. It sends no request, and also works after [Client.Close].
func (c *Client) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	status := Status{State: "connecting", LastError: c.lastError}
	if s := c.current; s.live() {
		status.Session, status.SessionRemaining, status.Grants = s.id, time.Until(s.deadline), len(s.heldGrants())
	}
	if c.link != nil {
		status.State, status.Server, status.LastError = "connected", c.server, nil
	}
	if c.closed != nil {
		status.State = "closed"
		return status
	}
	if c.session != nil && c.session.err != nil {
		status.State = "expired"
	}
	status.Loops = c.loopStatuses()
	return status
}

func (c *Client) loopStatuses() (loops []LoopStatus) {
	for l := range c.loops {
		status := l.LoopStatus
		if c.link == nil && (l.State != loopActive || l.Kind == "follower" || l.Kind == "mirror") {
			status.State, status.Err = loopRetrying, c.lastError
		}
		loops = append(loops, status)
	}
	sort.Slice(loops, func(i, j int) bool { return loops[i].Path < loops[j].Path })
	return loops
}
