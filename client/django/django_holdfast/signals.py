"""Events of sessions with a token, as Django signals::

    @receiver(session_suspicious)
    def warn(sender, event, **kwargs):
        mail(event.user_id, f"Was that you? {event.reason}")

``manage.py session_events`` sends them, for events on all nodes. ``event`` is a :class:`.models.SessionEvent`. Each
event is sent at least once, in order.
"""

import logging
import time
from inspect import iscoroutinefunction
from typing import Any, Callable

from asgiref.sync import async_to_sync
from django.db import Error, InterfaceError, OperationalError, connections
from django.dispatch import Signal

from .models import SessionEvent

_RETRIES = 3  # after a database error, each while the database is up

session_created = Signal()
session_updated = Signal()  # the data of the session has changed
session_refreshed = Signal()  # the idle timeout of the session was reset
session_rotated = Signal()  # the session has a new token
session_revoked = Signal()
session_expired = Signal()
session_evicted = Signal()  # the user had too many sessions
session_suspicious = Signal()  # another client or an old token was used: the session may be stolen

logger = logging.getLogger("django_holdfast")


def send(event):
    """Sends the signal of an event. Errors of a receiver are logged, and do not affect other receivers or events.

    If a receiver has lost its database, this waits for the database, and calls that receiver again.
    """
    signal = globals().get(f"session_{event.type}")
    if signal is None:
        return  # a newer release of the cluster has added this type of event
    for receiver, answer in signal.send_robust(sender=SessionEvent, event=event):
        for _ in range(_RETRIES):
            if isinstance(answer, (OperationalError, InterfaceError)):
                _wait_for_databases()
                answer = _call(receiver, signal=signal, sender=SessionEvent, event=event)
        if isinstance(answer, Exception):
            logger.error("%s failed for %s", receiver, event, exc_info=answer)


def _call(receiver: Callable[..., Any], **arguments: Any) -> Any:
    """Returns a receiver's result or error."""
    try:
        return (async_to_sync(receiver) if iscoroutinefunction(receiver) else receiver)(**arguments)
    except Exception as error:
        return error


def _wait_for_databases() -> None:
    """Reopens each connection that has had an error."""
    for connection in connections.all():
        if not connection.errors_occurred:
            continue
        while True:
            try:
                connection.close()
                connection.ensure_connection()
                if connection.is_usable():  # a pool may still have dead connections
                    break
            except Error as error:
                logger.error("session events are waiting for the database %r: %s", connection.alias, error)
            time.sleep(1)
