"""Tests when calls stop waiting in an outage, and when they resume."""

from __future__ import annotations

import asyncio
import heapq
import json
import math
import threading
import unittest
from contextvars import Context
from functools import partial
from itertools import count
from typing import Any, Callable
from unittest import mock

import fastapi
import flask
import httpx
from holdfast_client import AsyncHoldfast, Holdfast, UnavailableError
from holdfast_client.client import outage
from holdfast_client.client.node import Answer, Node, Patience
from holdfast_client.client.transport import Request
from holdfast_client.fastapi import CurrentSession, SessionMiddleware
from holdfast_client.flask import SessionManager, current_session
from holdfast_client.web import Site

from .nodes import cluster


class Clock:
    """Replaces the modules ``time`` and ``threading``. One thread runs at a time, and only the test's advances time."""

    def __init__(self) -> None:
        self.now = 1000.0
        self.sleepers: list[tuple[float, int, threading.Event]] = []
        self._order, self._paused, self._test = count(), threading.Semaphore(0), threading.current_thread()

    def monotonic(self) -> float:
        return self.now

    def Timer(self, *_: Any) -> Any:
        return mock.Mock()

    def Thread(self, target: Callable[..., None], args: Any, **_: Any) -> Any:
        def run() -> None:
            try:
                target(*args)
            finally:
                self._paused.release()

        def start() -> None:
            threading.Thread(target=run, daemon=True).start()
            self._paused.acquire()

        return mock.Mock(start=start)

    def sleep(self, seconds: float) -> None:
        end = self.now + seconds
        if threading.current_thread() is not self._test:
            woken = threading.Event()
            heapq.heappush(self.sleepers, (end, next(self._order), woken))
            self._paused.release()
            woken.wait()
            return
        while self.sleepers and self.sleepers[0][0] <= end:
            due, _, woken = heapq.heappop(self.sleepers)
            self.now = max(self.now, due)
            woken.set()
            self._paused.acquire()
        self.now = end


Behavior = Callable[[Node, Request], "str | float"]  # returns an error's code, "dead", or the seconds until a response


def always(result: str | float) -> Behavior:
    return lambda *_: result


OUTAGES = {"dead": always("dead"), "frozen": always(math.inf), "no majority": always("stale_node")}


