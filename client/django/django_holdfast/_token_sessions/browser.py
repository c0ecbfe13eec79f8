"""Reads the token from a request, and sets the cookie of the response."""

from datetime import timedelta
from typing import Any

from django.http import HttpRequest

from .._site.conf import setting
from .._site.requests import authorization, plain
from . import cookies
from .state import state_of


def token_of(request):
    """Returns the token of a request, or "", and whether it comes from a cookie."""
    scheme, _, token = authorization(request).partition(" ")
    if scheme.lower() == "session":
        return token.strip(), False
    acting = cookies.acting(request)
    if acting and not state_of(request).has_stopped_acting:
        return acting, True
    token = next(iter(cookies.tokens(request)), None)
    if not token:
        cookies.warn_of_other_spelling(request)
    return token or request.COOKIES.get(setting("IMPORTED_COOKIE"), ""), True


def is_acting(request: HttpRequest) -> bool:
    """Reports whether the request's token comes from the cookie of an impersonation."""
    acting = cookies.acting(request)
    return bool(acting) and token_of(request) == (acting, True)


def stop_acting(request: HttpRequest) -> None:
    """Makes the rest of the request use the staff member's own cookie."""
    if is_acting(request):
        state_of(request).has_stopped_acting = True
        state_of(request).found = None
        vars(request).pop("user_session", None)


def has_fallen_back(request: HttpRequest) -> bool:
    """Reports whether the request has the staff member's session only because the impersonation has ended."""
    return state_of(request).has_stopped_acting and not state_of(request).has_logged_in


def shown_before_login(request):
    """Returns the token of a request, or "" if a session was already created during this request."""
    return "" if state_of(request).has_logged_in else token_of(request)[0]


def session_of(request):
    """Returns the session that the middleware has found, or None."""
    return getattr(plain(request), "user_session", None)


def give(request, session):
    """Sets the cookie of a session in the response."""
    state = state_of(request)
    plain(request).user_session = session
    if session is None or session.id != state.lent_id:
        state.changes_cookie, state.cookie = True, session
    if state.on_change:
        state.on_change(plain(request))


def lend(request: HttpRequest, session: Any) -> None:
    """Makes a session that of the request, without ever setting its cookie."""
    state_of(request).lent_id = session.id
    give(request, session)


def take_away(request):
    """Deletes the cookie in the response."""
    give(request, None)


def set_cookie(request, response):
    """Adds the cookie that :func:`give` or :func:`take_away` have requested."""
    if not state_of(request).changes_cookie:
        return
    session = state_of(request).cookie
    # The session was created or refreshed just now, so ``last_active_at`` is the current time. The clock of this
    # machine is not used, because it may be wrong.
    age = session.absolute_expires_at - session.last_active_at if session else timedelta()
    token, remember = (session.token, session.remember) if session else ("", None)
    cookies.write(request, response, token, int(age.total_seconds()), remember)
