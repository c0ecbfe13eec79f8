"""Short tokens for calls to other services::

    orders = TokenSource("orders", claims=["role"])

    def list_orders(request):
        headers = {"Authorization": f"Bearer {orders.token(request.user_session)}"}

A short token is a JWT with which another service recognizes the user without a request to the cluster. ``tokens``
verifies it.
"""

import json
from time import monotonic
from typing import Dict, Iterable, NamedTuple, Optional, Tuple

from ._site.conf import get_holdfast
from ._token_sessions.operations import whose
from .client import HoldfastError, SessionInvalidError
from .client.browser.requirements import Duration
from .client.process import process_lock
from .client.sessions import seconds
from .models import AnySession, UserSession

MOST_TOKENS = 10_000
RENEWAL_TIMEOUT = 2  # seconds for a renewal while the previous token is still valid
PAUSE = 5  # seconds between two attempts to renew a token

Key = Tuple[Optional[str], Optional[int]]


class Kept(NamedTuple):
    """A short token in memory. Its times are on the monotonic clock, so a wrong clock does no harm."""

    text: str
    renew_at: float
    expires: float


class TokenSource:
    """Returns short tokens for one service, and keeps them in memory until a third of their lifetime is left.

    ``audience`` is the name of the service. ``lifetime`` is 10 seconds to 10 minutes. ``claims`` are the keys of the
    session's data that the token contains; the nodes permit only protected keys.
    """

    def __init__(self, audience: str, *, lifetime: Duration = "5m", claims: Iterable[str] = ()) -> None:
        self._body = {"audience": audience, "lifetime": seconds(lifetime), "claims": list(claims)}
        self._lock = process_lock()
        self._kept: Dict[Key, Kept] = {}

    def token(self, session: AnySession) -> str:
        """Returns a token for the user of a session: a UserSession with its ``token``, or a token.

        If a renewal fails, returns the previous token until it expires. Raises a SessionInvalidError if the session has
        ended.
        """
        # The version of the data is a part of the key, so that a new token follows a change of the data.
        _, headers, text = whose(session)
        key = (text, session.version if isinstance(session, UserSession) else None)
        old = self._current(key)
        if old is not None and monotonic() < old.renew_at:
            return old.text
        if old is not None:  # other threads continue to use the old token meanwhile
            self._keep(key, old._replace(renew_at=monotonic() + PAUSE))
        asked = monotonic()
        try:
            answer = get_holdfast().ask("/api/tokens/", self._body, headers, None if old is None else RENEWAL_TIMEOUT)
        except SessionInvalidError:
            with self._lock():
                self._kept.pop(key, None)
            raise
        except HoldfastError:
            if old is None:
                raise
            return old.text
        new = json.loads(answer.body)
        self._keep(key, Kept(new["token"], asked + new["expires_in"] * 2 / 3, asked + new["expires_in"]))
        return new["token"]

    def _current(self, key: Key) -> Optional[Kept]:
        with self._lock():
            kept = self._kept.get(key)
            return kept if kept is not None and monotonic() < kept.expires else None

    def _keep(self, key: Key, token: Kept) -> None:
        with self._lock():
            self._kept.pop(key, None)  # so that the next line puts the token at the end of the dict
            self._kept[key] = token
            if len(self._kept) > MOST_TOKENS:
                del self._kept[next(iter(self._kept))]
