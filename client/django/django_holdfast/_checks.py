"""The system checks of the site's settings."""

import ast
import inspect
import re
from contextlib import suppress
from importlib import import_module
from textwrap import dedent
from typing import Any, Callable, Iterator, List, Optional

from django.conf import settings
from django.contrib.auth import get_user_model
from django.core.cache import caches
from django.core.checks import Error, Warning
from django.core.exceptions import ImproperlyConfigured
from django.db.models import F, Func, UniqueConstraint
from django.utils.module_loading import import_string

from ._site.addresses import trusted_proxies
from ._site.conf import get_holdfast, setting
from ._site.users import _id_field, _require_one_table, profile_function
from ._token_sessions.cookies import cookie_settings
from .cache import check_engine
from .sessions import SessionStore


def check_settings(**_):
    """Checks the setting ``HOLDFAST`` when a process starts, without a request to the cluster.

    Faults that leak nothing are only warnings, so that builds and tests can run without a key.
    """
    messages = []
    for check in (
        get_holdfast,
        cookie_settings,
        trusted_proxies,
        profile_function,
        check_names,
        check_cookie_names,
        check_middleware,
        check_middleware_order,
        check_store_arguments,
        check_shadow,
    ):
        messages += [Warning(text, id="holdfast.W001") for text in _faults(check)]
    messages += [Error(text, id="holdfast.E001") for text in _faults(check_tenants)]
    messages += [Error(text, id="holdfast.E002") for text in _faults(check_engine)]
    field = _id_field()
    if field and not _is_unique(field):
        text = f"HOLDFAST: USER_ID_FIELD: {field} isn't unique, and users with the same value can't use token sessions"
        messages.append(Warning(text, hint="Add unique=True or a UniqueConstraint.", id="holdfast.W002"))
    return messages


def _faults(check: Callable[[], Any]) -> List[str]:
    """Runs a check, and returns the message of its ImproperlyConfigured, if any."""
    try:
        check()
    except ImproperlyConfigured as error:
        return [str(error)]
    return []


def check_tenants() -> None:
    """Checks that no tenant's session can log in as another tenant's user."""
    if _uses_sessions():
        _require_one_table()


def _uses_sessions() -> bool:
    """Reports whether the site uses more than Holdfast's cache."""
    store = _session_store()
    return (
        any(issubclass(each, SessionStore) for each in (store, getattr(store, "second", None)) if each)
        or _position("django_holdfast.middleware.SessionMiddleware") is not None
        or "django_holdfast." in str(getattr(settings, "REST_FRAMEWORK", ""))
    )


def _is_unique(field: Any) -> bool:
    """Reports whether a field is unique by itself. A constraint may have a condition, or a function such as Lower."""
    meta = field.model._meta
    groups = [set(names) for names in meta.unique_together]
    for constraint in meta.constraints:
        if isinstance(constraint, UniqueConstraint):
            parts = Func(*constraint.fields, *getattr(constraint, "expressions", ())).flatten()  # since Django 4.0
            groups.append({part.name for part in parts if isinstance(part, F)})
    return field.unique or {field.name} in groups or {field.attname} in groups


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


def check_middleware_order() -> None:
    """Checks that Holdfast's middleware has taken the place of Django's."""
    ours, djangos = "django_holdfast.middleware.SessionMiddleware", "django.contrib.sessions.middleware.SessionMiddleware"
    position = _position(ours)
    if position is None:
        if setting("SHARED_SESSIONS"):
            raise ImproperlyConfigured(f"HOLDFAST: SHARED_SESSIONS needs {ours} in MIDDLEWARE, in place of Django's")
        return
    if djangos in settings.MIDDLEWARE:
        raise ImproperlyConfigured(f"MIDDLEWARE has two session middlewares: remove {djangos}, and move {ours} to its place")
    readers = ["django.middleware.csrf.CsrfViewMiddleware"] if settings.CSRF_USE_SESSIONS else []
    readers.append("django.contrib.auth.middleware.AuthenticationMiddleware")
    if settings.MESSAGE_STORAGE.endswith((".FallbackStorage", ".SessionStorage")):
        readers.append("django.contrib.messages.middleware.MessageMiddleware")
    for reader in readers:
        if _position(reader) in range(position):
            raise ImproperlyConfigured(f"{reader} needs the session: in MIDDLEWARE, move {ours} above it")


def _position(wanted: str) -> Optional[int]:
    """Returns the index in ``MIDDLEWARE`` of the class with this dotted path or of a subclass, or None."""
    for position, path in enumerate(settings.MIDDLEWARE):
        with suppress(ImportError, AttributeError):  # not a class
            if any(f"{each.__module__}.{each.__name__}" == wanted for each in import_string(path).__mro__):
                return position
    return None


def check_cookie_names() -> None:
    """Checks that Django's own sessions can't overwrite or delete a cookie with a token."""
    name = settings.SESSION_COOKIE_NAME
    for option, taken in (("IMPORTED_COOKIE", setting("IMPORTED_COOKIE")), ("COOKIE", setting("COOKIE").get("NAME"))):
        if name == taken:
            raise ImproperlyConfigured(
                f"HOLDFAST: {option} and SESSION_COOKIE_NAME both name the cookie {name}, so Django's own sessions "
                'would overwrite its token: change SESSION_COOKIE_NAME, for example to "sessionid"'
            )


def check_shadow() -> None:
    """Checks that the setting ``SHADOW`` has an effect."""
    if setting("SHADOW") and not hasattr(_session_store(), "second"):
        raise ImproperlyConfigured(
            'HOLDFAST: SHADOW has no effect: set SESSION_ENGINE = "django_holdfast.shadow", or remove SHADOW'
        )


def check_store_arguments() -> None:
    """Checks for a middleware that passes arguments which only its own engine accepts, as django-user-sessions does."""
    store = _session_store()
    stores = filter(None, (store, getattr(store, "second", None)))
    if not any(issubclass(each, SessionStore) for each in stores):
        return
    for path in settings.MIDDLEWARE:
        for call in _store_calls(path):
            try:
                inspect.signature(store).bind_partial(*call.args, **{each.arg: None for each in call.keywords if each.arg})
            except TypeError as error:
                raise ImproperlyConfigured(
                    f"{path} can't open the sessions of {settings.SESSION_ENGINE} ({error}): in MIDDLEWARE, replace "
                    "it with django_holdfast.middleware.SessionMiddleware"
                ) from None


def _session_store() -> Any:
    """Returns the class of the sessions, or None if ``SESSION_ENGINE`` is wrong, which Django reports."""
    try:
        return import_module(settings.SESSION_ENGINE).SessionStore
    except (ImportError, AttributeError):
        return None


def _store_calls(path: str) -> Iterator[ast.Call]:
    """Yields the calls of the engine's ``SessionStore`` in a middleware's ``process_request``.

    It reads the source, because running a site's middleware could have side effects.
    """
    try:
        classes = inspect.getmro(import_string(path))
        methods = [vars(each)["process_request"] for each in classes if "process_request" in vars(each)]
        trees = [ast.parse(dedent(inspect.getsource(method))) for method in methods]
    except (ImportError, AttributeError, OSError, TypeError, SyntaxError):  # not a class with source code
        return
    for tree in trees:
        calls = [node for node in ast.walk(tree) if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute)]
        yield from (call for call in calls if call.func.attr == "SessionStore")
        if not any(call.func.attr == "process_request" for call in calls):
            return  # the inherited method never runs
