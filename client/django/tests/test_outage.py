"""Tests which calls stop waiting in a long outage.

The client believes in an outage of nodes that work. So exactly the calls that would wait succeed.
"""

from __future__ import annotations

from functools import partial
from typing import Any, Callable
from unittest import mock

from asgiref.sync import async_to_sync
from asgiref.testing import ApplicationCommunicator
from django.core.cache import cache
from django.core.handlers.asgi import ASGIHandler
from django.http import HttpRequest, HttpResponse
from django.test import TestCase, override_settings
from django.urls import path
from django_holdfast import devices
from django_holdfast._site.conf import get_holdfast
from django_holdfast.client import UnavailableError
from django_holdfast.services import SessionService, follow_logout
from django_holdfast.sessions import SessionStore, end_sessions

from .runner import new_user
from .test_shared import configured

view = mock.Mock()


def page(request: HttpRequest) -> HttpResponse:
    try:
        view(request)
    except UnavailableError:
        return HttpResponse(status=202)  # unlike 503, this logs nothing
    return HttpResponse()


urlpatterns = [path("", page)]


@override_settings(ROOT_URLCONF=__name__)
class OutageTests(TestCase):
    def setUp(self) -> None:
        settings = configured(SHARED_SESSIONS=True, IMPORTED_COOKIE="old")  # with a client of its own
        settings.enable()
        self.addCleanup(settings.disable)
        self.addCleanup(get_holdfast().close)
        transport = get_holdfast().transport
        transport._outage = mock.Mock(time_left=lambda: 0, error=partial(UnavailableError, "no_leader"))
        transport._end_outage = lambda: None
        self.ada = new_user("ada")

    def waits(self, action: Callable[[Any], Any]) -> bool:
        view.side_effect = action
        return self.client.get("/").status_code == 200

    def test_sessions_fail_at_once_but_not_in_a_job(self) -> None:
        self.client.force_login(self.ada)
        self.client.cookies["holdfast"] = SessionService.create_session(self.ada).token
        self.assertFalse(self.waits(lambda request: request.session.get("cart")))
        self.assertFalse(self.waits(lambda request: request.user_session.data))
        self.assertEqual(len(SessionService.get_active_sessions(self.ada)), 2)

    @override_settings(MIDDLEWARE=[])
    def test_the_cache_fails_at_once_without_the_middleware(self) -> None:
        actions: dict[str, Callable[[Any], Any]] = {
            "get": lambda _: cache.get("k"),
            "delete": lambda _: cache.delete("k"),
            "get_many in threads": lambda _: cache.get_many(map(str, range(200))),
            "lock": lambda _: cache.lock("outage").acquire(),
        }
        self.assertEqual([name for name, action in actions.items() if self.waits(action)], [])

    def test_asgi(self) -> None:
        async def status() -> int:
            app = ApplicationCommunicator(ASGIHandler(), {"type": "http", "method": "GET", "path": "/", "headers": []})
            await app.send_input({"type": "http.request"})
            response = await app.receive_output(60)
            await app.wait(60)
            return response["status"]

        view.side_effect = lambda _: cache.get("k")
        with override_settings(MIDDLEWARE=["django_holdfast.middleware.SessionMiddleware"]):
            self.assertEqual(async_to_sync(status)(), 202)

    def test_the_holder_of_a_lock_waits(self) -> None:
        lock = cache.lock("outage", timeout=60)
        lock.acquire()
        self.assertTrue(self.waits(lambda _: (lock.extend(1), lock.release())))
        self.assertFalse(lock.locked())

    def test_logouts_wait(self) -> None:
        def deactivate(_: Any) -> None:
            with self.captureOnCommitCallbacks(execute=True):
                self.ada.is_active = False
                self.ada.save()

        logouts: dict[str, Callable[[Any], Any]] = {
            "one": lambda _: SessionService.invalidate_session(token),
            "all": lambda _: SessionService.invalidate_all_sessions(self.ada),
            "signal": follow_logout,
            "device": lambda request: devices.log_out_device(request, session.id),
            "deactivation": deactivate,
        }
        for name, logout in logouts.items():
            with self.subTest(name):
                session = SessionService.create_session(self.ada)
                self.client.cookies["holdfast"] = token = session.token
                self.assertTrue(self.waits(logout))
                self.assertIsNone(SessionService.get_session(token))

    def test_logouts_of_the_engine_wait(self) -> None:
        kept = SessionStore()
        kept.create()
        for logout in lambda request: request.session.flush(), lambda _: end_sessions(self.ada, keep=kept):
            self.client.force_login(self.ada)
            key = self.client.session.session_key
            self.assertTrue(self.waits(logout))
            self.assertFalse(SessionStore().exists(key))
