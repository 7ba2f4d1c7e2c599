package tidelock

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
	"unicode"
)

const (
	logQueueMax     = 1024                   // further events are dropped until the logger catches up
	logFlushTimeout = 100 * time.Millisecond // Close waits this long for the logger
)

// Logger receives the client's events. A *slog.Logger implements it. The message is the event's
// name, such as "session_expired", and args alternate between field names and values.
//
// The client calls the logger from one goroutine at a time, in the order of the events. A logger
// may block and may call the client.
type Logger interface {
	Debug(message string, args ...any)
	Info(message string, args ...any)
	Warn(message string, args ...any)
}

// logLevel is a method of Logger.
type logLevel func(Logger, string, ...any)

// log queues an event, because the caller holds the mutex.
func (c *Client) log(level logLevel, event string, args ...any) {
	if c.Logger == nil {
		return
	}
	args = append([]any{"server", c.server}, args...)
	c.runLater(&c.logQueue, logQueueMax, func() {
		defer func() { _ = recover() }() // there is nowhere to report a failure of the logger
		level(c.Logger, event, args...)
	})
}

// runLater runs application code in order and without the mutex. A full queue drops it.
func (c *Client) runLater(queue *[]func(), limit int, task func()) {
	if len(*queue) >= limit {
		return
	}
	if *queue = append(*queue, task); len(*queue) == 1 {
		go c.drain(queue)
	}
}

func (c *Client) drain(queue *[]func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(*queue) > 0 {
		task := (*queue)[0]
		c.mu.Unlock()
		task()
		c.mu.Lock()
		(*queue)[0], *queue = nil, (*queue)[1:]
	}
	if c.closed != nil {
		c.changed.notify()
	}
}

func (c *Client) logRetry(level logLevel, operation, path string, cause error, delay time.Duration) {
	c.log(level, "retrying", "operation", operation, "path", c.localPath(path), "cause", cause.Error(), "delay_ms", delay.Milliseconds())
}

// printFailure shows a failure of the application's task if there is no logger. The error may contain
// an item's data, which must not control a terminal.
func (l *loop) printFailure(operation string, failure error) {
	if l.client.Logger != nil {
		return
	}
	text := fmt.Sprintf("tidelock: %s %s failed:\n%v", operation, l.Path, failure)
	if panicked := (*panicError)(nil); errors.As(failure, &panicked) {
		text += "\n" + strings.TrimSpace(panicked.stack)
	}
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return unicode.ReplacementChar
		}
		return r
	}, text)
	fmt.Fprintln(os.Stderr, strings.ReplaceAll(text, "\n", "\n    "))
}
