package tidelock

import (
	"context"
	"time"
)

// requestLease confirms the copy of a linearizable mirror. The reader applies the response before
// it handles the next message, so a response never revives a lease that was recalled after it.
func (m *Mirror) requestLease(k *mirrorCopy, sent time.Time) {
	k.link.leased = true
	m.send(k, newUpkeep("mirror.lease", k.number), func(result Map) {
		k.seesAll = result["sees_all"] == true
		m.renew(k, sent, time.Duration(asInt(result["lease_ms"]))*time.Millisecond)
		if k.validFor == 0 {
			k.refreshAfter = time.Since(sent) + time.Duration(asInt(result["retry_ms"]))*time.Millisecond
		}
	})
}

// recall stops a mirror's reads from memory, and then lets the waiting write proceed.
func (l *link) recall(number, serial int64) {
	if m := l.mirrors[number]; m != nil {
		m.copy.validFor, m.copy.refreshAfter = 0, 0
	}
	r := newUpkeep("mirror.release", number, serial)
	l.send(r)
	l.upkeep.MoveToFront(r.element)
}

// flushLeases waits until the server has received the requests that release the mirrors' leases.
// Closing the connection could discard them, and writers would then wait for the leases to expire.
func (c *Client) flushLeases(ctx context.Context) {
	l := c.link
	if l == nil || !l.leased {
		return
	}
	r := newUpkeep("ping")
	l.send(r)
	for !r.finished && c.changed.wait(ctx, &c.mu) == nil {
	}
}
