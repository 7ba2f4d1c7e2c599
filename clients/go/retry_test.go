package tidelock

import (
	"testing"
	"time"
)

// retriesEndAt rejects a request with busy at each of the times, and returns when its retries end.
func retriesEndAt(seconds ...int64) int64 {
	var r request
	for _, second := range seconds {
		if r.retriedTooLong(newError("busy", "rejected"), time.Unix(second, 0)) {
			return second
		}
	}
	return -1
}

func TestSlowRejectionsDoNotExtendTheRetryPeriod(t *testing.T) {
	if got := retriesEndAt(0, 9, 18, 27); got != 18 {
		t.Fatalf("the retries ended at second %d, want 18", got)
	}
}

func TestACallThatHasWaitedGetsANewRetryPeriod(t *testing.T) {
	if got := retriesEndAt(0, 10, 19, 20, 21); got != 20 {
		t.Fatalf("the retries ended at second %d, want 20", got)
	}
}
