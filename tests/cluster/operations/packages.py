"""packages.py -- installs and upgrades the Debian packages of this build.

Method: dpkg installs them into an empty directory and runs their scripts there. The programs use
this machine's libraries. Three servers keep serving while the packages are reinstalled, as in an
upgrade.
"""
import glob
import os
import shutil
import subprocess
import sys
import threading
from typing import Dict, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
import tidelock as lib  # noqa: E402
from tidelock import begin, make_folder, rule, run, same, wait_for  # noqa: E402

CHECKOUT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
NAMES = ["libtidelock-dev", "libtidelock-local0", "libtidelock0", "lua-tidelock",
         "python3-tidelock", "tidelock", "tidelock-server"]
PROGRAM = r"""
#include <stdlib.h>
#include <tidelock.h>

int main(void)
{
    const tl_options options = { .servers = getenv("TIDELOCK_SERVERS"),
                                 .session_timeout_ms = 10000 };
    tl_client *c = NULL;
    tl_lock lock;

    if (tl_connect(&options, &c) != 0 || tl_lock_acquire(c, "/locks/c", 0, &lock) != 0) return 1;
    const tl_guard guard = { lock.path, lock.token };
    const int code = tl_create(c, "/from-c", "x", 1, 0, &guard, NULL, NULL);
    tl_lock_release(c, &lock);
    tl_close(c);
    return code;
}
"""

begin(400)
folder = make_folder()
root, made = os.path.join(folder, "root"), os.path.join(folder, "made")
os.makedirs(os.path.join(root, "var/lib/dpkg/updates"))
os.makedirs(os.path.join(root, "etc"))
open(os.path.join(root, "var/lib/dpkg/status"), "w", encoding="ascii").close()


def tell(*command: str, **environment: str) -> str:
    done = subprocess.run(command, env=dict(os.environ, **environment), cwd=folder, text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False)
    assert done.returncode == 0, "%s: %s" % (" ".join(command)[:200], done.stdout[-3000:])
    return done.stdout


def dpkg(*words: str) -> str:
    return tell("dpkg", "--root=" + root, "--force-script-chrootless", "--force-not-root",
                "--force-depends", "--force-bad-path", *words)


if not shutil.which("systemd-sysusers"):  # the only part of systemd that the packages need
    os.mkdir(folder + "/bin")
    with open(folder + "/bin/systemd-sysusers", "w", encoding="ascii") as stand_in:
        stand_in.write("#!/bin/sh\necho tidelock:x:999:999::/: >>\"$DPKG_ROOT/etc/passwd\"\n")
    os.chmod(folder + "/bin/systemd-sysusers", 0o755)
    os.environ["PATH"] += ":" + folder + "/bin"


def inside(*path: str) -> str:
    return os.path.join(root, *path)


def files(below: str) -> List[str]:
    return sorted(os.path.join(at, name) for at, _, names in os.walk(inside(below))
                  for name in names)


def found(pattern: str) -> str:
    return next(iter(glob.glob(inside(pattern), recursive=True)))


tell("sh", CHECKOUT + "/cli/packaging/packages.sh", made, DEB_BUILD_OPTIONS="noautodbgsym",
     DPKG_DEB_COMPRESSOR_TYPE="none")
packages = sorted(glob.glob(made + "/*.deb"))
installed = dpkg("--install", *packages)
lib.TIDELOCK = inside("usr/bin/tidelock")
cluster = lib.Cluster(3)


@rule
def there_is_a_package_for_each_use() -> None:
    same(sorted(os.path.basename(p).split("_")[0] for p in packages), NAMES, "packages")


@rule
def every_page_of_the_manual_is_installed_under_its_own_name() -> None:
    pages = glob.glob(os.path.join(CHECKOUT, "docs/**/*.md"), recursive=True)
    assert pages
    for page in pages:
        found("usr/share/doc/tidelock/" + os.path.relpath(page, CHECKOUT))


@rule
def debian_has_what_they_depend_on() -> None:
    """apt only simulates the installation."""
    plan = tell("apt-get", "--simulate", "--no-install-recommends", "install", *packages)
    for name in NAMES:
        assert "\nInst %s (" % name in plan, plan


@rule
def what_is_installed_starts_nothing_without_a_configuration() -> None:
    assert "still running" not in installed, installed
    with open(inside("etc/passwd"), encoding="utf-8") as users:
        assert "tidelock:" in users.read(), "the server's user"
    same(os.path.exists(inside("etc/tidelock")), False, "a configuration")
    with open(found("lib/systemd/system/tidelockd.service"), encoding="utf-8") as file:
        unit = file.read()
    assert "\nConditionPathExists=/etc/tidelock/tidelockd.conf\n" in unit
    assert "\nExecStart=/usr/bin/tidelockd " in unit
    wanted = inside("etc/systemd/system/multi-user.target.wants/tidelockd.service")
    same(os.path.lexists(wanted), True, "it starts with the machine, once it has one")


def use(command: List[str], **environment: str) -> None:
    libraries = os.path.dirname(found("usr/lib/**/libtidelock.so.0"))
    tell(*command, LD_LIBRARY_PATH=libraries, TIDELOCK_SERVERS=cluster.servers, **environment)


