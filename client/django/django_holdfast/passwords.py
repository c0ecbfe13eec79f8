"""Ends sessions with a token after a change of the user's password, as Django does with its own sessions.

For each session that this site creates, an item contains the result of ``user.get_session_auth_hash()``. This hash is
not stored in the data of the session, because a browser may change the data. Sessions that other services have created
have no such item, so they continue after a change of the password. A site with another ``SECRET_KEY`` would calculate
another hash. Each item therefore begins with a hash that identifies its site, and other sites ignore the item.
"""

import time
from functools import lru_cache
from typing import Any, List, Tuple

from django.conf import settings
from django.utils.crypto import constant_time_compare, salted_hmac

from . import users
from .client import Items
from .conf import get_holdfast, setting
from .models import UserSession

KEPT = 60  # seconds for which a process caches the password hash of a session
_ACCEPTED = "accepted"  # follows the hashes if an authentication backend accepted the user


def get_items() -> Items:
    return get_holdfast().items(setting("NAMESPACE") + ".auth")


def remember(session: UserSession, user: Any, *, also: Tuple[str, ...] = ()) -> None:
    """Stores the hash of the user's password for a session. ``also`` are earlier hashes that remain valid."""
    if hasattr(user, "get_session_auth_hash"):
        accepted = () if users.is_rejected(user) else (_ACCEPTED,)
        hashes = dict.fromkeys((_site_hashes()[0], user.get_session_auth_hash(), *also, *accepted))
        lifetime = session.absolute_expires_at - session.created_at
        get_items().put(session.id, "\n".join(hashes).encode(), lifetime.total_seconds() + KEPT)


def change(session: UserSession, user: Any) -> None:
    """Stores the hash of the new password. The previous hash remains valid for this session, because concurrent
    requests may have read the user before the change.
    """
    stored = session.user  # as the database has it, because a frontend's session has no item with the previous hash
    previous = (stored.get_session_auth_hash(),) if hasattr(stored, "get_session_auth_hash") else ()
    remember(session, user, also=_read(session.id)[1:2] + previous)


def is_remembered(session: UserSession, user: Any) -> bool:
    """Reports whether the hash of this user's password is stored for a session."""
    return hasattr(user, "get_session_auth_hash") and _matches(user.get_session_auth_hash(), _read(session.id))


def unchanged(session: UserSession) -> bool:
    """Reports whether the user's password is unchanged since the session began."""
    hashes = _own_hashes(session)
    if not hashes or not hasattr(session.user, "get_session_auth_hash"):
        return True
    if _matches(session.user.get_session_auth_hash(), hashes):
        return True
    hashes = _read(session.id)  # not from the cache: another process may have changed the password
    if not hashes or hashes[0] not in _site_hashes() or _matches(session.user.get_session_auth_hash(), hashes):
        return True
    if any(_matches(old, hashes) for old in _fallbacks(session.user)):
        remember(session, session.user)
        return True
    return False


def has_user_here(session: UserSession) -> bool:
    """Reports whether this site has created the session for a user in its database."""
    return bool(_own_hashes(session))


def was_accepted(session: UserSession) -> bool:
    """Reports whether this site's authentication backends accepted the user when the session began."""
    return _ACCEPTED in _own_hashes(session)


def _own_hashes(session: UserSession) -> Tuple[str, ...]:
    hashes = _cached(session.id, int(time.monotonic() / KEPT))
    return hashes if hashes and hashes[0] in _site_hashes() else ()


def _site_hashes() -> List[str]:
    """Returns the hashes that identify this site: one for its SECRET_KEY, and one for each earlier key."""
    keys = [settings.SECRET_KEY, *getattr(settings, "SECRET_KEY_FALLBACKS", ())]
    # With another algorithm, existing sessions would look like another site's, and skip the password check.
    return [salted_hmac("django_holdfast.passwords", "", secret=key, algorithm="sha1").hexdigest() for key in keys]


def _read(session_id: str) -> Tuple[str, ...]:
    item = get_items().get(session_id)
    return tuple(item.value.decode().split("\n")) if item else ()


@lru_cache(maxsize=10_000)
def _cached(session_id: str, _period: int) -> Tuple[str, ...]:
    return _read(session_id)


def _matches(current: str, hashes: Tuple[str, ...]) -> bool:
    return any(constant_time_compare(current, each) for each in hashes)


def _fallbacks(user: Any) -> List[str]:
    """Returns the hashes of the user's password for the keys in SECRET_KEY_FALLBACKS, a setting since Django 4.1."""
    return list(user.get_session_auth_fallback_hash()) if hasattr(user, "get_session_auth_fallback_hash") else []
