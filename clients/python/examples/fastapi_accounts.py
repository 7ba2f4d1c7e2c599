"""A FastAPI service in which the requests for one account take turns, across all processes.

    pip install fastapi uvicorn
    uvicorn fastapi_accounts:app --workers 3
"""
import asyncio
from typing import AsyncIterator

from fastapi import FastAPI
from fastapi.responses import StreamingResponse

import tidelock
from tidelock.fastapi import locked

app = FastAPI()
client = tidelock.AsyncClient(lazy=True)  # the service starts during an outage too
account_lock = locked(client, "/locks/{name}", wait=5)


@app.post("/accounts/{name}/deposit")
async def deposit(name: str, lock: tidelock.AsyncGrant = account_lock) -> int:
    balance = await client.counter(f"/balances/{name}").get() + 1
    await asyncio.sleep(0.05)  # your work
    await lock.guarded.counter(f"/balances/{name}").set(balance)
    return balance


@app.get("/accounts/{name}/statement", dependencies=[account_lock])
async def statement(name: str) -> StreamingResponse:
    async def lines() -> AsyncIterator[str]:  # the lock covers a streamed body too
        for _ in range(5):
            yield f"{await client.counter(f'/balances/{name}').get()}\n"
            await asyncio.sleep(0.05)

    return StreamingResponse(lines())
