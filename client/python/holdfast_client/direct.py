"""Reads on the event loop, without a thread.

This is only a shortcut for the usual case: an idle connection, and a response with a Content-Length. Connecting, retries,
and all other responses are left to the transport, in a thread.
"""

import asyncio
import re
import socket
import ssl
import time
from http.client import HTTPMessage
from typing import Optional
from weakref import WeakSet

from .client.errors import PASSING
from .client.node import Answer, Node, Patience
from .client.transport import Request, Transport

# The nodes for which the shortcut doesn't work, for example because a proxy sends their responses in chunks.
_unusual: "WeakSet[Node]" = WeakSet()

_HEAD = re.compile(r"HTTP/1\.1 ([2-5]\d\d) .*")


async def attempt(transport: Transport, request: Request) -> Optional[Answer]:
    """Makes the first attempt of a GET request. Returns None if the transport must send the request."""
    node, began = transport.next(), time.monotonic()
    if transport.left_in_outage() < transport.timeout:
        return None
    lines = [f"GET {request.path} HTTP/1.1", f"Host: {node.address.partition('//')[2]}"]
    lines.append("Accept-Encoding: identity")  # without it, a proxy may compress the response
    lines += [f"{name}: {value}" for name, value in request.headers.items()]
    text = "".join(lines)
    connection = node.take() if node not in _unusual and text.isascii() and text.isprintable() else None
    if connection is None:
        return None
    answer = None
    try:
        connection.sock.setblocking(False)
        # On a busy loop, the first turn groups the sends of all requests, and by the end of the second one, the response
        # has usually arrived. That's much cheaper than watching the socket.
        await asyncio.sleep(0)
        connection.sock.sendall("\r\n".join([*lines, "", ""]).encode())
        await asyncio.sleep(0)
        answer = await _receive(connection.sock, transport.begin(node, request, transport.timeout))
        node.heard = time.monotonic()
    except (ValueError, NotImplementedError):  # the default event loop on Windows can't watch sockets
        _unusual.add(node)
    except socket.timeout:
        transport.fail(node, timed_out=True)
    except OSError:
        pass  # the node has probably closed the idle connection
    finally:
        # This also runs if the task is canceled. The response may still arrive, and the next user must not read it.
        if answer is None or answer.headers.get("Connection", "").lower() == "close":
            connection.close()
        else:
            node.keep(connection)
        transport.record(node, request, began, answer)
    return None if answer is None or answer.status in PASSING else answer


async def _receive(sock: socket.socket, patience: Patience) -> Answer:
    """Reads one response. Raises a ValueError unless its Content-Length says exactly where it ends."""
    data = b""
    while b"\r\n\r\n" not in data:
        data += await _more(sock, patience)
    head, _, body = data.partition(b"\r\n\r\n")
    first, *lines = head.decode("latin-1").split("\r\n")
    headers = HTTPMessage()
    for line in lines:
        name, value = line.split(":", 1)
        headers.set_raw(name, value.strip())
    status, length = _HEAD.fullmatch(first), int(headers.get("Content-Length", ""))
    if not status or "Transfer-Encoding" in headers:
        raise ValueError("the response needs a full HTTP client")
    while len(body) < length:
        body += await _more(sock, patience)
    if len(body) != length:
        raise ValueError("more bytes follow the response")
    return Answer(int(status[1]), headers, body)


async def _more(sock: socket.socket, patience: Patience) -> bytes:
    """Returns the next bytes that arrive."""
    loop = asyncio.get_running_loop()
    while True:
        try:
            data = sock.recv(65536)
        except (BlockingIOError, ssl.SSLWantReadError):
            pass
        else:
            if not data:
                raise ConnectionResetError
            return data
        woken = asyncio.Event()
        timer = loop.call_later(patience.step(), woken.set)
        loop.add_reader(sock.fileno(), woken.set)
        try:
            await woken.wait()
        finally:
            timer.cancel()
            loop.remove_reader(sock.fileno())
