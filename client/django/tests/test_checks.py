"""Tests of the warnings and errors of ``manage.py check`` about the session engine."""

from __future__ import annotations

import sys
from contextlib import nullcontext
from types import ModuleType
from typing import Any

from django.conf import settings
from django.contrib.sessions.backends.cache import SessionStore as CacheStore
from django.contrib.sessions.middleware import SessionMiddleware
from django.core.exceptions import ImproperlyConfigured
from django.http import HttpRequest
from django.test import SimpleTestCase, override_settings
from django_holdfast import middleware
from django_holdfast._checks import check_settings
from django_holdfast.cache import HoldfastCache
from django_holdfast.services import SessionService
from django_holdfast.sessions import SessionStore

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


class Extended(middleware.SessionMiddleware):
    pass


def plain_function(get_response: Any) -> Any:
    return get_response


def warnings(**changes: Any) -> str:
    with override_settings(**changes):
        return "\n".join(each.msg for each in check_settings())


def errors(**changes: Any) -> list[str]:
    with override_settings(**changes):
        return [each.id for each in check_settings() if each.is_serious()]


class CheckTests(SimpleTestCase):
    def test_a_middleware_that_needs_its_own_engine_causes_a_warning(self) -> None:
        for path in (f"{__name__}.WithDevice", f"{__name__}.Inheriting"):
            for engine in ("django_holdfast.sessions", "django_holdfast.shadow"):
                self.assertIn(f"{path} can't open the sessions", warnings(MIDDLEWARE=[path], SESSION_ENGINE=engine))
            self.assertEqual(warnings(MIDDLEWARE=[path], SESSION_ENGINE=DATABASE), "")

    def test_a_middleware_that_works_causes_none(self) -> None:
        own = [f"{__name__}.FromHeader", f"{__name__}.plain_function"]
        self.assertEqual(warnings(MIDDLEWARE=[*settings.MIDDLEWARE, *own]), "")

    def test_our_middleware_must_take_the_place_of_djangos(self) -> None:
        ours, csrf, auth, messages = settings.MIDDLEWARE
        djangos = "django.contrib.sessions.middleware.SessionMiddleware"
        shared = {"HOLDFAST": {**settings.HOLDFAST, "SHARED_SESSIONS": True}}
        for order, more, expected in (
            ([auth, ours], {}, "AuthenticationMiddleware needs the session"),
            ([auth, f"{__name__}.Extended"], {}, "AuthenticationMiddleware needs the session"),
            ([messages, ours], {}, "MessageMiddleware needs the session"),
            ([csrf, ours], {"CSRF_USE_SESSIONS": True}, "CsrfViewMiddleware needs the session"),
            ([djangos, auth, ours], {}, "two session middlewares"),
            ([ours, djangos, auth], {}, "two session middlewares"),
            ([djangos, auth], shared, "SHARED_SESSIONS needs"),
            ([djangos, auth], {}, "^$"),
            ([f"{__name__}.plain_function", csrf, f"{__name__}.Extended", auth], shared, "^$"),
        ):
            with self.subTest(order):
                self.assertRegex(warnings(MIDDLEWARE=order, **more), expected)

    def test_djangos_cookie_needs_its_own_name(self) -> None:
        for option in ({"IMPORTED_COOKIE": "session_token"}, {"COOKIE": {"NAME": "session_token"}}):
            with self.subTest(option), override_settings(HOLDFAST={**settings.HOLDFAST, **option}):
                self.assertIn("change SESSION_COOKIE_NAME", warnings(SESSION_COOKIE_NAME="session_token"))
                self.assertEqual(warnings(), "")

    def test_shadow_needs_the_shadow_engine(self) -> None:
        shadowing = {**settings.HOLDFAST, "SHADOW": [DATABASE, "django_holdfast.sessions"]}
        self.assertIn("SHADOW has no effect", warnings(HOLDFAST=shadowing))
        self.assertEqual(warnings(HOLDFAST=shadowing, SESSION_ENGINE="django_holdfast.shadow"), "")


class OwnCache(HoldfastCache):
    pass


class CacheEngineTests(SimpleTestCase):
    def test_only_djangos_cache_engines_on_our_cache_are_refused(self) -> None:
        cache, local = "django.contrib.sessions.backends.cache", "django.core.cache.backends.locmem.LocMemCache"
        ours = "django_holdfast.cache.HoldfastCache"
        sys.modules["own_engine"] = ModuleType("own_engine")
        sys.modules["own_engine"].SessionStore = type("SessionStore", (CacheStore,), {})
        self.addCleanup(sys.modules.pop, "own_engine")
        for engine, backend, fails in (
            (cache, ours, True),
            (cache + "d_db", ours, True),
            (cache, f"{__name__}.OwnCache", True),
            ("own_engine", ours, True),
            (cache, local, False),
            (DATABASE, ours, False),
            ("django_holdfast.shadow", ours, False),
        ):
            caches = {"default": {"BACKEND": local}, "sessions": {"BACKEND": backend}}
            changed = override_settings(SESSION_ENGINE=engine, SESSION_CACHE_ALIAS="sessions", CACHES=caches)
            with self.subTest(engine, backend=backend), changed:
                self.assertEqual(errors(), ["holdfast.E002"] if fails else [])
                with self.assertRaisesRegex(ImproperlyConfigured, "E002") if fails else nullcontext():
                    HoldfastCache("shop", {})


class TenantTableTests(SimpleTestCase):
    def test_only_a_user_table_per_tenant_is_an_error(self) -> None:
        users, types = ["django.contrib.auth"], {"HAS_MULTI_TYPE_TENANTS": True}
        for changes, fails in (
            ({"TENANT_APPS": users}, True),
            ({"TENANT_APPS": ["django.contrib.auth.apps.AuthConfig"], "MIDDLEWARE": []}, True),
            ({"TENANT_APPS": users, "SESSION_ENGINE": DATABASE}, True),
            ({"TENANT_APPS": users, "SESSION_ENGINE": DATABASE, "MIDDLEWARE": []}, False),
            ({"TENANT_APPS": ["orders"], "SHARED_APPS": users}, False),
            ({**types, "TENANT_TYPES": {"public": {"APPS": users}, "shop": {"APPS": ["orders"]}}}, False),
            ({**types, "TENANT_TYPES": {"public": {"APPS": users}, "shop": {"APPS": users}}}, True),
        ):
            with self.subTest(changes):
                self.assertEqual(errors(**changes), ["holdfast.E001"] if fails else [])

    def test_sessions_refuse_without_the_check(self) -> None:
        with override_settings(TENANT_APPS=["django.contrib.auth"]):
            for use in (SessionStore, SessionService.create_session, lambda: SessionService.validate_session("hfs_")):
                self.assertRaisesRegex(ImproperlyConfigured, "its own user table", use)
        with override_settings(TENANT_APPS=["orders"]):
            SessionStore()
