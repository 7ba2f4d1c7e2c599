"""Plants random bugs one at a time, and reports which of them the tests catch."""
import argparse
import collections
import functools
import os
import random
import re
import shlex
import shutil
import subprocess
import sys

import operators
import suite
from areas import AREAS, sources_of

MUTATED = os.path.join(suite.BUILD, "mutated")  # a build directory that shares unchanged files
LINK_SECONDS = 0.3


@functools.cache
def text_of(source):
    with open(os.path.join(suite.ROOT, source)) as file:
        return file.read()


def describe(mutant):
    return operators.describe(mutant, text_of(mutant.source))


def shuffled_mutants(area, seed):
    mutants = [mutant for source in sources_of(area)
               for mutant in operators.mutants_of(source, text_of(source))]
    random.Random(f"{seed} {area}").shuffle(mutants)
    return mutants


@functools.cache
def code_lines(source):
    return {line["line_number"] for line in suite.gcov([source])[source]}


def lines_of(mutant):
    """gcov attributes a statement to only some of its lines, so this returns all of them."""
    text = text_of(mutant.source)
    start = max(text.rfind(end, 0, mutant.start) for end in (";\n", "{\n", "}\n")) + 2
    end = re.compile(r";|\{\n").search(text, mutant.start).start()
    lines = range(text.count("\n", 0, start) + 1, text.count("\n", 0, end) + 2)
    return {mutant.line} if mutant.line in code_lines(mutant.source) else set(lines)


def choose_tests(mutant, records):
    """The tests that execute the mutant. Quick tests that execute much of its file come first."""
    lines = lines_of(mutant)
    executed = {test: record["files"][mutant.source]["lines"] for test, record in records.items()
                if lines & set(record["files"].get(mutant.source, {}).get("lines", ()))}
    return sorted(executed, key=lambda test: (records[test]["seconds"] + LINK_SECONDS)
                  / len(executed[test]) ** 4)


@functools.cache
def link_command(program):
    command = suite.output_of("ninja", "-t", "commands", "-s", program, cwd=suite.BUILD)
    return shlex.split(command.split("&&")[1])


def reset_mutated_build():
    """Programs are hard links, because `tidelock dev` looks for the server next to itself."""
    shutil.rmtree(MUTATED, ignore_errors=True)
    os.mkdir(MUTATED)
    for name in set(os.listdir(suite.BUILD)) - {"mutated"}:
        original, copy = os.path.join(suite.BUILD, name), os.path.join(MUTATED, name)
        if name in ("bin", "tests"):
            shutil.copytree(original, copy, copy_function=os.link,
                            ignore=shutil.ignore_patterns("CMakeFiles"))
        else:
            os.symlink(original, copy)


def compile_mutant(mutant):
    """Returns the name of the library that contains the mutant, or None if it does not compile."""
    reset_mutated_build()
    words, original = suite.compile_commands()[mutant.source]
    source = os.path.join(MUTATED, "mutant.c")
    with open(source, "w") as file:
        file.write(operators.apply(mutant, text_of(mutant.source)))
    mutated = os.path.join(MUTATED, "mutant.o")
    if subprocess.run([*words[:words.index("-o")], "-O0", "-w", "-o", mutated, "-c", source],
                      cwd=suite.BUILD, capture_output=True).returncode != 0:
        return None
    target = original.split("/")[1]  # CMakeFiles/tl_NAME.dir/...
    library = f"lib{target.removesuffix('.dir')}.a"
    objects = [mutated if other == original else os.path.join(suite.BUILD, other)
               for _, other in suite.compile_commands().values() if f"/{target}/" in other]
    os.unlink(os.path.join(MUTATED, library))
    suite.output_of("ar", "qcT", os.path.join(MUTATED, library), *objects)
    return library


def link(program, library):
    words, output = link_command(program), os.path.join(MUTATED, program)
    if library in words and os.path.samefile(output, os.path.join(suite.BUILD, program)):
        os.unlink(output)
        suite.output_of(*(os.path.join(MUTATED, word) if word in (library, program) else word
                          for word in words), cwd=suite.BUILD)


def catches(test, record):
    """A failure counts only if the test then gets past that point without the mutant."""
    timeout_s = 5 + 3 * record["seconds"]
    with suite.scratch_directory() as scratch:
        mutated = suite.run(test, MUTATED, timeout_s, scratch)
    if mutated.outcome == "passed":
        return None
    # A timeout must not be due to load, so the unchanged program has to be clearly faster.
    timeout_s /= 2 if mutated.outcome == "timeout" else 1
    rules = None if mutated.outcome == "timeout" else mutated.rules_passed + 1
    with suite.scratch_directory() as scratch:
        unchanged = suite.run(test, suite.BUILD, timeout_s, scratch, rules=rules)
    return mutated.outcome if unchanged.outcome == "passed" else None


def try_mutant(mutant, records, budget_s):
    """Returns the verdict and its explanation, or None if the mutant does not compile."""
    library = compile_mutant(mutant)
    if library is None:
        return None
    tests = choose_tests(mutant, records)
    if not tests:
        return "survived", "not executed"
    run = 0
    for test in tests:
        seconds = records[test]["seconds"] + LINK_SECONDS
        if seconds > budget_s:
            continue
        budget_s, run = budget_s - seconds, run + 1
        for program in records[test]["programs"]:
            link(program, library)
        outcome = catches(test, records[test])
        if outcome is not None:
            return "caught", f"{os.path.basename(test)} {outcome}"
    return "survived", f"{run} of {len(tests)} tests run"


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
    parser.add_argument("--only", nargs="+", metavar="FILE:LINE[:COLUMN]",
                        help="run the mutants at these positions instead of a sample")
    options = parser.parse_args()
    suite.lock()
    records = suite.load_records()
    if not records:
        sys.exit("no coverage is recorded: run tests/mutation/coverage.py first")
    queues = {area: shuffled_mutants(area, options.seed) for area in options.area or AREAS}
    if options.only:
        prefixes = tuple(position + end for position in options.only for end in ": ")
        queues = {area: [mutant for mutant in mutants if describe(mutant).startswith(prefixes)]
                  for area, mutants in queues.items()}
    print(f"seed {options.seed}, {sum(map(len, queues.values()))} possible mutants", flush=True)
    verdicts = {area: collections.Counter() for area in queues}
    while pending := [area for area in queues if queues[area]
                      and (options.only or verdicts[area].total() < options.count)]:
        for area in pending:
            mutant = queues[area].pop()
            if result := try_mutant(mutant, records, options.budget):
                verdicts[area][result[0]] += 1
                print(f"{result[0]:8} {describe(mutant)} ({result[1]})", flush=True)
    report(verdicts)


if __name__ == "__main__":
    main()
