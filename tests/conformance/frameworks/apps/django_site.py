"""The settings that both shops in Django share."""

import os
from typing import Any

from django.conf import settings
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.db import connections
from shop import SETTINGS


def start(urls: str, session_middleware: str, **more: Any) -> Any:
    """Returns the WSGI application, whose routes are in the module ``urls``."""
    settings.configure(
        SECRET_KEY="secret",
        ALLOWED_HOSTS=["*"],
        ROOT_URLCONF=urls,
        DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": os.environ["SHOP_DIR"] + "/users.db"}},
        INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions", "django_holdfast"],
        MIDDLEWARE=[
            "corsheaders.middleware.CorsMiddleware",
            "django.middleware.gzip.GZipMiddleware",
            session_middleware,
            "django.middleware.csrf.CsrfViewMiddleware",
            "django.contrib.auth.middleware.AuthenticationMiddleware",
        ],
        CORS_ALLOWED_ORIGINS=SETTINGS["trusted_origins"],
        CORS_ALLOW_CREDENTIALS=True,
        CSRF_TRUSTED_ORIGINS=SETTINGS["trusted_origins"],
        SESSION_ENGINE="django.contrib.sessions.backends.db" if os.environ.get("USUAL_STORE") else "django_holdfast.sessions",
        SESSION_COOKIE_SECURE=True,
        HOLDFAST={
            "NAMESPACE": urls,
            "LINK_SESSIONS": True,
            "SHARED_SESSIONS": "SHARED_SESSIONS" in os.environ,
            "USER_ID_FIELD": "username",
            "TIMEOUT": SETTINGS.get("timeout", 10),
            "BROWSER_WRITABLE": SETTINGS["browser_writable"],
            "TRUSTED_PROXIES": SETTINGS["trusted_proxies"],
            "COOKIE": {name.upper(): value for name, value in SETTINGS.get("cookie", {}).items()},
        },
        LOGGING={"version": 1, "handlers": {"log": {"class": "logging.StreamHandler"}}, "root": {"handlers": ["log"]}},
        **more,
    )
    application = get_wsgi_application()
    call_command("migrate", verbosity=0, skip_checks=True)
    connections.close_all()  # before the server forks
    return application


def user_named(name: str) -> Any:
    from django.contrib.auth.models import User

    return User.objects.get_or_create(username=name)[0]
