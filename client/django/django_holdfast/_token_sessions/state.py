"""What this package knows about the current request. Views change it, and ``_responses`` turns it into cookies."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ..client import HoldfastError
    from ..models import UserSession


@dataclass(repr=False)
class RequestState:
    """The state of one request, which also exists without Holdfast's middleware."""

    arrived: float | None = None  # when the middleware saw the request, by ``time.monotonic``; None without it
    on_change: Any = None  # called with the request after its session has changed
    outage: HoldfastError | None = None  # raised by another middleware

    # Django's own session.
    hidden_key: str | None = None  # of a stored session that the request doesn't get, because it's another user's
    is_saving: bool = False  # whether the view has returned, and the middleware saves the session

    # The token that the request has sent.
    found: tuple[UserSession | None, Exception | None] | None = None  # read early for a coroutine, or an outage
    needs_user: bool = False  # whether REST framework loads the user anyway
    has_stopped_acting: bool = False  # whether the cookie of an impersonation is ignored

    # The session that the request has created.
    has_logged_in: bool = False  # also for a guest's session
    survives_logout: bool = False  # whether the view has created it, rather than a middleware
    replaced: UserSession | None = None  # the browser's session from before
    lent_id: str | None = None  # a guest's session whose cookie would overwrite that of a concurrent login

    # The token's cookie in the response.
    changes_cookie: bool = False
    cookie: UserSession | None = None  # None deletes the cookie


def state_of(request: Any) -> RequestState:
    """Returns the state of a request of Django or REST framework."""
    request = getattr(request, "_request", request)
    # vars() would miss the attributes behind a proxy, and hasattr() is always true for a mock.
    if not isinstance(getattr(request, "_holdfast", None), RequestState):
        request._holdfast = RequestState()
    return request._holdfast
