"""upgrade_clients.py -- clients of release 0.2.0 work with this build's servers, and this build's
clients work with servers of release 0.2.0.

Method: the programs in tests/released use the C library, the Lua module and `tidelock`. The
Python, JavaScript, Go and Java clients of that release run its own conformance test, and so do
that release's drivers with the new packages.
"""
import functools
import os
import re
import shutil
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
sys.path.insert(0, os.path.join(HERE, "../../clients"))
from commands import Skipped, run_script  # noqa: E402
from mixed import NEW, Mixed, edit_file, released  # noqa: E402
from tidelock import begin, make_folder, rule, run, same  # noqa: E402

begin(600)
OLD = released("0.2.0")
OLD_SOURCE = os.path.join(OLD, "../../source")
NEW_SOURCE = os.path.join(HERE, "../../..")
PROGRAMS = os.path.join(HERE, "../../released")
C_PROGRAMS = ("ledger", "inventory", "leader", "nodes", "strange")


def check(*words: str, **environment: str) -> str:
    done = subprocess.run(words, env=dict(os.environ, **environment), capture_output=True,
                          text=True, timeout=900, check=False, stdin=subprocess.DEVNULL)
    same(done.returncode, 0, "exit status of %s (%s%s)" % (words, done.stdout, done.stderr))
    return done.stdout


def run_program(cluster: Mixed, clients: str, *words: str) -> str:
    """Runs a program with the library, module and `tidelock` of the directory `clients`."""
    build = os.path.join(clients, "..")
    return check(*words, TIDELOCK_SERVERS=cluster.servers, WORK=make_folder(),
                 PATH=clients + ":" + os.environ["PATH"], LD_LIBRARY_PATH=build,
                 LUA_CPATH=os.path.join(build, "lua/?.so;;"),
                 SESSION_FILE=os.path.join(make_folder(), "session"))


def empty_tree(cluster: Mixed) -> None:
    for name in cluster.succeed(NEW, "ls", "/").split():
        if name != "tidelock":
            cluster.succeed(NEW, "delete", "/" + name, "--recursive")


def compile_for_release(name: str) -> str:
    """Uses the header and the shared library of release 0.2.0."""
    binary = os.path.join(make_folder(), name)
    check("cc", "-std=gnu11", os.path.join(PROGRAMS, name + ".c"), "-o", binary,
          "-I" + os.path.join(OLD_SOURCE, "core/client"), "-L" + os.path.join(OLD, ".."),
          "-ltidelock", "-lpthread")
    return binary


binaries = [compile_for_release(name) for name in C_PROGRAMS]


def check_programs(clients: str, servers: str) -> None:
    cluster = Mixed([servers] * 3)
    for binary in binaries:
        run_program(cluster, clients, binary)
    for interpreter, script, output in (("lua5.4", "desk.lua", "2 tickets\n"),
                                        ("sh", "deploy.sh", "deployed\n")):
        empty_tree(cluster)
        same(run_program(cluster, clients, interpreter, os.path.join(PROGRAMS, script)), output,
             "output of " + script)
    cluster.close()


@functools.cache
def released_tests() -> str:
    """A copy of the released tests and clients that tolerates a busy machine."""
    top = make_folder()
    for name in "tests", "examples":
        shutil.copytree(os.path.join(OLD_SOURCE, name), os.path.join(top, name), symlinks=True)
    read = '[s.driver.do("next", s.at("one"), ANSWER_S * 1000)[0] for _ in range(%s)]'
    writes = "    versions: List[int] = []\n    waves = after = 0\n"
    # The last rule writes before its watch is armed, and then misses events that the snapshot has.
    edit_file(top + "/tests/clients/story.py",
              (writes, "    seen = " + read % 2 + "\n" + writes),
              ("seen = " + read % "count + 2", "seen += " + read % "count"),
              ("SESSION_MS = 3000", "SESSION_MS = 9000"),
              ("s.connect(10000)", "s.connect(30000)"),
              ("s.connect(2000)", "s.connect(4000)"), ("time.sleep(2.7)", "time.sleep(5.4)"))
    edit_file(top + "/tests/clients/orders.py", ("ANSWER_S = 15", "ANSWER_S = 60"))
    edit_file(top + "/tests/clients/conformance.py", ("begin(150)", "begin(600)"))
    # The mode of tests/clients/go/run, whose cache already has the standard library.
    edit_file(top + "/tests/cluster/clients.sh", ("GOFLAGS=-mod=mod", "GOFLAGS='-race -mod=mod'"))
    return os.path.join(top, "tests")


def build_with_server(programs: str) -> str:
    """A build directory with the released `tidelock`, whose `dev start` runs another server."""
    build = make_folder()
    os.mkdir(os.path.join(build, "bin"))
    shutil.copy(os.path.join(OLD, "tidelock"), os.path.join(build, "bin"))
    os.symlink(os.path.abspath(os.path.join(programs, "tidelockd")),
               os.path.join(build, "bin/tidelockd"))
    return build


@rule
def the_released_library_module_and_command_work_with_new_servers() -> None:
    check_programs(clients=OLD, servers=NEW)


@rule
def the_new_library_module_and_command_work_with_released_servers() -> None:
    check_programs(clients=NEW, servers=OLD)


@rule
def the_released_one_file_clients_work_with_new_servers() -> None:
    build = build_with_server(NEW)
    go_cache = os.path.abspath(os.path.join(NEW, "../clients/go/cache"))
    os.makedirs(go_cache, exist_ok=True)
    os.mkdir(os.path.join(build, "clients"))
    os.symlink(go_cache, os.path.join(build, "clients/cache"))
    output = check("sh", os.path.join(released_tests(), "cluster/clients.sh"), TIDELOCK_BUILD=build)
    print("".join(line for line in output.splitlines(True) if "left out" in line), end="")


@functools.cache
def ported_drivers() -> list[str]:
    """The released drivers, built against the new packages after a change of the import only."""
    with open(os.path.join(NEW_SOURCE, "clients/go/go.mod"), encoding="utf-8") as file:
        module = file.readline().split()[1]
    commands = []
    for language, name, old, new in (
            ("python", "driver.py", r"sys\.path\.insert\(.*\n.*\n", ""),
            ("javascript", "driver.js", r"\.\./\.\./examples/clients/javascript/", ""),
            ("go", "go/driver.go", '"example/tidelock"', 'tidelock "%s"' % module),
            ("java", "java/Driver.java", r"\A", "import tidelock.Tidelock;\n")):
        with open(os.path.join(OLD_SOURCE, "tests/clients", name), encoding="utf-8") as file:
            text, changes = re.subn(old, new, file.read())
        same(changes, 1, "the number of changes in " + name)
        source = os.path.join(make_folder(), os.path.basename(name))
        with open(source, "w", encoding="utf-8") as file:
            file.write(text)
        try:
            commands.append(run_script(language, "compat", source))
        except Skipped as e:
            print("# SKIP the %s package: %s" % (language, e))
    return commands


def check_ported_drivers(servers: str) -> None:
    check("python3", "-B", os.path.join(released_tests(), "clients/conformance.py"),
          *ported_drivers(), TIDELOCK_BUILD=build_with_server(servers))


@rule
def released_programs_work_with_the_new_packages() -> None:
    check_ported_drivers(NEW)


@rule
def the_new_packages_work_with_released_servers() -> None:
    check_ported_drivers(OLD)


run()
