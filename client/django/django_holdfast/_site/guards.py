"""Extends Django's error reports and its page cache, which know only Django's own session.

Django's hooks for both need an extra step in each site, so this module wraps their public methods.
"""

from __future__ import annotations

from functools import wraps
from typing import Any, Callable

from django.core.signals import request_finished, request_started
from django.middleware.cache import CacheMiddleware, UpdateCacheMiddleware
from django.utils.cache import has_vary_header, patch_vary_headers
from django.views.debug import ExceptionReporter

from ..client import outage, reports
from .requests import plain, state_of

TOKEN_HEADERS = ("Authorization", "Cookie")


def install() -> None:
    """Installs the guards. Call it once."""
    _wrap(ExceptionReporter, "get_traceback_text", _hide_secrets)
    _wrap(ExceptionReporter, "get_traceback_html", _hide_secrets)
    _wrap(UpdateCacheMiddleware, "process_response", _vary_on_token)
    reports.watch_sentry()
    request_started.connect(lambda **_: reports.watch_sentry(), weak=False)
    request_started.connect(lambda **_: outage.begin_request(), weak=False)
    request_finished.connect(lambda **_: outage.end_request(), weak=False)


class _Use:
    has_used_token = False


def note_token(request: Any, is_used: bool = True) -> None:
    """Notes whether the response may depend on the request's token or JWT, so that caches must not share it."""
    state_of(request, _Use).has_used_token = is_used


def has_used_token(request: Any) -> bool:
    """Reports whether a response may depend on the request's token."""
    return state_of(request, _Use).has_used_token or "user_session" in vars(plain(request))


def _wrap(owner: type, name: str, guard: Callable[..., Any]) -> None:
    method = getattr(owner, name, None)
    if method:
        setattr(owner, name, wraps(method)(lambda *args, **kwargs: guard(method, *args, **kwargs)))


def _hide_secrets(method: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
    return reports.hide(method(*args, **kwargs))


def _vary_on_token(method: Callable[..., Any], cache: Any, request: Any, response: Any, *more: Any) -> Any:
    """Makes a cache per user go by both headers, because a token may be in either.

    ``cache_page`` stores the response before the session middleware adds them. A view that varies on neither is public.
    The per-site cache can't rely on that middleware either, because a service that only verifies JWTs has none.
    """
    is_per_site = not isinstance(cache, CacheMiddleware)
    if has_used_token(request) and (is_per_site or any(has_vary_header(response, name) for name in TOKEN_HEADERS)):
        patch_vary_headers(response, TOKEN_HEADERS)
    return method(cache, request, response, *more)
