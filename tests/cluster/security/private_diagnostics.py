"""private_diagnostics.py -- no diagnostic shows a value or a path to a user who may not read it.

Every private name and value here contains "s3cret". Each rule also checks that an administrator
sees it, so that an empty report cannot pass."""
import http.client
import os
import sys
from typing import Callable, Optional

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import Session, begin, refusal, rule, run, same, wait_for  # noqa: E402

RECIPE = b"""return {
  fail = function(tx, args) tx:log(args.text); error(args.text) end,
  _check = function(tx, event) error(event.data) end,
  on = { { path = "/s3cret/inbox", validate = "_check" } },
}"""

begin(120)
cluster = Secured(1)
cluster.add_user("ann", "admin /")
cluster.add_user("oncall", "monitor /", "read /public")
cluster.add_user("web", "read /nothing")
root = cluster.root()
root.call("create", "/s3cret", b"")
root.call("create", "/public", b"")


def http_get(path: str, user: Optional[str]) -> str:
    connection = http.client.HTTPConnection(cluster.admin_ports[0], timeout=20)
    try:
        connection.request("GET", path, headers={
            "Authorization": "Bearer " + cluster.keys[user]} if user else {})
        return connection.getresponse().read().decode()
    finally:
        connection.close()


def method(name: str) -> Callable[[str], str]:
    def report(user: str) -> str:
        with cluster.connect(user) as client:
            return repr(client.call(name))
    return report


def page(path: str) -> Callable[[str], str]:
    return lambda user: http_get(path, user)


def check(report: Callable[[str], str], *visible: str) -> None:
    wait_for(lambda: "s3cret" in report("ann"), "the administrator sees it")
    text = report("oncall")
    assert "s3cret" not in text and all(part in text for part in visible), text


@rule
def a_monitor_sees_that_a_recipe_failed_but_not_its_data() -> None:
    root.call("create", "/tidelock/recipes/mail", RECIPE, parents=True)
    same(cluster.cli("call", "mail.fail", '{"text": "s3cret"}')[0] != 0, True)
    check(method("recipe.log"), "mail.fail", "script_failed")
    assert refusal(root, "create", "/s3cret/inbox", b"s3cret") != "ok"
    check(method("recipe.stats"), "mail.fail")
    check(page("/api/recipes"), "mail.fail")
    check(lambda user: cluster.cli("recipe", "log", user=user)[1], "mail.fail failed")


@rule
def a_monitor_sees_holders_and_waiting_calls_but_only_readable_paths() -> None:
    clients = [Session([cluster.socket_of(0)]) for _ in range(3)]
    for path, waiter in (("/s3cret/lock", clients[1]), ("/public/lock", clients[2])):
        args = {"path": path, "label": "for " + path}
        clients[0].write("call", "lock.acquire", args)
        waiter.connection.send("call", "lock.acquire", args, session=waiter.id, seq=1)
    wait_for(lambda: len(root.call("recipe.waiting")["calls"]) == 2, "both wait")
    check(method("lock.list"), "for /public/lock", "(hidden)")
    assert "1 waiting" in cluster.cli("why", "/s3cret/lock", user="oncall")[1]
    for command in ("why", "locks"):
        same(["token" in cluster.cli(command, path, user="oncall")[1]
              for path in ("/public/lock", "/s3cret/lock")], [True, False], command)
    cluster.add_user("job", "lock /public")
    assert "1 waiting" in cluster.cli("why", "/public/lock", user="job")[1]
    same([cluster.cli("why", "/s3cret/lock", user=name)[0] != 0 for name in ("job", "web")],
         [True, True], "other users may not ask")
    for name, paths in (("job", ["/public/lock"]), ("web", [])):
        with cluster.connect(name) as client:
            same([lock["path"] for lock in client.call("lock.list")["locks"]], paths, name)
    for report in (method("recipe.waiting"), page("/api/waiting"), page("/api/holds")):
        check(report, "(hidden)", "/public/lock")
    with cluster.connect("oncall") as oncall:
        same([call["args"] for call in oncall.call("recipe.waiting")["calls"]], [None, None])


@rule
def a_monitor_sees_denials_but_only_readable_paths() -> None:
    with cluster.connect("web") as web:
        for path in ("/s3cret", "/public"):
            refusal(web, "get", path)
    check(method("user.refused"), "(hidden)", "allow read /public")


@rule
def a_monitor_sees_busy_paths_only_if_they_are_readable() -> None:
    def busy(report: Callable[[str], str]) -> Callable[[str], str]:
        def after_requests(user: str) -> str:
            for path in ["/s3cret"] * 32 + ["/public"] * 32:
                root.call("stat", path)
            return report(user)
        return after_requests
    check(busy(method("top")), "(hidden)", "/public")
    check(busy(page("/api/busy")), "(hidden)", "/public")


@rule
def a_monitor_sees_slow_requests_but_only_readable_paths() -> None:
    def is_logged() -> bool:
        for sent in [root.send("set", "/s3cret", bytes(500000)) for _ in range(20)]:
            root.answer(sent)
        return "/s3cret" in repr(root.call("slow"))
    wait_for(is_logged, "a write is slow")
    check(method("slow"), "(hidden)")
    check(page("/api/busy"), "(hidden)")


@rule
def metrics_name_quotas_and_recipes_only_to_users_who_may_see_them() -> None:
    for path in ("/s3cret", "/public"):
        cluster.cli("quota", path, "--nodes", "100", check=True)
    check(page("/metrics"), 'quota_nodes_limit{path="/public"} 100', "mail.fail")
    text = http_get("/metrics", None)
    assert not any(name in text for name in ("s3cret", "/public", "mail")), text
    assert 'quota_nodes_limit{path="(hidden 2)"} 100' in text and "lock.acquire" in text, text


@rule
def the_cluster_view_names_a_failing_timer_only_to_monitors() -> None:
    root.call("create", "/tidelock/recipes/nightly",
              b'return { on = { { every = 1000, run = "_t" } }, _t = function() error() end }')
    wait_for(lambda: "nightly._t" in http_get("/api/cluster", "oncall"), "a monitor sees the name")
    text = http_get("/api/cluster", "web")
    assert "1 timer is failing" in text and "nightly" not in text, text
    root.call("delete", "/tidelock/recipes/nightly")


@rule
def only_administrators_see_the_servers_warnings() -> None:
    with cluster.root() as guest:
        refusal(guest, "hello", 1, key="web.3.wrong")
    assert "key was refused" in http_get("/api/care", "ann")
    assert "key was refused" not in http_get("/api/care", "oncall")


run(cluster.log_tails)
