"""A shop on Django, whose sessions are in a Redis cache. This module is also its settings."""

import os
import sys
from pathlib import Path

import django
from django.http import JsonResponse
from django.urls import path

SECRET_KEY = "of no secret"
ALLOWED_HOSTS = ["*"]
ROOT_URLCONF = __name__
MIDDLEWARE = ["django.contrib.sessions.middleware.SessionMiddleware"]
LOGGING = {
    "version": 1,
    "handlers": {"console": {"class": "logging.StreamHandler"}},
    "loggers": {"django.request": {"handlers": ["console"]}},
}
SESSION_ENGINE = "django.contrib.sessions.backends.cache"
CACHES = {
    "default": {
        "BACKEND": "django.core.cache.backends.redis.RedisCache",
        "LOCATION": os.environ["REDIS_URL"],
        "OPTIONS": {"pool_class": "django_holdfast.redis.RetryingPool"},
    }
}
if django.VERSION < (4, 0) or "DJANGO_REDIS" in os.environ:
    CACHES["default"]["BACKEND"] = "django_redis.cache.RedisCache"
    CACHES["default"]["OPTIONS"] = {"CONNECTION_POOL_CLASS": "django_holdfast.redis.RetryingPool"}
sys.path.append(str(Path(__file__).parents[4] / "client/django"))  # stands for `pip install django_holdfast-*.whl`


def show(request):
    return JsonResponse({"user": request.session.get("user", ""), "cart": request.session.get("cart", 0)})


def login(request):
    request.session.cycle_key()  # as django.contrib.auth.login does
    request.session["user"] = request.GET["user"]
    return show(request)


def add_to_cart(request):
    request.session["cart"] = request.session.get("cart", 0) + 1
    return show(request)


def logout(request):
    request.session.flush()  # as django.contrib.auth.logout does
    return show(request)


urlpatterns = [path("", show), path("login", login), path("cart", add_to_cart), path("logout", logout)]
