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


def inherited_guards(*holder: str) -> dict:
    """The environment of a job under a grant that has ended since."""
    status, out, _ = cli(*holder, "--", "sh", "-c", 'printf %s "$TIDELOCK_GUARDS"')
    same(status, OK, "the holder's status")
    return dict(os.environ, TIDELOCK_GUARDS=out)


def status_in(environment: dict, *words: str) -> tuple:
    done = subprocess.run([TIDELOCK, *words], env=environment, capture_output=True, text=True,
                          check=False, timeout=30)
    return done.returncode, "guard_failed" in done.stderr


@rule
def every_write_of_a_job_fails_after_its_grant_has_ended() -> None:
    cli("config", "put", "/config", "one")
    for holder in (["lock", "/l"], ["lock", "/rw", "--shared"], ["lock", "/s", "--limit", "2"],
                   ["elect", "/e"]):
        job = inherited_guards(*holder)
        for write in (["set", "/data", "new"], ["create", "/new"], ["delete", "/data"],
                      ["delete", "/data", "--recursive"], ["copy", "/data", "/new"],
                      ["txn", "set /data new"], ["call", "counter.add", '{"path": "/n"}'],
                      ["config", "put", "/config", "two"], ["config", "rollback", "/config", "1"],
                      ["set", "/data", "new", "--guard", guard_of("/good")]):
            same(status_in(job, *write), (CONFLICT, True), "%s under %s" % (write, holder))
        same(status_in(job, "get", "/data"), (OK, False), "a read")
        same(status_in(job, "set", "/data", "old", "--guard", "none"), (OK, False), "the opt-out")


@rule
def a_job_is_guarded_by_all_enclosing_locks() -> None:
    outer = inherited_guards("lock", "/outer")
    same(status_in(outer, "lock", "/inner", "--", TIDELOCK, "set", "/data", "new"),
         (CONFLICT, True), "a write under a held lock inside a lost one")
    status, out, _ = cli("lock", "/x", "/y", "--", TIDELOCK, "elect", "/e", "--", "sh", "-c",
                         '"$TIDELOCK" set /data old >&2 && echo "$TIDELOCK_GUARDS"')
    same((status, [line.split()[2] for line in out.splitlines()]),
         (OK, ["/x/holder", "/y/holder", "/e/leader"]), "the guards")


@rule
def nested_commands_in_opposite_orders_end_their_deadlock() -> None:
    cli("create", "/ready")
    script = ('"$TIDELOCK" create /ready/$0 >&2; until "$TIDELOCK" get /ready/$1; do sleep 0.05; '
              'done 2>/dev/null; "$TIDELOCK" lock /cycle/$1 -- true')
    jobs = [subprocess.Popen([TIDELOCK, "lock", "/cycle/" + own, "--", "sh", "-c", script, own,
                              wanted], stderr=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True)
            for own, wanted in ("ab", "ba")]
    for job in jobs:
        adopt(job.pid)
    same(sorted(("deadlock" in job.communicate()[1], job.returncode) for job in jobs),
         [(False, OK), (True, FAILED)], "the outcomes")


@rule
def a_job_can_write_to_another_cluster() -> None:
    other = Cluster(1)
    same(status_in(inherited_guards("lock", "/l"), "create", "/a", "--servers", other.servers),
         (OK, False), "the result")


@rule
def damaged_guards_fail_the_write() -> None:
    for text in ("x", "1 2", "1 2 a", "1 2\n/a"):
        assert status_in(dict(os.environ, TIDELOCK_GUARDS=text), "set", "/data", "new")[0], text
    same(cli("get", "/data")[1], "old", "the data")


@rule
def the_conflict_status_hides_no_error() -> None:
    cli("config", "put", "/not-a-lock", "x")
    fails(FAILED, "wrong_kind", "lock", "/not-a-lock", "--wait", "0", "--conflict-status", "0",
          "--", "true")


@rule
def a_job_gets_the_paths_of_its_own_locks() -> None:
    script = ('"$TIDELOCK" set /data old --guard "$TIDELOCK_LOCK_PATH:$TIDELOCK_LOCK_TOKEN" >&2 && '
              'printf %s "$TIDELOCK_LOCK_PATHS" && '
              '"$TIDELOCK" lock /z -- sh -c \'echo "inner$TIDELOCK_LOCK_PATHS"\'')
    same(cli("lock", "/y", "/x", "--", "sh", "-c", script)[:2],
         (OK, "/y/holder\n/x/holder\ninner\n"), "the job's locks")


@rule
def a_repeated_flag_is_reported() -> None:
    fails(USAGE, "--version was given twice", "set", "/data", "x",
          "--version", "1", "--version", "2")
    status, out, err = cli("get", "/data", "--timeout", "1ms", "--timeout", "20s")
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
