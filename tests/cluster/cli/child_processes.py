"""child_processes.py -- a command exits before its lock or watch ends, and tidelock releases what
it held.

Method: `tidelock lock`, `watch --exec`, `config watch --exec` and `call` are started and stopped as
shells, cron, service managers and containers do, against one server. A running job appends to a
file every few milliseconds, which shows when it last ran. tests/unit/cli/t_guardian.c tests the
guardians alone, and mutual_exclusion.py tests a series of holders.
"""
import fcntl
import os
import pty
import shutil
import signal
import subprocess
import sys
import time
from typing import Any

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from command import CONFLICT, OK, answers, cli, prints  # noqa: E402
from tidelock import (  # noqa: E402
    SECURITY, TIDELOCK, Cluster, Skip, adopt, begin, is_alive, make_folder, rule, run, same,
    wait_for)

begin(180)
cluster = Cluster(1)
os.environ["TIDELOCK_SERVERS"] = cluster.servers
folder = make_folder()
NOBODY = "65534"

# Logs the time until $1 ms after SIGTERM.
JOB = """trap 'end=1' TERM; step() { date +%s.%N >>"$0"; sleep 0.02; }
echo $$ >"$0.pid"; while [ -z "$end" ]; do step; done
until=$(($(date +%s%3N) + $1)); while [ "$(date +%s%3N)" -lt $until ]; do step; done"""


def path(name: str) -> str:
    return os.path.join(folder, name)


def read(name: str) -> str:
    try:
        with open(path(name), encoding="utf-8") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def write(name: str, text: str) -> str:
    with open(path(name), "w", encoding="utf-8") as file:
        file.write(text)
    return path(name)


def start(*args: str, **options: Any) -> "subprocess.Popen[str]":
    options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE,
               "stderr": subprocess.PIPE, **options}
    process = subprocess.Popen([*args], text=True, **options)  # pylint: disable=consider-using-with
    adopt(process.pid)
    return process


def finish(process: "subprocess.Popen[str]") -> str:
    """Returns its standard error. The exit status is in process.returncode."""
    return process.communicate(timeout=30)[1] or ""


def job(name: str, longer_ms: int = 0) -> str:
    """A command for sh -c that runs in its own process group, below a shell that exits at once."""
    script = write(name + ".sh", JOB)
    return "timeout 60 sh -c \"$(cat %s)\" %s %d; echo done" % (script, path(name), longer_ms)


def last_moment(name: str) -> float:
    return float(read(name).split()[-1])


# --- lock ---


@rule
def the_next_holder_waits_for_what_a_stopped_job_does_last() -> None:
    holder = start(TIDELOCK, "lock", "/l", "--", "sh", "-c", job("a", 700))
    wait_for(lambda: read("a"), "it is at work")
    holder.terminate()
    granted = float(cli("lock", "/l", "--", "date", "+%s.%N")[1])
    finish(holder)
    assert last_moment("a") < granted, "it ran for %.3f s beside" % (last_moment("a") - granted)


@rule
def a_command_that_cannot_renew_is_gone_in_time_and_its_program_soon_after() -> None:
    holder = start(TIDELOCK, "lock", "/l", "--session-timeout", "3s", "--delay", "0", "--",
                   "sh", "-c", job("b"))
    wait_for(lambda: read("b"), "it is at work")
    cluster.dev("pause", "--node", "1")
    begun = time.time()
    err = finish(holder)
    ended = time.time()
    cluster.dev("resume", "--node", "1")
    same(holder.returncode, 1, "status")
    assert "could no longer be held" in err, err
    assert last_moment("b") < begun + 3, "it ran for longer than its lease"
    late = ended - last_moment("b")
    assert late < 4, "the program ends %.1f s later" % late


@rule
def what_a_command_leaves_in_the_background_keeps_the_lock() -> None:
    script = "(setsid sh -c 'sleep 1.3; date +%s.%N >" + path("c") + "' &); exit 7"
    holder = start(TIDELOCK, "lock", "/l", "--", "sh", "-c", script)
    err = finish(holder)
    same(holder.returncode, 7, "status")
    assert read("c"), "it waited for the daemon"
    assert "still running" in err and "the lock remains held" in err, err


