package tidelock_test

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"testing"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

func TestAPackedStatEqualsTheMapInAMulti(t *testing.T) {
	ctx, client, root := begin(t)
	for name, kind := range map[string]tidelock.Option{
		"ephemeral": tidelock.Ephemeral(), "container": tidelock.With("container", true), "ttl": tidelock.TTL(time.Hour),
	} {
		path := must(client.Create(ctx, root+"/"+name, "", kind, tidelock.Parents()))
		if name != "ephemeral" {
			for _, child := range []string{"/a", "/b", "/c"} {
				must(client.Create(ctx, path+child, ""))
			}
			expect(t, client.Delete(ctx, path+"/a"), nil)
		}
		written := must(client.Write(ctx, "set", []any{path, "seven b"}))["stat"]
		multi := must(client.Write(ctx, "multi", []any{[]any{[]any{"stat", path}}}))
		want := multi["results"].([]any)[0].(tidelock.Map)["stat"]
		for _, got := range []any{written, must(client.Get(ctx, path)).Stat, must(client.Read(ctx, "get", path))["stat"]} {
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("the stat of %s is %v instead of %v", path, got, want)
			}
		}
	}
}

func TestConcurrentGetsReceiveTheirOwnNodesDespiteCancellations(t *testing.T) {
	ctx, client, path := begin(t)
	var results []<-chan error
	for i, size := range []int{0, 1, 255, 256, 5000, 70000} {
		data := bytes.Repeat([]byte{byte(i)}, size)
		node := must(client.Create(ctx, fmt.Sprint(path, "/", i), "", tidelock.Parents()))
		must(client.Set(ctx, node, data))
		stat := must(client.Read(ctx, "stat", node))["stat"].(tidelock.Map)
		want := tidelock.Node{Data: data, Version: 1, Token: stat["czxid"].(int64), Stat: stat}
		results = append(results, background(func() error { return getRepeatedly(ctx, client, node, want) }))
	}
	for _, result := range results {
		expect(t, <-result, nil)
	}
	_, _, err := client.GetData(ctx, path+"/missing")
	expect(t, err, tidelock.ErrNoNode)
}

func getRepeatedly(ctx context.Context, client *tidelock.Client, path string, want tidelock.Node) error {
	for i := 0; i < 50; i++ {
		brief, cancel := context.WithTimeout(ctx, time.Duration(i)*20*time.Microsecond)
		client.Get(brief, "/")
		cancel()
		if got, err := client.Get(ctx, path); err != nil || !reflect.DeepEqual(got, want) {
			return fmt.Errorf("Get returned %v and %v for %s", got.Stat, err, path)
		}
		if data, version, err := client.GetData(ctx, path); err != nil || version != 1 || !bytes.Equal(data, want.Data) {
			return fmt.Errorf("GetData returned version %d and %v for %s", version, err, path)
		}
	}
	return nil
}
