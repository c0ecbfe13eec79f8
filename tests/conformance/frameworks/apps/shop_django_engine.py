"""The shop in Django, with only the session engine changed: Django's own middleware, login, and request.session."""

import json
from typing import Any, Callable, List

from django_site import start, user_named

app = start(__name__, "django.contrib.sessions.middleware.SessionMiddleware")

from django.contrib import auth
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.urls import path
from django_holdfast.devices import list_devices, log_out_device
from django_holdfast.sessions import end_sessions
from shop import device_of, gate, page_of

urlpatterns: List[Any] = []


def route(name: str, needs_login: bool = False) -> Callable[[Any], None]:
    def add(view: Any) -> None:
        def serve(request: HttpRequest) -> HttpResponse:
            if needs_login and not request.user.is_authenticated:
                return HttpResponse(status=401)
            result = view(request, json.loads(request.body or "{}"))
            return result if isinstance(result, HttpResponse) else JsonResponse(page(request) if result is None else result)

        urlpatterns.append(path(name, serve))

    return add


def page(request: HttpRequest) -> Any:
    return page_of(request.user.get_username(), request.session.get("data"))


route("static")(lambda *_: {})
route("me")(lambda *_: None)
route("account", True)(lambda *_: None)
route("devices", True)(lambda request, _: {"devices": [device_of(each) for each in list_devices(request)]})
route("devices/logout", True)(lambda request, body: {"ended": log_out_device(request, body["id"])})


@route("login")
def login(request: HttpRequest, body: Any) -> None:
    auth.login(request, user_named(body["user"]))
    old = request.session.get("data", {})
    request.session["data"] = {**{key: old[key] for key in body.get("carry", ()) if key in old}, **body.get("data", {})}


@route("data")
def change(request: HttpRequest, body: Any) -> None:
    before = request.session.get("data", {})
    gate(body)
    request.session["data"] = {**before, **body["patch"]}
    request.session.save()


@route("renew")
def renew(request: HttpRequest, body: Any) -> None:
    user = auth.get_user(request)
    gate(body)
    request.session.cycle_key()
    if body.get("everywhere"):
        end_sessions(user, keep=request.session)
    gate(body, "later_gate")


@route("logout")
def logout(request: HttpRequest, body: Any) -> Any:
    if body.get("everywhere"):
        if not request.user.is_authenticated:
            return HttpResponse(status=401)
        end_sessions(request.user)
    return auth.logout(request)
