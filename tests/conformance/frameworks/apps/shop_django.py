"""The shop in Django, with token sessions and REST framework, whose exception handler knows only its own errors."""

from typing import Any, Callable, List

from django_site import start, user_named

REST_FRAMEWORK = {
    "DEFAULT_AUTHENTICATION_CLASSES": ["django_holdfast.authentication.SessionAuthentication"],
    "DEFAULT_RENDERER_CLASSES": ["rest_framework.renderers.JSONRenderer"],
    "EXCEPTION_HANDLER": "shop_django.handle_error",
}
app = start(__name__, "django_holdfast.middleware.SessionMiddleware", REST_FRAMEWORK=REST_FRAMEWORK)

from django.http import JsonResponse
from django.urls import path
from django_holdfast import decorators
from django_holdfast.devices import list_devices, log_out_device
from django_holdfast.permissions import RefuseImpersonation, require_fresh, require_level
from django_holdfast.services import SessionService
from rest_framework.decorators import api_view, permission_classes
from rest_framework.exceptions import NotAuthenticated
from rest_framework.permissions import IsAuthenticated
from rest_framework.response import Response
from rest_framework.views import exception_handler
from shop import device_of, gate, own_headers, page_of

urlpatterns: List[Any] = [path("static", lambda _: JsonResponse({}))]


def handle_error(error: Exception, context: Any) -> Response:
    return exception_handler(error, context) or Response({}, 500)


def route(method: str, name: str, *permissions: Any) -> Callable[[Any], None]:
    return lambda view: urlpatterns.append(path(name, api_view([method])(permission_classes(permissions)(view))))


def page(session: Any, **headers: str) -> Response:
    return Response(page_of(session and session.user_id, session and session.data), headers=headers)


route("GET", "me")(lambda request: page(request.user_session, **own_headers(request.headers)))
route("GET", "account", IsAuthenticated)(lambda request: page(request.auth))
route("GET", "recent", IsAuthenticated, require_fresh("15m"))(lambda request: page(request.auth))
route("GET", "strong", IsAuthenticated, require_level("aal2"))(lambda request: page(request.auth))


@route("POST", "login")
def login(request: Any) -> Response:
    name = request.data.pop("user", None)
    session = SessionService.create_session(name and user_named(name), request=request, **request.data)
    return page(session, **{"Cache-Control": "max-age=60"})


@route("POST", "data")
def change(request: Any) -> Response:
    session, patch, from_browser = request.user_session, request.data["patch"], request.data.get("from_browser", False)
    gate(request.data)
    changed = session and SessionService.update_session_data(session, patch, from_browser=from_browser)
    if changed is None and session and session.user_id:
        raise NotAuthenticated
    if changed is None:
        guest = SessionService.create_session(request=request)
        changed = SessionService.update_session_data(guest, patch, from_browser=from_browser)
    return page(changed)


@route("POST", "step-up", IsAuthenticated)
def step_up(request: Any) -> Response:
    session = SessionService.step_up(request.auth, {"acr": "aal2"}, request=request)
    if request.data.get("fail"):
        raise ValueError("the page is broken")
    return page(session)


@route("POST", "api/session/refresh")
def refresh(request: Any) -> Response:
    return page(SessionService.refresh_session(request.auth, rotate=True, request=request))


@route("POST", "end-impersonation")
def end_impersonation(request: Any) -> Response:
    SessionService.end_impersonation(request)
    return page(request.user_session)


@route("POST", "logout")
def logout(request: Any) -> Response:
    if not request.data.get("everywhere"):
        SessionService.invalidate_session(request.user_session, request=request)
    elif request.auth is None:
        raise NotAuthenticated
    else:
        SessionService.invalidate_all_sessions(request.user, request=request)
    return page(request.user_session)


@route("POST", "logout-others", IsAuthenticated)
def logout_others(request: Any) -> Response:
    SessionService.invalidate_all_sessions(request.user, keep=request.auth)
    return page(request.auth)


@route("GET", "devices")
def devices(request: Any) -> Response:
    return Response({"devices": [device_of(each) for each in list_devices(request)]})


@route("POST", "devices/logout")
def logout_device(request: Any) -> Response:
    return Response({"ended": log_out_device(request, request.data["id"])})


def plain_view(request: Any) -> JsonResponse:
    return JsonResponse({"user": request.user_session and request.user_session.user_id})


async def async_view(request: Any) -> JsonResponse:
    return plain_view(request)


def rest_view(permission: Any) -> Any:
    view = permission_classes([permission])(lambda request: Response({"user": request.user.username}))
    return api_view(["GET", "POST"])(view)


ALONE = {
    "middleware.SessionMiddleware": plain_view,
    "async": async_view,
    "decorators.require_fresh": decorators.require_fresh("15m")(plain_view),
    "decorators.require_level": decorators.require_level("aal2")(plain_view),
    "decorators.refuse_impersonation": decorators.refuse_impersonation(plain_view),
    "authentication.SessionAuthentication": rest_view(IsAuthenticated),
    "permissions.require_fresh": rest_view(require_fresh("15m")),
    "permissions.require_level": rest_view(require_level("aal2")),
    "permissions.RefuseImpersonation": rest_view(RefuseImpersonation),
}
urlpatterns += [path(f"alone/{name}", view) for name, view in ALONE.items()]
