"""upgrade_secured.py -- a secured cluster of release 0.5.0 is upgraded under load, rolled back
and upgraded again. Its certificates, users, permissions, access files and locks keep working.

Method: release 0.5.0 creates all of them. Two workers, one with each version of `tidelock`, then
increment a counter and take a lock as a user with minimal permissions. No command may fail. One
more lock is held from the start to the end.
"""
import os
import subprocess
import sys
import threading
from typing import List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from mixed import NEW, Mixed, released  # noqa: E402
from tidelock import Connection, adopt, begin, make_folder, rule, run, same, wait_for  # noqa: E402

begin(300)
OLD = released()
keys = make_folder()
subprocess.run([os.path.join(OLD, "tidelock"), "cert", "new", "prod"], cwd=keys, check=True,
               capture_output=True)
cluster = Mixed([OLD] * 3, "--tls", os.path.join(keys, "server.pem"), "--access", "closed")
cluster.servers = cluster.admin_socket(1)
for words in ("user add boss --admin", "user add web", "create /web",
              "user allow web read,create,write,delete,lock,counter /web"):
    cluster.succeed(OLD, *words.split())
cluster.servers = ",".join(cluster.addresses)
WEB, BOSS = ["--access", "web.access"], ["--access", "boss.access"]


class Worker(threading.Thread):
    def __init__(self, programs: str) -> None:
        super().__init__(daemon=True)
        self.programs, self.rounds, self.stopping = programs, 0, False
        self.errors: List[str] = []

    def run(self) -> None:
        while not self.stopping:
            flags = [*WEB, "--timeout", "20s"]  # without it, a command fails during an election
            for command in (["call", *flags, "counter.add", '{"path": "/web/count", "by": 1}'],
                            ["lock", *flags, "/web/lock", "--", "true"]):
                done = cluster.command(self.programs, *command)
                if done.returncode != 0:
                    self.errors.append(done.stderr)
            self.rounds += 1


holder = subprocess.Popen([os.path.join(OLD, "tidelock"), "lock", *WEB, "--servers",
                           cluster.servers, "/web/held", "--", "sh", "-c", "echo held; exec cat"],
                          cwd=cluster.dir, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
adopt(holder.pid)
same(holder.stdout.readline(), "held\n")
workers = [Worker(OLD), Worker(NEW)]
for started in workers:
    started.start()


def check_clients() -> None:
    goals = [worker.rounds + 2 for worker in workers]
    wait_for(lambda: all(w.rounds >= goal for w, goal in zip(workers, goals)), "workers run", 60)
    same([worker.errors for worker in workers], [[], []], "errors of the workers")
    denied = cluster.command(NEW, "create", *WEB, "/elsewhere")
    assert denied.returncode != 0 and "not_permitted" in denied.stderr, denied.stderr


def replace_all(programs: str) -> None:
    for node in cluster.nodes:
        cluster.roll(node, programs)
        check_clients()


@rule
def all_servers_are_upgraded_and_can_return() -> None:
    replace_all(NEW)
    mode = ["get", *BOSS, "/tidelock/access/mode"]
    wait_for(lambda: cluster.command(NEW, *mode).stdout == "closed", "the cluster is marked", 30)
    replace_all(OLD)
    same(cluster.succeed(OLD, *mode), "closed", "the mode after the rollback")
    replace_all(NEW)
    cluster.succeed(NEW, "upgrade", "finish", *BOSS)
    check_clients()


@rule
def the_lock_was_held_throughout() -> None:
    same(holder.poll(), None, "the holder's exit status")
    holder.stdin.close()
    same(holder.wait(60), 0, "the holder's exit status")


@rule
def every_increment_was_applied_once() -> None:
    for worker in workers:
        worker.stopping = True
        worker.join(60)
    same([worker.errors for worker in workers], [[], []], "errors of the workers")
    with Connection(cluster.admin_socket(1)) as root:
        same(root.call("query", "counter.get", {"path": "/web/count"})["value"],
             {"value": sum(worker.rounds for worker in workers)}, "the counter")


@rule
def the_previous_release_reads_an_access_file_of_this_build() -> None:
    cluster.succeed(NEW, "user", "add", *BOSS, "web", "--to", "new.access")
    cluster.succeed(OLD, "ls", "--access", "new.access", "/web")


run(cluster.log_tails)
