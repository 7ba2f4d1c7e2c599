import array
import collections
import datetime
import decimal
import enum
import pickle
import uuid

import msgpack
import pytest

import tidelock

CYCLE = []
CYCLE.append(CYCLE)
UNENCODABLE = [uuid.uuid4(), decimal.Decimal("19.99"), datetime.datetime.now(), {1}, 1j, CYCLE,
               1 << 64, -(1 << 63) - 1, "\ud800", {(1, 2): 3}, {1.5: 1}, {True: 1}, range(3),
               msgpack.ExtType(1, b""), msgpack.Timestamp(1), memoryview(array.array("d", [1]))]


def test_a_value_that_would_change_is_rejected(client, path):
    for value in UNENCODABLE:
        with pytest.raises(tidelock.BadArgument, match="cannot be encoded"):
            client.call("queue.add", {"path": path, "value": [value]})
    client.create(path)


def test_subclasses_and_buffers_keep_their_value(client, path):
    number = enum.IntEnum("Number", "ONE").ONE
    assert client.call("counter.add", collections.OrderedDict(path=path, by=number))["value"] == 1
    for data in (bytearray(b"\xff"), memoryview(b"\xff")):
        client.set(path, data)
        assert client.get(path).data == b"\xff"


@pytest.mark.parametrize("method, args, options", [
    ("nonsense", [], {}), ("set", ["/"], {}), ("set", ["/", b"", 1, 2], {}), ("set", [5, b""], {}),
    ("set", ["/", 5], {}), ("set", ["no slash", b""], {}), ("set", ["/", b""], {"colour": 1}),
    ("set", ["/", b""], {"version": "1"}), ("set", ["/", b""], {"seq": 9}), ("get", ["/"], {}),
    ("multi", [[["nonsense"]]], {}), ("multi", [[["get", "/"]] * 1025], {}), ("call", [5, 1], {}),
    ("set", ["/" + "x" * 2000, b""], {}), ("set", ["/", b""], {"guard": [("/", "one")]}),
    ("set", ["/", bytes(1049000)], {}), ("session.close", [], {}),
])
def test_a_malformed_write_does_not_block_later_writes(client, path, method, args, options):
    with pytest.raises(tidelock.Error):
        client.write(method, *args, timeout=10, **options)
    client.create(path, timeout=2.5)  # a missing sequence number would cost three seconds


def test_a_method_that_ignores_its_sequence_number_does_not_block_later_writes(client, path):
    client.write("hello", 2)
    client.create(path, timeout=2.5)


def test_durations_and_guards_are_checked(client, path):
    for call in (lambda: client.lock(path, wait="5"), lambda: client.lock(path, float("nan")),
                 lambda: client.get(path, timeout=datetime.timedelta(1)),
                 lambda: client.create(path, guard="/lock"), lambda: client.watch(object())):
        with pytest.raises(tidelock.BadArgument):
            call()
    client.lock(path, wait=float("inf")).release()
    client.lock(path, wait=0).release()


def test_a_refusal_has_the_details_of_its_recipe(client, tmp_path):
    (tmp_path / "refuser.lua").write_text("""return {
      coded = function(tx) tx:fail("too_big", "too big", { limit = 100 }) end,
      bare = function(tx) tx:fail("too_big", "too big") end,
      uncoded = function(tx) tx:fail("it is too big", { limit = 100 }) end }""")
    client.put_recipes(tmp_path)
    for name, details in (("coded", {"limit": 100}), ("bare", None), ("uncoded", {"limit": 100})):
        with pytest.raises(tidelock.Refused) as caught:
            client.call("refuser." + name)
        assert caught.value.recipe_details == details


def test_errors_have_a_class_and_survive_pickling(client, path):
    client.counter(path).set(1)
    with pytest.raises(tidelock.Refused) as caught:
        client.counter(path).set(2, if_is=0)
    copy = pickle.loads(pickle.dumps(caught.value))
    assert (type(copy), copy.code, str(copy)) == (tidelock.Refused, "conflict", str(caught.value))
    with pytest.raises(tidelock.NoNode):
        client.get(path + "/missing")


def test_pack_and_unpack_keep_their_signatures():
    data = tidelock.pack([1, "a", b"b"])
    assert tidelock.unpack(b"\x00" + data + b"\x00", 1) == ([1, "a", b"b"], len(data) + 1)
    with pytest.raises(IndexError):
        tidelock.unpack(data[:-1])
