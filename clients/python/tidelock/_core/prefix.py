"""The path prefix. The engine works with full paths; the public classes convert at their edge."""
from __future__ import annotations

import re
from typing import Any, Dict, Iterable, List, Sequence

from ..errors import make_error

PATH = re.compile(r"/|(/(?!\.\.?(/|\Z))[^/\x00-\x1f\x7f]+)+")
PATH_BYTES_MAX = 1024
# How many leading arguments of a method, or of an operation of `multi`, are paths.
_PATH_COUNTS = {"copy": 2, **dict.fromkeys((
    "create", "set", "delete", "touch", "delete_tree", "get", "stat", "children", "tree", "check",
    "absent", "guard", "sequence", "watch", "mirror.enable", "mirror.disable", "quota.set",
    "put", "history", "history.get", "history.erase"), 1)}
# The field of a result whose entries have paths.
_LISTS = {"multi": "results", "tree": "nodes", "history": "changes"}


class Prefix:
    def __init__(self, root: str) -> None:
        if root != "" and not (isinstance(root, str) and root != "/" and PATH.fullmatch(root)
                               and len(root.encode(errors="replace")) < PATH_BYTES_MAX):
            raise make_error("config", 'the option `prefix` must be a path such as "/a/b", without '
                                       '"." or ".." components or a trailing slash')
        self.root = root

    def add(self, path: str, sequential: object = False) -> str:
        """A relative path stays invalid: appended to the prefix, it would name a sibling."""
        if not self.root:
            return path
        if not isinstance(path, str):
            raise make_error("bad_path", f"the path must be a str, not {type(path).__name__}")
        if path == "/" and not sequential:
            return self.root
        return self.root + path if path.startswith("/") else path

    def add_all(self, paths: Iterable[str]) -> Iterable[str]:
        return paths if not self.root or isinstance(paths, (str, bytes)) else map(self.add, paths)

    def contains(self, path: str) -> bool:
        return (path + "/").startswith(self.root + "/")

    def strip(self, path: str) -> str:
        """A path outside the prefix, which a custom recipe can return, stays complete."""
        if self.root and isinstance(path, str) and self.contains(path):
            return path[len(self.root):] or "/"
        return path

    def checked(self, args: Any) -> Any:
        """Returns the arguments of a generic call, unless a path in them lacks the prefix."""
        if self.root and isinstance(args, dict):
            paths = args.get("paths")
            for path in (args.get("path"), *(paths if isinstance(paths, (list, tuple)) else ())):
                if isinstance(path, str) and not self.contains(path):
                    raise make_error("bad_path", f"{path} is outside the client's prefix "
                                                 f"{self.root}: pass client.full_path(path)")
        return args

    def arguments(self, method: str, args: Sequence[Any], options: Dict[str, Any]) -> Sequence[Any]:
        """Converts the arguments of a protocol method, and updates its options."""
        if not self.root:
            return args
        if method == "multi" and args and isinstance(args[0], (list, tuple)):
            return [[self._operation(operation) for operation in args[0]], *args[1:]]
        if method in ("call", "query") and len(args) > 1:
            self.checked(args[1])
        if method == "tree" and options.get("after"):
            options["after"] = self.add(options["after"])
        return self._paths(method, args, options)

    def result(self, method: str, result: Any) -> Any:
        """Returns the result of a protocol method, with its paths converted."""
        if self.root and method == "create":
            return self._entry(result)
        if self.root and method in _LISTS:
            return {**result, _LISTS[method]: [self._entry(e) for e in result[_LISTS[method]]]}
        return result

    def _operation(self, operation: Any) -> Any:
        if not operation or not isinstance(operation, (list, tuple)):
            return operation
        return [operation[0], *self._paths(operation[0], operation[1:], {})]

    def _paths(self, name: Any, args: Sequence[Any], options: Dict[str, Any]) -> List[Any]:
        if isinstance(name, (bytes, bytearray, memoryview)):  # a server accepts this spelling
            name = bytes(name).decode(errors="replace")
        count = _PATH_COUNTS.get(str(name), 0)
        if args and isinstance(args[-1], dict):
            options = args[-1]
        return [*(self.add(path, options.get("sequential")) for path in args[:count]),
                *args[count:]]

    def _entry(self, entry: Dict[str, Any]) -> Dict[str, Any]:
        return {**entry, "path": self.strip(entry["path"])} if "path" in entry else entry


NO_PREFIX = Prefix("")
