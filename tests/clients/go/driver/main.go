// The driver lets the conformance suite control the Go client. ../../README.md lists the commands.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log"
	"os"
	"sync"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

var (
	running sync.Map // the cancel function of each unfinished command, by number
	output  sync.Mutex
)

func main() {
	input := bufio.NewReader(os.Stdin)
	for {
		line, err := input.ReadString('\n')
		if err != nil {
			return
		}
		command := decode(line)
		number, name, args := command[0], command[1].(string), command[2:]
		if name == "cancel" {
			if cancel, found := running.Load(args[0]); found {
				cancel.(context.CancelFunc)()
			}
			respond(number, nil, nil)
			continue
		}
		ctx, cancel := context.WithCancel(context.Background())
		running.Store(number, cancel)
		go func() {
			value, err := execute(ctx, name, args)
			running.Delete(number)
			cancel()
			respond(number, value, err)
		}()
	}
}

func decode(line string) []any {
	raw, err := hex.DecodeString(line[:len(line)-1])
	if err != nil {
		log.Fatal(err)
	}
	command, err := tidelock.Unpack(bufio.NewReader(bytes.NewReader(raw)))
	if err != nil {
		log.Fatal(err)
	}
	return command.([]any)
}

// errorName returns nil for a nil error.
func errorName(err error) any {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errThrown):
		return "thrown"
	case errors.Is(err, context.DeadlineExceeded):
		return "timeout"
	case errors.Is(err, context.Canceled):
		return "cancelled"
	}
	return tidelock.Name(err)
}

func respond(number, value any, err error) {
	response := []any{number, nil, value}
	if err != nil {
		failure := []any{errorName(err), err.Error()}
		if code := tidelock.Code(err); code != "" {
			failure = append(failure, code)
		}
		response = []any{number, failure, nil}
	}
	line := hex.EncodeToString(tidelock.Pack(nil, response))
	output.Lock()
	defer output.Unlock()
	fmt.Println(line)
}
