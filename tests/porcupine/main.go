// This program runs one round for check.py. It prints "ready", uses registers, mirrors and a lock
// until its standard input is closed, checks the history with Porcupine, and prints a JSON report.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

const (
	clientCount    = 4
	sessionTimeout = 2 * time.Second // shorter than some faults, so that holders lose their locks
	healthyTimeout = 2 * time.Minute // for steps that run without faults
)

type round struct {
	*history
	plain, mirrored string // the parents of the registers
	pause           time.Duration
	seed            int64
	clients         []*tidelock.Client
	mirrors         []*tidelock.Mirror
}

// retry repeats a step that must succeed, because no fault is active.
func retry(what string, step func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), healthyTimeout)
	defer cancel()
	for err := step(ctx); err != nil; err = step(ctx) {
		if ctx.Err() != nil {
			log.Fatalf("cannot %s: %v", what, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (r *round) connect(servers []string) {
	for i := 0; i < clientCount; i++ {
		servers = append(servers[1:], servers[0])
		retry("connect", func(ctx context.Context) error {
			client, err := tidelock.Connect(ctx, tidelock.Options{
				Servers: strings.Join(servers, ","), Session: sessionTimeout, ReopenSession: true,
				IgnoreDistance: true, IgnoreEnvironment: true,
			})
			if err == nil {
				r.clients = append(r.clients, client)
			}
			return err
		})
	}
}

func (r *round) createRegisters(root string) {
	var creates []any
	for i := 0; i < registers; i++ {
		creates = append(creates, []any{"create", fmt.Sprintf("%s/%d", root, i), nil, tidelock.Map{"parents": true}})
	}
	retry("create the registers", func(ctx context.Context) error {
		_, err := r.clients[0].Write(ctx, "multi", []any{creates})
		if errors.Is(err, tidelock.ErrNodeExists) {
			return nil
		}
		return err
	})
}

func (r *round) openMirrors(options tidelock.MirrorOptions) {
	for _, client := range r.clients {
		mirror, err := client.Mirror(r.mirrored, options)
		if err != nil {
			log.Fatal(err)
		}
		r.mirrors = append(r.mirrors, mirror)
	}
}

func (r *round) newWorker(id int) *worker {
	return &worker{round: r, id: id, client: r.clients[id%clientCount], random: rand.New(rand.NewSource(r.seed + int64(id)))}
}

func (r *round) work(untilClosed io.Reader) {
	var stop atomic.Bool
	var workers sync.WaitGroup
	tasks := []func(*worker){(*worker).useRegister, (*worker).useMirror, (*worker).changeMirrored, (*worker).useLock}
	for id := 0; id < len(tasks)*clientCount; id++ {
		workers.Add(1)
		go func(w *worker) {
			defer workers.Done()
			for !stop.Load() {
				tasks[w.id/clientCount](w)
			}
		}(r.newWorker(id))
	}
	fmt.Println("ready")
	_, _ = io.Copy(io.Discard, untilClosed) // an error also ends the round
	stop.Store(true)
	workers.Wait()
}

// readAll reveals a lost write that no worker has noticed.
func (r *round) readAll() {
	w := r.newWorker(0)
	for path := range r.operations {
		if !strings.HasSuffix(path, "/lock") {
			retry("read "+path, func(context.Context) error {
				if _, ok := w.read(path); !ok {
					return errors.New("no response")
				}
				return nil
			})
		}
	}
}

func main() {
	servers := flag.String("servers", "", "the client addresses, separated by commas")
	name := flag.String("round", "1", "a name that no earlier round has used")
	seed := flag.Int64("seed", 1, "the seed of the workers' choices")
	pause := flag.Duration("pause", 20*time.Millisecond, "the mean pause between a worker's operations")
	bounded := flag.Bool("bounded", false, "use mirrors with bounded staleness, which are not linearizable")
	output := flag.String("output", ".", "the directory for visualizations")
	flag.Parse()

	r := &round{history: newHistory(), plain: "/plain/" + *name, mirrored: "/mirrored/" + *name, pause: *pause, seed: *seed}
	r.connect(strings.Split(*servers, ","))
	r.createRegisters(r.plain)
	r.createRegisters(r.mirrored)
	if *bounded {
		r.openMirrors(tidelock.MirrorOptions{MaxStaleness: 5 * time.Second})
	} else {
		r.openMirrors(tidelock.MirrorOptions{Linearizable: true})
	}
	r.work(os.Stdin)
	r.readAll()
	for i, client := range r.clients {
		r.count("mirror read from memory", r.mirrors[i].Stats().LocalReads)
		client.Close()
	}
	failures, err := r.check(*output)
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(map[string]any{"counts": r.counts, "failures": failures})
	}
	if err != nil {
		log.Fatal(err)
	}
}
