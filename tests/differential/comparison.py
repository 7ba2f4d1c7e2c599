"""comparison.py -- decides whether Tidelock's replies and events are equivalent to ZooKeeper's."""
import bisect
import itertools
import re

from wire import Stat

WRITES = ("create", "create2", "createContainer", "createTTL", "delete", "setData", "setACL",
          "multi", "closeSession")
CREATED, DELETED, DATA_CHANGED, CHILDREN_CHANGED = 1, 2, 3, 4
NO_NODE, NO_AUTH, NO_WATCHER = -101, -102, -121
SKEW_MS_MAX = 60000
INVALID_PATH = re.compile(r"/\.{0,2}(/|$)|[^ -~\xa0-\ud7ff\uf900-\uffef]")

# ZooKeeper's events carry no zxid. All sessions watch these two nodes, which are written before and
# after a multi, so that the events of that transaction can be recognized.
MARKERS, BEGIN, END = "/markers", "/markers/begin", "/markers/end"


class Difference(Exception):
    """The two systems disagree."""


def require(condition, what, expected, actual):
    if not condition:
        raise Difference("%s\n  ZooKeeper: %r\n  Tidelock:  %r" % (what, expected, actual))


def has_invalid_path(request, name):
    return request[0] == name and INVALID_PATH.search(request[1])


def reconcile_result(operation, expected, actual):
    """Like `reconcile`, for one operation of a multi."""
    if operation[0] == actual[0] == "create2" and expected[0] == "create":
        return ("create2", *expected[1:], None), (*actual[:3], None)
    if has_invalid_path(operation, "delete") and expected == ("error", NO_AUTH, NO_AUTH):
        return ("error", NO_NODE, NO_NODE), actual
    return expected, actual


def reconcile(request, expected, actual):
    """Removes the differences between two replies that docs/clients/zookeeper.md lists."""
    name, errors = request[0], (expected[1], actual[1])
    if name == "checkWatches" and errors == (0, NO_WATCHER):
        return actual, actual
    if has_invalid_path(request, "removeWatches") and errors == (0, NO_WATCHER):
        return actual, actual
    if has_invalid_path(request, "delete") and errors == (NO_AUTH, NO_NODE):
        return actual, actual
    if name == "exists" and errors == (0, NO_AUTH) and not request[2]:
        return actual, actual
    if name == "getACL" and errors == (0, 0):
        entries = sorted(set(expected[2]))
        if len(entries) < len(expected[2]) and entries == sorted(actual[2]):
            return (name, 0, actual[2], expected[3]), actual
    if name == "multi" and errors == (0, 0) and len(expected[2]) == len(actual[2]) > 0:
        return zip(*map(reconcile_result, request[1], expected[2], actual[2]))
    return expected, actual


class Comparison:
    """Each system chooses its own zxids, times and session IDs. They must correspond one to one,
    zxids must have the same order, and a transaction must have one time."""

    def __init__(self):
        self.sessions = {0: 0}
        self.zxids, self.ordered_zxids, self.times = {}, [], {}

    def is_same_zxid(self, expected, actual):
        if expected in self.zxids:
            return self.zxids[expected] == actual
        self.zxids[expected] = actual
        index = bisect.bisect(self.ordered_zxids, (expected, actual))
        self.ordered_zxids.insert(index, (expected, actual))
        neighbours = [zxid for _, zxid in self.ordered_zxids[max(index - 1, 0):index + 2]]
        return neighbours == sorted(set(neighbours))

    def is_same_time(self, zxid, expected_ms, actual_ms):
        return (abs(expected_ms - actual_ms) < SKEW_MS_MAX and
                self.times.setdefault(zxid, actual_ms) == actual_ms)

    def is_same_stat(self, expected, actual):
        return (expected[4:7] == actual[4:7] and expected[8:10] == actual[8:10] and
                self.sessions.get(expected.owner) == actual.owner and
                self.is_same_zxid(expected.czxid, actual.czxid) and
                self.is_same_zxid(expected.mzxid, actual.mzxid) and
                self.is_same_zxid(expected.pzxid, actual.pzxid) and
                self.is_same_time(actual.czxid, expected.ctime, actual.ctime) and
                self.is_same_time(actual.mzxid, expected.mtime, actual.mtime))

    def is_same(self, expected, actual):
        if type(expected) is not type(actual):
            return False
        if isinstance(expected, Stat):
            return self.is_same_stat(expected, actual)
        if isinstance(expected, tuple):
            return len(expected) == len(actual) and all(map(self.is_same, expected, actual))
        return expected == actual

    def replies(self, request, expected, actual):
        if not self.is_same(*reconcile(request, expected, actual)):
            require(False, "the replies to %r differ" % (request,), expected, actual)


def without_repeats(events, in_transaction):
    """Removes the events that Tidelock omits because they repeat one of the same transaction."""
    kept, seen = [], set()
    for event in events:
        _, kind, _, path = event
        if path in (BEGIN, END):
            in_transaction, seen = path == BEGIN, set()
        elif in_transaction and (kind, path) in seen:
            continue
        elif kind != DELETED:
            seen.add((DATA_CHANGED if kind == CREATED else kind, path))
        kept.append(event)
    return kept


def compare_events(requests, expected, actual, closing):
    """An event is the number of replies that preceded it, its type, its state and its path.

    Tidelock applies pipelined writes together, so an event can overtake the replies to earlier
    writes. It must not overtake the reply to a read, which may have set the watch, and it must not
    arrive later than in ZooKeeper.

    `closing`: these are the events of a closeSession, which deletes nodes in no defined order."""
    expected = without_repeats(expected, closing)
    if closing:
        expected, actual = sorted(expected), sorted(actual)
    for index, (theirs, ours) in enumerate(itertools.zip_longest(expected, actual, fillvalue=())):
        if theirs[1:] != ours[1:]:
            nearby = slice(max(index - 3, 0), index + 4)
            require(False, "the events differ", expected[nearby], actual[nearby])
        overtaken = requests[ours[0]:theirs[0]]
        require(ours[0] <= theirs[0] and all(request[0] in WRITES for request in overtaken),
                "an event has another position among the replies", theirs, ours)
