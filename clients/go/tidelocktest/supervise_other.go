//go:build !linux

package tidelocktest

import "os/exec"

func supervise(command *exec.Cmd, started chan<- error, exited chan<- struct{}) {
	defer close(exited)
	started <- command.Start()
	command.Wait()
}
