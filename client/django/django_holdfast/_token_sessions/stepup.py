"""New logins of a session's user, and sessions in which staff acts for a user. ``SessionService`` has these functions as
methods.
"""

from datetime import datetime, timezone
from typing import Any, Dict, Iterable, Optional

from django.http import HttpRequest

from . import browser, calls, passwords, users
from .apierrors import api_error
from .client import ImpersonatedError, SessionInvalidError, creating
from .conf import get_holdfast, setting
from .models import AnySession, UserSession
from .requirements import IMPERSONATED, Duration


def just_now() -> Dict[str, str]:
    """Returns the description of a login at this moment."""
    return {"time": datetime.now(timezone.utc).isoformat(timespec="milliseconds")}


def step_up(
    session: AnySession, auth: Optional[Dict[str, Any]] = None, *, request: Optional[HttpRequest] = None
) -> Optional[UserSession]:
    """Records that the user of a session has authenticated again. Returns the session with a new ``token``, or None if
    it has ended.

    ``auth`` describes the login, for example ``{"acr": "aal2", "amr": ["pwd", "otp"]}``. Its ``time`` is the current
    time if it has none. It must be later than that of the previous login. ``session`` must be a token, or a UserSession
    with its ``token``.
    """
    try:
        _, headers, token = calls.whose(session)
        body = {"auth": {**just_now(), **(auth or {})}}
        stepped = calls.found(get_holdfast().write("POST", calls.SESSIONS + "step-up/", body, headers), token)
    except SessionInvalidError:
        return None
    if request is not None:
        browser.give(request, stepped)
    return calls.renewed(session, stepped)


def impersonate(
    staff: AnySession,
    user: Any,
    reason: str,
    *,
    data: Optional[Dict[str, Any]] = None,
    tenant_id: Optional[str] = None,
    lifetime: Optional[Duration] = None,
    writable_keys: Optional[Iterable[str]] = None,
) -> UserSession:
    """Creates a session in which a staff member acts for a user, and returns it with its ``token``.

    ``staff`` is the staff member's own session, which stays as it is. When it ends, the new session ends too. The new
    one lasts an hour at most. Check first that this staff member may act for this user. No cookie is set, and Django's
    signal ``user_logged_in`` is not sent.
    """
    _, headers, _ = calls.whose(staff)
    body = {"user_id": users.id_of(user), "reason": reason, "data": data, "tenant_id": calls.tenant(tenant_id)}
    body["writable_keys"] = writable_keys
    if lifetime is not None:
        body["lifetime"] = calls.duration(lifetime)
    path = calls.SESSIONS + "impersonate/"
    session = calls.found(creating.create(get_holdfast(), path, body, headers, setting("BROWSER_WRITABLE")))
    passwords.remember(session, session.user)
    return session


def reject_impersonation(session: Any) -> None:
    """Raises an ImpersonatedError if this is a session in which staff acts for a user."""
    if isinstance(session, UserSession) and session.act:
        raise api_error(ImpersonatedError("impersonated", IMPERSONATED.body["detail"], status=403))
