"""The typed interfaces of the built-in recipes."""
from typing import Any

from context import Context, rule
from tidelock import same


def acquire(s: Context, kind: str, key: str, **options: Any) -> Any:
    return s.driver.do("acquire", kind, s.at("shared"), {"as": key, **options})


def attempt(s: Context, kind: str, key: str, **options: Any) -> Any:
    return acquire(s, kind, key, **{"try": True}, **options)


@rule
def a_lock_supports_try_and_reentrant(s: Context) -> None:
    """With `try`, a taken lock yields no grant. A re-entrant acquisition returns a second grant
    with the same token. Each grant releases one hold, however often it is released."""
    s.connect()
    outer = attempt(s, "lock", "outer")
    assert outer, "`try` did not acquire a free lock"
    same(attempt(s, "lock", "second"), None, "the result of `try` for a taken lock")
    same(acquire(s, "lock", "inner", reentrant=True), outer, "the re-entrant grant")
    for _ in range(2):
        s.driver.do("release", "inner")
    same([s.driver.do("held", "inner"), s.driver.do("held", "outer"), bool(s.holder("shared"))],
         [False, True, True], "`held` of both grants, and whether the lock is held")
    s.driver.do("release", "outer")
    same(s.holder("shared"), None, "the holder")
    assert acquire(s, "lock", "outer", wait_ms=0), "a wait of 0 did not acquire a free lock"


@rule
def a_lock_supports_a_delay(s: Context) -> None:
    """Pass the lock delay as `delay`, in milliseconds. A delay of 0 differs from the default."""
    s.connect()
    for name, options in (("default", {}), ("none", {"delay_ms": 0}), ("long", {"delay_ms": 7000})):
        s.driver.do("acquire", "lock", s.at(name), options)
    same([r.args[1].get("delay") for r in s.requests("call")], [None, 0, 7000], "`delay`")


@rule
def a_read_write_lock_admits_readers_or_one_writer(s: Context) -> None:
    """Use `rwlock.read`, `rwlock.write` and `rwlock.release`."""
    s.connect()
    for key in ("first", "second"):
        assert attempt(s, "read", key), "a reader was not admitted"
    same(attempt(s, "write", "writer"), None, "the writer's grant while there are readers")
    writer = s.driver.begin("acquire", "write", s.at("shared"), {"as": "writer"})
    s.wait_for_waiters("rwlock", "shared", 1)
    for key in ("first", "second"):
        s.driver.do("release", key)
    s.driver.result(writer)
    same(attempt(s, "read", "first"), None, "a reader's grant while there is a writer")
    s.driver.do("set", s.path, b"", None, "writer")


@rule
def a_semaphore_counts_weighted_permits(s: Context) -> None:
    """Pass `limit` and `weight` to `semaphore.acquire`."""
    s.connect()
    acquire(s, "semaphore", "heavy", limit=3, weight=2)
    same(attempt(s, "semaphore", "second", weight=2), None, "a grant above the limit")
    acquire(s, "semaphore", "light", limit=3)
    same(s.query("semaphore.state", "shared")["used"], 3, "the permits in use")
    s.driver.do("release", "heavy")
    same(s.query("semaphore.state", "shared")["used"], 1, "the permits in use after a release")
    error = s.driver.fails("refused", "acquire", "semaphore", s.at("shared"), {"weight": 4})
    same(error.code, "too_heavy", "the recipe's error code")


@rule
def a_queue_delivers_bytes_by_priority(s: Context) -> None:
    """Items are bytes even if they are valid UTF-8. A claimed item is delivered again if it is
    given back, and is removed by `queue.done`."""
    s.connect()
    for item, priority in ((b"text", None), (b"", 999), (b"\xff", 0)):
        s.driver.do("queue_add", s.at("shared"), item, priority)
    same(s.driver.do("queue_take", s.at("shared"), None), b"\xff", "the first item")
    same(acquire(s, "claim", "claim")[2], b"text", "the claimed item")
    s.driver.do("release", "claim")
    same(acquire(s, "claim", "claim")[2], b"text", "the item that was given back")
    s.driver.do("done", "claim")
    same(s.driver.do("held", "claim"), False, "`held` of a completed claim")
    same(s.driver.do("queue_take", s.at("shared"), 5000), b"", "the last item")
    same(attempt(s, "claim", "claim"), None, "the result of `try` for an empty queue")
    s.disconnect()
    state = s.query("queue.state", "shared")
    same([state["size"], state["claimed"]], [0, 0], "the remaining and the claimed items")


@rule
def a_configuration_has_versions_of_bytes(s: Context) -> None:
    """The data is bytes even if it is valid UTF-8. The expected version 0 means that no value is
    stored yet. A conflict exposes the recipe's error code."""
    path = s.at("config")
    s.connect()
    s.driver.fails("no_node", "config_get", path)
    same(s.driver.do("config_put", path, b"text", 0), 1, "the first version")
    same(s.driver.do("config_get", path), [b"text", 1], "data and version")
    same(s.driver.fails("refused", "config_put", path, b"x", 0).code, "conflict", "the error code")
    same(s.driver.do("config_put", path, b"\xff", None), 2, "the second version")
    same(s.driver.do("config_get", path), [b"\xff", 2], "data and version")
    s.write("config", b"plain write")  # the query fails with `read_only` until a call records it
    same(s.driver.do("config_get", path), [b"plain write", 3], "the version of a plain write")


@rule
def a_counter_has_64_bits(s: Context) -> None:
    """Use `counter.add` and `counter.get`."""
    path = s.at("counter")
    s.connect()
    same(s.driver.do("counter_get", path), 0, "the value of a new counter")
    same(s.driver.do("counter_add", path, -2), -2, "the sum")
    same(s.driver.do("counter_add", path, 2 ** 62 + 1), 2 ** 62 - 1, "the sum")
    same(s.driver.do("counter_get", path), 2 ** 62 - 1, "the value")


@rule
def a_registry_lists_all_members(s: Context) -> None:
    """A membership is a grant. `registry.list` returns pages of 200 members."""
    s.connect()
    same(s.driver.do("members", s.at("shared")), [], "the members of an unused registry")
    others = [["m%03d" % i, "", "draining"] for i in range(201)]
    for name, _, state in others:
        s.call("registry.join", "shared", id=name, state=state, data="")
    acquire(s, "join", "member", id="web", data="10.0.0.9:80")
    same(s.driver.do("members", s.at("shared")), others + [["web", "10.0.0.9:80", "up"]],
         "the members")
    error = s.driver.fails("refused", "acquire", "join", s.at("shared"), {"id": "m000", "data": ""})
    same(error.code, "taken", "the recipe's error code")
    s.driver.do("release", "member")
    same(s.query("registry.get", "shared", id="web"), None, "the member that has left")
