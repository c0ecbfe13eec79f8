"""Creates sessions, also on clusters below feature level 6, which can't store ``writable_keys`` and ``remember``."""

from typing import Any, Iterable, List, Mapping, Optional

from .holdfast import Holdfast
from .node import Answer


def create(
    client: Holdfast,
    path: str,
    body: Mapping[str, Any],
    headers: Optional[Mapping[str, Any]],
    browser_writable: Optional[Iterable[str]] = None,
) -> Answer:
    """Sends a write that creates a session. Unless the body has ``writable_keys``, the session gets the site's list
    ``browser_writable``.
    """
    fields = {name: value for name, value in body.items() if value is not None}
    if "remember" in fields:
        fields["remember"] = bool(fields["remember"])
    writable = fields.get("writable_keys", browser_writable)
    if writable is not None:
        fields["writable_keys"] = names(writable)
    return client.write("POST", path, fields, headers)


def names(given: Iterable[str]) -> List[str]:
    """Returns a list of names. A text is one name."""
    return [given] if isinstance(given, str) else sorted(given)
