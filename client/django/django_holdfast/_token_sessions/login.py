"""Logs a browser in, and ends the sessions that it had before."""

from __future__ import annotations

import logging
from typing import Any, Iterable

from django.contrib.auth.signals import user_logged_in
from django.db.models import Model
from django.http import HttpRequest
from django.middleware.csrf import rotate_token

from .._site import users
from .._site.addresses import described
from .._site.requests import plain
from ..client import creating
from ..models import UserSession
from . import browser, cookies, operations, passwords
from .operations import TOKEN
from .origins import other_site
from .repeated import begin_once, was_replaced
from .state import state_of

logger = logging.getLogger("django_holdfast")


def begin(
    user: Any,
    data: dict[str, Any] | None,
    request: HttpRequest | None,
    carry: str | Iterable[str],
    more: dict[str, Any],
) -> UserSession:
    """Creates a session that replaces the browser's session. The parameters are those of create_session."""
    users._require_one_table()
    body = {**more, **{name: operations.duration(more[name]) for name in more if name.endswith("_timeout")}}
    body.update(user_id=None if user is None else users.id_of(user), data=data, carry=creating.names(carry))
    if "tenant_id" in body:
        body["tenant_id"] = operations.tenant(body["tenant_id"])
    if request is None:
        return operations.create(user, body, {})
    headers, unwrapped, state = described(request), plain(request), state_of(request)
    origin = other_site(unwrapped)
    if origin is not None:
        logger.warning("a login from a page of %s got no cookie: its origin is not in CSRF_TRUSTED_ORIGINS", origin)
        return operations.create(user, body, headers)
    browser.stop_acting(unwrapped)  # the login replaces the staff member's session, which ends the impersonation
    shown = browser.shown_before_login(unwrapped)
    if user is None and was_replaced(shown, state.arrived):
        session = operations.create(user, body, headers)
        browser.lend(request, session)
        return session
    # If a browser repeats a login, it gets the same session again. But an anonymous login always gets a new session. It
    # needs no password, so anybody who knows the browser's old token could repeat it to get the new token.
    if shown and user is not None:
        session = begin_once(
            shown, body, lambda: replace(user, body, headers, request), lambda token: logged_in(token, headers)
        )
    else:
        session = replace(user, body, headers, request)
    state.survives_logout = True  # a logout() later in this view must not end the new session
    session.remember = body.get("remember")  # an old cluster doesn't store it
    browser.give(request, session)
    state.has_logged_in = True
    if user is not None or "CSRF_COOKIE" not in unwrapped.META:  # a guest's open forms stay valid
        rotate_token(unwrapped)  # gives the browser a new CSRF token, as Django's own login does
    return session


def replace(user: Any, body: dict[str, Any], headers: dict[str, Any], request: HttpRequest) -> UserSession:
    """Creates a session, and ends the browser's old one."""
    old, shown = browser.session_of(request), browser.shown_before_login(request)
    if shown:
        state_of(request).replaced = old
    if old is not None and old.user_id in (None, body["user_id"]):
        headers = {**headers, "Holdfast-Session": old.token}
    elif old is not None:  # create() cannot replace the session of another user, so end that session first
        operations.end(old)
    elif user is not None and TOKEN.fullmatch(shown) and operations.read(shown, {"Holdfast-Touch": "no"}):
        end_barred(request)
    return operations.create(user, body, headers)


def logged_in(token: str, headers: dict[str, Any]) -> UserSession | None:
    """Returns the session of a recent login, or None if it has ended. The read is strong, because another node may have
    created the session.
    """
    session = operations.read(token, {**headers, "Holdfast-Consistency": "strong"})
    return session if session is not None and passwords.unchanged(session) else None


def signal_login(user: Model, request: HttpRequest | None) -> None:
    """Sends Django's signal ``user_logged_in``. Without a request, errors of receivers that need one are only logged.
    """
    if request is not None:
        user_logged_in.send(sender=user.__class__, request=request, user=user)
        return
    for receiver, outcome in user_logged_in.send_robust(sender=user.__class__, request=None, user=user):
        if isinstance(outcome, Exception):
            logger.warning("%r failed for a login without a request: %r", receiver, outcome)


def end_barred(request: HttpRequest) -> None:
    """Ends the session of a request whose user is inactive. It would otherwise work again after a reactivation."""
    token, _ = browser.token_of(request)
    if TOKEN.fullmatch(token) and hasattr(plain(request), "user_session") and not browser.session_of(request):
        operations.end(token)


def end_others(request: HttpRequest) -> None:
    """Ends the sessions of the browser's other cookies.

    These cookies may belong to another domain or path, and cannot be deleted here. If their sessions continued, the
    browser would still be logged in with one of them.
    """
    if not browser.token_of(request)[1] or cookies.acting(request):
        return
    for token in cookies.others(request):
        operations.end(token)
