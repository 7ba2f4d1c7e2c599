"""Where the servers are and how to authenticate: options, the environment and access files."""
from __future__ import annotations

import logging
import os
import re
import socket
import stat
import sys
from typing import TYPE_CHECKING, Callable, Dict, List, Optional, Sequence, Tuple, Union

from ._log import log_later
from .errors import Error, make_error

if TYPE_CHECKING:
    import ssl

Servers = Union[str, Sequence[str], None]
File = Union[str, "os.PathLike[str]", None]
Credentials = Union[str, bytes, Callable[[], Union[str, bytes]], None]

DEFAULT_PORT = 7400
FILE_BYTES_MAX = 16 << 20
PEM_BLOCK = re.compile(rb"-----BEGIN ([^\r\n]+?)-----(.*?)-----END \1-----", re.S)
_ADDRESS = re.compile(r"(?:\[([0-9A-Fa-f:.]+(?:%\w+)?)\]|([^:\[\]/\x00-\x20]+))(?::([0-9]{1,5}))?")
_OPTION = "the option `credentials`"
_FILE_TEXT = re.compile(r"\n|-----BEGIN |^\s*key\s*=")
_SETTINGS = ("cluster", "servers", "key")
_VALUE = re.compile(r"""(["'])((?:(?!\1).)*)\1\s*(?:#.*)?""")


class Target:
    """One server, with the credentials for one connection to it."""

    def __init__(self, address: str, servers: List[str], settings: Dict[str, str],
                 context: Optional[ssl.SSLContext]) -> None:
        self.servers = servers
        self.key, self.cluster = settings.get("key", ""), settings.get("cluster", "")
        self.unix_path = address[5:] if address.startswith("unix:") else ""
        self.host, self.port = ("", 0) if self.unix_path else _split(address)
        self.context = None if self.unix_path else context
        # This is equal only for the same user.
        self.identity = self.key.rsplit(".", 2)[0], self.context, self.unix_path
        self.server_name = self.host[:-1] if self.host.endswith(".") else self.host


class Access:
    """Rereads the access file for each connection, so that keys and CAs can be rotated."""

    def __init__(self, servers: Servers, file: File, credentials: Credentials = None) -> None:
        if file and credentials is not None:
            raise _config("pass either `access` or `credentials`, but not both")
        self.credentials, self.fetched = credentials, b""
        file = file or (_variable("TIDELOCK_ACCESS") if credentials is None else None)
        if file and _FILE_TEXT.search(os.fsdecode(file)):  # later errors would quote the secret
            raise _config("`access` and TIDELOCK_ACCESS must be the name of a file: pass the text "
                          "of an access file as `credentials`")
        # Paths are made absolute because the process may change its directory.
        self.ca_files = [os.path.abspath(name.strip()) for name in
                         _variable("TIDELOCK_TLS").split(",") if name.strip()]
        self.files = [os.path.abspath(file)] if file else self.ca_files
        self.source = ", ".join(self.files) if credentials is None else _OPTION
        self.given = servers if isinstance(servers, str) else ",".join(servers or ())
        self.fallback = os.environ.get("TIDELOCK_SERVERS", "")
        self.cached: Optional[Tuple[bytes, ssl.SSLContext]] = None

    def servers(self) -> List[str]:
        """Checks the whole configuration, and returns the configured servers."""
        servers, _, context = self._load()
        for address in servers:
            self._require_tls(address, context)
        return servers

    def target(self, address: str) -> Target:
        servers, settings, context = self._load()
        self._require_tls(address, context)
        return Target(address, servers, settings, context)

    def _load(self) -> Tuple[List[str], Dict[str, str], Optional[ssl.SSLContext]]:
        text = _read_files(self.files) if self.credentials is None else self._fetch()
        settings = _parse_settings(PEM_BLOCK.sub(b"\n", text).decode(), self.source)
        if self.files and not text.strip() and not (self.given or self.fallback):
            raise _config(f"{self.source} is empty: export the access file again")
        servers = _parse_servers(self.given, "the option `servers`") if self.given \
            else _parse_servers(settings["servers"], self.source) if settings.get("servers") \
            else _parse_servers(self.fallback, "TIDELOCK_SERVERS")
        source = self.source
        if b"-----BEGIN " not in text:
            source, text = ", ".join(self.ca_files), _read_files(self.ca_files)
        if not text:
            return servers, settings, None
        import ssl  # only now, because loading OpenSSL is slow

        from ._tls import make_context
        cached = self.cached
        # gevent may have replaced the class since then, in a worker of a preloaded application.
        if not cached or cached[0] != text or type(cached[1]) is not ssl.SSLContext:
            cached = self.cached = text, make_context(text, source, ssl.SSLContext)
        return servers, settings, cached[1]

    def _fetch(self) -> bytes:
        """An outage of a secret manager must not cost the session."""
        try:
            self.fetched = _fetch(self.credentials)
        except Error as error:
            if not self.fetched:
                raise
            log_later(lambda log: log(), logging.WARNING, "credentials_failed",
                      {"cause": str(error)})
        return self.fetched

    def _require_tls(self, address: str, context: Optional[ssl.SSLContext]) -> None:
        if self.source and not context and not address.startswith("unix:"):
            raise _config(f"{self.source}: the CA certificate is missing, and the client needs "
                          "it to connect with TLS: append the cluster's ca.pem, in PEM format")


