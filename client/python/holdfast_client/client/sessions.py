"""Creates, reads, changes and ends sessions."""

import json
from datetime import datetime, timezone
from typing import Any, Callable, Dict, Generic, Iterable, List, Mapping, Optional, TypeVar
from urllib.parse import quote

from .browser.requirements import Duration, parse_duration
from .errors import OMITTED, HoldfastError, SessionInvalidError, require
from .holdfast import Holdfast
from .node import Answer
from .outage import keep_waiting

SESSIONS = "/api/sessions/"
CURRENT = "/api/sessions/current/"

_PROVIDER_FIELDS = ("access_token", "refresh_token", "expires_in", "refresh_expires_in", "issuer", "client_id")

UserSession = TypeVar("UserSession")  # each package has its own class


class Sessions(Generic[UserSession]):
    """The sessions of a cluster. Each is named by its token, which the browser has in a cookie.

    ``headers`` describe the browser to the cluster, for the list of devices. The adapters for web frameworks set them.
    """

    def __init__(self, client: Holdfast, build: Callable[[Dict[str, Any], str, str], UserSession]) -> None:
        """``build`` makes a session from a node's JSON, its token, and its position in the cluster's log."""
        self._client, self._build = client, build

    def _found(self, answer: Answer, token: str = "") -> UserSession:
        """Returns the session in a node's response. Its token is the new one in the response, or else ``token``."""
        body = json.loads(answer.body)
        return self._build(body["session"], body.get("token") or token, answer.headers.get("Holdfast-Index", ""))

    def _create(
        self, path: str, body: Mapping[str, Any], headers: Optional[Mapping[str, Any]], writable: Optional[Iterable[str]]
    ) -> UserSession:
        """Sends a write that creates a session. ``writable`` is the site's default for ``writable_keys``."""
        fields = {name: value for name, value in body.items() if value is not None}
        if "remember" in fields:
            fields["remember"] = bool(fields["remember"])
        writable = fields.get("writable_keys", writable)
        if writable is not None:
            fields["writable_keys"] = names(writable)
        return self._found(self._client.write("POST", SESSIONS + path, fields, headers))

    def create(
        self,
        user_id: Optional[str],
        data: Optional[Mapping[str, Any]] = None,
        *,
        auth: Optional[Mapping[str, Any]] = None,
        tenant_id: Optional[str] = None,
        idle_timeout: Optional[Duration] = None,
        absolute_timeout: Optional[Duration] = None,
        carry: Iterable[str] = (),
        replaces: str = "",
        headers: Optional[Mapping[str, str]] = None,
        remember: Optional[bool] = None,
        writable_keys: Optional[Iterable[str]] = None,
        browser_writable: Optional[Iterable[str]] = None,
        app: Optional[str] = None,
        email: Optional[str] = None,
        groups: Optional[Iterable[str]] = None,
        name: Optional[str] = None,
    ) -> UserSession:
        """Creates a session, and returns it with its ``token``. If ``user_id`` is None, the session is anonymous.

        ``auth`` describes the login, for example ``{"acr": "aal2"}``. Its ``time`` is the current time if it has none.
        ``replaces`` is the token of the browser's previous session, which ends. If that one was anonymous, the data
        keys in ``carry`` are copied from it. A timeout is a text such as "30m", or a number of seconds.

        ``remember`` is the user's choice whether the cookie outlives the browser. ``writable_keys`` are the only fields
        of the data that the user may write. ``browser_writable`` is the default for them.

        ``app`` is the application that the session opens behind forward authentication, which passes ``email``,
        ``groups``, and the login ``name`` on to it.
        """
        body: Dict[str, Any] = {
            "user_id": user_id,
            "data": data,
            "auth": None if user_id is None else with_time(auth),
            "tenant_id": tenant_id,
            "idle_timeout": seconds(idle_timeout),
            "absolute_timeout": seconds(absolute_timeout),
            "carry": names(carry),
            "remember": remember,
            "writable_keys": writable_keys,
            "app": app,
            "email": email,
            "name": name,
            "groups": None if groups is None else names(groups),
        }
        if replaces:
            try:
                return self._create("create/", body, of(replaces, headers), browser_writable)
            except HoldfastError as error:
                if error.code != "forbidden":
                    raise
            self.end(replaces)  # it belongs to another user, and the cluster does not replace such a session
        return self._create("create/", body, headers, browser_writable)

    def get(
        self, token: str, *, touch: bool = True, strong: bool = False, headers: Optional[Mapping[str, str]] = None
    ) -> Optional[UserSession]:
        """Returns the session of a token, or None if it has ended. Resets the idle timeout, unless ``touch`` is False.
        With ``strong``, the result includes the latest writes of other processes.
        """
        more = {} if touch else {"Holdfast-Touch": "no"}
        if strong:
            more["Holdfast-Consistency"] = "strong"
        try:
            return self._found(self._client.read(CURRENT, {**of(token, headers), **more}), token)
        except SessionInvalidError:
            return None

    def update(
        self,
        token: str,
        patch: Mapping[str, Any],
        *,
        if_version: Optional[int] = None,
        from_browser: bool = False,
        headers: Optional[Mapping[str, str]] = None,
        touch: bool = True,
    ) -> UserSession:
        """Applies a merge patch to the data of a session: None removes a key, dicts are merged, and keys that the patch
        omits do not change.

        With ``if_version``, a VersionConflictError is raised if the session has another version. Set ``from_browser``
        if a browser has sent the patch: it then can't change fields that are closed to users. With ``touch=False``, the
        write doesn't reset the idle timeout.
        """
        more = {} if if_version is None else {"If-Match": f'"{if_version}"'}
        if not touch:
            more["Holdfast-Touch"] = "no"
        if from_browser:
            more["Holdfast-Authority"] = "session"
        answer = self._client.write("PATCH", CURRENT, merge_patch(patch), {**of(token, headers), **more})
        return self._found(answer, token)

    def refresh(self, token: str, *, rotate: bool = False, headers: Optional[Mapping[str, str]] = None) -> UserSession:
        """Resets the idle timeout. With ``rotate``, the session gets a new ``token``, unless the current one is less
        than 30 s old. Use this after a change of privileges.
        """
        path = SESSIONS + "refresh/"
        return self._found(self._client.write("POST", path, {"rotate": rotate}, of(token, headers)), token)

    def step_up(
        self, token: str, auth: Optional[Mapping[str, Any]] = None, *, headers: Optional[Mapping[str, str]] = None
    ) -> UserSession:
        """Records that the user has authenticated again. The session gets a new ``token``. ``auth`` is that of
        :meth:`create`, and its time must be later than that of the previous login.
        """
        body = {"auth": with_time(auth)}
        return self._found(self._client.write("POST", SESSIONS + "step-up/", body, of(token, headers)), token)

    def set_provider_tokens(self, token: str, tokens: Mapping[str, Any]) -> None:
        """Stores the identity provider's tokens with the session, encrypted. ``tokens`` is the provider's token response. For a
        refresh token, add the ``issuer`` and ``client_id`` that the nodes are configured with.
        """
        body = {name: tokens[name] for name in _PROVIDER_FIELDS if tokens.get(name) is not None}
        if "expires_in" in body:
            body["expires_in"] = int(body["expires_in"])  # some providers send a text
        self._client.write("PUT", CURRENT + "provider-tokens/", body, of(token))

    def access_token(self, token: str) -> str:
        """Returns a valid access token of the identity provider, which the cluster refreshes if necessary. The session is still
        valid after the errors with the codes ``no_provider_tokens`` and ``provider_failed``.
        """
        return str(json.loads(self._client.ask(CURRENT + "access-token/", {}, of(token)).body)["access_token"])

    @keep_waiting()
    def end(self, token: str) -> None:
        """Ends a session. Does nothing if it has already ended."""
        self._client.write("DELETE", CURRENT, None, of(token))

    @keep_waiting()
    def end_by_id(self, session_id: str, *, current: str = OMITTED) -> None:
        """Ends the session with this ``id``, for example of a device that the user has lost. With the token ``current``,
        it must be a session of the same user. Raises a NotFoundError if there is none.
        """
        path = f"{SESSIONS}by-id/{quote(session_id, safe='')}/"
        self._client.write("DELETE", path, None, _acting(current))

    @keep_waiting()
    def end_all(self, user_id: Optional[str] = None, *, keep: str = "", current: str = OMITTED) -> int:
        """Ends all sessions of a user, except the one with the token ``keep``, and returns their number. Once this
        returns, every node rejects them. With the token ``current``, the call has only the rights of that session.
        """
        body: Dict[str, Any] = {"user_id": user_id, "keep_current": bool(keep)}
        caller = keep or current or (None if keep is None else current)
        return self._client._revoke_user(body, _acting(caller))

    @keep_waiting()
    def erase(self, user_id: str) -> None:
        """Logs a user out everywhere, and deletes their sessions, events, login history, and the items that they own in
        the key's namespaces. It takes at least a second, and is safe to repeat. Apps with plain keys share their users,
        so it erases the user in all of them.
        """
        self._client._erase(user_id)

    def update_all(self, user_id: str, patch: Mapping[str, Any]) -> int:
        """Changes the data of all sessions of a user atomically, and returns their number. It is for webhooks, which
        have no session.
        """
        answer = self._client.write("PATCH", SESSIONS, merge_patch(patch), query={"user_id": user_id})
        return int(json.loads(answer.body)["updated"])

    def list(
        self, user_id: str, *, current: str = OMITTED, headers: Optional[Mapping[str, str]] = None
    ) -> List[UserSession]:
        """Returns the live sessions of a user, newest first. The one with the token ``current`` has ``is_current``."""
        headers = _acting(current, headers)
        if not current:
            require("user_id", user_id)
        query: Dict[str, Any] = {"user_id": user_id, "limit": 200}
        listed: List[UserSession] = []
        while True:
            page = json.loads(self._client.read(SESSIONS, headers, query=query).body)
            listed += (self._build(each, "", "") for each in page["sessions"])
            query["cursor"] = page.get("next")
            if not query["cursor"]:
                return listed


