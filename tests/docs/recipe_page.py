"""recipe_page.py -- condenses the output of `tidelock recipe doc --markdown` for the manual.

A recipe becomes a table of functions, a list of arguments and result fields, and a list of error
codes. A description that several functions share appears once, and names these functions only if
others use the field differently.
"""
import re
from typing import Dict, List, NamedTuple, Tuple

from markdown_tables import markdown_table, parse_table

Shared = Dict[Tuple[str, ...], List[str]]  # the functions that each list item applies to

# The page's section "Conventions" explains these arguments, results and types once.
COMMON_FIELDS = {
    "`delay`": re.compile(r"The lock delay, in milliseconds \(default 5000\)\..*"),
    "`result.released`": re.compile(r"(False|True only) if .* with this token\.|The same as .*"),
    "`result.resting`": re.compile(r"True (if the lock is in its|during the) lock delay.*"),
    "`after`": re.compile(r"The `after` of the previous page\."),
    "`limit`": re.compile(r"The maximum number of \w+ to return \(default 200\)\."),
}
# The page's section "config" defines these fields as INFO.
VERSION_INFO = re.compile(r"\{size, time, version, zxid, ([^{}]*?)session\?, ([^{}]*?)user\?\}")
GRANT = re.compile(r" The result is an? (exclusive )?grant(, which `[\w.]+` releases)?\.")
USUAL_TYPE = re.compile(r"\b(?:(path\??): path|(data\??): bytes|((?:id|item|user)\??): string)\b")
TRY_ARGUMENT = re.compile(r"If true, the call returns nil instead of waiting[ \w]*\.")
TRY_RESULT = re.compile(r"Nil if you passed `try = true` and [^.]* immediately[ \w]*\.")
OBVIOUS = [("`path`", "path"), ("`token`", "integer")]
OPEN_ARGUMENTS = "Additional arguments are allowed."
# These repeat the arguments of another function, which the function's description names.
ITEM_FIELDS = re.compile(r"`items\[\]\.\w+`: .*")
UNUSED_PATH = re.compile(r" Nil if ([\w ]+ at the path|the \w+ does not exist)\.")
# A range or a size implies the type, as in `natural (1 to 400)` or `bytes (at most 4096 bytes)`.
IMPLIED_TYPE = re.compile(r"(?<!list of )(?:natural|integer|bytes) \(([^()]*)\)")
# A list item already has a colon, so such a condition moves into a sentence of its own.
CONDITION = re.compile(r"^With (`\w+`): (.)(.*)")


class Tables(NamedTuple):
    functions: List[List[str]]
    fields: Shared
    errors: Shared


def short_type(text: str) -> str:
    """Omits the types that the page's section "Conventions" declares to be the default."""
    text = re.sub(r": (integer|natural)(?=[,}])", "", USUAL_TYPE.sub(r"\1\2\3", text))
    return VERSION_INFO.sub(r"{INFO, \1\2}", text).replace(", }", "}")


def add_field(function: str, field: Tuple[str, str, str], fields: Shared) -> None:
    name, _, description = field
    if name not in COMMON_FIELDS or not COMMON_FIELDS[name].fullmatch(description):
        fields.setdefault(field, []).append(function)


def argument(function: str, row: List[str], fields: Shared) -> str:
    """Returns the argument's part of the signature, and adds its description to `fields`."""
    quoted, kind, description = row
    name = quoted.strip("`") + ("?" if ", optional" in kind else "")
    kind = IMPLIED_TYPE.sub(r"\1", kind.replace(", optional", ""))
    if quoted == "`try`" and TRY_ARGUMENT.fullmatch(description):
        return name
    if not description:
        return name if (quoted, kind) in OBVIOUS else "%s: %s" % (name, kind)
    description = ITEM_FIELDS.sub("", description)
    add_field(function, (quoted, kind, description), fields)
    return name


def condition_last(found: "re.Match[str]") -> str:
    return "%s%s Only with %s." % (found[2].upper(), found[3], found[1])


def result(function: str, paragraph: str, fields: Shared) -> str:
    """Returns the result's type and notes, and adds the description of its fields to `fields`."""
    text, *described = re.split(r"(?<=\.) (`[\w.]+`): ", paragraph[len("Result: "):])
    for name, description in zip(described[::2], described[1::2]):
        description = CONDITION.sub(condition_last, description)
        add_field(function, ("`result." + name[1:], "", description), fields)
    if function.endswith(".state"):
        text = UNUSED_PATH.sub("", text)
    text = short_type(TRY_RESULT.sub("", text)).strip().replace("|", "\\|")
    return re.sub(r"^(`[^`]*`)\.$", r"\1", text)


def add_function(section: str, tables: Tables) -> None:
    heading, *paragraphs = section.strip().split("\n\n")
    name = heading.strip("`")
    arguments, returns, description = [], "", []
    for paragraph in paragraphs:
        if paragraph.startswith("| Argument |"):
            arguments = [argument(name, row, tables.fields) for row in parse_table(paragraph)]
        elif paragraph.startswith("| Error code |"):
            for code, details, meaning in parse_table(paragraph):
                tables.errors.setdefault((code, short_type(details), meaning), []).append(name)
        elif paragraph == OPEN_ARGUMENTS:
            arguments.append("...")
        elif paragraph.startswith("Result: "):
            returns = result(name, paragraph, tables.fields)
        else:
            description.append(" ".join(paragraph.splitlines()))
    text = " ".join(description)
    grant = GRANT.search(text)
    if grant:
        returns = "%s %s" % ("Exclusive grant" if grant[1] else "Grant", returns)
    tables.functions.append(["%s `{%s}`" % (heading, ", ".join(arguments)), GRANT.sub("", text),
                             returns])


def arguments_first(item: Tuple[Tuple[str, ...], List[str]]) -> Tuple[bool, str]:
    name = item[0][0]
    return name.startswith("`result."), name.strip("`")


def functions_with(field: str, rows: List[List[str]]) -> List[str]:
    """Returns the functions of the table that have this argument or result field."""
    is_result, _, name = field.strip("`").rpartition(".")
    return [row[0].split("`")[1] for row in rows
            if re.search(r"[{ ]%s[?:,}]" % name, row[2 if is_result else 0])]


def shared_list(title: str, shared: Shared, rows: List[List[str]]) -> str:
    """Each item has a name, its type or details, and a text. It lists the functions that it
    applies to, unless the table `rows` shows them."""
    items = []
    for (name, kind, text), functions in sorted(shared.items(), key=arguments_first):
        head = name
        if functions != functions_with(name, rows):
            head += " in " + ", ".join("`%s`" % function for function in functions)
        if kind:
            head += " (%s)" % re.sub(r" \(([^()]*)\)$", r", \1", kind)
        items.append("- %s: %s\n" % (head, text) if text else "- %s\n" % head)
    return "\n%s:\n\n%s" % (title, "".join(items)) if items else ""


def condensed(printed: str) -> str:
    tables = Tables([], {}, {})
    for section in re.split(r"^### ", printed, flags=re.M)[1:]:
        add_function(section, tables)
    return (markdown_table(["Function and arguments", "Description", "Result"], tables.functions)
            + shared_list("Fields", tables.fields, tables.functions)
            + shared_list("Errors", tables.errors, []))
