"""Tests which of an application's error handlers gets a rejection, and what the package builds at import."""

import subprocess
import sys
import unittest
from typing import Any, Callable, Dict, Type, Union
from unittest import mock

import fastapi
import flask
import werkzeug.exceptions
from fastapi.responses import PlainTextResponse

from holdfast_client import Holdfast, HoldfastError, Site, UnavailableError
from holdfast_client.responses import LoginRequired

from . import nodes, shop_fastapi, shop_flask
from .browser import Browser, serve_asgi, serve_wsgi

Key = Union[int, Type[Exception]]


class FastAPITests(unittest.TestCase):
    http_error: Type[Exception] = fastapi.HTTPException

    def serve(self, site: Site, handlers: Dict[Key, Callable[[Any], str]]) -> Browser:
        """Starts the shop with error handlers, each of which returns the text of a page with status 418."""
        app = shop_fastapi.create(site)
        for key, text in handlers.items():
            app.add_exception_handler(key, lambda _, error, text=text: PlainTextResponse(text(error), 418))
        return Browser(serve_asgi(app))

    def site(self, **settings: Any) -> Site:
        return Site(Holdfast(nodes.cluster().addresses, nodes.cluster().key), insecure_cookies=True, **settings)

    def test_handler_for_the_class_gets_an_http_error(self) -> None:
        browser = self.serve(self.site(), {LoginRequired: lambda error: str(isinstance(error, self.http_error))})
        self.assertEqual(browser.get("/account").text, "True")

    def test_handler_for_the_class_precedes_that_for_the_status(self) -> None:
        site = Site(Holdfast("127.0.0.1:1", "hfk_x", timeout=0.1), insecure_cookies=True)
        handlers: Dict[Key, Callable[[Any], str]] = {401: lambda _: "status", 503: lambda _: "status"}
        browser = self.serve(site, {**handlers, LoginRequired: str, UnavailableError: lambda error: error.code})
        self.assertEqual(browser.get("/account").text, "log in first")
        self.assertEqual(browser.post("/login/ada", {}).text, "unreachable")
        browser = self.serve(site, handlers)
        self.assertEqual([browser.get("/account").text, browser.post("/login/ada", {}).text], ["status", "status"])

    def test_a_nearly_full_disk_is_a_503(self) -> None:
        browser = self.serve(self.site(), {})
        with mock.patch.object(Holdfast, "write", side_effect=HoldfastError("disk_low", status=507)):
            with self.assertLogs("holdfast_client", "ERROR"):
                answer = browser.post("/login/ada", {})
        self.assertEqual((answer.status, answer.json["code"]), (503, "disk_low"))

    def test_general_handlers_leave_the_response_alone(self) -> None:
        browser = self.serve(self.site(), {self.http_error: str, Exception: str})
        answer = browser.get("/account")
        self.assertEqual((answer.status, answer.json["code"]), (401, "session_invalid"))

    def test_handler_for_the_status_does_not_replace_instructions(self) -> None:
        browser = self.serve(self.site(login_path="/login"), {401: str, 403: str})
        self.assertEqual(browser.get("/account", Accept="text/html").status, 303)
        browser.post("/login/ada", {})
        self.assertEqual(browser.get("/strong").json["code"], "step_up_required")


class FlaskTests(FastAPITests):
    http_error = werkzeug.exceptions.HTTPException

    def serve(self, site: Site, handlers: Dict[Key, Callable[[Any], str]]) -> Browser:
        app = shop_flask.create(site)
        for key, text in handlers.items():
            app.register_error_handler(key, lambda error, text=text: flask.Response(text(error), 418))
        return Browser(serve_wsgi(app))


class ImportTests(unittest.TestCase):
    def test_import_builds_nothing_that_gevent_replaces(self) -> None:
        program = """
import concurrent.futures, ssl, flask, fastapi
concurrent.futures.ThreadPoolExecutor = ssl.create_default_context = None
from holdfast_client import AsyncHoldfast, Holdfast, Site, fastapi as _, flask as adapter
client = Holdfast("https://127.0.0.1:1", "hfk_x")
AsyncHoldfast(client), adapter.SessionManager(flask.Flask("shop"), Site(client))
"""
        subprocess.run([sys.executable, "-c", program], check=True)

    def test_calls_work_however_gevent_has_patched_the_library(self) -> None:
        program = """
import sys, threading
from gevent import monkey
monkey.patch_all(thread=sys.argv[1] == "greenlets")
from holdfast_client import Holdfast
items, done = Holdfast(sys.argv[2], sys.argv[3]).items("gevent"), []
for _ in range(2):
    done.append(items.put("key", b"", 60))
    thread = threading.Thread(target=lambda: done.append(items.put("key", b"", 60)))
    thread.start(), thread.join()
assert done == [True] * 4
"""
        cluster = nodes.cluster()
        for threads in ("greenlets", "real"):
            subprocess.run([sys.executable, "-c", program, threads, cluster.addresses[0], cluster.key], check=True)
