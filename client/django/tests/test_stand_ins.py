"""Tests of the objects that a site passes in place of Django's request."""

from __future__ import annotations

from typing import Any, Callable
from unittest import mock

from django.contrib import auth
from django.http import HttpRequest, HttpResponse
from django.test import RequestFactory, TestCase
from django.utils.functional import SimpleLazyObject
from django_holdfast.middleware import SessionMiddleware
from django_holdfast.services import SessionService

from .runner import new_user


def respond_through_proxy(action: Callable[[Any], Any], **headers: Any) -> HttpResponse:
    def view(request: HttpRequest) -> HttpResponse:
        action(SimpleLazyObject(lambda: request))
        return HttpResponse()

    return SessionMiddleware(view)(RequestFactory().get("/", **headers))


class StandInTests(TestCase):
    def setUp(self) -> None:
        self.ada = new_user("ada")

    def test_a_sites_tests_may_log_a_mock_out(self) -> None:
        for request in (mock.Mock(), mock.MagicMock(), mock.Mock(META={}, COOKIES={})):
            auth.logout(request)
            request.session.flush.assert_called_once()

    def test_a_sites_tests_may_pass_a_mock_through_the_middleware(self) -> None:
        self.assertEqual(SessionMiddleware(lambda _: HttpResponse())(mock.MagicMock()).status_code, 200)

    def test_a_sites_tests_may_send_the_signal_with_anything(self) -> None:
        token = SessionService.create_session(self.ada).token
        for request in (None, {}, object(), mock.Mock()):
            auth.user_logged_out.send(type(self.ada), request=request, user=self.ada)
        self.assertIsNotNone(SessionService.get_session(token))

    def test_a_logout_through_a_proxy_ends_the_session(self) -> None:
        token = SessionService.create_session(self.ada).token
        respond_through_proxy(auth.logout, HTTP_COOKIE=f"holdfast={token}")
        self.assertIsNone(SessionService.get_session(token))

    def test_a_login_through_a_proxy_sets_the_cookie(self) -> None:
        response = respond_through_proxy(lambda request: SessionService.create_session(self.ada, request=request))
        self.assertIn("holdfast", response.cookies)

    def test_a_validation_through_a_proxy_keeps_caches_from_sharing_the_response(self) -> None:
        token = SessionService.create_session(self.ada).token
        response = respond_through_proxy(lambda request: SessionService.validate_session(token, request=request))
        self.assertIn("Authorization", response.get("Vary", ""))
