"""wire.py -- encodes ZooKeeper requests, and decodes replies into values that can be compared.

A request is a tuple of its name and its fields, such as ("delete", "/a", -1).
"""
import collections
import itertools
import struct

from zk_client import text

INT, LONG, BOOL = struct.Struct(">i"), struct.Struct(">q"), struct.Struct(">?")
MULTI_HEADER, STAT = struct.Struct(">i?i"), struct.Struct(">qqqqiiiqiiq")

Stat = collections.namedtuple("Stat", "czxid mzxid ctime mtime version cversion aversion owner "
                              "data_length children pzxid")

# The type, the fields of the request, and the fields of the reply. The letters are the keys of
# ENCODERS and DECODERS.
OPERATIONS = {
    "create": (1, "ssai", "s"), "delete": (2, "si", ""), "exists": (3, "s?", "S"),
    "getData": (4, "s?", "sS"), "setData": (5, "ssi", "S"), "getACL": (6, "s", "aS"),
    "setACL": (7, "sai", "S"), "getChildren": (8, "s?", "n"), "sync": (9, "s", "s"),
    "getChildren2": (12, "s?", "nS"), "check": (13, "si", ""), "multi": (14, "m", "m"),
    "create2": (15, "ssai", "sS"), "checkWatches": (17, "si", ""),
    "removeWatches": (18, "si", ""), "createContainer": (19, "ssai", "sS"),
    "createTTL": (21, "ssail", "sS"), "multiRead": (22, "m", "m"), "auth": (100, "iss", ""),
    "setWatches": (101, "lnnn", ""), "getEphemerals": (103, "s", "n"),
    "getAllChildrenNumber": (104, "s", "i"), "setWatches2": (105, "lnnnnn", ""),
    "addWatch": (106, "si", "i"), "whoAmI": (107, "", "w"), "closeSession": (-11, "", ""),
}
NAMES = {operation[0]: name for name, operation in OPERATIONS.items()}


def encode_string(value):
    return text(None if value is None else value.encode())


def encode_names(names):
    return INT.pack(len(names)) + b"".join(map(encode_string, names))


def encode_acl(acl):
    return INT.pack(len(acl)) + b"".join(
        INT.pack(permissions) + encode_string(scheme) + encode_string(name)
        for permissions, scheme, name in acl)


def encode_multi(requests):
    return b"".join(MULTI_HEADER.pack(kind, False, -1) + body
                    for kind, body in map(encode, requests)) + MULTI_HEADER.pack(-1, True, -1)


ENCODERS = {"i": INT.pack, "l": LONG.pack, "?": BOOL.pack, "s": encode_string, "n": encode_names,
            "a": encode_acl, "m": encode_multi}


def encode(request):
    """Returns the type and the body."""
    kind, fields, _ = OPERATIONS[request[0]]
    return kind, b"".join([ENCODERS[field](value) for field, value in zip(fields, request[1:])])


class Decoder:
    """Reads one message. Lists whose order ZooKeeper does not define are sorted."""

    def __init__(self, message, offset):
        self.message, self.offset = message, offset

    def unpack(self, layout):
        values = layout.unpack_from(self.message, self.offset)
        self.offset += layout.size
        return values

    def integer(self):
        return self.unpack(INT)[0]

    def string(self):
        size = self.integer()
        if size < 0:
            return None
        self.offset += size
        encoded = self.message[self.offset - size:self.offset]
        try:
            return encoded.decode()
        except UnicodeDecodeError:
            # ZooKeeper repeats an invalid path with each half of a surrogate pair encoded alone.
            halves = encoded.decode("utf-8", "surrogatepass")
            return halves.encode("utf-16", "surrogatepass").decode("utf-16")

    def stat(self):
        return Stat._make(self.unpack(STAT))

    def names(self):
        return sorted(self.string() for _ in range(self.integer()))

    def identities(self):
        return sorted((self.string(), self.string()) for _ in range(self.integer()))

    def acl(self):
        """The scheme `auth` expands to adjacent entries, in the order of a hash table."""
        entries = [(self.integer(), self.string(), self.string()) for _ in range(self.integer())]
        return [entry for _, run in itertools.groupby(entries, lambda entry: entry[:2])
                for entry in sorted(run)]

    def multi(self):
        results = []
        while True:
            kind, done, error = self.unpack(MULTI_HEADER)
            if done:
                return tuple(results)
            if kind == -1:
                results.append(("error", error, self.integer()))
            else:
                results.append((NAMES[kind], error, *self.reply(NAMES[kind])))

    def reply(self, name):
        return [DECODERS[field](self) for field in OPERATIONS[name][2]]


DECODERS = {"i": Decoder.integer, "s": Decoder.string, "S": Decoder.stat, "n": Decoder.names,
            "w": Decoder.identities, "a": Decoder.acl, "m": Decoder.multi}
