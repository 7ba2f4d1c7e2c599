package main

import (
	"testing"

	"github.com/anishathalye/porcupine"
)

func op(call, end int64, in request, out response) porcupine.Operation {
	return porcupine.Operation{Call: call, Return: end, Input: in, Output: out}
}

func TestTheModelAcceptsExactlyTheCorrectHistories(t *testing.T) {
	ok, no, maybe := response{outcome: succeeded}, response{outcome: rejected}, response{outcome: unknown}
	first := response{outcome: succeeded, value: "a", version: 1}
	wrote := op(1, 2, request{kind: write, value: "a"}, first)
	abandoned := op(1, 2, request{kind: write, value: "a"}, maybe)
	granted := func(at, token int64) porcupine.Operation {
		return op(at, at+1, request{kind: acquire}, response{outcome: succeeded, token: token})
	}
	get, guard, free := request{kind: read}, request{kind: guarded, token: 7}, request{kind: release, token: 7}
	type operations = []porcupine.Operation
	for _, c := range []struct {
		name    string
		correct bool
		history operations
	}{
		{"a current read", true, operations{wrote, op(3, 4, get, first)}},
		{"a stale read", false, operations{wrote, op(3, 4, get, ok)}},
		{"a stale mirror", false, operations{wrote, op(3, 4, request{kind: mirrorRead}, ok)}},
		{"an unknown write is never applied", true, operations{abandoned, op(3, 4, get, ok)}},
		{"an unknown write is applied late", true, operations{abandoned, op(3, 4, get, ok), op(5, 6, get, first)}},
		{"an unknown write is undone", false, operations{abandoned, op(3, 4, get, first), op(5, 6, get, ok)}},
		{"a write is applied twice", false, operations{abandoned, op(3, 4, get, response{value: "a", version: 2})}},
		{"a swap ignores the version", false, operations{wrote, op(3, 4, request{kind: swap}, response{outcome: succeeded, version: 2})}},
		{"a swap fails without cause", false, operations{op(1, 2, request{kind: swap}, no)}},
		{"a lock passes on after a loss", true, operations{granted(1, 7), op(3, 9, free, maybe), granted(5, 8)}},
		{"a lock has two holders", false, operations{granted(1, 7), granted(3, 8), op(5, 6, free, maybe)}},
		{"a token decreases", false, operations{granted(1, 7), op(3, 4, free, ok), granted(5, 6)}},
		{"a guard passes after the release", false, operations{granted(1, 7), op(3, 4, free, ok), op(5, 6, guard, ok)}},
		{"a guard fails during the grant", false, operations{granted(1, 7), op(3, 4, guard, no), op(5, 6, free, ok)}},
	} {
		if porcupine.CheckOperations(model, openEnded(c.history, 100)) != c.correct {
			t.Errorf("%s: the model's verdict should be %v", c.name, c.correct)
		}
	}
}
