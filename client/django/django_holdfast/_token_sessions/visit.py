"""The token session of one request. ``Visit`` decides, ``operations`` calls the cluster, and ``responses`` writes."""

from __future__ import annotations

import time
from typing import Any, Callable, Optional

from django.db import DatabaseError, InterfaceError

from .._site import guards
from .._site.conf import setting
from .._site.requests import authorization, plain, releasing_connections, state_of
from ..client import HoldfastError
from ..client.browser.cookies import ACTING_WARNING, session_id
from ..client.errors import is_outage
from ..client.pasted import pasted_id, pasted_key
from ..client.transport import warn_once
from ..models import AnySession, UserSession
from . import cookies, origins
from .operations import TOKEN

Validate = Callable[..., Optional[UserSession]]  # SessionService.validate_session


class _Visit:
    arrived: float | None = None
    on_change: Callable[[Any], None] | None = None

    # The token that the request has sent.
    found: tuple[UserSession | None, Exception | None] | None = None  # read early for a coroutine, or an outage
    needs_user = False
    has_stopped_acting = False  # whether the cookie of an impersonation is ignored

    # The session that the request has created.
    has_logged_in = False  # also for a guest's session
    survives_logout = False
    replaced: UserSession | None = None  # the browser's session from before
    lent_id: str | None = None  # a guest's session whose cookie would overwrite that of a concurrent login

    # The token's cookie in the response.
    changes_cookie = False
    cookie: UserSession | None = None
    forgets_acting = False  # whether it deletes the cookie of an impersonation that has ended