def _config(message: str) -> Error:
    return make_error("config", message)


def _variable(name: str) -> str:
    """`docker run --env-file` passes quotes on."""
    value = os.environ.get(name, "").strip()
    return value[1:-1] if len(value) > 1 and value[0] == value[-1] and value[0] in "\"'" else value


def _read_files(files: List[str]) -> bytes:
    return b"\n".join(_lines(_read(file), file) for file in files)


def _fetch(credentials: Credentials) -> bytes:
    try:
        text = credentials() if callable(credentials) else credentials
    except Exception as cause:  # its message is logged nowhere, because it may contain a secret
        raise _config(f"the function `credentials` raised {type(cause).__name__}") from cause
    if not isinstance(text, (str, bytes)):
        raise _config("the option `credentials` must be a str, bytes, or a plain function that "
                      f"returns one of them, not {type(text).__name__}")
    data = _lines(text.encode(errors="replace") if isinstance(text, str) else text, _OPTION)
    if b"-----BEGIN " not in data and not _parse_settings(data.decode(), _OPTION):
        raise _config("the option `credentials` contains no setting and no PEM block: pass the "
                      "text of an access file, or pass the file's name as `access`")
    return data


def _lines(data: bytes, source: str) -> bytes:
    """Removes indentation and comment lines. A certificate in a comment must not be trusted."""
    if data[:1] == b"\x30" and data[1:2] in (b"\x80", b"\x81", b"\x82", b"\x83"):
        raise _config(f"{source} is in DER, PKCS#7 or PKCS#12 format: convert it to PEM with "
                      "openssl")
    if data[:2] in (b"\xff\xfe", b"\xfe\xff") or b"\0" in data[:2]:
        raise _config(f"{source} is encoded as UTF-16: save it as UTF-8")
    text = data.decode("utf-8", "replace").replace("\ufeff", "")
    lines = (line.strip() for line in re.split(r"[\r\n]", text))
    return "\n".join(line for line in lines if not line.startswith(("#", ";"))).encode()


def _parse_settings(text: str, file: str) -> Dict[str, str]:
    """No error quotes a line, because it may be part of a secret."""
    if "-----END " in text and "-----BEGIN " not in text:
        raise _config(f"{file}: a PEM END line has no matching BEGIN line: "
                      "copy or remove the whole block")
    settings = {}
    for name, equals, value in (line.partition("=") for line in text.split("\n")):
        name, value = name.strip().lower(), value.strip()
        for meant in _SETTINGS if equals and name not in _SETTINGS else ():
            if _is_typo(name, meant):
                raise _config(f"{file}: unknown setting '{name}'; did you mean {meant}?")
        if not equals or name not in _SETTINGS:
            continue
        quoted = _VALUE.fullmatch(value)
        if value.startswith(('"', "'")) and not quoted:
            raise _config(f"{file}: the value of {name} has no closing quote, or the closing quote "
                          "is followed by text that is not a # comment")
        settings[name] = quoted[2] if quoted else re.split(r"(?:^|\s)#", value)[0].strip()
    return settings


def _is_typo(word: str, meant: str) -> bool:
    """Whether one character was added, omitted or replaced, or two were swapped."""
    while word and meant and word[0] == meant[0]:
        word, meant = word[1:], meant[1:]
    return meant[1:] in (word, word[1:]) or word[1:] == meant or word == meant[1::-1] + meant[2:]


def _read(file: str) -> bytes:
    try:
        if not stat.S_ISREG(os.stat(file).st_mode):
            raise _config(f"{file} must be a regular file, because the client rereads it "
                          "for each connection")
        with open(file, "rb") as opened:
            data = opened.read(FILE_BYTES_MAX + 1)
    except OSError as cause:
        raise _config(f"{file}: {cause.strerror}") from cause
    if len(data) > FILE_BYTES_MAX:
        raise _config(f"{file} is larger than 16 MiB, which is too large for an access file or a "
                      "PEM file: check the path")
    return data


def _parse_servers(text: str, source: str) -> List[str]:
    servers = [address for address in re.split(r"""[\s,;"'\ufeff]+""", text) if address]
    if not servers:
        raise _config("no servers specified: pass servers=\"HOST:PORT\", or set TIDELOCK_SERVERS")
    for address in servers:
        if not address.startswith("unix:") or address == "unix:":
            _split(address, source)
    return servers


def _split(address: str, source: str = "the server list") -> Tuple[str, int]:
    match = _ADDRESS.fullmatch(address)
    port = int(match[3] or DEFAULT_PORT) if match else 0
    if not match or not 0 < port < 65536:
        raise _config(f"'{address}' in {source} is not a server address: use HOST:PORT or "
                      "unix:PATH")
    return match[1] or match[2], port


def process_name(name: str) -> str:
    """Returns the name that `tidelock why` shows: by default, program@host:pid."""
    if not name:
        program = os.path.basename(sys.argv[0] if getattr(sys, "argv", None) else "")
        program = "python" if program in ("", "-", "-c", "__main__.py") else program
        name = f"{program[:24]}@{socket.gethostname()[:29]}:{os.getpid()}"
    return re.sub(r"[^!-~]", "_", name)[:63]
