"""copies.py -- replaces built-in recipes with unchanged copies under other names.

A library must treat a copy's grants like the original's. So the suite rewrites the commands that
acquire a plain grant into calls of the generic `acquire`, and expects the same results.
"""
import os
from pathlib import Path
from typing import Any, Dict, List

from tidelock import Session

IS_ENABLED = os.environ.get("TIDELOCK_TEST_COPIES") == "1"
PREFIX = "my_"
RECIPES = Path(__file__).resolve().parents[2] / "recipes"
FUNCTIONS = {"lock": "lock.acquire", "locks": "lock.acquire_all", "read": "rwlock.read",
             "write": "rwlock.write", "semaphore": "semaphore.acquire", "term": "election.campaign"}
NESTING = ("within", "inside")  # these commands run the command that follows their first argument


def store(root: Session) -> None:
    for name in sorted({function.partition(".")[0] for function in FUNCTIONS.values()}):
        root.write("create", "/tidelock/recipes/" + PREFIX + name,
                   (RECIPES / (name + ".lua")).read_bytes(), parents=True)


def original(function: str) -> str:
    return function[len(PREFIX):] if function.startswith(PREFIX) else function


def rewrite(command: List[Any], path_prefix: str) -> List[Any]:
    name, *args = command
    if name in NESTING:
        return command[:2] + rewrite(command[2:], path_prefix)
    if name == "lock":
        return _acquire("lock", args[0], {"wait_ms": args[1]}, path_prefix)
    if name == "lead":
        return _acquire("term", args[0], {"value": args[1], "wait_ms": args[2]}, path_prefix)
    if name == "acquire" and args[0] in FUNCTIONS:
        return _acquire(args[0], args[1], args[2], path_prefix)
    return command


def _acquire(kind: str, path: str, given: Dict[str, Any], path_prefix: str) -> List[Any]:
    options = {name: value for name, value in given.items() if value is not None}
    args = {name.replace("_ms", ""): options.pop(name)
            for name in list(options) if name not in ("as", "try", "wait_ms")}
    if kind == "locks":
        args["paths"] = [path_prefix + each for each in args["paths"]]
    else:
        args["path"] = path_prefix + path
    return ["acquire", PREFIX + FUNCTIONS[kind], path, {**options, "args": args}]
