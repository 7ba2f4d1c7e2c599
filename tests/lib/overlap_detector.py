"""overlap_detector.py -- a job that detects another job running at the same time.

    python3 overlap_detector.py FOLDER NAME KIND SECONDS

Each process locks its own file, which the kernel unlocks when the process exits, and then looks for
locked files of other jobs. Of any two overlapping processes, the later one therefore finds the
earlier, and records it in FOLDER/overlaps. FOLDER/up-NAME appears once all processes have started.
KIND selects the processes:

    plain     a child, in the same process group
    groups    a process group of its own, and a session of its own
    daemon    a session of its own, and no living parent
    root      it becomes root (this program must be set-uid) and ends by itself
    stubborn  all of it, and SIGTERM is ignored

They run until they are signalled, or for SECONDS.
"""
import fcntl
import os
import signal
import sys
import time


def enter(folder: str, name: str) -> int:
    """Marks this process as running. The descriptor must stay open."""
    mine = os.open("%s/%s.%d" % (folder, name, os.getpid()), os.O_CREAT | os.O_RDWR, 0o666)
    fcntl.flock(mine, fcntl.LOCK_EX)
    for other in os.listdir(folder):
        if "." not in other or other.startswith(name + "."):
            continue
        try:
            theirs = os.open(folder + "/" + other, os.O_RDONLY)
        except FileNotFoundError:
            continue
        try:
            fcntl.flock(theirs, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            with open(folder + "/overlaps", "a", encoding="utf-8") as file:
                file.write("%s.%d began beside %s\n" % (name, os.getpid(), other))
        os.close(theirs)
    return mine


def leave_home(how: str) -> None:
    """Detaches a new child process in the given way."""
    if how == "group":
        os.setpgid(0, 0)
    if how in ("session", "daemon"):
        os.setsid()
    if how == "daemon" and os.fork() != 0:
        os._exit(0)
    if how == "root":
        os.setgid(0)
        os.setuid(0)


def main() -> None:
    folder, name, kind, seconds = sys.argv[1:]
    kinds = {"plain": ["child"], "groups": ["group", "session"], "daemon": ["daemon"],
             "root": ["root"], "stubborn": ["child", "group", "session", "daemon"]}[kind]
    ready, done = os.pipe()
    if kind == "stubborn":
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
    for how in kinds:
        if os.fork() == 0:
            leave_home(how)
            enter(folder, name)
            os.write(done, b"1")
            time.sleep(float(seconds))
            os._exit(0)
    enter(folder, name)
    for _ in kinds:
        os.read(ready, 1)
    os.close(os.open("%s/up-%s" % (folder, name), os.O_CREAT | os.O_WRONLY, 0o666))
    time.sleep(float(seconds))


main()
