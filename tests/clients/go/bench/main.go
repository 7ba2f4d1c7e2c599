// Bench compares the Go client's throughput with that of "tidelock bench", which uses the C client.
// Both use one connection to the same single server, and they run alternately.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os/exec"
	"sort"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
	"tidelock.invalid/tidelock.git/clients/go/tidelocktest"
)

const keys = 1024 // as in "tidelock bench"

var (
	depth   = flag.Int("depth", 64, "requests in flight")
	seconds = flag.Int("seconds", 1, "duration of each measurement")
	rounds  = flag.Int("rounds", 3, "pairs of measurements")
)

func main() {
	flag.Parse()
	if *depth < 1 || *seconds < 1 || *rounds < 1 {
		log.Fatal("-depth, -seconds and -rounds must be at least 1")
	}
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	server, err := tidelocktest.NewServer()
	if err != nil {
		return err
	}
	defer server.Close()
	ctx := context.Background()
	client, err := tidelock.Connect(ctx, tidelock.Options{Servers: server.Address})
	if err != nil {
		return err
	}
	defer client.Close()
	value := make([]byte, 100)
	var paths [keys]string
	for i := range paths {
		if paths[i], err = client.Create(ctx, "/go/k-"+strconv.Itoa(i), value, tidelock.Parents()); err != nil {
			return err
		}
	}
	set := func(i int64) error {
		_, err := client.Set(ctx, paths[i%keys], value)
		return err
	}
	get := func(i int64) error {
		_, err := client.Get(ctx, paths[i%keys])
		return err
	}
	getData := func(i int64) error {
		_, _, err := client.GetData(ctx, paths[i%keys])
		return err
	}
	lock := func(int64) error {
		lock, err := client.Lock(ctx, "/go/lock")
		if err != nil {
			return err
		}
		return lock.Release()
	}
	for _, w := range []workload{
		{"Set", "set", *depth, set},
		{"Get", "get", *depth, get},
		{"GetData", "get", *depth, getData},
		{"Lock", "lock", 1, lock},
	} {
		if err := compare(server.Address, w); err != nil {
			return err
		}
	}
	return nil
}

type workload struct {
	title     string
	name      string // in "tidelock bench"
	depth     int
	operation func(int64) error
}

func compare(address string, w workload) error {
	name, depth, operation := w.name, w.depth, w.operation
	if _, err := measureGo(depth, operation); err != nil { // grows the stacks and the buffers
		return err
	}
	var inC, inGo, ratios []float64
	for round := 0; round < *rounds; round++ {
		c, err := measureC(address, name, depth)
		if err != nil {
			return err
		}
		own, err := measureGo(depth, operation)
		if err != nil {
			return err
		}
		inC, inGo, ratios = append(inC, c), append(inGo, own), append(ratios, 100*own/c)
	}
	fmt.Printf("%-7s depth %3d: Go %6.0f/s, C %6.0f/s, %3.0f %% (medians; each pair: %.0f)\n",
		w.title, depth, median(inGo), median(inC), median(ratios), ratios)
	return nil
}

func median(values []float64) float64 {
	sort.Float64s(values)
	return values[len(values)/2]
}

func measureC(address, name string, depth int) (float64, error) {
	output, err := exec.Command("tidelock", "bench", "--servers", address, "--op", name, "--warmup", "0",
		"--depth", strconv.Itoa(depth), "--seconds", strconv.Itoa(*seconds), "-o", "json").Output()
	if err != nil {
		return 0, fmt.Errorf("tidelock bench: %w", err)
	}
	var result struct {
		PerSecond float64 `json:"ops_per_s"`
	}
	err = json.Unmarshal(output, &result)
	return result.PerSecond, err
}

func measureGo(depth int, operation func(int64) error) (float64, error) {
	var count atomic.Int64
	var stop atomic.Bool
	var workers sync.WaitGroup
	failures := make(chan error, depth)
	began := time.Now()
	for i := 0; i < depth; i++ {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for !stop.Load() {
				if err := operation(count.Add(1)); err != nil {
					failures <- err
					return
				}
			}
		}()
	}
	time.Sleep(time.Duration(*seconds) * time.Second)
	stop.Store(true)
	workers.Wait()
	close(failures)
	return float64(count.Load()) / time.Since(began).Seconds(), <-failures
}
