"""Keeps two imports of ``user_sessions`` apart. The second would take the first's sessions for an interrupted run's."""

from __future__ import annotations

import threading
import time
from contextlib import contextmanager, suppress
from typing import Callable, Iterator

from django.core.management import CommandError

from .._token_sessions import imported
from ..client import HoldfastError
from ..locks import Lock, LockError

KEY = "user_sessions.lock"
EXPIRY_SECONDS = 60
RENEWAL_SECONDS = 1


@contextmanager
def import_lock() -> Iterator[Callable[[], None]]:
    """Holds and renews the lock. Call the yielded function before a write: it raises if the lock is lost."""
    lock, renewed = Lock(imported.imports(), KEY, EXPIRY_SECONDS), time.time()  # monotonic() stops in a suspend
    if not lock.acquire(blocking=False):
        raise CommandError(
            "Another import is running, so nothing was changed. If it was killed, repeat this command in a minute."
        )
    renewing, finished = threading.Lock(), threading.Event()
    failure: HoldfastError | None = None

    def renew() -> None:
        nonlocal renewed, failure
        with renewing:
            if failure:  # or else each thread would wait for its own timeout, one after another
                raise failure
            now = time.time()
            if abs(now - renewed) >= RENEWAL_SECONDS:
                try:
                    lock.reacquire()
                except HoldfastError as error:
                    failure = error
                    raise
                renewed = now

    def keep_renewing() -> None:
        while not finished.wait(EXPIRY_SECONDS / 12):
            with suppress(HoldfastError, LockError):  # the import's own next renewal decides
                lock.reacquire()

    thread = threading.Thread(target=keep_renewing, daemon=True)
    thread.start()
    try:
        yield renew
    except LockError as error:
        raise CommandError("This import lost its lock and stopped. Unless another took over, run it again.") from error
    finally:
        finished.set()
        with suppress(HoldfastError, LockError):  # the lock expires anyway
            lock.release()
        thread.join()
