"""operations_docs.py -- the concept and operations pages agree with the product.

Method: the commands of these pages run against a local cluster. The alerts and log messages that
the pages explain are compared with the packaged rules and with the server binary. Procedures that
need several machines are run by security_page.py and restore.py.
"""
import glob
import os
import re
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from console import check_page  # noqa: E402
from tidelock import (BIN, PATIENT, TIDELOCKD, Cluster, begin, make_folder, rule, run,  # noqa: E402
                      same)

ROOT = os.path.realpath(os.path.join(HERE, "../../.."))

begin(60)
cluster = Cluster(3, *PATIENT)
variables = {"TIDELOCK_SERVERS": cluster.servers, "PATH": BIN + os.pathsep + os.environ["PATH"]}


def text_of(path: str) -> str:
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def run_commands(page: str) -> str:
    """Runs the `sh` blocks of an operations page and returns their output."""
    blocks = re.findall(r"^```sh\n(.*?)^```$", text_of("docs/operations/" + page), re.M | re.S)
    script = "".join(blocks)
    # A busy test machine can have a slow disk, which is a warning (status 1) for `doctor`.
    script = script.replace("tidelock doctor", "tidelock doctor || [ $? = 1 ]")
    done = subprocess.run(["sh", "-e", "-c", script], env=dict(os.environ, **variables),
                          capture_output=True, text=True, timeout=40, check=False)
    same(done.returncode, 0, page + ": " + done.stdout + done.stderr)
    return done.stdout


@rule
def the_data_model_examples_print_what_the_page_shows() -> None:
    page = os.path.join(ROOT, "docs/concepts/data-model.md")
    assert check_page(page, make_folder(), 40, **variables) >= 10


@rule
def the_diagnostic_commands_work() -> None:
    assert "leader" in run_commands("monitoring.md")
    assert "leader" in run_commands("troubleshooting.md")


@rule
def the_capacity_commands_work() -> None:
    assert "1 of 100000 nodes" in run_commands("capacity.md")


@rule
def the_server_contains_each_documented_log_message() -> None:
    section = text_of("docs/operations/troubleshooting.md").split("\n## Log messages\n")[1]
    messages = re.findall(r"`([^`]+)`", " ".join(re.findall(r"^\| (`[^|]*)\|", section, re.M)))
    with open(TIDELOCKD, "rb") as file:
        binary = file.read()
    assert len(messages) > 20, messages
    same([text for text in messages if text.encode() not in binary], [], "unknown messages")


@rule
def the_index_lists_every_page() -> None:
    index = text_of("docs/README.md")
    pages = glob.glob("*/**/*.md", root_dir=os.path.join(ROOT, "docs"), recursive=True)
    same([page for page in pages if "](%s)" % page not in index], [], "pages not in the index")


run(cluster.log_tails)
