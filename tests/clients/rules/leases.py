"""Leases: grants that outlive their client."""
from context import Context, rule
from tidelock import same

DAY_MS = 86400000


def keep(s: Context, *names: str) -> str:
    s.connect(lease_ms=30 * DAY_MS)
    for name in names:
        s.driver.do("lock", s.at(name), None)
    s.connected = False
    return str(s.driver.do("keep"))


@rule
def another_client_renews_a_lease_writes_under_it_and_releases_it(s: Context) -> None:
    """Pass `lease_ms` to `session.open`. After `_lease.keep`, close the client without a release
    and without `session.close`, which an older leader would carry out."""
    s.write("data", b"0")
    handle = keep(s, "lock")
    s.driver.fails("closed", "set", s.at("data"), b"1", None, "unguarded")
    s.driver.do("close")
    same((len(s.requests("call")), s.requests("session.close")), (2, []), "the requests")
    s.connect()
    same(s.driver.do("renew_lease", handle), s.holder("lock")["token"], "the lease's token")
    s.driver.do("set", s.at("data"), b"1", None, "lease")
    same(s.driver.do("release_lease", handle), True, "the result of the release")
    same(s.holder("lock"), None, "the holder")
    s.driver.fails("guard_failed", "set", s.at("data"), b"2", None, "lease")
    s.driver.fails("guard_failed", "renew_lease", handle)
    same(s.driver.do("release_lease", handle), False, "the result of a second release")


@rule
def a_lease_guards_with_all_of_its_grants_under_any_prefix(s: Context) -> None:
    """Use all `guards` of `_lease.renew`. They have full paths."""
    s.write("data", b"0")
    handle = keep(s, "first", "second")
    s.connect(prefix=s.path)
    s.driver.do("renew_lease", handle)
    s.driver.do("set", "/data", b"1", None, "lease")
    s.other.write("delete", s.at("first/holder"))
    s.driver.fails("guard_failed", "set", "/data", b"2", None, "lease")
    same(s.driver.do("release_lease", handle), False, "the result of the release")
    same(s.holder("second"), None, "the holder")


@rule
def a_failed_keep_leaves_the_client_open(s: Context) -> None:
    """Report the server's error."""
    s.connect()
    s.driver.do("lock", s.at("lock"), None)
    s.driver.fails("bad_params", "keep")
    s.driver.fails("bad_params", "renew_lease", "no handle")
    same(s.driver.do("held", s.at("lock")), True, "`held`")
    s.driver.do("release", s.at("lock"))
