"""mutual_exclusion.py -- two commands never run at once under one lock or election, however the
holder ends.

Method: a series of holders, each of which waits while the previous one runs. A holder ends by
SIGTERM, by session expiry, or because one or two of its three processes (holder, standby,
supervisor) are killed. Its command creates process groups, sessions and daemons, directly or
through common tools, and may ignore SIGTERM. If the test runs as root, some holders run as another
user with a command that becomes root and cannot be signalled. tests/lib/overlap_detector.py detects
overlaps.

TIDELOCK_ROUNDS is the number of holders (default 20, which covers each ending twice). SEED selects
them.
"""
import os
import random
import shutil
import signal
import subprocess
import sys
from typing import Dict, List

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from tidelock import (  # noqa: E402
    SECURITY, TIDELOCK, Cluster, Skip, adopt, begin, make_folder, rule, run, same, wait_for)

ROUNDS = int(os.environ.get("TIDELOCK_ROUNDS", "20"))
SEED = int(os.environ.get("SEED", "1"))
NOBODY = 65534
WORK = os.path.join(HERE, "../../lib/overlap_detector.py")
ENDS = ("term", "lost", "term twice", "holder", "standby", "supervisor", "holder standby",
        "holder supervisor", "standby supervisor")
GRANTS = {"lock": ["lock", "/lock", "--delay", "0"], "office": ["elect", "/office", "--delay", "0"],
          "slot": ["lock", "/slot", "--limit", "1", "--delay", "0"],
          "alone": ["lock", "/alone", "--exclusive", "--delay", "0"]}
KINDS = ("plain", "groups", "daemon", "stubborn", "tools")
# Common shell tools, each of which leaves its parent's group or session, or outlives the parent.
TOOLS = ("seq 2 | xargs -P 2 -I{} timeout 60 sh -c 'setsid -f script -qc \"$0\" /dev/null; "
         "nohup sleep 60' \"$*\"")

begin(180 + 15 * ROUNDS)
cluster = Cluster(3)
folder = make_folder()
os.chmod(folder, 0o777)


def root_python() -> str:
    """Returns a set-uid root interpreter for unprivileged holders, or "" if that is impossible."""
    if os.getuid() != 0:
        return ""
    copy = os.path.join(folder, "python-root")
    shutil.copy(os.path.realpath("/usr/bin/python3"), copy)
    os.chmod(copy, 0o4755)
    test = ["setpriv", "--reuid", str(NOBODY), "--clear-groups", copy, "-c",
            "import os; os.setuid(0)"]
    return copy if subprocess.run(test, check=False, capture_output=True).returncode == 0 else ""


class Holder:
    """`tidelock lock` or `elect` around overlap_detector.py."""

    def __init__(self, grant: str, number: int, kind: str, interpreter: str) -> None:
        self.name, self.kind = "%d" % number, kind
        self.folder = os.path.join(folder, grant)
        user = ["setpriv", "--reuid", str(NOBODY), "--clear-groups"] if kind == "root" else []
        # A root process cannot be stopped, so it exits by itself.
        seconds = "4" if kind == "root" else "60"
        work = [interpreter, WORK, self.folder, self.name, kind, seconds]
        if kind == "tools":
            work = ["sh", "-c", TOOLS, "sh", *work[:4], "groups", seconds]
        self.log = open(os.path.join(folder, "log"), "ab")  # pylint: disable=consider-using-with
        self.main = subprocess.Popen(
            [*user, TIDELOCK, *GRANTS[grant], "--session-timeout", "3s", "--stop-timeout", "1s",
             "--", *work],
            stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log, cwd="/",
            env=dict(os.environ, TIDELOCK_SERVERS=cluster.servers,
                     **(SECURITY.as_other_user(NOBODY) if user else {})))
        adopt(self.main.pid)

    def is_up(self) -> bool:
        return os.path.exists(os.path.join(self.folder, "up-" + self.name))

    def processes(self) -> Dict[str, int]:
        """Each is the first child of the one before it."""
        standby = children(self.main.pid)[0]
        return {"holder": self.main.pid, "standby": standby, "supervisor": children(standby)[0]}

    def end(self, how: str) -> None:
        if how.startswith("term"):
            for _ in how.split():
                self.main.terminate()
        elif how == "lost":
            for node in cluster.nodes:
                cluster.dev("pause", "--node", str(node))
            wait_for(lambda: self.main.poll() is not None, "the command was stopped", 30)
            for node in cluster.nodes:
                cluster.dev("resume", "--node", str(node))
        else:
            found = self.processes()
            for victim in how.split():
                os.kill(found[victim], signal.SIGKILL)


def children(pid: int) -> List[int]:
    with open("/proc/%d/task/%d/children" % (pid, pid), encoding="ascii") as file:
        return [int(word) for word in file.read().split()]


def overlaps(grant: str) -> str:
    try:
        with open(os.path.join(folder, grant, "overlaps"), encoding="utf-8") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def follow_each_other(grant: str) -> None:
    chance = random.Random("%d %s" % (SEED, grant))
    kinds = KINDS + (("root",) if ROOT_PYTHON else ())
    os.mkdir(os.path.join(folder, grant))
    os.chmod(os.path.join(folder, grant), 0o777)

    def holder(number: int) -> Holder:
        kind = chance.choice(kinds)
        return Holder(grant, number, kind, ROOT_PYTHON if kind == "root" else "/usr/bin/python3")

    current = holder(0)
    first = list(GRANTS).index(grant)
    for number in range(first, ROUNDS, len(GRANTS)):
        wait_for(current.is_up, "holder %s is at work" % current.name, 60)
        how = ENDS[number % len(ENDS)]
        if current.kind == "root" and how in ("lost", "holder standby"):
            how = "term"  # no process is left that could keep its session
        if how == "lost":
            current.end(how)  # a waiting holder would lose its session too
            following = holder(number + 1)
        else:
            following = holder(number + 1)
            current.end(how)
        current.main.wait(60)
        same(overlaps(grant), "", "holder %s (%s), ended by '%s'" %
             (current.name, current.kind, how))
        current = following
    wait_for(current.is_up, "the last one is at work", 60)
    current.main.terminate()
    current.main.wait(60)
    same(overlaps(grant), "", "at the end")
    if not ROOT_PYTHON:
        raise Skip("passed in part: commands that become root need root and set-uid programs")


ROOT_PYTHON = root_python()
print("# %d rounds, seed %d" % (ROUNDS, SEED))


@rule
def never_two_are_at_work_under_a_lock() -> None:
    follow_each_other("lock")


@rule
def never_two_are_at_work_in_an_office() -> None:
    follow_each_other("office")


@rule
def never_two_are_at_work_in_the_only_slot() -> None:
    follow_each_other("slot")


@rule
def never_two_are_at_work_who_want_to_be_alone() -> None:
    follow_each_other("alone")


def print_log() -> None:
    """Prints the output of the latest holders."""
    with open(os.path.join(folder, "log"), encoding="utf-8", errors="replace") as file:
        for line in file.read().splitlines()[-20:]:
            print("# " + line)


run(print_log)
