"""A lock that is shared by all processes of a site."""

import threading
import time
from types import SimpleNamespace
from typing import Any, Optional

from .client import Items
from .client.items import LONGEST


class LockError(Exception):
    """A lock could not be acquired in time, or had expired before it was released."""


class Lock:
    """A lock, stored as an item that only one holder can create. Its methods are those of redis-py, which django-redis
    uses.

    The lock expires after ``timeout`` seconds if its holder does not release it, for example after a crash. None and 0
    mean the maximum, 400 days. ``blocking_timeout`` is the maximum wait in seconds, or None to wait without a limit.
    ``sleep`` is the number of seconds between two attempts. With ``thread_local``, only the thread that has acquired
    the lock can release it. If ``blocking`` is False, ``acquire`` and ``with`` don't wait.
    """

    def __init__(
        self,
        items: Items,
        key: str,
        timeout: Optional[float],
        sleep: float = 0.1,
        blocking_timeout: Optional[float] = None,
        thread_local: bool = False,
        blocking: bool = True,
    ) -> None:
        self._items = items
        self._key = key
        self._timeout = float(timeout or LONGEST)
        self._sleep = sleep
        self._blocking = blocking
        self._blocking_timeout = blocking_timeout
        self._held: Any = threading.local() if thread_local else SimpleNamespace()  # the holder's etag and expiry

    def acquire(
        self,
        blocking: Optional[bool] = None,
        blocking_timeout: Optional[float] = None,
        *,
        sleep: Optional[float] = None,
    ) -> bool:
        """Acquires the lock, and waits while another holder has it. Returns False if the wait would exceed
        ``blocking_timeout``. If ``blocking`` is False, it does not wait. The arguments default to the lock's.
        """
        blocking = self._blocking if blocking is None else blocking
        sleep = self._sleep if sleep is None else sleep
        limit = self._blocking_timeout if blocking_timeout is None else blocking_timeout
        deadline = None if limit is None else time.monotonic() + limit
        while True:
            etag = self._items.store(self._key, b"", self._timeout, if_absent=True)
            if etag is not None:
                self._held.etag, self._held.expiry = etag, time.monotonic() + self._timeout
                return True
            if not blocking or (deadline is not None and time.monotonic() + sleep > deadline):
                return False
            time.sleep(sleep)

    def release(self) -> None:
        """Releases the lock. Raises a LockError if it has expired, because another holder may have had it since."""
        etag = self._etag()
        self._held.etag = None
        if not self._items.delete(self._key, if_match=etag):
            raise self._expired()

    def locked(self) -> bool:
        """Reports whether anybody holds the lock."""
        return self._items.get(self._key) is not None

    def owned(self) -> bool:
        """Reports whether this object holds the lock, and the lock has not expired."""
        item = self._items.get(self._key)
        return item is not None and item.etag == getattr(self._held, "etag", None)

    def extend(self, additional_time: float, replace_ttl: bool = False) -> bool:
        """Adds seconds to the time after which the lock expires. With ``replace_ttl``, it expires after
        ``additional_time`` from now. Raises a LockError if it has expired already.
        """
        etag = self._etag()
        # Use our own record of the expiry. Nodes report whole seconds, so each extension would lose a fraction.
        now = time.monotonic()
        seconds = float(additional_time) + (0 if replace_ttl else self._held.expiry - now)
        # A touch keeps the ETag, so the holder keeps the lock even if the response is lost.
        if not self._items._touch(self._key, max(seconds, 1), etag):
            raise self._expired()
        self._held.expiry = now + seconds
        return True

    def reacquire(self) -> bool:
        """Starts the timeout of the lock again. Raises a LockError if the lock has expired."""
        return self.extend(self._timeout, replace_ttl=True)

    def _etag(self) -> str:
        etag = getattr(self._held, "etag", None)
        if etag is None:
            raise LockError(f"the lock {self._key!r} is not held: call acquire() first, and release() only once")
        return etag

    def _expired(self) -> LockError:
        return LockError(
            f"the lock {self._key!r} was deleted, or has expired after {self._timeout:g} s: use a longer timeout"
        )

    def __enter__(self) -> "Lock":
        if not self.acquire():
            waited = self._blocking_timeout if self._blocking else 0
            raise LockError(f"the lock {self._key!r} was not free within {waited} s")
        return self

    def __exit__(self, *_: Any) -> None:
        self.release()
