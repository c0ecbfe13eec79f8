"""Creates a session for each row of the stopped app ``session_manager``, so that every logout and update reaches it.

For each batch, the import stores its position, creates the sessions, and then stores the items that lead from the old
tokens to the new ones (see imported.py). An interruption can leave sessions whose tokens nobody knows. The next run
recognizes them by their ``auth.method``, and replaces them. If such a session was revoked, its idempotency key keeps
the next run from creating it again.
"""

from __future__ import annotations

import json
from collections import Counter
from concurrent.futures import Executor, ThreadPoolExecutor
from functools import partial
from ipaddress import ip_address
from itertools import chain, islice
from typing import Any, Callable, Iterable, Iterator, NamedTuple

from django.db.models import Max

from .._site import users
from .._site.conf import get_holdfast, setting
from .._token_sessions import imported, passwords
from ..client import HoldfastError, Items, SessionLimitError
from ..client.browser.addresses import device_headers
from ..client.bulk import MOST_ITEMS, OF_THE_ITEM, Row, parts
from ..client.node import MOST_IDLE, Answer
from ..client.sessions import SESSIONS, names
from ..services import SessionService
from .importing import Import, seconds_until
from .oldtable import OldSession, OldTable

MAX_IDLE_SECONDS = 90 * 86400  # the nodes' limit
_CREATE = SESSIONS + "create/"


class _Plan(NamedTuple):
    """The request that creates a row's session. The nodes recognize a retry only if its body is the same."""

    old: OldSession
    body: dict[str, Any]
    device: dict[str, str]
    key: str  # the Idempotency-Key


class EagerImport(Import):
    """An import of an :class:`.OldTable`. ``rejections`` counts the rejected rows by reason.

    Its state also has ``lifetime``, the seconds until the last row expires; ``reached``, the position up to which
    sessions may exist; and ``first_event``, an event ID from just before the first session.
    """

    def __init__(self, rows: Any, restart: bool, data_of: Callable[[Any], Any] | None) -> None:
        super().__init__("user_sessions", rows, restart)
        self.rejections: Counter[str] = Counter()
        self._data_of = data_of
        self._interrupted_at = self.state.get("reached", "")

    def _open(self, source: str, rows: Any) -> OldTable:
        return OldTable(rows, self.state["run"])

    def try_out(self) -> Iterator[None]:
        for batch in self.batches(""):
            self.counts["new"] += len(self._accepted(batch))
            yield

    def run(self, connections: int) -> Iterator[None]:
        with ThreadPoolExecutor(connections, "holdfast-import") as pool:
            if not self._interrupted_at:
                self._begin(pool)
            for batch in self.batches(self.state["after"]):
                first, last = self.source.bookmark(batch[0]), self.source.bookmark(batch[-1])
                self.state.update(after=first, reached=max(last, self._interrupted_at))
                self._remember()
                self._import_batch(self._accepted(batch), pool, min(connections, MOST_IDLE))
                yield
        self.state.update(after="", done=True)
        self._remember()

    def count_evictions(self) -> int:
        """Returns how many sessions the cluster has evicted since the import began."""
        count, query = 0, {"type": "evicted", "limit": 1000, "after": self.state["first_event"]}
        while query["after"]:
            page = json.loads(get_holdfast().read("/api/events/", query=query).body)
            count += len(page["events"])
            query["after"] = page.get("next")
        return count

    def _begin(self, pool: Executor) -> None:
        """Makes this run the current one, and revokes the sessions of the previous run."""
        last_expiry = self.source.rows.aggregate(last=Max("expires_at"))["last"]
        self.state["lifetime"] = seconds_until(last_expiry) if last_expiry else 1
        self._remember()
        self.state["first_event"] = get_holdfast().index.partition(".")[2] + "-0"
        previous = _session_ids(self.state["run"] - 1).keys()
        while ids := list(islice(previous, MOST_ITEMS)):
            self._each(pool, SessionService.invalidate_session, ids)

    def _each(self, pool: Executor, write: Callable[[Any], Any], values: Iterable[Any]) -> list[Any]:
        """Calls a function for all values concurrently, as long as this import has the lock."""

        def locked(value: Any) -> Any:
            self._renew_lock()
            return write(value)

        return list(pool.map(locked, values))

    def _accepted(self, batch: list[Any]) -> list[OldSession]:
        """Returns the sessions that can be imported, and counts the other rows."""
        sessions = self.source.read(batch, self._data_of)
        for reason in sessions:
            if isinstance(reason, str):
                self._reject(reason)
        return [session for session in sessions if isinstance(session, OldSession)]

    def _reject(self, reason: str) -> None:
        self.counts["refused"] += 1
        self.rejections[reason] += 1

    def _import_batch(self, batch: list[OldSession], pool: Executor, width: int) -> None:
        ids: list[Row] = []
        hashes: list[Row] = []
        tokens: list[Row] = []
        site = passwords._site_hashes()[0]
        groups = (batch[at : at + width] for at in range(0, len(batch), width))
        for old, outcome in zip(batch, chain.from_iterable(self._import_rows(group, pool) for group in groups)):
            if isinstance(outcome, HoldfastError):
                self._reject(str(outcome))
            elif isinstance(outcome, str):
                self.counts[outcome] += 1
            else:
                self.counts["new"] += 1
                created = json.loads(outcome.body)
                session_id = created["session"]["id"]
                token, ttl = str(old.row.pk), seconds_until(old.row.expires_at) + passwords.KEPT
                ids.append((session_id, b"", ttl, ""))
                if hasattr(old.user, "get_session_auth_hash"):
                    hashes.append((session_id, f"{site}\n{old.user.get_session_auth_hash()}".encode(), ttl, ""))
                # The item has no owner, so it outlives a logout, and tells a resumed import that the row is done.
                sealed = imported.SEALED + imported.seal(created["token"].encode(), token)
                tokens.append((imported.key_of(token), sealed, ttl, ""))
        self._each(pool, _session_ids(self.state["run"]).create_many, parts(ids))
        self._each(pool, passwords.get_items().create_many, parts(hashes))
        self._each(pool, self.items.create_many, parts(tokens))  # last, because it completes the rows

    def _import_rows(self, group: list[OldSession], pool: Executor) -> list[Answer | HoldfastError | str]:
        """Sends the rows together, and returns their outcomes. Any row that needs more goes through ``_import_row``."""
        plans = [self._plan(old) for old in group]
        answers: list[Answer | None] = [None] * len(plans)
        if not any(map(self._may_exist, group)):
            self._renew_lock()
            answers = get_holdfast()._try_all(_CREATE, [(plan.body, plan.device, plan.key) for plan in plans])
        rest = iter(self._each(pool, self._import_row, [plan for plan, answer in zip(plans, answers) if not answer]))
        return [answer or next(rest) for answer in answers]

    def _may_exist(self, old: OldSession) -> bool:
        """Reports whether an interrupted run may have created the row's session."""
        return self.source.bookmark(old.row) <= self._interrupted_at

    def _plan(self, old: OldSession) -> _Plan:
        """Plans a session that lasts until the row expires, even if it's never used."""
        key = imported.key_of(f"{self.source.namespace}/{old.row.pk}")
        seconds, writable = seconds_until(old.row.expires_at), setting("BROWSER_WRITABLE")
        body = {
            "user_id": users.id_of(old.user),
            "tenant_id": old.tenant_id,
            "data": old.data,
            "auth": {"method": f"import-{key[:12]}"},  # without a time, because an import isn't a recent login
            "writable_keys": ["session_data"] if writable is None else names(writable),
            "absolute_timeout": f"{seconds}s",
            "idle_timeout": f"{min(seconds, MAX_IDLE_SECONDS)}s",
        }
        return _Plan(old, body, _device_headers(old.row), key)

    def _import_row(self, plan: _Plan) -> Answer | HoldfastError | str:
        """Returns the response with the new session, the cluster's rejection, "there", or "ended"."""
        old, method, may_exist = plan.old, plan.body["auth"]["method"], self._may_exist(plan.old)
        if may_exist and self.items.get(imported.key_of(str(old.row.pk)), strong=True):
            return "there"
        orphan = self._revoke_orphan(old, method) if may_exist else ""
        if orphan and not _was_revoked_by_id(users.id_of(old.user), orphan):  # a logout came first
            return "ended"
        try:
            return _create(plan, orphan)
        except HoldfastError as error:
            if may_exist and error.code in ("idempotency_conflict", "session_invalid"):
                return "ended"
            if isinstance(error, SessionLimitError) or error.status in OF_THE_ITEM:
                return error
            raise

    def _revoke_orphan(self, old: OldSession, method: str) -> str:
        """Revokes the session that an interrupted run created for a row. Returns the row's latest such ID, or ""."""
        orphan = _find_session(users.id_of(old.user), method)
        if not orphan:
            note = self.items.get(method, strong=True)
            return note.value.decode() if note else ""
        # Without the note, a run after another interruption would take this revocation for a logout.
        self.items.put(method, orphan.encode(), seconds_until(old.row.expires_at))
        SessionService.invalidate_session(orphan)
        return orphan


