#!/usr/bin/env python3
"""recipes.py -- plants one bug at a time in a built-in recipe, and reports whether the explorer
finds it.

    TIDELOCK_BUILD=build python3 tests/mutation/recipes.py [--generated] [RECIPE...]

It runs each recipe's own explorations with the limits that CI uses. With --generated, it uses
generated steps and the built-in checks alone. It exits with 1 if a bug no
longer applies.

One of the changes cannot be observed with the explorations' steps, and is expected not to be
found: calls that all watch the leases still run in their order, only more often.
"""
import argparse
import os
import re
import subprocess
import sys
import tempfile

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.environ.get("TIDELOCK_BUILD", os.path.join(ROOT, "build"))
TIDELOCK = os.path.join(BUILD, "bin", "tidelock")

# The recipe, the bug, and the text to replace.
BUGS = [
    ("lock", "a new call overtakes the queue",
     'if is_free and not tx:delay(holder) then',
     "if not tx:exists(holder) and not tx:delay(holder) then"),
    ("lock", "release ignores the token", "stat.czxid == token and", ""),
    ("lock", "a re-entrant call misses its session's grant",
     'tx:wait(blocker, tx:owned(args.path .. "/queue") or holder)',
     "tx:wait(blocker)"),
    ("rwlock", "a writer ignores readers", ' path .. "/readers/", options)', " options)"),
    ("rwlock", "a cancelled upgrade keeps its mark",
     "== tx.session then tx:delete(mark) end",
     "== tx.session then end"),
    ("rwlock", "two readers may upgrade", "tx:exists(mark) and tx:get(mark) ~= tx.id", "false"),
    ("semaphore", "waiters miss a resize",
     "tx:wait(path, table.unpack(directories))",
     "tx:wait(table.unpack(directories))"),
    ("semaphore", "later waiters miss a resize", "tx:wait(ahead, path)", "tx:wait(ahead)"),
    ("semaphore", "the weight is ignored", "<= limit - weight - sum", "< limit - sum"),
    ("election", "the heir is not woken", "tx:wait(blocker, place)", "tx:wait(blocker)"),
    ("election", "a former leader can resign",
     "current ~= nil and current.token == args.token",
     "current ~= nil"),
    ("barrier", "leavers miss a member's expiry",
     "tx:wait(path, tx:previous(leaver) or tx:first(members))",
     "tx:wait(path)"),
    ("barrier", "a cancelled member still counts",
     "== tx.session then tx:delete(mine) end",
     "== tx.session then end"),
    ("latch", "waiters miss the deletion", ", { deleted = args.path })", ")"),
    ("counter", "waiters watch the wrong node",
     "number = args.path,",
     'number = args.path .. "/value",'),
    ("counter", "waiters sleep through their number",
     "at_least = args.at_least }",
     "at_least = args.at_least + 1 }"),
    ("id", "a lease outlives its session",
     "tx:grant(lease_of(args.path, number), nil, NO_DELAY)",
     "{ path = tx:create(lease_of(args.path, number), nil, { parents = true }), token = tx.zxid }"),
    ("id", "later waiters watch only the leases",
     'tx:wait(ahead or args.path .. "/leases")',
     'tx:wait(args.path .. "/leases")'),
    ("limiter", "no timer for the refill",
     "tx:wait(args.path, { within = time_for(missing, args.rate, per) })",
     "tx:wait(args.path)"),
    ("queue", "waiters miss an abandoned claim",
     'path .. "/items", path .. "/claims", path',
     'path .. "/items", path'),
    ("queue", "a former worker can finish an item",
     "stat and stat.czxid == args.token and",
     "stat and"),
    ("registry", "followers miss an expired member",
     'tx:wait(args.path .. "/members", directory)',
     "tx:wait(directory)"),
    ("config", "a watcher skips to the newest version",
     "skipped and newest or after + 1, newest)",
     "newest, newest)"),
    ("rollout", "members miss a change of the rollout",
     "number = staged(args.path),",
     'number = args.path .. "/other",'),
    ("rollout", "members miss their removal", 'found.new and "below" or "at_least"', '"at_least"'),
]


def explore(recipe: str, source: str, arguments: argparse.Namespace) -> str:
    with tempfile.TemporaryDirectory() as directory:
        path = os.path.join(directory, recipe + ".lua")
        with open(path, "w", encoding="utf-8") as file:
            file.write(source)
        more = [] if arguments.generated else [f"{ROOT}/recipes/{recipe}_test.lua"]
        done = subprocess.run([TIDELOCK, "recipe", "explore", path, *more],
                              capture_output=True, text=True, check=False)
    if done.returncode not in (0, 1):
        sys.exit(done.stderr)
    return "; ".join(re.findall(r"^FAILED .*: (.* after \d+ steps?)", done.stdout, re.MULTILINE))


def main() -> None:
    parser = argparse.ArgumentParser(description="Plant bugs in the built-in recipes.")
    parser.add_argument("--generated", action="store_true")
    parser.add_argument("recipes", nargs="*")
    arguments = parser.parse_args()
    bugs = [bug for bug in BUGS if not arguments.recipes or bug[0] in arguments.recipes]
    found = 0
    for recipe, bug, old, new in bugs:
        with open(f"{ROOT}/recipes/{recipe}.lua", encoding="utf-8") as file:
            source = file.read()
        if source.count(old) != 1:
            sys.exit(f"{recipe}: '{old}' must occur once; update the bug '{bug}'")
        failures = explore(recipe, source.replace(old, new), arguments)
        found += bool(failures)
        print(f"{recipe}: {bug}: {failures or 'NOT FOUND'}", flush=True)
    print(f"found {found} of {len(bugs)}")


if __name__ == "__main__":
    main()
