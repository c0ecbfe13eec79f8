"""A client of Holdfast for Python, without dependencies.

- ``fastapi`` and ``flask`` keep the logins of an application's visitors. ``asgi`` does so for Starlette and other
  frameworks.
- :class:`Holdfast` and :class:`AsyncHoldfast` are clients for everything else: sessions of other users, and items.

If no node can answer, calls raise an :class:`UnavailableError`. The session may then still be live, so do not log the
user out.
"""

from .aio import AsyncHoldfast
from .client import (
    HoldfastError,
    ImpersonatedError,
    Item,
    Items,
    NotFoundError,
    SessionInvalidError,
    SessionLimitError,
    UnavailableError,
    VersionConflictError,
)
from .client.browser.cookies import CookieSettings
from .holdfast import Holdfast, Sessions
from .models import UserSession
from .web import Site, return_path

__version__ = "0.22.0"

__all__ = [
    "AsyncHoldfast",
    "CookieSettings",
    "Holdfast",
    "HoldfastError",
    "ImpersonatedError",
    "Item",
    "Items",
    "NotFoundError",
    "SessionInvalidError",
    "SessionLimitError",
    "Sessions",
    "Site",
    "UnavailableError",
    "UserSession",
    "VersionConflictError",
    "return_path",
]
