"""Runs the code blocks of docs/clients/python.md, with the package installed as the page describes.

A block that imports nothing is run with a connected `client`. A comment after print() is the
expected output. Blocks marked `console` need other machines and are not run.
"""
import functools
import os
import re
import sys

from support import ROOT, report, workspace
from tidelock.testing import Server

PRELUDE = "import atexit, tidelock\nclient = tidelock.Client()\natexit.register(client.close)\n"


def run_shell(code):
    space.run("sh", "-e", "-c", code, cwd=space.checkout)


def run_python(code):
    if "def test_" in code:
        space.run(python, "-m", "pytest", "-q", space.write("test_example.py", code))
        return
    program = code if "import tidelock" in code else PRELUDE + code
    output = space.run(python, space.write("example.py", program))
    for expected in re.findall(r"print\(.*\) +# (.*)", code):
        assert expected in output.splitlines(), f"{expected!r} is missing from:\n{output}"


with open(ROOT + "/docs/clients/python.md", encoding="utf-8") as file:
    page = file.read()
with workspace() as space, Server() as server:
    python = space.virtualenv("venv")
    space.environment.update(TIDELOCK_SERVERS=server.address,
                             PATH=os.path.dirname(python) + os.pathsep + os.environ["PATH"])
    sys.exit(report([
        ("the block at line %d" % (page.count("\n", 0, block.start()) + 1),
         functools.partial(run_shell if block[1] == "sh" else run_python, block[2]))
        for block in re.finditer(r"^```(sh|python)\n(.*?)^```$", page, re.M | re.S)]))
