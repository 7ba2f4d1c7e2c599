"""links.py -- every relative link in every Markdown file leads to an existing file and heading."""
import collections
import os
import re
import sys
import urllib.parse
from typing import Iterator, List, Set

ROOT = os.path.realpath(os.path.join(os.path.dirname(__file__), "../.."))


def pages() -> Iterator[str]:
    for directory, children, names in os.walk(ROOT):
        if "CMakeCache.txt" in names and directory != ROOT:  # a build directory
            children.clear()
            continue
        children[:] = sorted(set(children) - {".git", "node_modules", "build-packages"})
        yield from (os.path.join(directory, name) for name in sorted(names)
                    if name.endswith(".md"))


def prose(page: str) -> str:
    """Returns the page without its code blocks."""
    with open(page, encoding="utf-8") as file:
        return re.sub(r"^ *```.*?^ *```", "", file.read(), flags=re.M | re.S)


def anchors(page: str) -> Set[str]:
    """Derives anchors as GitHub does, which appends -1, -2, ... to repeated headings."""
    seen: "collections.Counter[str]" = collections.Counter()
    found = set()
    for heading in re.findall(r"^#+ +(.*?) *$", prose(page), re.M):
        text = re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", heading)
        name = re.sub(r"[^\w -]", "", text.lower()).replace(" ", "-")
        found.add("%s-%d" % (name, seen[name]) if seen[name] else name)
        seen[name] += 1
    return found


def links(page: str) -> List[str]:
    text = re.sub(r"`[^`\n]*`", "", prose(page))
    return (re.findall(r"\]\(([^)\s]+)[^)]*\)", text)
            + re.findall(r"^\[[^]]+\]: +(\S+)", text, re.M))


def problems(page: str) -> Iterator[str]:
    for link in links(page):
        url = urllib.parse.urlsplit(link)
        if url.scheme or url.netloc:
            continue
        path = urllib.parse.unquote(url.path)
        target = os.path.join(os.path.dirname(page), path) if path else page
        if not os.path.exists(target):
            yield link + ": the file does not exist"
        elif url.fragment and target.endswith(".md") and url.fragment not in anchors(target):
            yield link + ": the page has no such heading"


def main() -> int:
    found = list(pages())
    assert found, "there is no Markdown file under " + ROOT
    broken = ["# %s: %s" % (os.path.relpath(page, ROOT), problem)
              for page in found for problem in problems(page)]
    print("1..1\n%sok 1 - the links in %d Markdown files are valid"
          % ("not " if broken else "", len(found)), *broken, sep="\n")
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())
