"""Tests that caches and error reports are as safe with these sessions as with Flask's own."""

from __future__ import annotations

import asyncio
import subprocess
import sys
import unittest
from functools import lru_cache
from typing import Any

import flask
from holdfast_client import Site
from holdfast_client.asgi import Visit, session_of
from holdfast_client.flask import SessionManager, current_session
from werkzeug.test import EnvironBuilder

from . import nodes
from .test_client import connect


@unittest.skipIf(sys.version_info < (3, 9), "conda-forge has no working Flask-Caching for Python 3.8")
class CacheTests(unittest.TestCase):
    def setUp(self) -> None:
        from flask_caching import Cache

        self.site = Site(connect(), insecure_cookies=True)
        self.tokens = {f"user{n}": connect().sessions.create(f"user{n}").token for n in range(20)}
        self.app = flask.Flask("shop")
        SessionManager(self.app, self.site)
        self.memoize: Any = Cache(self.app, config={"CACHE_TYPE": "SimpleCache"}).memoize(60)

    def request(self, token: str) -> Any:
        return self.app.test_request_context(headers={"Cookie": f"holdfast={token}"})

    def test_no_user_gets_anothers_result(self) -> None:
        for memoize in (self.memoize, lru_cache(maxsize=None)):
            name = memoize(lambda session: session.user_id)
            for user, token in [*self.tokens.items(), (None, "")] * 5:
                with self.request(token):
                    self.assertEqual(name(current_session), user)

    def test_a_result_lasts_until_the_session_changes(self) -> None:
        calls: list[str] = []

        @self.memoize  # type: ignore[untyped-decorator]
        def compute(session: Any) -> str:
            calls.append(session.user_id)
            return "result"

        for changes, expected in ((False, 1), (False, 1), (True, 2), (False, 2)):
            with self.request(self.tokens["user0"]):
                current_session.require_login()
                if changes:
                    current_session.update({"n": 1})
                compute(current_session)
            self.assertEqual(len(calls), expected)

    def test_asynchronous_sessions_make_different_keys(self) -> None:
        async def key(token: str) -> str:
            headers = [(b"cookie", f"holdfast={token}".encode())]
            scope: dict[str, Any] = {"method": "GET", "path": "/", "headers": headers}
            scope["holdfast"] = visit = Visit(self.site, scope)
            return repr(await session_of(visit))

        self.assertEqual(len({asyncio.run(key(token)) for token in self.tokens.values()}), len(self.tokens))


class SocketTests(unittest.TestCase):
    def test_a_socket_cannot_replace_the_browsers_token(self) -> None:
        app = flask.Flask("shop")
        SessionManager(app, Site(connect(), insecure_cookies=True))
        token = connect().sessions.create("ada").token
        with app.test_request_context(headers={"Cookie": f"holdfast={token}"}):
            vars(flask.request)["sid"] = "socket"  # as Flask-SocketIO does for each event
            for change in (current_session.refresh, current_session.step_up, lambda: current_session.log_in("ada")):
                self.assertRaisesRegex(RuntimeError, "socket", change)
            self.assertEqual(current_session.update({"n": 1}).data, {"n": 1})
            current_session.log_out()
            self.assertEqual(current_session.update({"n": 2}).data, {"n": 2})  # a guest has no login to lose

    def test_only_the_sites_own_sockets_get_the_session(self) -> None:
        app = flask.Flask("shop")
        SessionManager(app, Site(connect(), insecure_cookies=True, trusted_origins=["https://admin.example"]))
        cookie = f"holdfast={connect().sessions.create('ada').token}"

        def user(**headers: str) -> Any:
            with app.test_request_context(headers={"Cookie": cookie, **headers}):
                vars(flask.request)["sid"] = "socket"  # its handshake is a plain GET if it polls
                return current_session.user_id

        self.assertEqual([user(), user(Origin="http://localhost"), user(Origin="https://admin.example")], ["ada"] * 3)
        with self.assertLogs("holdfast_client", "WARNING") as log:
            self.assertEqual([user(Origin="https://blog.example"), user(Origin="null")], [None, None])
        self.assertEqual(["trusted_origins" in line for line in log.output], [True])
        self.assertIn('(Origin "https://blog.example", Host "localhost")', log.output[0])
        self.assertIsNone(user(Cookie=cookie + "; holdfast-acting=ended"))

    def test_each_event_sees_a_logout(self) -> None:
        app, sessions = flask.Flask("shop"), connect().sessions
        SessionManager(app, Site(connect(), insecure_cookies=True))
        token = sessions.create("ada", auth={"acr": "aal1"}).token
        handshake = EnvironBuilder(headers=[("Cookie", f"holdfast={token}")]).get_environ()

        def event(message: str = "inbox") -> Any:
            with app.request_context(handshake):
                vars(flask.request).update(sid="socket", event={"message": message})
                found = current_session.current
                self.assertIs(current_session.current, found)  # one read per event
                return found and (found.user_id, found.data, found.auth["acr"])

        self.assertEqual(event(), ("ada", {}, "aal1"))
        token = sessions.step_up(token, {"acr": "aal2"}).token
        sessions.update(token, {"n": 1})
        self.assertEqual(event(), ("ada", {"n": 1}, "aal1"))
        sessions.end(token)
        self.assertEqual(event("disconnect"), ("ada", {"n": 1}, "aal1"))
        self.assertEqual([event(), event()], [None, None])


