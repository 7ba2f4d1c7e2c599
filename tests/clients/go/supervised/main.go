// Command supervised is the worker of ../../supervised_workers.py.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"runtime"
	"strings"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

func handle(_ context.Context, claim *tidelock.Claim) error {
	name, _, _ := strings.Cut(string(claim.Value), " ")
	switch name {
	case "throw":
		panic("bad \x1b item")
	case "kill":
		os.Exit(9)
	case "hang":
		select {}
	case "memory":
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		name = fmt.Sprint("memory ", stats.HeapAlloc)
	}
	fmt.Println(name)
	return nil
}

func main() {
	var with []tidelock.Option
	if len(os.Args) > 2 {
		limit, _ := time.ParseDuration(os.Args[2] + "ms")
		with = append(with, tidelock.Timeout(limit))
	}
	client, err := tidelock.Connect(context.Background(), tidelock.Options{})
	if err == nil {
		err = client.Queue(os.Args[1]).Work(context.Background(), handle, with...)
	}
	log.Fatal(err)
}
