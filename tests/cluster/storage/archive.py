"""archive.py -- with an archive, the state after any transaction since a backup can be restored.

Method: a server with `archive` is backed up, gets several hundred concurrent sets so that batches
hold many, and is stopped, which completes the archive. A restore to the zxid of any set must yield
that set's value.
"""
import os
import re
import shutil
import subprocess
import sys
from typing import List, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import (TIDELOCK, TIDELOCKD, Connection, Server, begin, free_port,  # noqa: E402
                      make_folder, rule, run, same, wait_for)

begin(60)
COUNT = 300
folder = make_folder()
FILE, ARCHIVE = os.path.join(folder, "file"), os.path.join(folder, "archive")
address = "127.0.0.1:%d" % free_port()
zxids: List[int] = []


def start(data: str, *flags: str) -> Server:
    server = Server("--id", "1", "--data", os.path.join(folder, data), "--client", address,
                    "--admin", "off", *flags)
    server.wait_serving(address)
    return server


def restore(data: str, *words: str) -> Tuple[int, str]:
    done = subprocess.run([TIDELOCKD, "restore", "--from", FILE, "--archive", ARCHIVE, "--client",
                           address, "--data", os.path.join(folder, data), *words],
                          capture_output=True, text=True, check=False)
    return done.returncode, re.sub(r".* MB read so far\n", "", done.stderr)


@rule
def what_is_chosen_goes_to_the_archive() -> None:
    server = start("first", "--archive", ARCHIVE)
    wait_for(lambda: os.path.isdir(ARCHIVE), "the archive is begun")
    with Connection(address) as c:
        c.call("create", "/n", b"none")
        done = subprocess.run([TIDELOCK, "backup", "save", FILE, "--servers", address],
                              capture_output=True, text=True, check=False)
        same(done.returncode, 0, "exit status: " + done.stderr)
        sent = [c.send("set", "/n", b"%d" % i) for i in range(COUNT)]
        zxids.extend(c.answer(msgid)["zxid"] for msgid in sent)
    same(server.end(), 0, "exit status of the server")
    assert os.listdir(ARCHIVE), "it is empty"


@rule
def any_transaction_can_be_the_last_one() -> None:
    for i in (0, COUNT // 2, COUNT - 1):
        same(restore("to-%d" % i, "--to-zxid", str(zxids[i])), (0, ""), "restore")
        server = start("to-%d" % i)
        with Connection(address) as c:
            same(c.call("get", "/n")["data"], b"%d" % i, "data")
            assert c.call("status")["zxid"] > zxids[-1], "zxids go back"
        same(server.end(), 0, "exit status of the server")


@rule
def a_moment_that_cannot_be_had_is_refused() -> None:
    code, said = restore("none", "--to-zxid", str(zxids[-1] + 1000))
    same((code, "the archive ends at" in said), (1, True), "behind the end: " + said)
    code, said = restore("none", "--to-time", "2020-01-01T00:00:00Z")
    same((code, "older backup" in said), (1, True), "before the backup: " + said)
    same(os.listdir(os.path.join(folder, "none")), [], "what is left")


@rule
def what_no_backup_needs_any_more_goes() -> None:
    place = os.path.join(folder, "place")
    copy = os.path.join(folder, "copy")
    server = start("first", "--archive", ARCHIVE)
    before = set(os.listdir(ARCHIVE))
    shutil.copytree(ARCHIVE, copy)
    with open(os.path.join(copy, "notes"), "w", encoding="utf-8") as file:
        file.write("of somebody else")
    save = [TIDELOCK, "backup", "save", "--dir", place, "--servers", address, "--archive", copy]
    same(subprocess.run(save, capture_output=True, check=False).returncode, 2, "without --keep")
    subprocess.run(save + ["--keep", "1h,9d"], check=True, capture_output=True)
    same(set(os.listdir(copy)), {"notes"}, "what is left: all is older than the only backup")
    taken = os.path.join(place, os.listdir(place)[0])
    os.rename(taken, re.sub(r"\d+T\d+Z", "20251201T000000Z", taken))
    with Connection(address) as c:
        c.call("set", "/n", b"new")
    server.end()
    for name in set(os.listdir(ARCHIVE)) - before:
        shutil.copy(os.path.join(ARCHIVE, name), copy)
    server = start("first", "--archive", ARCHIVE)
    newer = set(os.listdir(copy))
    subprocess.run(save + ["--keep", "1h,9d"], check=True, capture_output=True)
    same(len(os.listdir(place)), 2, "backups")
    assert {"notes", max(newer - {"notes"})} <= set(os.listdir(copy)), "the older backup needs it"
    server.end()


@rule
def an_altered_archive_is_refused_with_the_place() -> None:
    name = os.path.join(ARCHIVE, max(os.listdir(ARCHIVE)))
    with open(name, "r+b") as file:
        file.seek(os.path.getsize(name) // 2)
        byte = file.read(1)
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte[0] ^ 1]))
    code, said = restore("none")
    same((code, "at byte" in said), (1, True), "altered: " + said)


run()