APP = """
import sys, fastapi, flask
from holdfast_client import Holdfast, Site, fastapi as for_fastapi, flask as for_flask
from tests.browser import serve_asgi, serve_wsgi

framework, address, key, token = sys.argv[1:]
site = Site(Holdfast(address, key), insecure_cookies=True)

def fail():
    held = [key, token]
    raise ZeroDivisionError

def send_request():
    connection = http.client.HTTPConnection(served.split("//")[-1])
    connection.request("GET", "/", headers={"Cookie": f"holdfast={token}; theme=very-" + "dark"})
    connection.getresponse().read()

assert "sentry_sdk" not in sys.modules
import http.client, threading, sentry_sdk  # only now, as an application may do

class Printing(sentry_sdk.Transport):
    def capture_envelope(self, envelope):
        if envelope.get_event():
            print(envelope.serialize().decode(), flush=True)
            printed.set()

printed = threading.Event()
sentry_sdk.init("http://key@127.0.0.1:9/1", transport=Printing, send_default_pii=True)
if framework == "flask":
    app = flask.Flask("shop")
    for_flask.SessionManager(app, site)
else:
    app = fastapi.FastAPI()
    app.add_middleware(for_fastapi.SessionMiddleware, site=site)
app.get("/")(fail)
served = serve_wsgi(app) if framework == "flask" else serve_asgi(app)
send_request()
assert printed.wait(60)
"""


class ReportTests(unittest.TestCase):
    def test_sentry_gets_no_token_or_key(self) -> None:
        cluster, token = nodes.cluster(), connect().sessions.create("reported").token
        for framework in ("flask", "fastapi"):
            with self.subTest(framework):
                command = [sys.executable, "-c", APP, framework, cluster.addresses[0], cluster.key, token]
                done = subprocess.run(command, capture_output=True, text=True, check=False)
                self.assertEqual(done.returncode, 0, done.stderr)
                shown = [each for each in (token[-20:], cluster.key[-20:], "very-dark", "held") if each in done.stdout]
                self.assertEqual(shown, ["very-dark", "held"])

    def test_sentry_may_change(self) -> None:
        program = """
import sys, types
sys.modules["sentry_sdk"] = sys.modules["sentry_sdk.scope"] = types.ModuleType("changed")
from holdfast_client import Holdfast, client
Holdfast(key="hfk_x")
assert client.reports._prepare_client("event", None) == "event"
"""
        subprocess.run([sys.executable, "-c", program], check=True)
