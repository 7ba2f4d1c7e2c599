package tidelock_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand"
	"net"
	"reflect"
	"testing"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

// rawGet returns a server's response to get.
func rawGet(path string) []byte {
	conn := must(net.Dial("tcp", shared.Address))
	defer conn.Close()
	var received bytes.Buffer
	in := bufio.NewReader(io.TeeReader(conn, &received))
	for _, request := range [][]any{{0, 1, "hello", []any{2}}, {0, 70000, "get", []any{path}}} {
		received.Reset()
		must(conn.Write(tidelock.Pack(nil, request)))
		must(tidelock.Unpack(in))
	}
	return received.Bytes()
}

func TestTheDecoderForGetAgreesWithTheGeneralDecoder(t *testing.T) {
	ctx, client, path := begin(t)
	response := rawGet(must(client.Create(ctx, path, make([]byte, 300), tidelock.Ephemeral())))
	if _, _, ok := tidelock.MatchGetResponse(response); !ok {
		t.Fatal("the server's response has changed, which makes Get slow: update get.go")
	}
	for size := range response {
		if _, _, ok := tidelock.MatchGetResponse(response[:size]); ok {
			t.Fatalf("the first %d bytes were accepted", size)
		}
	}
	seed := time.Now().UnixNano()
	t.Log("seed", seed)
	random := rand.New(rand.NewSource(seed))
	for i := 0; i < 2000; i++ {
		changed := append([]byte(nil), response...)
		changed[random.Intn(len(changed))] = byte(random.Intn(256))
		data, stat, ok := tidelock.MatchGetResponse(changed)
		if !ok {
			continue
		}
		want := must(tidelock.Unpack(bufio.NewReader(bytes.NewReader(changed)))).([]any)[3].(tidelock.Map)
		if !reflect.DeepEqual(data, want["data"]) || !reflect.DeepEqual(stat, want["stat"]) {
			t.Fatalf("%x gives %v instead of %v", changed, stat, want["stat"])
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
