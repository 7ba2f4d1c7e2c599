// Sections is the Go worker. ../workers.py describes its input and output.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

// A client runs one critical section.
type client func() (entered, left, version int64)

var (
	ctx      = context.Background()
	value    = make([]byte, 100)
	began    = time.Now()
	variants = map[string]func(address, lock, node string) client{
		"tidelock": threeCalls, "combined": combined, "zookeeper": zookeeper, "etcd": etcd,
	}
)

func now() int64 { return int64(time.Since(began)) }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func threeCalls(address, lock, node string) client {
	c := must(tidelock.Connect(ctx, tidelock.Options{Servers: address}))
	mutex := c.Mutex(lock)
	return func() (entered, left, version int64) {
		grant := must(mutex.Lock(ctx))
		entered = now()
		version = must(c.Set(ctx, node, value, grant.Guard()))
		left = now()
		check(grant.Release())
		return
	}
}

func combined(address, lock, node string) client {
	c := must(tidelock.Connect(ctx, tidelock.Options{Servers: address}))
	mutex := c.Mutex(lock)
	return func() (entered, left, version int64) {
		grant := must(mutex.Lock(ctx))
		entered = now()
		response := must(c.Write(ctx, "multi", []any{[][]any{{"set", node, value}}}, tidelock.Releasing(grant)))
		result := response["results"].([]any)[0].(tidelock.Map)
		return entered, entered, result["stat"].(tidelock.Map)["version"].(int64)
	}
}

func zookeeper(address, lock, node string) client {
	c, _, err := zk.Connect([]string{address}, 10*time.Second, zk.WithLogInfo(false))
	check(err)
	mutex := zk.NewLock(c, lock, zk.WorldACL(zk.PermAll))
	return func() (entered, left, version int64) {
		check(mutex.Lock())
		entered = now()
		version = int64(must(c.Set(node, value, -1)).Version)
		left = now()
		check(mutex.Unlock())
		return
	}
}

func etcd(address, lock, node string) client {
	c := must(clientv3.New(clientv3.Config{Endpoints: []string{address}}))
	mutex := concurrency.NewMutex(must(concurrency.NewSession(c)), lock)
	put := clientv3.OpPut(node, string(value))
	return func() (entered, left, version int64) {
		check(mutex.Lock(ctx))
		entered = now()
		response := must(c.Txn(ctx).If(mutex.IsOwner()).Then(put).Commit())
		if !response.Succeeded {
			log.Fatal("the lock was lost")
		}
		left = now()
		check(mutex.Unlock(ctx))
		return entered, left, response.Header.Revision
	}
}

func repeat(section client, duration time.Duration) (line []byte) {
	for end := now() + int64(duration); now() < end; {
		entered, left, version := section()
		line = fmt.Appendf(line, "%d %d %d ", entered, left, version)
	}
	return line
}

func main() {
	clients := map[string]client{}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words := strings.Fields(input.Text())
		duration, names := must(time.ParseDuration(words[2]+"s")), words[3:]
		lines := make([][]byte, len(names))
		var running sync.WaitGroup
		for i, name := range names {
			key := fmt.Sprintln(words[0], i, name)
			if clients[key] == nil {
				clients[key] = variants[words[0]](words[1], "/locks/"+name, "/"+name)
			}
			section := clients[key]
			running.Go(func() { lines[i] = repeat(section, duration) })
		}
		running.Wait()
		for _, line := range lines {
			fmt.Printf("%s\n", line)
		}
	}
}