def _session_ids(run: int) -> Items:
    """Returns the items whose keys are the IDs of a run's sessions."""
    return get_holdfast().items(f"{setting('NAMESPACE')}.created-{run}")


def _was_revoked_by_id(user_id: str, session_id: str) -> bool:
    history = get_holdfast().read("/api/history/", query={"user_id": user_id, "session_id": session_id})
    return any(event.get("reason") == "revoked" for event in json.loads(history.body)["events"])


def _find_session(user_id: str, method: str) -> str:
    """Returns the ID of the user's live session with this ``auth.method``, or ""."""
    query = {"user_id": user_id, "limit": 200}
    while True:
        page = json.loads(get_holdfast().read(SESSIONS, query=query).body)
        for session in page["sessions"]:
            if session["auth"]["method"] == method:
                return session["id"]
        query["cursor"] = page.get("next")
        if not query["cursor"]:
            return ""


def _device_headers(row: Any) -> dict[str, Any]:
    try:
        address = str(ip_address(str(getattr(row, "ip_address", "")).partition("/")[0]))
    except ValueError:  # the nodes would reject the session
        address = ""
    return device_headers(address, getattr(row, "user_agent", ""))


def _create(plan: _Plan, orphan: str) -> Answer:
    """Creates a session, with retries. ``orphan`` is the ID of the session that it replaces, or ""."""
    send = partial(get_holdfast().write, "POST", _CREATE, headers=plan.device, idempotency_key=plan.key + orphan)
    try:
        return send(plan.body)
    except HoldfastError as error:
        if not error.detail.startswith("idle_timeout"):
            raise
    # The minimum depends on the nodes' --touch-interval. Their default covers any lifetime below that minimum.
    return send({name: value for name, value in plan.body.items() if name != "idle_timeout"})
