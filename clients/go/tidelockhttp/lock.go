// Package tidelockhttp runs the requests of a net/http server under Tidelock locks.
package tidelockhttp

import (
	"context"
	"net/http"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

type grantKey struct{}

// Lock returns a handler that runs next under the mutex that path names for the request. The options
// are those of [tidelock.Mutex.Lock], such as [tidelock.Wait].
//
// The request's context guards the writes of next, and is cancelled if the lock is lost. The lock is held
// until next returns, even if the HTTP client disconnects. A request whose client disconnects earlier
// leaves the lock's queue.
//
// The status is 400 if the path is not valid, and 503 if the lock cannot be acquired or is lost. If next has
// already begun a successful response, a loss aborts that response.
func Lock(client *tidelock.Client, path func(*http.Request) string, next http.Handler, with ...tidelock.Option) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		out := &response{ResponseWriter: w}
		err := client.Mutex(path(r)).Do(r.Context(), func(ctx context.Context, lock *tidelock.Grant) error {
			next.ServeHTTP(out, r.WithContext(context.WithValue(ctx, grantKey{}, lock)))
			return nil
		}, with...)
		switch {
		case err == nil, out.status >= http.StatusBadRequest:
		case out.status != 0:
			panic(http.ErrAbortHandler)
		case tidelock.Name(err) == "bad_path":
			http.Error(w, "the request does not name a valid lock", http.StatusBadRequest)
		default: // the error's text could reveal the cluster's addresses
			http.Error(w, "the lock is not available: "+nameOf(err), http.StatusServiceUnavailable)
		}
	})
}

func nameOf(err error) string {
	if name := tidelock.Name(err); name != "" {
		return name
	}
	return "timeout" // the request's context is done
}

// Grant returns the innermost lock of a request, or nil outside [Lock].
func Grant(r *http.Request) *tidelock.Grant {
	lock, _ := r.Context().Value(grantKey{}).(*tidelock.Grant)
	return lock
}

// response records the status, which is 0 until the response has begun.
type response struct {
	http.ResponseWriter
	status int
}

func (r *response) begin(status int) {
	if r.status == 0 && status >= http.StatusOK {
		r.status = status
	}
}

func (r *response) WriteHeader(status int) {
	r.begin(status)
	r.ResponseWriter.WriteHeader(status)
}

func (r *response) Write(data []byte) (int, error) {
	r.begin(http.StatusOK)
	return r.ResponseWriter.Write(data)
}

func (r *response) Flush() {
	if flusher, ok := r.ResponseWriter.(http.Flusher); ok {
		r.begin(http.StatusOK)
		flusher.Flush()
	}
}

// Unwrap serves http.ResponseController.
func (r *response) Unwrap() http.ResponseWriter { return r.ResponseWriter }
