"""A node and this process's connections to it."""

import http.client
import io
import re
import socket
import sys
import threading
import time
from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor, wait
from itertools import islice
from typing import Any, Callable, Deque, Iterator, List, Optional, Sequence, Tuple
from urllib.parse import urlsplit

CONNECT_TIMEOUT = 2  # maximum seconds to open a connection; a running machine accepts it within milliseconds
IDLE_TIMEOUT = 60  # seconds after which unused connections are closed; nodes close them after two minutes
MOST_IDLE = 64

OVERDUE_TIME = 1.0  # seconds after which an attempt is overdue
FIRST_LOOK = 0.5  # seconds until an attempt first asks whether it should leave its node
LOOK_INTERVAL = 0.25  # seconds between further questions


class Answer:
    """The response of a node, with its whole body."""

    __slots__ = ("status", "headers", "body")

    def __init__(self, status, headers, body) -> None:
        self.status = status
        self.headers = headers
        self.body = body


class Patience:
    """Says when to give up on an attempt: after ``seconds``, or as soon as ``should_leave`` returns True."""

    def __init__(self, seconds: float, should_leave: Optional[Callable[[], bool]] = None) -> None:
        now = time.monotonic()
        self._deadline, self._look, self._should_leave = now + seconds, now + FIRST_LOOK, should_leave
        # The limit for sending. A request that wasn't sent completely costs the cluster nothing.
        self.to_send = min(seconds, OVERDUE_TIME) if should_leave else seconds
        self.to_connect = min(self.to_send, seconds / 2)  # leaves time for the next address of the same name

    def step(self) -> float:
        """Returns the seconds to wait for the response before asking again. Raises socket.timeout to give up."""
        now = time.monotonic()
        if now >= self._deadline:
            raise socket.timeout
        if self._should_leave is None:
            return self._deadline - now
        if now >= self._look:
            if self._should_leave():
                raise socket.timeout
            self._look = now + LOOK_INTERVAL
        return min(self._deadline, self._look) - now


class _Reader(io.RawIOBase):
    """Reads one response in the steps of a Patience. A socket's own file is unusable after its first timeout."""

    def __init__(self, sock: socket.socket, patience: Patience) -> None:
        self._sock, self._patience = sock, patience
        self.has_ended = False
        self._file = sock.makefile("rb", 0)  # keeps the socket open, which http.client may close before the body is read

    def makefile(self, mode: str) -> io.BufferedIOBase:
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        while True:
            self._sock.settimeout(self._patience.step())
            try:
                count = self._sock.recv_into(buffer)
            except socket.timeout:
                continue
            self.has_ended = count == 0
            return count

    def close(self) -> None:
        self._file.close()
        super().close()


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
        self.heard = float("-inf")  # when it last responded to anything
        self.probed = float("-inf")  # when it last got a probe
        self.asked = False  # whether a readiness check is in progress; there is at most one
        self._tls = tls  # an SSLContext, a function that returns one, or None
        # Pairs of a connection and the time of its last use, the latest on the right.
        self._idle: Deque[Tuple[http.client.HTTPConnection, float]] = deque()

    def exchange(self, request, patience: Patience) -> Answer:
        """Sends a request and returns the response."""
        kept = self.take()
        if kept is not None:
            try:
                return self._exchange(kept, request, patience)
            except ConnectionError:
                pass  # the node has probably closed the idle connection; the request can be sent again
        return self._exchange(self._connect_within(patience), request, patience)

    def exchange_all(self, requests: Sequence[Any], patience: Patience) -> Iterator[Answer]:
        """Sends requests at once, each on its own connection, and then yields their responses in order.

        It leaves out the last requests if there are too few connections.
        """
        missing = min(len(requests), MOST_IDLE) - len(self._idle)
        if missing > 0:
            with ThreadPoolExecutor(missing, "holdfast-connect") as pool:
                list(pool.map(lambda _: self.keep(self._connect_within(patience)), range(missing)))
        taken = deque(islice(iter(self.take, None), len(requests)))
        try:
            for connection, data in zip(taken, list(map(_encode, taken, requests))):  # so that they leave together
                connection.sock.settimeout(patience.to_send)
                connection.sock.sendall(data)
            while taken:
                yield self._receive(taken.popleft(), patience)
        finally:
            for connection in taken:
                connection.close()

    def _connect_within(self, patience: Patience) -> http.client.HTTPConnection:
        """Opens a connection in another thread, because a socket's timeout doesn't limit the DNS lookup."""
        if _sockets_are_bound():
            return self.connect(patience.to_connect)
        opened: "Future[http.client.HTTPConnection]" = Future()

        def run() -> None:
            try:
                opened.set_result(self.connect(patience.to_connect))
            except Exception as error:
                opened.set_exception(error)

        def discard(_: object) -> None:
            if opened.exception() is None:
                opened.result().close()

        threading.Thread(target=run, name="holdfast-connect", daemon=True).start()
        try:
            while not opened.done():
                wait([opened], patience.step())
        except BaseException:
            opened.add_done_callback(discard)
            raise
        return opened.result()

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

    def _exchange(self, connection, request, patience: Patience) -> Answer:
        try:
            connection.sock.settimeout(patience.to_send)
            connection.request(request.method, request.path, request.body, request.headers)
        except BrokenPipeError:
            pass  # the node may have rejected a long body before it had all of it
        except BaseException:
            connection.close()
            raise
        return self._receive(connection, patience)

    def _receive(self, connection: Any, patience: Patience) -> Answer:
        reader: Any = _Reader(connection.sock, patience)
        connection.response_class = lambda _, method: http.client.HTTPResponse(reader, method=method)
        try:
            response = connection.getresponse()
            if reader.has_ended:  # http.client takes this for the end of the headers
                raise http.client.RemoteDisconnected("the connection broke within the response's headers")
            answer = Answer(response.status, response.headers, response.read())
        # Also close the connection if an exception ends the thread or greenlet: the rest of the response may still
        # arrive on it, and the next call would read it.
        except BaseException:
            connection.close()
            raise
        finally:
            reader.close()
        self.heard = time.monotonic()
        if response.will_close:
            connection.close()
        else:
            self.keep(connection)
        return answer

    def keep(self, connection: http.client.HTTPConnection) -> None:
        """Puts a connection back after its whole response was read."""
        if len(self._idle) >= MOST_IDLE or not _may_share():
            connection.close()
        else:
            self._idle.append((connection, time.monotonic()))

    def take(self) -> Optional[http.client.HTTPConnection]:
        """Removes an idle connection and returns it, if there is one."""
        try:
            return self._idle.pop()[0] if _may_share() else None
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
        self.probed = float("-inf")


def _encode(connection: Any, request: Any) -> bytes:
    """Begins a request on a connection, and returns the bytes that the caller must send."""
    parts: List[bytes] = []
    connection.send = parts.append
    try:
        connection.request(request.method, request.path, request.body, request.headers)
    finally:
        del connection.send
    return b"".join(parts)


def _sockets_are_bound() -> bool:
    """Reports whether gevent has patched sockets, but not threads. A socket then works only in its own thread."""
    is_patched = getattr(sys.modules.get("gevent.monkey"), "is_module_patched", None)
    return bool(is_patched and is_patched("socket") and not is_patched("threading"))


def _may_share() -> bool:
    """Reports whether this thread may use the idle connections."""
    return not _sockets_are_bound() or threading.current_thread() is threading.main_thread()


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
