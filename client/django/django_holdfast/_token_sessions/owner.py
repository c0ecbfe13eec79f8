"""Keeps what a token session's user has put in ``request.session`` from the browser's next user.

A session without a Django login notes the token's user as its owner. Anyone else gets an empty session without a key.
The stored session and its cookie stay, because a request from just before the owner's login has no token either.
"""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from typing import Any, Callable

from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import SESSION_KEY
from django.contrib.sessions.backends.base import UpdateError
from django.http import HttpRequest

from .._site.requests import state_of
from ..client import HoldfastError
from . import cookies
from .visit import Visit

OWNER = "_holdfast_owner"  # the entry with the user's ID, and whether their token was in a cookie

_SAMESITE = ("strict", "lax", "none")  # from the narrowest to the widest


class _Owner:
    hidden_key: str | None = None  # of a stored session that the request doesn't get, because it's another user's
    is_saving = False  # whether the view has returned, and the middleware saves the session


class _Wrapped:
    """Replaces a method of one session object, whatever its engine. A subclass would change the engine's salt."""

    def __init__(self, session: Any, name: str, wrapper: Callable[..., Any]) -> None:
        self._session, self._name, self._call = session, name, partial(wrapper, session, getattr(session, name))

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        return self._call(*args, **kwargs)

    def __reduce__(self) -> tuple[Any, ...]:
        return getattr, (self._session, self._name)  # a pickled session has the engine's method, and no request


def watch(request: HttpRequest) -> None:
    """Checks the owner of ``request.session`` when the session is loaded."""
    wrappers: dict[str, Callable[..., Any]] = {"load": _load, "aload": _aload, "flush": _flush, "aflush": _flush}
    wrappers.update(save=_save, asave=_asave)
    for name, wrapper in wrappers.items():
        if hasattr(request.session, name):
            setattr(request.session, name, _Wrapped(request.session, name, partial(wrapper, request)))


def _load(request: HttpRequest, session: Any, load: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    data = load()
    if not _is_anothers(request, data):
        return data
    _hide(request, session)
    return {}


async def _aload(_request: HttpRequest, session: Any, _own: Callable[[], Any]) -> dict[str, Any]:
    return await sync_to_async(session.load)()  # the check may query the database


def _save(_request: HttpRequest, session: Any, save: Callable[..., None], *args: Any, **kwargs: Any) -> None:
    if session.session_key and not any((*args, *kwargs.values())):  # the only argument is must_create
        session.keys()  # loads it now, because an engine fails if the session loses its key during the save
    save(*args, **kwargs)


async def _asave(_request: HttpRequest, session: Any, _own: Callable[..., Any], *args: Any, **kwargs: Any) -> None:
    await sync_to_async(session.save)(*args, **kwargs)


def _flush(request: HttpRequest, session: Any, flush: Callable[[], Any]) -> Any:
    """Makes ``flush()``, and so Django's ``logout()``, delete a hidden session too."""
    state = state_of(request, _Owner)
    session._session_key, state.hidden_key = session.session_key or state.hidden_key, None
    return flush()


def follow(request: HttpRequest) -> None:
    """Checks the owner again after the request's user has changed."""
    session = getattr(request, "session", None)
    if _is_anothers(request, getattr(session, "_session_cache", {})):
        _hide(request, session)


def is_hidden(request: HttpRequest) -> bool:
    return bool(state_of(request, _Owner).hidden_key)


def _hide(request: HttpRequest, session: Any) -> None:
    state = state_of(request, _Owner)
    state.hidden_key = session.session_key
    session._session_key, session._session_cache, session.modified = None, {}, False
    if state.is_saving:  # SESSION_SAVE_EVERY_REQUEST would store the empty session under a new key
        session.save = _Wrapped(session, "save", lambda *_: None)


def _is_anothers(request: HttpRequest, data: dict[str, Any]) -> bool:
    if OWNER not in data or SESSION_KEY in data:
        return False
    user_id, had_cookie = data[OWNER]
    # Without a token, this may still be the owner, who returns from an identity provider or loads a page.
    is_certain = _has_token(request) or had_cookie and _token_goes_everywhere()
    return is_certain and _user_id(request) != user_id


def _has_token(request: HttpRequest) -> bool:
    """Reports whether the request has sent a token, or its response changes the token's cookie."""
    return Visit(request).changes_cookie or bool(Visit(request).token()[0])


def _token_goes_everywhere() -> bool:
    """Reports whether browsers send the token's cookie wherever they send Django's."""
    cookie = cookies.cookie_settings()
    samesite = (settings.SESSION_COOKIE_SAMESITE or "none").lower()  # not all browsers default to Lax
    domain = (settings.SESSION_COOKIE_DOMAIN or "").lstrip(".")
    return (
        _SAMESITE.index(cookie.samesite.lower()) >= _SAMESITE.index(samesite)
        and domain in ("", (cookie.domain or "").lstrip("."))
        and cookie.path in ("/", settings.SESSION_COOKIE_PATH)
    )


def _user_id(request: HttpRequest) -> str | None:
    session = Visit(request).current
    return None if session is None else session.user_id


def before_save(request: HttpRequest, has_failed: bool) -> None:
    """Notes the token's user as the owner of a session that a successful request has used."""
    state_of(request, _Owner).is_saving = True
    data = getattr(getattr(request, "session", None), "_session_cache", None)
    if has_failed or not data or OWNER in data or SESSION_KEY in data or not _has_token(request):
        return
    with suppress(HoldfastError, UpdateError):  # the next request tries again
        user_id = _user_id(request)
        if user_id is not None:
            token, is_from_cookie = Visit(request).token()
            _store(request.session, [user_id, is_from_cookie and bool(token or Visit(request).cookie)])


def _store(session: Any, owner: list[Any]) -> None:
    """Adds the owner. A request that only reads saves a fresh copy, or it would undo a concurrent request's change."""
    if getattr(session, "_modified", False) or session.modified or settings.SESSION_SAVE_EVERY_REQUEST:
        session[OWNER] = owner
        return
    fresh = type(session)(session.session_key)
    if not fresh.keys():  # it has just ended
        return
    fresh.setdefault(OWNER, owner)
    fresh.save()
    if fresh.session_key != session.session_key:  # the cookie itself contains the data
        session[OWNER] = owner
