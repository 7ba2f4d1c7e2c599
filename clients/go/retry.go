package tidelock

import (
	"math/rand"
	"sort"
	"time"
)

const (
	retryDelayMin = 20 * time.Millisecond
	retryDelayMax = 200 * time.Millisecond

	// A rejected write is abandoned this long before its deadline, so that the caller gets the
	// rejection and not a timeout with an unknown outcome.
	abandonMargin = 250 * time.Millisecond

	// After this long without a rejection, a call has been waiting, and its retry period restarts.
	rejectionGap = 10 * time.Second
)

// retryLimits has the rejections that leave a write without effect, and how long they are retried.
var retryLimits = map[string]time.Duration{"busy": 10 * time.Second, "disk_full": 5 * time.Second}

func retriesHere(name string) bool { return name == "busy" || name == "pending" }

func retriesElsewhere(name string) bool {
	switch name {
	case "no_quorum", "stopping", "disk_full", "closed", "not_attached":
		return true
	}
	return false
}

func isRetryable(e *Error) bool { return retriesHere(e.Name) || retriesElsewhere(e.Name) }

// isTemporary reports whether a retry can succeed, on this server or on another.
func isTemporary(e *Error) bool { return isRetryable(e) && e.Details["persistent"] != true }

func endsSession(name string) bool { return name == "session_expired" || name == "bad_secret" }

// jitter spreads out the clients of a failed server. It includes the clock, because the global
// generator of Go 1.19 produces the same numbers in every process.
func jitter(limit int64) int64 { return (rand.Int63n(limit) + time.Now().UnixNano()%limit) % limit }

func retryDelay() time.Duration {
	return retryDelayMin + time.Duration(jitter(int64(retryDelayMax-retryDelayMin)))
}

// handleResponse finishes or retries a request. size is the length of the response in bytes.
func (c *Client) handleResponse(l *link, r *request, result Map, failure *Error, size int) {
	r.sentOn = nil
	if r.endsAt > l.answeredBytes {
		l.answeredBytes = r.endsAt
	}
	if r.finished {
		return
	}
	var err error
	switch {
	case failure == nil:
	case isRetryable(failure) && r.shouldRetry(failure):
		c.retry(l, r, failure)
		return
	case endsSession(failure.Name) && r.session != nil:
		r.session.end(newError("session_expired", "%s", failure.Message))
		err = r.session.err
	case r.abandoned != nil && failure.Name == "cancelled":
		err = r.abandoned
	default:
		err = failure
	}
	c.finish(r, result, err)
	if r.isWrite && r.session.err == nil {
		r.session.countResult(r.seq, size)
		if r.session.unsent.Len() > 0 {
			l.wakeWriter() // the window of open writes has moved
		}
	}
}

func (r *request) shouldRetry(failure *Error) bool {
	if r.isWrite || r.insistent {
		return true
	}
	return isTemporary(failure) && (r.patient || !r.retriedTooLong(failure, time.Now()))
}

func (r *request) retriedTooLong(failure *Error, now time.Time) bool {
	limit, limited := retryLimits[failure.Name]
	if !limited {
		return false
	}
	if r.rejectedAt.IsZero() || now.Sub(r.lastRejectedAt) >= rejectionGap {
		r.rejectedAt = now
	}
	r.lastRejectedAt = now
	return now.Sub(r.rejectedAt) >= limit
}

func (r *request) canAbandon() bool {
	return !r.insistent && r.method != "user.add" && r.method != "user.remove"
}

func (r *request) shouldAbandon(failure *Error) bool {
	switch {
	case r.abandoned != nil, !r.canAbandon():
		return false
	case failure.Name == "busy" && r.cleanupArgs != nil && !r.ending.movesItem: // a release must run
		return false
	case !isTemporary(failure), r.withdrawn, isNear(r.deadline), r.hasWait && isNear(r.waitUntil):
		return true
	}
	return r.retriedTooLong(failure, time.Now()) && (r.kind == nil || !r.kind.patient)
}

func isNear(deadline time.Time) bool {
	return !deadline.IsZero() && time.Until(deadline) < abandonMargin
}

func (c *Client) retry(l *link, r *request, failure *Error) {
	c.requeue(l, r)
	_, hadNoEffect := retryLimits[failure.Name]
	r.inDoubt = r.inDoubt || !hadNoEffect
	switch {
	case r.isWrite && hadNoEffect && r.shouldAbandon(failure):
		r.abandoned = failure
		if !r.inDoubt { // otherwise only the final response shows what happened
			r.deliver(nil, failure)
		}
		l.wakeWriter()
	case retriesElsewhere(failure.Name) && isTemporary(failure):
		c.dropLink(l, failure)
	default:
		c.pause(l, r, failure)
	}
}

// pause delays the next copy of a request. A paused write holds back the later writes, which the
// server would not process before it anyway. Other requests leave their queue.
func (c *Client) pause(l *link, r *request, failure *Error) {
	delay := time.Duration(asInt(failure.Details["retry_ms"])) * time.Millisecond
	if delay <= 0 || delay > time.Second {
		delay = retryDelay()
	}
	c.logRetry(Logger.Debug, r.operation(), r.path, failure, delay)
	r.paused = true
	r.dequeue()
	c.after(delay, func() {
		r.paused = false
		if !r.isWrite && !r.finished {
			c.requeue(l, r)
		}
		c.link.wakeWriter()
		l.wakeWriter()
	})
}

// requeue schedules another copy of a request that was last sent on l.
func (c *Client) requeue(l *link, r *request) {
	switch {
	case r.isWrite:
		s := r.session
		i := sort.Search(len(s.resend), func(i int) bool { return s.resend[i].seq > r.seq })
		s.resend = append(s.resend, nil)
		copy(s.resend[i+1:], s.resend[i:])
		s.resend[i] = r
	case r.linkScoped && l.err == nil:
		r.enqueue(&l.upkeep)
	case r.linkScoped:
		c.finish(r, nil, errLinkLost)
	case c.closed != nil && r.session == nil:
		c.finish(r, nil, c.closed)
	default:
		r.enqueue(&c.reads)
	}
}

// failUnserved fails the requests that have waited for a usable server for a whole session timeout.
// The writes of a live session are not affected, because the session's expiry ends them.
func (c *Client) failUnserved() {
	waiting := requests(&c.reads)
	if c.session != nil && c.session.id == 0 {
		waiting = append(waiting, c.session.unsentRequests()...)
	}
	now := time.Now()
	for _, r := range waiting {
		if r.waitingFrom.IsZero() {
			r.waitingFrom = now
		}
		if !r.patient && now.Sub(r.waitingFrom) >= c.dialer.sessionTimeout {
			c.finish(r, nil, c.unreachable())
		}
	}
}

// unreachable reports an outage. A program that replaces its client when the session expires must
// see the expiry, even if it only reads.
func (c *Client) unreachable() error {
	if c.session != nil && c.session.id != 0 && !c.session.live() && !c.ReopenSession {
		return &causedError{asError(c.session.err), ErrUnreachable}
	}
	return newError("unreachable", "%v", c.lastError)
}
