"""Streams the events of sessions."""

import http.client
import json
import time
from typing import Any, Dict, Iterator, Optional, Tuple

from .errors import UnavailableError, refusal
from .node import Answer

BEGINS = 6  # seconds after which the client gives up opening a stream on a node
SILENT = 40  # seconds without data after which a stream counts as broken; nodes send a comment every 15 s
GOOD = 5  # if a stream has lasted this many seconds, the next one is opened without a pause


Message = Tuple[Optional[str], Optional[Dict[str, Any]]]  # a position in the stream, and an event


def follow(transport, authorization, path, after=None) -> Iterator[Message]:
    """Yields all events in order, each with its position in the stream. If a node fails, another one continues.

    Each result is a pair of a position and an event. The event is None if only the position has advanced: the caller
    can then store the new position. The stream begins after the position ``after``. If it is None, only new events are
    returned. Errors that a retry cannot fix are raised.
    """
    failures = 0
    while True:
        node, began = transport.next(), time.monotonic()
        try:
            for after, event in stream(node, authorization, path, after):
                yield after, event
        except (UnavailableError, OSError, http.client.HTTPException):
            pass
        transport.fail(node)
        failures = 1 if time.monotonic() - began > GOOD else failures + 1
        time.sleep(transport.pause(failures))


def stream(node, authorization, path, after) -> Iterator[Message]:
    """Yields the messages of one node until the stream ends."""
    headers = {"Authorization": authorization, "Accept": "text/event-stream"}
    if after:
        headers["Last-Event-ID"] = after
    connection = node.connect(BEGINS)
    try:
        sock = connection.sock  # the connection forgets it if the response has "Connection: close"
        sock.settimeout(BEGINS)
        connection.request("GET", path, headers=headers)
        response = connection.getresponse()
        if response.status != 200:
            raise refusal(Answer(response.status, response.headers, response.read()))
        sock.settimeout(SILENT)
        with response:
            yield from messages(response, after)
    finally:
        connection.close()


def messages(lines, after) -> Iterator[Message]:
    # Nodes send a subset of Server-Sent Events (HTML Standard, 9.2): data is one line, and an empty line ends a
    # message. Some messages consist only of an id. If the stream breaks, the next stream begins after the last id.
    event = None
    for line in lines:
        if not line.endswith(b"\n"):
            return  # the connection broke within this line
        line = line.decode().rstrip("\r\n")
        name, _, value = line.partition(": ")
        if name == "id":
            after = value
        elif name == "data":
            event = json.loads(value)
        elif not line:
            yield after, event
            event = None
