// Load is the Go load program of ../../bench.py, which describes its input and output.
package main

import (
	"context"
	"fmt"
	"log"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

const (
	depth = 64
	keys  = 1024 // "tidelock bench" creates them
)

// workload has workers goroutines, and each call of operation completes size requests.
type workload struct {
	workers, size int
	operation     func(first int) error
}

func workloads(ctx context.Context, client *tidelock.Client, with ...tidelock.Option) map[string]workload {
	value := make([]byte, 100)
	var paths [keys]string
	for i := range paths {
		paths[i] = "/bench/k-" + strconv.Itoa(i)
	}
	return map[string]workload{
		"set": {depth, 1, func(i int) error {
			_, err := client.Set(ctx, paths[i], value, with...)
			return err
		}},
		"get": {depth, 1, func(i int) error {
			_, err := client.Get(ctx, paths[i])
			return err
		}},
		"get_many": {2, depth / 2, func(i int) error {
			_, err := client.GetMany(ctx, paths[i:i+depth/2])
			return err
		}},
		"connect": {1, 1, func(int) error {
			fresh, err := tidelock.Connect(ctx, tidelock.Options{})
			if err != nil {
				return err
			}
			defer fresh.Close()
			return fresh.Mutex("/bench/connect").Do(ctx, func(context.Context, *tidelock.Grant) error { return nil })
		}},
		"get_data": {depth, 1, func(i int) error {
			_, _, err := client.GetData(ctx, paths[i])
			return err
		}},
	}
}

func (w workload) run(duration time.Duration) int64 {
	var total atomic.Int64
	var stop atomic.Bool
	var workers sync.WaitGroup
	for i := 0; i < w.workers; i++ {
		workers.Add(1)
		go func(first int) {
			defer workers.Done()
			count := 0
			for ; !stop.Load(); count += w.size {
				if err := w.operation((first + count) % keys); err != nil {
					log.Fatal(err)
				}
			}
			total.Add(int64(count))
		}(i * keys / w.workers)
	}
	time.Sleep(duration)
	stop.Store(true)
	workers.Wait()
	return total.Load()
}

// guarded runs the workload "set" under a lock, which guards it through an option or through the context.
func guarded(ctx context.Context, client *tidelock.Client, explicit bool, duration time.Duration) (count int64) {
	err := client.Mutex("/bench/guard").Do(ctx, func(inside context.Context, lock *tidelock.Grant) error {
		if explicit {
			count = workloads(ctx, client, lock.Guard())["set"].run(duration)
		} else {
			count = workloads(inside, client)["set"].run(duration)
		}
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
	return count
}

func main() {
	ctx := context.Background()
	client, err := tidelock.Connect(ctx, tidelock.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	known := workloads(ctx, client)
	for {
		var api string
		var seconds float64
		if _, err := fmt.Scanln(&api, &seconds); err != nil {
			return
		}
		var count int64
		began, duration := time.Now(), time.Duration(seconds*float64(time.Second))
		if api == "set_explicit" || api == "set_implicit" {
			count = guarded(ctx, client, api == "set_explicit", duration)
		} else {
			count = known[api].run(duration)
		}
		fmt.Println(count, time.Since(began).Seconds())
	}
}
