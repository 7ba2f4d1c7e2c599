"""What the Django example leaves out: transactions, async views and odd parameters."""
import asyncio
import types

import django
import pytest
from django.conf import settings
from django.db import transaction
from django.http import HttpResponse, StreamingHttpResponse
from django.test import AsyncClient, Client
from django.urls import path

from tidelock.django import locked

settings.configure(ALLOWED_HOSTS=["testserver"], DATABASES={"default": {
    "ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:", "ATOMIC_REQUESTS": True}})
django.setup()


def route(view):
    settings.ROOT_URLCONF = types.ModuleType("urls")
    settings.ROOT_URLCONF.urlpatterns = [path("<path:name>", view)]


def test_the_commit_precedes_the_release(tidelock_client):
    @locked(tidelock_client, "/locks/{name}")
    def view(request, name):
        transaction.on_commit(lambda: seen.append((request.lock.path, request.lock.held)))
        return HttpResponse()

    seen = []
    route(view)
    assert Client().get("/../a").status_code == 200
    assert seen == [("/locks/%2E.%2Fa/holder", True)] and tidelock_client.status().grants == 0


@pytest.mark.parametrize("is_streamed", [False, True])
def test_an_async_view_holds_its_lock_until_its_body_has_ended(tidelock_server, is_streamed):
    async def main():
        async with tidelock_server.async_client() as client:
            @transaction.non_atomic_requests
            @locked(client, "/locks/{name}", wait=0)
            async def view(request, name):
                async def body():
                    yield str(request.lock.held)

                return StreamingHttpResponse(body()) if is_streamed \
                    else HttpResponse(str(request.lock.held))

            route(view)
            response = await AsyncClient().get("/a")
            parts = [part async for part in response] if is_streamed else [response.content]
            assert parts == [b"True"]
            async with client.lock("/locks/a", wait=0):
                assert (await AsyncClient().get("/a")).status_code == 503

    asyncio.run(main())
