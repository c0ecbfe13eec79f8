"""The settings of the shop. The first ones configure Holdfast."""

import os
from pathlib import Path
from secrets import token_hex

# The environment variables HOLDFAST_ADDR and HOLDFAST_KEY select the cluster.
SESSION_ENGINE = "django_holdfast.sessions"
HOLDFAST = {
    "LINK_SESSIONS": True,
    "BROWSER_WRITABLE": ["needs_onboarding", "theme"],  # the only fields of a session's data that users may change
    "TOKEN_AUDIENCE": "orders",  # the name of the service in orders.py
    "WEBHOOK_SECRET": os.environ.get("WEBHOOK_SECRET"),
}
REST_FRAMEWORK = {
    "DEFAULT_AUTHENTICATION_CLASSES": ["django_holdfast.authentication.SessionAuthentication"],
    "DEFAULT_PERMISSION_CLASSES": ["rest_framework.permissions.IsAuthenticated"],
}
MIDDLEWARE = [
    "django.middleware.security.SecurityMiddleware",
    "django_holdfast.middleware.SessionMiddleware",  # replaces Django's own middleware
    "django.middleware.common.CommonMiddleware",
    "django.middleware.csrf.CsrfViewMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
]
INSTALLED_APPS = [
    "django.contrib.admin",
    "django.contrib.auth",
    "django.contrib.contenttypes",
    "django.contrib.messages",
    "django.contrib.sessions",
    "django.contrib.staticfiles",
    "rest_framework",
    "django_holdfast",
    "shop",
]

# The other settings are the same as in any Django project.
SECRET_KEY = os.environ.get("SECRET_KEY", "only for development")
DEBUG = "SECRET_KEY" not in os.environ
ALLOWED_HOSTS = os.environ.get("ALLOWED_HOSTS", "localhost,127.0.0.1").split(",")
PAYMENT_SECRET = os.environ.get("PAYMENT_SECRET") or token_hex()  # by default a random secret: no payment is accepted
SESSION_COOKIE_SECURE = CSRF_COOKIE_SECURE = not DEBUG
ROOT_URLCONF = "shop.urls"
STATIC_URL = "/static/"
USE_TZ, TIME_ZONE = True, "UTC"
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": Path(__file__).parents[1] / "db.sqlite3"}}
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "APP_DIRS": True,
        "OPTIONS": {
            "context_processors": [
                "django.template.context_processors.request",
                "django.contrib.auth.context_processors.auth",
                "django.contrib.messages.context_processors.messages",
            ]
        },
    }
]
