"""Tests the retry policy with the cases that all clients share. The file of the cases explains their fields."""

import asyncio
import json
import logging
import math
import socket
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Awaitable, Callable, Dict, List, Optional, Set
from unittest import mock

from holdfast_client import Holdfast, UnavailableError, aio
from holdfast_client.client.node import Answer, Node

Case = Dict[str, Any]
CASES: List[Case] = json.loads((Path(__file__).parents[2] / "testdata/retries.json").read_text())["cases"]
TIMED_MODULES = "aio", "direct", "client.node", "client.transport"
NO_SESSIONS: Any = mock.patch("holdfast_client.Sessions._found", lambda *_: None)  # the fake nodes send none


class Clock:
    """Replaces the module ``time``. It advances only while this process runs, so a busy machine changes no result."""

    now = 1000.0
    sleep = staticmethod(time.sleep)

    def monotonic(self) -> float:
        return self.now

    async def run(self) -> None:
        while True:
            await asyncio.sleep(0.01)
            self.now += 0.01

    async def wait(self, seconds: float) -> None:
        end = self.now + seconds
        while self.now < end:
            await asyncio.sleep(end - self.now)


clock = Clock()


class FakeNodes:
    """The nodes of one case."""

    def __init__(self, case: Case) -> None:
        self.case = case
        self.requests = self.at_home = 0
        self.since: Optional[float] = None  # when the nodes changed
        self.home = None
        self.tasks: Set["asyncio.Task[None]"] = set()
        self.encodings: Set[str] = set()

    def accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.tasks.add(asyncio.ensure_future(self.serve(reader, writer)))

    def describe(self, address: Any) -> Case:
        if self.since is None:
            self.home = address
            return {"delay": 50}  # so that each call needs a connection of its own
        node = address == self.home and self.case.get("home") or self.case.get("all", {})
        return self.case.get("after", {}) if clock.now - self.since >= node.get("lasts", math.inf) / 1000 else node

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        address, is_old = writer.get_extra_info("sockname"), self.since is None
        try:
            while True:
                head = (await reader.readuntil(b"\r\n\r\n")).decode()  # no request has a body
                self.encodings.add(head.partition("Accept-Encoding: ")[2].partition("\r")[0])
                node, is_call = self.describe(address), "/readyz" not in head
                if node.get("dead"):
                    return
                if node.get("forgotten") and is_old:
                    continue
                if self.since is not None and is_call:
                    self.requests += 1
                    self.at_home += address == self.home
                if node.get("frozen"):
                    continue
                if "status" in node:
                    writer.write(f"HTTP/1.1 {node['status']} -\r\nContent-Length: 0\r\n\r\n".encode())
                    continue
                await clock.wait(node.get("delay", 0) / 1000 if is_call else 0)
                code = is_call and node.get("rejects")
                body = json.dumps({"code": code, "detail": "", "deleted": 0})
                lines = [f"HTTP/1.1 {503 if code else 200} -", "Holdfast-Index: aaaaaaaaaaaaaaaa.7", 'ETag: "7"']
                lines += ["Content-Type: application/problem+json", f"Content-Length: {len(body)}", "", body]
                writer.write("\r\n".join(lines).encode())
        except (asyncio.IncompleteReadError, ConnectionError):
            pass
        finally:
            writer.close()


class RetryTests(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)  # it would slow the nodes down
        logging.disable(logging.WARNING)
        self.addCleanup(logging.disable, logging.NOTSET)
        threads = ThreadPoolExecutor(16 * len(CASES))  # all cases run at once, because they only wait
        self.addCleanup(threads.shutdown)
        self.addCleanup(asyncio.ensure_future(clock.run()).cancel)
        patches: List[Any] = [mock.patch(f"holdfast_client.{module}.time", clock) for module in TIMED_MODULES]
        for patch in [*patches, mock.patch.object(aio, "_threads", lambda: threads), NO_SESSIONS]:
            patch.start()
            self.addCleanup(patch.stop)

    async def test_in_threads(self) -> None:
        def call(holdfast: Holdfast, kind: str) -> Awaitable[Any]:
            items = aio.AsyncHoldfast(holdfast).items("shop")
            if kind == "read":
                return aio.in_thread(partial(holdfast.read, "/api/sessions/current/"))
            if kind == "logout everywhere":
                return items.delete_owned("ada")
            return items.put("k", b"", 60) if kind == "save" else items.delete("k")

        await self.run_all(CASES, call)

    async def test_on_the_event_loop(self) -> None:
        reads = [case for case in CASES if case["call"] == "read"]  # nothing else has this shortcut
        await self.run_all(reads, lambda holdfast, _: aio.read_session(holdfast, "hfs_x", {}))

    async def run_all(self, cases: List[Case], call: Callable[[Holdfast, str], Awaitable[Any]]) -> None:
        errors = await asyncio.gather(*(self.run_one(case, call) for case in cases), return_exceptions=True)
        self.assertEqual({case["name"]: error for case, error in zip(cases, errors) if error}, {})

    async def run_one(self, case: Case, call: Callable[[Holdfast, str], Awaitable[Any]]) -> None:
        nodes = FakeNodes(case)
        servers = [await asyncio.start_server(nodes.accept, "127.0.0.1", 0) for _ in range(case["nodes"])]
        addresses = ["{}:{}".format(*server.sockets[0].getsockname()) for server in servers]
        holdfast = Holdfast(addresses, "hfk_x", timeout=case.get("timeout", 10_000) / 1000)

        async def caller() -> None:
            for _ in range(case["calls"]):
                with suppress(*[UnavailableError] if case.get("mayFail") else []):
                    await call(holdfast, case["call"])

        try:
            await asyncio.gather(*(call(holdfast, case["call"]) for _ in range(8)))
            nodes.since = clock.now
            await asyncio.gather(*(caller() for _ in range(case["callers"])))
        finally:
            holdfast.close()
            for server in servers:
                server.close()
            for task in nodes.tasks:
                task.cancel()
        self.assertLessEqual(nodes.requests, case["requests"])
        self.assertLessEqual(nodes.at_home, case.get("atHome", math.inf))
        self.assertEqual(nodes.encodings, {"identity"})


