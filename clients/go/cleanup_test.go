package tidelock

import (
	"context"
	"testing"
)

func TestAGrantIsDeletedIfItsReleaseFailsOnAFullDisk(t *testing.T) {
	t.Parallel()
	ctx, c := connectForTest(t)
	failRelease := func(g *Grant) {
		r := &request{ending: g.kind.release, cleanupArgs: Map{"path": g.Path, "token": g.Token}}
		c.mu.Lock()
		g.end(nil)
		g.session.cleanupFailed(r, ErrDiskFull)
		c.mu.Unlock()
		if _, err := c.await(ctx, r.fallback); err != nil {
			t.Fatal(err)
		}
	}
	c.Queue("/full/queue").Add(ctx, []byte("item"))
	member, err := c.Registry("/full/group").Join(ctx, "a", "")
	if err != nil {
		t.Fatal(err)
	}
	claim, err := c.Queue("/full/queue").Claim(ctx)
	if err != nil {
		t.Fatal(err)
	}
	failRelease(member.Grant)
	failRelease(claim.Grant)
	if members, err := c.Registry("/full/group").Members(ctx); err != nil || len(members) != 0 {
		t.Fatalf("got the members %v and %v", members, err)
	}
	if _, err := c.Queue("/full/queue").Take(ctx); err != nil {
		t.Fatal(err)
	}
}

// connectForTest connects to the server that TestMain has started.
func connectForTest(t *testing.T) (context.Context, *Client) {
	ctx, cancel := context.WithTimeout(context.Background(), 6*defaultSessionTimeout)
	t.Cleanup(cancel)
	c, err := Connect(ctx, Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return ctx, c
}
