"""admin_page_answers.py -- the admin page leads an operator to a lock, an error or a change.

Method: a browser signs in to a follower of a secured cluster over HTTPS. It trusts only the key of
the servers' certificate.
"""
import base64
import hashlib
import json
import os
import re
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from browser import Browser, skip_without_browser  # noqa: E402
from secured import Secured  # noqa: E402
from tidelock import PATIENT, Session, begin, refusal, rule, run, same, wait_for  # noqa: E402

RECIPE = """return { send = function(tx, args)
  if args.rejects then tx:fail("no such address") end
  %s
end }"""

skip_without_browser()
begin(180)
cluster = Secured(3, "--admin-ui", "all", "--admin-data", "yes", *PATIENT)
cluster.add_user("ann", "admin /")
cluster.add_user("oncall", "read /")
observer, other = ((cluster.leader() + step) % 3 for step in (1, 2))
root = cluster.root()
public_key = subprocess.check_output(["openssl", "pkey", "-pubout", "-outform", "DER", "-in",
                                      os.path.join(cluster.folder, "server.pem")])
browser = Browser("--ignore-certificate-errors-spki-list=" +
                  base64.b64encode(hashlib.sha256(public_key).digest()).decode())
page = "https://%s/" % cluster.admin_ports[observer]


def sign_in(user):
    browser.wait_for("Sign in")
    browser.submit("key", cluster.keys[user])
    browser.wait_for(user + " Sign out")


def show(view, *parts):
    browser.open(page + "#" + view)
    return browser.wait_for(*parts)


def click(label):
    browser.evaluate("[...document.querySelectorAll('a, button')]"
                     ".find(e => e.textContent === %s).click()" % json.dumps(label))


def wait_in(session, function, path, **args):
    session.seq += 1
    session.connection.send("call", function, dict(args, path=path), session=session.id,
                            seq=session.seq)


browser.open(page)
sign_in("ann")


@rule
def contention_ranks_first_and_a_lock_has_a_link():
    sessions = [Session([cluster.socket_of(0)], 600000) for _ in range(4)]
    sessions[0].write("call", "election.campaign", {"path": "/leader", "value": "a"})
    wait_in(sessions[1], "election.campaign", "/leader", value="b")
    wait_in(sessions[2], "queue.claim", "/idle")
    show("locks", "/idle queue waits", "/leader election waits", "/idle 0 0 0 0 0 1")
    token = sessions[0].write("call", "lock.acquire", {"path": "/hot2"})["value"]["token"]
    sessions[0].write("call", "lock.release", {"path": "/hot2", "token": token})
    sessions[0].write("call", "lock.acquire", {"path": "/hot", "label": "<b>order 7</b>"})
    wait_in(sessions[3], "lock.acquire", "/hot", label="order 8")
    browser.wait_for("/hot lock waits")
    same(re.findall(r"^/\S+", cluster.cli("locks", user="ann", check=True)[1], re.M)[0], "/hot")
    click("/hot")
    text = browser.wait_for("Lock /hot", "/hot lock holds", "<b>order 7</b>", "order 8")
    assert "/idle" not in text and "/hot2" not in text, text
    assert "no such node" not in show("lock=/hot2", "Lock /hot2", "No client holds")


@rule
def the_filter_is_in_the_address():
    show("locks", "/idle queue waits")
    browser.evaluate("filter.value = '/hot'; filter.dispatchEvent(new Event('input'))")
    same(browser.evaluate("location.hash"), "#locks&filter=%2Fhot")
    browser.evaluate("window.isOld = true")
    browser.call("Page.reload")
    wait_for(lambda: not browser.evaluate("window.isOld"), "the page is loaded again")
    assert "/idle" not in browser.wait_for("/hot lock holds")


@rule
def an_error_of_any_server_is_shown_until_its_fix_and_a_rejection_is_not():
    root.call("create", "/tidelock/recipes/mail", (RECIPE % "error('broken')").encode(),
              parents=True)
    with cluster.root(other) as c:
        same(refusal(c, "query", "mail.send", {}), "script_failed")
        same(refusal(c, "query", "mail.send", {"rejects": True}), "refused")
        text = show("recipes", "mail:3: broken", "mail.send 2 1 1 ")
        assert re.search(r"mail.send %d \d{4}-\d\d-\d\d \d\d:\d\d:\d\d " % (other + 1), text), text
        browser.check_layouts("recipe-errors")
        root.call("set", "/tidelock/recipes/mail", (RECIPE % "").encode())
        c.call("query", "mail.send", {})
    assert "broken" not in browser.wait_for("mail.send 3 1 1 ")


@rule
def a_deleted_node_is_found_from_its_parent_and_a_change_shows_its_difference():
    root.call("create", "/app/gone", b"x" * 1000 + b"-one-", parents=True)
    root.call("set", "/app/gone", b"x" * 1000 + b"-TWO-")
    root.call("delete", "/app/gone")
    show("tree=/app", "Find deleted children")
    click("Find deleted children")
    browser.wait_for("Deleted children", "/app/gone")
    browser.check_layouts("deleted")
    click("/app/gone")
    text = browser.wait_for("x-one-", "x-TWO-")
    same(browser.evaluate("[...document.querySelectorAll('mark')].map(e => e.textContent)"),
         ["one", "TWO"])
    assert re.search(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d ", text), text


@rule
def a_list_has_a_way_back_and_a_name_of_spaces_is_visible():
    root.call("multi", [["create", "/many/" + name, b"", {"parents": True}]
                        for name in ["  "] + ["n%03d" % number for number in range(500)]])
    show("tree=/many", "␣␣", "n100")
    for label, name in (("Next page", "n300"), ("Next page", "n499"), ("Previous page", "n300")):
        click(label)
        browser.wait_for(name)


@rule
def a_reader_sees_no_past_value():
    root.call("create", "/elsewhere", b"s3cret")
    root.call("set", "/elsewhere", b"public")
    click("Sign out")
    sign_in("oncall")
    assert "s3cret" not in show("tree=/elsewhere", "public", "Past values need the permission")


@rule
def signing_out_does_not_wait_for_the_server():
    cluster.servers[observer].process.send_signal(signal.SIGSTOP)
    try:
        text = browser.evaluate("document.querySelector('#user button').click();"
                                " document.body.innerText")
        assert "Sign in" in text and "public" not in text and "oncall" not in text, text
    finally:
        cluster.servers[observer].process.send_signal(signal.SIGCONT)


run(cluster.log_tails)
