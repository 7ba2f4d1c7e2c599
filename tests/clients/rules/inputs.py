"""The table of certificates, host names, access files and values in input_table.py."""
from typing import List

from commands import START_S, Driver, Failed, Skipped
from context import Context, rule
from input_table import BINARY_VALUES, DATA, VALUES, Case, shows_key, table
from servers import SmallDisk
from tidelock import same


def outcome(driver: Driver, case: Case, timeout_ms: int) -> Failed:
    try:
        driver.do("connect", {"access": case.access, "session_ms": 60000, "timeout_ms": timeout_ms})
    except Failed as e:
        return e
    driver.do("close")
    return Failed("", "")


def check(driver: Driver, cases: List[Case]) -> None:
    wrong = []
    for case in cases:
        if case.error == "wrong_cluster" and driver.name in ("c", "lua"):  # they try other servers
            case = case._replace(error="unreachable", word="belongs to cluster")
        # C and Lua keep trying until their timeout, which may be too short for one handshake.
        word = case.word or "certificate" * (case.error == "unreachable")
        for timeout_ms in (300, 10000) if case.error else (15000,):
            got = outcome(driver, case, timeout_ms)
            is_right = got.name == case.error and word in got.text.lower() + got.text
            if is_right or not got.name:
                break
        if not is_right or shows_key(case, got.text):
            wrong.append("%s should give '%s %s', but gave '%s %s'" % (
                case.what, case.error or "success", word, got.name or "success", got.text))
    assert not wrong, "; ".join(wrong)


@rule
def certificates_give_the_results_of_the_table(s: Context) -> None:
    """Ignore a host name's trailing dot. A wildcard matches within the first label. Compare a
    cluster's name with the raw bytes of the certificate's URI. Try every address of a name."""
    obstacle = SmallDisk.obstacle()
    if obstacle:
        raise Skipped(obstacle)
    driver = Driver(table().with_hosts(s.driver.command), s.driver.name)
    s.callback(driver.kill)
    driver.result(driver.begin("tasks"), START_S, "the driver's first command")
    check(driver, table().certificates)
    same(driver.new_stderr(), "", "the driver's stderr")


@rule
def access_files_give_the_results_of_the_table(s: Context) -> None:
    """Access files have the syntax of the configuration. Remove comment lines before you look for
    PEM blocks. Name the format of a file that you reject, and never quote a key."""
    check(s.driver, table().access_files)


@rule
def values_arrive_unchanged(s: Context) -> None:
    """Integers keep all 64 bits, floats stay floats, and bytes are not decoded as text, not even
    in the keys of a map."""
    s.write("node", b"")
    s.connect()
    for data in DATA:
        s.driver.do("set", s.at("node"), data, None, None)
        same([s.read("node")["data"], s.driver.do("get", s.at("node"))[0]], [data] * 2, "the data")
    for value in VALUES + BINARY_VALUES:
        returned = s.driver.do("call", "echo.back", {"value": value})["value"]
        sent = s.requests("call")[-1].args[1]["value"]
        for what, got in (("argument", sent), ("result", returned)):
            same((type(got), got), (type(value), value), "the " + what)
