"""A lock that is shared by all processes of a site."""

import logging
import threading
import time
import weakref
from types import SimpleNamespace
from typing import Any, Optional

from .client import HoldfastError, Items
from .client.outage import keep_waiting

_LEASE = 60  # seconds by which a lock without a timeout outlives its holder
_RENEW_EVERY = 10  # seconds, so that several renewals in a row may fail

logger = logging.getLogger("django_holdfast")


class LockError(Exception):
    """A lock could not be acquired in time, or had expired before it was released."""


class _Renewal:
    """Renews a held lock in a daemon thread, until it's stopped or collected, or the lock is lost."""

    def __init__(self, items: Items, key: str, etag: str) -> None:
        self._items, self._key, self._etag = items, key, etag  # its own ETag: the lock's may be local to a thread
        self.expiry = time.monotonic() + _LEASE
        self.stopped = threading.Event()
        arguments = weakref.ref(self), self.stopped
        self.thread = threading.Thread(target=self._run, args=arguments, name="holdfast-lock", daemon=True)
        try:
            self.thread.start()
        except RuntimeError as error:  # at the interpreter's exit, or at the limit of threads
            logger.warning("the lock %r expires in %d s, so pass a timeout if that's too short: %s", key, _LEASE, error)

    @staticmethod
    def _run(reference: "weakref.ref[_Renewal]", stopped: threading.Event) -> None:
        while not stopped.wait(_RENEW_EVERY):
            renewal = reference()
            if renewal is None or not renewal._renew():
                return
            del renewal  # or it could never be collected

    def _renew(self) -> bool:
        """Reports whether the lock may still be held."""
        now = time.monotonic()
        try:
            if not self._items._touch(self._key, _LEASE, self._etag):
                return False
            self.expiry = now + _LEASE
        except HoldfastError as error:
            logger.warning("the lock %r was not renewed, trying again soon: %s", self._key, str(error))
        return True


class Lock:
    """A lock, stored as an item that only one holder can create. Its methods are those of redis-py, which django-redis
    uses.

    The lock expires after ``timeout`` seconds if its holder does not release it, for example after a crash. With None
    or 0, it lasts until it's released: a thread renews it for 60 seconds at a time, until ``extend`` is called or this
    object is collected.

    ``blocking_timeout`` is the maximum wait in seconds, or None to wait without a limit.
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
        self._timeout = float(timeout or _LEASE)
        self._renews = not timeout
        self._sleep = sleep
        self._blocking = blocking
        self._blocking_timeout = blocking_timeout
        self._held: Any = threading.local() if thread_local else SimpleNamespace()  # etag, expiry, and renewal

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
                self._held.renewal = _Renewal(self._items, self._key, etag) if self._renews else None
                return True
            if not blocking or (deadline is not None and time.monotonic() + sleep > deadline):
                return False
            time.sleep(sleep)

    @keep_waiting()
    def release(self) -> None:
        """Releases the lock. Raises a LockError if it has expired, because another holder may have had it since."""
        etag = self._etag()
        self._stop_renewal()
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

    @keep_waiting()
    def extend(self, additional_time: float, replace_ttl: bool = False) -> bool:
        """Adds seconds to the time after which the lock expires. With ``replace_ttl``, it expires after
        ``additional_time`` from now. Raises a LockError if it has expired already. The lock is no longer renewed.
        """
        etag = self._etag()
        renewal = self._stop_renewal()
        if renewal:
            if renewal.thread.is_alive():
                renewal.thread.join()  # a renewal that is under way would overwrite the new expiry
            self._held.expiry = renewal.expiry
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
        etag = self._etag()
        try:
            return self.extend(self._timeout, replace_ttl=True)
        finally:  # also after an outage, which the lock may survive
            self._held.renewal = _Renewal(self._items, self._key, etag) if self._renews else None

    def _stop_renewal(self) -> Optional[_Renewal]:
        renewal, self._held.renewal = self._held.renewal, None
        if renewal:
            renewal.stopped.set()
        return renewal

    def _etag(self) -> str:
        etag = getattr(self._held, "etag", None)
        if etag is None:
            raise LockError(f"the lock {self._key!r} is not held: call acquire() first, and release() only once")
        return etag

    def _expired(self) -> LockError:
        if self._renews:
            return LockError(
                f"the lock {self._key!r} was deleted, or has expired after extend() or {_LEASE} s without a renewal: "
                "another holder may have had it since"
            )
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
