"""recipe_page.py -- condenses the output of `tidelock recipe doc --markdown` for the manual.

A recipe becomes a table of functions, a list of arguments and result fields, and a list of error
codes. A description that several functions share appears once.
"""
import re
from typing import Dict, List, NamedTuple, Tuple

from markdown_tables import markdown_table

Shared = Dict[Tuple[str, ...], List[str]]  # the functions that each list item applies to

# The page's section "Conventions" explains `try`, `path`, `token` and the result of `state`.
TRY_ARGUMENT = re.compile(r"If true, the call returns nil instead of waiting[ \w]*\.")
TRY_RESULT = re.compile(r"Nil if you passed `try = true` and [^.]* immediately[ \w]*\.")
OBVIOUS = [("`path`", "path"), ("`token`", "integer")]
OPEN_ARGUMENTS = "Additional arguments are allowed."
# These repeat the arguments of another function, which the function's description names.
ITEM_FIELDS = re.compile(r"`items\[\]\.\w+`: .*")
UNUSED_PATH = re.compile(r" Nil if there is no [\w ]+ at the path\.")
# A list item already has a colon, so such a condition moves into a sentence of its own.
CONDITION = re.compile(r"^With (`\w+`): (.)(.*)")


class Tables(NamedTuple):
    functions: List[List[str]]
    fields: Shared
    errors: Shared


def rows(paragraph: str) -> List[List[str]]:
    return [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]
            for line in paragraph.splitlines()[2:]]


def short_type(text: str) -> str:
    """Omits the types that the page's section "Conventions" declares to be the default."""
    text = re.sub(r"\b(path\??): path\b", r"\1", text)
    return re.sub(r": (integer|natural)(?=[,}])", "", text)


def argument(function: str, row: List[str], fields: Shared) -> str:
    """Returns the argument's part of the signature, and adds its description to `fields`."""
    quoted, kind, description = row
    name = quoted.strip("`") + ("?" if ", optional" in kind else "")
    kind = kind.replace(", optional", "")
    if quoted == "`try`" and TRY_ARGUMENT.fullmatch(description):
        return name
    if not description:
        return name if (quoted, kind) in OBVIOUS else "%s: %s" % (name, kind)
    description = ITEM_FIELDS.sub("", description)
    fields.setdefault((quoted, kind, description), []).append(function)
    return name


def condition_last(found: "re.Match[str]") -> str:
    return "%s%s This field applies only if you pass %s." % (found[2].upper(), found[3], found[1])


def result(function: str, paragraph: str, fields: Shared) -> str:
    """Returns the result's type and notes, and adds the description of its fields to `fields`."""
    text, *described = re.split(r"(?<=\.) (`[\w.]+`): ", paragraph[len("Result: "):])
    for name, description in zip(described[::2], described[1::2]):
        description = CONDITION.sub(condition_last, description)
        fields.setdefault(("`result." + name[1:], "", description), []).append(function)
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
            arguments = [argument(name, row, tables.fields) for row in rows(paragraph)]
        elif paragraph.startswith("| Error code |"):
            for code, details, meaning in rows(paragraph):
                tables.errors.setdefault((code, short_type(details), meaning), []).append(name)
        elif paragraph == OPEN_ARGUMENTS:
            arguments.append("...")
        elif paragraph.startswith("Result: "):
            returns = result(name, paragraph, tables.fields)
        else:
            description.append(" ".join(paragraph.splitlines()))
    tables.functions.append(["%s `{%s}`" % (heading, ", ".join(arguments)), " ".join(description),
                             returns])


def arguments_first(item: Tuple[Tuple[str, ...], List[str]]) -> Tuple[bool, str]:
    name = item[0][0]
    return name.startswith("`result."), name.strip("`")


def shared_list(title: str, shared: Shared) -> str:
    """Each item has a name, its type or details, the functions that it applies to, and a text."""
    items = []
    for (name, kind, text), functions in sorted(shared.items(), key=arguments_first):
        head = "%s in %s" % (name, ", ".join("`%s`" % function for function in functions))
        if kind:
            head += " (%s)" % re.sub(r" \(([^()]*)\)$", r", \1", kind)
        items.append("- %s: %s\n" % (head, text) if text else "- %s\n" % head)
    return "\n%s:\n\n%s" % (title, "".join(items)) if items else ""


def condensed(printed: str) -> str:
    tables = Tables([], {}, {})
    for section in re.split(r"^### ", printed, flags=re.M)[1:]:
        add_function(section, tables)
    return (markdown_table(["Function and arguments", "Description", "Result"], tables.functions)
            + shared_list("Fields", tables.fields) + shared_list("Errors", tables.errors))
