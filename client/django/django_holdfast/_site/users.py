"""Converts between users and their ids.

The cluster identifies users by the field ``USER_ID_FIELD``. Django's own sessions identify them by the primary key. The
functions accept a user object, or the id in the cluster.
"""

import logging
from contextlib import nullcontext
from functools import lru_cache
from typing import Any, Callable, ContextManager, Dict, List, Optional, Sequence

from django.apps import apps
from django.conf import settings
from django.contrib.auth import get_backends, get_user_model
from django.core.exceptions import ImproperlyConfigured, ValidationError
from django.db import connections, transaction
from django.db.models import Model
from django.utils.module_loading import import_string

from .conf import setting


def has_id(user: Any) -> bool:
    """Reports whether a user has an id for the cluster. A user whose ``USER_ID_FIELD`` is null or blank has none."""
    if isinstance(user, Model):
        return getattr(user, setting("USER_ID_FIELD")) not in (None, "")
    return user not in (None, "") and not getattr(user, "is_anonymous", False)


def id_of(user):
    """Returns the id of a user in the cluster. Raises a ValueError if there is none, or such users would share one."""
    if not has_id(user):
        field = setting("USER_ID_FIELD")
        raise ValueError(f"this user can't have a session, because their {field} (USER_ID_FIELD) is empty: set it first")
    return str(getattr(user, setting("USER_ID_FIELD"))) if isinstance(user, Model) else str(user)


def primary_key_of(user):
    """Returns the primary key of a user as a text, or "" if the user does not exist."""
    if not isinstance(user, Model):
        if setting("USER_ID_FIELD") == "pk":
            return str(user) if has_id(user) else ""
        user = find(user)
    return user._meta.pk.value_to_string(user) if user else ""


def id_of_primary_key(primary_key):
    """Returns the id in the cluster for a primary key, or None if the user does not exist or has no id."""
    if primary_key is None or setting("USER_ID_FIELD") == "pk":
        return None if primary_key is None else str(primary_key)
    user = get_user_model()._default_manager.filter(pk=primary_key).first()
    return id_of(user) if has_id(user) else None


def own_names(user: Model) -> List[str]:
    """Returns the user's id and primary key, unless another user has that text as their id or primary key."""
    others = get_user_model()._base_manager.exclude(pk=user.pk)

    def is_taken(field: str, name: str) -> bool:
        try:
            return bool(others.filter(**{field: name}).exists())
        except (ValueError, TypeError, OverflowError, ValidationError):  # the field can't have this value
            return False

    names = {id_of(user), primary_key_of(user)}
    return sorted(name for name in names if not is_taken("pk", name) and not is_taken(setting("USER_ID_FIELD"), name))


def profile_function() -> Optional[Callable[[Any], Any]]:
    """Returns the function in the setting ``PROFILE``, or None."""
    function = setting("PROFILE")
    try:
        return import_string(str(function)) if function and not callable(function) else function
    except ImportError as error:
        raise ImproperlyConfigured(f"HOLDFAST: PROFILE must be a function or its dotted path: {error}") from error


def profile_of(primary_key: Any) -> Dict[str, str]:
    """Returns the email address and the name of a user, or nothing without the setting ``PROFILE``."""
    function = profile_function()
    if not function:
        return {}
    user = get_user_model()._default_manager.filter(pk=primary_key).first()
    try:
        profile = user and function(user) or {}
        # Nodes drop a value this long. An even longer one could make a proxy reject the request.
        return {field: str(profile.get(field) or "")[:300] for field in ("email", "name")}
    except Exception:
        logging.getLogger("django_holdfast").exception("HOLDFAST: PROFILE failed, so the login is saved without it")
        return {}


def former_hashes(primary_key: str) -> List[str]:
    """Returns the session hashes of a user's current password for the keys in ``SECRET_KEY_FALLBACKS``."""
    if not getattr(settings, "SECRET_KEY_FALLBACKS", None):
        return []
    user = get_user_model()._default_manager.filter(pk=primary_key).first()
    return list(user.get_session_auth_fallback_hash()) if hasattr(user, "get_session_auth_fallback_hash") else []


