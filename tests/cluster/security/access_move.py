"""access_move.py -- a running open cluster becomes a closed one, and no client has an error.

Method: three machines (tests/lib/machines.py) follow the steps in docs/operations/security.md for a
running cluster, one server at a time. An anonymous client works until it gets an access file, and
then a client with that file works until the end; each exits at its first error.
"""
import concurrent.futures
import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import machines  # noqa: E402
from tidelock import (TIDELOCK, adopt, begin, make_folder, rule, run, same,  # noqa: E402
                      wait_for)

WHY = machines.missing()
if WHY:
    print("1..0 # SKIP " + WHY)
    sys.exit(0)
machines.enter()
begin(90)
SERVERS = "10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400"
CONFIG = "/etc/tidelock/tidelockd.conf"
PROGRAM = """
local tidelock <const> = require "tidelock"
local c <close> = assert(tidelock.connect { session = true, timeout_ms = 30000 })
local count, stop = 0, nil
repeat
    assert(c:set(arg[2], tostring(count)))
    assert(assert(c:get(arg[2])) == tostring(count))
    count = count + 1
    if count == 1 then print("works") io.stdout:flush() end
    stop = io.open(arg[1])
until stop
print(count)
"""
servers = machines.make(3)
own = make_folder()


class Worker:
    """A program that works until it is stopped or gets an error."""

    def __init__(self, name: str, **env: str) -> None:
        self.stop = os.path.join(own, name + ".stop")
        script = os.path.join(own, "program.lua")
        with open(script, "w", encoding="ascii") as file:
            file.write(PROGRAM)
        self.process = subprocess.Popen(  # pylint: disable=consider-using-with
            ["lua5.4", script, self.stop, "/apps/" + name], cwd=own, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            env=dict(env, LUA_CPATH=os.environ["TIDELOCK_BUILD"] + "/lua/?.so",
                     PATH=os.environ["PATH"]))
        adopt(self.process.pid)
        assert self.process.stdout and self.process.stderr
        if self.process.stdout.readline() != "works\n":
            raise AssertionError("a program does not begin: " + self.process.stderr.read())

    def end(self) -> int:
        """Returns the number of writes. Fails if the worker had an error."""
        with open(self.stop, "w", encoding="ascii"):
            pass
        out, errors = self.process.communicate(timeout=40)
        same((self.process.returncode, errors), (0, ""), "the program")
        return int(out)


def tell(*args: str, **env: str) -> str:
    done = subprocess.run([TIDELOCK, *args], cwd=own, capture_output=True, text=True, timeout=40,
                          env=dict(env, PATH=os.environ["PATH"]), check=False)
    same(done.returncode, 0, " ".join(args) + ": " + done.stderr)
    if args[0] == "user":  # it runs while the servers are permissive
        assert "permissions are not enforced" in done.stderr, done.stderr
    else:
        same(done.stderr, "", " ".join(args))
    return done.stdout


def restart_each(command: str) -> None:
    """Restarts the servers one at a time, and waits for all three after each."""
    for server in servers:
        server.do(command)
        server.do("systemctl restart tidelockd")
        wait_for(lambda: servers[0].run("tidelock get / && tidelock status --check").returncode == 0
                 and server.run("tidelock get /").returncode == 0, "all three are there")


def check_suggested_rules() -> None:
    """Root's own commands add no line, and a lock needs no rule for its reads and writes."""
    tell("user", "add", "job", TIDELOCK_ACCESS="ann.access")
    for _ in range(3):
        tell("lock", "/locks/job", "--", "true", TIDELOCK_ACCESS="job.access")
        tell("create", "/apps/item-", "--sequential", TIDELOCK_ACCESS="job.access")
    rules = re.findall(r"requires: (.*)", servers[0].do("tidelock user refused job"))
    same([text for text in rules if not text.startswith("allow lock /locks/job")],
         ["allow create /apps"], "rules beside those of the lock")
    assert 1 < len(rules) == len(set(rules)), rules
    print("# " + ", ".join(rules))
    before = servers[0].do("tidelock user refused anybody")
    servers[0].do("tidelock doctor; tidelock session list && tidelock backup save - >/dev/null")
    same(servers[0].do("tidelock user refused anybody"), before, "the requests without a key")


@rule
def status_and_doctor_report_an_open_server_that_others_can_reach() -> None:
    with concurrent.futures.ThreadPoolExecutor() as pool:  # `init` waits for the servers
        init = pool.submit(servers[0].do, "tidelock init")
        for server in reversed(servers):
            server.do("systemctl restart tidelockd")
        init.result()
    wait_for(lambda: servers[0].run("tidelock get /").returncode == 0, "the first server serves")
    for command, status in (("status", 0), ("doctor", 1)):
        done = servers[0].run("tidelock %s 2>&1" % command)
        same(done.returncode, status, command)
        for number in (1, 2, 3):
            assert "server %d does not require authentication: any" % number in done.stdout, done


@rule
def clients_without_a_name_work_while_servers_learn_to_encrypt() -> None:
    servers[0].do("tidelock upgrade finish; tidelock create /apps/old 0 --parents")
    servers[0].do("tidelock create /apps/new 0")
    old = Worker("old", TIDELOCK_SERVERS=SERVERS)
    tell("cert", "new", "prod")
    for server in servers:
        shutil.copy(os.path.join(own, "server.pem"), server.root + "/etc/tidelock/")
        server.do("chown tidelock: /etc/tidelock/server.pem")
    restart_each("sed -i 's|access = open|tls = /etc/tidelock/server.pem\\naccess = permissive|' "
                 + CONFIG)
    servers[0].do("sudo tidelock user add ann --admin --to /etc/tidelock/ann.access")
    shutil.move(servers[0].root + "/etc/tidelock/ann.access", own)
    tell("user", "add", "web", TIDELOCK_ACCESS="ann.access")
    tell("user", "allow", "web", "read,write", "/apps/new", TIDELOCK_ACCESS="ann.access")
    new = Worker("new", TIDELOCK_ACCESS="web.access")
    print("# the old program has written %d times" % old.end())
    check_suggested_rules()
    restart_each("sed -i 's/access = permissive/access = closed/' " + CONFIG)
    print("# the new one %d times" % new.end())


@rule
def strangers_are_shut_out_from_then_on() -> None:
    for tls, error in (("", "tls_required"), ("ca.pem", "not_permitted")):
        done = subprocess.run([TIDELOCK, "get", "/apps/new"], cwd=own, capture_output=True,
                              text=True, timeout=40, check=False,
                              env={"TIDELOCK_SERVERS": SERVERS, "TIDELOCK_TLS": tls})
        assert done.returncode != 0 and done.stdout == "", done
        assert error in done.stderr or "only TLS connections" in done.stderr, done


@rule
def root_reaches_every_server_also_when_it_names_the_local_socket() -> None:
    done = servers[0].run("tidelock cert show --servers unix:/var/lib/tidelock/admin.sock")
    same((done.returncode, done.stdout.count("root CA")), (0, 3), done.stdout)


def show() -> None:
    for server in servers:
        print("# " + server.log()[-1500:].replace("\n", "\n# "))


run(show)
