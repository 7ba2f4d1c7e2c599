"""admin_page.py -- the admin page shows what is there, and names of users stay text on it.

Method: Chromium without a window reads the page of a server whose nodes have markup in their names
and values; what counts is the document that it makes of it. Its requests go to that server alone.
"""
import html
import os
import re
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import Server, Session, begin, free_port, make_folder, rule, run, same  # noqa: E402

BROWSER = shutil.which("chromium")
MARKUP = '<img src=x onerror="document.title=1">'

if not BROWSER:
    print("1..0 # SKIP chromium is not installed: sh .ci/packages ci")
    sys.exit(0)

begin(90)
address, port = "127.0.0.1:%d" % free_port(), free_port()
server = Server("--dev", "--client", address, "--data", make_folder() + "/data",
                "--admin", "127.0.0.1:%d" % port, "--admin-data", "yes")
server.wait_serving(address)
session = Session([address], 60000)


def document_of(view: str) -> str:
    """What a browser has made of the page, once it stands still."""
    flags = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
             "--disable-background-networking", "--disable-component-update", "--disable-sync",
             "--user-data-dir=" + make_folder(), "--virtual-time-budget=3000", "--dump-dom"]
    if os.geteuid() == 0:
        flags.append("--no-sandbox")  # it does not start as root else
    done = subprocess.run([str(BROWSER), *flags, "http://127.0.0.1:%d/#%s" % (port, view)],
                          capture_output=True, text=True, timeout=40, check=True)
    return done.stdout


def text_of(document: str) -> str:
    main = document[document.index("<main"):document.index("</main>")]
    return html.unescape(re.sub(r"<[^>]*>", " ", main))


@rule
def it_tells_how_many_servers_may_fail() -> None:
    text = text_of(document_of("cluster"))
    assert "No server may fail" in text and address in text, text


@rule
def it_shows_who_holds_what() -> None:
    session.write("call", "lock.acquire", {"path": "/locks/" + MARKUP})
    document = document_of("locks")
    text = text_of(document)
    assert "/locks/" + MARKUP in text and str(session.id) in text, text
    assert "<img" not in document


@rule
def names_and_values_are_text() -> None:
    value = "</pre><script>document.title=1</script>" + MARKUP
    session.write("create", "/" + MARKUP, value.encode())
    for view in ("tree", "tree=%2F" + "".join("%%%02x" % b for b in MARKUP.encode())):
        document = document_of(view)
        assert MARKUP in text_of(document), document
        assert "<img" not in document
        same(document.count("<script"), 1, "scripts of the page")
        same(re.findall("<title>(.*?)</title>", document), ["dev – Tidelock"], "its title")


@rule
def clients_are_listed_by_their_names() -> None:
    session.connection.call("client.name", "<i>billing</i>@w17:1")
    assert "<i>billing</i>@w17:1" in text_of(document_of("clients"))


@rule
def recipes_are_told_with_their_errors() -> None:
    text = text_of(document_of("recipes"))
    assert "lock.acquire" in text, text


@rule
def care_tells_leaders_configuration_and_warnings() -> None:
    text = text_of(document_of("care"))
    assert "There is no scheduled backup." in text and "first leader since startup" in text, text
    assert re.search(r"admin\s+unix:|admin\s+127.0.0.1:\d+\s+flag", text), text
    assert re.search(r"heartbeat-ms\s+\d+\s+default", text), text


try:
    run()
finally:
    server.end()
