package tidelock_test

import (
	"testing"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

func TestClosingTheClientFreesItsMirrors(t *testing.T) {
	ctx, client, path := begin(t)
	must(client.Create(ctx, path, "data"))
	mirror := must(client.Mirror(path, tidelock.MirrorOptions{MaxStaleness: time.Hour}))
	eventually(t, "the mirror serves reads", func() bool {
		return must(mirror.Exists(ctx, path)) && mirror.Stats().LocalReads > 0
	})
	client.Close()
	equal(t, mirror.Stats().Bytes, 0)
	expect(t, errorOf(mirror.Get(ctx, path)), tidelock.ErrClosed)
}
