"""admin_page.py -- the admin page states nothing false, and never interprets data as markup.

Method: a browser reads the page of a follower in a development cluster, whose nodes have markup in
their names and values. health_reports.py covers the page of a secured cluster, and its faults.
"""
import json
import os
import re
import subprocess
import sys
import urllib.parse
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from browser import Browser, skip_without_browser  # noqa: E402
from tidelock import (PATIENT, TIDELOCK, Cluster, Refused, Session, begin, rule, run,  # noqa: E402
                      same, wait_for)

MARKUP = '<img src=x onerror="document.title=1">'
NO_LOCKS = "No client holds"

skip_without_browser()
begin(120)
browser = Browser()
cluster = Cluster(3, "--admin-data", "yes", *PATIENT)
pages = {n["id"]: n["admin_page"] for n in cluster.status()}
observer = cluster.follower()


def client(name: str) -> Session:
    session = Session([cluster.nodes[observer]], 600000)
    session.connection.call("client.name", name)
    return session


session = client("<i>billing</i>@w17:1")


def api(route: str, server: int = observer):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(pages[server] + "api/" + route, timeout=20) as response:
        return json.load(response)


def show(view: str, *parts: str) -> str:
    """The view's text, once it has these parts. No markup of a user may have taken effect."""
    browser.open(pages[observer] + "#" + view)
    text = browser.wait_for(*parts)
    same(browser.evaluate("[document.images.length, document.scripts.length,"
                          " document.title.endsWith(' – Tidelock')]"),
         [0, 1, True], "images, scripts and title")
    return text


def search(words: str) -> None:
    browser.evaluate("filter.value = %s; filter.dispatchEvent(new Event('input'))"
                     % json.dumps(words))


def create_many(paths, **options) -> None:
    for at in range(0, len(paths), 500):
        session.write("multi", [["create", path, b"", {"parents": True, **options}]
                                for path in paths[at:at + 500]])


def request_lock(waiter: Session, path: str) -> None:
    """Its session makes no other write while this call waits."""
    waiter.seq += 1
    waiter.connection.send("call", "lock.acquire", {"path": path}, session=waiter.id,
                           seq=waiter.seq)


@rule
def dev_start_prints_the_address_of_the_page() -> None:
    again = subprocess.run([TIDELOCK, "dev", "start", "--dir", cluster.dir], capture_output=True,
                           text=True, check=False)
    assert "the admin page is at " + pages[1] in again.stderr, again
    same(again.stdout.strip(), cluster.servers)


@rule
def a_follower_shows_the_figures_of_the_leader() -> None:
    text = show("cluster", "1 of 3 voting servers can fail", " 1 sessions ")
    same(len(re.findall(r"127.0.0.1:\d+ 127.0.0.1:\d+ \d", text)), 3, "the known lags in " + text)
    browser.check_layouts("cluster")


@rule
def a_lock_is_found_among_many_ephemeral_nodes() -> None:
    show("locks", NO_LOCKS)
    create_many(["/ephemeral/%d" % i for i in range(2100)], ephemeral=True)
    session.write("call", "lock.acquire", {"path": "/locks/" + MARKUP})
    show("locks", "/locks/%s lock holds" % MARKUP, "<i>billing</i>@w17:1",
         "on server %d %d" % (observer, session.id))


@rule
def a_deadlock_is_shown_with_its_cycle() -> None:
    one, two = client("one"), client("two")
    pairs = ((two, "/cycle/b", "/cycle/a"), (one, "/cycle/a", "/cycle/b"))
    held = [each.write("call", "lock.acquire", {"path": own})["value"] for each, own, _ in pairs]
    for (each, _, other), grant in zip(pairs, held):
        each.seq += 1
        each.connection.send("call", "lock.acquire", {"path": other}, session=each.id,
                             seq=each.seq, holding=[[grant["path"], grant["token"]]])
        wait_for(lambda: each.insist("query", "lock.state", {"path": other})["value"]["waiting"]
                 or each is one, "the older call waits")
    show("locks", "/cycle/a lock waits",
         "session %d (one) waits for /cycle/b, held by session %d (two)" % (one.id, two.id))
    kept.extend([one, two])


@rule
def the_delay_of_a_lost_lock_is_shown() -> None:
    lost = client("lost")
    lost.write("call", "lock.acquire", {"path": "/delayed", "delay": 60000})
    subprocess.run([TIDELOCK, "session", "end", str(lost.id), "--servers", cluster.servers],
                   check=True, capture_output=True)
    show("locks", "/delayed lock lock delay")
    browser.check_layouts("locks")


