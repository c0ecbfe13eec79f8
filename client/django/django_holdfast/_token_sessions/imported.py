"""Exchanges tokens of the app ``session_manager``, which browsers still send after its sessions were imported.

The import stores each session as an item, under the SHA-256 of its token. The first request with the token creates a
session in the cluster, with a new token. The new token is encrypted with the old one, and replaces the value of the
item. Later requests with the old token therefore get the same session, and nobody else can read the new token.
An eager import (see ``_migration.eager``) creates the sessions itself, and stores only the encrypted tokens.
"""

import json
from hashlib import sha256, shake_256

from .._site import users
from .._site.conf import get_holdfast, setting

SEALED = b"\x00"  # first byte of an item with an encrypted token; an item with the data of a session begins with "{"
USED = "user_sessions.used"  # key of the item which records that a request has used a token of an eager import


def imports():
    """Returns the items with the progress of each import."""
    return get_holdfast().items(setting("NAMESPACE") + ".import")


def state_of(source):
    """Returns the progress of a table's last import: its number ``run``, its position ``after``, and whether it is
    ``done``.
    """
    item = imports().get(source)
    return json.loads(item.value) if item else {"after": "", "done": False, "run": 0}


def is_eager(state: dict) -> bool:
    """Reports whether an import creates its sessions right away."""
    return "lifetime" in state


def was_used(state: dict) -> bool:
    """Reports whether a request has exchanged a token of an import whose rows may still be live."""
    if is_eager(state):
        return imports().get(USED, strong=True) is not None
    items = get_holdfast().items(namespace(state["run"]))
    return any(item and item.value.startswith(SEALED) for item in map(items.get, items.keys()))


def namespace(run=None):
    """Returns the namespace for the sessions that a run of the import has stored. Default: the last run.

    Each run has its own namespace. If a session ended before the last run, only the namespace of an earlier run has it,
    and its token is no longer accepted.
    """
    run = state_of("user_sessions")["run"] if run is None else run
    return f"{setting('NAMESPACE')}.imported-{run}"


def item_of(token, session, expires_in):
    """Returns the item for an imported session: key, value, time to live in seconds, and owner."""
    return key_of(token), json.dumps(session).encode(), expires_in, session["user_id"] or ""


def key_of(token):
    return sha256(token.encode(errors="replace")).hexdigest()


def exchange(token, create, revoke):
    """Returns the new token for an old one, or None if the session has ended or was never imported.

    ``create`` creates a session from the imported data and returns its token. ``revoke`` ends the session of a token.
    """
    state = state_of("user_sessions")
    items, key = get_holdfast().items(namespace(state["run"])), key_of(token)
    item = items.get(key)
    if item is not None and is_eager(state) and imports().get(USED) is None:
        imports().put(USED, b"", state["lifetime"])
    while item is not None and not item.value.startswith(SEALED):
        session = json.loads(item.value)
        # Up to release 0.9.0, the import stored "None" for every user whose USER_ID_FIELD was null.
        if session["user_id"] == "None" and users.find("None") is None:
            return None
        fresh = create({**session, "user_id": session["user_id"] or None}, item.ttl)
        sealed, owner = SEALED + seal(fresh.encode(), token), session["user_id"] or ""
        if items.put(key, sealed, max(item.ttl, 1), owner=owner, if_match=item.etag):
            return fresh
        # Another request has exchanged the token first, or the user was logged out on all devices.
        revoke(fresh)
        item = items.get(key)
    return seal(item.value[1:], token).decode() if item is not None else None


def seal(text, token):
    """Encrypts or decrypts a new token with a key stream that depends only on the old token.

    There is no nonce, so two racing requests use the same key stream, and so does a repeated import. The two results
    reveal only the XOR of two tokens with random secrets, and ``exchange`` revokes the loser of a race at once. Don't
    use this function for a text that can be guessed.
    """
    pad = shake_256(b"holdfast imported token\x00" + token.encode(errors="replace")).digest(len(text))
    return bytes(a ^ b for a, b in zip(text, pad))
