"""generate.py -- writes the generated parts of docs/reference from the tables in the code.

    python3 tests/docs/generate.py           builds the three binaries it needs, updates the pages
    python3 tests/docs/generate.py --check   builds and writes nothing; prints one TAP line per page

TIDELOCK_BUILD names the build directory (default: build). In each page, the text between the
lines BEGIN and END is replaced, and the rest is written by hand. built-in-recipes.md has such a
part in the section of each recipe.
"""
import difflib
import os
import re
import subprocess
import sys
from typing import Callable, Dict, List

import protocol_page
import recipe_page
from markdown_tables import markdown_table, parse_table, table

ROOT = os.path.realpath(os.path.join(os.path.dirname(__file__), "../.."))
BUILD = os.environ.get("TIDELOCK_BUILD", os.path.join(ROOT, "build"))
COMMAND = "python3 tests/docs/generate.py"
BEGIN = "<!-- Generated from the code. To update, run: %s -->\n" % COMMAND
END = "<!-- End of generated text. -->\n"


def output(program: str, *arguments: str) -> str:
    return subprocess.run([os.path.join(BUILD, "bin", program), *arguments], check=True,
                          stdout=subprocess.PIPE, encoding="utf-8").stdout


def rows_of(name: str) -> List[List[str]]:
    return [line.split("\t") for line in output("doc-tables", name).splitlines()]


def block(text: str) -> str:
    return "```text\n%s\n```\n" % text.strip("\n")


def check_per_user_limit(name: str, default: str) -> None:
    """The keys that begin with `user-` are described by hand, in limits.md."""
    with open(os.path.join(ROOT, "docs/reference/limits.md"), encoding="utf-8") as file:
        page = file.read().replace(",", "")
    start = "| `%s` | %s " % (name, default.split(",")[0])
    assert start in page, "docs/reference/limits.md has no row that starts with " + start


def configuration() -> str:
    rows = []
    for name, values, text in rows_of("keys"):
        description, _, default = text.partition(" Default: ")
        if name.startswith("user-"):
            check_per_user_limit(name, default)
        else:
            rows.append(["`%s`" % name, description, values, default])
    return table(["Key", "Description", "Values", "Default"], rows)


def errors() -> str:
    rows = [["`%s`" % name, *rest] for name, *rest in rows_of("errors")]
    retried = ", ".join(row[0] for row in rows if row[3] == "yes")
    return (table(["Name", "Code", "Message", "Exit status"], [row[:3] + row[4:] for row in rows])
            + "\nThese errors are [retried](#retries): %s.\n" % retried)


def metrics() -> str:
    """Writes the labels after the name, as Prometheus does, because few metrics have any."""
    rows = parse_table(output("tidelockd", "--print-metrics"))
    return markdown_table(["Name and labels", "Type", "Description"],
                          [[name[:-1] + "{%s}`" % labels if labels else name, kind, text]
                           for name, kind, labels, text in rows])


def cli() -> str:
    return block(output("tidelock", "--help"))


def protocol() -> str:
    return protocol_page.condensed(output("tidelockd", "--print-protocol"))


def recipe(name: str) -> str:
    text = output("tidelock", "recipe", "doc", "--markdown", "%s/recipes/%s.lua" % (ROOT, name))
    return recipe_page.condensed(text)


def built_in_recipes(page: str) -> str:
    def section(found: "re.Match[str]") -> str:
        return updated(found[0], lambda: recipe(found[1])) if BEGIN in found[0] else found[0]

    return re.sub(r"^## (\w+)\n.*?(?=^## )", section, page, flags=re.M | re.S)


def updated(page: str, generate: Callable[[], str]) -> str:
    before, rest = page.split(BEGIN)
    return before + BEGIN + "\n" + generate() + "\n" + END + rest.split(END)[1]


PAGES: Dict[str, Callable[[str], str]] = {
    "built-in-recipes.md": built_in_recipes,
    "cli.md": lambda page: updated(page, cli),
    "configuration.md": lambda page: updated(page, configuration),
    "errors.md": lambda page: updated(page, errors),
    "metrics.md": lambda page: updated(page, metrics),
    "protocol.md": lambda page: updated(page, protocol),
}


def report(number: int, name: str, old: str, new: str) -> None:
    print("%sok %d - docs/reference/%s matches the code"
          % ("" if old == new else "not ", number, name))
    if old != new:
        for line in list(difflib.unified_diff(old.splitlines(), new.splitlines(), n=0))[2:40]:
            print("# " + line.rstrip())
        print("# The page is out of date. Run: " + COMMAND)


def main(check: bool) -> int:
    stale = False
    if check:
        print("1..%d" % len(PAGES))
    else:
        subprocess.run(["cmake", "--build", BUILD, "--target", "tidelock", "tidelockd",
                        "doc-tables"], check=True)
    for number, (name, generate) in enumerate(PAGES.items(), 1):
        path = os.path.join(ROOT, "docs/reference", name)
        with open(path, encoding="utf-8") as file:
            old = file.read()
        new = generate(old)
        if check:
            report(number, name, old, new)
            stale = stale or old != new
        elif old != new:
            with open(path, "w", encoding="utf-8") as file:
                file.write(new)
            print("updated docs/reference/" + name)
    return 1 if stale else 0


if __name__ == "__main__":
    if sys.argv[1:] not in ([], ["--check"]):
        sys.exit("usage: %s [--check]" % COMMAND)
    sys.exit(main(check=len(sys.argv) > 1))
