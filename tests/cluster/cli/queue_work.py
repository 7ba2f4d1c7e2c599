"""queue_work.py -- `tidelock queue work` finishes, retries and returns items as the libraries'
worker loops do."""
import json
import os
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import FAILED, cli, fails  # noqa: E402
from tidelock import (TIDELOCK, Cluster, Connection, Session, adopt, begin,  # noqa: E402
                      is_alive, make_folder, rule, run, same, wait_for)

begin(180)
cluster = Cluster(1)
os.environ.update(TIDELOCK_SERVERS=cluster.servers, TIDELOCK=TIDELOCK)
os.chdir(make_folder())
UNTIL_GO = 'until [ -e "$TIDELOCK_QUEUE_ID.go" ]; do sleep 0.05; done'


def add(path, *ids, **options):
    for name in ids:
        arguments = dict(options, path=path, id=name, value="data of " + name)
        same(cli("call", "queue.add", json.dumps(arguments))[0], 0, "the status of queue.add")


def start(path, script, *flags):
    """The command first appends "ID ATTEMPT DATA" to the file that lines() reads."""
    record = 'echo "$TIDELOCK_QUEUE_ID $TIDELOCK_QUEUE_ATTEMPTS $(cat)" >>.%s.log; ' % path
    worker = subprocess.Popen([TIDELOCK, "queue", "work", path, *flags, "--", "sh", "-c",
                               record + script], stderr=subprocess.DEVNULL)
    adopt(worker.pid)
    return worker


def lines(path):
    with open(".%s.log" % path, "a+", encoding="utf-8") as file:
        file.seek(0)
        return file.read().splitlines()


def query(function, path):
    with Connection(cluster.servers) as c:
        return c.call("query", function, {"path": path})["value"]


def is_empty(path):
    state = query("queue.state", path) or {}
    return not any(state.get(field) for field in ("size", "claimed", "abandoned", "delayed"))


def stop(worker):
    worker.terminate()
    same(worker.wait(30), 0, "the worker's exit status")


def let_finish(*ids):
    for name in ids:
        open(name + ".go", "w", encoding="utf-8").close()


@rule
def items_are_processed_concurrently_and_once():
    add("/a", "a1", "a2", "a3", "a4")
    worker = start("/a", UNTIL_GO, "--concurrency", "3")
    wait_for(lambda: len(lines("/a")) >= 3, "three commands run")
    same(query("queue.state", "/a")["size"], 1, "the items that wait")
    let_finish("a1", "a2", "a3", "a4")
    wait_for(lambda: is_empty("/a"), "all items are done")
    stop(worker)
    same(sorted(lines("/a")), ["a%d 1 data of a%d" % (n, n) for n in (1, 2, 3, 4)])


@rule
def a_failed_item_is_retried_until_it_is_a_dead_letter():
    add("/b", "b", max_attempts=3)
    worker = start("/b", "exit 7", "--retry-delay", "20ms")
    wait_for(lambda: "status 7" in str(query("queue.dead", "/b")), "the item is a dead letter")
    stop(worker)
    same(lines("/b"), ["b %d data of b" % n for n in (1, 2, 3)])


@rule
def a_lease_is_extended_while_the_command_runs():
    add("/c", "c")
    worker = start("/c", "sleep 4", "--lease", "3s", "--concurrency", "2")
    wait_for(lambda: lines("/c") and is_empty("/c"), "the item is done", 30)
    stop(worker)
    same(lines("/c"), ["c 1 data of c"])


@rule
def a_shutdown_lets_the_command_finish_and_starts_no_other():
    add("/d", "d1", "d2")
    worker = start("/d", UNTIL_GO + '; "$TIDELOCK" create /d-done >/dev/null')
    wait_for(lambda: lines("/d"), "a command runs")
    worker.terminate()
    let_finish("d1")
    same(worker.wait(30), 0, "the worker's exit status")
    same((lines("/d"), cli("stat", "/d-done")[0], query("queue.state", "/d")["size"]),
         (["d1 1 data of d1"], 0, 1), "the commands, their write, and the items left")


@rule
def an_interrupted_or_unstartable_command_uses_no_attempt():
    add("/e", "e", max_attempts=1)
    same(cli("queue", "work", "/e", "--", "./missing")[0], 127, "the status without a command")
    worker = start("/e", UNTIL_GO, "--stop-timeout", "0")
    wait_for(lambda: lines("/e"), "the command runs")
    stop(worker)
    let_finish("e")
    worker = start("/e", "")
    wait_for(lambda: is_empty("/e"), "the item is done")
    stop(worker)
    same(lines("/e"), ["e 1 data of e"] * 2)


def start_trapping(path, *flags):
    """Returns the worker and the process ID of its command, which exits with 0 at SIGTERM."""
    script = 'trap "exit 0" TERM; echo $$ >>.%s-pid.log; ' % path + UNTIL_GO
    worker = start(path, script, *flags)
    return worker, int(wait_for(lambda: lines(path + "-pid"), "the command runs")[0])


@rule
def an_interrupted_command_that_exits_with_0_does_not_finish_its_item():
    add("/trap", "trap", max_attempts=1)
    stop(start_trapping("/trap", "--stop-timeout", "0")[0])
    assert not is_empty("/trap"), "the item was removed"
    worker = start("/trap", "")
    wait_for(lambda: is_empty("/trap"), "the item is done")
    stop(worker)
    same(lines("/trap"), ["trap 1 data of trap"] * 2)


