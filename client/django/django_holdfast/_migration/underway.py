"""Notes in the cluster about batches of an import that are sent but not yet checked.

A session may end while its batch is sent. The check of the batch then deletes the session's item. If the run is
interrupted before this check, the next run does not find the session in the table. But it finds the item in the note
about the batch, and deletes the item. A note is therefore stored before its batch is sent, and deleted after the check.
"""

from hashlib import sha256
from uuid import uuid4

from .._token_sessions.imported import imports

KEPT = 90 * 86400  # seconds for which a note about an unchecked batch is stored
KEY, MARK = 32, 8  # a note contains the key of each item and a hash of its value, with these sizes in bytes


class Underway:
    """The notes of an import.

    ``left`` contains the items that earlier runs have noted and this run has not: a dict from the item's key to the
    mark of its value (see :func:`mark`).
    """

    def __init__(self, source):
        self._source = source
        self._old = [note for note in imports().keys() if note.startswith(source + "/")]
        self.left = {}
        for note in self._old:
            item = imports().get(note)
            self.left.update(read(item.value) if item else {})

    def add(self, items):
        """Stores a note about items. An item is a tuple that begins with its key and value. Returns the key of the
        note.
        """
        note = f"{self._source}/{uuid4().hex}"
        imports().put(note, b"".join(bytes.fromhex(key) + mark(value) for key, value, *_ in items), KEPT)
        for key, *_ in items:
            self.left.pop(key, None)
        return note

    def remove(self, note):
        """Deletes the note of a checked batch."""
        imports().delete(note)

    def remove_old(self):
        """Deletes the notes of earlier runs."""
        for note in self._old:
            self.remove(note)


def mark(value):
    """Returns the beginning of a value's hash, which identifies the value."""
    return sha256(value).digest()[:MARK]


def read(note):
    """Returns the content of a note: a dict from the key of each item to the mark of its value."""
    size = KEY + MARK
    return {note[at : at + KEY].hex(): note[at + KEY : at + size] for at in range(0, len(note), size)}
