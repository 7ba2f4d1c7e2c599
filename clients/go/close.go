package tidelock

import "context"

// Close stops the work under the client's grants, and then hands them over. It reports every grant as
// lost with [ErrClosed], and pending and later calls fail with that error. The session is kept until
// the tasks of Do and of all loops have returned.
//
// Close waits up to 3 seconds for those tasks, and up to 3 more for a server. The rest continues in
// the background; if the process exits first, the session expires. Close may be called repeatedly,
// and from such a task.
func (c *Client) Close() {
	if c.view != nil {
		return
	}
	c.mu.Lock()
	c.excuseBlocks(goroutineName())
	c.closeOnce.Do(func() {
		c.stopWork()
		go c.finishClosing()
	})
	c.awaitBlocks()
	running := len(c.blocks) > 0
	if running {
		c.flushLog()
	}
	c.mu.Unlock()
	if !running {
		<-c.finished
	}
}

func (c *Client) stopWork() {
	if c.closed == nil {
		c.closed = newError("closed", "the client was closed")
	}
	c.changed.notify()
	for w := range c.watches {
		w.end(c.closed)
	}
	for m := range c.suspended {
		m.discard("closed")
	}
	if c.link != nil {
		c.link.discardMirrors("closed")
	}
	c.failReads()
	if c.session != nil {
		c.session.stopWork()
	}
}

func (c *Client) failReads() {
	for c.reads.Len() > 0 {
		c.finish(front(&c.reads), nil, c.closed)
	}
}

// excuseBlocks keeps Close from waiting for the tasks that have called it.
func (c *Client) excuseBlocks(goroutine string) {
	for b := range c.blocks {
		b.excused = b.excused || b.goroutine == goroutine
	}
	c.changed.notify()
}

func (c *Client) awaitedBlocks() (awaited []*scopedTask) {
	for b := range c.blocks {
		if !b.excused {
			awaited = append(awaited, b)
		}
	}
	return awaited
}

// awaitBlocks releases the mutex while it waits for the tasks to return.
func (c *Client) awaitBlocks() {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	for len(c.awaitedBlocks()) > 0 && c.changed.wait(ctx, &c.mu) == nil {
	}
	for _, b := range c.awaitedBlocks() {
		b.excused = true
		c.log(Logger.Warn, "close_timeout", "path", b.grant.Path)
	}
}

// finishClosing has no time limit for the tasks, because closing the session frees their grants.
func (c *Client) finishClosing() {
	defer close(c.finished)
	c.mu.Lock()
	for len(c.blocks) > 0 && c.changed.wait(context.Background(), &c.mu) == nil {
	}
	c.disconnect()
	c.mu.Unlock()
	c.stop()
	<-c.stopped
}

// disconnect releases the mutex while it waits.
func (c *Client) disconnect() {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	if c.session != nil {
		c.session.close(ctx)
	}
	c.flushLeases(ctx)
	c.dropLink(c.link, c.closed)
	c.failReads()
	c.flushLog()
}

// flushLog releases the mutex while it waits.
func (c *Client) flushLog() {
	ctx, cancel := context.WithTimeout(context.Background(), logFlushTimeout)
	defer cancel()
	for len(c.logQueue)+len(c.measurements) > 0 && c.changed.wait(ctx, &c.mu) == nil {
	}
}