class QueueTests(unittest.IsolatedAsyncioTestCase):
    """Sixty calls wait for one thread. The clock advances only in attempts and pauses."""

    def setUp(self) -> None:
        self.now = 1000.0
        self.holdfast = Holdfast("a.invalid", "hfk_x")
        self.all_queued = threading.Event()
        thread = ThreadPoolExecutor(1)
        self.addCleanup(thread.shutdown)
        thread.submit(self.all_queued.wait)
        fake_time = mock.Mock(monotonic=lambda: self.now, sleep=self.sleep)
        patches: List[Any] = [mock.patch(f"holdfast_client.{module}.time", fake_time) for module in TIMED_MODULES]
        patches += [mock.patch.object(aio, "_threads", lambda: thread), NO_SESSIONS]
        for patch in patches:
            patch.start()
            self.addCleanup(patch.stop)

    def sleep(self, seconds: float) -> None:
        self.now += seconds

    async def failures(self, call: Callable[[], Awaitable[Any]], latency: Callable[[], float]) -> int:
        """Returns how many of the calls fail if the node needs ``latency()`` seconds for a response."""

        def exchange(request: Any, patience: Any) -> Answer:
            needed, allowed = latency(), patience.step()
            self.sleep(min(needed, allowed))
            if needed > allowed:
                raise socket.timeout
            return Answer(200, {"Holdfast-Index": "aaaaaaaaaaaaaaaa.7"}, b'{"deleted": 0}')

        with mock.patch.object(Node, "exchange", side_effect=exchange):
            calls = asyncio.gather(*(call() for _ in range(60)), return_exceptions=True)
            await asyncio.sleep(0)
            self.all_queued.set()
            errors = [result for result in await calls if isinstance(result, Exception)]
        self.assertLessEqual({type(error) for error in errors}, {UnavailableError})
        return len(errors)

    def read(self) -> Awaitable[Any]:
        return aio.read_session(self.holdfast, "hfs_x", {})

    def write(self) -> Awaitable[Any]:
        return aio.AsyncHoldfast(self.holdfast).items("shop").delete_owned("ada")

    async def test_reads_end_in_time_during_an_outage(self) -> None:
        self.assertEqual(await self.failures(self.read, lambda: math.inf), 60)
        self.assertLess(self.now, 1000 + 10 + 2.1)  # the timeout, and one attempt

    async def test_writes_end_in_time_during_an_outage(self) -> None:
        self.assertEqual(await self.failures(self.write, lambda: math.inf), 60)
        self.assertLess(self.now, 1000 + 10 + 6.1)

    async def test_a_long_queue_fails_nothing_while_the_node_responds(self) -> None:
        latencies = iter([math.inf, 2] * 60)  # each call needs its retry
        self.assertEqual(await self.failures(self.write, lambda: next(latencies)), 0)

    async def test_an_overdue_call_is_made_unless_every_node_has_failed(self) -> None:
        self.holdfast = Holdfast("a.invalid,b.invalid", "hfk_x")
        self.holdfast.transport.nodes[0].failed = math.inf  # it never gets a readiness check
        aio._threads().submit(self.sleep, 60)
        self.assertEqual(await self.failures(self.write, lambda: 0.1), 0)

    async def test_a_late_read_notices_a_slow_recovery(self) -> None:
        aio._threads().submit(self.sleep, 9.99)
        self.assertEqual(await self.failures(self.read, lambda: 1.9), 0)

    async def test_a_late_write_notices_a_slow_recovery(self) -> None:
        aio._threads().submit(self.sleep, 9.99)
        self.assertEqual(await self.failures(self.write, lambda: 5.9), 0)
