"""New logins of a session's user, and sessions in which staff acts for a user. ``SessionService`` has these functions as
methods.
"""

from typing import Any, Dict, Iterable, Optional

from django.http import HttpRequest

from .._site import users
from .._site.apierrors import api_error
from .._site.conf import setting
from ..client import ImpersonatedError, SessionInvalidError
from ..client.browser.requirements import IMPERSONATED, Duration
from ..client.outage import keep_waiting
from ..client.sessions import seconds
from ..models import AnySession, UserSession
from . import cookies, operations, passwords
from .visit import Visit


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
        stepped = operations.cluster().step_up(operations.whose(session)[2], auth)
    except SessionInvalidError:
        return None
    if request is not None:
        Visit(request).rotated(stepped)
    return operations.renewed(session, stepped)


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
    _, headers, _ = operations.whose(staff)
    body = {"user_id": users.id_of(user), "reason": reason, "data": data, "tenant_id": operations.tenant(tenant_id)}
    body.update(writable_keys=writable_keys, lifetime=seconds(lifetime))
    session = operations.cluster()._create("impersonate/", body, headers, setting("BROWSER_WRITABLE"))
    passwords.remember(session, session.user)
    return session


@keep_waiting()
def end_impersonation(request: HttpRequest) -> None:
    """Ends the request's impersonation, if it has one: its own session, or one that a JavaScript frontend has begun.

    It never ends another session, so it's safe to repeat. With ``SHARED_SESSIONS``, the browser returns to the staff
    member's own session.
    """
    visit = Visit(request)
    token, from_cookie = visit.token()
    if from_cookie:
        token = cookies.sent_acting(request) or token
    headers = {"Holdfast-Touch": "no", "Holdfast-Consistency": "strong"}
    # Anybody may know a session's public id, so only a token counts.
    session = operations.read(token, headers) if operations.TOKEN.fullmatch(token) else None
    is_live = session is not None and bool(session.act)
    if is_live:
        operations.end(token)
    if is_live or visit.is_acting:
        visit.leave_impersonation()


def reject_impersonation(session: Any) -> None:
    """Raises an ImpersonatedError if this is a session in which staff acts for a user."""
    if isinstance(session, UserSession) and session.act:
        raise api_error(ImpersonatedError("impersonated", IMPERSONATED.body["detail"], status=403))
