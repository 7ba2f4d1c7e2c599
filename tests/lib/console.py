"""console.py -- runs the terminal sessions that a page shows, and compares their output with the
page.

In a `console` block, a command follows "$ " and continues after "> ". Its output comes next, where
"..." matches any text, including several lines.
"""
import os
import re
import subprocess

MARK = "--- next command ---"


def commands_of(page: str) -> list[tuple[str, str]]:
    """(command, what it prints) in order."""
    with open(page, encoding="utf-8") as file:
        blocks = re.findall(r"^```console\n(.*?)^```$", file.read(), re.M | re.S)
    shown: list[tuple[str, str]] = []
    for line in "".join(blocks).splitlines():
        if line.startswith("$ "):
            shown.append((line[2:], ""))
        elif line.startswith("> "):
            shown[-1] = (shown[-1][0] + "\n" + line[2:], shown[-1][1])
        else:
            shown[-1] = (shown[-1][0], shown[-1][1] + line + "\n")
    return shown


def matches(got: str, want: str) -> bool:
    parts = [re.escape(part) for part in want.strip("\n").split("...")]
    return re.fullmatch(".*".join(parts), got.strip("\n"), re.S) is not None


def check_page(page: str, folder: str, limit: float, **variables: str) -> int:
    """Types all commands of a page into one shell, in which /tmp/ is `folder`. Returns how many."""
    shown = commands_of(page)
    script = "".join("%s\necho; echo '%s'\n" % (command, MARK) for command, _ in shown)
    done = subprocess.run(["bash", "-c", script.replace("/tmp/", folder + "/")], text=True,
                          env=dict(os.environ, **variables), stdin=subprocess.DEVNULL, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=limit)
    printed = done.stdout.split(MARK + "\n")
    assert len(printed) == len(shown) + 1, "the shell ended early: " + done.stdout[-1000:]
    for (command, want), got in zip(shown, printed):
        assert matches(got, want), "$ %s\nprints:\n%s\nand not:\n%s" % (command, got, want)
    return len(shown)
