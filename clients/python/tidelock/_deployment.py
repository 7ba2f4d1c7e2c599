"""Stores a directory of recipes, by the algorithm in clients/WRITING.md."""
from __future__ import annotations

import os
from pathlib import Path
from typing import Any, Callable, List, Optional, Tuple, Union

from . import _operations as ops
from ._core.timers import clock
from ._core.request import Guards
from ._operations import Operation
from .errors import Error, make_error

Directory = Union[str, "os.PathLike[str]"]

POLL_S = 0.05
_ATTEMPTS = 3
# Another instance of the program may be storing the same files.
_RACES = ("bad_version", "node_exists", "no_node", "refused")


def _read_directory(directory: Directory) -> List[Tuple[str, bytes]]:
    try:
        return [(path.stem, path.read_bytes()) for path in Path(directory).iterdir()
                if path.suffix.lower() == ".lua" and not path.name.startswith(".")
                and not path.name.lower().endswith("_test.lua")]
    except OSError as error:
        raise make_error("bad_params", str(error)) from error


class Deployment:
    """Run `step` until it returns the names of the stored recipes, and pause between the steps."""

    def __init__(self, directory: Directory, timeout: Optional[float],
                 guard: Callable[[], Guards]) -> None:
        self._until, self._guard = ops.deadline(timeout), guard
        self._files = _read_directory(directory)
        self._stored: List[str] = []
        self._attempts = 0

    def step(self) -> Operation[Optional[List[str]]]:
        plan = yield from self._plan()
        if plan["migrating"]:
            return None
        if not plan["ops"]:
            return self._stored
        self._attempts += 1
        try:
            yield ops.write_request("multi", (plan["ops"],), {}, self._guard(),
                                    None if self._until is None else self._until - clock())
        except Error as error:
            if error.name not in _RACES or self._attempts == _ATTEMPTS:
                raise
            return None
        self._stored = plan["changed"]
        return (yield from self.step())

    def _plan(self) -> Operation[Any]:
        return (yield ops.read_request("recipe.plan", (self._files,),
                                       {"verify": bool(self._stored)}, self._until))
