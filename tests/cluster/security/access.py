"""access.py -- users get access files, which work with every kind of client.

Method: three closed servers. Root starts on a server's admin.sock. All later steps use access
files, from the command line and from a Lua program, which uses libtidelock. At the end, all files
and output are searched for leaked keys.
"""
import json
import os
import subprocess
import sys
from typing import Dict

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, TIDELOCKD, Cluster, begin, make_folder, rule,  # noqa: E402
                      run, same, wait_for)

begin(60)
folder = make_folder()
for name in ("TIDELOCK_TLS", "TIDELOCK_ACCESS", "TIDELOCK_SERVERS"):
    os.environ.pop(name, None)
subprocess.run([TIDELOCK, "cert", "new", "prod"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
os.environ["TIDELOCK_TLS"] = os.path.join(folder, "ca.pem")  # for the test's own connections
cluster = Cluster(3, "--tls", os.path.join(folder, "server.pem"), "--access", "closed",
                  "--election-min-ms", "1500", "--election-max-ms", "2000")
ROOT = "unix:" + os.path.join(cluster.dir, "node-1", "admin.sock")
keys: Dict[str, str] = {}  # every key that was issued, by file


def tell(*args: str, access: str = "", **env: str) -> subprocess.CompletedProcess[str]:
    """Runs a command with this access file and no other credentials."""
    every = {k: v for k, v in os.environ.items() if not k.startswith("TIDELOCK_TLS")}
    if access:
        every["TIDELOCK_ACCESS"] = access
    return subprocess.run([TIDELOCK, *args], cwd=folder, env=dict(every, **env), timeout=30,
                          capture_output=True, text=True, check=False)


def key_in(file: str) -> str:
    with open(os.path.join(folder, file), encoding="ascii") as text:
        return next(line[6:].strip() for line in text if line.startswith("key = "))


def good(done: subprocess.CompletedProcess[str]) -> str:
    same((done.returncode, done.stderr), (0, ""), " ".join(done.args[1:]))
    return done.stdout


@rule
def root_lets_the_first_user_in_and_nobody_was_in_before() -> None:
    done = tell("user", "add", "ann", "--admin", "--servers", ROOT)
    same((done.returncode, done.stdout), (0, "ann.access\n"), "user add: " + done.stderr)
    same(os.stat(os.path.join(folder, "ann.access")).st_mode & 0o777, 0o600, "its mode")
    keys["ann.access"] = key_in("ann.access")
    good(tell("create", "/apps/web", "x", "--parents", access="ann.access"))
    same(good(tell("get", "/apps/web", access="ann.access")), "x", "the node")


@rule
def a_file_is_never_written_over_and_a_user_may_have_several() -> None:
    done = tell("user", "add", "ann", "--admin", access="ann.access")
    same(done.returncode, 5, "the status")
    assert "ann.access already exists" in done.stderr, done.stderr
    same(key_in("ann.access"), keys["ann.access"], "the key")
    good(tell("user", "add", "ann", "--note", "laptop", "--to", "laptop.access",
              access="ann.access"))
    keys["laptop.access"] = key_in("laptop.access")
    users = json.loads(good(tell("user", "list", "-o", "json", access="laptop.access")))["users"]
    same([(u["name"], len(u["keys"])) for u in users], [("ann", 2)], "the users")


@rule
def where_no_file_can_be_written_there_is_no_user() -> None:
    done = tell("user", "add", "bob", "--to", "no/folder", access="ann.access")
    same(done.returncode, 1, "status")
    assert "bob" not in good(tell("user", "list", access="ann.access"))


PROGRAM = """
local tidelock <const> = require "tidelock"
local c <close> = assert(tidelock.connect { access = "web.access", session = true })
assert(c:create("/from-lua", "1"))
for _ in io.lines() do print((assert(c:get("/from-lua")))) io.stdout:flush() end
"""


@rule
def a_program_goes_on_when_its_key_is_replaced() -> None:
    good(tell("user", "add", "web", "--admin", access="ann.access"))
    keys["web.access"] = key_in("web.access")
    with subprocess.Popen(["lua5.4", "-e", PROGRAM], cwd=folder, text=True, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE,
                          env={"LUA_CPATH": os.environ["TIDELOCK_BUILD"] + "/lua/?.so",
                               "PATH": os.environ["PATH"]}) as program:
        assert program.stdin and program.stdout
        program.stdin.write("\n")
        program.stdin.flush()
        same(program.stdout.readline(), "1\n", "the first answer")
        good(tell("user", "add", "web", "--to", "new.access", access="ann.access"))
        keys["new.access"] = key_in("new.access")
        os.replace(os.path.join(folder, "new.access"), os.path.join(folder, "web.access"))
        number = keys["web.access"].split(".")[1]
        good(tell("user", "remove", "web", "--key", number, access="ann.access"))
        program.stdin.write("\n")
        program.stdin.flush()
        same(program.stdout.readline(), "1\n", "the second answer")
        program.stdin.close()
        same(program.wait(10), 0, "the program's status")


@rule
def who_was_removed_is_told_so() -> None:
    good(tell("user", "remove", "web", access="ann.access"))
    done = tell("get", "/", "--servers", cluster.addresses[0], access="web.access")
    assert done.returncode != 0 and "bad_key" in done.stderr, done.stderr


@rule
def a_request_that_waits_is_not_granted_to_a_deleted_key() -> None:
    good(tell("user", "add", "job", access="ann.access"))
    keys["job.access"] = key_in("job.access")
    good(tell("user", "allow", "job", "lock", "/locks", access="ann.access"))
    done, free = os.path.join(folder, "done"), os.path.join(folder, "free")

    def lock(access: str, command: str) -> subprocess.Popen[str]:
        return subprocess.Popen([TIDELOCK, "lock", "/locks/a", "--", "sh", "-c", command],
                                text=True, cwd=folder, env=dict(os.environ, TIDELOCK_ACCESS=access),
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    with lock("ann.access", "echo holds; read x < free") as holder:
        os.mkfifo(free)
        assert holder.stdout
        same(holder.stdout.readline(), "holds\n", "the holder")
        with lock("job.access", "touch done") as waiter:
            wait_for(lambda: "job" in tell("why", "/locks/a", access="ann.access").stdout or
                     len(tell("ls", "/locks/a/queue", access="ann.access").stdout) > 0, "it waits")
            good(tell("user", "remove", "job", access="ann.access"))
            with open(free, "w", encoding="ascii") as file:
                file.write("\n")
            same(holder.wait(20), 0, "the holder's status")
            good(tell("lock", "/locks/a", "--", "true", access="ann.access"))
            waiter.terminate()
            waiter.communicate(timeout=20)
    assert not os.path.exists(done), "a deleted key got the lock"


@rule
def a_key_stands_nowhere_but_in_its_file() -> None:
    secrets = [key.split(".")[2].encode() for key in keys.values()]
    assert len(secrets) == 5 and all(len(s) > 40 for s in secrets)
    seen = [subprocess.run([TIDELOCKD, "log", "dump", os.path.join(cluster.dir, "node-1")],
                           capture_output=True, timeout=30, check=False).stdout]
    assert b"/tidelock/access" in seen[0] or len(seen[0]) > 1000, seen[0]
    for where, _, names in os.walk(cluster.dir):
        for name in names:
            if os.path.isfile(os.path.join(where, name)):
                with open(os.path.join(where, name), "rb") as file:
                    seen.append(file.read())
    for node in cluster.status():
        for what in ("cmdline", "environ"):
            with open("/proc/%d/%s" % (node["pid"], what), "rb") as file:
                seen.append(file.read())
    assert not any(s in text for s in secrets for text in seen)


run(cluster.log_tails)
