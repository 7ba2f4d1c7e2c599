"""guards.py -- no command ignores a guard, a flag, a failed --exec command or a lost lock."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import CONFLICT, FAILED, OK, USAGE, answers, cli, fails  # noqa: E402
from tidelock import TIDELOCK, Cluster, adopt, begin, rule, run, same  # noqa: E402

begin(120)
cluster = Cluster(1)
os.environ.update(TIDELOCK_SERVERS=cluster.servers, TIDELOCK=TIDELOCK)
cli("create", "/data", "old")


def guard_of(path: str) -> str:
    """A guard matches the transaction that created the node."""
    cli("create", path, "--parents")
    return "%s:%d" % (path, answers("get", path)["stat"]["czxid"])


@rule
def every_guard_is_checked() -> None:
    good, other = guard_of("/good"), guard_of("/other")
    same(cli("touch", "/data", "--guard", good, "--guard", "/other:1")[0], CONFLICT, "the status")
    for command in (["set", "/data", "new"], ["delete", "/data", "--recursive"],
                    ["txn", "set /data new"], ["call", "counter.add", '{"path": "/n"}']):
        fails(CONFLICT, "guard_failed", *command, "--guard", "/other:1", "--guard", good)
    same(cli("set", "/data", "old", "--guard", good, "--guard", other)[0], OK, "the status")


@rule
def the_guard_of_a_job_covers_all_its_locks() -> None:
    guard = guard_of("/a/holder")
    path, token = guard.split(":")
    job = dict(os.environ, TIDELOCK_LOCK_PATH=path, TIDELOCK_LOCK_TOKEN=token,
               TIDELOCK_LOCK_PATHS="/a/holder\n/gone/holder\n")
    done = subprocess.run([TIDELOCK, "set", "/data", "new", "--guard", guard], env=job,
                          capture_output=True, check=False)
    same(done.returncode, CONFLICT, "the status if the second lock is gone")
    script = ('"$TIDELOCK" set /data old --guard "$TIDELOCK_LOCK_PATH:$TIDELOCK_LOCK_TOKEN" >&2 && '
              'printf %s "$TIDELOCK_LOCK_PATHS" && '
              '"$TIDELOCK" lock /z -- sh -c \'echo "inner$TIDELOCK_LOCK_PATHS"\'')
    same(cli("lock", "/y", "/x", "--", "sh", "-c", script)[:2],
         (OK, "/y/holder\n/x/holder\ninner\n"), "the job's locks")


@rule
def a_repeated_flag_is_reported() -> None:
    fails(USAGE, "--version was given twice", "set", "/data", "x",
          "--version", "1", "--version", "2")
    status, out, err = cli("get", "/data", "--timeout", "1", "--timeout", "20s")
    same((status, out), (OK, "old"), "the result")
    assert "--timeout was given twice; using '20s'" in err, err
    same(cli("get", "/data", "-o", "plain", "-o", "plain"), (OK, "old", ""), "the same value twice")


@rule
def a_failed_command_is_reported() -> None:
    with subprocess.Popen([TIDELOCK, "watch", "/watched", "--once", "--exec", "exit 7"], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as watch:
        adopt(watch.pid)
        assert watch.stdout and "armed" in watch.stdout.readline()
        cli("create", "/watched")
        _, err = watch.communicate(timeout=30)
    same(watch.returncode, 7, "the status with --once")
    assert "failed with exit status 7" in err, err


@rule
def a_job_that_ends_right_after_its_loss_fails() -> None:
    for kind, variable in (("lock", "LOCK"), ("elect", "ELECTION")):
        script = 'trap "" TERM; exec "$TIDELOCK" delete "$TIDELOCK_%s_PATH"' % variable
        same(cli(kind, "/lost-" + kind, "--", "sh", "-c", script)[0], FAILED, "the status")


run()