@rule
def a_c_program_finds_the_library_by_pkg_config() -> None:
    with open(folder + "/program.c", "w", encoding="ascii") as file:
        file.write(PROGRAM)
    flags = tell("pkg-config", "--cflags", "--libs", "tidelock",
                 PKG_CONFIG_PATH=os.path.dirname(found("usr/lib/**/tidelock.pc")))
    tell("cc", "program.c", "-o", "program", *flags.split())
    use(["./program"])


@rule
def a_c_program_finds_the_library_by_cmake() -> None:
    with open(folder + "/CMakeLists.txt", "w", encoding="ascii") as file:
        file.write("cmake_minimum_required(VERSION 3.25)\nproject(program C)\n"
                   "find_package(tidelock REQUIRED)\nadd_executable(by-cmake program.c)\n"
                   "target_link_libraries(by-cmake tidelock::client)\n")
    tell("cmake", "-S", ".", "-B", "cmake", "-DCMAKE_PREFIX_PATH=" + inside("usr"))
    tell("cmake", "--build", "cmake")
    use([lib.TIDELOCK, "delete", "/from-c"])
    use(["cmake/by-cmake"])


@rule
def a_stock_lua_finds_the_module() -> None:
    module = os.path.dirname(found("usr/lib/**/5.4/tidelock.so"))
    use(["lua5.4", "-e", """
        local c <close> = assert(require("tidelock").connect { session = true })
        local lock <close> = assert(c:lock("/locks/lua"))
        assert(c:create("/from-lua", "x", { guard = lock }))"""], LUA_CPATH=module + "/?.so")


@rule
def a_stock_python_finds_the_module() -> None:
    use(["/usr/bin/python3", "-B", "-c", """if True:
        import tidelock
        with tidelock.Client() as client, client.lock("/locks/python") as lock:
            client.create("/from-python", b"x", guard=lock)
        """], PYTHONPATH=os.path.dirname(found("usr/lib/python3/dist-packages/tidelock")))


class Load(threading.Thread):
    """Writes until it is stopped, each value once, and records the longest wait."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.session, self.writes, self.stops = lib.Session(cluster.addresses), 0, False
        self.session.write("create", "/load", b"")
        self.start()

    def run(self) -> None:
        while not self.stops:
            self.session.write("set", "/load", b"%d" % self.writes, version=self.writes)
            self.writes += 1

    def goes_on(self) -> None:
        before = self.writes
        wait_for(lambda: self.writes > before + 10, "writes go on")

    def end(self) -> None:
        self.stops = True
        self.join(30)
        with cluster.connect(1) as c:
            same(c.call("stat", "/load")["stat"]["version"], self.writes, "writes, each once")


def pids() -> Dict[int, int]:
    return {n["id"]: n["pid"] for n in cluster.status()}


@rule
def an_upgrade_restarts_no_server_and_the_command_for_it_one_after_the_other() -> None:
    load, before = Load(), pids()
    load.goes_on()
    dpkg("--install", *packages)
    load.goes_on()
    same(pids(), before, "the servers' processes")
    alone = "mkdir turn || exit 1; \"$@\"; done=$?; rmdir turn; exit $done"
    each = [subprocess.Popen(
        [lib.TIDELOCK, "restart", address, "--servers", cluster.servers, "--",
         "sh", "-c", alone, "sh",
         lib.TIDELOCK, "dev", "restart", "--dir", cluster.dir, "--node", str(node)],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, cwd=folder)
        for node, address in cluster.nodes.items()]
    for process in each:
        lib.adopt(process.pid)
    for process in each:
        said = process.communicate(timeout=60)[0]
        same(process.returncode, 0, "its exit status, with " + said)
    after = pids()
    same([node for node in before if before[node] == after[node]], [], "servers of the old version")
    load.goes_on()
    load.end()


@rule
def a_server_that_the_others_need_is_not_restarted() -> None:
    needed, other = sorted(cluster.nodes)[:2]
    cluster.kill(other)
    done = subprocess.run([lib.TIDELOCK, "restart", cluster.nodes[needed], "--timeout", "2s",
                           "--servers", cluster.servers, "--", "touch", folder + "/restarted"],
                          capture_output=True, text=True, timeout=30, check=False)
    same(done.returncode, 7, "the exit status")
    assert "without a quorum" in done.stderr, done.stderr
    same(os.path.exists(folder + "/restarted"), False, "it was restarted")


@rule
def purged_they_leave_the_data_and_say_so() -> None:
    os.makedirs(inside("var/lib/tidelock/log"))
    dpkg("--remove", *NAMES)
    said = dpkg("--purge", *NAMES)
    assert "/var/lib/tidelock was not deleted" in said, said
    same(os.path.isdir(inside("var/lib/tidelock/log")), True, "the data is there")
    same(files("usr") + files("lib"), [], "files that are left")
    same([f for f in files("etc") if "tidelock" in f[len(root):]], [], "settings that are left")


run(cluster.log_tails)
