"""Remembers which sessions the current request has ended itself, because only that request may log in again.

A signal receiver that logs a user out has no request, so the thread or task stands for it. With Django's own
middleware, a thread keeps its entries from one request to the next, so each entry has a time.
"""

from __future__ import annotations

from collections import deque
from contextvars import ContextVar
from time import monotonic
from typing import Collection

OLD_ID = "old-id:"  # before the ID of a linked session that has ended because this request changed its user's ID
DELETED = "deleted:"  # before the primary key of a user whom this request has deleted or erased
_REMEMBERED = 1000  # entries per thread or task

_ended: ContextVar[deque[tuple[str, float]]] = ContextVar("ended")


def begin_request() -> None:
    """Starts an empty record, which the current task shares with the tasks that it creates."""
    _ended.set(deque(maxlen=_REMEMBERED))


def note(name: str) -> None:
    """Records what this request has ended: a user's primary key, a hashed session key, or a linked session's ID."""
    if _ended.get(None) is None:
        begin_request()
    _ended.get().append((name, monotonic()))


def has_ended(names: Collection[str | None], since: float) -> bool:
    """Reports whether the request that arrived at ``since`` has ended any of ``names``."""
    entries = tuple(_ended.get(()))  # a copy, because another task may append
    return any(name in names and at >= since for name, at in entries)
