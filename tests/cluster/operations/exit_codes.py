"""exit_codes.py -- the exit status of `tidelockd` shows whether a restart can help, and the systemd
unit follows it: 75 means "retry later", and 1 and 2 mean "an operator must act".

Method: real servers with one problem each. The test then fixes the problem, and the same command
line must work.
"""
import os
import re
import socket
import sys
from typing import List, Tuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from tidelock import Server, begin, free_port, make_folder, rule, run, same, wait_for  # noqa: E402

NEVER, NOT_NOW = (1, 2), (75,)

begin(40)
folder = make_folder()
at = "127.0.0.1:%d" % free_port()


def flags(data: str, *more: str) -> List[str]:
    return ["--id", "1", "--data", data, "--client", at, *more]


def ends(statuses: Tuple[int, ...], word: str, *words: str) -> None:
    """Checks that the server exits with one of these statuses, and logs the reason."""
    server = Server(*words)
    wait_for(lambda: server.process.poll() is not None, "it ends: " + " ".join(words))
    text = server.text()
    assert server.end() in statuses, text
    assert word in text, text


def serves(*words: str) -> None:
    server = Server(*words)
    server.wait_serving(at)
    same(server.end(), 0, "status when told to stop")


@rule
def a_unix_socket_waits_for_its_folder_and_for_the_one_who_listens() -> None:
    place = os.path.join(folder, "run")
    path = os.path.join(place, "client.sock")
    words = flags(os.path.join(folder, "u"))
    words[words.index(at)] = at + ",unix:" + path
    ends(NOT_NOW, "the directory does not exist", *words)
    os.mkdir(place)
    with socket.socket(socket.AF_UNIX) as other:
        other.bind(path)
        other.listen()
        ends(NOT_NOW, "another process is listening", *words)
    serves(*words)
    with open(path, "w"):
        pass
    ends(NEVER, "not a socket", *words)


@rule
def a_port_waits_for_the_one_who_has_it() -> None:
    words = flags(os.path.join(folder, "p"))
    with socket.socket() as other:
        other.bind(("127.0.0.1", int(at.split(":")[1])))
        other.listen()
        ends(NOT_NOW, "in use", *words)
    serves(*words)


@rule
def a_data_folder_waits_for_its_disk() -> None:
    disk = os.path.join(folder, "disk")
    words = flags(os.path.join(disk, "data"))
    ends(NOT_NOW, disk, *words)
    os.mkdir(disk)
    serves(*words)


@rule
def a_configuration_that_cannot_be_read_now_is_no_mistake_in_it() -> None:
    ends(NOT_NOW, "/proc/self/mem", "--config", "/proc/self/mem")  # reading fails with EIO
    ends(NEVER, "/none/such", "--config", "/none/such")


@rule
def the_unit_goes_on_for_ever_with_not_now_and_stops_at_never() -> None:
    unit = os.path.join(os.path.dirname(os.path.abspath(__file__)),
                        "../../../cli/tidelockd/tidelockd.service.in")
    with open(unit) as file:
        lines = dict(line.rstrip().split("=", 1) for line in file if re.match(r"\w+=", line))
    same(lines["Restart"], "on-failure", "Restart")
    same({int(n) for n in lines["RestartPreventExitStatus"].split()}, set(NEVER), "left alone")
    same(lines["StartLimitIntervalSec"], "0", "a limit of starts")


run()
