"""A new session must not hide the loss of a grant that has no block."""
import time

from context import SHORT_SESSION_MS, Context, rule
from tidelock import same, wait_for


def write_fails(s: Context, *names: str) -> None:
    """The error names one of these grants, except in C."""
    for command in (("set", s.path, b"late", None, None), ("counter_add", s.at("counter"), 1)):
        text = s.driver.fails("session_expired", *command).text
        assert "release" in text, text
        assert s.language == "c" or any(s.at(name) in text for name in names), text


def expire(s: Context) -> None:
    old = s.driver.do("status")["session"]
    s.end_session()
    wait_for(lambda: s.driver.do("status")["session"] not in (0, old), "a new session is open")


@rule
def a_write_without_a_guard_fails_until_the_expired_grants_are_released(s: Context) -> None:
    """That is the default, for grants without a block or a loop. It does not affect acquisitions,
    guarded writes, the opt-out, or a client whose option to reopen sessions is set explicitly.
    C has no opt-out, and cannot see a block."""
    is_c = s.language == "c"
    s.connect(reopen=None)
    s.driver.do("queue_add", s.at("queue"), b"item", None)
    s.driver.do("acquire", "claim", s.at("queue"), {})
    s.driver.do("lock", s.at("plain"), None)
    s.driver.do("register", s.at("registry"), {"id": "a", "data": ""})
    wait_for(lambda: s.driver.do("members", s.at("registry")), "the member is registered")
    s.driver.do("lock", s.at("scoped"), None)
    block = s.driver.begin("block", 1, s.at("scoped"))
    s.expect_event("entered", 1)
    expire(s)
    write_fails(s, "plain", "queue")
    if not is_c:
        s.driver.do("set", s.path, b"cleanup", None, "unguarded")
    s.driver.do("lock", s.at("new"), None)
    s.driver.do("set", s.path, b"guarded", None, s.at("new"))
    s.driver.do("release", s.at("new"))
    s.driver.do("release", s.at("plain"))
    write_fails(s, "queue")
    loss = {"lua": "no_node", "c": "no_node"}.get(s.language, "lock_lost")
    s.driver.fails(loss, "retry", s.at("queue"), 0, "failed")
    if is_c:
        write_fails(s, "scoped")
    else:
        s.driver.do("set", s.path, b"released", None, None)  # although the block is still running
    s.driver.do("tell", 1, "return")
    same(s.driver.error(block).name, "lock_lost", "the block's error")
    s.driver.do("set", s.path, b"ended", None, None)

    s.connect(reopen=True)
    s.driver.do("lock", s.at("explicit"), None)
    expire(s)
    s.driver.do("set", s.path, b"explicit", None, None)
    s.driver.do("release", s.at("explicit"))

    # After a pause, the write itself may be the first to notice the expiry.
    s.connect_with_short_session(reopen=None)
    s.driver.do("lock", s.at("paused"), None)
    with s.driver.paused():
        s.end_session()
        write = s.driver.begin("set", s.path, b"late", None, None)
        time.sleep(SHORT_SESSION_MS / 1000)
    same(s.driver.error(write).name, "session_expired", "the error of the write after a pause")
    write_fails(s, "paused")
    same(s.other.insist("get", s.path)["data"], b"explicit", "the data")
