"""Imports sessions from a table into the cluster, while both are in use. ``manage.py holdfast_import`` runs it.

Each row becomes an item. An item that already exists is not replaced, because it is newer than the row. After the items
of a batch are written, their rows are read again. If a row is gone, its session has ended in the meantime, and the item
is deleted. If a run is interrupted before this check, the next run does it.
"""

import json
import re
import zlib
from collections import Counter, deque
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from threading import Lock
from typing import Any
from uuid import UUID

from django.apps.registry import Apps
from django.contrib.auth import SESSION_KEY as USER_ID
from django.core import signing
from django.db import models
from django.utils import timezone

from .._site import users
from .._site.conf import get_holdfast, setting
from .._token_sessions import imported
from ..client.bulk import Bulk, Unfit, fits
from ..client.items import LARGEST, LONGEST
from ..sessions import SessionStore, hashed
from .underway import Underway, mark

BATCH = 1600  # rows in a batch; the note that lists them (see underway.py) has no space for more
NOTES = 3  # concurrent calls that write notes (see underway.py), in addition to those that write sessions
# Seconds for which an import's progress is stored. Imported sessions are found through that record, so it must
# last as long as they do.
REMEMBERED = LONGEST


class Unwrapped(bytes):
    """The value of a session whose data was encoded as JSON once too often."""


def unwrap(text):
    """Decodes a text that was encoded as JSON one or more times. Returns other text unchanged."""
    while isinstance(text, str):
        try:
            text = json.loads(text)
        except (ValueError, RecursionError):
            break
    return text


class DjangoSessions:
    """The rows of ``django_session``, written by Django's own engine."""

    def __init__(self, rows, run):
        self.rows = rows.filter(expire_date__gt=timezone.now()).values_list(
            "pk", "session_key", "session_data", "expire_date", named=True
        )
        self.namespace = setting("NAMESPACE")
        self._store = SessionStore()

    def item(self, row):
        """Returns the item for a row: its key, its value, its time to live in seconds, and its owner."""
        session, value = self._decode(row.session_data)
        owner = str(session.get(USER_ID, "")) if isinstance(session, dict) else ""
        return hashed(row.session_key), value, seconds_until(row.expire_date), owner

    def _decode(self, data):
        """Returns a session and its encoded value.

        If the table was once exported as JSON, the data may still be in quotes. They are removed here: Django would
        reject the quoted data as forged, and log the user out.
        """
        kind, text = bytes, data.strip()
        if text.startswith('"'):
            kind, text = Unwrapped, str(unwrap(text))
        session = self._read(text)
        if isinstance(session, str):  # the data was encoded as JSON twice: decode it once more, and sign it
            session = unwrap(self._store.decode(text)) or None
            if isinstance(session, dict):
                return session, Unwrapped(self._store.encode(session).encode())
        if isinstance(session, dict):
            return session, kind(text.encode())
        return session, Unfit(data.encode(), "its data cannot be decoded: check SECRET_KEY and SESSION_SERIALIZER")

    def _read(self, data):
        """Decodes a session like Django, but does not check the signature of JSON data.

        That check takes four times as long as the rest, and Django does it anyway when the session is used. For other
        formats the signature is checked here, because decoding a forged pickle can execute code.
        """
        try:
            packed = data[: data.index(":")]
            raw = signing.b64_decode(packed.lstrip(".").encode())
            return json.loads(zlib.decompress(raw) if packed.startswith(".") else raw)
        except (ValueError, zlib.error):
            pass
        try:
            return self._store.decode(data) or None  # Django returns an empty session if it cannot decode the data
        except ValueError:  # Django 3.2 raises this for some invalid data
            return None

    def bookmark(self, row):
        """Returns the beginning of a row's key, which is stored as the position of the import.

        The whole key is not stored, because it would give access to the session.
        """
        return row.session_key[:8]


def _token_of(row: Any) -> str:
    token = row.session_token  # PostgreSQL's driver converts a uuid column
    return str(token) if isinstance(token, UUID) else token


