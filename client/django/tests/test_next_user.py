"""Tests that ``request.session`` doesn't pass from a token session's user to the browser's next user."""

from __future__ import annotations

import asyncio
import pickle
from importlib import import_module
from typing import Any, Callable
from unittest import mock, skipUnless

from asgiref.sync import async_to_sync, sync_to_async
from django.conf import settings
from django.contrib.auth import logout
from django.contrib.sessions.backends.base import SessionBase
from django.http import HttpRequest, HttpResponse
from django.test import RequestFactory, TestCase, override_settings
from django_holdfast._site.conf import get_holdfast
from django_holdfast._token_sessions import operations
from django_holdfast.client import UnavailableError
from django_holdfast.middleware import SessionMiddleware
from django_holdfast.services import SessionService

from .runner import new_user
from .test_shared import configured, frontend_login


def read(request: HttpRequest) -> str | None:
    return request.session.get("address")


def write(request: HttpRequest) -> None:
    request.session["address"] = "1 Ada Lane"


def key_of(request: HttpRequest) -> str | None:
    return request.session.session_key


class OwnerTests(TestCase):
    def setUp(self) -> None:
        self.ada, self.bob = new_user("ada"), new_user("bob")
        self.token = frontend_login(self.ada.pk).token
        self.cookies = {"holdfast": self.token}
        self.send(write)

    def send(self, action: Callable[[HttpRequest], Any], **headers: str) -> Any:
        """Runs a view for the browser, and returns what the view has returned."""
        results = []
        request = RequestFactory().get("/", **headers)
        request.COOKIES = dict(self.cookies)
        response = SessionMiddleware(lambda request: results.append(action(request)) or HttpResponse())(request)
        self.assertEqual(response.status_code, 200)
        self.response = response
        self.cookies.update({name: each.value for name, each in response.cookies.items()})
        return results[0]

    def test_only_the_owner_sees_the_data(self) -> None:
        for token in ("", frontend_login(self.bob.pk).token, SessionService.create_session().token):
            for always in (False, True):
                with self.subTest(token, always=always), override_settings(SESSION_SAVE_EVERY_REQUEST=always):
                    self.cookies["holdfast"] = token
                    self.send(lambda request: None)
                    self.assertIsNone(self.send(read))
                    self.cookies["holdfast"] = self.token
                    self.assertTrue(self.send(read))

    @skipUnless(hasattr(SessionBase, "aget"), "needs Django 5.1")
    def test_a_coroutine_sees_the_same(self) -> None:
        for token, is_seen in ((self.token, True), ("", False)):
            self.cookies["holdfast"] = token
            self.assertEqual(bool(self.send(lambda request: async_to_sync(request.session.aget)("address"))), is_seen)

    def test_a_login_hides_a_loaded_session_only_from_another_user(self) -> None:
        def log_in(request: HttpRequest, user: Any) -> str | None:
            read(request)
            SessionService.create_session(user, request=request)
            return read(request)

        self.assertTrue(self.send(lambda request: log_in(request, self.ada)))
        self.assertIsNone(self.send(lambda request: log_in(request, self.bob)))

    def test_the_next_user_can_store_their_own_data(self) -> None:
        SessionService.invalidate_session(self.token)
        self.send(lambda request: request.session.update({"state": 1}))
        self.cookies["holdfast"] = frontend_login(self.bob.pk).token
        self.assertEqual(self.send(lambda request: (read(request), request.session["state"])), (None, 1))

    def test_the_next_user_can_save_before_reading(self) -> None:
        saves = [lambda request: request.session.save()]
        if hasattr(SessionBase, "asave"):
            saves.append(lambda request: async_to_sync(request.session.asave)())
        owners = self.cookies["sessionid"]
        for save in saves:
            self.cookies = {"sessionid": owners}
            key = self.send(lambda request, save=save: save(request) or request.session.session_key)
            self.assertNotIn(key, (None, owners))
            self.assertIsNone(self.send(read))

    def test_djangos_logout_deletes_a_hidden_session(self) -> None:
        self.send(lambda request: (read(request), logout(request)))
        self.assertEqual(self.cookies, {"holdfast": "", "sessionid": ""})

    def test_a_read_makes_a_guests_data_the_users(self) -> None:
        self.cookies = {}
        self.send(write)
        self.cookies["holdfast"] = self.token
        with mock.patch.object(operations, "read", side_effect=UnavailableError("unreachable")):
            self.assertTrue(self.send(read))
        self.assertTrue(self.send(read))
        self.cookies["holdfast"] = ""
        self.assertIsNone(self.send(read))

    def test_an_outage_is_waited_for_once(self) -> None:
        def read_twice(request: HttpRequest) -> None:
            for _ in range(2):
                self.assertRaises(UnavailableError, read, request)

        with mock.patch.object(operations, "read", side_effect=UnavailableError("unreachable")) as call:
            self.send(read_twice)
        self.assertEqual(call.call_count, 1)

    def test_a_missing_token_proves_nothing_if_its_cookie_is_narrower(self) -> None:
        self.cookies["holdfast"] = ""
        for cookie, djangos in (
            ({"SAMESITE": "Strict"}, {}),
            ({"PATH": "/api"}, {}),
            ({}, {"SESSION_COOKIE_DOMAIN": "example.com"}),
            ({}, {"SESSION_COOKIE_SAMESITE": "None"}),
            ({}, {"SESSION_COOKIE_SAMESITE": False}),
        ):
            with self.subTest(cookie, **djangos), configured(COOKIE=cookie), override_settings(**djangos):
                self.assertTrue(self.send(read))

    def test_a_missing_token_proves_nothing_if_it_came_in_a_header(self) -> None:
        self.cookies = {}
        self.send(write, HTTP_AUTHORIZATION=f"Session {self.token}")
        self.assertTrue(self.send(read))
        self.assertIsNone(self.send(read, HTTP_AUTHORIZATION=f"Session {frontend_login(self.bob.pk).token}"))

    def test_a_request_without_the_token_sees_the_data_only_while_the_token_lives(self) -> None:
        self.cookies = {}
        self.send(write)
        for _ in range(2):  # the owner logs in again, and no request of theirs changes the session
            token = frontend_login(self.ada.pk).token
            self.assertTrue(self.send(read, HTTP_AUTHORIZATION=f"Session {token}"))
            self.assertTrue(self.send(read))
            SessionService.invalidate_session(token)
            self.assertIsNone(self.send(read))

    def test_reading_saves_nothing_once_the_owner_is_noted(self) -> None:
        self.cookies = {}
        headers = [f"Session {token}" for token in (self.token, frontend_login(self.ada.pk).token)]
        for header in headers:
            self.send(write, HTTP_AUTHORIZATION=header)
        transport = get_holdfast().transport
        engine = import_module(settings.SESSION_ENGINE).SessionStore
        for header in (*headers, ""):
            counted = mock.patch.object(transport, "call", wraps=transport.call)
            with mock.patch.object(engine, "save") as save, counted as call:
                self.assertTrue(self.send(read, HTTP_AUTHORIZATION=header))
            save.assert_not_called()
            self.assertLessEqual(call.call_count, 2)

    def test_the_owners_login_shows_a_hidden_session_unless_it_was_cleared(self) -> None:
        def log_in(request: HttpRequest, first: Callable[[HttpRequest], Any]) -> str | None:
            first(request)
            SessionService.create_session(self.ada, request=request)
            return read(request)

        for first, is_seen in ((read, True), (key_of, True), (lambda request: request.session.clear(), False)):
            self.cookies["holdfast"] = ""
            self.assertEqual(bool(self.send(lambda request, first=first: log_in(request, first))), is_seen)

    def test_only_the_owner_gets_the_key_and_reading_it_adds_no_header(self) -> None:
        async def on_event_loop(request: HttpRequest) -> str | None:
            return key_of(request)

        bobs = frontend_login(self.bob.pk).token
        for token, key in ((self.token, self.cookies["sessionid"]), ("", None), (bobs, None)):
            self.cookies["holdfast"] = token
            for view in (key_of, async_to_sync(on_event_loop)):
                self.assertEqual(self.send(view), key)
                self.assertEqual((list(self.response.headers), self.response.cookies), (["Content-Type"], {}))
        self.send(lambda request: (key_of(request), read(request)))
        self.assertIn("Authorization", self.response["Vary"])

    def test_the_next_user_clears_a_session_of_their_own(self) -> None:
        self.cookies["holdfast"] = frontend_login(self.bob.pk).token
        self.assertIsNone(self.send(lambda request: request.session.clear() or key_of(request)))

    def test_clear_and_a_logout_delete_the_data(self) -> None:
        def log_out(request: HttpRequest) -> None:
            request.session.clear()
            SessionService.invalidate_session(request.user_session, request=request)

        self.send(log_out)
        self.cookies["holdfast"] = frontend_login(self.ada.pk).token
        self.assertIsNone(self.send(read))

    def test_create_copies_no_data(self) -> None:
        if "signed_cookies" not in settings.SESSION_ENGINE:  # its create() does nothing
            self.assertIsNone(self.send(lambda request: request.session.create() or read(request)))

    def test_pickles_and_new_stores_have_the_engines_class(self) -> None:
        pickled = pickle.loads(self.send(lambda request: pickle.dumps(request.session)))
        for session in (pickled, self.send(lambda request: type(request.session)(key_of(request)))):
            self.assertIs(type(session), import_module(settings.SESSION_ENGINE).SessionStore)
            self.assertTrue(session["address"])


