"""Extends logouts to the engine that ``django_holdfast.shadow`` runs beside Holdfast's.

That engine has no index of users, so each logout reads its whole table.
"""

from __future__ import annotations

from contextlib import contextmanager
from functools import partial
from importlib import import_module
from typing import Any, Callable, Iterator

from django.conf import settings
from django.utils import timezone

from .._site.conf import setting
from ..client import HoldfastError

DEFAULT_ENGINES = ("django.contrib.sessions.backends.db", "django_holdfast.sessions")


def is_in_use() -> bool:
    return bool(settings.SESSION_ENGINE == "django_holdfast.shadow")


@contextmanager
def ending(selects: Callable[[str, Callable[[], dict[str, Any]]], bool]) -> Iterator[list[str]]:
    """Ends the other engine's sessions that match, and yields their keys. The body must end Holdfast's copies.

    ``selects`` gets a session's key, and a function that returns its data.
    """
    if not is_in_use():
        yield []
        return
    stores = [import_module(name).SessionStore for name in setting("SHADOW") or DEFAULT_ENGINES]
    store = next(each for each in stores if not hasattr(each, "remaining"))()  # only Holdfast's engine has that method
    if not hasattr(store, "model"):
        yield []
        raise HoldfastError("unlistable_engine", _advice(type(store).__module__, is_first=isinstance(store, stores[0])))

    rows = store.model.objects.filter(expire_date__gt=timezone.now()).values_list("session_key", "session_data")
    keys = [key for key, text in rows.iterator() if selects(key, partial(store.decode, text))]
    for key in keys:
        store.delete(key)
    yield keys
    for key in keys:  # if Holdfast comes first, a request may have copied a session back in between
        store.delete(key)


def _advice(engine: str, is_first: bool) -> str:
    if is_first:
        return (
            f"the user is still logged in, because {engine} can't list its sessions. Change the user's password, "
            'or put "django_holdfast.sessions" first in HOLDFAST["SHADOW"], and repeat the logout'
        )
    return (
        f"the user is logged out, but a rollback would undo that, because {engine} can't list its sessions. "
        'Replace it in HOLDFAST["SHADOW"] with "django.contrib.sessions.backends.db", or stop using the shadow engine'
    )
