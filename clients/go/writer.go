package tidelock

import (
	"container/list"
	"math"
	"runtime"
	"time"
)

const (
	batchBytes = 64 << 10

	// batchRequests are worth a system call: the server starts on them while the application
	// prepares more.
	batchRequests = 32

	// openWritesMax keeps a burst below the server's limit of 16,384 unacknowledged results. It is
	// also the maximum number of exceptions in session.ack.
	openWritesMax = 8192
)

// write sends the queued requests in batches until the link fails.
func (c *Client) write(l *link) {
	e := newEncoder(math.MaxInt)
	c.mu.Lock()
	defer c.mu.Unlock()
	for l.err == nil {
		e.buffer.Reset()
		lastID := l.lastID
		c.fillBatch(l, e)
		if e.buffer.Len() == 0 {
			l.wake.Wait()
			continue
		}
		if len(l.pending) > 1 && e.buffer.Len() < batchBytes {
			c.gather(l, batchRequests-int(l.lastID-lastID))
			c.fillBatch(l, e)
		}
		c.mu.Unlock()
		_, err := l.conn.Write(e.buffer.Bytes())
		c.mu.Lock()
		if err != nil {
			return // the reader fails too, after it has received the server's reason
		}
	}
}

// gather waits for count more requests, or until every goroutine that is runnable now has had its
// turn to add one. A system call costs more than a request.
func (c *Client) gather(l *link, count int) {
	if count <= 0 {
		return
	}
	l.awaited = count
	go func() {
		runtime.Gosched()
		c.mu.Lock()
		defer c.mu.Unlock()
		if l.awaited > 0 {
			l.awaited = 0
			l.wake.Signal()
		}
	}()
	l.wake.Wait()
}

// fillBatch takes from the three queues in turn, so that none can starve the others.
func (c *Client) fillBatch(l *link, e *encoder) {
	for size := -1; l.err == nil && size < e.buffer.Len() && e.buffer.Len() < batchBytes; {
		size = e.buffer.Len()
		next := [3]*request{takeFirst(&l.upkeep)}
		if l.main == nil {
			next[1], next[2] = l.session.nextWrite(), takeFirst(&c.reads)
		}
		for _, r := range next {
			if r != nil {
				before := e.buffer.Len()
				l.encode(e, r)
				l.written += int64(e.buffer.Len() - before)
				r.endsAt = l.written
			}
			if r != nil && r.withdrawn {
				c.sendCancel(r)
			}
		}
	}
}

func takeFirst(queue *list.List) *request {
	if queue.Len() == 0 {
		return nil
	}
	r := front(queue)
	r.dequeue()
	return r
}

// nextWrite returns the writes in the order of their sequence numbers. A write gets its number only
// here, so a write that is cancelled earlier leaves no gap.
func (s *Session) nextWrite() *request {
	switch {
	case s == nil:
		return nil
	case len(s.resend) > 0:
		r := s.resend[0]
		if r.paused {
			return nil
		}
		s.resend[0], s.resend = nil, s.resend[1:]
		return r
	case s.open.Len() >= openWritesMax || s.unsent.Len() == 0:
		return nil
	}
	r := takeFirst(&s.unsent)
	s.lastSeq++
	r.seq, r.openElement = s.lastSeq, s.open.PushBack(r)
	return r
}

// encode appends one copy of a request.
func (l *link) encode(e *encoder, r *request) {
	for l.lastID++; l.pending[l.lastID] != nil; { // a call can wait until the numbers wrap around
		l.lastID++
	}
	l.pending[l.lastID], r.sentOn = r, l
	e.EncodeArrayLen(4)
	e.EncodeUint(0)
	e.EncodeUint(uint64(l.lastID))
	e.EncodeString(r.method)
	if !r.isWrite {
		e.EncodeArrayLen(r.argCount)
		e.buffer.Write(r.args)
		return
	}
	e.EncodeArrayLen(r.argCount + 1)
	e.buffer.Write(r.args)
	l.encodeWriteOptions(e, r)
}

func (l *link) encodeWriteOptions(e *encoder, r *request) {
	abandon := r.abandoned != nil || r.withdrawn && r.canAbandon()
	count, waitUntil := 3+r.optionCount, r.serverDeadline()
	for _, present := range [...]bool{abandon, len(r.guard) > 0, !waitUntil.IsZero()} {
		if present {
			count++
		}
	}
	e.EncodeMapLen(count)
	e.buffer.Write(r.options)
	e.integerOption("session", r.session.id)
	e.integerOption("seq", r.seq)
	e.integerOption("ack", r.session.ackForWrite())
	if abandon {
		e.EncodeString("abandon")
		e.EncodeBool(true)
	}
	if len(r.guard) > 0 {
		e.EncodeString("guard")
		e.buffer.Write(r.guard)
	}
	if !waitUntil.IsZero() {
		left := milliseconds(time.Until(waitUntil))
		if left < 1 {
			left = 1
		}
		e.integerOption("timeout_ms", left)
	}
}

// serverDeadline returns the end of the wait on the server, or zero. A context's deadline tells the leader that
// a cycle through the call is no deadlock. It is postponed, so that the caller gets the context's error.
func (r *request) serverDeadline() time.Time {
	if !r.hasWait && (r.holding || r.laneName != "") && !r.deadline.IsZero() && time.Until(r.deadline) < waitMax-waitSlack {
		return r.deadline.Add(waitSlack)
	}
	return r.waitUntil
}

func (e *encoder) integerOption(name string, value int64) {
	e.EncodeString(name)
	e.EncodeUint(uint64(value))
}
