package tidelock_test

import (
	"context"
	"testing"
	"testing/fstest"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

// desk has no declarations, and its function leave always fails.
var desk = fstest.MapFS{"desk.LUA": {Data: []byte(`return {
  sit = function(tx, args)
    return { path = tx:create(args.path, "", { ephemeral = true }), token = tx.zxid, lease = args.lease }
  end,
  stand = function(tx, args) tx:delete(args.path) return { released = true, tidy = false } end,
  leave = function(tx) tx:fail("stuck", "the chair is stuck") end,
}`)}}

func TestOnlyTheFieldReleasedReportsALoss(t *testing.T) {
	ctx, c, path := begin(t)
	must(c.PutRecipes(ctx, desk))
	args := tidelock.Map{"path": path, "lease": 1} // means nothing to the client
	expect(t, c.Do(ctx, "desk.sit", args, func(_ context.Context, g *tidelock.Grant) error {
		equal[any](t, g.Result["lease"], int64(1))
		return nil
	}, tidelock.ReleaseWith("desk.stand")), nil)
	expect(t, errorOf(c.Get(ctx, path)), tidelock.ErrNoNode)
}

func TestAFailedReleaseIsReportedAndStillEndsTheGrant(t *testing.T) {
	ctx, c, path := begin(t)
	must(c.PutRecipes(ctx, desk))
	args := tidelock.Map{"path": path}
	g, _, err := c.TryAcquire(ctx, "desk.sit", args, tidelock.ReleaseWith("desk.leave"))
	expect(t, err, nil)
	equal(t, len(args), 1)
	equal(t, tidelock.Code(g.Release()), "stuck")
	expect(t, errorOf(c.Get(ctx, path)), tidelock.ErrNoNode)
}