def of(token: str, headers: Optional[Mapping[str, str]] = None) -> Dict[str, str]:
    """Returns the headers of a call for the session of a token."""
    return {**(headers or {}), "Holdfast-Session": token}


def _acting(token: Optional[str], headers: Optional[Mapping[str, str]] = None) -> Optional[Mapping[str, str]]:
    """Returns the headers that limit a call to the rights of a token. Without one, it has those of the service key."""
    if not token and token is not OMITTED:  # from a browser without a cookie
        raise SessionInvalidError("session_invalid", "the token is None or empty: log in first", 401)
    return of(token, headers) if token else headers


def merge_patch(patch: Any) -> Optional[Dict[str, Any]]:
    """Returns the body for a patch. If it is no object, there is no body, and the node's error says what it needs."""
    if isinstance(patch, Mapping):
        return dict(patch.items())  # without items(), a QueryDict yields lists
    try:
        return None if isinstance(patch, (str, list)) else dict(patch)  # such as a Pydantic model or a database row
    except TypeError:
        return None


def with_time(auth: Optional[Mapping[str, Any]]) -> Dict[str, Any]:
    """Returns the description of a login, with the current time if it has none."""
    return {"time": datetime.now(timezone.utc).isoformat(timespec="milliseconds"), **(auth or {})}


def seconds(time: Optional[Duration]) -> Optional[str]:
    """Converts a duration to the format of the nodes."""
    return None if time is None else f"{int(parse_duration(time).total_seconds())}s"


def names(given: Iterable[str]) -> List[str]:
    """Returns a list of names. A text is one name."""
    return [given] if isinstance(given, str) else sorted(given)
