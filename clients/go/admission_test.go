package tidelock

import (
	"strconv"
	"testing"
)

func TestQueuedCallsAreAdmittedInOrderWithinTheLimit(t *testing.T) {
	c := &Client{clientState: &clientState{}}
	c.root = c
	s := newSession(c)
	const calls = 3 * waitingCallsMax
	for i := 0; i < calls; i++ {
		path := "/crowded"
		if i%2 == 1 {
			path = "/" + strconv.Itoa(i)
		}
		r, _ := newCall("lock.acquire", Map{"path": path}, nil)
		r.session, r.seq, r.laneName = s, int64(i), laneOf(r.function, Map{"path": path})
		s.admit(r)
	}
	finished, last := 0, int64(-1)
	for ; s.unsent.Len() > 0; finished++ {
		if s.unsent.Len() > waitingCallsMax {
			t.Fatalf("%d calls are admitted", s.unsent.Len())
		}
		r := front(&s.unsent)
		if r.path == "/crowded" {
			if r.seq < last {
				t.Fatalf("call %d follows call %d", r.seq, last)
			}
			last = r.seq
		}
		c.finish(r, nil, nil)
	}
	if finished != calls || len(s.admission.lanes) != 0 {
		t.Fatalf("%d of %d calls were admitted; %d lanes remain", finished, calls, len(s.admission.lanes))
	}
}

func TestEveryCallThatCanQueueForALockHasALane(t *testing.T) {
	plain := laneOf("lock.acquire", Map{"path": "/a"})
	for _, lane := range []string{
		laneOf("lock.acquire", Map{"path": "/a", "reentrant": true}),
		laneOf("lock.acquire_all", Map{"paths": []any{"/a", "/b"}}),
	} {
		if lane == "" || lane == plain {
			t.Errorf("got the lane %q", lane)
		}
	}
}
