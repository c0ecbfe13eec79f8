"""Positions in a cluster's log, such as ``0123456789abcdef.42``: the id of the cluster and an index."""

import re

_INDEX = re.compile(r"([0-9a-f]{16})\.([0-9]{1,20})")


def later(a, b) -> str:
    """Returns the later of two positions. Ignores invalid ones, and returns "" if both are invalid.

    Positions in the logs of different clusters cannot be compared. For these, the result is ``b``.
    """
    first, second = _INDEX.fullmatch(a or ""), _INDEX.fullmatch(b or "")
    if not second:
        return a if first else ""
    if first and first[1] == second[1] and int(first[2]) > int(second[2]):
        return a
    return b
