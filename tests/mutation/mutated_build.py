"""A copy of the coverage build that contains all mutants. The variable MUTANT activates one.

Each function gets one copy of its body per mutant, and a `switch` that selects the copy. Trying
a mutant therefore needs neither the compiler nor the linker. Shared libraries stay unchanged.
"""
import functools
import os
import re
import shlex
import shutil
import subprocess
import threading

import operators
import suite

DIRECTORY = os.path.join(suite.BUILD, "mutated")
LINKING = threading.Lock()
SELECTOR = """
#include <stdio.h>
#include <stdlib.h>
__attribute__((constructor)) static void select_mutant(void)
{
    const char *name = getenv("MUTANT");
    if (name != NULL) sscanf(name, "%s %%d", &active_mutant);
}
"""


@functools.cache
def text_of(source):
    with open(os.path.join(suite.ROOT, source)) as file:
        return file.read()


@functools.cache
def numbered_mutants(source):
    return {mutant: number
            for number, mutant in enumerate(operators.mutants_of(source, text_of(source)), 1)}


def variables_of(mutant):
    return {"MUTANT": f"{mutant.source} {numbered_mutants(mutant.source)[mutant]}"}


def with_all_mutants(source, rejected):
    text = text_of(source)

    def expand(body):
        labels = "".join(f"__label__ {label};" for label in re.findall(r"^(\w+):", body[0], re.M))
        copies = ""
        for mutant, number in numbered_mutants(source).items():
            if body.start() < mutant.start < body.end() and number not in rejected:
                code = operators.apply(mutant, text[:body.end()])[body.start():]
                copies += f'case {number}:\n#line 1 "mutant-{number}"\n{{{labels}{code}}} break;\n'
        original = f'default:\n#line 1 "{source}"\n{{{labels}{body[0]}}}'
        return f"{{switch (active_mutant) {{{copies}{original}}}}}"

    functions = operators.FUNCTION_BODY.sub(expand, text)
    return "static int active_mutant;\n" + functions + SELECTOR % source


def stem_of(source):
    return os.path.join(DIRECTORY, "objects",
                        f"{source.replace('/', '-')}-{suite.digest(source)[:16]}")


def compile_source(source):
    """Leaves out the mutants that do not compile, and lists their numbers in a file."""
    words, stem, rejected = suite.compile_commands()[source][0], stem_of(source), set()
    while not os.path.exists(f"{stem}.rejected"):
        with open(f"{stem}.c", "w") as file:
            file.write(with_all_mutants(source, rejected))
        done = subprocess.run([*words[:words.index("-o")], "-O0", "-g0", "-w", "-o", f"{stem}.o",
                               "-c", f"{stem}.c"], cwd=suite.BUILD, capture_output=True, text=True)
        blamed = set(map(int, re.findall(r"^mutant-(\d+):\d", done.stderr, re.M)))
        if done.returncode == 0:
            with open(f"{stem}.rejected", "w") as file:
                file.writelines(f"{number}\n" for number in rejected)
        elif blamed <= rejected:
            raise RuntimeError(f"cannot compile the mutants of {source}:\n{done.stderr}")
        rejected |= blamed


def mutants_of(source):
    """The mutants that compile."""
    with open(f"{stem_of(source)}.rejected") as file:
        rejected = set(map(int, file))
    return [mutant for mutant, number in numbered_mutants(source).items() if number not in rejected]


def is_newer(path, others):
    return os.path.exists(path) and all(os.path.getmtime(path) >= os.path.getmtime(other)
                                        for other in others)


def create(sources):
    """Builds the libraries. Each program is linked when a test first needs it."""
    os.makedirs(os.path.join(DIRECTORY, "objects"), exist_ok=True)
    libraries = {}
    for source, (_, original) in suite.compile_commands().items():
        if source in sources:
            compile_source(source)
        target = original.split("/")[1].removesuffix(".dir")  # CMakeFiles/tl_NAME.dir/...
        libraries.setdefault(f"lib{target}.a", []).append(
            f"{stem_of(source)}.o" if source in sources else os.path.join(suite.BUILD, original))
    for name in set(os.listdir(suite.BUILD)) - {"mutated"}:
        original, copy = os.path.join(suite.BUILD, name), os.path.join(DIRECTORY, name)
        if name in ("bin", "tests"):
            # `tidelock dev` looks for the server next to itself, so these are hard links.
            shutil.copytree(original, copy, ignore=shutil.ignore_patterns("CMakeFiles"),
                            copy_function=share_program, dirs_exist_ok=True)
        elif any(path.startswith(DIRECTORY) for path in libraries.get(name, ())):
            if not is_newer(copy, libraries[name]):
                suite.output_of("rm", "-f", copy)
                suite.output_of("ar", "qcT", copy, *libraries[name])
        elif not os.path.lexists(copy):
            os.symlink(original, copy)


def share_program(original, copy):
    if not is_newer(copy, [original]):
        if os.path.exists(copy):
            os.unlink(copy)
        os.link(original, copy)


@functools.cache
def link_once(program):
    original, output = os.path.join(suite.BUILD, program), os.path.join(DIRECTORY, program)
    libraries = [name for name in os.listdir(DIRECTORY) if name.endswith(".a")]
    if (not os.path.samefile(original, output)
            and is_newer(output, [os.path.join(DIRECTORY, name) for name in libraries])):
        return
    command = suite.output_of("ninja", "-t", "commands", "-s", program, cwd=suite.BUILD)
    os.unlink(output)
    suite.output_of(*(os.path.join(DIRECTORY, word) if word in (*libraries, program) else word
                      for word in shlex.split(command.split("&&")[1])), "-s", cwd=suite.BUILD)


def link(programs):
    with LINKING:
        for program in programs:
            link_once(program)
