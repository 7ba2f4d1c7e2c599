"""recovery_mistakes.py -- each recovery procedure survives Ctrl-C, a repetition, root and a
mount point, and loses no acknowledged write beyond what the manual states.

Method: every data directory is a mount point that belongs to another account, and root runs
every command. A command is interrupted after its first change to the directory, then after its
second, and so on, until it finishes.
"""
import atexit
import os
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], check=False).returncode != 0:
    print("1..0 # SKIP it needs root and a mount namespace")
    sys.exit(0)
if not os.environ.pop("TIDELOCK_TEST_OWN_MOUNTS", ""):
    os.execvpe("unshare", ["unshare", "-m", sys.executable, *sys.argv],
               dict(os.environ, TIDELOCK_TEST_OWN_MOUNTS="1"))
from hosts import Hosts, print_logs, run_command, wait_voters  # noqa: E402
from tidelock import begin, copy_data, rule, run, same  # noqa: E402

ACCOUNT = 54321
LOST = "--i-lost-the-majority"
STEPS_MAX = 100

begin(900)
hosts = Hosts()
first, second, third = hosts
for one in hosts:
    os.mkdir(one.data)
    run_command(["mount", "-t", "tmpfs", "-o", "uid=%d,gid=%d" % (ACCOUNT, ACCOUNT), "tmpfs",
                 one.data])
    atexit.register(run_command, ["umount", "-l", one.data])
    os.mkdir(os.path.join(one.data, "lost+found"))
hosts.start()


def check_owner(host):
    for folder, names, files in os.walk(host.data):
        for name in names + files:
            same(os.lstat(os.path.join(folder, name)).st_uid, ACCOUNT, "the owner of " + name)


def snapshot_of(host):
    try:
        return sorted((e.name, e.inode()) for e in os.scandir(host.data))
    except FileNotFoundError:
        return None


def interrupt(host, words, step):
    """Presses Ctrl-C after so many changes to the directory. False if the command ended first."""
    with subprocess.Popen(host.command(*words), stdout=subprocess.DEVNULL,
                          preexec_fn=lambda: signal.signal(signal.SIGINT,
                                                           signal.SIG_DFL)) as process:
        seen = snapshot_of(host)
        while step > 0 and process.poll() is None:
            now = snapshot_of(host)
            step, seen = step - (now != seen), now
        process.send_signal(signal.SIGINT)
    assert process.returncode in (0, -signal.SIGINT), process.returncode
    return process.returncode != 0


def put_back(host, copy):
    for entry in os.scandir(host.data):
        if entry.name != "lost+found":
            (shutil.rmtree if entry.is_dir() else os.remove)(entry.path)
    shutil.copytree(copy, host.data, dirs_exist_ok=True)


def copy_of(host, name):
    return copy_data(host.data, os.path.join(hosts.folder, name))


def run_with_every_interruption(host, name, *words):
    """After each interruption, the command is repeated, and the server must have all writes."""
    before = copy_of(host, name)
    for step in range(1, STEPS_MAX):
        put_back(host, before)
        interrupted = interrupt(host, words, step)
        if interrupted:
            output = run_command(host.command(*words), None)
            assert "one machine only" in output or "is not empty" in output, output
        host.start()
        hosts.check_writes(host)
        host.stop()
        check_owner(host)
        if not interrupted:
            print("# %s was interrupted at %d steps" % (words[0], step - 1))
            return
    raise AssertionError("the command never finished")


def set_aside(host):
    host.stop()
    interrupt(host, ["set-aside"], 1)
    host.run("set-aside")
    assert "contains no server data" in host.run("set-aside")
    check_owner(host)


def rebuild_around(host):
    host.start()
    for other in hosts:
        if other is not host:
            set_aside(other)
            other.start()
    wait_voters(*hosts)
    hosts.write()
    for each in hosts:
        hosts.check_writes(each)


@rule
def a_server_with_a_damaged_log_rejoins():
    hosts.write()
    assert "stop the server first" in third.run("set-aside", status=1)
    third.stop(signal.SIGKILL)
    shutil.rmtree(os.path.join(third.data, "log"))
    assert "cannot safely vote" in third.run("--check-config", status=2)
    set_aside(third)
    third.start()
    third.wait_log("this server joined the cluster")
    third.stop(signal.SIGINT)
    third.start()
    wait_voters(*hosts)
    hosts.check_writes(third)


@rule
def a_lost_quorum_is_recovered_from_a_survivor():
    # A server that is not part of the quorum can apply a write before its own log has it.
    third.stop(signal.SIGKILL)
    hosts.write()
    hosts.wait_applied(first)
    for host in first, second:
        host.stop(signal.SIGKILL)
    run_with_every_interruption(first, "survivor", "recover", LOST)
    first.run("recover", LOST)
    check_owner(first)
    rebuild_around(first)


@rule
def a_backup_is_restored():
    backup = hosts.backup()
    hosts.write()
    discarded = hosts.written.pop()
    hosts.stop()
    assert "tidelockd set-aside" in second.run("restore", "--from", backup, status=1)
    set_aside(second)
    run_with_every_interruption(second, "emptied", "restore", "--from", backup, "--accept-loss")
    assert "is not empty" in second.run("restore", "--from", backup, status=1)
    second.start()
    hosts.check_writes(second)
    second.tidelock("get", discarded, status=4)
    second.stop()
    rebuild_around(second)


@rule
def a_copy_of_a_data_directory_is_restored():
    hosts.wait_applied(third)
    hosts.stop()
    copy = copy_of(third, "copy")
    assert "omit --from" in third.run("recover", LOST, "--from", third.data, status=1)
    run_with_every_interruption(third, "replaced", "recover", LOST, "--from", copy)
    third.run("recover", LOST, "--from", copy)
    rebuild_around(third)


run(print_logs)
