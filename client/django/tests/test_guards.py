"""Tests that error reports and page caches are as safe with a token as with Django's own session."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from importlib.util import find_spec
from itertools import product
from pathlib import Path
from typing import Any
from unittest import mock

import django
from django.core import mail
from django.core.cache import cache
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.test import Client, override_settings
from django.urls import path
from django.utils.decorators import method_decorator
from django.views.decorators.cache import cache_page
from django.views.decorators.vary import vary_on_cookie, vary_on_headers
from django_holdfast._site import guards
from django_holdfast._site.conf import get_holdfast
from django_holdfast.authentication import SessionAuthentication
from django_holdfast.services import SessionService
from rest_framework.response import Response
from rest_framework.views import APIView

from .runner import ClusterRunner, new_user
from .test_shared import SharedTestCase, configured, frontend_login

JWT = "eyJhbGciOiJFUzI1NiJ9.eyJzdWIiOiJhZGEifQ." + "s" * 43
CURSOR = "eyJ" + "c" * 40  # JSON in base64, and no secret
CACHES = {"default": {"BACKEND": "django.core.cache.backends.locmem.LocMemCache"}}


class Name(APIView):
    authentication_classes = (SessionAuthentication,)

    def get(self, request: Any) -> Any:
        return Response(request.user.username)


class CachedMethod(Name):
    @method_decorator([cache_page(60), vary_on_headers("Authorization")])
    def get(self, request: Any) -> Any:
        return JsonResponse(request.user.username, safe=False)


def plain_name(request: HttpRequest) -> HttpResponse:
    return JsonResponse(request.user_session.user.username if request.user_session else "", safe=False)


def fail(request: HttpRequest) -> HttpResponse:
    held = [dict(request.COOKIES), get_holdfast().authorization, JWT, CURSOR]
    raise ZeroDivisionError(len(held))


urlpatterns = [
    path("cookie/", cache_page(60)(vary_on_cookie(Name.as_view()))),
    path("header/", cache_page(60)(vary_on_headers("Authorization")(Name.as_view()))),
    path("method/", CachedMethod.as_view()),
    path("plain/", cache_page(60)(vary_on_cookie(plain_name))),
    path("public/", cache_page(60)(Name.as_view())),
    path("fail/", fail),
]


@override_settings(ROOT_URLCONF=__name__, CACHES=CACHES)
class CacheTests(SharedTestCase):
    def setUp(self) -> None:
        super().setUp()
        self.bobs = frontend_login(new_user("bob").pk)
        self.addCleanup(cache.clear)

    def names(self, url: str, header: str, prefix: str) -> list[str]:
        cache.clear()
        client = Client()
        users = [client.get(url, **{header: prefix + each.token}).json() for each in (self.own, self.bobs)]
        return [*users, client.get(url).json()]

    def test_users_get_their_own_page_wherever_the_token_is(self) -> None:
        places = ("HTTP_AUTHORIZATION", "Session "), ("HTTP_COOKIE", "holdfast=")
        for url, place in product(("/cookie/", "/header/", "/method/", "/plain/"), places):
            with self.subTest(url=url, place=place), configured(SHARED_SESSIONS=False):
                self.assertEqual(self.names(url, *place), ["ada", "bob", ""])

    def test_users_get_their_own_page_without_the_middleware(self) -> None:
        with override_settings(MIDDLEWARE=[]):
            self.assertEqual(self.names("/header/", "HTTP_COOKIE", "holdfast="), ["ada", "bob", ""])

    def test_a_page_is_still_cached(self) -> None:
        self.assertEqual(self.names("/public/", "HTTP_COOKIE", "holdfast="), ["ada"] * 3)
        self.names("/cookie/", "HTTP_COOKIE", "holdfast=")
        with mock.patch.object(Name, "get", side_effect=AssertionError):
            self.assertEqual(self.client.get("/cookie/", HTTP_COOKIE=f"holdfast={self.bobs.token}").json(), "bob")

    def test_sessions_make_different_keys(self) -> None:
        for text in (str, repr):
            self.assertNotEqual(text(self.own), text(self.bobs))


SENTRY = """
import json, sys, sentry_sdk
from sentry_sdk.integrations.django import DjangoIntegration
from sentry_sdk.transport import Transport

