"""released.py -- programs that follow the manual of the previous release work with the current
servers, header, library, module and commands. Clients of that release tolerate newer servers.

Method: see tests/released/README.md. All programs use one cluster. Each starts with an empty tree,
prints any problem, and exits with 0 on success.
"""
import os
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from future_server import grow  # noqa: E402
from mixed import released  # noqa: E402
from tidelock import BIN, Cluster, begin, make_folder, rule, run, same  # noqa: E402

TOP = os.path.join(HERE, "../../..")
PROGRAMS = os.path.join(HERE, "../../released")
SOURCE = os.environ.get("TIDELOCK_SOURCE", TOP)
BUILD = os.path.abspath(os.environ["TIDELOCK_BUILD"])
C_PROGRAMS = ("ledger", "inventory", "leader", "nodes", "strange")

begin(900)  # the programs of that release may have to be built first
folder = make_folder()
cluster = Cluster(3)


def command(*words: str, **more: str) -> str:
    """Returns the command's output. It must exit with 0."""
    env = dict(os.environ, PATH=BIN + ":" + os.environ["PATH"], WORK=make_folder(),
               LUA_CPATH=os.path.join(BUILD, "lua/?.so;;"))
    env.update({"TIDELOCK_SERVERS": cluster.servers, **more})
    done = subprocess.run(words, env=env, capture_output=True, text=True, timeout=100, check=False,
                          stdin=subprocess.DEVNULL)
    assert done.returncode == 0, "%s ended with %d: %s%s" % (words, done.returncode, done.stdout,
                                                             done.stderr)
    return done.stdout


def build(program: str, header: str, library: str) -> str:
    """Compiles the program as that release's documentation describes."""
    out = os.path.join(make_folder(), program)
    command("cc", "-std=gnu11", "-Wall", "-Werror", os.path.join(PROGRAMS, program + ".c"),
            "-I" + header, library, "-lmsgpackc", "-lxxhash", "-lpthread", "-o", out)
    return out


def clean(servers: str = "") -> None:
    """Empties the tree for the next program."""
    servers = servers or cluster.servers
    for name in command("tidelock", "ls", "/", TIDELOCK_SERVERS=servers).split("\n"):
        if name not in ("", "tidelock"):
            command("tidelock", "delete", "/" + name, "--recursive", TIDELOCK_SERVERS=servers)


@rule
def c_programs_are_built_and_run() -> None:
    for program in C_PROGRAMS:
        done = build(program, os.path.join(SOURCE, "core/client"),
                     os.path.join(BUILD, "libtidelock.a"))
        command(done, SESSION_FILE=os.path.join(folder, "session"))
    clean()


@rule
def a_lua_program_runs() -> None:
    same(command("lua5.4", os.path.join(PROGRAMS, "desk.lua")), "2 tickets\n", "its output")
    clean()


@rule
def a_client_of_the_protocol_runs() -> None:
    same(command("/usr/bin/python3", "-B", os.path.join(PROGRAMS, "wire.py")), "spoken\n",
         "its output")
    clean()


@rule
def recipes_pass_their_tests() -> None:
    for recipe in ("stock", "crew"):
        path = os.path.join(PROGRAMS, recipe + ".lua")
        command("tidelock", "recipe", "check", path)
        assert "not ok" not in command("tidelock", "recipe", "test", path)


@rule
def a_script_runs() -> None:
    same(command("sh", os.path.join(PROGRAMS, "deploy.sh")), "deployed\n", "its output")
    for recipe in ("stock", "crew"):
        command("tidelock", "recipe", "rm", recipe)
    clean()


@rule
def clients_of_that_release_work_with_servers_that_say_more() -> None:
    old = os.path.dirname(released())
    header = os.path.join(old, "../source/core/client")
    servers = grow(cluster.addresses)
    for program in C_PROGRAMS:
        done = build(program, header, os.path.join(old, "libtidelock.a"))
        said = command(done, TIDELOCK_SERVERS=servers, SESSION_FILE=os.path.join(folder, "other"))
        if program == "strange":
            assert "no client of today knows this" in said, said


@rule
def todays_clients_work_with_servers_that_say_more() -> None:
    servers = grow(cluster.addresses, kinds=True)
    clean()
    for program in C_PROGRAMS:
        done = build(program, os.path.join(SOURCE, "core/client"),
                     os.path.join(BUILD, "libtidelock.a"))
        command(done, TIDELOCK_SERVERS=servers, SESSION_FILE=os.path.join(folder, "fourth"))
    clean()
    for words in (["lua5.4", "desk.lua"], ["sh", "deploy.sh"]):
        command(words[0], os.path.join(PROGRAMS, words[1]), TIDELOCK_SERVERS=servers)
        clean()


run(cluster.log_tails)
