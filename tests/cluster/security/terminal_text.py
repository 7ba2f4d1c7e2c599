"""terminal_text.py -- users' text never reaches a terminal as control characters.

Method: a user of a secured server puts control characters into every text that it can choose.
The administrator then runs each command that shows such text, on a pseudo-terminal.
"""
import os
import pty
import re
import select
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import (TIDELOCK, TIDELOCKD, Refused, begin, refusal, rule, run, same,  # noqa: E402
                      wait_for)

TEXT = "MARK\x1b]0;title\x07\x9b2J\u202e\x7f\rover\nFORGED"
PATH = "/t/MARK\u202e"  # a path cannot contain the other characters
OWN = re.compile(r"\x1b\[(?:0m|2m|1;34m)")  # the colours of `tree`
CONTROL = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u202e]")
RECIPE = """local r = {}
r.on = { { path = "/t/gone", react = "_gone" } }
function r._gone(tx, e) if e.kind == "delete" then error(e.before) end end
function r.echo(tx, a) tx:log(a.text) return a.text end
function r.fail(tx, a) error(a.text) end
return r -- \x1b]0;MARK\x07
"""

begin(90)
cluster = Secured(1)
ENV = {"TIDELOCK_SERVERS": cluster.socket_of(0), "TERM": "xterm", "PATH": os.environ["PATH"],
       "TIDELOCK_HISTORY": ""}
ARGS = '{"text": "%s"}' % "".join("\\u%04x" % ord(c) for c in TEXT)


def on_terminal(*words: str, script: str = "") -> str:
    """What the command prints until it exits; a command that follows changes is stopped."""
    ours, theirs = pty.openpty()
    follows = "watch" in words
    shown, deadline = b"", time.monotonic() + 40
    with subprocess.Popen(words, env=ENV, cwd=cluster.folder, stdin=subprocess.PIPE,
                          stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        process.stdin.write(script.encode())
        process.stdin.close()
        while not (follows and b"MARK" in shown and shown.endswith(b"\n")):
            assert select.select([ours], [], [], max(0, deadline - time.monotonic()))[0], words
            try:
                shown += os.read(ours, 65536)
            except OSError:  # the command has closed the terminal
                break
        process.kill()
    os.close(ours)
    return shown.decode().replace("\r\n", "\n")


def is_harmless(shown: str, what: object) -> None:
    assert "MARK" in shown and not CONTROL.search(OWN.sub("", shown)), (what, shown)


@rule
def a_user_chooses_every_text_that_it_can() -> None:
    with open(os.path.join(cluster.folder, "r.lua"), "w", encoding="utf-8") as file:
        file.write(RECIPE)
    cluster.cli("recipe", "put", "r.lua", "--untested", check=True)
    cluster.add_user("eve", "read,create,write,delete,config,r /t")
    cluster.cli("user", "add", "noted", "--note", "MARK\x9b\u202e", check=True)
    cluster.cli("set", "/tidelock/access/users/noted", "# \x1b[2J\u202e\n", check=True)
    cluster.cli("backup", "save", "before", check=True)
    for words in (["create", PATH, TEXT, "--parents"], ["create", "/t/gone", TEXT, "--ttl", "1ms"],
                  ["config", "put", "/t/c", "one"], ["config", "put", "/t/c", TEXT],
                  ["call", "r.echo", ARGS]):
        cluster.cli(*words, user="eve", check=True)
    cluster.cli("quota", PATH, "--nodes", "9", check=True)
    same(cluster.cli("get", "/MARK\u202e", user="eve")[0], 6, "a denied request")
    with cluster.connect("eve") as eve:
        try:
            eve.call("query", "r." + TEXT, {})
        except Refused:
            pass
    wait_for(lambda: "last error" in cluster.cli("recipe", "stats")[1], "the trigger fails")
    cluster.cli("backup", "save", "after", check=True)


@rule
def no_command_sends_it_to_a_terminal_unescaped() -> None:
    for words in (["get", PATH], ["get", PATH, "-o", "json"], ["get", PATH + "/none"], ["ls", "/t"],
                  ["tree", "/t", "--data"], ["tree", "/t", "--data", "-o", "json"], ["quota"],
                  ["txn", "get " + PATH], ["export", "json", PATH], ["why", PATH],
                  ["watch", PATH, "--snapshot", "--value"], ["config", "get", "/t/c"],
                  ["config", "diff", "/t/c"], ["config", "watch", "/t/c"], ["recipe", "show", "r"],
                  ["recipe", "log"], ["recipe", "stats"], ["call", "r.echo", ARGS, "--log"],
                  ["call", "r.fail", ARGS], ["call", "r.fail", ARGS, "--explain"],
                  ["user", "list"], ["user", "refused"], ["user", "can", "noted", "read", PATH],
                  ["backup", "get", "after", PATH], ["backup", "diff", "before", "after"]):
        is_harmless(on_terminal(TIDELOCK, *words), words)
    for script in ("cd %s\npwd" % PATH, "lua c:get('%s')" % PATH):
        is_harmless(on_terminal(TIDELOCK, "shell", script=script), script)
    is_harmless(on_terminal(TIDELOCKD, "log", "dump", "0"), "log dump")


@rule
def reports_are_escaped_in_a_pipe_too_and_have_no_forged_line() -> None:
    for words in (["recipe", "log"], ["recipe", "stats"], ["call", "r.fail", ARGS, "--explain"],
                  ["user", "list"], ["user", "refused"]):
        shown = cluster.cli(*words)[1]
        is_harmless(shown, words)
        assert "\nFORGED" not in shown, (words, shown)


@rule
def reports_are_utf8_whatever_a_user_has_sent() -> None:
    with cluster.connect("eve") as eve:
        same(refusal(eve, "watch", b"/other\xff", 1), "not_permitted")
        assert refusal(eve, "call", b"r.unknown\xff", {}) != "ok"
    with cluster.root() as root:  # its decoder is strict
        assert "/other" in repr(root.call("user.refused"))
        assert "r.unknown" in repr(root.call("recipe.log"))


@rule
def the_audit_log_is_escaped() -> None:
    def audit_log() -> str:
        return subprocess.run("cat 0/audit/*", shell=True, cwd=cluster.folder, check=True,
                              capture_output=True).stdout.decode()
    wait_for(lambda: "path=/MARK" in audit_log(), "the denied request is logged")
    is_harmless(audit_log(), "audit log")


@rule
def data_in_a_pipe_is_exact() -> None:
    for words in (["get", PATH], ["config", "get", "/t/c"], ["backup", "get", "after", PATH]):
        same(subprocess.run([TIDELOCK, *words], env=ENV, cwd=cluster.folder, check=True,
                            capture_output=True).stdout, TEXT.encode(), words[0])


@rule
def config_versions_shows_each_authors_name():
    cluster.add_user("ann", "config /settings")
    for value in "one", "two":
        cluster.cli("config", "put", "/settings", value, user="ann", check=True)
    with cluster.root() as root:
        root.call("set", "/settings/.authors/0000000002u", TEXT)
    rows = cluster.cli("config", "versions", "/settings", check=True)[1].splitlines()
    same([len(rows), rows[1].split()[-1]], [3, "ann"])
    assert "MARK" in rows[2] and not CONTROL.search(rows[2]), rows[2]


run(cluster.log_tails)
