"""A Django service in which the requests for one account take turns, across all processes.

    pip install django gunicorn
    gunicorn django_accounts:application --workers 3 --threads 8
"""
import time
from typing import Any, Iterator

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse, StreamingHttpResponse
from django.urls import path

import tidelock
from tidelock.django import locked

settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["localhost", "127.0.0.1"])
client = tidelock.Client(lazy=True, reopen_after_fork=True)  # each worker opens its own session


@locked(client, "/locks/{name}", wait=5)
def deposit(request: Any, name: str) -> HttpResponse:
    balance = client.counter(f"/balances/{name}").get() + 1
    time.sleep(0.05)  # your work
    request.lock.guarded.counter(f"/balances/{name}").set(balance)
    return HttpResponse(str(balance))


@locked(client, "/locks/{name}", wait=5)
def statement(request: Any, name: str) -> StreamingHttpResponse:
    def lines() -> Iterator[str]:  # the lock covers a streamed body too
        for _ in range(5):
            yield f"{client.counter(f'/balances/{name}').get()}\n"
            time.sleep(0.05)

    return StreamingHttpResponse(lines())


urlpatterns = [path("accounts/<slug:name>/deposit", deposit),
               path("accounts/<slug:name>/statement", statement)]
application = get_wsgi_application()
