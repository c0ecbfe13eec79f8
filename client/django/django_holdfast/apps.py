"""The configuration of the app ``django_holdfast``."""

import re

from django.apps import AppConfig
from django.conf import settings
from django.contrib.auth import get_user_model
from django.contrib.auth.signals import user_logged_in
from django.core.cache import caches
from django.core.checks import Warning, register
from django.core.exceptions import ImproperlyConfigured

from .addresses import trusted_proxies
from .conf import get_holdfast, setting
from .cookies import cookie_settings
from .sessions import note_login
from .users import profile_function


class HoldfastConfig(AppConfig):
    """Registers a check of the settings, and the receiver for logins, when the app is loaded."""

    name = "django_holdfast"
    verbose_name = "Holdfast"

    def ready(self):
        register(check_settings)
        user_logged_in.connect(note_login)


def check_settings(**_):
    """Checks the setting ``HOLDFAST`` when a process starts, without a request to the cluster.

    Faults are reported as warnings, not as errors, so that builds and tests can run without a key.
    """
    warnings = []
    for check in (get_holdfast, cookie_settings, trusted_proxies, profile_function, check_names, check_middleware):
        try:
            check()
        except ImproperlyConfigured as error:
            warnings.append(Warning(str(error), id="holdfast.W001"))
    return warnings


def check_names():
    """Checks the names in the settings that otherwise fail at the first request that needs them."""
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}", setting("NAMESPACE")):
        raise ImproperlyConfigured(
            'HOLDFAST: NAMESPACE must be a name such as "shop.example", with letters, digits, ".", "_" and "-"'
        )
    field = setting("USER_ID_FIELD")
    if field != "pk" and not hasattr(get_user_model(), field):
        raise ImproperlyConfigured(f"HOLDFAST: USER_ID_FIELD: the user model has no field {field}")
    for alias, cache in settings.CACHES.items():
        if cache["BACKEND"] == "django_holdfast.cache.HoldfastCache":
            caches[alias].namespace  # raises ImproperlyConfigured if LOCATION is no name


def check_middleware() -> None:
    """Checks for the one setting with which Django's own middleware can't leave the cookie of a login alone."""
    is_djangos = "django.contrib.sessions.middleware.SessionMiddleware" in settings.MIDDLEWARE
    if is_djangos and settings.SESSION_SAVE_EVERY_REQUEST and settings.SESSION_ENGINE == "django_holdfast.sessions":
        raise ImproperlyConfigured(
            "with SESSION_SAVE_EVERY_REQUEST, requests that overlap a login get status 400: in MIDDLEWARE, replace "
            "Django's SessionMiddleware with django_holdfast.middleware.SessionMiddleware"
        )
