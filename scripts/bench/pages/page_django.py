"""Django with each store's engine. Holdfast also has its middleware, as in the guide, because Django's own adds a read to each save."""

import os

from django.conf import settings
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.http import HttpRequest, HttpResponse
from django.urls import path

STORES = {
    "holdfast": {"SESSION_ENGINE": "django_holdfast.sessions", "HOLDFAST": {"LINK_SESSIONS": True}},
    "redis": {
        "SESSION_ENGINE": "django.contrib.sessions.backends.cache",
        "CACHES": {"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": os.environ["REDIS_URL"]}},
    },
    "postgres": {"DATABASES": {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "CONN_MAX_AGE": None}}},
}
settings.configure(
    SECRET_KEY="benchmark",
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=__name__,
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions"],
    MIDDLEWARE=[("django_holdfast" if os.environ["STORE"] == "holdfast" else "django.contrib.sessions") + ".middleware.SessionMiddleware"],
    **STORES[os.environ["STORE"]],
)


def read(request: HttpRequest) -> HttpResponse:
    user = request.session.get("_auth_user_id", "")
    return HttpResponse(user, status=200 if user else 401)


def login(request: HttpRequest) -> HttpResponse:
    request.session.update({"_auth_user_id": request.GET["user"], "filler": "x" * 400, "visits": 0})
    return read(request)


def write(request: HttpRequest) -> HttpResponse:
    request.session["visits"] += 1
    return read(request)


urlpatterns = [path(view.__name__, view) for view in (login, read, write)]
app = get_wsgi_application()
if os.environ["STORE"] == "postgres":
    call_command("migrate", "sessions", verbosity=0)
