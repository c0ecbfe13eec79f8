"""Reads requests of Django and of REST framework alike."""

from __future__ import annotations

from typing import Any, TypeVar

_State = TypeVar("_State")


def plain(request: Any) -> Any:
    """Returns Django's request, which REST framework wraps in its own."""
    return getattr(request, "_request", request)


def authorization(request: Any) -> str:
    """Returns the header ``Authorization``, or "". A site's tests may send bytes or None."""
    header = request.META.get("HTTP_AUTHORIZATION") or ""
    return header.decode("latin-1") if isinstance(header, bytes) else header


def state_of(request: Any, kind: type[_State]) -> _State:
    """Returns the request's one object of a class, and creates it on first use."""
    request, name = plain(request), "_holdfast" + kind.__name__
    # vars() would miss the attributes behind a proxy, and hasattr() is always true for a mock.
    if not isinstance(getattr(request, name, None), kind):
        setattr(request, name, kind())
    return getattr(request, name)
