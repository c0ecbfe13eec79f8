"""Values under keys that the application chooses, for example for session stores."""

import json
import math
import re
from base64 import b64encode
from itertools import takewhile
from typing import Any, Dict, Iterator, List, Optional, Tuple
from urllib.parse import quote

from .errors import OMITTED, HoldfastError, NotFoundError, VersionConflictError, require
from .node import Answer
from .outage import keep_waiting

LONGEST = 400 * 24 * 3600  # maximum lifetime of an item in seconds; browsers have the same limit for cookies
LARGEST = 512 * 1024  # maximum size of a value in bytes


class Item:
    """A stored value. ``ttl`` is the remaining time to live in seconds. Each write gives the item a new ``etag``.
    ``session_id`` is the id of the session that the item is linked to, or None.
    """

    __slots__ = ("value", "ttl", "etag", "session_id")

    def __init__(self, answer) -> None:
        self.value = answer.body
        self.ttl = int(answer.headers["Holdfast-TTL"])
        self.etag = answer.headers["ETag"]
        self.session_id: Optional[str] = answer.headers.get("Holdfast-Session-Id")


def owned(owner: Optional[str]) -> Tuple[Dict[str, bytes], Dict[str, str]]:
    """Returns the owner of an item as a header, and also as a query parameter if the header cannot carry it unchanged.

    HTTP strips white space around a header's value, and forbids control characters in it. If a node gets both, it uses
    the query.
    """
    owner = whole(owner)
    text = owner.strip("".join(map(chr, range(0x21))))
    if re.search(r"[\0-\x1f\x7f-\x9f]", text):
        text = ""
    header = {"Holdfast-Owner": text.encode()} if text else {}
    return header, {} if text == owner else {"owner": owner}


def whole(text: Optional[str]) -> str:
    """Replaces unpaired surrogates, which cannot be encoded, by U+FFFD. Returns "" for None."""
    return (text or "").encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")


