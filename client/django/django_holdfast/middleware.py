"""A session middleware that adds sessions with a token to Django's own sessions."""

import logging
import sys
from http import HTTPStatus
from typing import Any, Callable, Optional, Set

from django.conf import settings
from django.contrib.sessions import middleware
from django.contrib.sessions.exceptions import SessionInterrupted
from django.core.handlers.exception import response_for_exception
from django.core.signals import got_request_exception
from django.dispatch import receiver
from django.http import HttpRequest, HttpResponse
from django.utils.cache import patch_vary_headers
from django.utils.functional import cached_property

from ._site.conf import setting
from ._site.requests import authorization, state_of
from ._token_sessions import origins, owner, responses
from ._token_sessions.visit import Visit
from .client import HoldfastError, ImpersonatedError, SessionInvalidError, outage, reports
from .client.browser.pages import OUTAGE_PAGE, UNAVAILABLE
from .client.browser.requirements import IMPERSONATED, Refusal
from .client.errors import is_outage, is_rejection
from .services import SessionService
from .sessions import SessionStore, ending, outcome_of

try:
    from asgiref.sync import iscoroutinefunction
except ImportError:  # asgiref before 3.6
    from asyncio import iscoroutinefunction

logger = logging.getLogger("django_holdfast")


class LazyUserSession:
    """The attribute ``request.user_session``. Reads the session from the cluster on first use.

    Pages that do not use it therefore work without the cluster, and can be cached.
    """

    def __get__(self, request: Optional[HttpRequest], _: Any = None) -> Any:
        if request is None:
            return self
        if Visit(request).arrived is None:
            raise AttributeError("user_session needs django_holdfast.middleware.SessionMiddleware in MIDDLEWARE")
        return Visit(request).session(SessionService.validate_session)


HttpRequest.user_session = LazyUserSession()


class _Outage:
    error: Optional[BaseException] = None


@receiver(got_request_exception)
def _note_outage(request: Optional[HttpRequest] = None, **_: Any) -> None:
    """Notes an outage that another middleware has met. Django calls ``process_exception`` only for errors of views."""
    error = sys.exc_info()[1]
    if is_outage(error) and request is not None and Visit(request).arrived is not None:
        # Django's error page may use the session. This empty one is never saved.
        state_of(request, _Outage).error, request.session = error, type(request.session)()


class SessionMiddleware(middleware.SessionMiddleware):
    """Replaces ``django.contrib.sessions.middleware.SessionMiddleware``, and also handles Django's own sessions.

    ``request.user_session`` is the :class:`.models.UserSession` of the token in the header
    ``Authorization: Session hfs_…`` or in the cookie. It is None if there is no token, or if the session has ended. The
    session is read on first use. Only then does the response have the header ``Vary: Cookie``.

    While no node can answer, requests that need a session get status 503. So do those that change one while the nodes'
    disks are nearly full. Browsers keep their cookies, so nobody is logged out.
    """

    @cached_property
    def _key_readers(self) -> Set[object]:
        """The views that have read ``session_key`` on an event loop. None stands for the middleware before them."""
        return set()

    def process_request(self, request):
        super().process_request(request)
        ending.begin_request()
        outage.begin_request()  # under ASGI, Django 5 sends request_started in a context of its own
        names = settings.SESSION_COOKIE_NAME, setting("IMPORTED_COOKIE")
        in_header = authorization(request).rpartition(" ")[2]
        reports.other_secrets.set((in_header, *(request.COOKIES.get(name, "") for name in names)))
        Visit(request).begin(on_change=owner.follow)
        request.session.may_fail_to_save = True
        if isinstance(request.session, SessionStore):
            request.session._request = request
        owner.watch(request)
        owner.load_ahead(request, None, self._key_readers)

    def process_view(self, request: HttpRequest, view: Callable[..., Any], *_: Any) -> None:
        Visit(request).begin_view()
        is_async = iscoroutinefunction(view)
        if is_async:
            Visit(request).read_ahead(SessionService.validate_session)
        owner.load_ahead(request, view, self._key_readers, is_likely=is_async and bool(Visit(request).token()[0]))

    def process_exception(self, request, exception):
        if is_outage(exception):
            return _unavailable(request, exception)
        if isinstance(exception, SessionInvalidError):  # the session has ended during the request
            response = HttpResponse("The session has ended. Log in again.", status=401, content_type="text/plain")
            response["WWW-Authenticate"] = "Session"
            return response
        if isinstance(exception, ImpersonatedError):
            return responses.respond(IMPERSONATED)
        if isinstance(exception, HoldfastError) and is_rejection(exception):
            logger.warning("the session store rejected a call: %s", exception)
            body = {"code": exception.code, "title": HTTPStatus(exception.status).phrase, "status": exception.status}
            return responses.respond(Refusal({**body, "detail": exception.detail}))

    def process_response(self, request, response):
        # With SESSION_SAVE_EVERY_REQUEST, Django also saves unchanged sessions, to extend them. If this fails because
        # of an outage or because the session has ended, ignore the error. If another request has changed the session's
        # key, set no cookie. An error response still gets a rotated token, because the old token no longer works.
        was_used = getattr(getattr(request, "session", None), "accessed", False)  # the save sets it too
        owner.before_save(request, has_failed=response.status_code >= 500)
        try:
            failure = state_of(request, _Outage).error
            response = _unavailable(request, failure) if failure else super().process_response(request, response)
        except HoldfastError as error:
            if error.code == "session_limit":
                response = self.process_exception(request, error)
            elif not is_outage(error):
                raise
            elif request.session.modified or outcome_of(request.session).has_changed(was_used):
                response = _unavailable(request, error)
            else:
                logger.warning("a session was not extended: %s", error)
        except SessionInterrupted as error:
            outcome = outcome_of(request.session)
            if not outcome.was_renewed and (request.session.modified or outcome.has_changed(True)):
                if not Visit(request).changes_cookie:
                    raise  # as Django does, unless the response must carry a token's cookie
                response = response_for_exception(request, error)
        if was_used:
            patch_vary_headers(response, ("Cookie",))  # newer releases of Django skip this if the save fails
        responses.finish(request, response)
        return response


def _unavailable(request, error):
    """Returns the response for requests that need a session while no node can answer."""
    logger.error("the session store is unavailable: %s", error)
    body, kind = (OUTAGE_PAGE, "text/html") if origins.is_navigation(request) else (UNAVAILABLE, "text/plain")
    response = HttpResponse(body, status=503, content_type=kind)
    response["Retry-After"] = str(error.retry_after or 1)
    return response
