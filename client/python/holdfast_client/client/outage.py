"""Keeps web requests from waiting in a long outage, because they would use up their server's threads.

The adapters for web frameworks mark each request with :func:`begin_request`. Calls outside a request, such as a job's,
hold up nobody else, so they always wait.
"""

from __future__ import annotations

import math
import threading
import time
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Callable, Iterator, Sequence

from .errors import HoldfastError, UnavailableError
from .node import Node

LONG = 2  # an outage is long once it has lasted this many timeouts
CHECK_INTERVAL = 1.0  # seconds between two checks of a node
IDLE_TIME = 60.0  # seconds without a web request's call after which the checks stop, and the outage is forgotten


class Serving:
    """A web request. Tasks that it has started share this object, and count as jobs once it has ended."""

    has_ended = False


_serving: ContextVar[Serving | None] = ContextVar("serving", default=None)


def begin_request() -> Serving:
    """Marks the current thread or task as serving a web request."""
    serving = Serving()
    _serving.set(serving)
    return serving


def end_request() -> None:
    (_serving.get() or Serving()).has_ended = True


def may_stop_waiting() -> bool:
    """Reports whether the current call belongs to a web request, and is outside :func:`keep_waiting`."""
    serving = _serving.get()
    return serving is not None and not serving.has_ended


@contextmanager
def keep_waiting() -> Iterator[None]:
    """Makes calls wait even in a long outage. It's a decorator for logouts and the like, which nobody would repeat."""
    before = _serving.set(None)
    try:
        yield
    finally:
        _serving.reset(before)


class Outage:
    """A time in which no node works. It checks each node in a thread, so no request has to notice the recovery.

    ``check`` returns the failure of a node within ``timeout`` seconds, or None if the node works.
    """

    def __init__(
        self, since: float, timeout: float, nodes: Sequence[Node], check: Callable[[Node], HoldfastError | None]
    ) -> None:
        self.is_over = False
        self._since, self._timeout, self._check = since, timeout, check
        self._needed = time.monotonic()  # when a web request last made a call
        self._failed = dict.fromkeys(nodes, -math.inf)  # when each node's last failed check began
        self._failure: HoldfastError = UnavailableError("unreachable")
        for node in nodes:
            threading.Thread(target=self._watch, args=(node,), name="holdfast-outage", daemon=True).start()

    def time_left(self) -> float:
        """Returns the seconds for which a web request may still wait.

        There is no limit unless every node has just failed a check. Some platforms suspend a process between requests.
        """
        now = self._needed = time.monotonic()
        if self.is_over or now - min(self._failed.values()) > 2 * (CHECK_INTERVAL + self._timeout):
            return math.inf
        return self._since + LONG * self._timeout - now

    def error(self) -> UnavailableError:
        """Returns the error for a call that doesn't wait. It has the cause of the last failed check."""
        last, seconds = self._failure, time.monotonic() - self._since
        detail = f"no node has worked for {seconds:.0f} s, so web requests don't wait: {last.detail}"
        return UnavailableError(last.code, detail, last.status, last.request_id, last.retry_after)

    def _watch(self, node: Node) -> None:
        try:
            while True:
                time.sleep(CHECK_INTERVAL)
                began = time.monotonic()
                if self.is_over or began - self._needed > IDLE_TIME:
                    return
                failure = self._check(node)
                if failure is None:
                    return
                self._failed[node], self._failure = began, failure
        finally:
            self.is_over = True
