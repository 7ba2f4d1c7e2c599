package tidelock_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
	"tidelock.invalid/tidelock.git/clients/go/tidelocktest"
)

const testTimeout = 60 * time.Second

// shared serves the examples, and the tests that do not stop their server.
var shared *tidelocktest.Server

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == formerHolderMode {
		runFormerHolder(os.Args[2], os.Args[3])
		return
	}
	var err error
	if shared, err = tidelocktest.NewServer(); err != nil {
		log.Fatal(err)
	}
	defer shared.Close()
	os.Setenv("TIDELOCK_SERVERS", shared.Address)
	os.Unsetenv("TIDELOCK_ACCESS")
	os.Unsetenv("TIDELOCK_TLS")
	m.Run()
}

// begin returns a context, a client and a path that belongs to the test.
func begin(t *testing.T) (context.Context, *tidelock.Client, string) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	t.Cleanup(cancel)
	client := connect(t)
	return ctx, client, fmt.Sprintf("/%s-%d", t.Name(), client.CurrentSession().ID())
}

func connect(t *testing.T) *tidelock.Client {
	return shared.Connect(t, tidelock.Options{Session: testTimeout})
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

// expect checks that err matches want, which may be nil.
func expect(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if any(got) != any(want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(testTimeout / 2); !condition(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("timed out waiting until " + what)
		}
	}
}

func awaitState(t *testing.T, c *tidelock.Client, recipe, path, field string, want any) {
	t.Helper()
	eventually(t, fmt.Sprint(field, " is ", want), func() bool {
		state, _ := must(c.Query(context.Background(), recipe+".state", tidelock.Map{"path": path})).(tidelock.Map)
		return state[field] == want
	})
}

func background(task func() error) <-chan error {
	result := make(chan error, 1)
	go func() { result <- task() }()
	return result
}

// slowProxy returns a client whose responses are held back while the mutex is locked.
func slowProxy(t *testing.T) (*tidelock.Client, *sync.Mutex) {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	hold := &sync.Mutex{}
	go func() {
		near := must(listener.Accept())
		far := must(net.Dial("tcp", shared.Address))
		defer near.Close()
		go func() {
			io.Copy(far, near)
			far.Close()
		}()
		buffer := make([]byte, 64<<10)
		for count, err := far.Read(buffer); err == nil; count, err = far.Read(buffer) {
			hold.Lock()
			near.Write(buffer[:count])
			hold.Unlock()
		}
	}()
	options := tidelock.Options{Servers: listener.Addr().String(), Session: testTimeout}
	client := must(tidelock.Connect(context.Background(), options))
	t.Cleanup(client.Close)
	return client, hold
}
