"""examples.py -- each example program does what its head says, on three servers.

Method: they are run as a user would run them, two at once where they are made to compete,
each with a limit. quickstart.sh and the workers that it starts have a test of their own,
and so have the programs in event loops: service.py.
"""
import os
import re
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from tidelock import BIN, PATIENT, TIDELOCK, Cluster, begin, rule, run, same, wait_for

BUILD = os.environ["TIDELOCK_BUILD"]
EXAMPLES = os.path.join(HERE, "../../../examples")
LIMIT = 40

begin(150)
cluster = Cluster(3, *PATIENT)
environment = dict(os.environ, TIDELOCK_SERVERS=cluster.servers,
                   PATH=BIN + os.pathsep + os.environ["PATH"],
                   LUA_CPATH=os.path.join(BUILD, "lua", "?.so"))


def program(name):
    return os.path.join(BIN, name)


def start(*command):
    return subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def output(process):
    """What it printed, once it has ended well."""
    try:
        out, err = process.communicate(timeout=LIMIT)
    finally:
        process.kill()
    assert process.returncode == 0, "status %d: %s" % (process.returncode, err)
    return out


def tidelock(*words):
    done = subprocess.run([TIDELOCK, *words], env=environment, capture_output=True,
                          text=True, timeout=LIMIT, stdin=subprocess.DEVNULL)
    assert done.returncode == 0, "%r: %s" % (words, done.stderr)
    return done.stdout.rstrip("\n")


@rule
def two_candidates_lead_one_after_the_other():
    both = [start(program("example-election"), name) for name in ("ann", "bob")]
    told = "".join(output(p) for p in both)
    tokens = dict(re.findall(r"^(\w+) is the leader with token (\d+): /examples/terms/\d{10}$", told,
                             re.M))
    same(sorted(tokens), ["ann", "bob"])
    assert tokens["ann"] != tokens["bob"], told


@rule
def who_holds_a_lock_counts_alone():
    told = "".join(output(p) for p in [start(program("example-lock"), str(i))
                                       for i in range(4)])
    counts = re.findall(r"^[0-3] counted (\d), token (\d+)$", told, re.M)
    same(sorted(n for n, _ in counts), ["1", "2", "3", "4"])
    same([n for n, _ in sorted(counts, key=lambda c: int(c[1]))], ["1", "2", "3", "4"])
    same(tidelock("get", "/examples/counter"), "4")


@rule
def one_that_waits_for_a_lock_leaves_its_place_when_it_is_told_to_end():
    holder = start(TIDELOCK, "lock", "/examples/lock", "--", "sh", "-c", "echo up; exec sleep 60")
    same(holder.stdout.readline(), "up\n")
    waiting = start(program("example-lock"), "late")
    wait_for(lambda: tidelock("ls", "/examples/lock/queue"), "it waits")
    waiting.terminate()
    same((waiting.wait(LIMIT), waiting.stderr.read().split(":")[0]), (1, "cancelled"))
    same(tidelock("ls", "/examples/lock/queue"), "")
    holder.terminate()
    holder.wait(LIMIT)


def in_c_and_lua(name, *arguments):
    """The same program in both, started."""
    return [start(program("example-" + name), *arguments), lua(name, *arguments)]


def lua(name, *arguments, directory="lua"):
    return start("lua5.4", os.path.join(EXAMPLES, directory, name + ".lua"), *arguments)


@rule
def each_version_of_a_configuration_is_printed():
    watchers = in_c_and_lua("config_watch", "/examples/config", "3")
    tidelock("config", "put", "/examples/config", "one")
    tidelock("set", "/examples/config", "two")
    tidelock("config", "put", "/examples/config", "three")
    for watcher in watchers:
        same(output(watcher), "1 one\n2 two\n3 three\n")


@rule
def each_change_of_a_node_is_printed():
    watchers = in_c_and_lua("watch", "/examples/watched", "3")
    armed = [w.stdout.readline() for w in watchers]
    tidelock("create", "/examples/watched", "one")
    tidelock("set", "/examples/watched", "two")
    tidelock("delete", "/examples/watched")
    for watcher, first in zip(watchers, armed):
        assert re.fullmatch(r"\d+ armed /examples/watched\n", first), first
        same(re.sub(r"(?m)^\d+ ", "", output(watcher)),
             "created /examples/watched one\nchanged /examples/watched two\n"
             "deleted /examples/watched\n")


@rule
def the_children_of_a_node_are_read():
    for name, data in (("a", "one"), ("b", "two")):
        tidelock("create", "--parents", "/examples/read/" + name, data)
    told = output(start(program("example-read_nodes"), "/examples/read"))
    same(re.sub(r" \d+ ", " ", told), "/examples/read/a 0 one\n/examples/read/b 0 two\n")


