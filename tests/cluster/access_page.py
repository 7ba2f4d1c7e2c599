"""access_page.py -- the first commands of docs/operations/security.md secure a cluster.

Method: three machines (tests/lib/machines.py), configured as in docs/operations/deploy.md.
The commands are read out of the page and typed where its comments say; nothing is added but
waiting.
"""
import os
import shutil
import subprocess
import sys
from typing import Dict, List

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../lib"))
import machines  # noqa: E402
from tidelock import BIN, begin, make_folder, rule, run, same, wait_for  # noqa: E402

WHY = machines.missing()
if WHY:
    print("1..0 # SKIP " + WHY)
    sys.exit(0)
machines.enter()
begin(60)
OWN, EACH, ANY = ("on your own machine", "on each server, as root", "on any server")


def read_page() -> Dict[str, List[str]]:
    """The commands of the first block, by where they are typed."""
    commands: Dict[str, List[str]] = {}
    with open(os.path.join(HERE, "../../docs/operations/security.md"), encoding="utf-8") as page:
        block = page.read().split("```console\n", 1)[1].split("```", 1)[0]
    for line in block.splitlines():
        if line.startswith("# "):
            where = commands.setdefault(line[2:], [])
        elif line:
            where.append(line)
    return commands


page = read_page()
servers = machines.make(3)
own = make_folder()
ann = "/var/lib/ann"  # where she works on the first server


@rule
def the_files_of_the_servers_are_made_and_brought_to_them() -> None:
    for line in page[OWN]:
        if not line.startswith("scp "):
            subprocess.run(line, shell=True, cwd=own, check=True, stdout=subprocess.DEVNULL,
                           env={"PATH": BIN + ":" + os.environ["PATH"]})
            continue
        _, name, to = line.split("#")[0].split()
        address, where = to.split("@")[1].split(":")
        same(address, servers[0].address, "the first server")
        for server in servers:
            shutil.copy(os.path.join(own, name), server.root + where)
    same(sorted(os.listdir(own)), ["ca.key", "ca.pem", "server.pem"], "the files")


@rule
def each_server_starts_closed() -> None:
    for server in servers:
        for line in page[EACH]:
            server.do(line)
    wait_for(lambda: servers[0].run("tidelock get /").returncode == 0, "a server leads")
    stranger = servers[1].run("tidelock get / --servers 10.0.0.1:7400", user=machines.ANN)
    assert stranger.returncode != 0, "a stranger was served"


@rule
def root_lets_ann_in_and_she_does_the_rest() -> None:
    servers[0].do("mkdir %s; chown %d %s" % (ann, machines.ANN, ann))
    first, rest = page[ANY][0], page[ANY][1:]
    assert first.startswith("sudo "), first
    same(servers[0].do(first, folder=ann), "ann.access\n", first)
    told = servers[0].do("set -e\n" + "\n".join(rest), user=machines.ANN, folder=ann)
    assert "yes, by: allow read create write delete /apps/web" in told, told
    files = servers[0].do("stat -c '%u %a' *.access", folder=ann)
    same(files, "%d 600\n" % machines.ANN * 2, "the files")


@rule
def a_program_does_what_its_rules_allow_and_no_more() -> None:
    web = "export TIDELOCK_ACCESS=web.access; "
    servers[0].do(web + "tidelock create /apps/web/colour blue --parents", machines.ANN, ann)
    servers[0].do(web + "tidelock lock /locks/web -- true", machines.ANN, ann)
    for command in ("create /apps/other x", "get /", "ls /locks", "delete /locks/web --recursive",
                    "user add eve"):
        done = servers[0].run(web + "tidelock " + command, machines.ANN, ann)
        assert done.returncode != 0 and "not_permitted" in done.stderr, (command, done)


@rule
def when_all_keys_are_lost_root_comes_in_again() -> None:
    servers[2].do("sudo tidelock user add ann --admin --to ann2.access", folder="/var/lib")
    servers[2].do("TIDELOCK_ACCESS=ann2.access tidelock get /apps/web/colour", folder="/var/lib")


def show() -> None:
    for server in servers:
        print("# " + server.log()[-1500:].replace("\n", "\n# "))


run(show)
