"""declarations.py -- help, completion and the warnings of `recipe put`, for users who may only call
or only deploy a recipe."""
import json
import os
import sys
from typing import List, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import begin, rule, run, same  # noqa: E402

begin(180)
cluster = Secured(1)
os.mkdir(os.path.join(cluster.folder, "bundle"))
FILE = "bundle/mail.lua"
SEND = """doc = "Sends a message.", args = { to = "name", n = { "natural?", max = 5 } },
          result = { id = "natural", state = { "string", one_of = { "new" } } },
          errors = { full = { fields = { size = "natural" } } }"""


def write(send: str, purge: str = "purge", marker: str = "_declarations = 1") -> None:
    with open(os.path.join(cluster.folder, FILE), "w", encoding="utf-8") as file:
        file.write("""return { about = { %s, _private = "hidden", send = { %s } },
                               send = function() end, %s = function() end }"""
                   % (marker, send, purge))


def put(*words: str) -> Tuple[int, List[str]]:
    """Returns the exit status and the warnings."""
    status, text = cluster.cli("recipe", "put", *words, user="team")
    return status, [line.split("warning: ")[1] for line in text.splitlines() if "warning: " in line]


@rule
def a_first_put_has_no_warning() -> None:
    cluster.add_user("team", "own mail /mail")
    same(put(FILE)[0], 1, "the status without a file")
    write(SEND)
    same(put(FILE, "--compatible"), (0, []))
    cluster.add_user("sender", "mail.send /mail")
    cluster.add_user("caller", "mail /mail")
    cluster.add_user("stranger", "read /mail")


@rule
def a_caller_reads_only_the_declarations_of_what_it_may_call() -> None:
    status, text = cluster.cli("call", "mail.send", "--help", user="sender")
    assert status == 0 and "Sends a message." in text, text
    assert "n (optional): natural (0 to 5)" in text, text
    status, text = cluster.cli("recipe", "doc", "mail.send", "-o", "json", user="sender")
    same((status, sorted(json.loads(text))), (0, ["_declarations", "send"]))
    status, text = cluster.cli("recipe", "doc", "mail", "-o", "json", user="caller")
    same((status, sorted(json.loads(text))), (0, ["_declarations", "purge", "send"]))
    for user, name in ("sender", "mail"), ("sender", "mail.purge"), ("stranger", "mail.send"):
        same(cluster.cli("recipe", "doc", name, user=user)[0], 6,
             "the status of %s for %s" % (name, user))
    same(cluster.cli("recipe", "show", "mail", user="caller")[0], 6, "the status of `recipe show`")
    same(cluster.cli("recipe", "doc", "mail.absent", user="caller")[0], 4)


@rule
def help_that_is_denied_explains_why_and_describes_the_command() -> None:
    status, text = cluster.cli("call", "mail.send", "--help", user="stranger")
    assert status == 0 and "not_permitted" in text and "usage: tidelock call" in text, text


@rule
def a_compatible_change_has_no_warning() -> None:
    write(SEND.replace('to = "name"', 'to = "string", more = "boolean?"')
          .replace('id = "natural"', 'id = "natural", extra = "any"')
          .replace("max = 5", "max = 6").replace("full =", 'late = "", full ='))
    same(put(FILE, "--compatible"), (0, []))
    write(SEND)
    same(put(FILE)[0], 0)


@rule
def each_breaking_change_is_named_and_compatible_stores_nothing() -> None:
    history = cluster.cli("recipe", "history", "mail", check=True)
    for old, new, warning in [
        ('to = "name", ', "", "the argument to was removed"),
        ('to = "name"', 'to = "name", cc = "name"', "the new argument cc is required"),
        ('to = "name"', 'to = "integer"', "the argument to changes from name to integer"),
        ('"natural?"', '"natural"', "the argument n is now required"),
        ("max = 5", "max = 4", "the argument n changes from natural (0 to 5) to natural (0 to 4)"),
        ('id = "natural", ', "", "result.id was removed"),
        ('id = "natural"', 'id = "natural?"', "result.id can now be nil"),
        ('id = "natural"', 'id = "integer"', "result.id changes from natural to integer"),
        ('"new"', '"new", "old"', 'result.state changes from "new" to "new" | "old"'),
        ("full =", "busy =", "the error code full was removed"),
        ('size = "natural"', "", "the error full.size was removed"),
        ("doc =", "waits = true, doc =",
         "the function can now wait (`waits = true` was added), so calls may block"),
    ]:
        write(SEND.replace(old, new))
        same(put(FILE, "--compatible"), (5, ["this can break callers of mail.send: " + warning]))
    same(put("bundle", "--compatible")[0], 5, "the status for a directory")
    same(cluster.cli("recipe", "history", "mail"), history, "the history")


@rule
def declaring_a_grant_is_compatible_and_withdrawing_it_is_not() -> None:
    own = SEND.replace("result = {", 'result = { token = "integer", remaining = "natural?",')
    write(own)
    same(put(FILE, "--compatible"), (0, []))
    write("grant = { exclusive = true }, " + SEND)
    same(put(FILE, "--compatible"), (0, []), "a grant that no longer lists its own fields")
    assert "an exclusive grant" in cluster.cli("recipe", "doc", "mail.send", user="caller")[1]
    for send, warning in [("grant = {}, " + SEND, "the grant is no longer exclusive"),
                          (own, "the function no longer declares a grant")]:
        write(send)
        same(put(FILE, "--compatible"), (5, ["this can break callers of mail.send: " + warning]))
    write(SEND)
    same(put(FILE)[0], 0)


@rule
def a_breaking_change_is_stored_with_a_warning() -> None:
    write(SEND, purge="clear")
    same(put("bundle"), (0, ["this can break callers of mail.purge: the function was removed"]))
    same(cluster.cli("call", "mail.clear", user="caller"), (0, "null\n"))


@rule
def declarations_without_the_marker_are_enforced() -> None:
    write(SEND, purge="clear", marker='_owner = "team"')
    same(put(FILE), (0, []))
    same(cluster.cli("call", "mail.send", "{}", user="caller")[0], 5, "the status of a bad call")


run(cluster.log_tails)
