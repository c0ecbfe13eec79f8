"""Tests the client without a web framework, and the ASGI middleware with applications that need none."""

import asyncio
import atexit
import io
import os
import socket
import sys
import threading
import unittest
from copy import deepcopy
from dataclasses import asdict
from datetime import timedelta
from functools import lru_cache
from typing import Any, Callable, Dict, List
from unittest import mock
from urllib.parse import urlsplit

from holdfast_client import (
    AsyncHoldfast,
    Holdfast,
    HoldfastError,
    NotFoundError,
    SessionInvalidError,
    Site,
    UnavailableError,
    VersionConflictError,
    aio,
    return_path,
)
from holdfast_client.asgi import SessionMiddleware, Visit, session_of
from holdfast_client.client import transport
from holdfast_client.client.errors import refusal
from holdfast_client.client.holdfast import KeyMissingError
from holdfast_client.client.logindex import later
from holdfast_client.client.node import Answer
from holdfast_client.responses import WebRequest
from holdfast_client.web import Data, Session

from . import nodes


@lru_cache(maxsize=None)
def connect() -> Holdfast:
    holdfast = Holdfast(nodes.cluster().addresses, nodes.cluster().key)
    atexit.register(holdfast.close)
    return holdfast


class SessionsTests(unittest.IsolatedAsyncioTestCase):
    def test_a_sessions_life(self) -> None:
        sessions = connect().sessions
        session = sessions.create("ada", {"plan": "free"}, auth={"acr": "aal1"}, idle_timeout="30m")
        self.assertNotIn(session.token, str(asdict(session)))  # which FastAPI sends to the page's scripts
        self.assertEqual((session.user_id, session.data, session.auth["acr"]), ("ada", {"plan": "free"}, "aal1"))
        self.assertEqual(sessions.update(session.token, {"plan": None}, if_version=session.version).data, {})
        with self.assertRaises(VersionConflictError):
            sessions.update(session.token, {"plan": "pro"}, if_version=session.version)
        self.assertEqual(sessions.update_all("ada", {"plan": "pro"}), 1)
        other = sessions.create("ada")
        self.assertEqual([each.is_current for each in sessions.list("ada", current=session.token)], [False, True])
        sessions.end_by_id(other.id, current=session.token)
        self.assertIsNone(sessions.get(other.token))
        with self.assertRaises(NotFoundError):  # of another user
            sessions.end_by_id(sessions.create("eve").id, current=session.token)
        sessions.create("ada")
        self.assertEqual(sessions.end_all("ada", keep=session.token), 1)
        self.assertEqual(sessions.step_up(session.token).data, {"plan": "pro"})
        sessions.end(session.token)
        with self.assertRaises(SessionInvalidError):
            sessions.refresh(session.token)

    def test_a_missing_value_never_widens_a_call(self) -> None:
        holdfast = Holdfast(nodes.cluster().addresses, nodes.cluster().tenant_key("guests", "carts"))
        self.addCleanup(holdfast.close)
        sessions, carts = holdfast.sessions, holdfast.items("carts")
        ada = sessions.create("ada")
        carts.put("cart", b"", 60, owner="ada")
        missing: Any = None
        calls: List[Callable[[], object]] = [
            lambda: sessions.end_by_id(ada.id, current=missing),
            lambda: sessions.end_all("ada", current=missing),
            lambda: sessions.end_all("ada", keep=missing),
            lambda: sessions.end_all(missing),
            lambda: sessions.update_all(missing, {"n": 1}),
            lambda: sessions.list("ada", current=missing),
            lambda: sessions.end_by_id(ada.id, current=""),
            lambda: sessions.end_all("ada", current=""),
            lambda: sessions.list("ada", current=""),
            lambda: list(carts.keys("")),
            lambda: sessions.list(missing),
            lambda: sessions.list(""),
            lambda: list(carts.keys(missing)),
            lambda: carts.delete_owned(missing),
            lambda: holdfast.events(user_id=missing),
        ]
        for number, call in enumerate(calls):
            with self.subTest(number), self.assertRaises(HoldfastError):
                call()
        self.assertEqual(list(carts.keys()), ["cart"])
        self.assertEqual(sessions.end_all("ada", keep=ada.token, current=missing), 0)
        self.assertEqual([each.data for each in sessions.list("ada")], [{}])
        sessions.end_by_id(ada.id)
        sessions.create("ada")
        self.assertEqual(sessions.end_all("ada", keep=""), 1)

    def test_a_user_agent_is_printable_ascii_as_in_javascript(self) -> None:
        for given, stored in (
            ("Bücher/1 (X11; ~)".encode().decode("latin-1"), "B??cher/1 (X11; ~)"),  # as WSGI and ASGI present UTF-8
            (" Reader/1\r\n\ud800 ", "Reader/1???"),
        ):
            with self.subTest(stored):
                request = WebRequest("GET", "/", "", "192.0.2.1", {"user-agent": given})
                device = Session(Site(connect()), request).log_in("reader").device
                self.assertEqual((device["ip"], device["user_agent"]), ("192.0.2.1", stored))

    def test_a_patch_must_be_an_object(self) -> None:
        class Model:  # like Pydantic's: dict() accepts it, but it is no mapping
            def __iter__(self) -> Any:
                yield "plan", "pro"

        sessions, request = connect().sessions, WebRequest("GET", "/", "", "192.0.2.1", {})
        calls: List[Callable[[Any], Any]] = [
            lambda patch: sessions.update(sessions.create("patcher").token, patch),
            lambda patch: sessions.update_all("patcher", patch),
            lambda patch: Session(Site(connect()), request).update(patch),
        ]
        for call in calls:
            for patch in (None, "", "plan", 1, [], ["ab"], object()):
                with self.subTest(patch), self.assertRaisesRegex(HoldfastError, "invalid_request: .* JSON object"):
                    call(patch)
        self.assertEqual(calls[0](Model()).data, {"plan": "pro"})

    def test_unconfirmed_nodes_cause_a_warning(self) -> None:
        answer = Answer(200, {}, b'{"revoked": 2, "missing": ["n3"]}')
        with mock.patch.object(connect(), "write", return_value=answer), self.assertLogs("holdfast_client") as logs:
            self.assertEqual(connect().sessions.end_all("ada"), 2)
        self.assertIn("n3", logs.output[0])

    async def test_erase_deletes_sessions_history_and_items(self) -> None:
        holdfast, drafts = connect(), connect().items("drafts")
        erased, other = holdfast.sessions.create("leaver"), holdfast.sessions.create("stayer")
        drafts.put("letter", b"text", 60, owner="leaver")
        await AsyncHoldfast(holdfast).sessions.erase("leaver")
        self.assertIsNone(holdfast.sessions.get(erased.token))
        self.assertIsNone(drafts.get("letter"))
        self.assertIn(b'"events":[]', holdfast.read("/api/history/", query={"user_id": "leaver"}).body)
        self.assertIsNotNone(holdfast.sessions.get(other.token))

    def test_erase_repeats_until_done(self) -> None:
        answers = [Answer(200, {}, b'{"done": false}'), Answer(200, {}, b'{"done": true}')]
        with mock.patch.object(connect(), "write", side_effect=answers) as write:
            connect().sessions.erase("ada")
        self.assertEqual(write.call_count, 2)

    def test_erase_gives_up_if_it_never_finishes(self) -> None:
        with mock.patch.object(connect(), "write", return_value=Answer(200, {}, b'{"done": false}')):
            self.assertRaisesRegex(HoldfastError, "unfinished", connect().sessions.erase, "ada")

    def test_erase_says_to_upgrade_old_nodes(self) -> None:
        missing = Answer(404, {"Content-Type": "application/problem+json"}, b'{"code": "not_found", "detail": ""}')
        with mock.patch.object(connect().transport, "call", return_value=missing):
            with self.assertRaisesRegex(HoldfastError, "upgrade them"):
                connect().sessions.erase("ada")

    def test_provider_tokens_end_with_their_session(self) -> None:
        sessions = connect().sessions
        session = sessions.create("grace", app="wiki", email="grace@example.com", groups="staff", name="hopper")
        self.assertEqual((session.app, session.email, session.groups), ("wiki", "grace@example.com", ("staff",)))
        self.assertEqual(session.name, "hopper")
        with self.assertRaisesRegex(HoldfastError, "no_provider_tokens"):
            sessions.access_token(session.token)
        response = {"access_token": "access", "expires_in": "3600", "refresh_expires_in": 1800, "scope": "openid"}
        sessions.set_provider_tokens(session.token, response)
        self.assertEqual(sessions.access_token(session.token), "access")
        sessions.end(session.token)
        with self.assertRaises(SessionInvalidError):
            sessions.access_token(session.token)

    def test_data_that_is_not_json_is_the_error_of_whoever_sent_it(self) -> None:
        token = connect().sessions.create(None).token
        request = WebRequest("POST", "/", "", "", {"cookie": f"holdfast={token}"})
        session = Session(Site(connect(), insecure_cookies=True), request)
        self.assertIsNotNone(session.current)
        for value in (float("nan"), [float("-inf")]):
            self.assertRaisesRegex(ValueError, "NaN", session.update, {"average": value})
            self.assertRaisesRegex(ValueError, "NaN", session.log_in, "ada", {"average": value})
            self.assertRaisesRegex(HoldfastError, "invalid_request", session.update, {"average": value}, from_browser=True)
        self.assertRaisesRegex(TypeError, "set", session.log_in, "ada", {"tags": {1}})
        self.assertEqual(session.log_in("nan", idle_timeout=timedelta(hours=1)).user_id, "nan")

    def test_the_error_for_very_long_data_names_the_limit(self) -> None:
        token = connect().sessions.create("carol").token
        with self.assertRaisesRegex(HoldfastError, "payload_too_large"):  # the node stops reading
            connect().sessions.update(token, {"photo": "x" * 20_000_000})

    def test_the_error_names_a_proxy_that_refuses_a_slash_in_a_key(self) -> None:
        error = refusal(Answer(404, {}, b"Not Found"))
        self.assertRegex(str(error), "check the address.*AllowEncodedSlashes NoDecode")

    def test_a_retried_import_does_not_undo_a_delete(self) -> None:
        items, call = connect().items("imported"), connect().transport.call

        def retried(request: transport.Request) -> Answer:
            if request.method == "POST":
                call(request)
                items.delete("ada")
            return call(request)

        with mock.patch.object(connect().transport, "call", retried):
            self.assertEqual(items.create_many([("ada", b"", 60, "")]), [True])
        self.assertIsNone(items.get("ada"))

    async def test_the_same_with_asyncio(self) -> None:
        holdfast = AsyncHoldfast(connect())
        session = await holdfast.sessions.create("bob")
        self.assertEqual(await holdfast.sessions.end_all("bob"), 1)
        self.assertIsNone(await holdfast.sessions.get(session.token))
        items = holdfast.items("invitations")
        self.assertTrue(await items.put("bob", b"welcome", 60))
        item = await items.get("bob")
        self.assertEqual(item and item.value, b"welcome")