@rule
def a_long_list_has_pages_and_the_filter_searches_all_of_them() -> None:
    for path in ("/crowded", "/quiet"):
        session.write("call", "lock.acquire", {"path": path})
    kept.append(client("crowd"))
    for _ in range(250):
        request_lock(kept[-1], "/crowded")
    kept.append(client("last"))
    request_lock(kept[-1], "/quiet")
    text = show("locks", "The list is incomplete. Rows shown: 200.", "Rows shown: 200 of 252.")
    assert "/quiet lock waits" not in text
    first = api("holds")
    rest = api("holds?after=" + first["next"])
    same(sum(h["path"] == "/crowded" for h in first["holds"] + rest["holds"]), 251)
    browser.evaluate("[...document.querySelectorAll('button')]"
                     ".find(b => b.textContent === 'Next page').click()")
    browser.wait_for("/quiet lock waits", "First page")
    search("QUIET")
    wait_for(lambda: "/crowded" not in browser.wait_for("/quiet lock waits"), "the filter applies")
    create_many(["/big/n%04d" % i for i in range(5000)])
    show("tree=/big", "5,000 children", "The list is incomplete")
    search("n4999")
    assert "incomplete" not in browser.wait_for("n4999")
    search("missing")
    browser.wait_for("Nothing matches the filter.")


@rule
def names_and_values_are_text() -> None:
    value = "</pre><script>document.title=1</script>" + MARKUP
    session.write("create", "/" + MARKUP, value.encode())
    assert " d ago" not in show("tree", "Children", MARKUP)
    browser.check_layouts("tree")
    show("tree=" + urllib.parse.quote("/" + MARKUP), value)
    session.write("create", "/big/100%", b"percent")
    show("tree=/big/100%", "percent")


@rule
def a_long_value_is_cut_between_characters_and_says_so() -> None:
    session.write("create", "/long", ("x" + "я" * 3000).encode())
    show("tree=/long", "xяяя", "The value is cut after 4,095 of 6,001 bytes.")


@rule
def a_deleted_node_has_its_history() -> None:
    session.write("create", "/past", b"first")
    session.write("set", "/past", MARKUP.encode())
    session.write("delete", "/past")
    show("tree=/past", "There is no such node", "delete", "<i>billing</i>@w17:1", "first " + MARKUP)
    browser.check_layouts("history")


@rule
def a_refresh_keeps_the_focus_the_selection_and_typed_text() -> None:
    session.write("create", "/focus/kept", b"", parents=True)
    show("tree=/focus", "kept")
    browser.evaluate("path.value = '/typed'; path.focus();"
                     "getSelection().selectAllChildren(document.querySelector('td a'))")
    session.write("create", "/focus/later", b"")
    browser.wait_for("later")
    same(browser.evaluate("[document.activeElement.id, path.value, String(getSelection())]"),
         ["path", "/typed", "kept"])


@rule
def a_page_that_was_not_refreshed_says_that_it_is_stale() -> None:
    browser.evaluate("Object.defineProperty(document, 'hidden', {value: true, configurable: true});"
                     "{ const now = Date.now; Date.now = () => now() + 60000; }")
    browser.wait_for("stale", "This data is out of date")
    browser.call("Page.reload")
    wait_for(lambda: "stale" not in browser.wait_for("later"), "it is fresh again")


@rule
def clients_are_listed_by_their_names() -> None:
    show("clients", "Clients of this server", "<i>billing</i>@w17:1")
    browser.check_layouts("clients")


@rule
def recipes_are_shown_with_their_errors() -> None:
    session.write("create", "/tidelock/recipes/mail",
                  b"return { send = function(tx, args) error(args.text) end }", parents=True)
    try:
        session.write("call", "mail.send", {"text": MARKUP})
    except Refused:
        pass
    show("recipes", "lock.acquire", "mail.send", "mail:1: " + MARKUP)
    browser.check_layouts("recipes")


@rule
def a_transfer_is_told_from_a_frozen_leader() -> None:
    first = cluster.leader()
    second = 6 - first - observer
    subprocess.run([TIDELOCK, "transfer", "--node", str(second), "--servers", cluster.servers],
                   check=True, capture_output=True)
    text = show("care", "first leader since startup", "server %d stepped down" % first)
    assert re.search(r"admin 127.0.0.1:\d+ flag", text), text
    assert re.search(r"heartbeat-ms \d+ default", text), text
    cluster.dev("pause", "--node", str(second))
    browser.wait_for("server %d stopped responding" % second)
    browser.check_layouts("maintenance")
    same(sorted(m["id"] for m in api("leader")["members"]), sorted([first, observer]),
         "the servers with a known lag")


@rule
def an_outage_is_shown_while_the_user_types_and_selects() -> None:
    show("tree=/focus", "kept")
    browser.evaluate("path.focus(); getSelection().selectAllChildren(document.querySelector('h1'))")
    for server in pages:
        if server != observer:
            cluster.kill(server)

    def is_unready() -> bool:
        health = api("cluster")
        same(health["findings"][0]["level"], "bad", "the worst of %s" % health["findings"])
        return not health["ready"]
    wait_for(is_unready, "the server is not ready")
    browser.wait_for("cannot serve clients")
    assert NO_LOCKS not in show("locks", "Not available. Only the leader has this data")
    browser.check_layouts("outage-locks")


kept = []  # the sessions whose calls must keep waiting
run(cluster.log_tails)