@rule
def who_kills_by_the_jobs_name_kills_no_guardian() -> None:
    """After `pkill -9 -f JOB`, the job's children are still stopped promptly, before the next
    holder gets the lock. The session would outlast the test, so the guardian must end it."""
    script = write("nightly.sh", "sh -c 'echo $$ >%s; exec sleep 60'; true" % path("n.pid"))
    holder = start(TIDELOCK, "lock", "/n", "--session-timeout", "10m", "--", "sh", script)
    wait_for(lambda: read("n.pid").endswith("\n"), "the job is at work")
    subprocess.run(["pkill", "-9", "-f", script], check=True)
    look = "kill -0 %s 2>/dev/null" % read("n.pid").strip()
    same(cli("lock", "/n", "--", "sh", "-c", look)[0], 1, "what it had started")
    finish(holder)


@rule
def a_suspended_command_ends_when_it_is_told_to() -> None:
    holder = start(TIDELOCK, "lock", "/l", "--", "sh", "-c", "kill -STOP $$")
    assert "suspended by SIGSTOP" in holder.stderr.readline()  # type: ignore[union-attr]
    holder.terminate()
    finish(holder)
    same(holder.returncode, 128 + signal.SIGTERM, "status")
    prints("", "lock", "/l", "--wait", "0", "--", "true")


@rule
def nobody_has_to_read_what_it_says() -> None:
    """Its standard error is a full pipe."""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    try:
        while True:
            os.write(writer, b"x")
    except BlockingIOError:
        os.set_blocking(writer, True)
    holder = start(TIDELOCK, "lock", "/l", "--", "sh", "-c", "exec 2>&-; " + job("d"),
                   stderr=writer)
    wait_for(lambda: read("d"), "it is at work")
    holder.kill()
    prints("", "lock", "/l", "--", "true")
    assert not is_alive(int(read("d.pid"))), "it is at work still"
    finish(holder)
    os.close(reader)
    os.close(writer)


@rule
def who_loses_without_waiting_may_be_quiet_and_choose_the_status() -> None:
    holder = start(TIDELOCK, "lock", "/l", "--", "sh", "-c", "echo up; exec sleep 60")
    holder.stdout.readline()  # type: ignore[union-attr]
    lose = ("lock", "/l", "--wait", "0")
    same(cli(*lose, "--quiet", "--", "true"), (CONFLICT, "", ""), "--quiet")
    same(cli(*lose, "--quiet", "--conflict-status", "75", "--", "true")[0], 75, "status")
    same(cli(*lose, "--conflict-status", "0", "--", "true")[0], OK, "status")
    holder.terminate()
    finish(holder)
    same(cli("lock", "/l", "--conflict-status", "75", "--", "sh", "-c", "exit 5")[0], 5, "its own")


@rule
def an_ignored_hangup_ends_no_wait() -> None:
    holder = start(TIDELOCK, "lock", "/l", "--", "sh", "-c", "echo up; exec sleep 60")
    holder.stdout.readline()  # type: ignore[union-attr]
    waiter = start("sh", "-c", "trap '' HUP; exec %s lock /l -- sh -c 'kill -HUP $$; echo mine'" %
                   TIDELOCK)
    wait_for(lambda: cli("ls", "/l/queue")[1], "it waits")
    waiter.send_signal(signal.SIGHUP)
    holder.terminate()
    finish(holder)
    out, _ = waiter.communicate(timeout=20)
    same((waiter.returncode, out), (OK, "mine\n"), "the one that waited")


@rule
def a_program_without_standard_descriptors_does_its_work() -> None:
    same(subprocess.run(["sh", "-c", "%s lock /l -- touch %s <&- >&- 2>&-" %
                         (TIDELOCK, path("e"))], check=False).returncode, OK, "lock")
    assert os.path.exists(path("e")), "the command ran"
    cli("create", "/e", "data")
    done = subprocess.run(["sh", "-c", "%s get /e >&-" % TIDELOCK], check=False,
                          capture_output=True)
    assert done.returncode != 0, "what cannot be written is an error"


