"""Tests of the warnings of ``manage.py check`` about the session engine."""

from __future__ import annotations

from typing import Any

from django.conf import settings
from django.contrib.sessions.middleware import SessionMiddleware
from django.http import HttpRequest
from django.test import SimpleTestCase, override_settings
from django_holdfast.apps import check_settings

DATABASE = "django.contrib.sessions.backends.db"


class WithDevice(SessionMiddleware):
    """Opens sessions as django-user-sessions does."""

    def process_request(self, request: HttpRequest) -> None:
        request.session = self.SessionStore(ip="", user_agent="", session_key=None)


class Inheriting(WithDevice):
    def process_request(self, request: HttpRequest) -> None:
        super().process_request(request)


class FromHeader(WithDevice):
    def process_request(self, request: HttpRequest) -> None:
        request.session = self.SessionStore(session_key=request.headers.get("X-Session"))


def plain_function(get_response: Any) -> Any:
    return get_response


def warnings(**changes: Any) -> str:
    with override_settings(**changes):
        return "\n".join(each.msg for each in check_settings())


class CheckTests(SimpleTestCase):
    def test_a_middleware_that_needs_its_own_engine_causes_a_warning(self) -> None:
        for path in (f"{__name__}.WithDevice", f"{__name__}.Inheriting"):
            for engine in ("django_holdfast.sessions", "django_holdfast.shadow"):
                self.assertIn(f"{path} can't open the sessions", warnings(MIDDLEWARE=[path], SESSION_ENGINE=engine))
            self.assertEqual(warnings(MIDDLEWARE=[path], SESSION_ENGINE=DATABASE), "")

    def test_a_middleware_that_works_causes_none(self) -> None:
        own = [f"{__name__}.FromHeader", f"{__name__}.plain_function"]
        djangos = "django.contrib.sessions.middleware.SessionMiddleware"
        self.assertEqual(warnings(MIDDLEWARE=[*settings.MIDDLEWARE, *own, djangos]), "")

    def test_shadow_needs_the_shadow_engine(self) -> None:
        shadowing = {**settings.HOLDFAST, "SHADOW": [DATABASE, "django_holdfast.sessions"]}
        self.assertIn("SHADOW has no effect", warnings(HOLDFAST=shadowing))
        self.assertEqual(warnings(HOLDFAST=shadowing, SESSION_ENGINE="django_holdfast.shadow"), "")
