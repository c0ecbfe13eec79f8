"""A session engine for Django that stores sessions in Holdfast::

    SESSION_ENGINE = "django_holdfast.sessions"

Each session is an item. Its key is the SHA-256 of the session key, so that the cluster never receives the key itself.
Its value is the text that the table ``django_session`` would contain, signed with the ``SECRET_KEY``. Its owner is the
logged-in user, so that :func:`end_sessions` can end all sessions of a user atomically. With ``LINK_SESSIONS``, the cluster
links the item of each login to a session of its own.

A session that ends during a request stays ended, even if the request saves it.

When the key of a session changes, as at a login, a marker replaces the value under the old key for a minute. It shows
that the session has not ended. So a concurrent request that has read the old session, as after a double click, can
change the key too. The marker does not contain the new key, so later requests with the old key find no session.
They save nothing and set no cookie, which would overwrite the login's.

A login also replaces a key whose session has ended or belongs to another user. The marker is then under a different
name, because that session must stay ended.
"""

from hashlib import sha256
from typing import Any, Dict, Optional
from urllib.parse import urlencode

from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import SESSION_KEY as USER_ID
from django.contrib.sessions.backends.base import VALID_KEY_CHARS, CreateError, SessionBase, UpdateError
from django.contrib.sessions.exceptions import SessionInterrupted
from django.http import HttpRequest
from django.utils import timezone
from django.utils.crypto import get_random_string

from . import users
from .addresses import address_of, client_headers
from .client import Item, NotFoundError, UnavailableError, VersionConflictError
from .conf import get_holdfast, setting

# When the key of a session changes, this value is stored under the old key. It cannot be confused with a session,
# whose value always contains colons.
RENEWED = b"renewed"
RENEWED_TTL = 60  # lifetime of the value RENEWED in seconds, longer than any request
REPLACED = ".replaced"  # after the hash of an old key: the name of the marker for a session that has ended
LOGIN = "_holdfast_login"  # the entry of a session with the time and the device of its login
MOST_ATTEMPTS = 100  # maximum number of attempts to save a session while other requests save it too


def get_items():
    """Returns the items that contain the sessions."""
    return get_holdfast().items(setting("NAMESPACE"))


def hashed(session_key):
    """Returns the key under which the cluster stores a session."""
    return sha256(session_key.encode(errors="replace")).hexdigest()


def end_sessions(user, *, keep=None):
    """Ends all sessions of a user atomically, and returns their number. Each change of a session's key in the last
    minute adds one to this number, because the marker under the old key is counted too.

    ``user`` is an object or an id. ``keep`` is a session that continues, such as ``request.session``. The others then
    end one by one.
    """
    owner = users.primary_key_of(user)
    if not owner:
        return 0
    if keep is None or not keep.session_key:
        return get_items().delete_owned(owner)
    others = set(get_items().keys(owner)) - {hashed(keep.session_key)}
    return sum(get_items().delete(key, if_match="*") for key in others)


def find(key: str) -> Optional[Item]:
    """Returns the item of a session by its hashed key, or None if there is no session or only a marker."""
    item = get_items().get(key)
    return None if item is None or item.value == RENEWED else item


def note_login(request: Optional[HttpRequest], **_: Any) -> None:
    """Receives ``user_logged_in``, and stores the time and the device of the login for the list of devices."""
    session = getattr(request, "session", None)
    if isinstance(session, SessionStore) and session.accessed and USER_ID in session:
        agent = request.META.get("HTTP_USER_AGENT", "")[:512]
        device = {"name": None, "ip": address_of(request) or None, "user_agent": agent or None}
        session[LOGIN] = {"time": timezone.now().isoformat(), "device": device}


def links_sessions() -> bool:
    """Reports whether logins are linked. They aren't while a second engine has them, which no logout would reach."""
    return bool(setting("LINK_SESSIONS")) and settings.SESSION_ENGINE != "django_holdfast.shadow"


def login_headers(data: Dict[str, Any], replaces: str = "") -> Optional[Dict[str, Any]]:
    """Returns the headers that link a session with this data, or None if it isn't to be linked."""
    user = links_sessions() and users.id_of_primary_key(data.get(USER_ID))
    if not user:
        return None
    device = data.get(LOGIN, {}).get("device", {})
    login = urlencode({"user": user, "replaces": replaces}, errors="replace")
    return {"Holdfast-Login": login, **client_headers(device.get("ip"), device.get("user_agent"))}


