"""What the integrations of the web frameworks share."""
from __future__ import annotations

import re
import urllib.parse
from typing import Any, Callable, Mapping, Union

from .errors import LockLost, SessionExpired, Timeout, Unavailable, make_error

LockPath = Union[str, Callable[[Any], str]]
"""A path in which ``{name}`` is a parameter of the route, or a function of the request."""
UNAVAILABLE = (LockLost, SessionExpired, Timeout, Unavailable)  # an acquisition's errors for a 503
UNAVAILABLE_TEXT = "the lock for this request is unavailable: try again"


def lock_path(path: LockPath, request: object, parameters: Mapping[str, object]) -> str:
    """Each parameter is quoted, so that it stays within one component of the path."""
    def fill(match: re.Match[str]) -> str:
        if match[1] not in parameters:
            raise make_error("bad_params", f"the route has no parameter {match[1]} for {path}")
        return re.sub(r"^\.", "%2E", urllib.parse.quote(str(parameters[match[1]]), safe="!*'()"))

    return re.sub(r"{(\w+)}", fill, path) if isinstance(path, str) else path(request)
