"""Hides tokens and keys in error reports.

Reporters hide cookies, headers, and variables by their names, and don't know Holdfast's. This module goes by the value.
"""

from __future__ import annotations

import re
import sys
from contextlib import suppress
from contextvars import ContextVar
from typing import Any, Callable

HIDDEN = "[Filtered]"
SHORTEST = 16  # a shorter value from a browser could match ordinary text

# The credentials of the current request that have no prefix, such as the key of a framework's session.
other_secrets: ContextVar[tuple[str, ...]] = ContextVar("other_secrets", default=())

_SECRET = re.compile(r"hf[ko]_[\w.+/-]{20,}|hf[sprb]_[\w.-]{20,}|whsec_[\w+/=]{20,}|(eyJ[\w.-]{20,})", re.ASCII)
_sentry_module: Any = None


def hide(value: Any) -> Any:
    """Returns a text or a JSON value without tokens, keys, and JWTs."""
    if isinstance(value, dict):
        return {hide(name): hide(each) for name, each in value.items()}
    if isinstance(value, list):
        return [hide(each) for each in value]
    if not isinstance(value, str):
        return value
    for secret in other_secrets.get():
        if len(secret) >= SHORTEST:
            value = value.replace(secret, HIDDEN)
    return _SECRET.sub(_replacement, value)


def _replacement(found: re.Match[str]) -> str:
    is_other_json = found[1] and found[1].count(".") < 2  # in base64, such as a cursor
    return found[0] if is_other_json else HIDDEN


def watch_sentry() -> None:
    """Hides them in Sentry's events, if the application has imported Sentry by now. It's cheap enough for each call."""
    global _sentry_module
    module = sys.modules.get("sentry_sdk.scope")
    if module is not _sentry_module:
        with suppress(AttributeError):  # another thread is still importing it, or Sentry has changed
            module.add_global_event_processor(_prepare_client)  # type: ignore[union-attr]
            _sentry_module = module
    if module:
        _prepare_client(None, None)  # streamed spans pass no event processor


def _prepare_client(event: Any, _: Any) -> Any:
    """Extends the client's ``before_send``. This processor can't hide the values, because cookies are added later."""
    sentry = sys.modules["sentry_sdk"]
    with suppress(AttributeError):
        client = sentry.get_client() if hasattr(sentry, "get_client") else sentry.Hub.current.client
        options = client.options if client.transport else {}  # before ``init``, they're Sentry's shared defaults
        for name in ("before_send", "before_send_transaction", "before_send_span"):
            if name in options and not isinstance(options[name], _BeforeSend):
                options[name] = _BeforeSend(options[name] or (options.get("_experiments") or {}).get(name))
    return event


class _BeforeSend:
    """Calls the application's own function, if there is one, and hides the values in its result."""

    def __init__(self, own: Callable[[Any, Any], Any] | None) -> None:
        self._own = own

    def __call__(self, event: Any, hint: Any) -> Any:
        return hide(self._own(event, hint) if self._own else event)
