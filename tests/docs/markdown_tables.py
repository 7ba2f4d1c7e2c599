"""tables.py -- writes Markdown tables."""
import re
from typing import Iterable, Sequence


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
