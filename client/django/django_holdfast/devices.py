"""The page on which users see their devices and log one out. It covers token sessions and those of ``SESSION_ENGINE``.

Both functions raise a :class:`.client.SessionInvalidError` unless a user is logged in.
"""

from typing import Any, List

from django.contrib import auth
from django.http import HttpRequest

from . import sessions
from ._site.apierrors import api_error
from ._site.requests import plain
from ._token_sessions import stepup
from ._token_sessions.visit import Visit
from .client import SessionInvalidError
from .client.outage import keep_waiting
from .models import UserSession
from .services import SessionService


def list_devices(request: HttpRequest) -> List[UserSession]:
    """Returns the sessions of the request's user. Those of this browser have ``is_current``."""
    own = Visit(request).current
    if own is not None and own.user_id is None:
        own = None
    devices: List[UserSession] = SessionService.get_active_sessions(own.user_id if own else _user(request), current=own)
    key = getattr(request, "session", None) and request.session.session_key
    for device in devices:
        device.is_current = bool(device.is_current or key and device.item_key == sessions.hashed(key))
    return devices


@keep_waiting()
def log_out_device(request: HttpRequest, session_id: str) -> bool:
    """Ends one of the sessions that :func:`list_devices` returns, and reports whether the user had a session with this
    id. It never ends another user's session, so the id may come from the browser.
    """
    device = next((each for each in list_devices(request) if session_id and session_id in (each.id, each.item_key)), None)
    own = Visit(request).current
    if device is None:
        return False
    if own is not None and own.id == device.id:
        SessionService.invalidate_session(own, request=request)
        return True
    stepup.reject_impersonation(own)
    if device.is_current:
        auth.logout(plain(request))
    else:
        SessionService.invalidate_session(device)
    return True


def _user(request: HttpRequest) -> Any:
    user = getattr(request, "user", None)
    if user is None or not user.is_authenticated:
        raise api_error(SessionInvalidError("session_invalid", "Log in first.", status=401))
    return user