class DetectionTests(unittest.TestCase):
    def setUp(self) -> None:
        self.clock = Clock()
        names = "transport.time", "transport.threading", "outage.time", "outage.threading", "node.time"
        patches: list[Any] = [mock.patch(f"holdfast_client.client.{name}", self.clock) for name in names]
        for patch in [*patches, mock.patch.object(Node, "exchange", lambda *args: self.exchange(*args))]:
            patch.start()
            self.addCleanup(patch.stop)
        self.addCleanup(self.clock.sleep, 100)  # ends all threads

    def begin(self, behavior: Behavior, addresses: str = "a.invalid,b.invalid,c.invalid") -> None:
        self.holdfast, self.behavior, self.began = Holdfast(addresses, "hfk_x"), behavior, self.clock.now

    def exchange(self, node: Node, request: Request, patience: Patience) -> Answer:
        result = self.behavior(node, request)
        if result == "dead":
            raise ConnectionRefusedError
        if isinstance(result, str):
            body = json.dumps({"code": result, "detail": "the node's reason"}).encode()
            return Answer(503, {"Content-Type": "application/problem+json"}, body)
        end = self.clock.now + result
        while self.clock.now < end:
            self.clock.sleep(min(max(patience.step(), 0.001), end - self.clock.now))
        return Answer(200, {"Holdfast-Index": "aaaaaaaaaaaaaaaa.7"}, b"{}")

    def call(self, method: str = "GET", *, is_job: bool = False) -> float | None:
        """Returns the seconds after which a call fails, or None if it succeeds."""
        context, began = Context(), self.clock.now
        if not is_job:
            context.run(outage.begin_request)
        send = self.holdfast.read if method == "GET" else partial(self.holdfast.write, method)
        try:
            context.run(send, "/api/items/shop/k/")
        except UnavailableError as error:
            self.error = error
            return self.clock.now - began
        return None

    def call_until(self, second: float, method: str = "GET") -> list[float | None]:
        results = []
        while self.clock.now < self.began + second:
            results.append(self.call(method))
            self.clock.sleep(0.1)
        return results

    def assert_waits(self, seconds: float | None) -> None:
        self.assertGreater(seconds or 0, 8.9)  # the timeout, less the longest pause

    def test_requests_wait_for_twice_the_timeout_and_resume_with_the_cluster(self) -> None:
        for name, behavior in OUTAGES.items():
            for addresses in "a.invalid", "a.invalid,b.invalid,c.invalid":
                with self.subTest(name, addresses=addresses):
                    self.begin(behavior, addresses)
                    self.assertNotIn(0, self.call_until(20))
                    self.assertLess(self.clock.now, self.began + 21.2)
                    self.assertEqual({*self.call_until(200), self.call("PUT")}, {0})
                    self.assert_waits(self.call(is_job=True))
                    self.behavior = always(0)
                    self.clock.sleep(7.1)  # a check of a frozen node is under way
                    self.assertIsNone(self.call())
                    self.behavior = behavior
                    self.assert_waits(self.call())  # the next outage starts from zero

    def test_no_attempt_outlasts_twice_the_timeout(self) -> None:
        self.begin(OUTAGES["frozen"], "a.invalid")
        self.call("PUT")
        self.clock.sleep(self.began + 19 - self.clock.now)
        self.assertLess(self.call("PUT") or math.inf, 2)

    def test_the_error_has_the_cause(self) -> None:
        self.begin(OUTAGES["no majority"])
        self.call_until(30)
        self.assertRegex(str(self.error), r"^stale_node: no node has worked for \d\d s.*the node's reason")

    def test_a_cluster_that_partly_works_has_no_outage(self) -> None:
        cases: dict[str, Behavior] = {
            "saves hang": lambda _, request: 0 if request.method == "GET" else math.inf,
            "saves are rejected": lambda _, request: 0 if request.method == "GET" else "no_leader",
            "one node reads": lambda node, request: 0 if request.method == "GET" and "b." in node.address else "dead",
            "reads are slow": lambda _, request: 5 if request.method == "GET" else math.inf,
            "all is overloaded": always("overloaded"),
        }
        for name, behavior in cases.items():
            with self.subTest(name):
                self.begin(behavior)
                for seconds in self.call_until(100, "PUT"):
                    self.assert_waits(seconds)

    def test_one_sick_node_fails_nothing(self) -> None:
        for sickness in "dead", "overloaded", 3, math.inf:
            with self.subTest(sickness):
                self.begin(lambda node, _: sickness if node is self.holdfast.transport.nodes[0] else 0)  # noqa: B023
                self.assertEqual(set(self.call_until(60)), {None})

    def test_a_failover_long_after_an_outage_fails_nothing(self) -> None:
        for pause in 5, 3600:
            self.begin(OUTAGES["dead"])
            self.call_until(30)
            self.behavior = always(0)
            self.clock.sleep(pause)
            self.behavior = lambda *_, end=self.clock.now + 3: "no_leader" if self.clock.now < end else 0
            self.assertIsNone(self.call())

    def test_a_process_with_little_traffic_stops_waiting_too(self) -> None:
        self.begin(OUTAGES["dead"])
        self.call()
        for _ in range(5):
            self.clock.sleep(50)
            self.assertEqual(self.call(), 0)

    def test_an_idle_process_stops_checking(self) -> None:
        self.begin(OUTAGES["dead"])
        self.call_until(30)
        self.clock.sleep(62)
        self.assertEqual(self.clock.sleepers, [])
        self.assert_waits(self.call())

    def test_a_job_starts_no_checks(self) -> None:
        self.begin(OUTAGES["dead"])
        self.call(is_job=True)
        self.assertEqual(self.clock.sleepers, [])

    def test_a_suspended_process_tries_again(self) -> None:
        self.begin(OUTAGES["dead"])
        self.call_until(30)
        self.behavior = always(0)
        self.clock.now += 30
        self.assertIsNone(self.call())

    def test_a_forked_child_tries_again(self) -> None:
        self.begin(OUTAGES["dead"])
        self.call_until(30)
        self.behavior = always(0)
        with mock.patch("os.getpid", return_value=-1):
            self.assertIsNone(self.call())

    def test_a_jobs_success_ends_the_outage(self) -> None:
        self.begin(OUTAGES["dead"])
        self.call_until(30)
        self.behavior = always(0)
        self.assertEqual([self.call(is_job=True), self.call()], [None, None])

    def test_responses_that_need_no_majority_hide_no_outage(self) -> None:
        for status, path in (200, "/api/batch/"), (401, "/api/sessions/current/"):  # the token is malformed
            with self.subTest(path):
                self.begin(OUTAGES["no majority"])
                for _ in range(3):
                    self.call()
                    with mock.patch.object(Node, "exchange", return_value=Answer(status, {}, b"")):
                        self.holdfast.transport.call(Request("POST", path, {}))
                self.assertEqual(self.call(), 0)

    def test_a_proxy_may_block_readyz(self) -> None:
        for blocked in "dead", "forbidden", math.inf, 0:  # or respond itself
            with self.subTest(blocked):
                self.begin(lambda _, request: blocked if request.path == "/readyz" else "dead")  # noqa: B023
                self.call_until(21)
                self.assertEqual(set(self.call_until(40)), {0})
                self.behavior = lambda _, request: blocked if request.path == "/readyz" else 0  # noqa: B023
                self.clock.sleep(1)
                self.assertIsNone(self.call("PUT"))