@rule
def workers_in_lua_do_each_job_once():
    jobs = ["job-%02d" % i for i in range(25)]
    for job in jobs:
        tidelock("create", "--parents", "/jobs/todo/" + job, "data of " + job)
    both = [lua("worker", name) for name in ("ann", "bob")]
    told = "".join(output(p) for p in both)
    same(sorted(line.split("\t")[1] for line in told.splitlines()), jobs)
    same(tidelock("ls", "/jobs/todo"), "")
    same(tidelock("get", "/jobs/done/job-07"), "DATA OF JOB-07")


@rule
def a_fleet_runs_each_job_once_at_its_time():
    tidelock("recipe", "put", os.path.join(EXAMPLES, "recipes/scheduler.lua"))
    tidelock("call", "scheduler.put", '{"path": "/cron", "name": "tick", "every": 1000}')
    fleet = [start("lua5.4", os.path.join(EXAMPLES, "recipes/scheduler_worker.lua"), name, "2")
             for name in ("ann", "bob")]
    told = "".join(output(p) for p in fleet)
    times = sorted(int(line.split("\t")[2]) for line in told.splitlines())
    same(len(set(times)), 4, "each time has one run")
    same([time % 1000 for time in times], [0] * 4)
    same(len(tidelock("ls", "/cron-runs").split()), 4, "and one effect")


@rule
def a_pool_sends_each_mail_once():
    mails = ["%d@example.org" % i for i in range(9)]
    for mail in mails:
        tidelock("call", "queue.add", '{"path": "/mails/queue", "value": "%s"}' % mail)
    pool = [lua("mail_worker", name) for name in ("ann", "bob", "eve")]
    told = "".join(output(p) for p in pool)
    same(sorted(line.split("\t")[1] for line in told.splitlines()), mails)
    same(len(tidelock("ls", "/mails/sent").split()), 9, "mails sent")
    same(tidelock("ls", "/mails/connections/holders"), "")


@rule
def a_batch_is_done_when_each_part_is():
    tidelock("recipe", "put", os.path.join(EXAMPLES, "recipes/batch.lua"))
    tidelock("call", "batch.begin", '{"path": "/batch", "parts": ["east", "west", "all"]}')
    all_done = start(TIDELOCK, "call", "latch.wait", '{"path": "/batch/left"}')
    both = [lua("batch_worker", name, directory="recipes") for name in ("ann", "bob")]
    told = "".join(output(p) for p in both)
    same(sorted(line.split("\t")[1] for line in told.splitlines()), ["all", "east", "west"])
    same('"open":true' in output(all_done), True)
    same(len(tidelock("ls", "/batch/results").split()), 3, "results")


@rule
def clients_load_something_together():
    all_of_them = [lua("load", str(i), "3", "2") for i in range(3)]
    for i, client in enumerate(all_of_them):
        same(output(client), "%d\t1\n%d\t2\n" % (i, i))
    rounds = [tidelock("get", "/load/writes/" + name)
              for name in tidelock("ls", "/load/writes").split()[55:65]]
    same(rounds, ["1"] * 5 + ["2"] * 5, "no write of a round comes before the last is over")


@rule
def members_see_who_is_up():
    first = lua("peers", "a", "10.0.0.1:80")
    same(first.stdout.readline(), "a sees \n")
    second = lua("peers", "b", "10.0.0.2:80")
    same(second.stdout.readline(), "b sees a=10.0.0.1:80\n")
    same(first.stdout.readline(), "a sees b=10.0.0.2:80\n")
    for member in (first, second):
        member.kill()
        member.communicate()


@rule
def two_shells_lead_one_after_the_other():
    script = os.path.join(EXAMPLES, "shell/leader.sh")
    both = [start("sh", script, name, "3") for name in ("ann", "bob")]
    told = [output(p) for p in both]
    for name, text in zip(("ann", "bob"), told):
        tokens = re.findall(r"^%s sent heartbeat [123] with token (\d+)$" % name, text, re.M)
        same(len(tokens), 3, "beats of " + name)
        same(len(set(tokens)), 1, "terms of " + name)
    same(tidelock("get", "/examples/pulse").split()[1], "3")


@rule
def a_recipe_of_ones_own_greets():
    tidelock("recipe", "put", os.path.join(EXAMPLES, "recipes/greeting.lua"))
    waiting = start(TIDELOCK, "call", "greeting.wait", '{"name": "Ann"}')
    say = ("call", "greeting.say", '{"name": "Ann"}')
    same(tidelock(*say), "hello Ann, for the 1st time")
    same(tidelock(*say), "hello Ann, for the 2nd time")
    assert output(waiting).strip() in ("1", "2")
    refused = start(TIDELOCK, "call", "greeting.say")
    same("name is missing" in refused.communicate(timeout=LIMIT)[1], True)


run(cluster.log_tails)
