"""recipe_reports.py -- how the command line prints recipe logs, waiting calls and profiles.

Method: scripted servers (tests/lib/scripted_cluster.py) return fixed reports, so that the whole
output can be compared. cli_recipes.py runs the same commands against real servers.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../lib"))
from command import FAILED, NOT_PERMITTED, OK, USAGE, answers, cli, fails, prints  # noqa: E402
from scripted_cluster import ScriptedCluster  # noqa: E402
from tidelock import begin, rule, run, same  # noqa: E402

begin(60)
cluster = ScriptedCluster(2)
os.environ["TIDELOCK_SERVERS"] = cluster.addresses
AT = "1970-01-01T00:00:0%dZ"


def logged(function, seconds, *said, **more):
    return {"function": function, "time_ms": seconds * 1000, "said": list(said), **more}


@rule
def the_log_merges_all_servers_by_time_and_filters_by_whole_names():
    runs = [logged("r.f", 1, "a", "b"), logged("r.g", 2, "c"), logged("r.g", 2, "d"),
            logged("rr.f", 3, "e")]
    cluster[1].results["recipe.log"] = {"runs": [runs[3], runs[1]]}
    cluster[2].results["recipe.log"] = {"runs": [runs[2], runs[0]]}
    same(answers("recipe", "log"), {"runs": runs})
    for name, expected in (("r", runs[:3]), ("r.f", runs[:1]), ("r.", []), ("x", [])):
        same(answers("recipe", "log", name), {"runs": expected}, name)
    prints(f"{AT % 1} r.f: a\n{AT % 1} r.f: b\n{AT % 2} r.g: c\n{AT % 2} r.g: d\n",
           "recipe", "log", "r")
    many = [logged("r.f", 1, str(number)) for number in range(200)]
    cluster.respond("recipe.log", {"runs": many})
    same(answers("recipe", "log"), {"runs": many * 2})


@rule
def a_logged_failure_shows_its_stack_and_its_arguments_or_path():
    cluster[2].results["recipe.log"] = {}
    for more, text in (({"stack": "r:3", "args": {"n": 1}}, '\n    at r:3\n    with {"n":1}'),
                       ({"stack": "", "path": "/p"}, "\n    for /p"), ({"args": None}, ""),
                       ({}, "")):
        cluster[1].results["recipe.log"] = {
            "runs": [logged("r.f", 1, error="script_failed", message="why", **more)]}
        prints(f"{AT % 1} r.f failed: why{text}\n", "recipe", "log")


@rule
def a_call_prints_the_log_of_its_own_session_only():
    cluster[2].results["recipe.log"] = {}
    cluster[1].results["recipe.log"] = {
        "runs": [logged("other.f", 1, "mine", session=7), logged("r.f", 1, "theirs", session=8)]}
    cluster.respond("call", {"zxid": 1, "value": 5})
    same(cli("call", "r.f", "--log"), (OK, "5\n", f"{AT % 1} other.f: mine\n"))
    cluster.errors["call"] = ["not_permitted"]
    status, out, err = cli("-o", "json", "call", "r.f", "--log")
    same((status, out, err.splitlines()[0]), (NOT_PERMITTED, "", f"{AT % 1} other.f: mine"))


@rule
def waiting_calls_are_listed_from_the_oldest_with_their_version_and_paths():
    calls = [{"function": "r.f", "since_ms": 1000, "paths": ["/a", "/b"]},
             {"function": "r.g", "since_ms": 2000, "version": 9, "replaced": True, "paths": ["/c"]},
             {"function": "s.f", "since_ms": 3000, "version": 8}]
    cluster[1].results["recipe.waiting"] = {"calls": calls[::-1]}
    same(answers("recipe", "waiting", "r"), {"calls": calls[:2]})
    prints(f"{'r.f':28} since {AT % 1} for /a /b\n"
           f"{'r.g':28} since {AT % 2} on version 9 (replaced) for /c\n"
           f"{'s.f':28} since {AT % 3} on version 8 for\n", "recipe", "waiting")


def explains(**explained):
    cluster[1].results["query"] = {"explained": explained}


@rule
def explain_prints_the_outcome_the_steps_and_the_changes():
    explained = {"value": [1], "fuel": 30,
                 "steps": [["r:1", "get", "/a", 10], ["r:2", "now", "", 20]],
                 "writes": [["set", "/a", 3], ["create", "/b", 0]], "wakes": ["r.g", "r.h"]}
    explains(**explained)
    same(answers("call", "r.f", "--explain"), explained)
    same(cluster.received("query")[-1][1][-1], {"explain": True}, "the options")
    lines = cli("call", "r.f", "--explain")[1].splitlines()
    same([" ".join(line.split()) for line in lines[:-1]],
         ["would return [1]", "r:1 10 get /a", "r:2 20 now", "writes set /a (3 bytes)",
          "writes create /b (0 bytes)", "wakes r.g", "wakes r.h"])
    assert lines[-1].startswith("uses 30 fuel units "), lines
    for explained, outcome in (
            ({"error": "refused", "message": "why"}, "would fail: why"),
            ({"waits": True, "waits_for": ["/a", "/b"]}, "would wait for /a /b"),
            ({"waits": True, "waits_for": ["/a"], "within_ms": 1},
             "would wait for /a, for up to 1 ms")):
        explains(**explained)
        same(cli("call", "r.f", "--explain")[1].splitlines()[0], outcome)


@rule
def a_profile_lists_lines_by_fuel_with_their_source_text():
    sources = {"/tidelock/recipes/r": b"first\n   second\n" + b"\n" * 9 + b"twelfth",
               "/tidelock/recipes/q": b"other"}
    cluster.respond("get", lambda path, *_: {"data": sources.get(path)})
    explains(fuel=99, lines=[["r:12", 1, 5, 100], ["r:1", 2, 5, 200], ["q:1", 3, 5, 300],
                             ["r:2", 4, 50, 1500], ["nowhere", 1, 1, 1], ["lock:1", 1, 1, 0]])
    profile = answers("recipe", "profile", "r.f", '{"n":1}')
    same(cluster.received("query")[-1][1], ["r.f", {"n": 1}, {"explain": True}], "the request")
    assert profile["lines"].pop()["text"].startswith("--"), "the text of a built-in recipe"
    keys = ("recipe", "line", "times", "fuel", "ns", "text")
    same(profile, {"fuel": 99, "lines": [dict(zip(keys, values)) for values in (
        ("r", 2, 4, 50, 1500, "second"), ("q", 1, 3, 5, 300, "other"),
        ("r", 1, 2, 5, 200, "first"), ("r", 12, 1, 5, 100, "twelfth"))]})
    status, out, err = cli("recipe", "profile", "r.f")
    lines = [" ".join(line.split()) for line in out.splitlines()]
    same((status, err, lines[:2], len(lines)),
         (OK, "", ["fuel us times", "50 1.5 4 r:2 second"], 7))
    assert lines[-1].startswith("99 fuel units used"), lines


@rule
def a_profile_reports_what_it_omits():
    for count, times, notes in ((20, 1, []), (21, 1, ["1 more source lines"]),
                                (1, 10**9, ["the profile is incomplete: it covers only the"])):
        explains(lines=[["r:%d" % (line + 1), times, 1, 1] for line in range(count)])
        lines = cli("recipe", "profile", "r.f")[1].splitlines()[1 + min(count, 20):-1]
        same([line[:len(note)] for line, note in zip(lines, notes)] + lines[len(notes):], notes)


@rule
def a_profile_reports_why_it_is_incomplete_or_missing():
    explains(lines=[["r:1", 1, 1, 1]], message="why")
    status, _, err = cli("recipe", "profile", "r.f")
    same((status, "the call would fail: why" in err), (OK, True), err)
    explains(lines=[], message="why")
    fails(FAILED, "why", "recipe", "profile", "r.f")
    explains(fuel=1)
    fails(FAILED, "older version", "recipe", "profile", "r.f")
    for words in (("recipe", "profile", "r.f"), ("call", "--explain", "r.f")):
        cluster.errors["query"] = ["not_permitted"]
        fails(NOT_PERMITTED, "scripted", *words)
        same(cli(*words, "{broken")[0], USAGE, "the exit status for invalid arguments")


@rule
def a_logged_failure_names_a_missing_function_and_hides_a_timers_path():
    cluster[2].results["recipe.log"] = {"runs": 5}
    for more, text in (({"args": None, "error": "no_function"}, "no such function: f"),
                       ({"error": "no_function", "path": "a timer"}, "f")):
        cluster[1].results["recipe.log"] = {"runs": [logged("r.f", 1, message="f", **more)]}
        prints(f"{AT % 1} r.f failed: {text}\n", "recipe", "log")


@rule
def reports_with_missing_or_malformed_lists_are_printed_as_empty():
    for bad in ({}, {"said": 5, "paths": 5, "calls": 5, "steps": 5, "writes": 5}):
        cluster.respond("recipe.log", {"runs": [{"function": "r.f", **bad}]})
        prints("", "recipe", "log")
        cluster[1].results["recipe.waiting"] = {"calls": [{"function": "r.f", **bad}]}
        cluster[2].results["recipe.waiting"] = bad
        prints(f"{'r.f':28} since {AT % 0} for\n", "recipe", "waiting")
        explains(value=1, **bad)
        same(len(cli("call", "r.f", "--explain")[1].splitlines()), 2)
    cluster[1].results["query"] = {}
    prints("", "call", "r.f", "--explain")


@rule
def a_profile_orders_equal_lines_by_number_and_reads_each_source_once():
    cluster.respond("get", {"data": b"a\n  \n  "})
    explains(lines=[["r:%d" % line, 1, 1, 1] for line in (9, 1, 3, 2)])
    cluster.requests.clear()
    same([(line["line"], line["text"]) for line in answers("recipe", "profile", "r.f")["lines"]],
         [(1, "a"), (2, ""), (3, ""), (9, "")])
    same([params[0] for _, params in cluster.received("get")], ["/tidelock/recipes/r"])
    explains(lines=[], message="why", error="not_permitted")
    fails(NOT_PERMITTED, "why", "recipe", "profile", "r.f")


@rule
def a_profile_keeps_2000_lines_and_the_text_of_32_sources():
    cluster.respond("get", {"data": b"text"})
    explains(lines=[["r%d:1" % min(i, 40), 1, 3000 - i, 1] for i in range(2001)] + [[""], 5])
    same([line["text"] for line in answers("recipe", "profile", "r.f")["lines"]],
         ["text"] * 32 + [""] * 1968)


run()
