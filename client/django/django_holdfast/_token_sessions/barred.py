"""Decides whether the user of a live token session may still use it."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from contextvars import copy_context

from django.core.exceptions import ImproperlyConfigured, SynchronousOnlyOperation
from django.db import DatabaseError, connections

from .._site import users
from .._site.conf import setting
from ..client import HoldfastError
from ..models import UserSession
from . import operations, passwords


def is_barred(session: UserSession, *, needs_user: bool = False) -> bool:
    """Reports whether Django would reject its own session for this user, who is inactive, suspended, or deleted.

    With ``SHARED_SESSIONS``, it also ends an inactive user's session. A missing row ends nothing, because a replica
    may lag.
    """
    if session.user_id is None:
        return False
    is_own = passwords.has_user_here(session)
    try:
        # Only a site that never loads this user may lack the table, and must then keep its transaction.
        with nullcontext() if is_own or needs_user else users.savepoint():
            user = session.user
    except (ImproperlyConfigured, LookupError):  # a site without users, or without a database
        return False
    except SynchronousOnlyOperation:
        return _is_barred_in_thread(session)
    except DatabaseError as error:
        if not users.is_missing_table(error):
            raise
        user = None
    if user is None:  # another service's user may never have existed here
        return is_own
    if passwords.differs_under_other_key(session):  # it may be another site's user, so the session must not end
        return True
    if not users.may_authenticate(user):
        if setting("SHARED_SESSIONS"):  # the frontend would still accept the session
            with suppress(HoldfastError):  # the next request tries again
                operations.end(session)
        return True
    # The backends may be meant only for staff, so they can reject only a user whom they accepted at the login.
    return passwords.was_accepted(session) and users.is_rejected(user)


def _is_barred_in_thread(session: UserSession) -> bool:
    """Like ``is_barred``, for a caller on an event loop, where Django allows no queries."""
    with ThreadPoolExecutor(1) as thread:
        barred = thread.submit(copy_context().run, is_barred, session)
        thread.submit(connections.close_all)
    return barred.result()
