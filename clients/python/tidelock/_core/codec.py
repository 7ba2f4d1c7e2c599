"""MessagePack, and the checks that keep a value from changing in transit."""
from __future__ import annotations

from typing import Any, Dict, Iterable, List, Sequence, Tuple

import msgpack

from ..errors import make_error

# The server closes the connection if a message exceeds these limits.
MESSAGE_BYTES_MAX = (1 << 20) + 3072
DEPTH_MAX = 16
RESPONSE_BYTES_MAX = 1 << 30

_SCALARS = frozenset((type(None), bool, int, float, str, bytes, bytearray))
_packers: List[Any] = []  # a packer is expensive to create and not thread-safe


def pack(value: Any) -> bytes:
    """Encodes one value as MessagePack."""
    try:
        packer = _packers.pop()
    except IndexError:
        packer = msgpack.Packer(unicode_errors="surrogateescape")
    data: bytes = packer.pack(value)
    if len(data) <= MESSAGE_BYTES_MAX:  # a packer never shrinks its buffer
        _packers.append(packer)
    return data


def new_unpacker() -> Any:
    return msgpack.Unpacker(unicode_errors="surrogateescape", strict_map_key=False,
                            max_buffer_size=RESPONSE_BYTES_MAX, read_size=1 << 14)


def unpack(data: bytes, at: int = 0) -> Tuple[Any, int]:
    """Decodes the value at an offset, and returns it with the offset of its end.

    Raises `IndexError` if the MessagePack value is incomplete.
    """
    unpacker = new_unpacker()
    unpacker.feed(data[at:])
    try:
        return unpacker.unpack(), at + unpacker.tell()
    except msgpack.OutOfData:
        raise IndexError("the MessagePack value is incomplete") from None


def named_stat(stat: List[int]) -> Dict[str, int]:
    """Gives the fields of a packed stat their names. `dict(zip())` would take twice as long."""
    return {"czxid": stat[0], "mzxid": stat[1], "pzxid": stat[2], "ctime": stat[3],
            "mtime": stat[4], "version": stat[5], "cversion": stat[6], "aversion": stat[7],
            "ephemeralOwner": stat[8], "dataLength": stat[9], "numChildren": stat[10],
            "ttl": stat[11], "container": stat[12]}


def encode(method: str, params: Sequence[Any]) -> bytes:
    """Returns the last two elements of a request message, or fails if it cannot be sent."""
    try:
        if len(params) != 1 or type(params[0]) is not str:
            _check(params, DEPTH_MAX - 2)
        if not isinstance(method, str):
            raise TypeError("the method name must be a str")
        body = pack((method, params))[1:]
    except (TypeError, ValueError, OverflowError, BufferError) as cause:
        raise make_error("bad_params", f"the request cannot be encoded: {cause}") from None
    if len(body) > MESSAGE_BYTES_MAX:
        raise make_error("too_large", f"the request has {len(body)} bytes, and the limit is 1 MiB")
    return body


def _check(values: Iterable[Any], levels: int) -> None:
    for value in values:
        if type(value) in _SCALARS:
            continue
        if isinstance(value, dict):
            for key in value:
                if type(key) is not str and not _is_key(key):
                    raise TypeError(f"a map key must be a str or an int, not {type(key).__name__}")
            value = value.values()
        elif not isinstance(value, (list, tuple)) or isinstance(value, msgpack.ExtType):
            _check_scalar(value)
            continue
        if value and levels == 0:
            raise ValueError(f"a value contains itself or is nested more than "
                             f"{DEPTH_MAX} levels deep")
        _check(value, levels - 1)


def _is_key(key: Any) -> bool:
    return isinstance(key, (str, bytes, int)) and not isinstance(key, bool)


def _check_scalar(value: Any) -> None:
    is_bytes = isinstance(value, memoryview) and value.format == "B" and value.c_contiguous
    if not is_bytes and not isinstance(value, (int, float, str, bytes, bytearray)):
        raise TypeError(f"the type {type(value).__name__} is not supported: convert the value "
                        "to a str, bytes, number, list or dict")
