// One machine at a time does the work: go run ./lock
//
// Start it twice: the second one waits. Kill the first, and the second goes on when the session of the
// first has expired.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"example/tidelock"
)

func main() {
	ctx := context.Background()
	client, err := tidelock.Connect(ctx, tidelock.Options{}) // $TIDELOCK_SERVERS, or $TIDELOCK_ACCESS
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	fmt.Println("waiting for the lock")
	lock, err := client.Lock(ctx, "/locks/report")
	if err != nil {
		log.Fatal(err)
	}
	defer lock.Release()
	fmt.Println("I hold it, by token", lock.Token)
	time.Sleep(5 * time.Second) // the work
	// Refused if somebody else has got the lock meanwhile:
	numbered := tidelock.With("sequential", true)
	_, err = client.Create(ctx, "/reports/", "done", lock.Guard(), numbered, tidelock.With("parents", true))
	if err != nil {
		log.Fatal(err)
	}
	reports, err := client.Children(ctx, "/reports")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("done:", len(reports), "reports")
}
