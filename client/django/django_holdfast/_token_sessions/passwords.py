"""Ends sessions with a token after a change of the user's password, as Django does with its own sessions.

For each session that this site creates, an item contains the result of ``user.get_session_auth_hash()``. This hash is
not stored in the data of the session, because a browser may change the data. Sessions that other services have created
have no such item, so they continue after a change of the password. A site with another ``SECRET_KEY`` would calculate
another hash. Each item therefore begins with a hash that identifies its key. Under any other key, a digest of the user's
stored password decides instead, so that a second service with the same users still accepts the session.
"""

import time
from functools import lru_cache
from typing import Any, List, Tuple

from django.conf import settings
from django.utils.crypto import constant_time_compare, salted_hmac

from .._site import users
from .._site.conf import get_holdfast, setting
from ..client import Items
from ..models import UserSession

KEPT = 60  # seconds for which a process caches the password hash of a session
_DIGEST = "digest:"  # begins a line that needs no SECRET_KEY
_ACCEPTED = "accepted"  # follows the hashes if an authentication backend accepted the user


def get_items() -> Items:
    return get_holdfast().items(setting("NAMESPACE") + ".auth")


def remember(session: UserSession, user: Any, *, also: Tuple[str, ...] = ()) -> None:
    """Stores the hash of the user's password for a session. ``also`` are earlier hashes that remain valid."""
    if hasattr(user, "get_session_auth_hash"):
        accepted = () if users.is_rejected(user) else (_ACCEPTED,)
        hashes = dict.fromkeys((_site_hashes()[0], *_password_hashes(session, user), *also, *accepted))
        lifetime = session.absolute_expires_at - session.created_at
        get_items().put(session.id, "\n".join(hashes).encode(), lifetime.total_seconds() + KEPT)


def change(session: UserSession, user: Any) -> None:
    """Stores the hash of the new password. The previous hash remains valid for this session, because concurrent
    requests may have read the user before the change.
    """
    stored = session.user  # as the database has it, because a frontend's session has no item with the previous hash
    previous = _password_hashes(session, stored) if hasattr(stored, "get_session_auth_hash") else ()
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


def differs_under_other_key(session: UserSession) -> bool:
    """Reports whether a session from another SECRET_KEY began with a password that its user doesn't have here."""

    def differs(hashes: Tuple[str, ...]) -> bool:
        has_digest = any(each.startswith(_DIGEST) for each in hashes)
        return has_digest and hashes[0] not in _site_hashes() and not _matches(_digest(session, session.user), hashes)

    return differs(_recent(session)) and differs(_read(session.id))  # another process may have changed the password


def has_user_here(session: UserSession) -> bool:
    """Reports whether this site has created the session for a user in its database."""
    return bool(_own_hashes(session))


def was_accepted(session: UserSession) -> bool:
    """Reports whether this site's authentication backends accepted the user when the session began."""
    return _ACCEPTED in _own_hashes(session)


def _own_hashes(session: UserSession) -> Tuple[str, ...]:
    hashes = _recent(session)
    return hashes if hashes and hashes[0] in _site_hashes() else ()


def _recent(session: UserSession) -> Tuple[str, ...]:
    return _cached(session.id, int(time.monotonic() / KEPT))


def _password_hashes(session: UserSession, user: Any) -> Tuple[str, ...]:
    return user.get_session_auth_hash(), _digest(session, user)


def _digest(session: UserSession, user: Any) -> str:
    """Returns a digest of the stored password hash. It doesn't reveal that hash's salt, so nobody can test guesses."""
    stored = getattr(user, "password", None) or ""
    return _DIGEST + salted_hmac("django_holdfast.passwords", stored, secret=session.id, algorithm="sha256").hexdigest()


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
