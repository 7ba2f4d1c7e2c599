package tidelock

import (
	"context"
	"time"
)

// grantKind has what is particular to the grants of one function. The zero value suits every declared
// grant. The built-in methods fill it in.
type grantKind struct {
	release   ending // the result names the function unless it is set here
	remaining string // the function that reads the remaining time; FUNCTION._remaining by default

	lease time.Duration                                  // a time limit that the result does not show
	renew func(*Grant, context.Context, ...Option) error // restarts that lease

	shared  bool // a repeated acquisition returns the same grant, which one release ends
	patient bool // the acquisition retries temporary rejections without a time limit
	managed bool // no code of the application runs under the grant, so its loss fences nothing
}

// ending is a function that ends a grant, or undoes another late result.
type ending struct {
	function    string
	outcome     string // the field that is false if the grant was no longer held; "released" by default
	onlyDeletes bool   // it succeeds on a full disk
	takesUnused bool   // it accepts the argument unused, for a grant that the application never saw
	movesItem   bool   // the end of the session is no substitute: a queue item would be lost or repeated
}

// releaseOf returns the release of the grant in a result. Its function is empty if the result is no
// grant. k is nil for the result of a plain call.
func (k *grantKind) releaseOf(result Map) (release ending) {
	if asString(result["path"]) == "" || asInt(result["token"]) == 0 {
		return ending{}
	}
	if k != nil {
		release = k.release
	}
	release.function = firstNonEmpty(release.function, asString(result["release_with"]))
	return release
}

// args returns the arguments that end a grant. paths is empty unless its result has listed them.
func (e ending) args(path string, token int64, paths []any, unused bool) Map {
	args := Map{"path": path, "token": token}
	if len(paths) > 0 {
		args["paths"] = paths
	}
	if unused && e.takesUnused {
		args["unused"] = true
	}
	return args
}

// showsLoss reports whether the function's result says that the grant was no longer held.
func (e ending) showsLoss(result any) bool {
	return result == false || asMap(result)[firstNonEmpty(e.outcome, "released")] == false
}
