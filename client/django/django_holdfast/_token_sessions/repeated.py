"""Returns the same session if a browser sends a login twice. ``client.browser.repeated`` describes how."""

from typing import Any, Callable, Dict, Optional

from django.utils.crypto import salted_hmac

from .._site.conf import get_holdfast, setting
from ..client import Items
from ..client.browser import repeated
from ..models import UserSession


def get_items() -> Items:
    return get_holdfast().items(setting("NAMESPACE") + ".sign-ins")


def begin_once(
    old: str, login: Dict[str, Any], create: Callable[[], UserSession], find: Callable[[str], Optional[UserSession]]
) -> UserSession:
    """Returns the session of a login, as described in ``client.browser.repeated``."""
    # The cluster does not store the SECRET_KEY, so the stored token cannot be decrypted without it.
    secret = salted_hmac("django_holdfast.repeated", old.encode(errors="replace"), algorithm="sha256").digest()
    return repeated.begin_once(get_items(), secret, old, login, create, find)


def was_replaced(token: str, arrived: Optional[float] = None) -> bool:
    """Reports whether a login has just replaced this token, as described in ``client.browser.repeated``."""
    return repeated.was_replaced(get_items(), token, arrived)
