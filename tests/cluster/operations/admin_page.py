"""admin_page.py -- the admin page shows the cluster's data, and never interprets it as markup.

Method: a browser reads the page of an open server whose nodes have markup in their names and
values. health_reports.py covers the page of a secured cluster, and its faults.
"""
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from browser import Browser, skip_without_browser  # noqa: E402
from tidelock import Server, Session, begin, free_port, make_folder, rule, run, same  # noqa: E402

MARKUP = '<img src=x onerror="document.title=1">'

skip_without_browser()
begin(120)
browser = Browser()
address, port = "127.0.0.1:%d" % free_port(), free_port()
server = Server("--dev", "--client", address, "--data", make_folder() + "/data",
                "--admin", "127.0.0.1:%d" % port, "--admin-data", "yes")
server.wait_serving(address)
session = Session([address], 60000)


def show(view: str, *parts: str) -> str:
    """The view's text, once it has these parts. No markup of a user may have taken effect."""
    browser.open("http://127.0.0.1:%d/#%s" % (port, view))
    text = browser.wait_for(*parts)
    same(browser.evaluate("[document.images.length, document.scripts.length, document.title]"),
         [0, 1, "dev – Tidelock"], "images, scripts and title")
    browser.check_layouts("open-" + re.sub(r"\W.*", "", view))
    return text


@rule
def it_tells_how_many_servers_may_fail() -> None:
    show("cluster", "A cluster with only 1 voting server cannot tolerate a server failure", address)


@rule
def it_shows_who_holds_what() -> None:
    session.connection.call("client.name", "<i>billing</i>@w17:1")
    session.write("call", "lock.acquire", {"path": "/locks/" + MARKUP})
    show("locks", "/locks/" + MARKUP, "<i>billing</i>@w17:1", "on server 1 %d" % session.id)


@rule
def the_filter_hides_other_rows() -> None:
    session.write("call", "lock.acquire", {"path": "/locks/wanted"})
    show("locks", "/locks/wanted")
    browser.evaluate("filter.value = 'WANTED'; filter.dispatchEvent(new Event('input'))")
    assert MARKUP not in browser.wait_for("/locks/wanted")


@rule
def names_and_values_are_text() -> None:
    value = "</pre><script>document.title=1</script>" + MARKUP
    session.write("create", "/" + MARKUP, value.encode())
    show("tree", "Children", MARKUP)
    show("tree=%2F" + "".join("%%%02x" % b for b in MARKUP.encode()), value)


@rule
def clients_are_listed_by_their_names() -> None:
    show("clients", "Clients of this server", "<i>billing</i>@w17:1")


@rule
def recipes_are_told_with_their_errors() -> None:
    show("recipes", "Recipe functions run on this server", "lock.acquire")


@rule
def care_tells_leaders_configuration_and_warnings() -> None:
    text = show("care", "There is no scheduled backup.", "first leader since startup")
    assert re.search(r"admin\s+unix:|admin\s+127.0.0.1:\d+\s+flag", text), text
    assert re.search(r"heartbeat-ms\s+\d+\s+default", text), text


try:
    run()
finally:
    server.end()
