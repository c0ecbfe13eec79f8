"""Decorators for views that need a recent login, a strong one, or the user in person::

    @require_fresh("15m")
    @require_level("aal2")
    def change_email(request): ...

They need :class:`.middleware.SessionMiddleware`. Without a session with a token, the status is 401. Otherwise it is
403, and the body tells the frontend with which ``max_age`` and ``acr_values`` the user has to log in again. Then call
:meth:`.services.SessionService.step_up`.

They check the token session, so a view never gets another person as ``request.user``. If Django's login is another
user's, the status is 403, or ``request.user`` is anonymous if nothing has read it before.

All three refuse staff who acts for the user. For class-based views of REST framework there is ``permissions``.
"""

from functools import wraps
from typing import Any, Callable, Optional

from django.http import HttpRequest, HttpResponse
from django.utils.functional import SimpleLazyObject, empty

from ._site import users
from ._token_sessions.responses import respond
from ._token_sessions.visit import Visit
from .client.browser.requirements import Duration, Requirement, fresh, level

try:
    from asgiref.sync import iscoroutinefunction
except ImportError:  # asgiref before 3.6
    from asyncio import iscoroutinefunction

View = Callable[..., Any]


def require_fresh(max_age: Duration, *levels: str) -> Callable[[View], View]:
    """Accepts only users who have authenticated within ``max_age``, such as "15m". With levels, the login must also have
    one of them, and the response names both, so that one new login is enough.
    """
    return _require(fresh(max_age, *levels))


def require_level(*levels: str) -> Callable[[View], View]:
    """Accepts only logins with one of these levels (``acr``), such as "aal2"."""
    return _require(level(*levels))


def refuse_impersonation(view: View) -> View:
    """Refuses staff who acts for the user."""
    return _require(Requirement())(view)


def _require(requirement: Requirement) -> Callable[[View], View]:
    def decorate(view: View) -> View:
        if iscoroutinefunction(view):

            @wraps(view)
            async def checked(request: HttpRequest, *args: Any, **kwargs: Any) -> Any:
                return _refuse(requirement, request) or await view(request, *args, **kwargs)

        else:

            @wraps(view)
            def checked(request: HttpRequest, *args: Any, **kwargs: Any) -> Any:
                return _refuse(requirement, request) or view(request, *args, **kwargs)

        return checked

    return decorate


def _refuse(requirement: Requirement, request: HttpRequest) -> Optional[HttpResponse]:
    """Returns the response for a request that does not meet the requirement, or None."""
    session = Visit(request).current
    if session is None or session.user_id is None:
        response = HttpResponse("Log in first.", status=401, content_type="text/plain")
        response["WWW-Authenticate"] = "Session"
        return response
    refusal = requirement.refusal(session)
    return _exclude_other_user(request, session.user_id) if refusal is None else respond(refusal)


def _exclude_other_user(request: HttpRequest, user_id: str) -> Optional[HttpResponse]:
    """Keeps one user's token from vouching for another's Django login, without reading a login that nothing uses."""

    def is_other(user: Any) -> bool:
        return getattr(user, "is_authenticated", False) and not (users.has_id(user) and users.id_of(user) == user_id)

    def hide_other(user: Any) -> Any:
        from django.contrib.auth.models import AnonymousUser  # needs the loaded apps

        return AnonymousUser() if is_other(user) else user

    async def own_auser() -> Any:
        return hide_other(await auser())

    user: Any = getattr(request, "user", None)
    auser: Any = getattr(request, "auser", None)
    is_unread = isinstance(user, SimpleLazyObject) and user._wrapped is empty
    if is_other(getattr(request, "_acached_user", None) if is_unread else user):
        text = "This browser is logged in as two different users. Log out, and log in again."
        return HttpResponse(text, status=403, content_type="text/plain")
    if is_unread:
        request.user = SimpleLazyObject(lambda: hide_other(user))
    if is_unread and auser:
        request.auser = own_auser
    return None
