"""conversation.py -- the example in clients/WRITING.md matches a real server.

Method: the page's conversation is replayed against a new server and compared with the page.
`--write` updates the page. Values that vary, such as times, are omitted. So are the bytes of
responses, which may gain fields.
"""
import os
import re
import subprocess
import sys
import textwrap
from typing import Any, List

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../lib"))
from tidelock import TIDELOCKD, Cluster, Connection, begin, pack  # noqa: E402

PAGE = os.path.join(HERE, "../../clients/WRITING.md")
SHOWN = {"proto", "node", "members", "id", "client", "secret", "timeout_ms", "zxid", "path", "stat",
         "czxid", "version", "value", "token", "code", "name", "message", "last", "data"}
SECRET = "(secret)"


def plain(raw: bytes) -> bool:
    return all(32 <= byte < 127 for byte in raw)


def words(value: Any, whole: bool = True) -> str:
    """Formats a value for the page. Unless `whole`, omits the irrelevant members."""
    if isinstance(value, dict):
        some = []
        for name, member in value.items():
            if name == "client":
                member = "10.0.0.1:7400"
            # `version` is either a node's version or the server's.
            if whole or name in SHOWN and (name, type(member)) != ("version", str):
                some.append("%s: %s" % (name, words(member, whole)))
        return "{%s}" % ", ".join(some + (["..."] if len(some) < len(value) else []))
    if isinstance(value, list):
        return "[%s]" % ", ".join(words(v, whole) for v in value)
    if isinstance(value, bytes):
        return "'%s'" % value.decode() if plain(value) else SECRET
    if value is None or isinstance(value, bool):
        return {None: "nil", True: "true", False: "false"}[value]
    return '"%s"' % value if isinstance(value, str) else str(value)


class Talk:
    def __init__(self, address: str) -> None:
        self.address, self.lines, self.secret = address, [], b""  # type: str, List[str], bytes
        self.connect()

    def connect(self) -> None:
        self.connection = Connection(self.address, hello=False)
        self.msgid = 0

    def say(self, text: str) -> None:
        self.lines += ["", text] if self.lines else [text]

    def ask(self, method: str, *params: Any, answered: bool = True) -> Any:
        """Sends a request, and records all messages up to its response."""
        self.msgid += 1
        message = [0, self.msgid, method, list(params)]
        raw = pack(message)
        self.connection.send_raw(raw)
        self.lines.append("> " + words(message))
        octets = raw.hex(" ")
        if self.secret:
            octets = octets.replace(self.secret.hex(" "), SECRET)
        self.lines += textwrap.wrap(octets, 96, initial_indent="    ", subsequent_indent="    ")
        while answered:
            got = self.connection.receive()
            if got[:2] == [2, "progress"]:
                continue  # a timer sends it, at any point of the conversation
            self.lines.append("< " + words(got, False))
            if got[0] == 1:
                return got[3]
        return None


def talk(address: str) -> str:
    t = Talk(address)
    t.say("# The first request on a connection. The argument is the protocol version.")
    t.ask("hello", 2)
    t.say("# Open a session with a 10-second timeout, and save its id and secret.")
    session = t.ask("session.open", {"timeout_ms": 10000})
    ids = {"session": session["id"]}
    t.secret = session["secret"]
    t.say("# The first write has seq 1. There is no earlier response to acknowledge.")
    t.ask("create", "/colour", b"blue", {**ids, "seq": 1, "ack": 0})
    t.say("# The second write. The connection fails before the response arrives.")
    second = ("/colour", b"green", {**ids, "seq": 2, "ack": 1})
    t.ask("set", *second, answered=False)
    t.connection.receive()  # simulates a lost response
    t.connection.close()
    t.say("# Connect to any server, attach the session and resend the write. It is applied "
          "only once:\n# the version is 1.")
    t.connect()
    t.ask("hello", 2)
    t.ask("session.attach", session["id"], session["secret"])
    t.ask("set", *second)
    t.say("# Register watch 1, starting with a snapshot of the node.")
    t.ask("watch", "/colour", 1, {"value": True, "snapshot": True})
    t.lines.append("< " + words(t.connection.receive(), False))
    t.say("# The event arrives before the response that shows the same change.")
    t.ask("set", "/colour", b"red", {**ids, "seq": 3, "ack": 2})
    t.say("# Acquire a lock, and use it to guard a write.")
    grant = t.ask("call", "lock.acquire", {"path": "/lock"}, {**ids, "seq": 4, "ack": 3})["value"]
    guard = [[grant["path"], grant["token"]]]
    t.ask("set", "/colour", b"grey", {**ids, "seq": 5, "ack": 4, "guard": guard})
    t.say("# A rejected write also consumes its number, so the next write has seq 7.")
    t.ask("set", "/colour", b"pink", {**ids, "seq": 6, "ack": 5, "version": 0})
    t.say("# Renew after each third of the timeout. Closing the session releases the lock.")
    t.ask("session.renew", session["id"])
    t.ask("session.close", session["id"])
    return "\n".join(t.lines)


def main() -> None:
    begin(60)
    with open(PAGE, encoding="utf-8") as file:
        page = file.read()
    found = re.search(r"```text\n(# The first request.*?)\n```", page, re.S)
    assert found, "clients/WRITING.md has no conversation"
    held = talk(Cluster(1).addresses[0])
    if sys.argv[1:] == ["--write"]:
        with open(PAGE, "w", encoding="utf-8") as file:
            file.write(page[:found.start(1)] + held + page[found.end(1):])
        return
    same = held == found[1]
    print("1..2\n%sok 1 - the page shows the real messages" % ("" if same else "not "))
    if not same:
        print("# it would be true with: python3 tests/clients/conversation.py --write")
        for old, new in zip(found[1].splitlines(), held.splitlines()):
            if old != new:
                print("# page:   %s\n# server: %s" % (old, new))
                break
    asked = re.search(r"^## Error handling\n(.*?)^## ", page, re.S | re.M)
    rows = re.findall(r"^\|([^|]*`[^|]*)\|", asked[1] if asked else "", re.M)
    named = set(re.findall(r"`(\w+)`", " ".join(rows))) - {"watch", "hello"}
    told = subprocess.run([TIDELOCKD, "--print-protocol"], capture_output=True, text=True,
                          check=True)
    unknown = named - set(re.findall(r"^\| -\d+ \| `(\w+)`", told.stdout, re.M))
    right = len(named) > 10 and not unknown
    print("%sok 2 - it names errors that there are" % ("" if right else "not "))
    if not right:
        print("# no errors: %s" % (sorted(unknown) or "none is named"))
    sys.exit(0 if same and right else 1)


main()
