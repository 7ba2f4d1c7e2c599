"""Runs three copies of a worker against three servers under faults, and checks for overlaps.

    TIDELOCK_BUILD=build python3 faults.py [--rounds N] [--seed N] [--polls] COMMAND...

A worker finds the servers in $TIDELOCK_SERVERS and its own name in $WORKER. It takes one lock
again and again through the adapter under test, and prints each line with a single write:

    enter WORKER TOKEN [shared]    after it has acquired the lock
    exit WORKER TOKEN              before it releases the lock, also if the lock was lost

A hold should last about 50 ms. A leader prints a pair for each step of its work, with the token of
its term. A worker should use a session timeout of a few seconds and the default client name, must
survive every fault, and ends on SIGTERM. Other output is shown only after a failure.

Each round kills the cluster's leader, pauses the holder until another worker enters, and ends the
holder's sessions. Finally, each worker must enter once more. overlaps.py judges the lines.
"""
import argparse
import os
import random
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "lib"))
import overlaps  # noqa: E402
from tidelock import Closed, Cluster, Refused, Session, begin, wait_for  # noqa: E402

WORKERS = ("a", "b", "c")
PATIENCE_S = 180


class Rig:
    """The workers and the rig write to one pipe, which puts all lines in their real order."""

    def __init__(self, command):
        self.cluster, self.lines, self.workers = Cluster(3), [], {}
        source, self.pipe = os.pipe()
        threading.Thread(target=self.collect, args=(source,), daemon=True).start()
        for name in WORKERS:
            self.workers[name] = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=self.pipe, stderr=self.pipe,
                env=dict(os.environ, TIDELOCK_SERVERS=self.cluster.servers, WORKER=name),
                start_new_session=True)

    def collect(self, source):
        with open(source, encoding="utf-8", errors="replace") as pipe:
            for line in pipe:
                self.lines.append((time.monotonic(), line.split()))

    def note(self, *words):
        os.write(self.pipe, ("\n%s\n" % " ".join(words)).encode())

    def wait_line(self, wanted, what):
        """Returns the words of the next line that is wanted."""
        position = len(self.lines)

        def found():
            nonlocal position
            for name, worker in self.workers.items():
                assert worker.poll() is None, "worker %s has exited" % name
            while position < len(self.lines):
                words, position = self.lines[position][1], position + 1
                if wanted(words):
                    return words
            return None
        return wait_for(found, what, PATIENCE_S)

    def next_holder(self, other_than=None):
        def enters(words):
            return words[:1] == ["enter"] and words[1] in self.workers.keys() - {other_than}
        return self.wait_line(enters, "a worker enters")[1]

    def kill_leader(self, meanwhile):
        leader = self.cluster.leader()
        self.note("kill")
        self.cluster.kill(leader)
        self.cluster.leader()
        meanwhile()
        self.cluster.restart(leader)

    def pause(self, name, meanwhile):
        self.note("pause", name)
        os.killpg(self.workers[name].pid, signal.SIGSTOP)
        meanwhile()
        self.note("resume", name)
        os.killpg(self.workers[name].pid, signal.SIGCONT)

    def sessions_of(self, name):
        found = set()
        for node in self.cluster.nodes:
            try:
                with self.cluster.connect(node) as connection:
                    sessions = connection.call("session.list")["sessions"]
            except (Closed, Refused):
                continue
            found.update(s["id"] for s in sessions if group_of(s) == self.workers[name].pid)
        return found

    def end_sessions(self, name):
        administrator = Session(self.cluster.addresses)
        sessions = wait_for(lambda: self.sessions_of(name), name + " has a session", PATIENCE_S)
        self.note("end", name)
        for session in sessions:
            try:
                administrator.insist("session.end", session)
            except Refused as error:
                assert error.name == "session_expired", error
        self.note("ended", name)
        administrator.drop()

    def stop(self, name):
        worker = self.workers[name]
        self.note("stop", name)
        os.killpg(worker.pid, signal.SIGTERM)
        worker.wait(PATIENCE_S)
        del self.workers[name]

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        for worker in self.workers.values():
            if worker.poll() is None:
                os.killpg(worker.pid, signal.SIGKILL)
                worker.wait()
        if failure:
            lines = [words for _, words in self.lines if words]
            for words in [w for w in lines if w[0] not in ("enter", "exit")][-60:] + lines[-10:]:
                print("# " + " ".join(words))


def group_of(session):
    """The default client name ends with the process ID."""
    try:
        return os.getpgid(int(session["name"].rpartition(":")[2]))
    except (ValueError, OSError):
        return None


def inject(rig, fault):
    holder = rig.next_holder()
    if fault == "kill":
        rig.kill_leader(rig.next_holder)
    elif fault == "pause":
        rig.pause(holder, lambda: rig.next_holder(other_than=holder))
    else:
        rig.end_sessions(holder)
    rig.next_holder()
    time.sleep(overlaps.GRACE_S + 1)  # a former holder that continues must have time to show


def check(command, rounds=2, seed=None, polls=False):
    """Raises AssertionError, or returns a summary."""
    seed = random.randrange(1 << 32) if seed is None else seed
    print("# seed %d" % seed, flush=True)
    order = random.Random(seed)
    with Rig(command) as rig:
        for name in WORKERS:
            wait_for(lambda: rig.sessions_of(name) or rig.workers[name].poll() is not None,
                     name + " has a session", PATIENCE_S)
        for _ in range(rounds):
            for fault in order.sample(["kill", "pause", "end"], 3):
                inject(rig, fault)
        while rig.workers:
            rig.stop(rig.next_holder())
        return "%d faults, %s" % (3 * rounds, overlaps.judge(list(rig.lines), polls))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--rounds", type=int, default=2)
    parser.add_argument("--seed", type=int)
    parser.add_argument("--polls", action="store_true")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    arguments = parser.parse_args()
    if not arguments.command:
        parser.error("specify the worker's command")
    begin(600 + 300 * arguments.rounds)
    print(check(arguments.command, arguments.rounds, arguments.seed, arguments.polls))
