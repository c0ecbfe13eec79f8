"""Tests that the owner's check for ``session_key`` and ``clear()`` doesn't make the event loop wait for the store."""

from __future__ import annotations

from contextlib import contextmanager
from importlib import import_module
from typing import Any, Callable, Iterator
from unittest import mock

from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.test import TestCase, override_settings
from django.urls import path
from django.utils.decorators import async_only_middleware
from django_holdfast.client import UnavailableError

from .runner import new_user
from .test_shared import frontend_login

events: list[str] = []


def write(request: HttpRequest) -> HttpResponse:
    request.session["cart"] = 1
    return HttpResponse()


async def key(request: HttpRequest) -> HttpResponse:
    events.append("view")
    return HttpResponse(request.session.session_key or "")


async def clear(request: HttpRequest) -> HttpResponse:
    events.append("view")
    request.session.clear()
    return HttpResponse()


async def public(request: HttpRequest) -> HttpResponse:
    events.append("view")
    return HttpResponse()


@async_only_middleware
def log_key(get_response: Any) -> Callable[[HttpRequest], Any]:
    async def middleware(request: HttpRequest) -> HttpResponse:
        await key(request)
        return await get_response(request)

    return middleware


urlpatterns = [path(view.__name__, view) for view in (write, key, clear, public)]


@override_settings(ROOT_URLCONF=__name__)
class AsyncKeyTests(TestCase):
    def log_in(self) -> None:
        self.client.cookies["holdfast"] = frontend_login(new_user("ada").pk).token

    @contextmanager
    def expect(self, *expected: str, error: Exception | None = None) -> Iterator[None]:
        """Checks the order of views and loads. A load after "view" is one for which the event loop has waited."""
        engine = import_module(settings.SESSION_ENGINE).SessionStore

        def load(session: Any, real: Any = engine.load) -> Any:
            events.append("load")
            if error:
                raise error
            return real(session)

        events.clear()
        with mock.patch.object(engine, "load", load):
            yield
        self.assertEqual(tuple(events), expected)

    def test_with_a_token_the_load_comes_before_the_view(self) -> None:
        self.log_in()
        self.client.get("/write")
        with self.expect("load", "view"):
            response = self.client.get("/key")
        self.assertEqual(response.content.decode(), self.client.cookies["sessionid"].value)
        self.assertEqual((response.get("Vary"), response.cookies), (None, {}))
        with self.expect("load", "view"):
            self.client.get("/clear")

    def test_without_a_token_only_views_that_need_the_key_get_a_load(self) -> None:
        self.client.get("/write")
        for page in ("/key", "/clear"):
            self.client.get(page)
            with self.expect("load", "view"):
                self.client.get(page)
        with self.expect("view"):
            self.client.get("/public")

    def test_the_next_user_never_gets_the_key(self) -> None:
        self.log_in()
        self.client.get("/write")
        del self.client.cookies["holdfast"]
        for _ in range(2):
            response = self.client.get("/key")
            self.assertEqual((response.content, response.cookies), (b"", {}))

    def test_an_outage_fails_only_views_that_need_the_key(self) -> None:
        self.log_in()
        self.client.get("/write")
        outage = UnavailableError("unreachable")
        with self.expect("load", "view", error=outage):
            self.assertEqual(self.client.get("/public").status_code, 200)
        with self.expect("load", "view", error=outage), self.assertLogs("django", "ERROR"):  # sends no mail
            self.assertEqual(self.client.get("/key").status_code, 503)

    @override_settings(MIDDLEWARE=["django_holdfast.middleware.SessionMiddleware", f"{__name__}.log_key"])
    def test_async_middleware_gets_a_load_too(self) -> None:
        self.client.get("/write")
        self.client.get("/public")
        with self.expect("load", "view", "view"):
            self.client.get("/public")


@override_settings(SESSION_ENGINE="django.contrib.sessions.backends.db")
class DatabaseAsyncKeyTests(AsyncKeyTests):
    pass
