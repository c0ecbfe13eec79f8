"""Objects that each process builds for itself, on first use.

Servers such as gunicorn with ``--preload`` import an application, then fork, and then may let gevent patch the standard
library. A lock, a thread pool, or a TLS context from before that doesn't work in the workers.
"""

import os
import threading
from typing import Any, Callable, Dict, Generic, TypeVar

T = TypeVar("T")


class PerProcess(Generic[T]):
    """Returns the result of ``build`` for this process."""

    def __init__(self, build: Callable[[], T]) -> None:
        self._build = build
        self._built: Dict[int, T] = {}

    def __call__(self) -> T:
        process = os.getpid()
        if process not in self._built:
            self._built.setdefault(process, self._build())  # if two threads build one, both get the same
        return self._built[process]


def process_lock() -> "PerProcess[Any]":
    return PerProcess(lambda: threading.Lock())  # gevent replaces threading.Lock
