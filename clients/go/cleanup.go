package tidelock

import "time"

const cleanupRetryDelay = time.Second

// undo gives back what a withdrawn call has acquired.
func (s *Session) undo(r *request, value Map) {
	switch release := r.kind.releaseOf(value); {
	case value == nil:
	case r.putBack != nil:
		r.putBack(value)
	case r.member != "": // endJoin decides
	case release.function != "":
		r.replaces.loseToUpgrade()
		s.cleanUp(release, release.args(asString(value["path"]), asInt(value["token"]), asList(value["paths"]), true))
	}
}

// cleanUp sends a call that must take effect even if no caller waits for it.
func (s *Session) cleanUp(how ending, args Map) *request {
	r := s.sendDetached("call", []any{how.function, args}, nil)
	r.ending, r.cleanupArgs, r.insistent = how, args, how.onlyDeletes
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

// cleanupFailed keeps a rejected cleanup from leaving a grant behind. A function that creates nodes can
// fail on a full disk, and insisting on it would block the session's other releases. So the grant's
// nodes are deleted, which needs no space and ends the grant as the end of its session would. If that
// could harm other work, the call is repeated as a new write.
func (s *Session) cleanupFailed(r *request, err error) {
	_, temporary := retryLimits[Name(err)]
	key := grantKey{asString(r.cleanupArgs["path"]), asInt(r.cleanupArgs["token"])}
	// A re-entrant grant shares its node, and a closed client no longer lists the grants of its tasks.
	mayDelete := key.token != 0 && len(s.grants[key]) == 0 && s.client.closed == nil
	switch {
	case s.err != nil:
	case temporary && (r.ending.movesItem || !mayDelete):
		s.client.after(cleanupRetryDelay, func() { s.cleanUp(r.ending, r.cleanupArgs) })
	case mayDelete:
		paths := asList(r.cleanupArgs["paths"])
		if paths == nil {
			paths = []any{key.path}
		}
		for _, path := range paths {
			r.fallback = s.sendDetached("delete", []any{path}, Map{"guard": []any{[]any{path, key.token}}})
			r.fallback.insistent = true
		}
	}
}

// movesItem reports whether closing the session before the response could lose or repeat a queue item.
func (r *request) movesItem() bool { return r.ending.movesItem || r.withdrawn && r.putBack != nil }

// givesBack reports whether the request is a release, or may be followed by one.
func (r *request) givesBack() bool { return r.cleanupArgs != nil || r.withdrawn && r.kind != nil }

func (s *Session) hasPending(matches func(*request) bool) bool {
	for _, r := range append(requests(&s.unsent), requests(&s.open)...) {
		if matches(r) {
			return true
		}
	}
	return false
}