class TroubleTests(unittest.IsolatedAsyncioTestCase):
    def setUp(self) -> None:
        listener = socket.create_server(("127.0.0.1", 0))  # accepts connections, and never answers
        self.addCleanup(listener.close)
        self.address = "127.0.0.1:{1}".format(*listener.getsockname())

    def test_a_silent_node_is_named_in_the_log_once(self) -> None:
        holdfast = Holdfast(self.address, "hfk_x", timeout=0.3)
        # The alarm goes off even if a pause of this process lets the call time out first.
        ring = mock.patch.object(threading.Timer, "cancel", threading.Timer.join)
        with ring, mock.patch.object(transport, "SILENCE", 0.05), self.assertLogs("holdfast_client", "WARNING") as log:
            for _ in range(2):
                with self.assertRaises(UnavailableError):
                    holdfast.sessions.create("ada")
        self.assertEqual(len(log.output), 1)
        self.assertIn(self.address, log.output[0])

    def test_a_call_that_is_meant_to_wait_logs_nothing(self) -> None:
        holdfast = Holdfast(self.address, "hfk_x", timeout=0.3)
        ring = mock.patch.object(threading.Timer, "cancel", threading.Timer.join)
        with ring, mock.patch.object(transport, "SILENCE", 0.05), mock.patch.object(transport, "logger") as log:
            with self.assertRaises(UnavailableError):
                holdfast.sessions.end_all("ada")
        log.warning.assert_not_called()

    def test_concurrent_writes_keep_the_later_index(self) -> None:
        holdfast, old, new = Holdfast("a.invalid", "hfk_x"), "a" * 16 + ".5", "a" * 16 + ".6"
        other = threading.Thread(target=holdfast.sessions.end, args=["hfs_x"])

        def interrupted(known: str, index: str) -> str:
            if index == old:
                other.start()
                other.join(0.1)  # it may have to wait for this thread
            return later(known, index)

        answers = [Answer(204, {"Holdfast-Index": index}, b"") for index in (old, new)]
        with mock.patch.object(holdfast.transport, "call", side_effect=answers):
            with mock.patch("holdfast_client.client.holdfast.later", interrupted):
                holdfast.sessions.end("hfs_y")
                other.join()
        self.assertEqual(holdfast.index, new)

    def test_a_call_leaves_a_node_whose_name_lookup_hangs(self) -> None:
        holdfast = Holdfast(nodes.cluster().addresses, nodes.cluster().key, timeout=5)
        holdfast.transport.nodes[0].address = "http://dead.invalid"
        resolve, over = socket.getaddrinfo, threading.Event()
        self.addCleanup(holdfast.close)
        self.addCleanup(over.set)

        def lookup(host: str, *rest: Any) -> Any:
            if host != "dead.invalid":
                return resolve(host, *rest)
            over.wait(5)
            raise socket.gaierror

        with mock.patch("socket.getaddrinfo", lookup), mock.patch.object(transport, "SILENCE", 60):
            self.assertEqual(holdfast.sessions.create("lin").user_id, "lin")

    @unittest.skipUnless(sys.platform == "linux", "needs a port that ignores connections")
    def test_a_read_skips_the_dead_first_address_of_a_name(self) -> None:
        dead = socket.create_server(("127.0.0.1", 0), backlog=0)
        self.addCleanup(dead.close)
        self.addCleanup(socket.create_connection(dead.getsockname()).close)  # fills the backlog
        live = urlsplit(connect().transport.nodes[0].address)
        addresses = [dead.getsockname(), (live.hostname, live.port)]
        found = [(socket.AF_INET, socket.SOCK_STREAM, 0, "", address) for address in addresses]
        holdfast = Holdfast("localhost", nodes.cluster().key, attempt_timeout=1.5)
        self.addCleanup(holdfast.close)
        with mock.patch("socket.getaddrinfo", return_value=found):
            self.assertIsNone(holdfast.items("carts").get("nobody"))

    def test_a_call_is_retried_after_a_break_at_any_byte(self) -> None:
        response = b'HTTP/1.1 200 OK\r\nHoldfast-Index: 1\r\nContent-Length: 13\r\n\r\n{"revoked":1}'
        for cut in range(len(response)):
            sockets = [mock.Mock(recv_into=io.BytesIO(sent).readinto) for sent in (response[:cut], response)]
            with mock.patch("socket.create_connection", side_effect=sockets):
                self.assertEqual(Holdfast("a.invalid,b.invalid", "hfk_x").sessions.end_all("ada"), 1)

    def test_a_stream_resumes_after_a_break_at_any_byte(self) -> None:
        message = 'id: 18-0\ndata: {"user_id":"é"}\n\n'.encode()

        def connection(body: bytes) -> mock.Mock:
            response = b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + body  # as from a proxy without keep-alive
            return mock.Mock(makefile=lambda _: io.BytesIO(response))

        for cut in range(len(message)):
            with mock.patch("socket.create_connection", side_effect=[connection(message[:cut]), connection(message)]):
                events = Holdfast("a.invalid,b.invalid", "hfk_x").events()
                self.assertEqual(next(events), ("18-0", {"user_id": "é"}))

    def test_without_a_key_an_application_starts_with_a_warning(self) -> None:
        with self.assertLogs("holdfast_client", "WARNING") as log:
            site = Site()
        self.assertIn("HOLDFAST_KEY", log.output[0])
        with self.assertRaisesRegex(KeyMissingError, "HOLDFAST_KEY"):
            _ = site.holdfast
        with mock.patch.dict(os.environ, {"HOLDFAST_KEY": "hfk_x"}):
            self.assertEqual(site.holdfast.authorization, "Bearer hfk_x")

    async def test_cancelled_calls_leave_no_further_threads(self) -> None:
        sessions = AsyncHoldfast(Holdfast(self.address, "hfk_x", timeout=0.5)).sessions
        with mock.patch.object(transport, "SILENCE", 60):
            calls = [asyncio.ensure_future(sessions.get("hfs_x")) for _ in range(3 * aio.MOST_CALLS)]
            await asyncio.sleep(0)  # the event loop continues while all threads wait
            for call in calls:
                call.cancel()
            await asyncio.gather(*calls, return_exceptions=True)
            self.assertLessEqual(sum(t.name.startswith("holdfast_") for t in threading.enumerate()), aio.MOST_CALLS)
            self.assertEqual(await aio.in_thread(lambda: 1), 1)


