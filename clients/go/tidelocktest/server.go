// Package tidelocktest runs a real Tidelock server for a test.
//
//	func TestWorkerStopsWhenItsLockIsLost(t *testing.T) {
//		server := tidelocktest.Start(t)
//		client := server.Connect(t, tidelock.Options{})
//		// Start the code under test with client.
//		server.ExpireSession(t, client)
//		// Check that it stops.
//	}
//
// The server is the program that $TIDELOCKD names, or tidelockd from the PATH, from a .venv or
// node_modules directory of the project, or from /usr/local/bin. It listens on a free loopback port
// and keeps its data in a temporary directory.
//
// If $TIDELOCK_TEST_SERVER has the address of a running server, tests that pass no flags use that
// server instead, with the access file $TIDELOCK_TEST_ACCESS. See [Attach].
package tidelocktest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

const (
	timeout      = 30 * time.Second
	pollInterval = 5 * time.Millisecond
	notOwned     = "an attached server cannot be stopped: run this test without TIDELOCK_TEST_SERVER"
)

var listening = regexp.MustCompile(`msg="listening" client=(\S+) `)

// Server is a single-server cluster. Connect and ExpireSession may be called concurrently.
type Server struct {
	// Address is the value for Options.Servers or $TIDELOCK_SERVERS. It stays the same after Restart.
	Address string

	// Access is the value for Options.Access. It is empty unless an attached server is secured.
	Access string

	directory string // empty if the server is attached
	flags     []string
	process   *os.Process // nil while the server is stopped
	exited    chan struct{}
}

// Start starts a server that is removed when the test ends. flags are passed to tidelockd.
func Start(t testing.TB, flags ...string) *Server {
	t.Helper()
	s, err := NewServer(flags...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// NewServer starts a server outside a test, for example in TestMain. Call [Server.Close] to remove
// it.
func NewServer(flags ...string) (*Server, error) {
	if address := os.Getenv("TIDELOCK_TEST_SERVER"); address != "" && len(flags) == 0 {
		return Attach(address, os.Getenv("TIDELOCK_TEST_ACCESS")), nil
	}
	directory, err := os.MkdirTemp("", "tidelock")
	if err != nil {
		return nil, err
	}
	s := &Server{Address: "127.0.0.1:0", directory: directory, flags: flags}
	if err := s.start(); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Attach uses a running server, for example in a container. access is an administrator's access
// file, or empty if the server is not secured. The server keeps its data, and cannot be stopped.
func Attach(address, access string) *Server {
	return &Server{Address: address, Access: access}
}

func findProgram() string {
	if program := os.Getenv("TIDELOCKD"); program != "" {
		return program
	}
	candidates := []string{"tidelockd"}
	directory, _ := os.Getwd()
	for last := ""; directory != last; last, directory = directory, filepath.Dir(directory) {
		candidates = append(candidates, filepath.Join(directory, ".venv/bin/tidelockd"),
			filepath.Join(directory, "node_modules/.bin/tidelockd"))
	}
	for _, candidate := range append(candidates, "/usr/local/bin/tidelockd") {
		if program, err := exec.LookPath(candidate); err == nil {
			return program
		}
	}
	return "tidelockd"
}

func (s *Server) start() error {
	log, err := os.Create(filepath.Join(s.directory, "log"))
	if err != nil {
		return err
	}
	defer log.Close()
	args := []string{"--dev", "--data", filepath.Join(s.directory, "data"), "--client", s.Address, "--admin", "off"}
	command := exec.Command(findProgram(), append(args, s.flags...)...)
	command.Stdout, command.Stderr = log, log
	started, exited := make(chan error), make(chan struct{})
	go supervise(command, started, exited)
	if err := <-started; err != nil {
		return fmt.Errorf("cannot start the server: install tidelockd, set TIDELOCKD to its path, "+
			"or set TIDELOCK_TEST_SERVER to the address of a running server: %w", err)
	}
	s.process, s.exited = command.Process, exited
	return s.awaitAddress(log.Name())
}

func (s *Server) awaitAddress(logPath string) error {
	deadline := time.After(timeout)
	for {
		log, _ := os.ReadFile(logPath)
		if match := listening.FindSubmatch(log); match != nil {
			s.Address = string(match[1])
			return nil
		}
		select {
		case <-time.After(pollInterval):
			continue
		case <-s.exited:
		case <-deadline:
		}
		log, _ = os.ReadFile(logPath)
		return fmt.Errorf("tidelockd did not start:\n%s", log)
	}
}

// Connect returns a client that is closed when the test ends. It sets options.Servers, and
// ignores $TIDELOCK_ACCESS and $TIDELOCK_TLS, which belong to another cluster.
func (s *Server) Connect(t testing.TB, options tidelock.Options) *tidelock.Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	options.Servers, options.IgnoreEnvironment = s.Address, true
	if options.Access == "" {
		options.Access = s.Access
	}
	client, err := tidelock.Connect(ctx, options)
	if err != nil {
		t.Fatalf("cannot connect to the test server: %v", err)
	}
	t.Cleanup(client.Close)
	return client
}

// ExpireSession ends the client's session on the server, and waits until the client has noticed.
// As after a real expiry, its locks stay unavailable for their [tidelock.Delay].
func (s *Server) ExpireSession(t testing.TB, client *tidelock.Client) {
	t.Helper()
	session := client.CurrentSession()
	if session == nil {
		t.Fatal("the client has no session")
	}
	access := s.Access
	if access == "" {
		access = client.Access
	}
	admin := s.Connect(t, tidelock.Options{NoSession: true, Access: access})
	defer admin.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout+client.Session)
	defer cancel()
	_, err := admin.Read(ctx, "session.end", session.ID())
	if err != nil && !errors.Is(err, tidelock.ErrSessionExpired) {
		t.Fatalf("cannot end the session: %v", err)
	}
	select {
	case <-session.Done():
	case <-ctx.Done():
		t.Fatal("the test server ended the session, but the client did not notice in time")
	}
}

// Stop kills the server and keeps its data. It panics if the server is attached.
func (s *Server) Stop() {
	if s.directory == "" {
		panic(notOwned)
	}
	if s.process != nil {
		s.process.Kill()
		<-s.exited
		s.process = nil
	}
}

// Restart kills the server if it is running, and starts it again with the same data and address.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	if s.directory == "" {
		t.Fatal(notOwned)
	}
	s.Stop()
	if err := s.start(); err != nil {
		t.Fatal(err)
	}
}

// Close kills the server and deletes its data, unless the server is attached.
func (s *Server) Close() {
	if s.directory != "" {
		s.Stop()
		os.RemoveAll(s.directory)
	}
}