class Printing(Transport):
    def capture_event(self, event):
        print(json.dumps(event))

    def capture_envelope(self, envelope):
        for item in envelope.items:
            print(item.get_bytes().decode())

sentry_sdk.init(
    "http://key@127.0.0.1:9/1", transport=Printing, send_default_pii=True,
    traces_sample_rate=int("before_send_transaction" in sentry_sdk.consts.DEFAULT_OPTIONS),  # since 1.14
    integrations=[DjangoIntegration()], auto_enabling_integrations=False,
    before_send=lambda event, _: {**event, "logger": "the site's own hook"},
)
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.test import RequestFactory

application = get_wsgi_application()
settings.ROOT_URLCONF = "tests.test_guards"
settings.HOLDFAST, cookies = json.load(sys.stdin)
application(RequestFactory().get("/fail/", HTTP_COOKIE=cookies).environ, lambda *_: None).close()
sentry_sdk.flush()
"""


@override_settings(
    ROOT_URLCONF=__name__, ADMINS=["ops@example.org" if django.VERSION >= (6,) else ("Ops", "ops@example.org")]
)
class ReportTests(SharedTestCase):
    def setUp(self) -> None:
        super().setUp()
        acting = SessionService.impersonate(self.own, new_user("grace"), "ticket").token
        cookies = {"holdfast": self.own.token, "holdfast-acting": acting, "old": "im" * 16, "sessionid": "k" * 32}
        self.cookies = "".join(f"{name}={value}; " for name, value in cookies.items()) + "theme=very-dark"
        self.secrets = [each[-17:] for each in (*cookies.values(), ClusterRunner.cluster.key, JWT)]
        self.client.raise_request_exception = False

    def assert_hides_only_secrets(self, report: str, *shown: str) -> None:
        self.assertEqual([each for each in self.secrets if each in report], [])
        self.assertEqual([each for each in ("very-dark", *shown) if each not in report], [])

    def test_mails_to_admins(self) -> None:
        with configured(IMPORTED_COOKIE="old"):
            self.client.get("/fail/", HTTP_COOKIE=self.cookies)
        self.assert_hides_only_secrets(mail.outbox.pop().body)

    def test_the_debug_page(self) -> None:
        with configured(IMPORTED_COOKIE="old"), override_settings(DEBUG=True), self.assertLogs("django.request"):
            page = self.client.get("/fail/", HTTP_COOKIE=self.cookies, HTTP_ACCEPT="text/html")
        self.assert_hides_only_secrets(page.content.decode(), CURSOR)

    def test_sentry(self) -> None:
        if not find_spec("sentry_sdk"):
            give_up = self.fail if os.environ.get("HOLDFAST_TOOLS") == "required" else self.skipTest
            give_up("run `scripts/ci-packages python3-sentry-sdk`")
        given = json.dumps([{**ClusterRunner.settings(), "IMPORTED_COOKIE": "old"}, self.cookies])
        env, directory = {**os.environ, "DJANGO_SETTINGS_MODULE": "tests.settings"}, Path(__file__).parents[1]
        events = subprocess.check_output([sys.executable, "-c", SENTRY], input=given, cwd=directory, env=env, text=True)
        self.assert_hides_only_secrets(events, CURSOR, "the site's own hook")

    def test_sentrys_streamed_spans(self) -> None:
        sentry, options = mock.Mock(), {"before_send_span": None}  # the installed Sentry may be too old for them
        sentry.get_client().options = options
        with mock.patch.dict(sys.modules, {"sentry_sdk": sentry, "sentry_sdk.scope": sentry}):
            self.client.get("/missing/")
        self.assertEqual(options["before_send_span"]({"cookie": self.own.token}, {}), {"cookie": "[Filtered]"})

    def test_django_may_drop_a_method(self) -> None:
        guards._wrap(Name, "missing", AssertionError)
        self.assertFalse(hasattr(Name, "missing"))
