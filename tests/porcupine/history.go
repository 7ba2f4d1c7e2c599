package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

const checkTimeout = 5 * time.Minute

// history records the operations of one round, separately for each register and lock.
type history struct {
	start time.Time

	mu         sync.Mutex
	operations map[string][]porcupine.Operation
	counts     map[string]int64
}

func newHistory() *history {
	return &history{start: time.Now(), operations: map[string][]porcupine.Operation{}, counts: map[string]int64{}}
}

func (h *history) now() int64 { return int64(time.Since(h.start)) }

// count adds to a statistic and returns its new value.
func (h *history) count(name string, more int64) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.counts[name] += more
	return h.counts[name]
}

// record adds an operation that was called at the given time and has just returned.
func (h *history) record(worker int, call int64, in request, out response) {
	operation := porcupine.Operation{ClientId: worker, Call: call, Return: h.now(), Input: in, Output: out}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.operations[in.path] = append(h.operations[in.path], operation)
	h.counts["operations"]++
	h.counts[string(in.kind)]++
	if out.outcome == unknown {
		h.counts["unknown "+string(in.kind)]++
	}
}

// openEnded lets each operation with an unknown outcome return after all others. Porcupine can then
// place it anywhere after its call, and placing it last means that it never took effect. Such an
// operation gets its own row in the visualization, because its worker has continued.
func openEnded(operations []porcupine.Operation, end int64) []porcupine.Operation {
	rows := map[int]int{}
	result := append([]porcupine.Operation{}, operations...)
	for i := range result {
		worker := result[i].ClientId
		if result[i].Output.(response).outcome == unknown {
			result[i].Return, worker = end, -1-i
		}
		if _, ok := rows[worker]; !ok {
			rows[worker] = len(rows)
		}
		result[i].ClientId = rows[worker]
	}
	return result
}

// check returns one message for each history that Porcupine did not accept, and writes its
// visualization into the directory.
func (h *history) check(directory string) (failures []string, err error) {
	for path, recorded := range h.operations {
		operations := openEnded(recorded, h.now())
		switch porcupine.CheckOperationsTimeout(model, operations, checkTimeout) {
		case porcupine.Unknown:
			failures = append(failures, fmt.Sprintf("%s was not decided within %v", path, checkTimeout))
		case porcupine.Illegal:
			file := filepath.Join(directory, strings.ReplaceAll(path[1:], "/", "-")+".html")
			if err := visualize(operations, file); err != nil {
				return nil, err
			}
			failures = append(failures, fmt.Sprintf("%s is not linearizable: open %s", path, file))
		}
	}
	return failures, nil
}

func visualize(operations []porcupine.Operation, file string) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
		return err
	}
	_, info := porcupine.CheckOperationsVerbose(model, operations, checkTimeout)
	return porcupine.VisualizePath(model, info, file)
}
