"""security_page.py -- the operations pages secure a cluster, and their procedures then work on it.

Method: three machines (tests/lib/machines.py), configured as in docs/operations/deploy.md. The
page's commands run on the machines that its comments name. The test adds only waits.
"""
import os
import re
import shutil
import subprocess
import sys
from typing import Dict, List

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
import machines  # noqa: E402
from tidelock import BIN, begin, make_folder, rule, run, same, wait_for  # noqa: E402

WHY = machines.missing()
if WHY:
    print("1..0 # SKIP " + WHY)
    sys.exit(0)
machines.enter()
begin(90)
OWN, EACH, ANY = ("on your own machine", "on each server, as root", "on any server")


def read_page() -> Dict[str, List[str]]:
    """The commands that secure a cluster and create users, by where they are typed."""
    commands: Dict[str, List[str]] = {}
    text = block("security.md", "console", "cert new") + block("security.md", "console", "user can")
    for line in text.splitlines():
        if line.startswith("# "):
            where = commands.setdefault(line[2:], [])
        elif line:
            where.append(line)
    return commands


def block(page_name: str, language: str, word: str) -> str:
    """The first code block of an operations page that contains `word`."""
    with open(os.path.join(HERE, "../../../docs/operations", page_name), encoding="utf-8") as file:
        found = re.findall(r"```%s\n(.*?)```" % language, file.read(), re.S)
    return next(text for text in found if word in text)


page = read_page()
servers = machines.make(3)
own = make_folder()
ann = "/var/lib/ann"  # her working directory on the first server


@rule
def the_servers_have_the_configuration_of_the_deploy_page() -> None:
    text = block("deploy.md", "ini", "members")
    for number, server in enumerate(servers, 1):
        own_text = re.sub(r"(?m)^(id +=) 1$", r"\1 %d" % number, text)
        machines.write(server.root + "/etc/tidelock/tidelockd.conf",
                       own_text.replace("= 10.0.0.1:", "= %s:" % server.address))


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
    servers[0].do(page[ANY].pop(0))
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


@rule
def a_key_is_rotated() -> None:
    admin = "set -e; export TIDELOCK_ACCESS=ann.access\n"
    servers[0].do("cp web.access old.access", machines.ANN, ann)
    servers[0].do(admin + block("security.md", "console", "new.access"), machines.ANN, ann)
    servers[0].do("! cmp -s web.access old.access", machines.ANN, ann)
    servers[0].do("tidelock get /apps/web/colour --access web.access", machines.ANN, ann)


ROTATION = (  # the steps of "Use your own tools" in deploy.md, and where they are typed
    (OWN, """mkdir new && cd new; tidelock cert new prod
scp ca.pem root@10.0.0.1:/etc/tidelock/new-ca.pem
scp server.pem root@10.0.0.1:/etc/tidelock/new-server.pem"""),
    (EACH, "tidelock cert trust /etc/tidelock/new-ca.pem /etc/tidelock/server.pem"),
    ("on each client", "tidelock cert trust new-ca.pem *.access"),
    (EACH, """cd /etc/tidelock; tidelock cert trust server.pem new-server.pem
     chown tidelock: new-server.pem; chmod 600 new-server.pem; mv new-server.pem server.pem"""),
    (EACH, "cd /etc/tidelock; tidelock cert trust --only new-ca.pem server.pem; tidelock restart"),
    ("on each client", "tidelock cert trust --only new-ca.pem *.access"),
    (ANY, "sudo tidelock cert show"))


def rotate_on_own_machine(lines: str) -> None:
    copies = re.findall(r"(?m)^scp (\S+) \S+:(\S+)", lines)
    subprocess.run(["sh", "-e", "-c", re.sub(r"(?m)^scp .*", "", lines)], cwd=own, check=True,
                   stdout=subprocess.DEVNULL, env={"PATH": BIN + ":" + os.environ["PATH"]})
    for server in servers:
        for name, where in copies:
            shutil.copy(os.path.join(own, "new", name), server.root + where)
    servers[0].do("install -m 644 /etc/tidelock/new-ca.pem .", folder=ann)


def all_servers_have_loaded_their_files() -> bool:
    def fingerprints(text: str) -> List[str]:
        return sorted(re.findall(r'"fingerprint":"(\w+)"', text))
    files = "".join(s.do("tidelock cert show -o json /etc/tidelock/server.pem") for s in servers)
    return fingerprints(servers[0].run("tidelock cert show -o json").stdout) == fingerprints(files)


@rule
def the_ca_is_replaced_while_a_client_keeps_working() -> None:
    servers[0].do("cp /etc/tidelock/server.pem /var/lib/leaked.pem")
    for place, lines in ROTATION:
        if place == OWN:
            rotate_on_own_machine(lines)
        elif place == EACH:
            for server in servers:
                server.do("set -e\n" + lines)
            wait_for(all_servers_have_loaded_their_files, "the servers reload")
        elif place == ANY:
            same(servers[1].do("set -e\n" + lines).count("root CA"), 3, "one CA on each server")
        else:
            servers[0].do(lines, machines.ANN, ann)
        servers[0].do("tidelock get /apps/web/colour --access web.access", machines.ANN, ann)


@rule
def afterwards_neither_servers_nor_clients_trust_the_old_certificate() -> None:
    servers[0].do("cat leaked.pem /etc/tidelock/new-ca.pem >both.pem", folder="/var/lib")
    done = servers[0].run("TIDELOCK_TLS=/var/lib/both.pem tidelock get / --servers 10.0.0.2:7400")
    assert "the CA that issued the certificate is not trusted" in done.stderr, done
    servers[0].do("tidelockd --dev --cluster prod --client 127.0.0.1:7500 --admin off --data old "
                  "--tls leaked.pem >/dev/null 2>&1 & echo $! >old.pid", folder="/var/lib")
    wait_for(lambda: "issued by an untrusted CA" in servers[0].run(
        "tidelock get / --access web.access --servers 127.0.0.1:7500", machines.ANN, ann).stderr,
        "the client rejects a server with the old certificate")
    servers[0].do("kill $(cat /var/lib/old.pid)")


def show() -> None:
    for server in servers:
        print("# " + server.log()[-1500:].replace("\n", "\n# "))


run(show)
