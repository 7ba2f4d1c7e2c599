package tidelock

import "time"

// settleTimeout is how long a cancelled call waits for its outcome if a late result cannot be
// undone exactly.
const settleTimeout = 250 * time.Millisecond

// withdraw handles a request whose caller stops waiting. A write that has a sequence number stays
// open, because the server processes no later write until it has received that number.
func (c *Client) withdraw(r *request, cause error) {
	if r.detached {
		return
	}
	if r.seq == 0 {
		c.finish(r, nil, cause)
		return
	}
	r.withdrawn = true
	c.sendCancel(r)
	if r.putBack != nil || r.replaces != nil {
		c.settle(r, cause)
	}
}

// settle gives the caller the result of a call that completed before its cancellation arrived.
func (c *Client) settle(r *request, cause error) {
	timer := time.NewTimer(settleTimeout)
	defer timer.Stop()
	r.settling = true
	c.mu.Unlock()
	select {
	case <-r.done:
	case <-timer.C:
	}
	c.mu.Lock()
	r.settling = false
	if r.err != nil && c.closed == nil {
		r.err = cause
	}
}

// sendCancel follows each copy of a withdrawn call. It repeats the cancellation while the call is
// open, because a server ignores a cancellation for a call that does not wait yet.
func (c *Client) sendCancel(r *request) {
	l := r.sentOn
	if r.method != "call" || r.finished || l == nil || l != c.link || r.cancelOn == l {
		return
	}
	r.cancelOn = l
	cancel := newUpkeep("call.cancel", r.session.id, r.seq)
	cancel.then = func(*request) {
		if !r.finished {
			c.after(retryDelayMax, func() {
				r.cancelOn = nil
				c.sendCancel(r)
			})
		}
	}
	l.send(cancel)
}
