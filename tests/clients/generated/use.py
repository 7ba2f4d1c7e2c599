"""Calls awkward.lua and a built-in recipe through their generated clients."""
import asyncio
from typing import Callable

import tidelock
from awkward import ERROR_FULL, AsyncAwkwardClient, AwkwardClient, EchoArgsInner, EchoArgsItemsItem
from config import ConfigClient, PutAllArgsItemsItem


def failure(call: Callable[[], object]) -> tidelock.Error:
    try:
        call()
    except tidelock.Error as error:
        return error
    raise AssertionError("the call succeeded")


async def echo_asynchronously() -> None:
    async with tidelock.AsyncClient() as connection:
        assert (await AsyncAwkwardClient(connection).class_(self_=3)).self_ == 3
        seats = AsyncAwkwardClient(connection)
        async with seats.seat(path="/asyncio-seat", row=7) as seat:
            assert seat.held and seat.fields.row == 7
            assert await seats.try_seat(path="/asyncio-seat", row=8) is None
        again = await seats.try_stand({"path": "/asyncio-seat"})
        assert again is not None and again.token > seat.token


def sit(seats: AwkwardClient) -> None:
    assert failure(lambda: seats.seat(path="/python-seat", row="text")).name == "bad_result"
    with seats.with_options(wait=10).seat(path="/python-seat", row=7) as seat:
        assert seat.held and seat.fields.row == 7
        assert seats.try_seat(path="/python-seat", row=8) is None
        hasty = seats.with_options(wait=0.05)
        assert failure(lambda: hasty.seat(path="/python-seat")).name == "timeout"
    again = seats.try_stand({"path": "/python-seat"})
    assert again is not None and again.token > seat.token
    again.release()


with tidelock.Client() as client:
    awkward = AwkwardClient(client)
    result = awkward.echo(big=2 ** 63 - 1, raw=b"text", text="caf\xe9", ratio=2,
                          items=[EchoArgsItemsItem("a", tags=[b"\xff", ""])],
                          by_name={"k": [1, None]}, inner=EchoArgsInner(flag=False),
                          color='a "b"\\u0022\n\U0001f512')
    assert (result.big, result.raw, result.text) == (2 ** 63 - 1, b"text", "caf\xe9")
    assert isinstance(result.ratio, float) and result.items[0].tags == [b"\xff", b""]
    assert result.by_name == {"k": [1, None]} and result.small is None
    assert result.inner is not None and result.inner.flag is False
    names = awkward.as_query().class_(class_=1, wait=2, n1st=3, xc3a9=4, a_b_u0022="odd")
    assert (names.class_, names.wait, names.n1st, names.xc3a9) == (1, 2, 3, 4)
    assert names.a_b_u0022 == "odd"
    assert awkward.wait(path="/python", try_=True) is None
    assert failure(lambda: awkward.with_options(wait=0.05).wait(path="/python")).name == "timeout"
    client.create("/python", "here")
    assert awkward.wait(path="/python") == b"here"
    refusal = failure(awkward.fill_up)
    assert isinstance(refusal, tidelock.Refused) and refusal.code == ERROR_FULL
    assert awkward.empty().list == [] and awkward.then([1]) == [1]
    assert failure(awkward.lie).name == "bad_result"
    assert failure(lambda: awkward.wait(path=5)).name == "refused"  # type: ignore[arg-type]
    sit(awkward)
    config = ConfigClient(client)
    assert config.put_all(items=[PutAllArgsItemsItem("/python-config", "v")])[0].version == 1
    stored = config.with_options(wait=10, timeout=60).as_query().get(path="/python-config")
    assert stored is not None and stored.data == b"v"
asyncio.run(echo_asynchronously())
print("passed")
