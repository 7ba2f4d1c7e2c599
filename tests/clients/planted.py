"""planted.py -- the random test finds bugs that are planted in each library. Prints TAP.

usage: TIDELOCK_BUILD=build python3 tests/clients/planted.py [--check | LIBRARY...]

Each bug is one edit of a copy of the checkout. With --check, only verify that the edits apply.
python/mutants.py does the same for the conformance suite.
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import List, NamedTuple

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
TARGETS = {"c": "client-driver", "lua": "tidelock-lua"}
CACHES = ("go/cache", "go/path", "java/repository")  # shared with the real build
SEQUENCES = 1500


class Mutant(NamedTuple):
    library: str
    mistake: str
    rules: List[int]  # the test must report one of them
    file: str
    right: str
    wrong: str


PYTHON, JAVASCRIPT = "clients/python/tidelock/", "clients/javascript/lib/"
GO, JAVA = "clients/go/", "clients/java/src/main/java/tidelock/"
NO_ENTRY_CHECK = "a block starts without its grant", [1]
RELEASE_IGNORED = "the response to a release is ignored", [2]
SILENT_CLOSE = "close signals no loss", [3]
HASTY_CLOSE = "close does not wait for tasks", [4]
FIRST_LOCK_ONLY = "only the first of several locks is checked after a reconnection", [3]
IMPATIENT_CLOSE = "close hands a grant over after three seconds", [4]
NO_FENCE = "a block does not guard its writes", [7]
FENCE_FORGOTTEN = "a task can write once its lost block has ended", [7]
FENCE_KEPT = "a released grant still guards the tasks of its block", [7]
NULL_GUARD = "a null guard checks nothing", [7]
NO_OPT_OUT = "the opt-out is ignored", [7]
EXPIRY_HIDDEN = "a write without a guard ignores the client's lost grants", [7]
RELEASE_UNNOTICED = "an expired grant stops writes even after its release", [6]
COPY_UNLIMITED = "only the built-in lock has a deadline", [2, 3]

MUTANTS = [
    *[Mutant(library, *mistake, PYTHON + file, right, wrong)
      for library in ("python", "python --blocking") for mistake, file, right, wrong in [
        (NO_ENTRY_CHECK, "_base.py", "self.check()\n            if hold.blocks", "if hold.blocks"),
        (RELEASE_IGNORED, "_core/engine.py", "self.grants.released(write.ends, result, error)",
         "pass"),
        (HASTY_CLOSE, "_core/shutdown.py", "if self.grace and not self._running():",
         "if self.grace:"),
        (IMPATIENT_CLOSE, "_core/shutdown.py", "self.is_overdue = True",
         "self.engine.grants.blocks.clear()"),
        (NO_FENCE, "_guards.py",
         " and not _fences.get() and not _submitters.get():\n        return client._bare",
         ":\n        return OPTED_OUT"),
        (FENCE_FORGOTTEN, "_guards.py", "if is_lifted and hold.is_released() or",
         "if is_lifted or"),
        (FENCE_KEPT, "_core/grants.py", "not (self.ending or self.error or self.is_recalled)",
         "False"),
        (NULL_GUARD, "_guards.py", "nodes = [] if guard is IMPLICIT else",
         "nodes = [] if guard in (IMPLICIT, None) else"),
        (NO_OPT_OUT, "_guards.py", "if guard is UNGUARDED:",
         "if guard is UNGUARDED and enclosing(client):"),
        (EXPIRY_HIDDEN, "_core/fence.py", "if clock() >= self.next_loss:",
         "if not self.lost_nodes:\n            return None\n        if False:"),
        (RELEASE_UNNOTICED, "_core/grants.py", "check_session()\n        hold.lift_fence()",
         "check_session()"),
        (COPY_UNLIMITED, "_core/grants.py", "elif type(remaining) in",
         "elif kind.remaining and type(remaining) in"),
        (FIRST_LOCK_ONLY, "_core/grants.py", "hold.paths:\n            connection.upkeep",
         "hold.paths[:1]:\n            connection.upkeep")]],
    Mutant("javascript", *NO_ENTRY_CHECK, JAVASCRIPT + "grant.js",
           "if (this.held) return this.#core", "if (!this.loss) return this.#core"),
    Mutant("javascript", *RELEASE_IGNORED, JAVASCRIPT + "grant.js",
           "this.#core.holdings.lose(this.#holding, deletedError(this.path))", ""),
    *[Mutant("javascript", *mistake, JAVASCRIPT + file, right, wrong)
      for mistake, file, right, wrong in [
        (HASTY_CLOSE, "core.js", "await blocks.ended()", ""),
        (IMPATIENT_CLOSE, "core.js", "blocks.stopWaiting()",
         "blocks.holdings.forEach(holding => blocks.leave(holding))"),
        (NO_FENCE, "guards.js", "if (isOwn) return", "if (isOwn || !isExplicit) return"),
        (FENCE_FORGOTTEN, "guards.js", "(isLifted && grant[holding].isReleased)", "isLifted"),
        (FENCE_KEPT, "holdings.js", "!(this.ending || this.loss || this.isRecalled)", "false"),
        (NULL_GUARD, "guards.js", "!('guard' in options) || guard", "!guard || guard"),
        (NO_OPT_OUT, "guards.js", "if (options.guard === UNGUARDED)",
         "if (options.guard === UNGUARDED && enclosingGrants(core))"),
        (EXPIRY_HIDDEN, "core.js", "request.isBare && this.fence.admit(request)", "null"),
        (RELEASE_UNNOTICED, "grant.js", "this.#core.fence.grants.delete(this.#holding)", ""),
        (COPY_UNLIMITED, "grant.js", "&& !kind.isClaim) await", "&& kind.remaining) await"),
        (FIRST_LOCK_ONLY, "holdings.js", "holding.paths) {\n      link.insist",
         "holding.paths.slice(0, 1)) {\n      link.insist")]],
    Mutant("go", *NO_ENTRY_CHECK, GO + "block.go", "if !g.held() {", "if g.err != nil {"),
    Mutant("go", *RELEASE_IGNORED, GO + "grant.go", "g.release.then = g.released",
           "g.release.then = nil"),
    Mutant("go", *HASTY_CLOSE, GO + "close.go", "for len(c.blocks) > 0 && c.changed",
           "for false && c.changed"),
    Mutant("go", "a block does not guard its writes", [7], GO + "scope.go",
           "c.options(with), scopesOf(ctx)",
           "c.options(append(unguarded, with...)), scopesOf(ctx)"),
    Mutant("go", "a loss does not cancel the task", [3], GO + "grant.go", "b.cancel()", "_ = b"),
    Mutant("java", *RELEASE_IGNORED, JAVA + "Holds.java", "sent.showsLoss(value)", "false"),
    Mutant("java", *HASTY_CLOSE, JAVA + "Shutdown.java", "!workEnded.isDone() && keepsSession()",
           "finished.isDone()"),
    Mutant("java", "a block does not guard its writes", [7], JAVA + "View.java",
           "if (isUnguarded || options.containsKey(OPT_OUT)) {", "if (true) {"),
    Mutant("java", *SILENT_CLOSE, JAVA + "Shutdown.java", "endAll(Engine.closed())",
           "endAll(null)"),
    Mutant("java", *FIRST_LOCK_ONLY, JAVA + "Holds.java",
           "link -> hold.paths.forEach(path -> watchNode(link, hold, path))",
           "link -> watchNode(link, hold, hold.path)"),
    Mutant("c", *RELEASE_IGNORED, "core/client/release.c",
           "if (is_false(value) || is_false(", "if (is_false(value) && is_false("),
    Mutant("c", *IMPATIENT_CLOSE, "core/client/closing.c",
           "if (closes_session && has_task(c)) linger(c);", "if (false) linger(c);"),
    Mutant("c", *SILENT_CLOSE, "core/client/closing.c", "objects_closing(c);", "(void) c;"),
    Mutant("c", "a grant that arrives late is kept", [5, 8, 10], "core/client/acquire.c",
           "else if (!is_shared && ", "else if (false && "),
    Mutant("c", *EXPIRY_HIDDEN, "core/client/fence.c",
           "if (call->fence == FENCE_CLIENT)", "if (false)"),
    Mutant("lua", *RELEASE_UNNOTICED, "lua/client/grant.lua",
           "if not state.acknowledged then", "if false then"),
    Mutant("lua", *RELEASE_IGNORED, "lua/client/grant.lua",
           "if was_lost then", "if false then"),
    Mutant("lua", "a guard checks only the first of several locks", [3, 7],
           "core/client/lock_watch.c", "h != NULL && h->is_one_unit", "h != NULL && false"),
    Mutant("lua", *NO_FENCE, "lua/client/guards.lua", "__lines = states[own[1]].lines",
           "__lines = '0 1 /'"),
    Mutant("lua", *IMPATIENT_CLOSE, "lua/client/event_loop.lua",
           "if not guards.find_task(self) then", "if true then"),
    Mutant("lua", "a task that fails after its term ends the loop", [6], "lua/client/tidelock.lua",
           "if not ran and (not lost or", "if not ran and (true or"),
]


def mutated(text: str, mutant: Mutant) -> str:
    assert text.count(mutant.right) == 1, "%s must contain %r once" % (mutant.file, mutant.right)
    return text.replace(mutant.right, mutant.wrong)


def output(*command: object, **variables: str) -> str:
    return subprocess.run([str(word) for word in command], env={**os.environ, **variables},
                          stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def copy_checkout(copy: Path) -> None:
    for name in output("git", "-C", ROOT, "ls-files").splitlines():
        (copy / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(ROOT / name, copy / name, follow_symlinks=False)
    for name in CACHES:
        cache = Path(os.environ["TIDELOCK_BUILD"], "clients", name)
        link = copy / "build/clients" / name
        cache.mkdir(parents=True, exist_ok=True)
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(cache.resolve())


def build_driver(copy: Path, library: str) -> str:
    language, *flags = library.split()
    if language in TARGETS:
        if not (copy / "build/CMakeCache.txt").exists():
            output("cmake", "-S", copy, "-B", copy / "build", "-DCMAKE_BUILD_TYPE=Debug")
        output("cmake", "--build", copy / "build", "--target", TARGETS[language], "-j", 2)
    return output(copy / "tests/clients" / language / "run", "driver", *flags,
                  TIDELOCK_BUILD=str(copy / "build"))


def finding(copy: Path, mutant: Mutant) -> str:
    """The test's report if it shows the bug."""
    original = (copy / mutant.file).read_text(encoding="utf-8")
    (copy / mutant.file).write_text(mutated(original, mutant), encoding="utf-8")
    driver = "%s=%s" % (mutant.library, build_driver(copy, mutant.library))
    report = subprocess.run(
        [sys.executable, HERE / "random_grants.py", "--sequences", str(SEQUENCES), "--shorten", "0",
         "--patience", "10", driver], stdout=subprocess.PIPE, text=True, check=False).stdout
    (copy / mutant.file).write_text(original, encoding="utf-8")
    for violation, rule in re.findall(r"^# (rule (\d+): .*)", report, re.M):
        if int(rule) in mutant.rules:
            return "%s, after %s" % (violation, re.findall(r"\d+ sequences", report)[0])
    print("".join("# %s\n" % line for line in report.splitlines()), end="")
    return ""


def main() -> int:
    if sys.argv[1:] == ["--check"]:
        for mutant in MUTANTS:
            mutated((ROOT / mutant.file).read_text(encoding="utf-8"), mutant)
        print("1..1\nok 1 - all %d edits apply" % len(MUTANTS))
        return 0
    selected = [m for m in MUTANTS if m.library in sys.argv[1:] or not sys.argv[1:]]
    print("1..%d" % len(selected), flush=True)
    missed = 0
    with tempfile.TemporaryDirectory() as directory:
        copy_checkout(Path(directory))
        for number, mutant in enumerate(selected, 1):
            found = finding(Path(directory), mutant)
            missed += not found
            print("%sok %d - %s: %s # %s" % ("not " * (not found), number, mutant.library,
                                             mutant.mistake, found or "missed"), flush=True)
    return int(missed or not selected)


sys.exit(main())
