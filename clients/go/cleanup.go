package tidelock

import (
	"strconv"
	"strings"
	"time"
)

const cleanupRetryDelay = time.Second

// releaseFunctions maps each built-in function that returns a grant to the function that gives the
// grant back.
var releaseFunctions = map[string]string{
	"lock.acquire":      "lock.release",
	"lock.acquire_all":  "lock.release",
	"rwlock.read":       "rwlock.release",
	"rwlock.write":      "rwlock.release",
	"rwlock.upgrade":    "rwlock.release",
	"rwlock.downgrade":  "rwlock.release",
	"semaphore.acquire": "semaphore.release",
	"election.campaign": "election.resign",
	"queue.claim":       "queue.give_back",
	"registry.join":     "registry.leave",
	"id.lease":          "id.release",
}

// undo gives back what a withdrawn call has acquired.
func (s *Session) undo(r *request, value Map) {
	switch release := releaseFunctions[r.function]; {
	case value == nil:
	case r.function == "queue.take":
		priority, _, _ := strings.Cut(asString(value["item"]), "-")
		number, _ := strconv.Atoi(priority)
		s.cleanUp("queue.add", Map{"path": r.path, "value": value["value"], "priority": number})
	case r.member != "": // endJoin decides
	case release != "":
		r.replaces.loseToUpgrade()
		s.cleanUp(release, releaseArgs(release, asString(value["path"]), value["token"], asList(value["paths"]), true))
	}
}

// releaseArgs returns the arguments that end a grant. A claim that the application never saw is
// unused, and costs its item no attempt.
func releaseArgs(function, path string, token any, paths []any, unused bool) Map {
	args := Map{"path": path, "token": token}
	if len(paths) > 1 {
		args["paths"] = paths
	}
	if unused && function == "queue.give_back" {
		args["unused"] = true
	}
	return args
}

// cleanUp sends a call that must take effect even if no caller waits for it.
func (s *Session) cleanUp(function string, args Map) *request {
	r := s.sendDetached("call", []any{function, args}, nil)
	r.cleanupArgs = args
	return r
}

func (s *Session) sendDetached(method string, args []any, options Map) *request {
	r, err := newWrite(method, args, options)
	if err == nil {
		err = s.err
	}
	if err != nil {
		r = &request{done: make(chan struct{})}
		r.deliver(nil, err)
		return r
	}
	r.session, r.detached = s, true
	r.inDoubt = true // only the final response is reported
	r.enqueue(&s.unsent)
	s.client.link.wakeWriter()
	return r
}

// cleanupFailed keeps a rejected cleanup from leaving a grant behind. Functions that create nodes
// can fail on a full disk. Insisting on them would block the session's other releases, so they are
// replaced by deletions, which need no space, or repeated as new writes.
func (s *Session) cleanupFailed(r *request, err error) {
	_, temporary := retryLimits[Name(err)]
	path, token := r.cleanupArgs["path"], r.cleanupArgs["token"]
	switch {
	case s.err != nil:
	case r.function == "queue.give_back", r.function == "registry.leave",
		r.function == "queue.done" && !temporary: // an item without a claim is delivered again
		r.fallback = s.sendDetached("delete", []any{path}, Map{"guard": []any{[]any{path, token}}})
		r.fallback.insistent = true
	case temporary:
		s.client.after(cleanupRetryDelay, func() { s.cleanUp(r.function, r.cleanupArgs) })
	}
}

// movesQueueItem reports whether closing the session now could lose or repeat a queue item.
func (s *Session) movesQueueItem() bool {
	for _, r := range append(requests(&s.unsent), requests(&s.open)...) {
		if r.detached && (r.function == "queue.done" || r.function == "queue.add") ||
			r.withdrawn && r.function == "queue.take" {
			return true
		}
	}
	return false
}

// returnsClaim reports whether closing the session now could cost a queue item an attempt.
func (s *Session) returnsClaim() bool {
	for _, r := range append(requests(&s.unsent), requests(&s.open)...) {
		if r.function == "queue.give_back" || r.withdrawn && r.function == "queue.claim" {
			return true
		}
	}
	return false
}