class UserSessions:
    """The rows of a table with a token and JSON data. Each row becomes a session at its first use."""

    columns = {
        "id": models.CharField(primary_key=True, max_length=64),
        "session_token": models.TextField(),
        "user_id": models.TextField(null=True),
        "tenant_id": models.TextField(null=True),
        "data": models.JSONField(null=True),
        "expires_at": models.DateTimeField(),
        "is_active": models.BooleanField(),
    }

    def __init__(self, rows, run):
        self.rows = rows.filter(expires_at__gt=timezone.now(), is_active=True).values_list(
            "pk", *self.columns, named=True
        )
        self.namespace = imported.namespace(run)

    @classmethod
    def model(cls, table, names):
        """Returns a model of the table. ``names`` maps a field to its column if the column has another name."""
        meta = type("Meta", (), {"db_table": table, "managed": False, "app_label": "django_holdfast", "apps": Apps()})
        fields = {name: field.clone() for name, field in cls.columns.items()}
        for name, column in names.items():
            fields[name].db_column = column
        return type("OldUserSession", (models.Model,), {"Meta": meta, "__module__": __name__, **fields})

    def item(self, row):
        data = unwrap(row.data) or None
        session = {"user_id": users.id_of_primary_key(row.user_id), "tenant_id": row.tenant_id, "data": data}
        key, value, *more = imported.item_of(_token_of(row), session, seconds_until(row.expires_at))
        if not isinstance(data, (dict, type(None))):
            value = Unfit(value, "its data is not a JSON object")
        elif row.user_id not in (None, "") and not session["user_id"]:
            value = Unfit(value, "its user is deleted, or has an empty USER_ID_FIELD")
        elif isinstance(row.data, str):
            value = Unwrapped(value)
        return (key, value, *more)

    def bookmark(self, row):
        """Returns the row's key, or an earlier position of the same form if the key would reveal the token."""
        key = str(row.pk)
        bare_key, bare_token = (text.replace("-", "").lower() for text in (key, _token_of(row)))
        if bare_token in bare_key or (bare_key in bare_token and not isinstance(row.pk, int)):
            is_uuid = re.fullmatch("[0-9a-f]{32}", bare_key)
            return key[:4] + (re.sub("[^-]", "0", key[4:]) if is_uuid else "")
        return key


