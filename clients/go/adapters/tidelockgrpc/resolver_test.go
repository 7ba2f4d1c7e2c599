package tidelockgrpc

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
	"tidelock.invalid/tidelock.git/clients/go/tidelocktest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// caller returns a function that makes a call, and returns the backend's address or the error.
func caller(t *testing.T, client *tidelock.Client, target string) func() string {
	conn := must(grpc.NewClient(target, grpc.WithResolvers(NewBuilder(client)),
		grpc.WithTransportCredentials(insecure.NewCredentials())))
	t.Cleanup(func() { conn.Close() })
	return func() string {
		var backend peer.Peer
		if _, err := healthpb.NewHealthClient(conn).Check(t.Context(), nil, grpc.Peer(&backend)); err != nil {
			return err.Error()
		}
		return backend.Addr.String()
	}
}

func expect(t *testing.T, call func() string, want string) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !strings.Contains(call(), want); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("got %s, want %s", call(), want)
		}
	}
}

func serve(t *testing.T) string {
	listener, server := must(net.Listen("tcp", "127.0.0.1:0")), grpc.NewServer()
	healthpb.RegisterHealthServer(server, health.NewServer())
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}

func TestCallsGoToTheMembersThatAreUp(t *testing.T) {
	ctx, server := context.Background(), tidelocktest.Start(t)
	client := server.Connect(t, tidelock.Options{Prefix: "/team", Session: time.Minute})
	call, web, first, second := caller(t, client, "tidelock:///web"), client.Registry("/web"), serve(t), serve(t)
	expect(t, call, "Unavailable")
	member := must(web.Join(ctx, "first", first))
	expect(t, call, first)
	if found, _ := Member(stateOf(must(web.Members(ctx))).Endpoints[0]); found.Token != member.Token {
		t.Fatalf("got the member %v", found)
	}
	must(web.Join(ctx, "second", second))
	member.SetState(ctx, tidelock.StateDraining)
	expect(t, call, second)
	expect(t, caller(t, client, "tidelock://web"), "three slashes")
	expect(t, caller(t, client, "tidelock:///web//x"), "bad_path")
	server.Stop()
	expect(t, call, second)
}
