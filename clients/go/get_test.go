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

// rawResponse returns the bytes of a server's response.
func rawResponse(method string, args ...any) []byte {
	conn := must(net.Dial("tcp", shared.Address))
	defer conn.Close()
	var received bytes.Buffer
	in := bufio.NewReader(io.TeeReader(conn, &received))
	for _, request := range [][]any{{0, 1, "hello", []any{2}}, {0, 70000, method, args}} {
		received.Reset()
		must(conn.Write(tidelock.Pack(nil, request)))
		must(tidelock.Unpack(in))
	}
	return received.Bytes()
}

func TestTheDecoderForGetAgreesWithTheGeneralDecoder(t *testing.T) {
	ctx, client, path := begin(t)
	response := rawResponse("get", must(client.Create(ctx, path, make([]byte, 300), tidelock.Ephemeral())))
	if _, _, ok := tidelock.MatchGetResponse(response); !ok {
		t.Fatal("the server's response has changed, which makes Get slow: update matcher.go")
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

func TestTheDecoderForSetAgreesWithTheGeneralDecoder(t *testing.T) {
	ctx, client, path := begin(t)
	response := rawResponse("set", must(client.Create(ctx, path, "", tidelock.Ephemeral())), "new")
	if _, ok := tidelock.MatchSetResponse(response); !ok {
		t.Fatal("the server's response has changed, which makes Set slow: update matcher.go")
	}
	for at := range response {
		if _, ok := tidelock.MatchSetResponse(response[:at]); ok {
			t.Fatalf("the first %d bytes were accepted", at)
		}
		for _, value := range []byte{0, 0x7f, 0x80, 0xc0, 0xcc, 0xcd, 0xce, 0xcf, 0xd3, 0xff} {
			changed := append([]byte(nil), response...)
			changed[at] = value
			if stat, ok := tidelock.MatchSetResponse(changed); ok {
				want := must(tidelock.Unpack(bufio.NewReader(bytes.NewReader(changed)))).([]any)[3].(tidelock.Map)
				if !reflect.DeepEqual(stat, want["stat"]) {
					t.Fatalf("%x gives %v instead of %v", changed, stat, want["stat"])
				}
			}
		}
	}
	if version := must(client.Set(ctx, path, "newer")); version != 2 {
		t.Fatalf("Set returned version %d instead of 2", version)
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
