"""Plants random bugs one at a time, and reports which of them the tests catch."""
import argparse
import collections
import functools
import os
import random
import re
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from fnmatch import fnmatch

import mutated_build
import operators
import suite
from areas import AREAS, sources_of
from mutated_build import text_of

START_SECONDS = 0.05
WHOLE_TEST_SECONDS = 0.5  # a test this quick always runs all its rules
CATCHES = os.path.join(suite.BUILD, "catches")  # which test has caught a mutant of which file
PRINTING = threading.Lock()

# A part of a test file. `rules` is None for all its rules.
Selection = collections.namedtuple("Selection", "test rules seconds")


def describe(mutant):
    return operators.describe(mutant, text_of(mutant.source))


def shuffled_mutants(area, seed):
    mutants = [mutant for source in sources_of(area) for mutant in mutated_build.mutants_of(source)]
    random.Random(f"{seed} {area}").shuffle(mutants)
    return mutants


@functools.cache
def code_lines(source):
    """For each line that contains code, the name of its function."""
    return {line["line_number"]: line["function_name"] for line in suite.gcov([source])[source]}


def lines_of(mutant):
    """gcov attributes a statement to only some of its lines, so this returns all of them."""
    text = text_of(mutant.source)
    start = max(text.rfind(end, 0, mutant.start) for end in (";\n", "{\n", "}\n")) + 2
    end = re.compile(r";|\{\n").search(text, mutant.start).start()
    lines = range(text.count("\n", 0, start) + 1, text.count("\n", 0, end) + 2)
    return {mutant.line} if mutant.line in code_lines(mutant.source) else set(lines)


def selection_of(test, record, names):
    seconds = sum(record["rules"][name]["seconds"] for name in {"", *names})
    return Selection(test, None if len(names) == len(record["rules"]) - 1 else names, seconds)


def select_rules(test, record, functions):
    """The rules that execute one of the functions, or all rules if none is known to."""
    names = [name for name in record["rules"] if name]
    whole = selection_of(test, record, names)
    names = [name for name in names if functions & set(record["rules"][name]["functions"])]
    is_worthwhile = names and whole.seconds > WHOLE_TEST_SECONDS
    return selection_of(test, record, names) if is_worthwhile else whole


def choose_tests(mutant, records):
    """The parts of tests that execute the mutant. Those come first that are quick, execute much
    of its file, and have caught other mutants of that file."""
    lines = lines_of(mutant)
    functions = {name for line, name in code_lines(mutant.source).items() if line in lines}
    executed = {test: record["files"][mutant.source]["lines"] for test, record in records.items()
                if lines & set(record["files"].get(mutant.source, {}).get("lines", ()))}
    with open(CATCHES) as file:
        catches = collections.Counter(file.read().splitlines())
    return sorted((select_rules(test, records[test], functions) for test in executed),
                  key=lambda s: (s.seconds + START_SECONDS) / len(executed[s.test]) ** 4
                  / (1 + 3 * catches[f"{mutant.source} {s.test}"]))


def run(selection, mutant, timeout_s, rules=None):
    variables = mutated_build.variables_of(mutant) if mutant else {}
    if selection.rules:
        variables["TIDELOCK_TEST_RULES"] = ",".join(selection.rules)
    with suite.scratch_directory() as scratch:
        return suite.run(selection.test, mutated_build.DIRECTORY, timeout_s, scratch, rules=rules,
                         **variables)


def catches(selection, record, mutant):
    """A failure counts only if the test gets past that point without the mutant, and then fails
    again with it. Returns how the test failed, or None."""
    timeout_s = 6 + 4 * selection.seconds
    first = run(selection, mutant, timeout_s)
    if first.outcome == "passed":
        return None
    # A timeout must not be due to load, so the unchanged program has to be clearly faster.
    rules = None if first.outcome == "timeout" else first.rules_passed + 1
    if run(selection, None, timeout_s if rules else timeout_s / 2, rules).outcome == "passed":
        second = run(selection, mutant, timeout_s, rules)
        return None if second.outcome == "passed" else second.outcome
    # A rule may depend on an earlier one that was not selected.
    names = [name for name in record["rules"] if name]
    names = names[:names.index(selection.rules[-1]) + 1] if selection.rules else []
    if len(names) > len(selection.rules or ()):
        return catches(selection_of(selection.test, record, names), record, mutant)
    return None


def find_verdict(mutant, records, budget_s):
    """Returns the verdict and its explanation."""
    selections, count = choose_tests(mutant, records), 0
    for selection in selections:
        if selection.seconds + START_SECONDS > budget_s:
            continue
        budget_s, count = budget_s - selection.seconds - START_SECONDS, count + 1
        mutated_build.link(records[selection.test]["programs"])
        if outcome := catches(selection, records[selection.test], mutant):
            with open(CATCHES, "a") as file:
                file.write(f"{mutant.source} {selection.test}\n")
            return "caught", f"{os.path.basename(selection.test)} {outcome}"
    return "survived", f"{count} of {len(selections)} tests run" if selections else "not executed"


def try_mutant(mutant, records, budget_s):
    verdict, explanation = find_verdict(mutant, records, budget_s)
    with PRINTING:
        print(f"{verdict:8} {describe(mutant)} ({explanation})", flush=True)
    return verdict


def report(verdicts):
    total = sum(verdicts.values(), collections.Counter())
    for name, counts in (*verdicts.items(), ("total", total)):
        print(f"{name:10} {counts['caught']:4} of {counts.total():4} caught  "
              f"{counts['caught'] / max(counts.total(), 1):6.1%}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    parser.add_argument("--count", type=int, default=34, help="mutants per area (default: 34)")
    parser.add_argument("--area", choices=AREAS, action="append", help="default: all areas")
    parser.add_argument("--budget", type=float, default=20, metavar="SECONDS",
                        help="per mutant, as a sum of recorded test times (default: 20)")
    parser.add_argument("--only", nargs="+", metavar="FILE[:LINE[:COLUMN]]",
                        help="run the mutants at these positions instead of a sample")
    parser.add_argument("--tests", default="*", metavar="PATTERN",
                        help="use only the tests whose paths match, such as 'tests/unit/*'")
    parser.add_argument("--jobs", type=int, default=3, help="mutants at a time (default: 3)")
    options = parser.parse_args()
    suite.lock()
    records = {test: record for test, record in suite.load_records().items()
               if fnmatch(test, options.tests)}
    if not records:
        sys.exit("no coverage is recorded: run tests/mutation/coverage.py first")
    open(CATCHES, "a").close()
    mutated_build.create({source for area in AREAS for source in sources_of(area)})
    mutants = {area: shuffled_mutants(area, options.seed) for area in options.area or AREAS}
    if options.only:
        prefixes = tuple(position + end for position in options.only for end in ": ")
        mutants = {area: [mutant for mutant in all_mutants if describe(mutant).startswith(prefixes)]
                   for area, all_mutants in mutants.items()}
    print(f"seed {options.seed}, {sum(map(len, mutants.values()))} possible mutants", flush=True)
    verdicts = {}
    with ThreadPoolExecutor(options.jobs) as pool:
        for area, sample in mutants.items():
            verdicts[area] = pool.map(lambda mutant: try_mutant(mutant, records, options.budget),
                                      sample if options.only else sample[:options.count])
    report({area: collections.Counter(results) for area, results in verdicts.items()})


if __name__ == "__main__":
    main()
