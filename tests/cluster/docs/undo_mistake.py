"""undo_mistake.py -- a subtree that was deleted by mistake on a secured cluster is restored to the
second before, as the manual prints it, and no client loses a lock.

Method: the commands come from docs/operations/backup-restore.md, with this test's directories and
time. They run as a user whose permissions end at /apps/web. The rules are consecutive steps.
"""
import os
import pty
import re
import subprocess
import sys
import time
from typing import Any, Dict, List

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from secured import Secured  # noqa: E402
from tidelock import (BIN, PATIENT, adopt, begin, make_folder, rule, run, same,  # noqa: E402
                      wait_for)

begin(300)
ARCHIVE, BACKUPS = make_folder(), make_folder()
cluster = Secured(3, "--archive", ARCHIVE, *PATIENT)
os.chdir(cluster.folder)
cluster.add_user("web", "read,create,write,delete /apps/web", "lock /apps/web", "id /apps/web",
                 "lock /locks/web")
holders: List["subprocess.Popen[str]"] = []
facts: Dict[str, Any] = {}


def blocks(heading: str) -> List[str]:
    with open(HERE + "/../../../docs/operations/backup-restore.md", encoding="utf-8") as file:
        section = re.split(r"(?m)^##+ ", re.split(r"(?m)^##+ %s\n" % heading, file.read())[1])[0]
    return re.findall(r"```\w+\n(.*?)\n```", section, re.S)


def start(script: str, answer: bytes = b"") -> "subprocess.Popen[str]":
    """Runs a script as the user `web`, on a terminal on which `answer` was typed."""
    master, terminal = pty.openpty()
    os.write(master, answer)
    env = {"PATH": BIN + ":" + os.environ["PATH"], "TIDELOCK_ACCESS": "web.access",
           "TIDELOCK_IGNORE_DISTANCE": "1"}
    process = subprocess.Popen(["sh", "-ec", script], env=env, stdin=terminal, text=True,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    os.close(terminal)
    adopt(process.pid)
    return process


def web(*words: str) -> str:
    return cluster.cli(*words, user="web", check=True)[1].strip()


def hold(path: str) -> None:
    holder = start("exec tidelock lock %s --session-timeout 10m -- "
                   "sh -c 'echo $TIDELOCK_LOCK_PATH:$TIDELOCK_LOCK_TOKEN; exec sleep 1000'" % path)
    assert holder.stdout is not None
    facts[path] = holder.stdout.readline().strip()
    holders.append(holder)


def issue_numbers() -> List[int]:
    texts = (web("create", "/apps/web/jobs/n-", "job", "--sequential", "--parents"),
             web("call", "id.next", '{"path":"/apps/web/ids"}'))
    return [int(re.findall(r"\d+", text)[-1]) for text in texts]


@rule
def a_subtree_is_deleted_while_locks_are_held() -> None:
    cluster.cli("create", "/apps/other", "before", "--parents", check=True)
    web("create", "/apps/web/colour", "old", "--parents")
    cluster.cli("backup", "save", "--dir", BACKUPS, check=True)
    hold("/locks/web/outside")
    web("set", "/apps/web/colour", "good")
    issue_numbers()
    second = int(time.time()) + 1
    facts["time"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))
    wait_for(lambda: time.time() > second + 0.1, "the target time has passed")
    web("set", "/apps/web/colour", "too late")
    for _ in range(3):
        facts["numbers"] = issue_numbers()
    web("delete", "/apps/web", "--recursive")
    cluster.cli("set", "/apps/other", "after", check=True)
    cluster.cli("backup", "save", "--dir", BACKUPS, "--keep", "24h,14d,8w", "--archive", ARCHIVE,
                check=True)
    hold("/apps/web/locks/inside")


@rule
def it_is_restored_to_the_second_before() -> None:
    script = blocks("Restore a subtree")[0].replace("2026-01-31T14:04:59Z", facts["time"])
    script = script.replace("/var/lib/tidelock-backup", BACKUPS)
    script = script.replace("/var/lib/tidelock-archive", ARCHIVE)
    with cluster.root(2) as root:
        root.call("stat", "/")  # this server has now applied the mistake
    restore, output = start(script, b"y\n"), ""
    assert restore.stdout is not None
    for line in restore.stdout:
        output += line
        if "waiting" in line:
            cluster.servers[2].end()  # archives now instead of within a minute
    same(restore.wait(), 0, output)
    assert output.index("create /apps/web/colour") < output.index("[y/N]"), output
    same((web("get", "/apps/web/colour"), web("ls", "/apps/web/jobs"),
          cluster.cli("get", "/apps/other")[1]), ("good", "n-0000000000", "after"))


@rule
def no_lock_is_lost_and_no_number_is_issued_twice() -> None:
    for path in ("/locks/web/outside", "/apps/web/locks/inside"):
        web("set", "/apps/web/colour", "guarded", "--guard", facts[path])
    same([holder.poll() for holder in holders], [None, None], "the holders' exit statuses")
    numbers = issue_numbers()
    assert all(new > old for new, old in zip(numbers, facts["numbers"])), (numbers, facts)
    for holder in holders:
        holder.terminate()
        holder.wait()


@rule
def backups_are_encrypted_uploaded_and_restored_from_a_pipe() -> None:
    env = {"PATH": BIN + ":" + os.environ["PATH"], "TIDELOCK_SERVERS": cluster.socket_of(0),
           "UPLOAD": "age -R recipient | cat >$TIDELOCK_BACKUP_NAME.age"}
    script = """set -o pipefail
        age-keygen -o backup.key; age-keygen -y backup.key >recipient
        tidelock backup save - | age -R recipient >manual.age
        age -d -i backup.key manual.age | tidelock backup verify -
        age -d -i backup.key manual.age | tidelock backup restore - /apps/web
        tidelock backup save --dir local --upload "$UPLOAD"
        age -d -i backup.key prod-*.backup.age | cmp - local/*.backup
        age -d -i backup.key manual.age | tidelockd restore --from - --data trial --skip-ids 0
        rm recipient
        ! tidelock backup save --dir local --upload "$UPLOAD" """
    done = subprocess.run(["bash", "-ec", script], env=env, text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    same(done.returncode, 0, done.stdout)


run(cluster.log_tails)
