"""Returns the same session if a browser sends a login twice, as by a double click on "Log in".

Both requests contain the token of the browser's old session. The first login ends that session, and copies its data to
a new one. The second login would find no data, and create another session. Therefore both get the session of the first.

The first request creates an item whose name is the hash of the old token. It stores the new token there, encrypted with
a secret that depends on the old token, on the login, and on a key that the cluster does not store. So an attacker who
knows the old token can't decrypt the new one, neither with a stolen disk nor by logging in as another user.

The item also tells the browser's other requests that they must not set a cookie, which would overwrite the login's.
"""

import json
import time
from hashlib import sha256
from typing import Any, Callable, Dict, Optional, Protocol, TypeVar

from ..errors import HoldfastError, UnavailableError
from ..items import Items
from ..transport import warn_once
from .sealing import seal, unseal

REPETITION = 60  # seconds in which an identical login by the same browser counts as a double click
# Seconds after a login in which new requests with the old token set no cookie. A browser that sends the old token after
# that has lost the response, as at a double click, and needs a new session for the login form.
LATE = 5
MAX_WAIT = 5.0  # maximum seconds for which a repeated login waits for the first one
PAUSE = 0.05  # seconds between two checks whether the first login is complete


class WithToken(Protocol):
    """A session that has just been created."""

    @property
    def token(self) -> Any: ...


Session = TypeVar("Session", bound=WithToken)


def begin_once(
    items: Items,
    secret: bytes,
    old: str,
    login: Dict[str, Any],
    create: Callable[[], Session],
    find: Callable[[str], Optional[Session]],
) -> Session:
    """Returns the session of a login. If the browser has sent the same login a moment ago, this is the session of that
    login. Otherwise it is the result of ``create``.

    ``old`` is the token that the browser has sent. ``find`` returns the session of a token, or None if it has ended.
    """
    name = _name(old)
    secret = sha256(secret + json.dumps(login, default=str).encode()).digest()
    if not _claim(items, name):
        _ignore_cluster_errors(lambda: items.touch(name, REPETITION))  # restarts LATE
        first = _first(items, name, secret, find)
        return create() if first is None else first
    try:
        session = create()
    except BaseException:
        _ignore_cluster_errors(lambda: items.delete(name))  # otherwise a repeated login would wait for this one
        raise
    token = seal(secret, name.encode(), session.token.encode())
    _ignore_cluster_errors(lambda: items.put(name, token, REPETITION))
    return session


def was_replaced(items: Items, token: str, arrived: Optional[float] = None) -> bool:
    """Reports whether a login has replaced this token during a request, or at most LATE seconds before it. ``arrived``
    is when the request began, by ``time.monotonic``. Without it, any login of the last minute counts.
    """
    try:
        item = items.get(_name(token), strong=True) if token else None
    except HoldfastError as error:
        _continue_without_item(error)
        return False
    return item is not None and (arrived is None or REPETITION - item.ttl <= time.monotonic() - arrived + LATE)


def _name(old: str) -> str:
    """Returns the name of the item for the login that replaces a token. All clients use the same name."""
    return sha256(old.encode(errors="replace")).hexdigest()


def _continue_without_item(error: HoldfastError) -> None:
    """Handles the error of a call for the item of a login. Raises it only if no node can answer."""
    if isinstance(error, UnavailableError):
        raise error
    if error.code == "forbidden":
        warn_once(f"double clicks and late responses can undo logins: give the key their namespace ({error.detail})")


def _claim(items: Items, name: str) -> bool:
    """Creates the item, and reports whether this is the first request of the login.

    Also returns True if the cluster rejects the item, because repeated logins cannot be detected then.
    """
    try:
        return items.put(name, b"", REPETITION, if_absent=True)
    except HoldfastError as error:
        _continue_without_item(error)
        return True


def _first(items: Items, name: str, secret: bytes, find: Callable[[str], Optional[Session]]) -> Optional[Session]:
    """Waits for the first login, and returns its session. Returns None if the login has failed, takes too long, or was
    a different one, or if the session has ended.
    """
    deadline = time.monotonic() + MAX_WAIT
    while time.monotonic() < deadline:
        item = items.get(name, strong=True)
        if item is None:
            return None
        if item.value:
            token = unseal(secret, name.encode(), item.value)
            return None if token is None else find(token.decode())
        time.sleep(PAUSE)
    return None


def _ignore_cluster_errors(change: Callable[[], Any]) -> None:
    """Calls ``change`` and ignores errors of the cluster: a failed write of an item must not make the login fail."""
    try:
        change()
    except HoldfastError:
        pass
