"""The views of the site that the tests use."""

from contextvars import copy_context

from django.contrib import admin
from django.contrib.auth import get_user_model, login, logout
from django.contrib.auth.views import LoginView, LogoutView
from django.http import HttpRequest, HttpResponse
from django.urls import path

from rest_framework.decorators import api_view, authentication_classes, permission_classes
from rest_framework.permissions import AllowAny, IsAuthenticated
from rest_framework.request import Request
from rest_framework.response import Response

from django_holdfast.authentication import SessionAuthentication
from django_holdfast.decorators import require_fresh
from django_holdfast.services import SessionService
from django_holdfast.sessions import SessionStore, end_sessions


def who(request):
    return HttpResponse(request.user.get_username() or "nobody")


def public(request):
    return HttpResponse("A page for everybody")


def token(request):
    session = request.user_session
    return HttpResponse("nobody" if session is None else session.user_id)


async def token_in_a_coroutine(request):
    return token(request)


async def public_in_a_coroutine(request):
    return public(request)


def renewing(request):
    """Changes the session's key after another request has done so."""
    request.session.get("n")
    SessionStore(request.session.session_key).cycle_key()
    request.session.cycle_key()
    return who(request)


def starting_over(request):
    """Ends the user's sessions in a copy of its context, as a task does, and then changes the key."""
    copy_context().run(end_sessions, request.user.pk)
    request.session.cycle_key()
    return who(request)


def only_here(request: HttpRequest) -> HttpResponse:
    SessionService.invalidate_all_sessions(request.user, request=request)
    return HttpResponse(SessionService.create_session(request.user, request=request).token)


def failing(request: HttpRequest) -> HttpResponse:
    """Fails after changing the session's key, or after saving a login."""
    request.session.cycle_key()
    if "login" in request.GET:
        login(request, get_user_model().objects.get(pk=request.GET["login"]))
        request.session.save()
    raise ConnectionError("the mail server is down")


def slow(request):
    request.session["n"] = 1
    end_sessions(request.user.pk)
    return HttpResponse("changed")


@api_view(["GET", "POST"])
@authentication_classes([SessionAuthentication])
@permission_classes([IsAuthenticated])
def me(request):
    return Response({"user": request.user.get_username(), "session": request.auth.id})


@api_view(["GET", "POST"])
@authentication_classes([])
@permission_classes([AllowAny])
def api_login(request):
    user = get_user_model().objects.get(username=request.GET.get("user", "ada"))
    return Response({"token": SessionService.create_session(user, request=request).token})


@api_view(["POST"])
@authentication_classes([])
def api_logout(request):
    SessionService.invalidate_session(request.user_session, request=request)
    return Response(status=204)


@api_view(["POST"])
@authentication_classes([SessionAuthentication])
def djangos_logout(request: Request) -> Response:
    logout(request)
    return Response(status=204)


@api_view(["POST"])
@authentication_classes([SessionAuthentication])
def log_in_again(request: Request) -> Response:
    return Response({"session": SessionService.step_up(request.auth, request=request).id})


@api_view(["GET"])
@authentication_classes([SessionAuthentication])
def late(request):
    SessionService.invalidate_session(request.auth)
    return Response(len(SessionService.get_active_sessions(request.user, current=request.auth)))


urlpatterns = [
    path("api/late/", late),
    path("api/again/", log_in_again),
    path("api/me/", me),
    path("api/login/", api_login),
    path("api/logout/", api_logout),
    path("api/djangos-logout/", djangos_logout),
    path("", who),
    path("public/", public),
    path("token/", token),
    path("fresh/", require_fresh("15m")(public)),
    path("async/token/", token_in_a_coroutine),
    path("async/public/", public_in_a_coroutine),
    path("renewing/", renewing),
    path("starting-over/", starting_over),
    path("only-here/", only_here),
    path("failing/", failing),
    path("slow/", slow),
    path("login/", LoginView.as_view()),
    path("logout/", LogoutView.as_view(next_page="/")),
    path("admin/", admin.site.urls),
]
