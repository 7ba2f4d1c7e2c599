"""markdown_tables.py -- reads and writes Markdown tables."""
import re
from typing import Iterable, List, Sequence


def parse_table(paragraph: str) -> List[List[str]]:
    """Returns the cells of the rows below the heading."""
    return [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]]
            for line in paragraph.splitlines()[2:]]


def escape(text: str) -> str:
    """Makes plain text, which may contain `code`, safe for a Markdown table cell."""
    parts = text.replace("|", "\\|").split("`")
    parts[::2] = [re.sub(r"([*<])", r"\\\1", part) for part in parts[::2]]
    return "`".join(parts)


def markdown_table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """The cells are Markdown."""
    lines = ["| %s |\n" % " | ".join(row) for row in [head, *rows]]
    return lines[0] + "|---" * len(head) + "|\n" + "".join(lines[1:])


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """The cells are plain text."""
    return markdown_table(head, ([escape(cell) for cell in row] for row in rows))