@rule
def a_command_has_the_terminal_as_if_its_shell_had_started_it() -> None:
    pid, terminal = pty.fork()
    if pid == 0:
        os.execv(TIDELOCK, [TIDELOCK, "lock", "/l", "--", "sh", "-c",
                            "read word; echo \"got $word\"; exec sleep 60"])
    adopt(pid)
    os.write(terminal, b"this\n")
    said = b""
    while b"got this" not in said:
        said += os.read(terminal, 1000)
    os.write(terminal, b"\x03")
    same(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), -signal.SIGINT,
         "a shell sees that it was interrupted")
    os.close(terminal)


@rule
def an_interrupt_ends_what_a_shell_left_in_the_background() -> None:
    """A background job ignores SIGINT, and has no terminal that could send another signal."""
    pid, terminal = pty.fork()
    if pid == 0:
        os.execv(TIDELOCK, [TIDELOCK, "lock", "/l", "--stop-timeout", "100ms", "--", "sh", "-c",
                            "sleep 999 & echo up; exec sleep 999"])
    adopt(pid)
    said = b""
    while b"up" not in said:
        said += os.read(terminal, 1000)
    os.write(terminal, b"\x03")
    same(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]), -signal.SIGINT, "how it ended")
    os.close(terminal)


@rule
def the_first_process_of_a_container_reaps_and_passes_signals_on() -> None:
    unshare = ["unshare", "--pid", "--fork", "--mount-proc"]
    if subprocess.run([*unshare, "true"], check=False, capture_output=True).returncode != 0:
        raise Skip("no PID namespace may be made here")
    script = ("trap 'exit 9' TERM; (sleep 0.01 &); sleep 0.2; ps -o stat= | grep -c Z; "
              "sleep 60 & wait")
    holder = start(*unshare, TIDELOCK, "lock", "/l", "--", "sh", "-c", script)
    same(holder.stdout.readline(), "0\n", "zombies")  # type: ignore[union-attr]
    with open("/proc/%d/task/%d/children" % (holder.pid, holder.pid), encoding="ascii") as file:
        os.kill(int(file.read()), signal.SIGTERM)
    finish(holder)
    same(holder.returncode, 9, "status")


@rule
def what_may_not_be_stopped_keeps_the_lock_and_is_named() -> None:
    """As with sudo, the command is root and the holder is not. The holder is also killed."""
    python = path("python")
    if os.getuid() == 0:
        os.chmod(folder, 0o755)
        shutil.copy(os.path.realpath("/usr/bin/python3"), python)
        os.chmod(python, 0o4755)
    # setpriv must start the program itself: the other user may be unable to read the build.
    user = ["env", *("%s=%s" % item for item in SECURITY.as_other_user(int(NOBODY)).items()),
            "setpriv", "--reuid", NOBODY, "--clear-groups"]
    become = "import os, time; os.setuid(0); print('up', flush=True); "
    if subprocess.run([*user, python, "-c", become], check=False, capture_output=True).returncode:
        raise Skip("needs root, and a file system with set-uid programs")
    holder = start(*user, TIDELOCK, "lock", "/root", "--session-timeout", "3s", "--delay", "0",
                   "--", python, "-c", become + "time.sleep(6); open('%s', 'w').write("
                   "str(time.time()))" % path("f"))
    holder.stdout.readline()  # type: ignore[union-attr]
    holder.terminate()
    said = holder.stderr.readline()  # type: ignore[union-attr]
    assert "belongs to another user" in said and "the lock remains held" in said, said
    holder.kill()
    granted = float(cli("lock", "/root", "--", "date", "+%s.%N")[1])
    assert float(read("f")) < granted, "the next one ran beside it"
    finish(holder)


# --- watches ---


def is_free(name: str) -> bool:
    """True if no process holds the handler's flock."""
    with open(path(name), "a", encoding="utf-8") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            return True
        except BlockingIOError:
            return False


