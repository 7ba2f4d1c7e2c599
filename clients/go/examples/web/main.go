// Web serves accounts, and runs one request at a time for each. Start it on several ports with
// "go run ./examples/web 127.0.0.1:8080", and try "curl -X POST '127.0.0.1:8080/deposit?account=ann'".
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/url"
	"os"
	"strconv"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
	"tidelock.invalid/tidelock.git/clients/go/tidelockhttp"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: web HOST:PORT")
	}
	client, err := tidelock.ConnectEventually(context.Background(), tidelock.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	log.Print(http.ListenAndServe(os.Args[1], routes(client)))
}

func routes(client *tidelock.Client) http.Handler {
	lockOf := func(r *http.Request) string { return "/locks/" + account(r) }
	mux := http.NewServeMux()
	mux.Handle("/deposit", tidelockhttp.Lock(client, lockOf, http.HandlerFunc(deposit)))
	return mux
}

func account(r *http.Request) string { return url.PathEscape(r.URL.Query().Get("account")) }

func deposit(w http.ResponseWriter, r *http.Request) {
	balance, err := increment(r.Context(), tidelockhttp.Grant(r).Guarded(), "/balances/"+account(r))
	if err != nil {
		log.Print(err)
		http.Error(w, "the deposit has failed", http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, balance)
}

// increment reads and then writes, which is correct only under the account's lock.
func increment(ctx context.Context, client *tidelock.Client, path string) (int, error) {
	data, _, err := client.GetData(ctx, path)
	if errors.Is(err, tidelock.ErrNoNode) {
		_, err = client.Create(ctx, path, "1", tidelock.Parents())
		return 1, err
	} else if err != nil {
		return 0, err
	}
	balance, err := strconv.Atoi(string(data))
	if err == nil {
		_, err = client.Set(ctx, path, strconv.Itoa(balance+1))
	}
	return balance + 1, err
}