class AdapterTests(unittest.TestCase):
    """The client believes in a long outage of nodes that work. So exactly the calls that would wait succeed."""

    def setUp(self) -> None:
        self.holdfast = Holdfast(cluster().addresses, cluster().key)
        self.addCleanup(self.holdfast.close)
        self.site, self.items = Site(self.holdfast, insecure_cookies=True), self.holdfast.items("shop")
        transport = self.holdfast.transport
        transport._outage = mock.Mock(time_left=lambda: 0, error=partial(UnavailableError, "no_leader"))
        transport._end_outage = lambda: None  # type: ignore[method-assign]

    def login(self) -> dict[str, str]:
        self.token = self.holdfast.sessions.create("outage").token
        return {"Cookie": f"{self.site.cookie.name}={self.token}", "Origin": "http://localhost"}

    def test_the_nodes_accept_the_check(self) -> None:
        for key in cluster().key, cluster().tenant_key("outage", "outage"):
            with mock.patch("holdfast_client.client.transport.PASSING", range(300, 600)):
                node = self.holdfast.transport.nodes[0]
                self.assertIsNone(self.holdfast.transport._check(f"Bearer {key}", node))

    def test_flask(self) -> None:
        app = flask.Flask(__name__)
        SessionManager(app, self.site)
        logouts: dict[str, Callable[[], Any]] = {
            "here": lambda: current_session.log_out(),
            "everywhere": lambda: current_session.log_out_everywhere(),
            "device": lambda: current_session.log_out_device(self.session_id),
            "id": lambda: self.holdfast.sessions.end_by_id(self.session_id),
            "user": lambda: self.holdfast.sessions.end_all("outage"),
        }
        app.add_url_rule("/me", "me", lambda: str(current_session.user_id))
        app.add_url_rule("/items", "items", lambda: str(self.items.delete_owned("outage")))
        app.add_url_rule("/out/<how>", "out", lambda how: str(logouts[how]()), methods=["POST"])
        client = app.test_client(use_cookies=False)
        with self.assertLogs("holdfast_client"):
            self.assertEqual(client.get("/me", headers=self.login()).status_code, 503)
        self.assertEqual(client.get("/items").status_code, 200)
        for how in logouts:
            with self.subTest(how):
                headers = self.login()  # after a request, the thread's calls are a job's
                self.session_id = self.holdfast.sessions.list("outage")[0].id
                self.assertEqual(client.post(f"/out/{how}", headers=headers).status_code, 200)
                self.assertIsNone(self.holdfast.sessions.get(self.token))

    def test_fastapi(self) -> None:
        app, items, jobs = fastapi.FastAPI(), AsyncHoldfast(self.holdfast).items("shop"), []
        app.add_middleware(SessionMiddleware, site=self.site)

        async def session(_: CurrentSession) -> None: ...

        async def coroutine() -> None:
            await items.get("k")

        def function() -> None:
            self.items.get("k")

        async def background(tasks: fastapi.BackgroundTasks) -> None:
            tasks.add_task(lambda: jobs.append(self.items.put("k", b"", 60)))

        async def logout() -> None:
            await AsyncHoldfast(self.holdfast).sessions.end(self.token)

        async def get(path: str) -> int:
            async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://localhost") as client:
                response = await client.get(path, headers=self.login())
            await items.get("k")  # after a request, the task's calls are a job's
            return response.status_code

        expected: dict[Any, int] = {session: 503, coroutine: 503, function: 503, background: 200, logout: 200}
        for endpoint, status in expected.items():
            app.get(f"/{endpoint.__name__}")(endpoint)
            with self.subTest(endpoint.__name__), mock.patch("holdfast_client.responses.logger"):
                self.assertEqual(asyncio.run(get(f"/{endpoint.__name__}")), status)
        self.assertEqual(jobs, [True])
