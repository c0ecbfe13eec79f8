"""Tests of what a request leaves behind if its view, its database, or its key fails."""

from __future__ import annotations

from datetime import timedelta
from unittest import mock

from asgiref.sync import async_to_sync
from django.contrib.sessions.exceptions import SessionInterrupted
from django.db import OperationalError, connection
from django.test import RequestFactory, TestCase, TransactionTestCase, override_settings
from django_holdfast.middleware import SessionMiddleware
from django_holdfast.services import SessionService

from .runner import ClusterRunner, new_user
from .test_shared import configured, frontend_login
from .urls import slow


class FailureTests(TestCase):
    def setUp(self) -> None:
        self.ada = new_user("ada")
        self.client.raise_request_exception = False

    def fail_to_log_in(self) -> None:
        with mock.patch("tests.urls.Response", side_effect=ZeroDivisionError), self.assertLogs("django.request"):
            self.client.post("/api/login/")

    def test_a_failed_login_ends_only_its_own_session(self) -> None:
        phone = SessionService.create_session(self.ada)
        self.fail_to_log_in()
        self.assertEqual(SessionService.get_active_sessions(self.ada), [phone])

    def test_a_guest_keeps_their_idle_timeout(self) -> None:
        week = timedelta(days=7)
        guest = SessionService.create_session(None, {"cart": ["book"]}, idle_timeout=week, absolute_timeout=2 * week)
        self.client.cookies["holdfast"] = guest.token
        self.fail_to_log_in()
        kept = SessionService.get_session(self.client.cookies["holdfast"].value)
        self.assertAlmostEqual(kept.idle_expires_at - kept.last_active_at, week, delta=timedelta(minutes=5))

    @override_settings(SESSION_ENGINE="django.contrib.sessions.backends.db")
    def test_djangos_own_login_ends_despite_a_rejected_key(self) -> None:
        self.client.cookies["holdfast"] = frontend_login(self.ada.pk).token
        wrong = ClusterRunner.cluster.key[:-6] + "A" * 6
        for is_shared in (False, True):
            with self.subTest(is_shared), configured(SHARED_SESSIONS=is_shared, KEY=wrong):
                self.client.force_login(self.ada)
                self.client.post("/logout/")
                self.assertContains(self.client.get("/"), "nobody")

    def test_a_subclass_can_catch_an_interrupted_session(self) -> None:
        self.client.force_login(self.ada)
        request = RequestFactory().get("/", HTTP_COOKIE=f"sessionid={self.client.session.session_key}")
        request.user = self.ada
        self.assertRaises(SessionInterrupted, SessionMiddleware(slow), request)

    def test_a_view_may_log_out_everywhere_and_then_create_a_session(self) -> None:
        self.client.force_login(self.ada)
        self.assertContains(self.client.post("/only-here/"), "hfs_")

    def test_a_sites_tests_may_send_authorization_as_bytes(self) -> None:
        token = SessionService.create_session(self.ada).token
        for header, shown in ((f"Session {token}".encode(), self.ada.pk), (b"Token 1", "nobody"), (None, "nobody")):
            with self.subTest(shown):
                self.assertContains(self.client.get("/token/", HTTP_AUTHORIZATION=header), shown)


class AsyncViewTests(TransactionTestCase):
    """test_postgresql repeats these, because Django never closes a database in memory."""

    def setUp(self) -> None:
        self.client.cookies["holdfast"] = frontend_login(new_user("ada").pk).token

    def test_a_public_view_leaves_the_connection_as_it_was(self) -> None:
        for prepare in (connection.close, connection.ensure_connection):
            prepare()
            before = connection.connection
            self.client.get("/async/public/")
            self.assertIs(connection.connection, before)

    def test_only_wsgi_keeps_a_persistent_connection(self) -> None:
        async def get_with_asgi() -> None:
            self.async_client.cookies = self.client.cookies
            await self.async_client.get("/async/public/")

        connection.close()
        closed = connection.connection
        self.addCleanup(connection.close)
        with mock.patch.dict(connection.settings_dict, CONN_MAX_AGE=None):
            async_to_sync(get_with_asgi)()
            self.assertIs(connection.connection, closed)
            self.client.get("/async/public/")
            self.assertIsNotNone(connection.connection)

    def test_only_a_view_that_reads_the_session_needs_the_database(self) -> None:
        with connection.execute_wrapper(mock.Mock(side_effect=OperationalError)):
            self.assertContains(self.client.get("/async/public/"), "everybody")
            with self.assertRaises(OperationalError), self.assertLogs("django.request"):
                self.client.get("/async/token/")
