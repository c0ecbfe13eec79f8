"""The parts of requests about a session, and of their responses."""

import json
import re
from typing import Any, Dict, Optional, Tuple
from uuid import UUID

from .client import SessionInvalidError
from .client.pasted import pasted_id, pasted_key
from .models import AnySession, UserSession
from .requirements import Duration, parse_duration

SESSIONS = "/api/sessions/"
CURRENT = "/api/sessions/current/"
TOKEN = re.compile(r"hfs_[\w-]{1,100}\.[\w-]{1,100}", re.ASCII)


def whose(session: Optional[AnySession]) -> Tuple[str, Dict[str, str], Optional[str]]:
    """Returns the path and the headers for requests about a session, and its token if it is known."""
    token = session.token if isinstance(session, UserSession) else pasted_key(session or "")
    if token and TOKEN.fullmatch(token):
        return CURRENT, {"Holdfast-Session": token}, token
    session_id = session.id if isinstance(session, UserSession) else pasted_id(session or "")
    if session_id:
        return f"{SESSIONS}by-id/{session_id}/", {}, None
    raise SessionInvalidError("session_invalid", "this is neither the token nor the id of a session")


def found(answer: Any, token: Optional[str] = None) -> UserSession:
    """Returns the session in the response of a node. Its token is the new one in the response, or else ``token``."""
    body = json.loads(answer.body)
    session = UserSession.from_json(body["session"])
    session.token = body.get("token") or token
    return session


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


def duration(time: Optional[Duration]) -> Optional[str]:
    """Converts a duration, such as "30 min", to the format of the nodes."""
    return None if time is None else f"{int(parse_duration(time).total_seconds())}s"
