"""Checks that the code in docs/clients/integrations.md is code that the workers run."""
import re
from pathlib import Path

PAGE = Path(__file__).resolve().parents[3] / "docs/clients/integrations.md"


def blocks(language):
    found = re.findall(r"^```%s\n(.*?)^```$" % language, PAGE.read_text("utf-8"), re.M | re.S)
    assert found, "the page has no %s block" % language
    return found


def check_quoted(language, directory):
    """Indentation does not count."""
    texts = [file.read_text("utf-8").split() for file in directory.rglob("*." + language)]
    for block in blocks(language):
        assert any(" ".join(block.split()) in " ".join(words) for words in texts), block