class Items:
    """The items of a namespace. The cluster stores keys in plain text, so hash a key that is a credential."""

    def __init__(self, holdfast, namespace) -> None:
        self._holdfast = holdfast
        self._path = f"/api/items/{quote(namespace, safe='')}/"

    def get(self, key, *, strong: bool = False) -> Optional[Item]:
        """Returns the item, or None if it does not exist. With ``strong``, the result includes the latest writes of
        other processes.
        """
        return self._get(key, {"Holdfast-Consistency": "strong"} if strong else None)

    def _visit(self, key: str, device: Dict[str, str]) -> Optional[Item]:
        """Like :meth:`get`, but counts as activity of a linked login. ``device`` has the browser's headers."""
        return self._get(key, {**device, "Holdfast-Touch": "yes"})

    def _get(self, key: str, headers: Optional[Dict[str, str]]) -> Optional[Item]:
        try:
            return Item(self._holdfast.read(self._at(key), headers))
        except NotFoundError:
            return None

    def _get_many(self, keys: List[str]) -> List[Optional[Item]]:
        """Like :meth:`get`, for up to 64 keys in one request."""
        answers = self._holdfast._batch("GET", [(self._at(key), {}) for key in keys])
        return [answer and Item(answer) for answer in answers]

    def put(self, key, value, ttl, *, owner="", if_match=None, if_absent=False) -> bool:
        """Creates or replaces an item, which expires after ``ttl`` seconds. Returns whether it was written.

        With ``if_match``, the item must exist and have this ETag; "*" accepts any ETag. With ``if_absent``, the item
        must not exist.
        """
        return self.store(key, value, ttl, owner=owner, if_match=if_match, if_absent=if_absent) is not None

    def store(
        self,
        key: str,
        value: bytes,
        ttl: float,
        *,
        owner: str = "",
        if_match: Optional[str] = None,
        if_absent: bool = False,
        login: Optional[Dict[str, Any]] = None,
    ) -> Optional[str]:
        """Creates or replaces an item. Returns its new ETag, or None if a precondition did not hold.

        ``login`` has the headers that link the item to a session, such as Holdfast-Login.
        """
        answer = self.write(key, value, ttl, owner, login, if_match=if_match, if_absent=if_absent)
        return answer.headers["ETag"] if answer else None

    def write(
        self,
        key: str,
        value: bytes,
        ttl: float,
        owner: str,
        login: Optional[Dict[str, Any]],
        *,
        if_match: Optional[str] = None,
        if_absent: bool = False,
    ) -> Optional[Answer]:
        """Like :meth:`store`, but returns the node's response."""
        # Check the size before sending. If a request is far too large, the node closes the connection early, and the
        # client would treat the node as failed.
        if len(value) > LARGEST:
            raise HoldfastError("payload_too_large", f"an item has {len(value)} bytes; the limit is {LARGEST}", 413)
        headers = {"Holdfast-TTL": str(min(math.ceil(ttl), LONGEST)), "Content-Type": "application/octet-stream"}
        if if_match:
            headers["If-Match"] = if_match
        if if_absent:
            headers["If-None-Match"] = "*"
        header, query = owned(owner)
        try:
            return self._holdfast.write("PUT", self._at(key), value, {**headers, **header, **(login or {})}, query=query)
        except VersionConflictError:
            return None

    def link(self, key: str, login: Dict[str, Any], *, if_match: str) -> bool:
        """Links an item to a session, unless its ETag has changed. Returns whether a session was created."""
        try:
            answer = self._holdfast.write("POST", self._at(key) + "link/", None, {**login, "If-Match": if_match})
        except VersionConflictError:
            return False
        return bool(json.loads(answer.body)["adopted"])

    def create_many(self, rows) -> List[bool]:
        """Creates up to 512 items in one call of up to 1 MiB. Each row has a key, a value, a time to live in seconds
        and an owner.

        Returns for each item whether it is new. Existing items do not change. If the cluster rejects one item, it
        creates none.
        """
        return [status == 201 for status in self._put_many(rows, {"If-None-Match": "*"})]

    def _put_many(self, rows: List[Tuple[str, bytes, float, str]], condition: Dict[str, str]) -> List[int]:
        """Writes several items in one call, and returns the status of each."""
        items = [
            {"key": key, "value": b64encode(value).decode(), "ttl": min(math.ceil(ttl), LONGEST), "owner": whole(owner)}
            for key, value, ttl, owner in rows
        ]
        answer = self._holdfast.write("POST", self._path, {"items": items}, condition)
        return [result["status"] for result in json.loads(answer.body)["results"]]

    def delete(self, key, *, if_match=None) -> bool:
        """Deletes an item. Returns False if ``if_match`` is given and the item does not exist or has another ETag."""
        try:
            self._holdfast.write("DELETE", self._at(key), None, {"If-Match": if_match} if if_match else {})
        except VersionConflictError:
            return False
        return True

    def _delete_many(self, versions: List[Tuple[str, str]]) -> List[bool]:
        """Like :meth:`delete`, for up to 64 pairs of a key and its ``if_match`` in one request."""
        answers = self._holdfast._batch("DELETE", [(self._at(key), {"If-Match": etag}) for key, etag in versions])
        return [answer is not None for answer in answers]

    def increment(self, key, by, ttl) -> int:
        """Adds ``by`` to an integer and returns the sum. The first call creates the item, which expires after ``ttl``
        seconds.
        """
        headers = {"Holdfast-TTL": str(ttl)}
        return json.loads(self._holdfast.write("POST", self._at(key) + "increment/", {"by": by}, headers).body)["value"]

    def add_to(self, key: str, by: int) -> int:
        """Adds ``by`` to an integer and returns the sum. Raises a VersionConflictError if the item does not exist."""
        headers = {"Holdfast-TTL": "1", "If-Match": "*"}  # nodes require a TTL, but do not apply it to an existing item
        return json.loads(self._holdfast.write("POST", self._at(key) + "increment/", {"by": by}, headers).body)["value"]

    def touch(self, key: str, ttl: float) -> bool:
        """Sets the time to live of an item in seconds. Returns False if the item does not exist."""
        return self._touch(key, ttl, "*")

    def _touch(self, key: str, ttl: float, etag: str) -> bool:
        headers = {"Holdfast-TTL": str(min(math.ceil(ttl), LONGEST)), "If-Match": etag}
        try:
            self._holdfast.write("POST", self._at(key) + "touch/", None, headers)
        except (NotFoundError, VersionConflictError):
            return False
        return True

    def keys(self, owner=OMITTED) -> Iterator[str]:
        """Yields the keys of all items, or only those of one owner's items."""
        if owner is not OMITTED:
            require("owner", owner)
        return self._keys_after("", owner)

    def _keys_with(self, prefix: str) -> Iterator[str]:
        """Yields the keys that begin with a prefix. Nodes list keys in order, and a cursor is the key before a page."""
        if prefix not in ("", ".", "..") and self.get(prefix):
            yield prefix
        yield from takewhile(lambda key: key.startswith(prefix), self._keys_after(prefix))

    def _keys_after(self, cursor: str, owner: str = "") -> Iterator[str]:
        while True:
            query = {"owner": whole(owner), "limit": 200, "cursor": cursor}
            page = json.loads(self._holdfast.read(self._path, query=query).body)
            yield from page["keys"]
            cursor = page.get("next")
            if not cursor:
                return

    @keep_waiting()
    def delete_owned(self, owner) -> int:
        """Deletes all items of an owner atomically, and returns their number."""
        return json.loads(self._holdfast.write("DELETE", self._path, query={"owner": whole(owner)}).body)["deleted"]

    def _at(self, key) -> str:
        if key in ("", ".", ".."):  # HTTP servers remove these from a path, even if they are escaped
            raise ValueError(f"{key!r} cannot be the key of an item")
        return self._path + quote(whole(key), safe="") + "/"