def may_authenticate(user: Any) -> bool:
    """Reports whether a user is active, or whether a backend such as AllowAllUsersModelBackend accepts them anyway."""
    if getattr(user, "is_active", True):
        return True
    if is_rejected(user):  # a backend's get_user may skip that check, as in mozilla-django-oidc
        return False
    # A session doesn't name its backend. So one that ignores is_active must not overrule one that checks it.
    return any(each.get_user(user.pk) for each in _backends("user_can_authenticate") or _backends("get_user"))


def is_rejected(user: Any) -> bool:
    """Reports whether all backends with ``user_can_authenticate`` reject a user, who may be active but suspended."""
    checking = _backends("user_can_authenticate")
    return bool(checking) and not any(each.user_can_authenticate(user) for each in checking)


def _backends(method: str) -> List[Any]:
    """Returns the authentication backends that have a method."""
    return [each for each in get_backends() if hasattr(each, method)] if settings.AUTHENTICATION_BACKENDS else []


def savepoint() -> ContextManager[None]:
    """Keeps a failed query for a user from aborting the caller's transaction, as it would in PostgreSQL."""
    alias = get_user_model()._default_manager.db
    return transaction.atomic(alias) if connections[alias].in_atomic_block else nullcontext()


def is_missing_table(error: Exception) -> bool:
    """Reports whether a query failed because there is no user table, as in a service that never runs ``migrate``."""
    model = get_user_model()
    table, database = model._meta.db_table, connections[model._default_manager.db]
    # The list alone proves nothing, because it omits the tables of other schemas.
    return table in str(error) and table not in database.introspection.table_names(include_views=True)


def find(user_id):
    """Returns the user with this id. Returns None if there is none, or if several users have it."""
    matches = _matching(user_id)[:2]
    if len(matches) > 1:
        _log_duplicate(str(user_id))
    return matches[0] if len(matches) == 1 else None


def _matching(user_id: Any) -> Sequence[Any]:
    """Returns all users with this id."""
    if not has_id(user_id):  # the query would match any user without an id
        return []
    try:
        return list(get_user_model()._default_manager.filter(**{setting("USER_ID_FIELD"): user_id}))
    except (ValueError, TypeError, OverflowError, ValidationError):  # no user of this site can have this id
        return []


@lru_cache(maxsize=10_000)  # logs each id once per process
def _log_duplicate(user_id: str) -> None:
    logging.getLogger("django_holdfast").error(
        "several users have the %s %r, so its token sessions authenticate none of them: "
        "log that ID out everywhere, and then make USER_ID_FIELD unique",
        setting("USER_ID_FIELD"),
        user_id,
    )


def _has_users_per_tenant() -> bool:
    """Reports whether django-tenants, or a package with the same settings, creates the user table in each schema."""
    names = list(getattr(settings, "TENANT_APPS", None) or ())
    if getattr(settings, "HAS_MULTI_TYPE_TENANTS", False):
        public = getattr(settings, "PUBLIC_SCHEMA_NAME", "public")
        names = [name for kind, each in settings.TENANT_TYPES.items() if kind != public for name in each["APPS"]]
    app = apps.app_configs.get(settings.AUTH_USER_MODEL.partition(".")[0])
    return app is not None and (app.name in names or f"{type(app).__module__}.{type(app).__name__}" in names)


def _require_one_table() -> None:
    """Rejects a site with a user table per tenant. Sessions call this too, because gunicorn runs no system checks."""
    if _has_users_per_tenant():
        raise ImproperlyConfigured(
            "each tenant has its own user table, so with Holdfast, one tenant's cookie could log in as another's user: "
            "use Django's database engine and middleware, a session table per tenant, and no token sessions"
        )


def _id_field() -> Any:
    """Returns the model field that ``USER_ID_FIELD`` names, or None if that is the primary key or no field."""
    name = setting("USER_ID_FIELD")
    fields = () if name == "pk" else get_user_model()._meta.concrete_fields
    return next((each for each in fields if name in (each.name, each.attname) and not each.primary_key), None)
