package tidelock

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// Error is a failure that a server or this library reports. Use [errors.Is] to compare it with the
// Err variables of this package, or [Name] for errors that have no variable.
type Error struct {
	Name    string         // the stable name, such as "no_node"
	Message string         // may change between releases
	Details map[string]any // Details["value"] holds the details from a recipe
}

// Errors are matched by name, so errors.Is(err, ErrNoNode) is true for every no_node error.
var (
	ErrNoNode         error = newError("no_node", "the node does not exist")
	ErrNodeExists     error = newError("node_exists", "the node already exists")
	ErrBadVersion     error = newError("bad_version", "the node has a different version")
	ErrNotEmpty       error = newError("not_empty", "the node has children")
	ErrBadPath        error = newError("bad_path", "the path is not valid")
	ErrGuardFailed    error = newError("guard_failed", "the lock that guards this write is no longer held")
	ErrLockLost       error = newError("lock_lost", "the lock or other grant is no longer held")
	ErrSessionExpired error = newError("session_expired", "the session has expired")
	ErrBadParams      error = newError("bad_params", "an argument is not valid")
	ErrBadOption      error = newError("bad_option", "an option is not valid")
	ErrTooLarge       error = newError("too_large", "the request or its result is too large")
	ErrRefused        error = newError("refused", "the recipe rejected the call")
	ErrBusy           error = newError("busy", "the server cannot accept the request now")
	ErrDiskFull       error = newError("disk_full", "no space is left on the servers' disks")
	ErrOverQuota      error = newError("over_quota", "the write would exceed a quota")
	ErrNotPermitted   error = newError("not_permitted", "permission denied")
	ErrBadKey         error = newError("bad_key", "the key does not exist or was deleted")
	ErrWrongCluster   error = newError("wrong_cluster", "the server belongs to another cluster")
	ErrTLSRequired    error = newError("tls_required", "the server accepts only TLS connections")
	ErrUnreachable    error = newError("unreachable", "no server could be reached")
	ErrConfig         error = newError("config", "the client's options are not valid")
	ErrClosed         error = newError("closed", "the client was closed")
)

// ErrDeadlock matches a call that waited in a cycle of locks, which its message names. It also matches
// a read-write lock's rejection with the [Code] "deadlock".
var ErrDeadlock error = newError("deadlock", "the call would wait forever")

// ErrTimeout matches every timeout: that of a [Wait] limit, and that of a context.
var ErrTimeout = context.DeadlineExceeded

// These errors match a rejection by a recipe that has the corresponding [Code]. Such a rejection
// also matches [ErrRefused].
var (
	ErrConflict    error = refusal("conflict", "the stored version, value or limit is not what the call expected")
	ErrFull        error = refusal("full", "the queue is full")
	ErrTaken       error = refusal("taken", "another session has registered this ID")
	ErrOutOfBounds error = refusal("out_of_bounds", "the result would be below the counter's minimum or above its maximum")
	ErrNotLeader   error = refusal("not_leader", "the leadership term has ended")
)

func newError(name, format string, args ...any) *Error {
	return &Error{Name: name, Message: fmt.Sprintf(format, args...)}
}

func refusal(code, message string) *Error {
	return &Error{Name: "refused", Message: message, Details: Map{"value": Map{"code": code}}}
}

// Error returns the name and the message.
func (e *Error) Error() string {
	if strings.HasPrefix(e.Message, e.Name) {
		return e.Message
	}
	return e.Name + ": " + e.Message
}

// Is reports whether target is an *Error with the same name and, if it has one, the same [Code].
func (e *Error) Is(target error) bool {
	if target == ErrTimeout {
		return e.Name == "timeout"
	}
	if target == ErrDeadlock && e.code() == "deadlock" {
		return true
	}
	other, ok := target.(*Error)
	return ok && other.Name == e.Name && (other.code() == "" || other.code() == e.code())
}

func (e *Error) code() string { return asString(asMap(e.Details["value"])["code"]) }

func asError(err error) *Error {
	var found *Error
	if err != nil && errors.As(err, &found) {
		return found
	}
	return &Error{}
}

// Name returns the name of the [Error] in err's chain, or "" if there is none.
func Name(err error) string { return asError(err).Name }

// Code returns the code with which a recipe rejected a call, such as "conflict", or "".
func Code(err error) string { return asError(err).code() }

// explainDenial adds the permission that an action needs to a not_permitted error.
func explainDenial(err error, action, permission, path string) error {
	denial := asError(err)
	if denial.Name != "not_permitted" {
		return err
	}
	message := fmt.Sprintf("%s: %s needs the %q permission on %s", denial.Message, action, permission, path)
	return &Error{Name: denial.Name, Message: message, Details: denial.Details}
}

// about adds the operation and the path to the message of an error of this package, unless the
// message has them.
func about(err error, operation, path string) error {
	switch e := err.(type) {
	case *causedError:
		return &causedError{asError(about(e.err, operation, path)), e.cause}
	case *Error:
		if strings.Contains(e.Message, path) {
			path = ""
		}
		if path != "" || !strings.Contains(e.Message, operation) {
			subject := strings.TrimSpace(fmt.Sprintf("%.255s %.1024s", operation, path))
			return &Error{e.Name, e.Message + " (" + subject + ")", e.Details}
		}
	}
	return err
}

// causedError is an *Error that also matches its cause.
type causedError struct {
	err   *Error
	cause error
}

func withCause(name, context string, cause error) error {
	return &causedError{newError(name, "%s: %v", context, cause), cause}
}

func (e *causedError) Error() string        { return e.err.Error() }
func (e *causedError) Unwrap() error        { return e.err }
func (e *causedError) Is(target error) bool { return errors.Is(e.cause, target) }
