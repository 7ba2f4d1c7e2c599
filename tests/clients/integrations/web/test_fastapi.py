"""What the FastAPI example leaves out: parameters with several spellings."""
import asyncio
import uuid

from fastapi import FastAPI

from tidelock.fastapi import locked


async def get(app, path):
    async def receive():
        return {"type": "http.request"}

    async def send(message):
        messages.append(message)

    messages = []
    await app({"type": "http", "method": "GET", "path": path, "headers": [], "query_string": b""},
              receive, send)
    return messages[0]["status"], messages[1]["body"]


def test_every_spelling_of_a_parameter_names_the_same_lock(tidelock_server):
    async def main():
        async with tidelock_server.async_client() as client:
            app, key = FastAPI(), "abcdef01-2345-4789-8bcd-ef0123456789"

            @app.get("/{number}/{key}")
            async def view(number: int, key: uuid.UUID, lock=locked(client, "/{number}-{key}")):
                return lock.path

            for path in "/7/" + key, "/07/" + key.upper():
                assert await get(app, path) == (200, b'"/7-%s/holder"' % key.encode())
            assert (await get(app, "/seven/" + key))[0] == 422

    asyncio.run(main())
