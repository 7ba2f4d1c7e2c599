"""commands.py -- sends commands to a driver, a program that runs them with one client library.

README.md in this directory defines the commands and their encoding.
"""
import atexit
import contextlib
import os
import signal
import subprocess
import threading
from typing import Any, Dict, Iterator, List, Optional

import copies
from tidelock import make_folder, pack, same, unpack

HERE = os.path.dirname(os.path.abspath(__file__))
LANGUAGES = ("c", "lua", "python", "javascript", "go", "java")
RESPONSE_S = 60  # it ends a test that hangs; no rule may depend on it
START_S = 120  # a runtime can take long to start on a busy machine
TOOL_MISSING = 77  # the exit status of a `run` script


class Skipped(Exception):
    """A test cannot run on this machine."""


def run_script(language: str, *args: str) -> str:
    """Runs LANGUAGE/run, and returns its output."""
    done = subprocess.run([os.path.join(HERE, language, "run"), *args], capture_output=True,
                          text=True, stdin=subprocess.DEVNULL, check=False)
    if done.returncode == TOOL_MISSING:
        raise Skipped(" ".join(done.stdout.split()))
    assert done.returncode == 0, "%s/run %s failed:\n%s%s" % (
        language, " ".join(args), done.stdout, done.stderr)
    return done.stdout.strip()


class Failed(Exception):
    """A command's error. `code` is the error code of a recipe."""

    def __init__(self, name: str, text: str, code: Optional[str] = None) -> None:
        super().__init__("the client returned the error %s (%s)" % (name, text))
        self.name, self.text, self.code = name, text, code


class Driver:
    """One driver process. Any thread may send commands."""

    def __init__(self, command: str, name: str = "") -> None:
        self.command, self.name = command, name
        log = os.path.join(make_folder(), "stderr")
        environment = {name: value for name, value in os.environ.items()
                       if name not in ("TIDELOCK_SERVERS", "TIDELOCK_ACCESS", "TIDELOCK_TLS",
                                       "TIDELOCK_IGNORE_DISTANCE", "TIDELOCK_GUARDS")}
        with open(log, "wb") as stderr:
            self.process = subprocess.Popen(
                ["sh", "-c", "exec " + command], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                stderr=stderr, text=True, env=environment)
        atexit.register(self.process.kill)  # a paused driver would not see the end of its input
        self.log = open(log, encoding="utf-8", errors="replace")
        self.number, self.writing = 0, threading.Lock()
        self.responses: Dict[int, Any] = {}
        self.events: List[List[Any]] = []  # what the driver has reported without a command
        self.uses_copies, self.path_prefix = False, ""  # see copies.py
        self.changed, self.exited = threading.Condition(), ""
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        assert self.process.stdout
        why = "the driver exited"
        for line in self.process.stdout:
            try:
                number, error, value = unpack(bytes.fromhex(line))[0]
            except Exception:  # pylint: disable=broad-except
                why = "the driver printed %r, which is not a response in hexadecimal" % line[:200]
                break
            with self.changed:
                if number:
                    self.responses[number] = error, value
                else:
                    self.events.append(value)
                self.changed.notify_all()
        with self.changed:
            self.exited = why
            self.changed.notify_all()

    def begin(self, name: str, *args: Any) -> int:
        """Sends a command without waiting for it, and returns its number."""
        assert self.process.stdin
        if name == "connect":
            self.path_prefix = args[0].get("prefix", "")
        command = [name, *args]
        if self.uses_copies:
            command = copies.rewrite(command, self.path_prefix)
        with self.writing:
            self.number += 1
            try:
                self.process.stdin.write(pack([self.number, *command]).hex() + "\n")
                self.process.stdin.flush()
            except OSError:
                raise AssertionError(self.exited or "the driver exited") from None
            return self.number

    def is_done(self, number: int, within: float = 0) -> bool:
        with self.changed:
            self.changed.wait_for(lambda: number in self.responses or self.exited, within)
            return number in self.responses

    def wait(self, number: int) -> None:
        """Waits for a command, whatever its outcome."""
        assert self.is_done(number, RESPONSE_S), self.exited or "a command did not return"

    def result(self, number: int, within: float = RESPONSE_S, what: str = "a command") -> Any:
        assert self.is_done(number, within), \
            self.exited or "%s did not return within %g s" % (what, within)
        error, value = self.responses.pop(number)
        if error:
            raise Failed(*error)
        return value

    def error(self, number: int, within: float = RESPONSE_S, what: str = "a command") -> Failed:
        try:
            value = self.result(number, within, what)
        except Failed as e:
            return e
        raise AssertionError("%s should fail, but returned %.200r" % (what, value))

    def do(self, name: str, *args: Any) -> Any:
        return self.result(self.begin(name, *args), what="'%s'" % name)

    def fails(self, want: str, name: str, *args: Any) -> Failed:
        error = self.error(self.begin(name, *args), what="'%s'" % name)
        same(error.name, want, "the error of '%s' (%s)" % (name, error.text))
        return error

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        # Its threads run on until all of them have taken the signal.
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def descriptors(self) -> int:
        return len(os.listdir("/proc/%d/fd" % self.process.pid))

    def threads(self) -> int:
        return len(os.listdir("/proc/%d/task" % self.process.pid))

    def new_stderr(self) -> str:
        """The text that the driver has written to stderr since the last call."""
        return self.log.read()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
        self.log.close()
