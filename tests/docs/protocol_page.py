"""protocol_page.py -- condenses the output of `tidelockd --print-protocol` for the manual.

Each method becomes one row of a table, and text that another page has becomes a link. Only `multi`
keeps its full description, because applications build that request by hand.
"""
import re
from typing import Dict, List, Tuple

from markdown_tables import markdown_table, parse_table

Parameters = Dict[str, str]  # the type of each name

UNSIGNED = "an unsigned integer"
TYPES = {"a bool": "bool", "a str": "str", "a path (str)": "path", "a 64-bit integer": "int64",
         "data (str, bin or nil)": "data", "any value": "any",
         "a secret (bin or str)": "bin or str"}
OPTION_GROUPS: Dict[str, Parameters] = {
    "write options": {"session": UNSIGNED, "seq": UNSIGNED, "ack": UNSIGNED,
                      "guard": "an array of guards, each [path, token]", "alive": UNSIGNED,
                      "abandon": "a bool"},
    "read options": {"consistency": "a str", "at_least": UNSIGNED, "max_lag_ms": UNSIGNED},
}
PERMISSIONS = {
    "no authentication": "none",
    "an authenticated user, but no particular permission": "any user",
    "permissions on the nodes that the request accesses": "per node",
    "the permission `admin` on `/`": "`admin`",
    "the permission `backup` or `admin` on `/`": "`backup`",
    "the permission `monitor` or `admin` on `/`": "`monitor`",
    "the permission `monitor` or `admin` on `/`, or an `allow own` rule, which makes the user an "
    "owner of recipes": "`monitor`, or an `own` rule",
    "the certificate of one of this cluster's servers, or the permission `admin` on `/`":
    "`admin`, or a server's certificate",
}
# For methods whose description does not begin with their purpose.
SUMMARIES = {
    "session.ack": "Acknowledges the results of writes, so that the servers can discard them.",
}
# The methods behind the operator's commands. The page leaves their results to --print-protocol.
ADMINISTRATIVE = re.compile(r"(member|user|quota|backup)\..*|(client|session|lock)\.list|top|slow"
                            r"|recipe\.(stats|waiting|log)|mirror\.(enable|disable|list)|status"
                            r"|session\.end|history\.erase|transfer|upgrade|certificates")
# Passages that other pages have, and their replacements.
REPEATED = {
    r"## Limits\n.*": "",
    r"A mirror is a client's copy.*?(?=\n\n## )":
    "[Writing a client](../../clients/WRITING.md#linearizable-mirrors) describes `mirror.lease`,\n"
    "`mirror.release` and the notification `recall`.",
    r"A slow client gets its events.*?\n\n": "",
    r"Paths under `/tidelock` are reserved.*?\n\n": "",
}
FEATURE_TABLE = re.compile(r"\n\n(\| Feature \|.*?)(?=\n\n)", re.S)
LEGEND = """\
A `path` is a str, and the argument `data` is str, bin or nil. Any other parameter without a type is
an unsigned integer.

%s
With access control, *any user* needs only authentication, and *per node* needs permissions on the
accessed nodes. A named permission must be granted on `/`, and `admin` includes the others.

"""


def typed(name: str, kind: str) -> str:
    short = TYPES.get(kind, kind.removeprefix("an "))
    return name if kind == UNSIGNED or short == name else "%s: %s" % (name, short)


def listed(parameters: Parameters) -> List[str]:
    return ["`%s`" % typed(name, kind) for name, kind in parameters.items()]


def take(pattern: str, text: str) -> Tuple[str, str]:
    """Removes a paragraph. Returns the pattern's group, or "" without a match, and the rest."""
    found = re.search("^%s\n\n" % pattern, text, re.M)
    return (found[1], text[:found.start()] + text[found.end():]) if found else ("", text)


def take_parameters(title: str, text: str) -> Tuple[Parameters, str]:
    items, rest = take(title + r":\n((?:\n- .*)+)", text)
    return dict(re.findall(r"^- `(\w+)`: (.*)", items, re.M)), rest


def option_list(options: Parameters) -> str:
    groups = []
    for group, members in OPTION_GROUPS.items():
        if members.items() <= options.items():
            groups.append(group)
            options = {name: kind for name, kind in options.items() if name not in members}
    return ", ".join(groups + listed(options))


def method(section: str) -> Tuple[List[str], str]:
    """Returns the method's row and its full description."""
    name, text = section.split("\n\n", 1)
    arguments, text = take_parameters("Arguments", text)
    options, text = take_parameters("Options", text)
    result, text = take("Result: (.*)", text)
    permission, text = take(r"If access control is enabled, this method requires (.*)\.", text)
    assert result and permission, "the method %s has no result or no permission" % name
    request = "`%s(%s)`" % (name, ", ".join(typed(*pair) for pair in arguments.items()))
    if options:
        request += " with " + option_list(options)
    summary = SUMMARIES.get(name) or re.split(r"(?<=\.)\s", text, maxsplit=1)[0]
    return [request, summary, result, PERMISSIONS.get(permission, permission)], text


def without_repetitions(text: str) -> str:
    for pattern, replacement in REPEATED.items():
        text, count = re.subn(pattern, replacement, text, flags=re.S)
        assert count == 1, "the protocol's description no longer matches " + pattern
    return FEATURE_TABLE.sub(
        lambda found: "\n%s." % ", ".join(row[0] for row in parse_table(found[1])), text).rstrip()


def method_tables(rows: Dict[str, List[str]]) -> str:
    administrative = [row for name, row in rows.items() if ADMINISTRATIVE.fullmatch(name)]
    return (markdown_table(["Request and options", "Purpose", "Result", "Permission"],
                           (row for row in rows.values() if row not in administrative))
            + "\n### Methods for administration and diagnostics\n\n"
            + markdown_table(["Request and options", "Purpose", "Permission"],
                             (row[:2] + row[3:] for row in administrative)))


def condensed(printed: str) -> str:
    introduction, rest = printed.split("\n## Methods\n\n### ")
    methods = {section.split()[0]: method(section)
               for section in rest[:rest.index("## Errors\n")].split("### ")}
    groups = "".join("- The *%s* are %s.\n" % (group, ", ".join(listed(members)))
                     for group, members in OPTION_GROUPS.items())
    page = (without_repetitions(introduction[introduction.index("## Messages"):])
            + "\n\n## Methods\n\n" + LEGEND % groups
            + method_tables({name: row for name, (row, _) in methods.items()})
            + "\n### multi\n\n" + methods["multi"][1])
    return page.replace("(#errors)", "(errors.md)").rstrip() + "\n"
