package tidelock_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

// beginPrefixed returns a client without a prefix, one with a prefix, and the prefix.
func beginPrefixed(t *testing.T) (context.Context, *tidelock.Client, *tidelock.Client, string) {
	ctx, outside, prefix := begin(t)
	must(outside.Create(ctx, prefix, "root"))
	return ctx, outside, shared.Connect(t, tidelock.Options{Session: testTimeout, Prefix: prefix}), prefix
}

func TestAPrefixAppliesToNodes(t *testing.T) {
	ctx, outside, c, prefix := beginPrefixed(t)
	equal(t, must(c.Create(ctx, "/a", "1")), "/a")
	must(c.Set(ctx, "/a", "2"))
	equal(t, string(must(outside.Get(ctx, prefix+"/a")).Data), "2")
	equal(t, string(must(c.GetMany(ctx, []string{"/"}))[0].Data), "root")
	numbered := must(c.Create(ctx, "/", "", tidelock.Sequential()))
	must(outside.Get(ctx, prefix+numbered))
	expect(t, c.Delete(ctx, numbered), nil)
	for _, path := range []string{"a", "", "/..", "/../a"} {
		expect(t, errorOf(c.Create(ctx, path, "")), tidelock.ErrBadPath)
	}
	operations := [][]any{{"copy", []byte("/a"), "/b"}, {"create", "/c", ""}}
	results := must(c.Write(ctx, "multi", []any{operations}))["results"].([]any)
	equal(t, results[1].(tidelock.Map)["path"], "/c")
	equal(t, operations[1][1], "/c")
	equal(t, fmt.Sprint(must(c.Children(ctx, "/"))), "[a b c]")
	nodes := must(c.Read(ctx, "tree", "/", tidelock.Map{"after": "/b"}))["nodes"].([]any)
	equal(t, nodes[0].(tidelock.Map)["path"], "/c")
	must(c.Write(ctx, "delete_tree", []any{"/"}))
	expect(t, errorOf(outside.Get(ctx, prefix)), tidelock.ErrNoNode)
}

func TestAPrefixAppliesToGrantsAndGuards(t *testing.T) {
	ctx, outside, c, prefix := beginPrefixed(t)
	lock := must(c.MultiMutex("/x", "/y").Lock(ctx, tidelock.MaxHold(time.Hour)))
	equal(t, strings.HasPrefix(lock.Path, "/x/"), true)
	equal(t, must(outside.Mutex(prefix+"/y").Holder(ctx)).Token, lock.Token)
	copied := &tidelock.Grant{Path: lock.Path, Token: lock.Token}
	must(c.Counter("/n").Add(ctx, 1, lock.Guard(), copied.Guard()))
	must(c.Counter("/n").Add(ctx, 0, tidelock.With("guard", [][]any{{prefix + lock.Path, lock.Token}})))
	must(outside.Counter(prefix+"/n").Add(ctx, 1, lock.Guard()))
	equal(t, must(c.Query(ctx, "counter.get", tidelock.Map{"path": c.FullPath("/n")})).(tidelock.Map)["value"], any(int64(2)))
	expect(t, c.Delete(ctx, lock.Path), nil)
	eventually(t, "the lock has ended", func() bool { return !lock.Held() })
	expect(t, lock.Release(), nil)

	rw := c.RWMutex("/rw")
	read := must(rw.Downgrade(ctx, must(rw.Upgrade(ctx, must(rw.RLock(ctx))))))
	expect(t, read.Do(ctx, func(context.Context, *tidelock.Grant) error { return nil }), nil)
	must(outside.Queue(prefix+"/q").Add(ctx, []byte("item")))
	claim := must(c.Queue("/q").Claim(ctx, tidelock.Lease(time.Minute)))
	expect(t, claim.Extend(ctx), nil)
	must(claim.Retry(ctx, "again"))
	expect(t, must(c.Registry("/r").Join(ctx, "m", "", tidelock.HealthTimeout(time.Minute))).Heartbeat(ctx), nil)
	must(c.Semaphore("/s", 1).Acquire(ctx, 1))
	must(c.Lead(ctx, "/e", ""))
	must(c.Config("/v").Put(ctx, nil))
	children := fmt.Sprint(must(outside.Children(ctx, prefix)))
	equal(t, strings.HasPrefix(children, "[e n q r") && strings.Contains(children, " s v"), true)
}

func TestAPrefixAppliesToWatchesAndMirrorsButNotToStoredRecipes(t *testing.T) {
	ctx, outside, c, prefix := beginPrefixed(t)
	watch := c.Watch("/", true)
	equal(t, must(watch.Next(ctx)).Path, "/")
	equal(t, must(watch.Next(ctx)).Kind, tidelock.EventReady)
	must(outside.Create(ctx, prefix+"/a", "1"))
	equal(t, must(watch.Next(ctx)).Path, "/a")

	mirror := must(c.Mirror("/a", tidelock.MirrorOptions{MaxStaleness: time.Minute}))
	eventually(t, "the mirror serves reads", func() bool {
		equal(t, string(must(mirror.Get(ctx, "/a")).Data), "1")
		return mirror.Stats().LocalReads > 0
	})
	equal(t, c.Status().Loops[0].Path, "/a")

	recipes := fstest.MapFS{"prefixed.lua": {Data: []byte("return {one = function() return 1 end}")}}
	equal(t, len(must(c.PutRecipes(ctx, recipes))), 1)
	equal(t, len(must(c.PutRecipes(ctx, recipes))), 0)
	must(outside.Get(ctx, "/tidelock/recipes/prefixed"))
}

func TestAnInvalidPrefixIsRejected(t *testing.T) {
	for _, prefix := range []string{"/", "a", "/a/", "/a/..", "//a"} {
		expect(t, errorOf(tidelock.Connect(context.Background(), tidelock.Options{Prefix: prefix})), tidelock.ErrConfig)
	}
}