@override_settings(SESSION_ENGINE="django.contrib.sessions.backends.db")
class DatabaseOwnerTests(OwnerTests):
    def test_noting_the_owner_keeps_a_concurrent_change(self) -> None:
        def read_slowly(request: HttpRequest) -> None:
            read(request)
            other = import_module(settings.SESSION_ENGINE).SessionStore(request.session.session_key)
            other["cart"] = 1
            other.save()

        self.cookies = {}
        self.send(write)
        self.cookies["holdfast"] = self.token
        self.send(read_slowly)
        self.assertEqual(self.send(lambda request: request.session.get("cart")), 1)


@override_settings(SESSION_ENGINE="django.contrib.sessions.backends.signed_cookies")
class CookieOwnerTests(OwnerTests):
    def test_a_view_under_asgi_reads_the_key_on_a_loop_of_its_own(self) -> None:
        async def on_event_loop(request: HttpRequest) -> str | None:
            return key_of(request)

        send = async_to_sync(sync_to_async(self.send))  # as behind a synchronous middleware
        self.cookies["holdfast"] = ""
        self.assertIsNone(send(lambda request: asyncio.run(on_event_loop(request))))
        self.cookies = {}
        self.send(write)
        self.assertEqual(send(lambda request: asyncio.run(on_event_loop(request))), self.cookies["sessionid"])
