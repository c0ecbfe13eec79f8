"""A node and this process's connections to it."""

import http.client
import re
import time
from collections import deque
from typing import Deque, Optional, Tuple
from urllib.parse import urlsplit

CONNECT_TIMEOUT = 2  # maximum seconds to open a connection; a running machine accepts it within milliseconds
IDLE_TIMEOUT = 60  # seconds after which unused connections are closed; nodes close them after two minutes
MOST_IDLE = 64


class Answer:
    """The response of a node, with its whole body."""

    __slots__ = ("status", "headers", "body")

    def __init__(self, status, headers, body) -> None:
        self.status = status
        self.headers = headers
        self.body = body


class Node:
    """A node: its address, its state and its idle connections. It can be used by several threads without a lock.

    A call removes a connection from the idle ones, and puts it back only after it has read the whole response. So no
    call can read the response to another call.
    """

    def __init__(self, address, tls=None) -> None:
        self.address = address
        self.failed = 0.0  # the time of the last failure, on the monotonic clock; 0 if the node works
        self.slow = float("-inf")  # when its last slow attempt ended
        self.left = float("-inf")  # when the process left it for being slow
        self.asked = False  # whether a readiness check is in progress; there is at most one
        self._tls = tls  # an SSLContext, a function that returns one, or None
        # Pairs of a connection and the time of its last use, the latest on the right.
        self._idle: Deque[Tuple[http.client.HTTPConnection, float]] = deque()

    def exchange(self, request, patience) -> Answer:
        """Sends a request and returns the response. ``patience`` limits each read and write, in seconds."""
        kept = self.take()
        if kept is not None:
            try:
                return self._exchange(kept, request, patience)
            except ConnectionError:
                pass  # the node has probably closed the idle connection; the request can be sent again
        return self._exchange(self.connect(patience), request, patience)

    def connect(self, patience) -> http.client.HTTPConnection:
        """Opens a connection. The caller must close it."""
        scheme, host = urlsplit(self.address)[:2]
        connection: http.client.HTTPConnection
        if scheme == "https":
            context = self._tls() if callable(self._tls) else self._tls
            connection = http.client.HTTPSConnection(host, timeout=min(patience, CONNECT_TIMEOUT), context=context)
        else:
            connection = http.client.HTTPConnection(host, timeout=min(patience, CONNECT_TIMEOUT))
        try:
            connection.connect()
        except BaseException:
            connection.close()
            raise
        return connection

    def _exchange(self, connection, request, timeout) -> Answer:
        try:
            connection.sock.settimeout(timeout)
            try:
                connection.request(request.method, request.path, request.body, request.headers)
            except BrokenPipeError:
                pass  # the node may have rejected a long body before it had all of it
            response = connection.getresponse()
            answer = Answer(response.status, response.headers, response.read())
        # Also close the connection if an exception ends the thread or greenlet: the rest of the response may still
        # arrive on it, and the next call would read it.
        except BaseException:
            connection.close()
            raise
        if response.will_close:
            connection.close()
        else:
            self.keep(connection)
        return answer

    def keep(self, connection: http.client.HTTPConnection) -> None:
        """Puts a connection back after its whole response was read."""
        if len(self._idle) >= MOST_IDLE:
            connection.close()
        else:
            self._idle.append((connection, time.monotonic()))

    def take(self) -> Optional[http.client.HTTPConnection]:
        """Removes an idle connection and returns it, if there is one."""
        try:
            return self._idle.pop()[0]
        except IndexError:
            return None

    def tidy(self, before=None) -> None:
        """Closes connections that were not used for a minute."""
        before = time.monotonic() - IDLE_TIMEOUT if before is None else before
        try:
            while self._idle[0][1] < before:
                # Another thread may have taken the oldest connection since the loop condition was checked. This line
                # then closes a newer idle connection, which does no harm.
                self._idle.popleft()[0].close()
        except IndexError:
            pass

    def close(self) -> None:
        """Closes the idle connections."""
        self.tidy(before=float("inf"))

    def forget(self) -> None:
        """Drops the connections after a fork, because they belong to the parent process."""
        self._idle = deque()
        self.asked = False


def parse_address(text) -> str:
    """Parses an address in the same forms as the command line: ``HOST:PORT``, ``http://HOST:PORT`` or ``https://HOST``.
    """
    text = text.strip()
    if "://" not in text:
        text = "http://" + text
    text = text.replace("%25", "%")  # in a URL, the zone of an IPv6 address such as fe80::1%eth0 is written like this
    if not re.fullmatch(r"https?://([\w.-]+|\[[0-9A-Fa-f:.]+(%[\w.-]+)?\])(:\d{1,5})?/?", text):
        # The error does not quote the invalid address, which may contain a password or a key.
        raise ValueError(
            "a Holdfast address has the form HOST:PORT, http://HOST:PORT or https://HOST, without a path or a password"
        )
    return text.rstrip("/")
