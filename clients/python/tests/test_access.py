import asyncio

import pytest

import tidelock
from tidelock._tls import verify_server


@pytest.mark.parametrize("names, separator", [
    ("web.crt web.key ca.crt", ""),
    ("ca.crt former.crt web.key root.crt web.crt", "\ufeff# Zürich\nsubject=CN = x\n\ufeff"),
])
def test_both_clients_present_a_user_certificate(pki, secured, tmp_path, names, separator):
    text = "".join(separator + pki[name] for name in names.split())
    file = tmp_path / "web.access"
    file.write_bytes(f"{text}servers = {secured.address}\n".replace("\n", " \r\n").encode())

    async def connect():
        async with tidelock.AsyncClient(access=file) as client:
            await client.lock("/lock")

    asyncio.run(connect())
    with tidelock.Client(access=file) as client:
        client.lock("/lock")


def test_an_unusable_file_is_rejected_with_its_cause(pki, secured, tmp_path):
    ca, file = pki["ca.crt"], tmp_path / "web.access"
    for content, cause in [
        (b"key = web.1.SECRET\n", "needs it to connect with TLS"),
        (ca.encode("utf-16"), "UTF-16"),
        (ca.encode("utf-16-be"), "UTF-16"), (b"\x30\x82\x01\x00", "PKCS#12"),
        (ca.replace("CERTIFICATE", "PKCS7").encode(), "PKCS#7"), (ca[:200].encode(), "incomplete"),
        ((ca[:100] + ca[-100:]).encode(), "damaged"),
        ((ca + pki["web.key"]).encode(), "matches none"),
        ((pki["web.crt"] + pki["web.key"]).encode(), "CA certificate is missing"),
        ((ca + pki["web.key"].replace("PRIVATE", "ENCRYPTED PRIVATE")).encode(), "passphrase"),
    ]:
        file.write_bytes(content)
        with pytest.raises(tidelock.ConfigError, match=cause) as caught:
            tidelock.Client(secured.address, access=file)
        assert "SECRET" not in str(caught.value)
    for unreadable in (tmp_path, tmp_path / "absent"):
        with pytest.raises(tidelock.ConfigError):
            tidelock.Client(secured.address, access=unreadable)


def test_clients_share_a_context_only_while_the_file_is_unchanged(pki, secured, tmp_path):
    def context():
        with tidelock.Client(secured.address, access=file, session=None) as client:
            return client._access.target(secured.address).context

    file = tmp_path / "ca.pem"
    file.write_text(pki["ca.crt"])
    assert context() is context()
    file.write_text(pki["web.crt"])
    with pytest.raises(tidelock.Unavailable, match="handshake"):
        context()


@pytest.mark.parametrize("kind, name, valid, invalid", [
    ("DNS", "Locks.Example.com", "locks.EXAMPLE.com", "example.com"),
    ("DNS", "*.example.com", "a.example.com", "a.b.example.com"),
    ("IP Address", "0:0:0:0:0:0:0:1", "::1", "::2"),
    ("DNS", "tidelock:server:prod", "tidelock:server:prod", "localhost"),
])
def test_a_certificate_is_valid_only_for_its_names(kind, name, valid, invalid):
    certificate = {"subjectAltName": [(kind, name)]}
    verify_server(certificate, valid, "")
    with pytest.raises(tidelock.Unavailable):
        verify_server(certificate, invalid, "")


def test_a_denied_follower_names_the_path_and_the_permission(secured, pki):
    servers = secured.address.replace("127.0.0.1", "localhost")
    with tidelock.Client(servers, access=pki["directory"] / "ca.crt", session=None) as client:
        with pytest.raises(tidelock.NotPermitted, match="/app requires the permission 'read'"):
            client.config("/app").follow().next(20)


def test_credentials_come_from_memory(pki, secured, monkeypatch, caplog):
    text = pki["web.crt"] + pki["web.key"] + pki["ca.crt"] + f"servers = {secured.address}\n"
    monkeypatch.setenv("TIDELOCK_ACCESS", "/absent")
    monkeypatch.setattr("tempfile.mkstemp", None)
    caplog.set_level("DEBUG", "tidelock")

    async def connect():
        async with tidelock.AsyncClient(credentials=text.encode()) as client:
            await client.lock("/from-memory")

    asyncio.run(connect())
    vault = [text]
    with tidelock.Client(credentials=lambda: vault[0], session=60) as client:
        lock = client.lock("/from-memory")
        vault.clear()  # the function is called again, and fails
        secured.stop()
        secured.start()
        client.create("/after-restart", guard=lock)
    assert "credentials_failed" in caplog.text
    assert pki["web.key"].splitlines()[1] not in caplog.text


def test_no_error_quotes_credentials(pki, secured):
    def broken():
        raise RuntimeError("SECRET")

    key = "key = web.1.SECRET\n"
    for options, cause in [
        ({"credentials": key}, "needs it to connect with TLS"),
        ({"credentials": key + pki["ca.crt"][:200]}, "incomplete"),
        ({"credentials": ""}, "no setting"), ({"credentials": "/run/SECRET"}, "no setting"),
        ({"credentials": broken}, "raised RuntimeError"), ({"credentials": [key]}, "not list"),
        ({"credentials": key, "access": "file"}, "not both"),
        ({"access": key + pki["ca.crt"]}, "name of a file"),
    ]:
        with pytest.raises(tidelock.ConfigError, match=cause) as caught:
            tidelock.Client(secured.address, **options)
        assert "SECRET" not in str(caught.value)
