"""Calls to the cluster about token sessions. None of them knows the request."""

import re
from datetime import timedelta
from typing import Any, Dict, Iterable, List, Optional, Tuple
from uuid import UUID

from django.db.models import Model
from django.utils.dateparse import parse_datetime
from django.utils.timezone import now

from .. import sessions
from .._site import users
from .._site.conf import get_holdfast, setting
from ..client import NotFoundError, SessionInvalidError
from ..client.pasted import pasted_id, pasted_key
from ..client.sessions import CURRENT, SESSIONS, Sessions, with_time
from ..models import AnySession, UserSession
from ..sessions import ending, other_engine
from . import imported, passwords

TOKEN = re.compile(r"hfs_[\w-]{1,100}\.[\w-]{1,100}", re.ASCII)

_DJANGOS_ID = re.compile(r"[0-9a-f]{64}")
_NEAR_LINK = 10  # seconds by which a time may differ from that in a session's ID, and still be that of the link


def cluster() -> Sessions[UserSession]:
    """Returns the calls that this package shares with ``holdfast_client``."""
    return Sessions(get_holdfast(), _build)


def _build(fields: Dict[str, Any], token: str, _index: str) -> UserSession:
    session = UserSession.from_json(fields)
    session.token = token or None
    return session


def whose(session: Optional[AnySession]) -> Tuple[str, Dict[str, str], str]:
    """Returns the path and the headers for requests about a session, and its token or ""."""
    token = session.token if isinstance(session, UserSession) else pasted_key(session or "")
    if token and TOKEN.fullmatch(token):
        return CURRENT, {"Holdfast-Session": token}, token
    session_id = session.id if isinstance(session, UserSession) else pasted_id(session or "")
    if session_id:
        return f"{SESSIONS}by-id/{session_id}/", {}, ""
    raise SessionInvalidError("session_invalid", "this is neither the token nor the id of a session")


def renewed(session: AnySession, fresh: UserSession) -> UserSession:
    """Returns the state of a session after a change. If ``session`` is a UserSession, such as ``request.auth``, updates
    this object and returns it.
    """
    if not isinstance(session, UserSession):
        return fresh
    vars(session).update(vars(fresh))
    return session


def tenant(tenant_id: Any) -> Any:
    """Converts the primary key of a tenant to the string that the nodes require."""
    return str(tenant_id) if isinstance(tenant_id, (UUID, int)) else tenant_id


def read(session: AnySession, headers: Dict[str, Any]) -> Optional[UserSession]:
    """Reads a session. Returns None if it has ended."""
    try:
        path, identity, token = whose(session)
        return cluster()._found(get_holdfast().read(path, {**headers, **identity}), token)
    except (SessionInvalidError, NotFoundError):
        return None


def create(user: Any, body: Dict[str, Any], headers: Dict[str, Any]) -> UserSession:
    """Creates a session, and stores the hash of the user's password for it."""
    if isinstance(user, Model) and body.get("auth") is None:
        body = {**body, "auth": with_time(None)}
    session = cluster()._create("create/", body, headers, setting("BROWSER_WRITABLE"))
    passwords.remember(session, user if isinstance(user, Model) else session.user)
    return session


def forget_imported(user_id: str) -> None:
    """Deletes a user's imported tokens. Call it before ending their sessions, or such a token could create a new one."""
    if setting("IMPORTED_COOKIE"):
        get_holdfast().items(imported.namespace()).delete_owned(user_id)


def revoke_user(body: Dict[str, Any], headers: Dict[str, Any], kept_key: Optional[str]) -> int:
    """Logs a user out everywhere, except in the session of SESSION_ENGINE with the key ``kept_key``. That may be linked
    whatever this process's settings are.
    """
    kept = kept_key and sessions.get_items().get(sessions.hashed(kept_key), strong=True)
    if kept and kept.session_id:
        try:
            return revoke_user({**body, "keep_id": kept.session_id}, headers, None)
        except NotFoundError:
            pass  # it isn't among the sessions that this call ends
    return get_holdfast()._revoke_user(body, headers)


def unlisted(user: Any, listed: Iterable[UserSession]) -> List[UserSession]:
    """Returns a user's sessions of ``SESSION_ENGINE``. Those in ``listed`` are only completed."""
    active: List[UserSession] = []
    linked = {session.id: session for session in listed}
    user_id = users.id_of(user) if users.has_id(user) else None
    for key, item in sessions.find_all(sessions.get_items().keys(users.primary_key_of(user) or "nobody")):
        login = sessions.SessionStore().decode(item.value.decode(errors="replace")).get(sessions.LOGIN, {})
        if item.session_id in linked:
            linked[item.session_id].item_key = key
            _drop_times_of_import(linked[item.session_id], has_login_time=bool(login))
        else:
            expires_at = now() + timedelta(seconds=item.ttl)
            known = {"created_at": parse_datetime(login.get("time", "")), "device": login.get("device")}
            active.append(UserSession(id=key, user_id=user_id, expires_at=expires_at, **known))
            active[-1].item_key = key
    return active


def _drop_times_of_import(session: UserSession, has_login_time: bool) -> None:
    """Removes the times of a linked login that only say when it was imported or adopted."""
    linked = int(session.id.replace("-", "")[:12], 16) / 1000  # a UUID of version 7 begins with its time
    has_device = session.device["ip"] or session.device["user_agent"]
    was_adopted = abs(session.created_at.timestamp() - linked) >= _NEAR_LINK
    if not has_device or was_adopted and abs(session.last_active_at.timestamp() - linked) < _NEAR_LINK:
        session.last_active_at = None
    if not has_login_time:
        session.created_at = None


def end(session: AnySession) -> bool:
    """Ends a token session, or one of ``SESSION_ENGINE``. Returns False if the cluster reports that it had ended."""
    session_id = session.id if isinstance(session, UserSession) else pasted_key(session or "")
    item_key = other_engine.is_in_use() and _item_key(session, session_id)
    if not item_key:
        return _end(session, session_id)
    with other_engine.ending(lambda key, _: sessions.hashed(key) == item_key) as keys:
        return _end(session, session_id) or bool(keys)


def _item_key(session: AnySession, session_id: str) -> Optional[str]:
    """Returns the hashed key of a session of ``SESSION_ENGINE``, or None for a token session."""
    if _DJANGOS_ID.fullmatch(session_id or ""):
        return session_id
    if not isinstance(session, UserSession):
        session = None if TOKEN.fullmatch(session_id) else read(session_id, {"Holdfast-Consistency": "strong"})
    if session is None or session.store != setting("NAMESPACE"):
        return None
    if not session.item_key:
        unlisted(session.user_id, [session])
    return session.item_key


def _end(session: AnySession, session_id: str) -> bool:
    try:
        if not _DJANGOS_ID.fullmatch(session_id or ""):
            path, headers, _ = whose(session)
            get_holdfast().write("DELETE", path, None, headers)
        elif not sessions.get_items().delete(session_id, if_match="*"):
            return False
    except (SessionInvalidError, NotFoundError):
        return False
    if session_id:
        ending.note(session_id)
    return True
