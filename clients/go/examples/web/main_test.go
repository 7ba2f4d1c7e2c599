package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
	"tidelock.invalid/tidelock.git/clients/go/tidelockhttp"
	"tidelock.invalid/tidelock.git/clients/go/tidelocktest"
)

var options = tidelock.Options{Session: time.Minute}

func serve(t *testing.T, handler http.Handler) string {
	web := httptest.NewServer(handler)
	t.Cleanup(web.Close)
	return web.URL
}

// post returns the status and the body, or "failed".
func post(ctx context.Context, url string) string {
	request, _ := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "failed"
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return "failed"
	}
	return response.Status[:4] + strings.TrimSpace(string(body))
}

func expect(t *testing.T, got, want string) {
	t.Helper()
	if !strings.HasPrefix(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func awaitLock(t *testing.T, client *tidelock.Client, path string, held bool, waiting int64) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(5 * time.Millisecond) {
		result, _ := client.Query(context.Background(), "lock.state", tidelock.Map{"path": path})
		state, _ := result.(tidelock.Map)
		count, _ := state["waiting"].(int64)
		if (state["held"] == true) == held && count == waiting {
			return
		} else if time.Now().After(deadline) {
			t.Fatalf("the lock's state is %v", state)
		}
	}
}

func TestConcurrentDepositsAddUpAndADisconnectedOneLeavesTheQueue(t *testing.T) {
	ctx, server := context.Background(), tidelocktest.Start(t)
	client := server.Connect(t, options)
	urls := []string{serve(t, routes(client)), serve(t, routes(server.Connect(t, options)))}
	var requests sync.WaitGroup
	for i := 0; i < 20; i++ {
		requests.Add(1)
		go func(url string) {
			defer requests.Done()
			post(ctx, url+"/deposit?account=ann")
		}(urls[i%2])
	}
	requests.Wait()

	lock, err := client.Lock(ctx, "/locks/ann")
	if err != nil {
		t.Fatal(err)
	}
	impatient, disconnect := context.WithCancel(ctx)
	go post(impatient, urls[1]+"/deposit?account=ann")
	awaitLock(t, client, "/locks/ann", true, 1)
	disconnect()
	awaitLock(t, client, "/locks/ann", true, 0)
	lock.Release()
	expect(t, post(ctx, urls[0]+"/deposit?account=ann"), "200 21")
	expect(t, post(ctx, urls[0]+"/deposit?account=.."), "400")
}

func TestARequestHoldsItsLockUntilTheHandlerReturnsAndReportsALoss(t *testing.T) {
	ctx, server := context.Background(), tidelocktest.Start(t)
	client, other := server.Connect(t, options), server.Connect(t, options)
	entered, cancelled, finish := make(chan bool), make(chan bool), make(chan bool)
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/streamed" {
			w.(http.Flusher).Flush()
		}
		entered <- true
		<-r.Context().Done()
		cancelled <- true
		<-finish
	})
	url := serve(t, tidelockhttp.Lock(client, func(r *http.Request) string { return r.URL.Path }, handler, tidelock.Wait(0)))

	impatient, disconnect := context.WithCancel(ctx)
	go post(impatient, url+"/left")
	<-entered
	disconnect()
	<-cancelled
	expect(t, post(ctx, url+"/left"), "503 the lock is not available: timeout")
	finish <- true
	awaitLock(t, other, "/left", false, 0)

	for path, want := range map[string]string{"/silent": "503 the lock is not available: lock_lost", "/streamed": "failed"} {
		go func(path string) {
			<-entered
			other.Delete(ctx, path+"/holder")
			finish <- <-cancelled
		}(path)
		expect(t, post(ctx, url+path), want)
	}
}
