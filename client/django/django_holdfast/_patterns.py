"""Matches keys with the patterns of Redis, which differ from a shell's: ``\\`` escapes, and ``[^a]`` negates."""

from __future__ import annotations

import re
from itertools import takewhile
from typing import Callable

_MEMBER = rb"\\(.)|([^\]])-(.)|([^\]])"  # in brackets: an escaped byte, a range, or a byte
_TOKEN = re.compile(rb"\[(?P<negated>\^?)(?P<members>(?:%b)*)\]?|\\?(?P<byte>.)" % _MEMBER, re.DOTALL)


def escape(text: str) -> str:
    """Returns a pattern that matches only this text."""
    return re.sub(r"[\\*?[]", r"\\\g<0>", text)


def prefix(pattern: str) -> str:
    """Returns the text before the first wildcard, with which every matching key begins."""
    tokens = _TOKEN.finditer(pattern.encode(errors="replace"))
    literal = takewhile(lambda token: token["byte"] and token[0] not in (b"*", b"?"), tokens)
    return b"".join(token["byte"] for token in literal).decode()


def matcher(pattern: str) -> Callable[[str], bool]:
    """Returns a function that reports whether a key matches. As in Redis, ``?`` and brackets stand for one byte."""
    parts = [b""]
    for token in _TOKEN.finditer(pattern.encode(errors="replace")):
        if token[0] == b"*":
            parts.append(b".*?")
        else:
            parts[-1] += _expression(token)
    parts[-1] += rb"\Z"
    # Each star has its own expression, because a single one could backtrack for minutes.
    expressions = [re.compile(part, re.DOTALL) for part in parts]

    def matches(key: str) -> bool:
        encoded, position = key.encode(), 0
        for expression in expressions:
            found = expression.match(encoded, position)
            if not found:
                return False
            position = found.end()
        return True

    return matches


def _expression(token: re.Match[bytes]) -> bytes:
    """Returns the regular expression for a token that stands for one byte."""
    if token["byte"]:
        return b"." if token[0] == b"?" else re.escape(token["byte"])
    ranges = b""
    for member in re.findall(_MEMBER, token["members"], re.DOTALL):
        ends = b"".join(member)
        ranges += rb"\x%02x-\x%02x" % (min(ends), max(ends))
    if not ranges:
        return b"." if token["negated"] else b"(?!)"
    return b"[%b%b]" % (token["negated"], ranges)
