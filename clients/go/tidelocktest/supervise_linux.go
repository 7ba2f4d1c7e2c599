package tidelocktest

import (
	"os/exec"
	"runtime"
	"syscall"
)

// supervise runs the server. The kernel kills it if the test binary crashes or times out. That
// signal is tied to the thread that started the server, so the thread is kept until it exits.
func supervise(command *exec.Cmd, started chan<- error, exited chan<- struct{}) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer close(exited)
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started <- command.Start()
	command.Wait()
}
