"""A client of a Holdfast cluster. It needs only the standard library, and does not depend on Django.

One :class:`Holdfast` serves a whole process with all its threads, and processes forked from it. Each call goes to one
node, and if that node cannot answer, to the next, until the timeout. Each write has an Idempotency-Key, so that retries
do not execute it twice.

If a session has ended, calls for it raise a :class:`SessionInvalidError`. If no node can answer, they raise an
:class:`UnavailableError`. The session may then still be live, so do not log the user out.
"""

from .errors import (
    HoldfastError,
    ImpersonatedError,
    NotFoundError,
    SessionInvalidError,
    SessionLimitError,
    UnavailableError,
    VersionConflictError,
)
from .holdfast import Holdfast
from .items import Item, Items

__all__ = [
    "Holdfast",
    "HoldfastError",
    "ImpersonatedError",
    "Item",
    "Items",
    "NotFoundError",
    "SessionInvalidError",
    "SessionLimitError",
    "UnavailableError",
    "VersionConflictError",
]
