"""Detects writes from pages of other sites, which could act in the name of a visitor."""

from typing import Callable, Mapping, Optional
from urllib.parse import urlsplit


def other_site(method: str, headers: Mapping[str, str], is_own: Callable[[str], bool]) -> Optional[str]:
    """Returns None if a request is allowed, and otherwise the origin of the page that has sent it.

    ``headers`` has lower-case names. ``is_own`` reports whether an origin belongs to the application. A request without
    an origin is allowed, because it does not come from a browser. A GET is always allowed: visitors follow links, and
    identity providers redirect them back with a GET.
    """
    if method in ("GET", "HEAD", "OPTIONS", "TRACE"):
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
