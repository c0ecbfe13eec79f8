"""Detects writes from pages of other sites, which could act in the name of a visitor."""

from typing import Callable, Mapping, Optional
from urllib.parse import urlsplit

READ_METHODS = ("GET", "HEAD", "OPTIONS", "TRACE")
SOCKET = "WEBSOCKET"  # stands for the method if an adapter knows that the request belongs to a socket


def is_write(method: str, headers: Mapping[str, str]) -> bool:
    """Reports whether a request may change something. A WebSocket's handshake counts, because its page can send
    messages with the user's session. ``headers`` has lower-case names.
    """
    return method not in READ_METHODS or "sec-websocket-key" in headers or "sec-websocket-version" in headers


def is_navigation(headers: Mapping[str, str]) -> bool:
    """Reports whether the browser will show the response as a page. Browsers send Sec-Fetch-Mode only over https."""
    mode = headers.get("sec-fetch-mode")
    return mode == "navigate" if mode else "text/html" in headers.get("accept", "")


def other_site(method: str, headers: Mapping[str, str], is_own: Callable[[str], bool]) -> Optional[str]:
    """Returns None if a request is allowed, and otherwise the origin of the page that has sent it.

    ``headers`` has lower-case names. ``is_own`` reports whether an origin belongs to the application. A request without
    an origin is allowed, because it does not come from a browser. A read is always allowed: visitors follow links, and
    identity providers redirect them back with a GET.
    """
    if not is_write(method, headers):
        return None
    site = headers.get("sec-fetch-site")
    if site in ("same-origin", "none"):  # "none" means that the user has entered the address
        return None
    origin = headers.get("origin") or _origin_of(headers.get("referer") or "")
    if not origin:
        return "an unknown site" if site else None
    return None if is_own(origin) else origin


def _origin_of(url: str) -> str:
    try:
        parts = urlsplit(url)
    except ValueError:
        return "null"
    return f"{parts.scheme}://{parts.netloc}" if parts.netloc else ""