class Import:
    """An import of rows.

    ``counts`` has the number of rows by outcome: ``new`` (imported), ``there`` (the item existed), ``ended`` (the
    session ended during the import) and ``refused``. ``unwrapped`` is the number of rows that were encoded as JSON
    twice.
    """

    def __init__(self, source, rows, again=False, database="default"):
        # The progress of the import is stored under this name. If django_session is imported from several databases,
        # each has its own progress. The name for user_sessions never contains the database, because
        # imported.namespace() must find the progress without knowing the database.
        self.name = source if database == "default" or source != "django_session" else f"{source}@{database}"
        self.state = imported.state_of(self.name)
        if again:
            self.state = {"after": "", "done": False, "run": self.state["run"] + 1}
        self.source = self._open(source, rows)
        self.items = get_holdfast().items(self.source.namespace)
        self.counts, self.unwrapped = Counter(), 0
        self.refusal = None  # why the cluster rejected a row; the last reason if there were several
        self._remembering = Lock()
        self._renew_lock = lambda: None  # the command replaces this if it holds a lock

    def _open(self, source, rows):
        return SOURCES[source](rows, self.state["run"])

    def run(self, connections):
        """Imports the rows, and yields after each checked batch.

        After an interruption, the next run continues after the last checked batch. The note about a batch (see
        underway.py) is written while the items of the previous batch are sent. Otherwise the import would pause for
        each note, because the cluster stores a note only after all items that were sent before it.
        """
        bulk, underway, sent = Bulk(self.items, connections), Underway(self.name), deque()
        with ThreadPoolExecutor(NOTES, "holdfast-notes") as notes:

            def noted():
                for batch in self.batches(self.state["after"]):
                    made = self._made(batch)
                    yield batch, made, notes.submit(underway.add, made)

            def items():
                for batch, made, note in early(noted()):
                    sent.append((batch, note.result()))  # send the items only after the note about them is stored
                    yield from made

            results, settled = bulk.create(items()), deque()
            while outcomes := list(islice(results, BATCH)):  # each batch has this length, except the last one
                batch, note = sent.popleft()
                # While this batch is checked, other threads send the next ones.
                self._check([(row, item, new) for row, (item, new) in zip(batch, outcomes)])
                self.refusal = bulk.refusal
                self.state["after"] = self.source.bookmark(batch[-1])
                settled.append(notes.submit(self._settle, underway, note))
                if len(settled) > NOTES:
                    settled.popleft().result()
                yield
            for each in settled:
                each.result()
        self._finish(underway)
        self.state.update(after="", done=True)
        self._remember()

    def try_out(self):
        """Reads all rows without writing, and yields after each batch."""
        for batch in self.batches(""):
            for _, value, *_ in self._made(batch):
                self.counts["new" if fits(value) else "refused"] += 1
                if not fits(value):
                    size = f"it has {len(value)} bytes; the limit is {LARGEST}"
                    self.refusal = value.reason if isinstance(value, Unfit) else size
            yield

    def _made(self, batch):
        """Returns the items of a batch."""
        made = [self.source.item(row) for row in batch]
        self.unwrapped += sum(isinstance(value, Unwrapped) for _, value, *_ in made)
        return made

    def batches(self, after):
        """Yields lists of rows in the order of their keys. Only the last one may be shorter."""
        while batch := list(self.behind(after).order_by("pk")[:BATCH]):
            yield batch
            if len(batch) < BATCH:
                return
            after = batch[-1].pk

    def behind(self, place):
        """Returns the rows after a position."""
        return self.source.rows.filter(pk__gt=place) if place else self.source.rows

    def _check(self, written):
        """Counts the outcomes of a batch, and deletes the items of sessions that have ended in the meantime."""
        between = {"pk__gte": written[0][0].pk, "pk__lte": written[-1][0].pk}
        living = set(self.source.rows.filter(**between).values_list("pk", flat=True))
        for row, item, new in written:
            ended = row.pk not in living and self._withdraw(item[0], mark(item[1]))
            self.counts["ended" if ended else OUTCOMES[new]] += 1

    def _finish(self, underway):
        """Deletes items that earlier runs have sent but not checked, if their sessions have ended since."""
        # ``left`` has the items that earlier runs may have sent and that this run has not sent again. Usually it is
        # empty.
        ended = dict(underway.left)
        # If the row of an item still exists in the table, its session has not ended.
        for batch in self.batches("") if ended else ():
            for row in batch:
                ended.pop(self.source.item(row)[0], None)
        for key, expected_mark in ended.items():
            self._withdraw(key, expected_mark)
        underway.remove_old()

    def _withdraw(self, key, expected_mark):
        """Deletes an item if it still has the imported value. Returns whether it was deleted."""
        item = self.items.get(key)
        return item is not None and mark(item.value) == expected_mark and self.items.delete(key, if_match=item.etag)

    def _settle(self, underway, note):
        """Deletes the note of a checked batch, and stores the progress of the import."""
        underway.remove(note)
        with self._remembering:  # one thread at a time, so that an older position never replaces a newer one
            self._remember()

    def _remember(self):
        self._renew_lock()
        imported.imports().put(self.name, json.dumps(self.state).encode(), REMEMBERED)


def early(iterable):
    """Yields the elements of an iterable, reading one element ahead."""
    waiting = deque()
    for each in iterable:
        waiting.append(each)
        if len(waiting) > 1:
            yield waiting.popleft()
    yield from waiting


OUTCOMES = {True: "new", False: "there", None: "refused"}
SOURCES = {"django_session": DjangoSessions, "user_sessions": UserSessions}


def seconds_until(time):
    """Returns the time to live of an item in seconds: at least 1, even if the row has just expired."""
    return min(max(int((time - timezone.now()).total_seconds()), 1), LONGEST)