def check_handler(name: str, *watch: str) -> None:
    """Checks that the command exits soon after the watch, however the watch ends."""
    for signo in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGKILL):
        watching = start(TIDELOCK, *watch, "--exec",
                         "flock -n %s setsid sh -c 'echo up >>%s.up; sleep 60'" %
                         (path(name), path(name)))
        wait_for(lambda: read(name + ".up"), "the command runs")
        assert not is_free(name), "it holds its lock"
        watching.send_signal(signo)
        wait_for(lambda: is_free(name), "the command has ended", 10)
        finish(watching)
        os.remove(path(name + ".up"))


@rule
def no_command_outlives_its_watch() -> None:
    cli("create", "/w", "1")
    check_handler("w", "watch", "/w", "--recursive", "--snapshot")


@rule
def no_command_outlives_its_watch_of_a_configuration() -> None:
    cli("config", "put", "/c", "1")
    check_handler("c.lock", "config", "watch", "/c")


@rule
def commands_of_a_watch_run_one_at_a_time() -> None:
    """Each command adds a line and removes it."""
    one = "(echo $TIDELOCK_CONFIG_VERSION >>%s; sleep 0.3; wc -l <%s >>%s; : >%s)" % (
        path("g"), path("g"), path("counts"), path("g"))
    for value in "123":
        cli("config", "put", "/one", value)
    watching = start(TIDELOCK, "config", "watch", "/one", "--version", "0", "--exec", one)
    wait_for(lambda: read("counts").count("\n") == 3, "three commands have run")
    same(read("counts"), "1\n1\n1\n", "how many were at work")
    watching.terminate()
    finish(watching)


@rule
def what_nobody_reads_any_more_ends() -> None:
    """As with `| head -1` or `| grep -m1 word`, even if there is no further output."""
    cli("create", "/w", "1")
    cli("config", "put", "/c", "1")
    leader = start(TIDELOCK, "elect", "/e", "--", "sleep", "60")
    for words in (["watch", "/w"], ["config", "watch", "/c"], ["elect", "/e", "--observe"]):
        watching = start(TIDELOCK, *words)
        assert watching.stdout and watching.stdout.readline(), words
        watching.stdout.close()
        same(watching.wait(10), -signal.SIGPIPE, " ".join(words))
        assert watching.stderr and watching.stderr.read() == "", words
    leader.terminate()
    finish(leader)


# --- a call that waits ---


@rule
def a_call_that_is_ended_takes_nothing() -> None:
    for signo in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        taking = start(TIDELOCK, "call", "queue.take", '{"path": "/q"}')
        wait_for(lambda: cli("ls", "/q/queue")[1], "it waits")
        taking.send_signal(signo)
        finish(taking)
        same(taking.returncode, -signo, "how it ended")
        cli("call", "queue.add", '{"path": "/q", "value": "x"}')
        same(answers("call", "queue.take", '{"path": "/q", "try": true}')["value"]["value"], "x",
             "the item is there for others")


@rule
def a_signal_that_comes_twice_is_one() -> None:
    """timeout(1) signals a process and then its group. The command must still wait for the server,
    which is slow to close the session here."""
    taking = start(TIDELOCK, "call", "queue.take", '{"path": "/twice"}')
    wait_for(lambda: cli("ls", "/twice/queue")[1], "it waits")
    cluster.dev("pause", "--node", "1")
    taking.terminate()
    time.sleep(0.01)  # keeps the signals from being merged
    taking.terminate()
    try:
        taking.wait(0.05)
    except subprocess.TimeoutExpired:
        pass
    same(taking.returncode, None, "it waits for the server")
    cluster.dev("resume", "--node", "1")
    finish(taking)
    same(taking.returncode, -signal.SIGTERM, "how it ended")
    same(cli("ls", "/twice/queue")[1], "", "who waits")


@rule
def without_descriptors_it_says_so() -> None:
    for limit in range(4, 12):
        line = "ulimit -n %d; exec %s lock /l -- true" % (limit, TIDELOCK)
        done = subprocess.run(["sh", "-c", line], check=False, capture_output=True, text=True)
        if done.returncode == OK:
            return
        assert "oo many open files" in done.stderr, done.stderr
    assert False, "11 descriptors are enough"


run(cluster.log_tails)
