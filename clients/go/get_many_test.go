package tidelock_test

import (
	"context"
	"reflect"
	"testing"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

func TestGetManyReturnsAnEntryForEachPathInOrder(t *testing.T) {
	ctx, client, path := begin(t)
	known := map[string]tidelock.Entry{path + "/missing": {}}
	for name, size := range map[string]int{"/empty": 0, "/small": 3, "/large": 70000} {
		must(client.Create(ctx, path+name, make([]byte, size), tidelock.Parents()))
		node := must(client.Get(ctx, path+name))
		known[path+name] = tidelock.Entry{Exists: true, Data: node.Data, Version: node.Version, Token: node.Token}
	}
	paths := []string{path + "/large"}
	for len(paths) < 600 {
		paths = append(paths, path+"/small", path+"/missing", path+"/empty")
	}
	entries := must(client.GetMany(ctx, paths))
	equal(t, len(entries), len(paths))
	for i, entry := range entries {
		if !reflect.DeepEqual(entry, known[paths[i]]) {
			t.Fatalf("entry %d for %s is %v", i, paths[i], entry)
		}
	}
	equal(t, len(must(client.GetMany(ctx, nil))), 0)
	equal(t, tidelock.Name(errorOf(client.GetMany(ctx, []string{path, "no/slash", path}))), "bad_path")
	client.Close()
	expect(t, errorOf(client.GetMany(ctx, paths)), tidelock.ErrClosed)
}

func TestGetManyEndsWithItsContext(t *testing.T) {
	ctx, _, path := begin(t)
	client, hold := slowProxy(t)
	brief, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
	defer cancel()
	hold.Lock()
	_, err := client.GetMany(brief, []string{"/", "/", "/"})
	hold.Unlock()
	expect(t, err, context.DeadlineExceeded)
	entries := must(client.GetMany(ctx, []string{path, "/"}))
	equal(t, [2]bool{entries[0].Exists, entries[1].Exists}, [2]bool{false, true})
}
