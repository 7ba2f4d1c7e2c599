"""orders.py -- gives orders to a driver: a program that does with a client what it reads, line by
line.

Each line of its input is an order [number, name, arguments...] in MessagePack, as hexadecimal
digits; each line of its output an answer [number, error, value], where an error is [name, text].
Orders do not wait for each other, so the driver needs a thread, or a promise, for each.

| order | arguments | value |
|---|---|---|
| connect | {session_ms, timeout_ms, and perhaps servers, cluster, access} | nil |
| create | path, data, options, such as {ephemeral: true} | path |
| get | path | [data, version] |
| set | path, data, version or nil, path of the lock that guards it or nil | version |
| delete, children | path | nil, [name] |
| call | function, arguments | what it answered |
| lock | path, ms to wait or nil | [path, token] |
| lead | path, value, ms to wait or nil | [path, token] |
| release | path of the lock or election | nil |
| held | path of the lock or election | whether the grant is held |
| lost | path of the lock or election, ms to wait for its loss signal | the error's name, or nil |
| watch | path, recursive | nil |
| next | path of the watch, ms to wait | [kind, path, data], or nil when none came |
| close | | nil |
"""
import subprocess
import threading
from typing import Any, Dict

from tidelock import adopt, pack, same, unpack

ANSWER_S = 15  # longer than anything here takes on a busy machine


class Failed(Exception):
    """What the client answered with: its error's name, and the text."""

    def __init__(self, name: str, text: str) -> None:
        super().__init__("the client answered with the error %s (%s)" % (name, text))
        self.name, self.text = name, text


class Driver:
    """The program that holds the client."""

    def __init__(self, command: str) -> None:
        self.process = subprocess.Popen(["sh", "-c", "exec " + command], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)
        adopt(self.process.pid)
        self.number, self.answers = 0, {}  # type: int, Dict[int, Any]
        self.came, self.ended = threading.Condition(), ""
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        assert self.process.stdout
        why = "the driver ended"
        for line in self.process.stdout:
            try:
                number, error, value = unpack(bytes.fromhex(line))[0]
            except Exception:  # pylint: disable=broad-except
                why = "the driver printed %r, which is no answer in hexadecimal digits" % line
                break
            with self.came:
                self.answers[number] = error, value
                self.came.notify_all()
        with self.came:
            self.ended = why
            self.came.notify_all()

    def begin(self, name: str, *args: Any) -> int:
        """Gives an order; orders do not wait for each other."""
        self.number += 1
        assert self.process.stdin
        try:
            self.process.stdin.write(pack([self.number, name, *args]).hex() + "\n")
            self.process.stdin.flush()
        except OSError:
            raise AssertionError(self.ended or "the driver ended") from None
        return self.number

    def answer(self, number: int, within: float = ANSWER_S) -> Any:
        with self.came:
            self.came.wait_for(lambda: number in self.answers or self.ended, within)
            assert number in self.answers, self.ended or "no answer for %d s" % within
            error, value = self.answers.pop(number)
        if error:
            raise Failed(*error)
        return value

    def do(self, name: str, *args: Any) -> Any:
        return self.answer(self.begin(name, *args))

    def fails(self, want: str, name: str, *args: Any) -> str:
        """The order must end with this error."""
        try:
            got = self.do(name, *args)
        except Failed as e:
            same(e.name, want, "the error of '%s'" % name)
            return e.text
        raise AssertionError("'%s' should fail with %s, but answered %r" % (name, want, got))
