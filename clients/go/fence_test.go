package tidelock_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
	"tidelock.invalid/tidelock.git/clients/go/tidelocktest"
)

const formerHolderMode = "former-holder"

// runFormerHolder is a process that holds two locks. After a line of input, it writes from every kind of place.
func runFormerHolder(path, cause string) {
	ctx := context.Background()
	c := must(tidelock.Connect(ctx, tidelock.Options{Session: testTimeout}))
	second := must(tidelock.Connect(ctx, tidelock.Options{Session: testTimeout}))
	with := []tidelock.Option{tidelock.Delay(0)}
	if cause == "time-limit" {
		with = append(with, tidelock.MaxHold(3*time.Second))
	}
	kept := must(c.Lock(ctx, path+"/kept"))
	_ = c.Mutex(path+"/lock").Do(ctx, func(task context.Context, lock *tidelock.Grant) error {
		var ready, writers sync.WaitGroup
		start := make(chan struct{})
		write := func(ctx context.Context, c *tidelock.Client, place string) {
			defer writers.Done()
			ready.Done()
			<-start
			_, _ = c.Create(ctx, path+"/written/"+place, nil)
		}
		ready.Add(7)
		writers.Add(7)
		go write(valuesOf{task}, c, "task")
		go write(ctx, c, "pool")
		go write(ctx, lock.Guarded(), "view")
		go write(valuesOf{task}, second, "second-client")
		go write(valuesOf{kept.Context()}, c, "other-lock")
		time.AfterFunc(0, func() { write(ctx, c, "timer") })
		go c.Election(path+"/observed").Observe(ctx, func(*tidelock.Leader) error {
			write(ctx, c, "listener")
			return nil
		})
		ready.Wait()
		fmt.Println(c.CurrentSession().ID())
		if line, _ := bufio.NewReader(os.Stdin).ReadString('\n'); line == "notified\n" {
			<-task.Done()
		}
		close(start)
		writers.Wait()
		fmt.Println("finished")
		return nil
	}, with...)
}

func TestNoWriteOfAFormerHolderLands(t *testing.T) {
	evict := "return { now = function(tx, args) return tx:revoke(args.path) end }"
	must(connect(t).PutRecipes(context.Background(), fstest.MapFS{"evict.lua": {Data: []byte(evict)}}))
	t.Parallel()
	for _, cause := range []string{"expiry", "time-limit", "deletion", "revocation"} {
		for _, moment := range []string{"notified", "paused"} {
			cause, moment := cause, moment
			t.Run(cause+"-"+moment, func(t *testing.T) { checkFormerHolder(t, cause, moment) })
		}
	}
}

func checkFormerHolder(t *testing.T, cause, moment string) {
	ctx, c, path := begin(t)
	must(c.Create(ctx, path+"/written", nil, tidelock.Parents()))
	holder := exec.CommandContext(ctx, os.Args[0], formerHolderMode, path, cause)
	holder.Stderr = os.Stderr
	in, out := must(holder.StdinPipe()), must(holder.StdoutPipe())
	expect(t, holder.Start(), nil)
	signal := func(name string) {
		if moment == "paused" {
			expect(t, exec.Command("sh", "-c", fmt.Sprint("kill -", name, " ", holder.Process.Pid)).Run(), nil)
		}
	}
	var session int64
	must(fmt.Fscanln(out, &session))
	signal("STOP")
	want := "other-lock"
	switch cause {
	case "expiry":
		must(c.Read(ctx, "session.end", session))
		want = ""
	case "deletion":
		expect(t, c.Delete(ctx, path+"/lock/holder"), nil)
	case "revocation":
		must(c.Call(ctx, "evict.now", tidelock.Map{"path": path + "/lock/holder"}))
	}
	must(c.Lock(ctx, path+"/lock"))
	must(fmt.Fprintln(in, moment))
	signal("CONT")
	equal(t, must(bufio.NewReader(out).ReadString('\n')), "finished\n")
	expect(t, holder.Wait(), nil)
	equal(t, strings.Join(must(c.Children(ctx, path+"/written")), " "), want)
}

func TestTheLeaderFencesAClientThatHasNotBeenNotified(t *testing.T) {
	ctx, other, path := begin(t)
	c, responses := slowProxy(t)
	lock := must(c.Lock(ctx, path+"-lock"))
	responses.Lock()
	expect(t, other.Delete(ctx, lock.Path), nil)
	expect(t, errorOf(other.Create(lock.Context(), path, nil)), tidelock.ErrGuardFailed)
	late := background(func() error { return errorOf(c.Create(ctx, path, nil)) })
	eventually(t, "a later write is applied", func() bool {
		brief, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
		defer cancel()
		_, _ = c.Create(brief, path+"-later", nil, tidelock.Unguarded())
		return errorOf(other.Get(ctx, path+"-later")) == nil
	})
	responses.Unlock()
	expectText(t, <-late, tidelock.ErrGuardFailed, lock.Path)
}

func TestALoopDoesNotAcknowledgeALostEphemeralNode(t *testing.T) {
	ctx, c, path := begin(t)
	create := func(name string) []any { return []any{"create", path + name, "", tidelock.Map{"ephemeral": true}} }
	must(c.Create(ctx, path, nil))
	must(c.Write(ctx, "multi", []any{[]any{create("/deleted"), create("/owner")}}))
	must(c.Write(ctx, "multi", []any{[][]any{{"delete", path + "/deleted"}}}))
	shared.ExpireSession(t, c)
	expect(t, c.WhileLeading(ctx, path+"/leader", "", func(term context.Context, _ *tidelock.Grant) error {
		return errorOf(c.Set(term, path, "leading"))
	}), nil)
	expectText(t, errorOf(c.Set(ctx, path, "former")), tidelock.ErrSessionExpired, path+"/owner")
	must(c.OpenSession(ctx))
	must(c.Set(ctx, path, "acknowledged"))
}

func TestAViewSharesItsClient(t *testing.T) {
	ctx, c, path := begin(t)
	lock := must(c.Lock(ctx, path))
	view := lock.Guarded()
	view.Close()
	inner := must(view.Lock(ctx, path+"-inner"))
	must(commit(ctx, view, lock, "create", path+"-data", ""))
	expect(t, errorOf(view.Counter(path+"-n").Add(ctx, 1)), tidelock.ErrGuardFailed)
	must(inner.Guarded().Counter(path+"-n").Add(ctx, 1))
}

func TestAClientCanStartDuringAnOutage(t *testing.T) {
	ctx, _, path := begin(t)
	server := tidelocktest.Start(t)
	server.Stop()
	brief, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	c := must(tidelock.ConnectEventually(brief, tidelock.Options{Servers: server.Address, Session: testTimeout}))
	defer c.Close()
	equal(t, c.Status().State, "connecting")
	locked := background(func() error { return errorOf(c.Lock(ctx, path)) })
	server.Restart(t)
	expect(t, <-locked, nil)
	expect(t, errorOf(tidelock.ConnectEventually(brief, tidelock.Options{Servers: server.Address, Prefix: "relative"})), tidelock.ErrConfig)
}