class ASGITests(unittest.IsolatedAsyncioTestCase):
    async def call(self, scope: Dict[str, Any], **settings: Any) -> List[Any]:
        """Sends a scope to an application that responds with the user's id. Returns the messages that it sends."""
        sent: List[Any] = []

        async def app(scope: Any, receive: Any, send: Any) -> None:
            if scope["type"] == "lifespan":
                await send({"type": "lifespan.startup.complete"})
                return
            session = await session_of(mock.Mock(scope=scope))
            if scope["path"] == "/account":
                session.require_login("15m")
            kind = "websocket.accept" if scope["type"] == "websocket" else "http.response.start"
            await send({"type": kind, "user": session.user_id})
            if scope["path"] == "/chat":
                session.require_login()

        async def send(message: Any) -> None:
            sent.append(message)

        site = Site(connect(), insecure_cookies=True, **settings)
        await SessionMiddleware(app, site)({"path": "/", "headers": [], **scope}, mock.AsyncMock(), send)
        return sent

    async def test_several_headers_may_contain_cookies(self) -> None:
        token = connect().sessions.create("eve").token.encode()
        headers = [(b"cookie", b"a=b"), (b"cookie", b"holdfast=" + token), (b"cookie", b"c=d")]
        for kind in ({"type": "http", "method": "GET"}, {"type": "websocket"}):
            with self.subTest(kind):
                (message,) = await self.call({**kind, "headers": headers})
                self.assertEqual(message["user"], "eve")

    async def test_an_open_websocket_can_require_a_login(self) -> None:
        _, message = await self.call({"type": "websocket", "path": "/chat"})
        self.assertEqual(message, {"type": "websocket.close", "code": 1008})

    async def test_a_page_can_require_a_login(self) -> None:
        message, _ = await self.call({"type": "http", "method": "GET", "path": "/account"})
        self.assertEqual(message["status"], 401)

    def test_the_path_includes_that_of_the_application(self) -> None:
        for path, root in (("/shop/account", "/shop"), ("/account", "/shop"), ("/account", "/shop/"), ("/hop", "/h")):
            with self.subTest(path, root=root):
                visit = Visit(Site(connect()), {"path": path, "root_path": root, "headers": []})
                self.assertEqual(visit.request.path, "/h/hop" if root == "/h" else "/shop/account")

    async def test_other_events_pass_through(self) -> None:
        self.assertEqual(await self.call({"type": "lifespan"}), [{"type": "lifespan.startup.complete"}])

    async def test_pages_of_other_sites_cannot_open_a_websocket(self) -> None:
        headers = [(b"origin", b"https://evil.example"), (b"host", b"shop.example")]
        with self.assertLogs("holdfast_client", "WARNING"):
            (message,) = await self.call({"type": "websocket", "headers": headers})
        self.assertEqual(message["type"], "websocket.close")


class ReturnPathTests(unittest.TestCase):
    def test_it_stays_on_the_site(self) -> None:
        for wanted in ("/", "/account?a=b#c", "/a//b"):
            self.assertEqual(return_path(wanted), wanted)
        elsewhere = [None, "", "account", "//evil.example", "/\\evil.example", "https://evil.example", "/\t/x.example"]
        for other in elsewhere:
            with self.subTest(other):
                self.assertEqual(return_path(other), "/")


class DataTests(unittest.TestCase):
    def test_a_change_that_would_not_be_saved_is_refused(self) -> None:
        data = Data({"theme": "light"})
        with self.assertRaisesRegex(TypeError, r"session\.update"):
            data["theme"] = "dark"
        copy = deepcopy(data)
        copy["theme"] = "dark"
        self.assertEqual((data, copy), ({"theme": "light"}, {"theme": "dark"}))
