"""A session as a node has returned it."""

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, ClassVar, Dict, List, Optional, Tuple

from .client.browser.requirements import Login, parse_time


@dataclass(frozen=True)
class UserSession(Login):
    """A session of a user or of an anonymous visitor."""

    id: str  # names the session, and opens nothing
    user_id: Optional[str]  # None for an anonymous session
    tenant_id: Optional[str]
    data: Dict[str, Any]
    version: int  # counts changes of the data
    created_at: datetime
    last_active_at: datetime
    expires_at: datetime
    absolute_expires_at: datetime
    auth: Dict[str, Any]  # the login: "time", "method", "acr" and others
    device: Dict[str, Any]
    act: Optional[Dict[str, Any]]  # the staff member who acts for the user, and why
    is_current: bool
    read_at: datetime  # when a node has answered, by the cluster's clock
    index: str = ""  # the position of the newest change in the cluster's log, if this is the answer to a write
    writable_keys: Optional[List[str]] = None  # the only fields of the data that the user may write, if there is a list
    remember: Optional[bool] = None  # whether the cookie outlives the browser, if the login made a choice
    app: Optional[str] = None  # the application that the session opens behind forward authentication
    email: Optional[str] = None
    groups: Tuple[str, ...] = ()
    name: Optional[str] = None  # the login name, which users can often change
    _token: ClassVar[str] = ""

    @property
    def token(self) -> str:
        """The token, or "" if the session was read by another session or by a service key only.

        It is not a field, because a FastAPI endpoint that returns the session sends all fields to the page's scripts.
        """
        return self._token

    @classmethod
    def from_json(cls, answer: Dict[str, Any], token: str = "", index: str = "") -> "UserSession":
        """Creates a session from the response of a node."""
        expires_at = parse_time(answer["expires_at"])
        session = cls(
            id=answer["id"],
            user_id=answer["user_id"],
            tenant_id=answer["tenant_id"],
            data=answer["data"],
            version=answer["version"],
            created_at=parse_time(answer["created_at"]),
            last_active_at=parse_time(answer["last_active_at"]),
            expires_at=expires_at,
            absolute_expires_at=parse_time(answer["absolute_expires_at"]),
            auth=answer["auth"],
            device=answer["device"],
            act=answer.get("act"),
            is_current=answer["is_current"],
            read_at=expires_at - timedelta(seconds=answer["expires_in"]),
            index=index,
            writable_keys=answer.get("writable_keys"),
            remember=answer.get("remember"),
            app=answer.get("app"),
            email=answer.get("email"),
            groups=tuple(answer.get("groups", ())),
            name=answer.get("name"),
        )
        object.__setattr__(session, "_token", token)  # the class is frozen
        return session

    @property
    def lifetime(self) -> int:
        """The seconds until the session ends even if it is used."""
        return int((self.absolute_expires_at - self.read_at).total_seconds())