class SessionStore(SessionBase):
    """Django's session store. Django's asynchronous methods call these methods in a thread."""

    # The salt of Django's database engine, so that both engines can read each other's sessions.
    key_salt = "django.contrib.sessions.SessionStore"

    # The ETag of the stored session, or None if it is unknown. With it, save() notices that another request has changed
    # the stored value, and never overwrites RENEWED.
    _etag: Optional[str] = None
    # Whether the session key that the browser has sent was replaced by a new one within the last minute.
    renewed = False
    # The key that the browser has sent, if its session has ended, or this request has ended it.
    _abandoned: Optional[str] = None
    _modified = False
    _sets_cookie = False  # whether Django's middleware has decided to set the cookie after the next save
    _is_new = False  # whether this object has created the key, so that no other request knows it
    _linked_owner: Optional[str] = None  # the owner of the stored item if it's linked; saves then needn't look up the user
    _replaces = ""  # during cycle_key, the item whose session moves to the new key

    # Set by Holdfast's middleware, which handles a save that fails because the key was replaced. Django's own would
    # respond with 400, so ``modified`` must otherwise read the session again.
    may_fail_to_save = False

    @property
    def modified(self) -> bool:
        """Whether Django's middleware must save the session and set its cookie. It must not once the key is replaced,
        which may have happened since the session was read.
        """
        was_read = self.session_key and self._etag is not None and not self._is_new
        if self._modified and was_read and not self.renewed and not self.may_fail_to_save:
            try:
                self._notice(get_items().get(hashed(self.session_key)))
            except UnavailableError:
                pass  # save() reports it
        self._sets_cookie = self._modified and not (self.session_key and self.renewed)
        return self._sets_cookie

    @modified.setter
    def modified(self, value: bool) -> None:
        self._modified = value

    def _notice(self, item: Optional[Item]) -> None:
        """Sets ``renewed`` from the item under the session's key."""
        if item is None:
            self.renewed = get_items().get(hashed(self.session_key) + REPLACED) is not None
        else:
            self.renewed = item.value == RENEWED

    def load(self) -> Dict[str, Any]:
        if not self.session_key:
            return {}
        item = get_items().get(hashed(self.session_key))
        self._notice(item)
        if self.renewed:
            # Do not reset the session key: Django would then delete the browser's cookie, which may already contain the
            # new key.
            return {}
        if item is None:
            self._abandoned, self._session_key = self.session_key, None
            return {}
        self._etag = item.etag
        data: Dict[str, Any] = self.decode(item.value.decode(errors="replace"))
        self._linked_owner = item.session_id and str(data.get(USER_ID, ""))
        return data

    def exists(self, session_key):
        return bool(session_key) and find(hashed(session_key)) is not None

    def create(self):
        while True:
            self._session_key = get_random_string(32, VALID_KEY_CHARS)
            try:
                self.save(must_create=True)
            except CreateError:
                continue
            self.modified = True
            return

    def save(self, must_create=False):
        if self.session_key is None:
            self.create()
            return
        data = self._get_session(no_load=must_create)
        seconds = self.get_expiry_age()
        if seconds <= 0:
            self.delete()
            return
        value, owner = self.encode(data).encode(), str(data.get(USER_ID, ""))
        if must_create:
            key, login = hashed(self.session_key), login_headers(data, self._replaces)
            self._etag = get_items().store(key, value, seconds, owner=owner, if_absent=True, login=login)
            self.renewed, self._is_new = False, True
            if self._etag is None:
                raise CreateError
        else:
            self._replace(value, seconds, owner)
        self._linked_owner = owner
        if owner and self._abandoned:
            get_items().put(hashed(self._abandoned) + REPLACED, RENEWED, RENEWED_TTL)
            self._abandoned = None

    def _replace(self, value: bytes, seconds: float, owner: str) -> None:
        """Replaces the stored session, even if another request has changed it.

        Raises an UpdateError if the session has ended. If its key was changed, nothing is saved, and the error is
        raised only to keep Django's middleware from setting the old key as the cookie.
        """
        key = hashed(self.session_key)
        for _ in range(MOST_ATTEMPTS):
            if self.renewed:
                if self._sets_cookie or settings.SESSION_SAVE_EVERY_REQUEST:
                    raise UpdateError
                return
            if self._etag is not None:
                login = None if owner == self._linked_owner else login_headers(self._session)
                self._etag = get_items().store(key, value, seconds, owner=owner, if_match=self._etag, login=login)
                if self._etag is not None:
                    return
            item = get_items().get(key)
            self._notice(item)
            if item is None and not self.renewed:
                raise UpdateError
            self._etag, self._linked_owner = item and item.etag, None
        raise VersionConflictError("version_conflict", f"other requests changed the session {MOST_ATTEMPTS} times")

    def delete(self, session_key=None):
        session_key = session_key or self.session_key
        if session_key:
            get_items().delete(hashed(session_key))

    def flush(self) -> None:
        self._abandoned = self.session_key or self._abandoned
        super().flush()

    async def aflush(self) -> None:
        await sync_to_async(self.flush)()

    def cycle_key(self):
        """Changes the key of the session. If a logged-in session has ended in the meantime, it stays ended, and the
        request fails.
        """
        data, old, marked = self._session, self.session_key, self.renewed
        self._replaces = hashed(old) if old and not marked else ""
        try:
            self.create()
        except NotFoundError:
            pass  # the login has ended, so storing the marker fails, too
        finally:
            self._replaces = ""
        self._session_cache = data
        if not old or marked:
            return
        # Store RENEWED under the old key. This also succeeds if a concurrent request has already done so.
        there = get_items().put(hashed(old), RENEWED, RENEWED_TTL, owner=str(data.get(USER_ID, "")), if_match="*")
        if not there and USER_ID in data:
            self.flush()
            raise SessionInterrupted("The session has ended while its key was changed.")

    async def acycle_key(self):
        await sync_to_async(self.cycle_key)()

    @staticmethod
    def remaining(session_key):
        """Returns the remaining lifetime of a session in seconds, or None if there is no session."""
        item = find(hashed(session_key))
        return item and item.ttl

    @classmethod
    def clear_expired(cls):
        """Does nothing, because the cluster removes expired sessions within a second."""
