package tidelock_test

import (
	"context"
	"testing"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

func TestOnlyTheGoroutineOfATaskGetsADeadlock(t *testing.T) {
	ctx, c, path := begin(t)
	started, limited, cancelled := make(chan error, 1), make(chan error, 1), make(chan error, 1)
	go func() {
		outer, cancel := context.WithCancel(context.Background())
		defer time.AfterFunc(2*time.Second, cancel).Stop()
		cancelled <- must(c.Lock(ctx, path+"-cancelled")).Do(outer, func(in context.Context, _ *tidelock.Grant) error {
			return errorOf(c.Lock(in, path+"-cancelled"))
		})
	}()
	go func() {
		limited <- must(c.Lock(ctx, path+"-limited")).Do(context.Background(), func(in context.Context, _ *tidelock.Grant) error {
			brief, cancel := context.WithTimeout(in, 2*time.Second)
			defer cancel()
			return errorOf(c.Lock(brief, path+"-limited"))
		})
	}()
	expect(t, must(c.Lock(ctx, path)).Do(context.Background(), func(in context.Context, _ *tidelock.Grant) error {
		go func() { started <- errorOf(c.Lock(valuesOf{in}, path)) }()
		expect(t, errorOf(c.Lock(in, path)), tidelock.ErrDeadlock)
		expect(t, <-limited, context.DeadlineExceeded)
		expect(t, <-cancelled, context.Canceled)
		return nil
	}), nil)
	expect(t, <-started, nil)
}