@rule
def the_command_of_a_killed_worker_is_stopped_before_its_item_is_delivered_again():
    add("/killed", "killed")
    killed, command = start_trapping("/killed", "--stop-timeout", "1h")
    killed.kill()
    killed.wait()
    worker = start("/killed", "")
    wait_for(lambda: len(lines("/killed")) == 2, "the item is delivered again")
    assert not is_alive(command), "the first command still runs"
    stop(worker)


@rule
def killing_a_concurrent_worker_makes_no_dead_letters():
    add("/several", "one", "two")
    killed = start("/several", "sleep 1000", "--concurrency", "2", "--max-attempts", "1")
    wait_for(lambda: len(lines("/several")) == 2, "both commands run")
    killed.kill()
    killed.wait()
    worker = start("/several", "", "--max-attempts", "1")
    wait_for(lambda: len(lines("/several")) == 4, "both items are delivered again")
    stop(worker)


@rule
def the_worker_survives_a_deleted_claim():
    add("/deleted", "deleted")
    worker, _ = start_trapping("/deleted")
    with Connection(cluster.servers) as c:
        claim = c.call("children", "/deleted/claims")["children"][0]
    same(cli("delete", "/deleted/claims/" + claim)[0], 0, "the status of the deletion")
    wait_for(lambda: len(lines("/deleted")) == 2, "the item is delivered again")
    let_finish("deleted")
    stop(worker)


@rule
def the_worker_survives_an_ended_session_and_a_killed_server():
    add("/f", "f")
    worker = start("/f", UNTIL_GO)
    wait_for(lambda: lines("/f"), "the command runs")
    with Connection(cluster.servers) as c:
        claim = c.call("children", "/f/claims")["children"][0]
        c.call("session.end", c.call("stat", "/f/claims/" + claim)["stat"]["ephemeralOwner"])
    wait_for(lambda: len(lines("/f")) == 2, "the item is delivered again", 30)
    cluster.kill(1)
    let_finish("f")
    cluster.bring_back(1)
    add("/f", "g")
    let_finish("g")
    wait_for(lambda: "g 1 data of g" in lines("/f") and is_empty("/f"), "both are done", 60)
    stop(worker)


def descendants(pid):
    with open("/proc/%d/task/%d/children" % (pid, pid), encoding="ascii") as file:
        return [each for child in map(int, file.read().split())
                for each in [child, *descendants(child)]]


@rule
def a_sigterm_to_all_processes_uses_no_attempt_and_finishes_nothing():
    for path, trap in (("/all", ""), ("/all-trap", 'trap "exit 0" TERM; ')):
        add(path, "all", max_attempts=1)
        os.mkfifo("." + path)
        worker = start(path, trap + "echo >>.%s.log; read x <>.%s" % (path, path))
        wait_for(lambda path=path: len(lines(path)) == 2, "the command runs")
        for pid in [*descendants(worker.pid), worker.pid]:
            if is_alive(pid):
                os.kill(pid, signal.SIGTERM)
        same(worker.wait(30), 0, "the worker's exit status")
        same(query("queue.state", path)["size"], 1, "the ready items")


@rule
def a_worker_bounds_its_time_and_attempts_and_the_operator_sees_why():
    add("/g", "hangs", "invalid")
    worker = start("/g", '[ $TIDELOCK_QUEUE_ID = hangs ] || exit 65; trap "exit 0" TERM; sleep 60',
                   "--max-hold", "1s", "--max-attempts", "2", "--retry-delay", "0")
    wait_for(lambda: query("queue.state", "/g").get("dead") == 2, "both are dead letters")
    stop(worker)
    letters = json.loads(cli("queue", "dead", "/g", "-o", "json")[1])["items"]
    same([[letter["id"], letter["attempts"], letter["error"]] for letter in letters],
         [["hangs", 2, "the command exceeded its time limit of 1 s (--max-hold)"],
          ["invalid", 1, "the command exited with status 65"]])
    assert "2 dead" in cli("why", "/g")[1]
    same(cli("queue", "requeue", "/g")[0], 2, "the status without IDs")
    same(cli("queue", "requeue", "/g", "hangs", "unknown")[:2], (4, "requeued: 1\n"))
    same(cli("queue", "requeue", "/g", "--all")[:2], (0, "requeued: 1\n"))
    same(cli("queue", "status", "/missing")[0], 4, "the status without a queue")


@rule
def the_status_lists_an_item_that_is_backing_off_as_text():
    add("/h", "h")
    session = Session([cluster.servers], 60000)
    claim = session.write("call", "queue.claim", {"path": "/h"})["value"]
    session.write("call", "queue.retry", {**claim, "delay": 3600000, "error": "a\x1b\nb"})
    text = cli("queue", "status", "/h")[1]
    for part in ("1 delayed", "h: retried in", "value: data of h", "last error: a\\x1b\\nb\n"):
        assert part in text, text


@rule
def a_path_that_is_no_queue_ends_the_worker():
    cli("config", "put", "/config", "x")
    fails(FAILED, "wrong_kind", "queue", "work", "/config", "--", "true")


run(cluster.log_tails)
