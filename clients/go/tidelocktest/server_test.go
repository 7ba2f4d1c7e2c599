package tidelocktest

import (
	"os"
	"path/filepath"
	"testing"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

func TestAnAttachedServerExpiresSessionsAndKeepsRunning(t *testing.T) {
	running := Start(t)
	t.Setenv("TIDELOCK_TEST_SERVER", running.Address)
	t.Setenv("TIDELOCKD", "/nonexistent")
	attached := Start(t)
	attached.ExpireSession(t, attached.Connect(t, tidelock.Options{}))
	attached.Close()
	running.Connect(t, tidelock.Options{})
	if _, err := NewServer("--cluster", "own"); err == nil {
		t.Fatal("a server with flags was attached")
	}
}

func TestTheServerIsFoundInTheProject(t *testing.T) {
	project, _ := filepath.EvalSymlinks(t.TempDir())
	program := filepath.Join(project, ".venv/bin/tidelockd")
	os.MkdirAll(filepath.Dir(program), 0o700)
	os.WriteFile(program, nil, 0o700)
	previous, _ := os.Getwd()
	defer os.Chdir(previous)
	os.Chdir(filepath.Dir(program))
	t.Setenv("PATH", "/nonexistent")
	t.Setenv("TIDELOCKD", "")
	if found := findProgram(); found != program {
		t.Fatalf("found %s instead of %s", found, program)
	}
}
