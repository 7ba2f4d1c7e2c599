package tidelock

import (
	"container/list"
	"fmt"
	"reflect"
	"strings"
)

// A session can have 4,096 waiting calls. The server rejects a further call with busy, and all
// later writes, including releases, then wait for that call's retries. The client therefore keeps
// the excess calls in its own queues.
const (
	waitingCallsShared = 3072 // above this number, a path may have only one waiting call
	waitingCallsMax    = 4000

	reentrantLane = "reentrant " // a re-entrant call must not queue behind those that wait for its lock
)

// admission limits the acquisitions that wait. Its lanes keep a path with many waiters
// from delaying the calls for other paths.
type admission struct {
	admitted int
	lanes    map[string]*lane
	starved  []*lane // lanes that have queued calls but no admitted call
}

// lane holds the calls for one path in order of arrival.
type lane struct {
	admitted  int
	queue     list.List
	starved   bool
	reentrant bool // one call is always admitted, because the session may hold the lock
}

func argumentsOf(args any) Map {
	entries := asMap(args)
	if v := reflect.ValueOf(args); entries == nil && v.Kind() == reflect.Map {
		entries = Map{} // another map type, such as map[string]string
		for entry := v.MapRange(); entry.Next(); {
			entries[entry.Key().String()] = entry.Value().Interface()
		}
	}
	return entries
}

// laneOf returns the name of an acquisition's lane, or "" if it cannot wait.
func laneOf(function string, args Map) string {
	switch {
	case args["try"] == true:
		return ""
	case args["reentrant"] == true:
		return reentrantLane + function + asString(args["path"])
	case args["path"] == nil:
		return fmt.Sprint(function, args["paths"])
	}
	return asString(args["path"])
}

func (s *Session) admit(r *request) {
	a := &s.admission
	if r.laneName == "" {
		r.enqueue(&s.unsent)
		return
	}
	if a.lanes == nil {
		a.lanes = map[string]*lane{}
	}
	if a.lanes[r.laneName] == nil {
		a.lanes[r.laneName] = &lane{reentrant: strings.HasPrefix(r.laneName, reentrantLane)}
	}
	r.lane = a.lanes[r.laneName]
	r.enqueue(&r.lane.queue)
	s.advance(r.lane)
}

// advance admits as many calls of a lane as the limits allow.
func (s *Session) advance(l *lane) {
	a := &s.admission
	for l.queue.Len() > 0 &&
		(a.admitted < waitingCallsShared || l.admitted == 0 && (a.admitted < waitingCallsMax || l.reentrant)) {
		r := front(&l.queue)
		r.dequeue()
		r.enqueue(&s.unsent)
		r.admitted = true
		l.admitted++
		a.admitted++
		s.client.link.wakeWriter()
	}
	if l.admitted == 0 && l.queue.Len() > 0 && !l.starved {
		l.starved = true
		a.starved = append(a.starved, l)
	}
}

func (s *Session) leaveLane(r *request) {
	a := &s.admission
	if r.admitted {
		r.lane.admitted--
		a.admitted--
	}
	for len(a.starved) > 0 && a.admitted < waitingCallsMax {
		next := a.starved[0]
		a.starved, next.starved = a.starved[1:], false
		s.advance(next)
	}
	s.advance(r.lane)
	if r.lane.admitted == 0 && r.lane.queue.Len() == 0 {
		delete(a.lanes, r.laneName)
	}
}

func (a *admission) queued() (all []*request) {
	for _, l := range a.lanes {
		all = append(all, requests(&l.queue)...)
	}
	return all
}
