"""Reads requests of Django and of REST framework alike."""

from __future__ import annotations

from contextlib import contextmanager
from typing import Any, Iterator, TypeVar

from django.core.handlers.asgi import ASGIRequest
from django.db import connections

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


@contextmanager
def releasing_connections(request: Any) -> Iterator[None]:
    """Releases the database connections that a read before the view has opened. The view may need no database, and a
    stream would hold a connection until it ends.
    """
    unused = [each for each in connections.all() if each.connection is None]
    try:
        yield
    finally:
        for each in unused:
            if isinstance(request, ASGIRequest):  # no later request reuses it, whatever CONN_MAX_AGE says
                each.close()
            else:
                each.close_if_unusable_or_obsolete()
