"""TLS: PEM files as people save them, the client's context, and the check of a server's name."""
from __future__ import annotations

import base64
import binascii
import contextlib
import functools
import ipaddress
import os
import re
import ssl
from typing import Any, Dict, Iterator, List, NamedTuple, Optional, Tuple, Type

from ._access import PEM_BLOCK
from .errors import make_error

CONTEXTS_MAX = 8  # clients with the same PEM text share a context, which is expensive to create
MFD_CLOEXEC = 1
ROLE = "tidelock:server:"  # precedes the cluster's name in certificates of `tidelock cert new`
PARTIAL_CHAIN = 0x80000  # ssl.VERIFY_X509_PARTIAL_CHAIN, which needs Python 3.10


class Certificate(NamedTuple):
    der: bytes
    not_after: bytes
    self_issued: bool


@functools.lru_cache(CONTEXTS_MAX)
def make_context(text: bytes, file: str, kind: Type[ssl.SSLContext]) -> ssl.SSLContext:
    """Trusts the CAs in `text`, and presents the certificate that matches its key, if any."""
    try:
        certificates, key = _read_blocks(text)
        context = kind(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False  # verify_server() checks the name
        context.verify_flags |= PARTIAL_CHAIN
        if key:
            own = _present(context, certificates, key)
            certificates = [c for c in certificates if c.self_issued or c != own and _is_ca(c)]
        if not certificates:
            raise ValueError("the CA certificate is missing: append the cluster's ca.pem")
        context.load_verify_locations(cadata=b"".join(c.der for c in certificates))
        return context
    except (binascii.Error, IndexError, ssl.SSLError):
        raise make_error("config", f"{file}: a PEM block is damaged: copy the file again") from None
    except ValueError as cause:
        raise make_error("config", f"{file}: {cause}") from None


def _read_blocks(text: bytes) -> Tuple[List[Certificate], bytes]:
    blocks = PEM_BLOCK.findall(text)
    if len(blocks) != text.count(b"-----BEGIN "):
        raise ValueError("a PEM block is incomplete: copy the whole file")
    certificates, keys = [], []
    for label, body in blocks:
        if label == b"ENCRYPTED PRIVATE KEY" or b"Proc-Type:" in body:
            raise ValueError("the private key is protected by a passphrase: "
                             "remove the passphrase with `openssl pkey`")
        if label.endswith(b"CERTIFICATE"):
            certificates.append(_parse(base64.b64decode(body)))
        elif label.endswith(b"PRIVATE KEY"):
            keys.append(_pem(label, base64.b64decode(body)))
        elif label == b"PKCS7":
            raise ValueError("the file is in PKCS#7 format: convert it to PEM with "
                             "`openssl pkcs7 -print_certs`")
    if len(keys) > 1:
        raise ValueError("more than one private key found: keep only one")
    return certificates, b"".join(keys)


def _pem(label: bytes, der: bytes) -> bytes:
    return b"-----BEGIN %s-----\n%s-----END %s-----\n" % (label, base64.encodebytes(der), label)


def _element(der: bytes, at: int) -> Tuple[int, int]:
    """Returns where the contents of a DER element start and end."""
    size, start = der[at + 1], at + 2
    if size > 0x80:
        size, start = int.from_bytes(der[start:start + size - 0x80], "big"), start + size - 0x80
    return start, start + size


def _fields(der: bytes) -> List[bytes]:
    at, end = _element(der, 0)
    fields = []
    while at < end:
        fields.append(der[at:_element(der, at)[1]])
        at += len(fields[-1])
    return fields


def _parse(der: bytes) -> Certificate:
    """Reads the few fields that the ssl module offers only for a peer's certificate."""
    fields = [field for field in _fields(_fields(der)[0]) if field[0] != 0xa0]
    issuer, not_after, subject = fields[2], _fields(fields[3])[1], fields[4]
    # A two-digit year has a lower tag than a four-digit year, so these bytes sort by time.
    return Certificate(der[:_element(der, 0)[1]], not_after, issuer == subject)


def _is_ca(certificate: Certificate) -> bool:
    probe = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    probe.load_verify_locations(cadata=certificate.der)
    return probe.cert_store_stats()["x509_ca"] > 0


def _present(context: ssl.SSLContext, certificates: List[Certificate], key: bytes) -> Certificate:
    """Of the certificates that match the key, selects the one that expires last."""
    issuers = [c for c in certificates if not c.self_issued and _is_ca(c)]
    for own in sorted(certificates, key=lambda c: c.not_after, reverse=True):
        chain = b"".join(_pem(b"CERTIFICATE", c.der) for c in (own, *issuers))
        with _private_file(chain + key) as path, contextlib.suppress(ssl.SSLError):
            # A failed attempt leaves its certificate in the context.
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_cert_chain(path)
            context.load_cert_chain(path)
            return own
    raise ValueError("the private key matches none of the certificates")


def _memory_file() -> Optional[int]:
    """A Python that was built for an old C library, such as conda's, has no `os.memfd_create`."""
    if not os.path.isdir("/proc/self/fd"):
        return None
    if hasattr(os, "memfd_create"):
        return os.memfd_create("tidelock")
    import ctypes  # some builds lack this module
    create = getattr(ctypes.CDLL(None), "memfd_create", None)
    descriptor: int = create(b"tidelock", MFD_CLOEXEC) if create else -1
    return descriptor if descriptor >= 0 else None


@contextlib.contextmanager
def _private_file(data: bytes) -> Iterator[str]:
    """The ssl module loads keys only from files. On Linux, this file never reaches a disk."""
    descriptor = _memory_file()
    in_memory, path = descriptor is not None, f"/proc/self/fd/{descriptor}"
    if descriptor is None:
        import tempfile  # only now, because it is slow to load
        descriptor, path = tempfile.mkstemp()
    try:
        os.write(descriptor, data)
        yield path
    finally:
        os.close(descriptor)
        if not in_memory:
            os.unlink(path)


def verify_server(certificate: Optional[Dict[str, Any]], host: str, cluster: str) -> None:
    """Checks that a certificate with a trusted chain belongs to a server of this cluster."""
    certificate = certificate or {}
    names = certificate.get("subjectAltName", ())
    clusters = [name[len(ROLE):] for kind, name in names if kind == "URI" and name.startswith(ROLE)]
    if clusters:
        if cluster and cluster not in clusters:
            raise make_error("wrong_cluster", "the server's certificate belongs to cluster "
                             f"{clusters[0]}, but the access file is for cluster {cluster}")
    elif not _is_valid_for(certificate, host):
        raise make_error("unreachable", f"the server's certificate is not valid for {host}: "
                                        "connect with a host name that the certificate lists")


def _is_valid_for(certificate: Dict[str, Any], host: str) -> bool:
    names = certificate.get("subjectAltName", ())
    address = _ip_address(host)
    if address and any(kind == "IP Address" and _ip_address(name) == address
                       for kind, name in names):
        return True
    patterns = [name for kind, name in names if kind == "DNS"] or [
        name for part in certificate.get("subject", ()) for kind, name in part
        if kind == "commonName"]
    host = host.lower()
    return any(pattern == host or not address and _matches_wildcard(pattern, host)
               for pattern in map(str.lower, patterns))


def _matches_wildcard(pattern: str, host: str) -> bool:
    """One star may be at the start or end of the first label, if another label follows."""
    label, _, parent = pattern.partition(".")
    start, star, end = label.partition("*")
    if not star or start and end or "*" in end + parent or not parent \
            or label != "*" and "xn--" in (label[:4], host[:4]):
        return False
    middle = "[a-z0-9-]+" if label == "*" else "[a-z0-9-]*"
    return bool(re.fullmatch(re.escape(start) + middle + re.escape(f"{end}.{parent}"), host))


def _ip_address(text: str) -> object:
    try:
        return ipaddress.ip_address(text.strip())
    except ValueError:
        return None
