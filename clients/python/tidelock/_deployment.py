"""Stores a directory of recipes, by the algorithm in clients/WRITING.md."""
from __future__ import annotations

import logging
import os
import re
from pathlib import Path
from typing import Any, Callable, Dict, List, Optional, Set, Union

from . import _operations as ops
from ._core.timers import clock
from ._guards import Nodes
from ._operations import Operation
from .errors import Error, NoNode, Refused, make_error

Directory = Union[str, "os.PathLike[str]"]

POLL_S = 0.05
_RECIPES, _MIGRATIONS = "/tidelock/recipes/", "/tidelock/migrations/"
_ATTEMPTS = 3
# Another instance of the program may be storing the same files.
_RACES = ("bad_version", "node_exists", "no_node", "refused")
_LUA_TOKEN = re.compile(rb"""
    (?P<ignored> --\[(?P<a>=*)\[ .*? (?:\](?P=a)\]|\Z) | --[^\n]* | [\s(]+ )
  | \[(?P<b>=*)\[ (?P<long>.*?) (?:\](?P=b)\]|\Z)
  | " (?P<double> (?:\\z\s*|\\\r\n|\\.|[^"\\\n])* ) "?
  | ' (?P<single> (?:\\z\s*|\\\r\n|\\.|[^'\\\n])* ) '?
  | \w+ | .
""", re.VERBOSE | re.DOTALL)


def _required(source: bytes) -> List[str]:
    """Returns the names that follow the word `require`, except in comments and strings."""
    names, previous = [], b""
    for token in _LUA_TOKEN.finditer(source):
        if not token["ignored"]:
            text = token["long"] or token["double"] or token["single"]
            if text and previous == b"require":
                names.append(text.decode(errors="replace"))
            previous = token[0]
    return names


def _read_directory(directory: Directory) -> Dict[str, bytes]:
    """Returns the sources by name, with libraries before the recipes that require them."""
    try:
        paths = [path for path in sorted(Path(directory).iterdir())
                 if path.suffix.lower() == ".lua" and not path.name.startswith(".")
                 and not path.name.lower().endswith("_test.lua")]
        files = {path.stem: path.read_bytes() for path in paths}
    except OSError as error:
        raise make_error("bad_params", str(error)) from error
    if len(files) < len(paths):
        raise make_error("bad_params", f"two files in {directory} differ only in the case of their "
                                       "extension: remove one")
    visited: Set[str] = set()
    ordered: Dict[str, bytes] = {}

    def visit(name: str) -> None:
        if name in files and name not in visited and "tidelock" not in _required(files[name]):
            visited.add(name)
            for library in _required(files[name]):
                visit(library)
            ordered[name] = files[name]

    for each in files:
        visit(each)
    if not ordered:
        raise make_error("bad_params", f"there is no recipe file (NAME.lua) in {directory}")
    return ordered


class Deployment:
    """Run `step` until it returns the names of the stored recipes, and pause between the steps."""

    def __init__(self, directory: Directory, timeout: Optional[float],
                 guard: Callable[[], Nodes], log: Callable[..., None]) -> None:
        self._until, self._guard, self._log = ops.deadline(timeout), guard, log
        self._sources = _read_directory(directory)
        self._stored: Optional[List[str]] = None
        self._attempts = 0

    def step(self) -> Operation[Optional[List[str]]]:
        for name in self._sources:
            if (yield from self._find(_MIGRATIONS + name)):
                return None
        changed = yield from self._compare()
        if self._stored is None:
            try:
                if changed and not (yield from self._store(changed)):
                    return None
            except Refused as error:
                if error.code != "replaced":
                    raise
                self._log(logging.WARNING, "recipes_kept", cause=str(error))
                return []  # these files are those of an older release
            self._stored = list(changed)
            return (yield from self.step())
        for name in changed:
            failure = yield from self._find(_MIGRATIONS + name + ".failed")
            if failure:
                reason = (failure["data"] or b"").decode(errors="replace")
                raise make_error("refused", f"the data migration of recipe {name} failed "
                                            f"and was undone: {reason}")
        return self._stored

    def _find(self, path: str) -> Operation[Any]:
        try:
            return (yield ops.read_request("get", (path,), {}, self._until))
        except NoNode:
            return None

    def _compare(self) -> Operation[Dict[str, Any]]:
        """Returns the node, or None, of each recipe whose stored source differs."""
        changed = {}
        for name, source in self._sources.items():
            node = yield from self._find(_RECIPES + name)
            if not node or node["data"] != source:
                changed[name] = node
        return changed

    def _store(self, changed: Dict[str, Any]) -> Operation[bool]:
        for name in (yield ops.read_request("status", (), {}, self._until))["shipped"]:
            if name in changed and not changed[name]:
                raise make_error("refused", f"{name} is a built-in recipe: rename your file. To "
                                            "override the built-in recipe instead, deploy your "
                                            "file once with `tidelock recipe put --shipped` "
                                            "(shipped means built-in)")
        writes = [["set", _RECIPES + name, self._sources[name], node["stat"]["version"]] if node
                  else ["create", _RECIPES + name, self._sources[name], {"parents": True}]
                  for name, node in changed.items()]
        self._attempts += 1
        try:
            yield ops.write_request("multi", (writes,), {}, self._guard(),
                                    None if self._until is None else self._until - clock())
        except Error as error:
            if error.name not in _RACES or self._attempts == _ATTEMPTS \
                    or isinstance(error, Refused) and error.code == "replaced":
                raise
            return False
        return True
