"""config_exec.py -- `config watch --exec` ends up with the newest value, and commands that wait
also wait for a server."""
import os
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import cli  # noqa: E402
from tidelock import (TIDELOCK, Cluster, adopt, begin, make_folder, rule, run, same,  # noqa: E402
                      wait_for)

begin(180)
cluster = Cluster(1)
os.environ.update(TIDELOCK_SERVERS=cluster.servers)
os.chdir(make_folder())


def start(*words):
    process = subprocess.Popen([TIDELOCK, *words], stdout=subprocess.DEVNULL,
                               stderr=subprocess.DEVNULL)
    adopt(process.pid)
    return process


def watch(path, script, *flags):
    """The command first appends its value to the file that runs() reads."""
    record = 'value=$(cat); echo "$value" >>.%s; ' % path
    return start("config", "watch", path, "--exec", record + script, *flags)


def runs(path):
    with open("." + path, "a+", encoding="utf-8") as file:
        file.seek(0)
        return file.read().split()


def put(path, *values):
    for value in values:
        same(cli("config", "put", path, value)[0], 0, "the status of config put")


def stop(process):
    process.terminate()
    process.wait(30)


@rule
def a_daemon_of_the_command_delays_no_version():
    put("/daemon", "1")
    watcher = watch("/daemon", "sleep 100 & echo $! >>pids")
    wait_for(lambda: runs("/daemon"), "the command runs")
    put("/daemon", "2", "3")
    wait_for(lambda: len(runs("/pids")) == 3, "every version is applied")
    for pid in runs("/pids"):
        adopt(int(pid))
    stop(watcher)
    same(runs("/daemon"), ["1", "2", "3"])


@rule
def a_failed_command_is_repeated():
    put("/fails", "1")
    watcher = watch("/fails", '[ "$(wc -l <fails)" = 2 ]')
    wait_for(lambda: runs("/fails") == ["1", "1"], "the command is repeated")
    stop(watcher)


@rule
def a_hung_command_is_stopped_for_the_newest_version():
    put("/hangs", "hang", "2", "3")
    watcher = watch("/hangs", '[ "$value" != hang ] || sleep 100', "--stop-timeout", "2s",
                    "--version", "0")
    wait_for(lambda: runs("/hangs") == ["hang", "3"], "the newest version is applied")
    put("/hangs", "hang")
    wait_for(lambda: len(runs("/hangs")) == 3, "the command hangs again")
    put("/hangs", "5")
    wait_for(lambda: runs("/hangs") == ["hang", "3", "hang", "5"], "the new version is applied")
    stop(watcher)


@rule
def commands_that_wait_also_wait_for_a_server():
    put("/boot", "1")
    cluster.kill(1)
    patient = ("--timeout", "60s")
    watcher = watch("/boot", "", *patient)
    jobs = [start("lock", "/l", "--wait", "60s", "--", "true"),
            start("elect", "/e", *patient, "--", "true")]
    same(cli("lock", "/l", "--wait", "1s", "--", "true")[0], 3, "the status after the time limit")
    cluster.bring_back(1)
    same([job.wait(60) for job in jobs], [0, 0], "the exit statuses")
    wait_for(lambda: runs("/boot") == ["1"], "the value is applied", 30)
    stop(watcher)


run(cluster.log_tails)
