"""Extracts addresses, keys and session ids from text that was pasted or read from a file.

The clients for all languages are tested with the cases in ``client/testdata/pasted.json``.
"""

import re


def pasted_addresses(text: str) -> "list[str]":
    """Splits a text into addresses. Commas, semicolons, white space and quotes separate them."""
    return re.findall(r"[^\s,;\"'\ufeff]+", text)


def pasted_key(text: str) -> str:
    """Removes what a file may contain around a key or token: a line break, a byte-order mark or quotes."""
    return re.sub(r"\A[^!#-&(-~]+|[^!#-&(-~]+\Z", "", text)


def pasted_id(text: str) -> "str | None":
    """Returns the session id in a text, which may be an id or a whole token. Returns None if there is none."""
    found = re.sub(r"\A[^0-9A-Za-z]+|[^0-9A-Za-z]+\Z", "", text).lower()
    if found.startswith("hfs_"):
        found = found[4:].partition(".")[0]
    return found if re.fullmatch(r"[0-9a-f-]{36}", found) else None
