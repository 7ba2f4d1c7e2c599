"""http_api.py -- a client of the HTTP API, on one keep-alive connection."""
import http.client
import json
import socket
import ssl
from typing import Any, Dict, NamedTuple, Optional

from tidelock import Cluster


class Response(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def json(self) -> Any:
        return json.loads(self.body)

    def outcome(self) -> str:
        """Such as "200", or "409 timeout"."""
        if self.status < 400:
            return str(self.status)
        assert self.headers["Content-Type"] == "application/problem+json", self.body
        return "%d %s" % (self.status, self.json()["name"])


class Http:
    """Headers are keyword arguments, with _ in place of -."""

    def __init__(self, address: str, tls: Optional[ssl.SSLContext] = None, **headers: str) -> None:
        self.address, self.headers = address, headers
        self.connection = (http.client.HTTPSConnection(address, timeout=90, context=tls) if tls
                           else http.client.HTTPConnection(address, timeout=90))

    def send(self, method: str, target: str, body: Any = None, **headers: str) -> "Http":
        named = {name.replace("_", "-"): text for name, text in {**self.headers, **headers}.items()}
        self.connection.request(method, target,
                                json.dumps(body) if isinstance(body, dict) else body, named)
        return self

    def receive(self) -> Response:
        response = self.connection.getresponse()
        return Response(response.status, response.headers, response.read())

    def ask(self, method: str, target: str, body: Any = None, **headers: str) -> Response:
        return self.send(method, target, body, **headers).receive()

    def ok(self, method: str, target: str, body: Any = None, **headers: str) -> Any:
        response = self.ask(method, target, body, **headers)
        assert response.status == 200, (method, target, response.status, response.body)
        is_json = response.headers["Content-Type"] == "application/json"
        return response.json() if is_json else response.body

    def raw(self, request: bytes) -> bytes:
        """All that a new connection receives for these bytes, until the server closes it."""
        host, port = self.address.split(":")
        with socket.create_connection((host, int(port)), 90) as plain:
            plain.sendall(request)
            return plain.makefile("rb").read()


def admin_addresses(cluster: Cluster) -> Dict[int, str]:
    return {node["id"]: node["admin_page"].split("/")[2] for node in cluster.status()}
