package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

type kind string

const (
	read       kind = "read"
	mirrorRead kind = "mirror read"
	write      kind = "write"
	swap       kind = "compare and set"
	acquire    kind = "acquire"
	guarded    kind = "guarded write"
	release    kind = "release"
)

type outcome string

const (
	succeeded outcome = "ok"
	rejected  outcome = "rejected"
	unknown   outcome = "unknown" // it may take effect at any later time, or never
)

// request is an operation on the register or lock at path.
type request struct {
	kind    kind
	path    string
	value   string
	version int64 // the version that a swap expects
	token   int64 // of a guarded write or a release
}

type response struct {
	outcome outcome
	value   string
	version int64
	token   int64
}

// state is a register or a lock. A new register is empty and has version 0.
type state struct {
	value   string
	version int64
	held    bool
	token   int64 // of the latest grant
}

// step is the sequential specification: it reports whether the response is possible in state s.
func step(s state, in request, out response) (bool, state) {
	holds := s.held && s.token == in.token
	switch in.kind {
	case read:
		return out.value == s.value && out.version == s.version, s
	case mirrorRead:
		return out.value == s.value, s
	case write, swap:
		if in.kind == swap && in.version != s.version {
			return out.outcome != succeeded, s
		}
		next := state{value: in.value, version: s.version + 1}
		return out.outcome == unknown || out.outcome == succeeded && out.version == next.version, next
	case acquire:
		return !s.held && out.token > s.token, state{held: true, token: out.token}
	case guarded:
		return holds == (out.outcome == succeeded), s
	case release:
		return holds, state{token: s.token}
	}
	panic(in.kind)
}

func describe(in request, out response) string {
	result := string(out.outcome)
	switch in.kind {
	case read:
		return fmt.Sprintf("read %s: %q, version %d", in.path, out.value, out.version)
	case mirrorRead:
		return fmt.Sprintf("mirror read %s: %q", in.path, out.value)
	case acquire:
		return fmt.Sprintf("acquire %s: token %d", in.path, out.token)
	case guarded, release:
		return fmt.Sprintf("%s, token %d: %s", in.kind, in.token, result)
	}
	if out.outcome == succeeded {
		result = fmt.Sprintf("version %d", out.version)
	}
	if in.kind == swap {
		return fmt.Sprintf("write %q if version %d: %s", in.value, in.version, result)
	}
	return fmt.Sprintf("write %q: %s", in.value, result)
}

var model = porcupine.Model{
	Init: func() any { return state{} },
	Step: func(s, in, out any) (bool, any) {
		return step(s.(state), in.(request), out.(response))
	},
	DescribeOperation: func(in, out any) string { return describe(in.(request), out.(response)) },
	DescribeState:     func(s any) string { return fmt.Sprintf("%+v", s) },
}
