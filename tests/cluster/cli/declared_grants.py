"""declared_grants.py -- `tidelock lock --call`, and the source of a built-in recipe to copy."""
import json
import os
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../../lib"))
from command import CONFLICT, FAILED, NOT_FOUND, OK, USAGE, cli, fails, prints  # noqa: E402
from tidelock import TIDELOCK, Cluster, Session, begin, rule, run, same, wait_for  # noqa: E402

begin(120)
cluster = Cluster(1)
os.environ["TIDELOCK_SERVERS"] = cluster.servers
other = Session(cluster.servers.split(","), 120000)
same(cli("recipe", "put", "--untested", os.path.join(HERE, "../../recipes/declared.lua"))[0], OK)
ACQUIRE = ("lock", "--call", "declared.acquire")


def exists(path: str) -> bool:
    return cli("stat", path)[0] == OK


@rule
def the_command_gets_the_grant_and_it_is_released_by_the_declared_function() -> None:
    status, out, err = cli("lock", "--call", "declared.noted", '{"path": "/a"}', "--", "sh", "-c",
                           'printenv TIDELOCK_LOCK_PATH TIDELOCK_LOCK_TOKEN TIDELOCK_LOCK_RESULT')
    path, token, result = out.splitlines()
    same((status, err, path), (OK, "", "/a/holder"))
    same(json.loads(result)["token"], int(token))
    assert exists(json.loads(result)["note"]) and not exists(path)


@rule
def a_leader_that_is_asked_to_stop_gets_sigterm_and_can_still_write() -> None:
    zoned = os.path.join(HERE, "../../../examples/recipes/zoned.lua")
    same(cli("recipe", "put", "--untested", zoned)[0], OK)
    job = ("""trap '"$0" create /saved >/dev/null; exit $?' TERM; touch "$1"; """
           "while sleep 0.05; do :; done")
    elect = ("elect", "--call", "zoned.campaign")
    with ThreadPoolExecutor() as pool, tempfile.TemporaryDirectory() as directory:
        far = pool.submit(cli, *elect, '{"path": "/db", "zone": "far"}', "--", "sh", "-c", job,
                          TIDELOCK, directory + "/started")
        wait_for(lambda: os.listdir(directory), "the first leader's command runs")
        near = cli(*elect, '{"path": "/db", "zone": "eu-west"}', "--",
                   "printenv", "TIDELOCK_ELECTION_PATH")
        same(near[:2], (OK, "/db/leader\n"))
        same(far.result()[0], OK)
    assert exists("/saved")
    same(cli(*elect, '{"path": "/db", "zone": "far", "value": "x"}', "--value", "db1:5432", "--",
             TIDELOCK, "get", "/db/leader")[1].strip(), "db1:5432")


@rule
def the_loss_of_any_node_fences_and_stops_the_command() -> None:
    job = ('trap "" TERM; echo $TIDELOCK_LOCK_PATHS; "$0" delete /second; "$0" create /fenced; '
           'exec sleep 100')
    status, out, _ = cli("lock", "--call", "declared.both", "--", "sh", "-c", job, TIDELOCK)
    same((status, out), (FAILED, "/first /second\n"))
    assert not exists("/fenced") and not exists("/first")


@rule
def a_time_limit_below_the_session_timeout_lets_the_command_start_and_stops_it() -> None:
    status, out, _ = cli(*ACQUIRE, '{"path": "/b", "max_hold": 10000}', "--session-timeout", "60s",
                         "--", "sh", "-c", "echo started; exec sleep 100")
    same((status, out), (FAILED, "started\n"))


@rule
def wait_and_timeout_limit_the_wait() -> None:
    def gives_up(*words: str) -> None:
        fails(CONFLICT, "another client holds", *words, "--", "true")

    other.write("call", "declared.acquire", {"path": "/c"})
    other.write("call", "lock.acquire", {"path": "/d"})
    other.write("call", "election.campaign", {"path": "/e"})
    for words in ((*ACQUIRE, '{"path": "/c", "try": false}', "--wait", "0"),
                  (*ACQUIRE, '{"path": "/c"}', "--wait", "50ms")):
        gives_up(*words)
    with ThreadPoolExecutor() as pool:  # --timeout also limits opening the session
        for job in [pool.submit(gives_up, *words, "--timeout", "8s")
                    for words in (("lock", "/d"), ("elect", "/e"))]:
            job.result()


@rule
def no_command_runs_without_a_grant() -> None:
    status, out, err = cli("lock", "--call", "lock.holder", '{"path": "/d"}', "--", "echo", "ran")
    assert status != OK and out == "" and "does not declare a grant" in err, err
    status, _, err = cli("lock", "--call", "counter.add", '{"path": "/count"}', "--", "true")
    assert status != OK and "does not declare a grant" in err and not exists("/count"), err
    fails(USAGE, "one JSON object", *ACQUIRE, "/path", "--", "true")
    fails(USAGE, "one JSON object", *ACQUIRE, "[]", "--", "true")
    fails(USAGE, "own arguments", *ACQUIRE, "{}", "--delay", "1s", "--", "true")


@rule
def max_hold_stops_the_command() -> None:
    status, _, err = cli(*ACQUIRE, '{"path": "/limited"}', "--max-hold", "200ms",
                         "--", "sleep", "100")
    assert status != OK and "--max-hold" in err, err


@rule
def a_built_in_source_needs_no_server() -> None:
    with open(os.path.join(HERE, "../../../recipes/lock.lua"), encoding="utf-8") as file:
        source = file.read()
    nowhere = ("--servers", "unix:" + os.path.join(HERE, "absent.sock"))
    prints(source, *nowhere, "recipe", "show", "--built-in", "lock")
    status, out, err = cli(*nowhere, "recipe", "show", "lock")
    assert (status, out) == (OK, source) and "built-in source" in err, err
    fails(NOT_FOUND, "not a built-in recipe", "recipe", "show", "--built-in", "declared")


run(cluster.log_tails)
