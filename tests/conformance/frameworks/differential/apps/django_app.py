"""The Django app of the differential test. The package's doc.go describes its routes."""

from __future__ import annotations

import os
from collections import defaultdict
from typing import Any, Callable
from urllib.request import ProxyHandler, build_opener

from django.conf import settings
from django.contrib import auth
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.db.models.signals import post_save
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.urls import path

STORE = os.environ["STORE"]

settings.configure(
    SECRET_KEY="secret",
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=__name__,
    USE_I18N=False,
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    DATABASES={
        "default": {
            "ENGINE": "django.db.backends.sqlite3",
            "NAME": os.environ["DATA_DIR"] + "/site.db",
            "CONN_MAX_AGE": None,
            "OPTIONS": {"timeout": 60, "transaction_mode": "IMMEDIATE", "init_command": "PRAGMA journal_mode=WAL"},
        }
    },
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions", "django_holdfast"],
    MIDDLEWARE=[
        # The engine works with either middleware, so each of Holdfast's two instances uses another one.
        ("django_holdfast" if STORE == "linked" else "django.contrib.sessions") + ".middleware.SessionMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
    ],
    SESSION_ENGINE="django.contrib.sessions.backends.db" if STORE == "usual" else "django_holdfast.sessions",
    HOLDFAST={"NAMESPACE": os.environ["NAMESPACE"], "LINK_SESSIONS": STORE == "linked", "USER_ID_FIELD": "username"},
)
app = get_wsgi_application()
call_command("migrate", verbosity=0, skip_checks=True)
connection.close()

from django.contrib.auth.models import User  # noqa: E402
from django.contrib.sessions.models import Session  # noqa: E402
from django_holdfast.services import SessionService  # noqa: E402

auth.user_logged_in.disconnect(dispatch_uid="update_last_login")  # saves time
opener = build_opener(ProxyHandler({}))
keys_by_user: dict[str, set[str]] = defaultdict(set)  # spares the usual store a scan of its whole table


def index_session(instance: Session, **_: Any) -> None:
    keys_by_user[instance.get_decoded().get(auth.SESSION_KEY)].add(instance.pk)


post_save.connect(index_session, sender=Session)


def end_sessions(user: User, keep: Any = None) -> None:
    if STORE != "usual":
        SessionService.invalidate_all_sessions(user, keep=keep)
        return
    for row in Session.objects.filter(pk__in=keys_by_user[str(user.pk)] - {keep and keep.session_key}):
        if row.get_decoded().get(auth.SESSION_KEY) == str(user.pk):
            row.delete()


def page(request: HttpRequest) -> HttpResponse:
    return JsonResponse({"user": request.user.get_username(), "note": request.session.get("note", "")})


def run(request: HttpRequest) -> HttpResponse:
    session, at_start = request.session, auth.get_user(request)
    request.user = at_start

    def named(parameter: str) -> User:
        """Returns a user without checking a password, so a login by this request proves nothing new."""
        name = request.GET[parameter]
        return at_start if at_start.get_username() == name else User.objects.get_or_create(username=name)[0]

    def change_password() -> None:
        if request.user.is_authenticated:
            request.user.set_password("new")
            request.user.save()
            auth.update_session_auth_hash(request, request.user)

    calls: dict[str, Callable[[], Any]] = {
        "write": lambda: session.update({"note": request.GET["note"]}),
        "save": session.save,
        "reload": session.load,
        "rekey": session.cycle_key,
        "delete": session.delete,
        "login": lambda: auth.login(request, named("user")),
        "login-other": lambda: auth.login(request, named("other")),
        "logout": lambda: auth.logout(request),
        "end-others": lambda: end_sessions(named("user"), keep=session),
        "end-all": lambda: end_sessions(named("user")),
        "password": change_password,
        "pause": lambda: opener.open(request.GET["barrier"]).close(),
    }
    for name in request.GET["calls"].split():
        calls[name]()
    return HttpResponse()


urlpatterns = [path("page", page), path("run", run)]