class Visit:
    """Only this class sets or removes ``request.user_session``. It also works without the middleware.

    Its state is stored in the request, so that REST framework's wrapper and proxies of a request share it.
    """

    def __init__(self, request: Any) -> None:
        self._request, self._state = request, state_of(request, _Visit)

    def begin(self, on_change: Callable[[Any], None]) -> None:
        """Starts the visit in the middleware. ``on_change`` gets the request whenever its session has changed."""
        self._state.arrived, self._state.on_change = time.monotonic(), on_change

    def begin_view(self) -> None:
        self._state.survives_logout = False  # the view's logout() also ends a middleware's new session

    @property
    def arrived(self) -> float | None:
        """When the middleware saw the request, by ``time.monotonic``, or None without it."""
        return self._state.arrived

    @property
    def has_middleware(self) -> bool:
        """Whether ``request.user_session`` works. A site's tests may have assigned it. The cluster isn't asked."""
        return self.arrived is not None or hasattr(plain(self._request), "user_session")

    def token(self) -> tuple[str, bool]:
        """Returns the token that counts, or "", and whether it comes from a cookie."""
        scheme, _, token = authorization(self._request).partition(" ")
        if scheme.lower() == "session":
            return token.strip(), False
        acting = cookies.acting(self._request)
        if acting and not self._state.has_stopped_acting:
            return acting, True
        token = next(iter(cookies.tokens(self._request)), "")
        if not token:
            cookies.warn_of_other_spelling(self._request)
        return token or self._request.COOKIES.get(setting("IMPORTED_COOKIE"), ""), True

    @property
    def is_acting(self) -> bool:
        """Whether the token comes from the cookie of an impersonation."""
        acting = cookies.acting(self._request)
        return bool(acting) and self.token() == (acting, True)

    @property
    def is_withheld(self) -> bool:
        """Whether this is a write with the cookie of an impersonation that Django doesn't follow. The token is the
        staff member's, so it gives the request no session. A login or logout still ends its session.
        """
        request = self._request
        if setting("SHARED_SESSIONS") or not cookies.sent_acting(request) or not origins.is_write(request):
            return False
        token, from_cookie = self.token()
        return bool(token) and from_cookie

    def stop_acting(self) -> None:
        """Makes the rest of the request use the staff member's own cookie."""
        if self.is_acting:
            self._state.has_stopped_acting, self._state.found = True, None
            vars(plain(self._request)).pop("user_session", None)

    def leave_impersonation(self) -> None:
        """Leaves the rest of the request without a session, as a logout does, but deletes only the second cookie."""
        request, state = plain(self._request), self._state
        state.forgets_acting = state.forgets_acting or self.is_acting
        request.user_session = None
        if state.on_change:
            state.on_change(request)

    def expect_user(self) -> None:
        self._state.needs_user = True

    @property
    def needs_user(self) -> bool:
        """Whether REST framework loads the user anyway."""
        return self._state.needs_user

    @property
    def current(self) -> UserSession | None:
        """``request.user_session``, or None without the middleware."""
        return getattr(plain(self._request), "user_session", None)

    def session(self, validate: Validate) -> UserSession | None:
        """Reads the session for the first use of ``request.user_session``."""
        session, error = self._state.found or self._find(validate)
        if error is not None:
            self._state.found = None, error  # Django's error mail would otherwise wait for the cluster again
            raise error
        token, from_cookie = self.token()
        if session and from_cookie and session.token != token:  # an imported token was exchanged for a new one
            self.rotated(session)
        self._request.user_session = session
        return session

    def put_back(self) -> None:
        """Makes a session that was read count as unused, as after ``read_ahead``."""
        request = plain(self._request)
        if "user_session" in vars(request) and not self.changes_cookie:
            self._state.found = vars(request).pop("user_session"), None
        guards.note_token(request, False)

    def read_ahead(self, validate: Validate) -> None:
        """Reads the session for a view that can't wait for the cluster. The view may be public."""
        if "user_session" in vars(self._request):
            return
        was_used = guards.has_used_token(self._request)
        try:
            with releasing_connections(self._request):
                self._state.found = self._find(validate)
        except (DatabaseError, InterfaceError) as error:
            self._state.found = None, error
        guards.note_token(self._request, was_used)

    def _find(self, validate: Validate) -> tuple[UserSession | None, Exception | None]:
        """Returns the session, or the error during an outage."""
        if self.is_withheld:
            warn_once(ACTING_WARNING)
            return None, None
        token, _ = self.token()
        try:
            session = validate(token, request=self._request) if token else None
        except HoldfastError as error:
            if not is_outage(error):
                raise
            return None, error
        # After an impersonation, only reads fall back to the staff member, because a write was meant for the customer's
        # account. Only a navigation deletes the cookie: any other request leaves the customer's forms on the screen.
        if session is None and self.is_acting and not origins.is_write(self._request):
            self._state.forgets_acting = origins.is_navigation(self._request)
            self.stop_acting()
            return self._find(validate)
        return session, None

    def shown(self) -> str:
        """Returns the token that a login replaces: none, if this request has already created a session."""
        return "" if self._state.has_logged_in else self.token()[0]

    def plan_login(self) -> UserSession | None:
        """Returns the session that a login replaces, and remembers it for ``withhold_login``."""
        old = self.current
        if self.shown():
            self._state.replaced = old
        return old

    def logged_in(self, session: UserSession) -> None:
        self.rotated(session)
        self._state.has_logged_in = self._state.survives_logout = True

    @property
    def survives_logout(self) -> bool:
        """Whether the view has created the session, so that its later call of Django's ``logout()`` must not end it."""
        return self._state.survives_logout

    def lend(self, session: UserSession) -> None:
        """Makes a session that of the request, without ever setting its cookie."""
        self._state.lent_id = session.id
        self.rotated(session)

    def rotated(self, session: UserSession | None) -> None:
        """Makes a session that of the request, and gives the browser its token."""
        request, state = plain(self._request), self._state
        request.user_session = session
        if session is None or session.id != state.lent_id:
            state.changes_cookie, state.cookie = True, session
        if state.on_change:
            state.on_change(request)

    def owns(self, session: AnySession) -> bool:
        """Reports whether an object, a token, or an id names the session that the browser has after this response."""
        own = self.current
        if own is None or not isinstance(session, str):
            return bool(own == session)
        token = pasted_key(session)
        if TOKEN.fullmatch(token):  # its id isn't enough, because a wrong secret ends nothing
            was_rotated = token == self.token()[0] and session_id(token) == own.id
            return token == own.token or was_rotated
        return pasted_id(session) == own.id

    def plan_logout(self, session: AnySession) -> AnySession:
        """Returns what a logout of ``session`` ends. Once an impersonation has ended, a write has no session, but its
        logout ends the staff member's, because pages show their own account by then.
        """
        if session is None and self.is_acting and self.current is None:
            self.stop_acting()
            return self.current
        return session

    def barred_token(self) -> str:
        """Returns the token if it gave the request no session, or "". An inactive user's would work again later."""
        token, _ = self.token()
        return token if TOKEN.fullmatch(token) and self.has_middleware and not self.current else ""

    def other_tokens(self) -> list[str]:
        """Returns the tokens of the browser's other cookies. A logout ends their sessions too, because it can't delete
        cookies of another domain or path.
        """
        return cookies.others(self._request) if self.token()[1] and not self.is_acting else []

    def logged_out(self) -> None:
        self.rotated(None)

    def withhold_login(self) -> tuple[UserSession | None, UserSession | None]:
        """Takes back the cookie of a login that changed the user. Returns its session and the replaced one, if so."""
        state = self._state
        old, new = state.replaced, state.cookie
        if not new or not state.has_logged_in or old and old.user_id == new.user_id:
            return None, None
        state.changes_cookie, state.cookie = False, None
        return new, old

    @property
    def changes_cookie(self) -> bool:
        """Whether the response sets or deletes the token's cookie."""
        return self._state.changes_cookie

    @property
    def forgets_acting(self) -> bool:
        """Whether the response deletes the cookie of an impersonation that has ended."""
        return self._state.forgets_acting

    @property
    def cookie(self) -> UserSession | None:
        """The session whose token the response sets."""
        return self._state.cookie
