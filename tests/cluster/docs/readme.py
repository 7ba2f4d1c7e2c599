"""readme.py -- what README.md and the pages of docs/ show is true: their programs are run.

Method: all blocks marked `sh` of a page are one script, all marked `lua` one program, and each
marked `c` is a program of its own. What cannot be run here (other machines, systemd, a watch
that goes on for ever) is marked `console`. The recipes of
docs/recipes/ are run by tests/project/guide.sh.
"""
import os
import re
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from lua_process import environment, sanitizer
from tidelock import BIN, Cluster, begin, make_folder, rule, run, same

ROOT = os.path.realpath(os.path.join(HERE, "../../.."))
BUILD = os.environ["TIDELOCK_BUILD"]
MSGPACK = "-lmsgpack-c" if subprocess.call(["pkg-config", "--exists", "msgpack-c"]) == 0 \
    else "-lmsgpackc"  # the library was renamed in version 6
LIMIT = 40
PRELUDE = 'local c <close> = assert(require "tidelock".connect { session = true })\n'

begin(200)
cluster = Cluster(3)
folder = make_folder()
os.symlink(BUILD, os.path.join(folder, "build"))
variables = dict(os.environ, TIDELOCK_SERVERS=cluster.servers,
                 PATH=BIN + os.pathsep + os.environ["PATH"])


def text_of(page):
    with open(os.path.join(ROOT, page)) as file:
        return file.read()


def blocks(page, language):
    found = re.findall(r"^```%s\n(.*?)^```$" % language, text_of(page), re.M | re.S)
    assert found, "%s has no block of %s" % (page, language)
    return found


def execute(*command, env=None):
    done = subprocess.run(command, env=env or variables, cwd=folder, capture_output=True,
                          text=True, timeout=LIMIT, stdin=subprocess.DEVNULL)
    errors = re.sub(r"tidelock: dev start: the admin page is at \S+\n", "", done.stderr)
    same((done.returncode, errors), (0, ""), " ".join(command)[:80])
    return done.stdout


def clear():
    """Each page begins with an empty tree."""
    for name in execute("tidelock", "ls", "/").split():
        if name != "tidelock":
            execute("tidelock", "delete", "/" + name, "--recursive")


def run_shell(page):
    """Without what builds and tests the whole, which this is a part of."""
    script = "".join(blocks(page, "sh")).replace("/tmp/tidelock-demo", os.path.join(folder, "cell"))
    return execute("sh", "-e", "-c", re.sub(r"^sh .*$", "", script, flags=re.M))


def run_lua(page):
    """A block that connects is for those behind it; each of these is by itself."""
    parts = blocks(page, "lua")
    program = "" if "require" in parts[0] else PRELUDE
    for part in parts:
        program += part if "require" in part else "do\n%send\n" % part
    with open(os.path.join(folder, "shown.lua"), "w") as file:
        file.write(program)
    return execute("lua5.4", "shown.lua", env=environment(TIDELOCK_SERVERS=cluster.servers))


def run_c(text):
    with open(os.path.join(folder, "shown.c"), "w") as file:
        file.write(text)
    sanitized = ["-fsanitize=address,undefined"] if sanitizer() else []
    execute("cc", "-Wall", "-Wextra", *sanitized, "shown.c", "-I" + ROOT + "/core/client",
            "build/libtidelock.a", MSGPACK, "-lxxhash", "-lpthread", "-o", "shown")
    return execute("./shown")


@rule
def the_first_screen_goes_as_shown():
    out = run_shell("README.md")
    assert '{"released":true}' in out and '"status"' not in out, "the lock over HTTP: " + out
    assert "I am the leader\n" in out, out
    assert out.index("\n97\n") < out.index("\n94\n"), "a recipe, before and after a kill: " + out


@rule
def the_python_of_the_readme():
    program = os.path.join(folder, "readme.py")
    with open(program, "w", encoding="utf-8") as file:
        file.write(blocks("README.md", "python")[0])
    execute("sh", "-c", execute(ROOT + "/tests/clients/python/run", "compat", program))
    same(execute("tidelock", "get", "/ledger"), "paid", "what it wrote")


@rule
def the_page_about_the_shell():
    clear()
    out = run_shell("docs/clients/cli.md")
    assert "/jobs/0000000000\n" in out and "colour = blue{" in out, out
    assert "- colour = blue\n+ colour = red\n" in out and '"version":4' in out, out
    same(execute("tidelock", "get", "/ledger"), "paid", "the guarded write")


@rule
def the_page_about_http():
    out = run_shell("docs/clients/http.md")
    same(re.findall(r'"name":"(\w+)"', out), ["guard_failed"], "the errors in " + out)
    for shown in 'blue{"children":["colour"]', '"data":"red"', '{"released":true}', '{"done":true}':
        assert shown in out, shown + " is missing in " + out
    same(out.splitlines()[-1], out.splitlines()[-2], "the result of a retry")


@rule
def the_page_about_locks():
    clear()
    same(run_shell("docs/clients/jobs-under-a-lock.md"),
         "one machine at a time\n/migrated\nreport created\nsent\n", "each once")


@rule
def the_page_about_c():
    clear()
    execute("tidelock", "create", "/ledger")
    execute("tidelock", "config", "put", "/config/app", "blue")
    paid, leads, shuts_down, follows = blocks("docs/clients/c.md", "c")
    run_c(paid)
    run_c(leads)
    same(execute("tidelock", "get", "/rounds").strip(), "3", "the leader loop's work")
    run_c(shuts_down)
    same(execute("tidelock", "get", "/ledger"), "paid", "the guarded write")
    same(sorted(run_c(follows).splitlines()),
         ["elected", "term ended: session_expired", "version 1: blue"], "callbacks, to the end")


@rule
def the_page_about_lua():
    clear()
    out = run_lua("docs/clients/lua.md")
    assert "limits\n" in out and "host-7\n" in out and "1\tcolour = blue\n" in out, out
    same(execute("tidelock", "get", "/ledger"), "closed", "the guarded writes")


@rule
def the_page_about_a_server_within_the_program():
    same(run_lua("docs/clients/embedded-server.md"), "", "what it prints")


@rule
def the_local_cluster_of_the_install_page():
    assert "leader" in run_shell("docs/getting-started/install.md")


run(cluster.log_tails)
