"""Creates sessions, also on clusters below feature level 6, which can't store ``writable_keys`` and ``remember``."""

import json
import logging
from functools import lru_cache
from typing import Any, Dict, Iterable, List, Mapping, Optional

from .errors import HoldfastError
from .holdfast import Holdfast
from .node import Answer

logger = logging.getLogger(__name__.partition(".")[0])  # named after the package that is installed


def create(
    client: Holdfast,
    path: str,
    body: Mapping[str, Any],
    headers: Optional[Mapping[str, Any]],
    browser_writable: Optional[Iterable[str]] = None,
) -> Answer:
    """Sends a write that creates a session. Unless the body has ``writable_keys``, the session gets the site's list
    ``browser_writable``, if the cluster can store it.
    """
    required = {name: value for name, value in body.items() if value is not None}
    optional: Dict[str, Any] = {"remember": bool(required.pop("remember"))} if "remember" in required else {}
    if "writable_keys" in required:
        required["writable_keys"] = names(required["writable_keys"])
    elif browser_writable is not None:
        optional["writable_keys"] = names(browser_writable)
        headers = {**(headers or {}), "Prefer": "handling=lenient"}
    try:
        answer = client.write("POST", path, {**required, **optional}, headers)
    except HoldfastError as error:
        if not any(error.detail == f'unknown member "{name}"' for name in optional):
            raise
        answer = client.write("POST", path, required, headers)
    for name in optional.keys() - json.loads(answer.body)["session"].keys():
        warn_once(f"the cluster is below feature level 6, so {_EFFECTS[name]}: upgrade all nodes")
    return answer


_EFFECTS = {
    "writable_keys": "it doesn't enforce the list of browser-writable fields for new sessions",
    "remember": "remember lasts only until the token is replaced",
}


def names(given: Iterable[str]) -> List[str]:
    """Returns a list of names. A text is one name."""
    return [given] if isinstance(given, str) else sorted(given)


@lru_cache(maxsize=None)
def warn_once(message: str) -> None:
    logger.warning("%s", message)
