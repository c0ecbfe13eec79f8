"""Tests reads on the event loop, with a server that controls when and how it responds."""

import asyncio
import unittest
from typing import List, Optional

from holdfast_client import Holdfast, aio, direct


class DirectTests(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        self.arrived, self.release = asyncio.Event(), asyncio.Event()
        self.connections: List[asyncio.Event] = []
        server = await asyncio.start_server(self.serve, "127.0.0.1", 0)
        self.addCleanup(server.close)
        address = "127.0.0.1:{1}".format(*server.sockets[0].getsockname())
        self.holdfast = Holdfast(address, "hfk_x", timeout=60, attempt_timeout=180)  # for a busy machine
        await self.in_thread("/connect")

    async def asyncTearDown(self) -> None:
        self.holdfast.close()
        await asyncio.gather(*(closed.wait() for closed in self.connections))

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Responds with the path of each request."""
        closed = asyncio.Event()
        self.connections.append(closed)
        try:
            while True:
                path = (await reader.readuntil(b"\r\n\r\n")).split()[1]
                if path == b"/late":
                    self.arrived.set()
                    await self.release.wait()
                rest = {
                    b"/chunks": b"Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n",
                    b"/short": b"Content-Length: 9\r\n\r\nx",
                }.get(path, b"Content-Length: %d\r\n\r\n%s" % (len(path), path))
                writer.write(b"HTTP/1.1 200 OK\r\n" + rest)
                if path == b"/short":
                    return
        except (asyncio.IncompleteReadError, ConnectionError):
            pass
        finally:
            writer.close()
            closed.set()

    async def in_thread(self, path: str) -> bytes:
        request = self.holdfast.read_request(path, {})
        return (await aio.in_thread(lambda: self.holdfast.transport.call_within(request, 30))).body

    async def directly(self, path: str) -> Optional[bytes]:
        answer = await direct.attempt(self.holdfast.transport, self.holdfast.read_request(path, {}))
        return answer.body if answer else None

    async def test_it_shares_connections_with_threads(self) -> None:
        self.assertEqual(await self.directly("/ada"), b"/ada")
        self.assertEqual(await self.in_thread("/bob"), b"/bob")

    async def test_the_response_to_a_canceled_read_reaches_nobody_else(self) -> None:
        read = asyncio.ensure_future(self.directly("/late"))
        await self.arrived.wait()
        read.cancel()
        await asyncio.wait([read])
        self.release.set()
        self.assertEqual(await self.in_thread("/bob"), b"/bob")

    async def test_unusual_responses_are_left_to_the_transport(self) -> None:
        for path in ("/short", "/chunks"):
            self.assertIsNone(await self.directly(path))
            self.assertEqual(await self.in_thread("/bob"), b"/bob")
