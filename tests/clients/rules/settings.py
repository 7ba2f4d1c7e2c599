"""Server lists, prefixes, waits that are sent again, and deleted configurations."""
import time

from context import NEVER_MS, Context, rule
from tidelock import same, wait_for


@rule
def a_server_list_may_have_quotes_and_any_separator(s: Context) -> None:
    """`docker run --env-file` keeps the quotes. An error names the invalid item."""
    s.connect(servers='\ufeff"%s"\r\n' % s.proxy.servers.replace(",", "'; '"))
    text = s.connect_fails("config", servers=s.proxy.servers + ",host:port")
    assert "host:port" in text, "'%s' does not name the invalid item" % text


@rule
def a_call_that_is_sent_again_has_its_remaining_wait(s: Context) -> None:
    """A new leader would otherwise start the wait again."""
    s.call("lock.acquire", "taken")
    s.connect()
    waiting = s.driver.begin("lock", s.at("taken"), NEVER_MS)
    s.wait_for_waiters("lock", "taken", 1)
    time.sleep(0.2)
    s.proxy.cut()
    wait_for(lambda: len(s.requests("call")) > 1, "the call is sent again")
    remaining = s.requests("call")[-1].options["timeout_ms"]
    assert NEVER_MS / 2 < remaining <= NEVER_MS - 200, "the second copy waits for %d ms" % remaining
    s.driver.do("cancel", waiting)
    s.driver.error(waiting)


@rule
def a_generic_call_stays_inside_the_prefix(s: Context) -> None:
    """Its paths are full paths. One outside the prefix would name another lock than `lock` does."""
    s.connect(prefix=s.path)
    s.driver.do("lock", "/lock", None)
    for function, args in (("lock.acquire", {"path": "/lock"}),
                           ("lock.acquire", {"path": s.path + "0/lock"}),
                           ("lock.acquire_all", {"paths": [s.at("free"), "/lock"]})):
        s.driver.fails("bad_path", "call", function, {**args, "try": True})
    same(s.driver.do("call", "lock.acquire", {"path": s.at("lock"), "try": True}), None,
         "the result for the lock's full path")


@rule
def a_follower_reports_a_deletion_and_replays_no_history(s: Context) -> None:
    """After a deletion or `anew`, deliver only the latest version."""
    def replace(*values: str) -> None:
        with s.proxy.outage():
            if s.exists(path):
                s.other.write("delete_tree", path)
            for data in values:
                s.call("config.put", "config", data=data)

    path = s.at("config")
    s.call("config.put", "config", data="first")
    s.connect()
    s.driver.do("follow", path)
    same(s.next(path)[2], b"first", "the first version")
    s.other.write("delete_tree", path)
    same(s.next(path), ["deleted", path], "the item after a deletion")
    for latest in ("restored", "replaced"):
        replace("good", "bad", latest)
        same(s.next(path), ["version", path, latest.encode(), 3, False, True], "the next version")
