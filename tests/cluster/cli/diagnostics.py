"""diagnostics.py -- the diagnostic commands identify the clients that cause a problem.

Method: three servers, with one client each: one holds a lock, one waits for it, and one sends
requests continuously. Each diagnostic command is then run once.
"""
import json
import os
import subprocess
import sys
import threading
from typing import Any, List

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, Cluster, Connection, Refused, Session, begin,  # noqa: E402
                      refusal, rule, run, same, wait_for)

begin(60)
cluster = Cluster()


def command(*words: str) -> subprocess.CompletedProcess:  # type: ignore
    return subprocess.run([TIDELOCK, *words, "--servers", cluster.servers], text=True,
                          capture_output=True, timeout=20, check=False)


def named(name: str, address: str) -> Session:
    session = Session([address], 60000)
    session.connection.call("client.name", name)
    return session


holder = named("billing@w17:3321", cluster.addresses[0])
waiter = named("cron@host-2:77", cluster.addresses[1])
token = holder.write("call", "lock.acquire", {"path": "/locks/report"})["value"]["token"]


@rule
def why_names_who_holds_a_lock_and_who_waits() -> None:
    waiter.seq += 1
    waiter.connection.send("call", "lock.acquire", {"path": "/locks/report"}, session=waiter.id,
                           seq=waiter.seq)

    def told() -> str:
        text = command("why", "/locks/report").stdout
        return text if "1 waiting" in text else ""
    text = wait_for(told, "somebody waits")
    assert "/locks/report is a lock\n" in text and "token %d" % token in text, text
    assert "session %d (billing@w17:3321 at 127.0.0.1:" % holder.id in text, text
    assert "session %d (cron@host-2:77 at 127.0.0.1:" % waiter.id in text, text
    same(command("why", "/nobody").returncode, 4, "the status for no node")


def listed(*words: str) -> Any:
    return json.loads(command("locks", *words, "-o", "json").stdout)


def wait_in(session: Session, path: str, **options: Any) -> None:
    session.seq += 1
    session.connection.send("call", "lock.acquire", {"path": path}, session=session.id,
                            seq=session.seq, **options)


@rule
def locks_ranks_by_waiting_time_and_selects_a_client() -> None:
    third = named("third@w1:3", cluster.addresses[2])
    third.write("call", "rwlock.read", {"path": "/locks/quiet"})
    wait_in(third, "/locks/report")
    wait_for(lambda: listed()["locks"][0]["waiter_count"] == 2, "both wait")
    first, second = listed()["locks"]
    same((first["path"], second["path"]), ("/locks/report", "/locks/quiet"), "the order")
    same([each["client"] for each in first["waiters"]], ["cron@host-2:77", "third@w1:3"], "waiters")
    same(json.loads(command("why", "/locks/report", "-o", "json").stdout)["lock"]["waiters"],
         first["waiters"], "why has the same data")
    same([each["path"] for each in listed("--client", "billing")["locks"]], ["/locks/report"],
         "one client's locks")
    assert ", node readers/" in command("locks", "/locks/quiet").stdout
    assert "/locks/report" in command("top", "--by", "locks").stdout
    same(command("session", "end", str(third.id)).returncode, 0, "session end")


@rule
def a_holder_is_shown_with_its_label() -> None:
    for name, flags in (("why", []), ("locks", ["--shared"]), ("why", ["--limit", "2"])):
        path = "/labelled/%d" % len(flags)
        done = subprocess.run([TIDELOCK, "lock", path, "--label", "order\n7", *flags,
                               "--servers", cluster.servers, "--", TIDELOCK, name, path],
                              text=True, capture_output=True, timeout=20, check=False)
        assert ", label order\\n7, token" in done.stdout, done
    same(refusal(holder.connection, "query", "lock.acquire", {"path": "/l", "label": "x" * 101}),
         "refused")


@rule
def why_knows_configurations_own_locks_and_free_locks_with_waiters() -> None:
    command("config", "put", "/settings", "1")
    assert "/settings is a configuration" in command("why", "/settings").stdout
    one = named("own@w1:4", cluster.addresses[0])
    one.write("create", "/tidelock/recipes/desk", b"""return { about = { sit = { grant = {} } },
        sit = function(tx, args) return tx:grant(args.path .. "/seat") end }""", parents=True)
    one.write("call", "desk.sit", {"path": "/desk"})
    text = command("why", "/desk").stdout
    assert "/desk is a grant of desk.sit\nheld for" in text and "own@w1:4" in text, text
    one.write("call", "lock.acquire", {"path": "/all/a"})
    one.connection.send("call", "lock.acquire_all", {"paths": ["/all/a", "/all/b"]},
                        session=one.id, seq=one.seq + 1)
    wait_for(lambda: "is a lock\nnot held\n1 waiting" in command("why", "/all/b").stdout,
             "the free lock has a waiter")
    same(command("session", "end", str(one.id)).returncode, 0, "session end")


@rule
def locks_and_why_show_the_lock_delay_of_a_semaphore_and_a_partition() -> None:
    lost = named("lost@w1:5", cluster.addresses[0])
    lost.write("call", "semaphore.acquire", {"path": "/lost/pool", "limit": 2, "delay": 60000})
    member = lost.write("call", "partitions.join", {"path": "/lost/parts", "count": 1})["value"]
    lost.write("call", "partitions.acquire",
               {"path": "/lost/parts", "member": member["token"], "partition": 0, "delay": 60000})
    same(command("session", "end", str(lost.id)).returncode, 0, "session end")
    for path in ("/lost/pool", "/lost/parts/0"):
        for name in ("locks", "why"):
            wait_for(lambda: "until the lock delay ends" in command(name, path).stdout,
                     "%s %s shows the delay" % (name, path))


