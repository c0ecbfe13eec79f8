"""The settings of the site that the tests use."""

import os
import sys
from importlib import import_module

SECRET_KEY = "of no secret"
ALLOWED_HOSTS = ["*"]
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
USE_TZ = True
ROOT_URLCONF = "tests.urls"
LOGIN_REDIRECT_URL = "/"
SESSION_ENGINE = "django_holdfast.sessions"
CACHES = {"default": {"BACKEND": "django_holdfast.cache.HoldfastCache", "LOCATION": "shop"}}
TEST_RUNNER = "tests.runner.ClusterRunner"
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]  # the default would slow the tests down
INSTALLED_APPS = [
    "django.contrib.admin",
    "django.contrib.auth",
    "django.contrib.contenttypes",
    "django.contrib.messages",
    "django.contrib.sessions",
    "django_holdfast",
]
MIDDLEWARE = [
    "django_holdfast.middleware.SessionMiddleware",
    "django.middleware.csrf.CsrfViewMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
]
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

if "DJANGO_TESTS" in os.environ:  # `make test-django-upstream` sets this to the folder with Django's own tests
    # Import only these packages, and remove the folder from the path again. The folder also contains a package
    # "requests", which REST framework would import instead of the library.
    sys.path.append(os.environ["DJANGO_TESTS"])
    for package in ("cache", "sessions_tests"):
        import_module(package)
        INSTALLED_APPS.append(package)
    sys.path.remove(os.environ["DJANGO_TESTS"])
