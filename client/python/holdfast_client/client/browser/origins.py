"""Detects writes from pages of other sites, which could act in the name of a visitor."""

import re
from ipaddress import IPv6Address
from typing import Callable, Mapping
from unicodedata import normalize
from urllib.parse import urlsplit

READ_METHODS = ("GET", "HEAD", "OPTIONS", "TRACE")
SOCKET = "WEBSOCKET"  # stands for the method if an adapter knows that the request belongs to a socket

_DEFAULT_PORTS = {"http": 80, "https": 443}
_ORIGIN = re.compile(r"([a-z][a-z0-9+.-]*)://(\[[0-9a-f:.]+\]|[^ *%/\\?#@:<>^|\[\]]+)(?::([0-9]*))?/*")
_UNUSUAL = re.compile(r"[^\w.:/\[\], -]", re.ASCII)


def parse_origin(text: str) -> str:
    """Returns an entry of ``trusted_origins`` as browsers send it, in lower case. Raises a ValueError if it's invalid.

    The nodes and the other clients are tested with the same cases, in ``client/testdata/origins.json``.
    """
    fault = ValueError(f'trusted_origins {text!r}: must be scheme://host[:port], such as "https://app.example.com"')
    match = _ORIGIN.fullmatch(normalize("NFKC", text).lower())
    if not match or not text.isprintable():
        raise fault
    scheme, host, port = match.groups()
    if port and not 1 <= int(port) <= 65535:
        raise fault
    try:
        host = _ascii_host(host)
    except ValueError:
        raise fault from None
    has_port = port and int(port) != _DEFAULT_PORTS.get(scheme)
    return f"{scheme}://{host}:{int(port)}" if has_port else f"{scheme}://{host}"


def _ascii_host(host: str) -> str:
    if host.startswith("["):
        return f"[{IPv6Address(host[1:-1])}]"
    # Unlike browsers, the codec "idna" turns ß into ss, which is somebody else's domain.
    return ".".join(each if each.isascii() else "xn--" + each.encode("punycode").decode() for each in host.split("."))


def is_write(method: str, headers: Mapping[str, str]) -> bool:
    """Reports whether a request may change something. A WebSocket's handshake counts, because its page can send
    messages with the user's session. ``headers`` has lower-case names.
    """
    return method not in READ_METHODS or "sec-websocket-key" in headers or "sec-websocket-version" in headers


def is_navigation(headers: Mapping[str, str]) -> bool:
    """Reports whether the browser will show the response as a page. Browsers send Sec-Fetch-Mode only over https."""
    mode = headers.get("sec-fetch-mode")
    return mode == "navigate" if mode else "text/html" in headers.get("accept", "")


def is_foreign(method: str, headers: Mapping[str, str], is_own: Callable[[str], bool]) -> bool:
    """Reports whether a request is a write from a page of another origin.

    ``headers`` has lower-case names. ``is_own`` reports whether an origin belongs to the application. A request without
    an origin is allowed, because it does not come from a browser. A read is always allowed: visitors follow links, and
    identity providers redirect them back with a GET.
    """
    if not is_write(method, headers):
        return False
    site = headers.get("sec-fetch-site")
    if site in ("same-origin", "none"):  # "none" means that the user has entered the address
        return False
    origin = _page_origin(headers)
    return not is_own(origin) if origin else bool(site)


def origin_and_host(headers: Mapping[str, str]) -> str:
    """Quotes the headers that didn't match. Anybody can send them, and an app may put the message into a page or a log.

    ``headers`` has lower-case names.
    """
    values = {"Origin": _page_origin(headers), "Host": headers.get("host", "")}
    if "x-forwarded-host" in headers:
        values["X-Forwarded-Host"] = headers["x-forwarded-host"]
    return ", ".join(f'{name} "{_UNUSUAL.sub("?", value[:100])}"' for name, value in values.items())


def _page_origin(headers: Mapping[str, str]) -> str:
    return headers.get("origin") or _origin_of(headers.get("referer") or "")


def _origin_of(url: str) -> str:
    try:
        parts = urlsplit(url)
    except ValueError:
        return "null"
    return f"{parts.scheme}://{parts.netloc}" if parts.netloc else ""