@rule
def locks_shows_a_deadlock() -> None:
    session = named("nested@w1:1", cluster.addresses[0])
    held = session.write("call", "lock.acquire", {"path": "/cycle"})["value"]
    session.seq += 1
    error = refusal(session.connection, "call", "lock.acquire", {"path": "/cycle"},
                    session=session.id, seq=session.seq, holding=[[held["path"], held["token"]]])
    same(error, "deadlock", "the error")
    assert "failing the first call: session %d waits for /cycle" % session.id \
        in command("locks", "/cycle").stdout


@rule
def top_counts_a_recipe_call_for_its_path() -> None:
    def is_counted() -> bool:
        for _ in range(32):
            holder.connection.call("query", "lock.holder", {"path": "/hot/lock"})
        return "/hot/lock" in command("top", "--by", "paths").stdout
    wait_for(is_counted, "the path appears")


@rule
def top_names_who_asks_most() -> None:
    over = threading.Event()

    def ask() -> None:
        with Connection(cluster.addresses[2]) as c:
            c.call("client.name", "greedy@w1:1")
            while not over.is_set():
                c.call("get", "/", consistency="any")
    thread = threading.Thread(target=ask)
    thread.start()
    try:
        def first() -> Any:
            clients: List[Any] = json.loads(command("top", "-o", "json").stdout)["clients"]
            is_busy = clients[0]["name"] == "greedy@w1:1" and clients[0]["requests_s"] > 100
            return clients[0] if is_busy else None
        client = wait_for(first, "it comes first")
        same(client["server"], 3, "its server")
    finally:
        over.set()
        thread.join()


@rule
def top_by_watches_lists_the_watching_client_first() -> None:
    with Connection(cluster.addresses[0]) as c:
        c.call("client.name", "watching@w1:3")
        c.call("watch", "/locks", 1)
        clients = json.loads(command("top", "--by", "watches", "-o", "json").stdout)["clients"]
        same(clients[0]["name"], "watching@w1:3", "the first client")


@rule
def top_names_what_is_asked_about_most() -> None:
    asker = named("asker@w2:2", cluster.addresses[0])
    asker.write("create", "/apps/shop/colour/red", "x", parents=True)

    def asked(by: str, name: str, kind: str) -> Any:
        for _ in range(400):
            asker.connection.call("get", "/apps/shop/colour/red")
        for _ in range(20):
            asker.write("call", "counter.add", {"path": "/apps/count", "by": 1})
        parts = json.loads(command("top", "--by", by, "-o", "json").stdout)[kind]
        found = [p for p in parts if name in p.values()]
        return found and found[0]["requests_s"] > 0 and parts
    wait_for(lambda: asked("paths", "/apps/shop/colour", "paths"), "the path, without its end")
    over = threading.Event()

    def call() -> None:
        caller = named("caller@w2:3", cluster.addresses[1])
        while not over.is_set():
            caller.write("call", "counter.add", {"path": "/apps/count", "by": 1})
    thread = threading.Thread(target=call)
    thread.start()
    try:
        wait_for(lambda: asked("recipes", "counter.add", "recipes"), "the function")
    finally:
        over.set()
        thread.join()
    same(command("top", "--by", "luck").returncode, 2, "by what there is not")
    assert "watches" in command("top", "--by", "watches").stdout


@rule
def why_slow_names_what_took_long_and_what_happened_meanwhile() -> None:
    writer = named("writer@w3:3", cluster.addresses[0])
    others = [2, 3]
    for node in others:
        cluster.dev("pause", "--node", str(node))
    writer.seq += 1
    sent = writer.connection.send("create", "/waits-for-a-leader\x1b[2J", "", session=writer.id,
                                  seq=writer.seq)
    with cluster.connect(1) as c:
        wait_for(lambda: c.call("status")["leader"] == 0, "nobody leads")
    for node in others:
        cluster.dev("resume", "--node", str(node))
    try:
        writer.connection.answer(sent)
    except Refused:
        pass  # the request only has to be slow, not to succeed
    requests = json.loads(command("why", "slow", "-o", "json").stdout)["requests"]
    mine = [r for r in requests if r["about"].startswith("/waits-for-a-leader")]
    assert mine and mine[0]["client"] == "writer@w3:3" and mine[0]["took_us"] > 100000, requests
    text = command("why", "slow").stdout
    assert "\x1b" not in text and "/waits-for-a-leader" in text, text


@rule
def a_session_that_hangs_can_be_ended_and_what_it_held_is_free() -> None:
    sessions = json.loads(command("session", "list", "-o", "json").stdout)["sessions"]
    same([s["name"] for s in sessions if s["id"] == holder.id], ["billing@w17:3321"], "its name")
    same(command("session", "end", str(holder.id)).returncode, 0, "session end")
    wait_for(lambda: "cron@host-2:77" in command("why", "/locks/report").stdout.splitlines()[1],
             "the next one has the lock")
    same(command("session", "end", str(holder.id)).returncode, 1, "a session that is over")
    same(command("session", "end", "all").returncode, 2, "no number")


@rule
def names_that_are_none_are_refused() -> None:
    with Connection(cluster.addresses[0]) as c:
        for name in ("a b", "a\n", "x" * 64, "\x1b[2J"):
            same(refusal(c, "client.name", name), "bad_params", repr(name))


run()
