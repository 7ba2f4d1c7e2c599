"""machines.py -- simulates several machines, each with its own network, /etc and /var/lib.

The test re-executes itself in new namespaces, so it affects nothing outside and leaves nothing
behind. It needs root and `ip` (iproute2); machines.missing() reports what is lacking. The machines
are 10.0.0.1, 10.0.0.2, ..., and the test itself is the administrator's machine, 10.0.0.100. Each
machine supports `systemctl restart tidelockd` and `sudo`.
"""
import ctypes
import os
import shutil
import subprocess
import sys
from typing import List

from tidelock import BIN, adopt, make_folder

HERE = "TIDELOCK_TEST_MACHINES"  # set within the namespaces
ANN = 7401  # a user of these machines

SYSTEMCTL = """#!/bin/sh
# Stands in for systemd: `systemctl restart tidelockd`
set -eu
[ "$1 ${2%.service}" = "restart tidelockd" ] || { echo "systemctl: not here: $*" >&2; exit 1; }
pid=/run/tidelockd.pid
if [ -f "$pid" ]; then
    old=$(cat "$pid")
    kill "$old"
    while kill -0 "$old" 2>/dev/null; do sleep 0.05; done
fi
setsid setpriv --reuid tidelock --regid tidelock --clear-groups tidelockd \\
    --config /etc/tidelock/tidelockd.conf >>/run/tidelockd.log 2>&1 </dev/null &
echo $! >"$pid"
"""

SUDO = '#!/bin/sh\nexec env -u TIDELOCK_ACCESS -u TIDELOCK_SERVERS -u TIDELOCK_TLS "$@"\n'


def missing() -> str:
    """Returns why machines cannot be simulated, or ""."""
    if os.geteuid() != 0:
        return "it needs root"
    for program in ("ip", "unshare", "nsenter", "setpriv"):
        if shutil.which(program) is None:
            return "it needs `%s`" % program
    done = subprocess.run(["unshare", "--net", "--mount", "true"], capture_output=True, check=False)
    return "" if done.returncode == 0 else "namespaces cannot be made here"


def enter() -> None:
    """Re-executes this program in its own namespaces."""
    if os.environ.get(HERE):
        return
    os.environ[HERE] = "1"
    os.execvp("unshare", ["unshare", "--net", "--mount", "--propagation", "private",
                          sys.executable, "-B", *sys.argv])


def tell(*words: str) -> None:
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def write(path: str, text: str, mode: int = 0o644) -> None:
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    os.chmod(path, mode)


def end_with_parent() -> None:
    ctypes.CDLL(None).prctl(1, 9)  # PR_SET_PDEATHSIG, SIGKILL


class Machine:
    """One machine. Its processes end with run() or with the test."""

    def __init__(self, number: int, of: int) -> None:
        self.address = "10.0.0.%d" % number
        self.root = make_folder()
        self.holder = subprocess.Popen(  # pylint: disable=consider-using-with
            ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c",
             "while :; do sleep 1000 & wait; done"],  # it reaps what servers leave behind
            preexec_fn=end_with_parent)
        adopt(self.holder.pid)
        self.pid = self.wait_inside()
        self.give_files(number, of)
        self.give_network(number)

    def wait_inside(self) -> int:
        """Returns the machine's first process, whose namespaces define the machine."""
        while True:
            with open("/proc/%d/task/%d/children" % (self.holder.pid, self.holder.pid),
                      encoding="ascii") as file:
                children = file.read().split()
            if children and not os.readlink("/proc/%s/exe" % children[0]).endswith("/unshare"):
                return int(children[0])

    def run(self, command: str, user: int = 0,
            folder: str = "/") -> subprocess.CompletedProcess[str]:
        """Runs shell commands on the machine, as root or another user."""
        env = {"PATH": "/usr/local/bin:" + os.environ["PATH"]}
        if user == 0:
            env.update(SUDO_UID=str(ANN), SUDO_GID=str(ANN))
        return subprocess.run(["nsenter", "-t", str(self.pid), "--net", "--mount", "--pid",
                               "setpriv", "--reuid", str(user), "--regid", str(user),
                               "--clear-groups", "sh", "-c", 'cd "$0" && eval "$1"', folder,
                               command],
                              capture_output=True, text=True, timeout=60, check=False, env=env)

    def do(self, command: str, user: int = 0, folder: str = "/") -> str:
        done = self.run(command, user, folder)
        assert done.returncode == 0, "%s: %s: %s" % (self.address, command, done.stderr)
        return done.stdout

    def give_files(self, number: int, of: int) -> None:
        etc, var, programs, run = (os.path.join(self.root, n) for n in ("etc", "var", "bin", "run"))
        shutil.copytree("/etc", etc, symlinks=True, ignore_dangling_symlinks=True)
        for folder in (var, programs, run, os.path.join(var, "tidelock")):
            os.mkdir(folder)
        os.chmod(self.root, 0o755)
        with open(os.path.join(etc, "passwd"), "a", encoding="ascii") as file:
            file.write("tidelock:x:7400:7400::/var/lib/tidelock:/usr/sbin/nologin\n")
        with open(os.path.join(etc, "group"), "a", encoding="ascii") as file:
            file.write("tidelock:x:7400:\n")
        os.chown(os.path.join(var, "tidelock"), 7400, 7400)
        os.chmod(os.path.join(var, "tidelock"), 0o700)
        for program in ("tidelock", "tidelockd"):
            shutil.copy(os.path.join(BIN, program), programs)
        write(os.path.join(programs, "systemctl"), SYSTEMCTL, 0o755)
        write(os.path.join(programs, "sudo"), SUDO, 0o755)
        os.makedirs(os.path.join(etc, "tidelock"), exist_ok=True)
        write(os.path.join(etc, "tidelock", "tidelockd.conf"), configuration(number, of))
        for own, place in ((etc, "/etc"), (var, "/var/lib"), (programs, "/usr/local/bin"),
                           (run, "/run")):
            self.do("mount --bind %s %s" % (own, place))

    def give_network(self, number: int) -> None:
        name = "m%d" % number
        tell("ip", "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns",
             str(self.pid))
        tell("ip", "link", "set", name, "master", "between", "up")
        self.do("ip link set lo up; ip addr add %s/24 dev eth0; ip link set eth0 up" % self.address)

    def log(self) -> str:
        with open(os.path.join(self.root, "run", "tidelockd.log"), encoding="utf-8",
                  errors="replace") as file:
            return file.read()


def configuration(number: int, of: int) -> str:
    """As docs/operations/deploy.md has it edited."""
    members = ", ".join("%d=10.0.0.%d:7401" % (i, i) for i in range(1, of + 1))
    return ("id = %d\ndata = /var/lib/tidelock\nclient = 10.0.0.%d:7400\npeer = 10.0.0.%d:7401\n"
            "members = %s\nbootstrap = auto\naccess = open\n"
            % (number, number, number, members))


def make(count: int) -> List[Machine]:
    tell("ip", "link", "set", "lo", "up")
    tell("ip", "link", "add", "between", "type", "bridge")
    tell("ip", "addr", "add", "10.0.0.100/24", "dev", "between")
    tell("ip", "link", "set", "between", "up")
    return [Machine(i, count) for i in range(1, count + 1)]
