"""Tests of views that need a recent login, a strong one, or the user in person."""

import json
from datetime import datetime, timedelta, timezone
from typing import Any, Dict
from unittest import mock

import django
from asgiref.sync import async_to_sync
from django.contrib.auth.middleware import AuthenticationMiddleware
from django.contrib.auth.models import AnonymousUser, User
from django.http import HttpResponse
from django.test import RequestFactory, SimpleTestCase
from rest_framework.authentication import BaseAuthentication
from rest_framework.permissions import AllowAny
from rest_framework.response import Response
from rest_framework.test import APIRequestFactory
from rest_framework.views import APIView

from django_holdfast import decorators, permissions
from django_holdfast.models import UserSession
from django_holdfast.client.sessions import seconds
from django_holdfast.client import HoldfastError, UnavailableError
from django_holdfast.middleware import SessionMiddleware
from django_holdfast.client.browser.requirements import parse_duration

from .cluster import ROOT

NOW = datetime(2026, 1, 1, 12, tzinfo=timezone.utc)


def session(**more: Any) -> UserSession:
    """Returns a session as a node shows it at noon."""
    return UserSession.from_json(
        {"id": "s", "user_id": "ada", "expires_at": "2026-01-01T13:00:00Z", "expires_in": 3600, **more}
    )


def login(minutes: float, **more: Any) -> UserSession:
    return session(auth={"time": (NOW - timedelta(minutes=minutes)).isoformat(), **more})


STAFF = {"sub": "grace", "sid": "t", "reason": "ticket 7"}
FRESH = {"code": "step_up_required", "max_age": 900}
LEVEL = {"code": "step_up_required", "acr_values": "aal2 aal3"}
CHALLENGE = 'Session error="insufficient_user_authentication", '

# The name of a requirement, its arguments, a session, and members of the refusal, or None if the session is accepted.
CASES = (
    ("require_fresh", ("15m",), login(14), None),
    ("require_fresh", ("15m",), login(15), None),
    ("require_fresh", ("15m",), login(16), {**FRESH, "auth_time": 1767267840}),
    ("require_fresh", ("15m",), login(-0.5), None),  # the identity provider's clock is ahead
    ("require_fresh", ("15m",), login(-60), FRESH),
    ("require_fresh", ("15m",), session(auth={"time": None}), FRESH),
    ("require_fresh", ("15m",), session(auth=None), FRESH),
    ("require_fresh", ("15m",), session(act=STAFF), {"code": "impersonated"}),
    ("require_fresh", ("15m", "aal2"), login(14, acr="aal2"), None),
    ("require_fresh", ("15m", "aal2"), login(14, acr="aal1"), {**FRESH, "acr_values": "aal2"}),
    ("require_fresh", ("15m", "aal2"), login(16, acr="aal2"), {**FRESH, "acr_values": "aal2"}),
    ("require_level", ("aal2", "aal3"), login(600, acr="aal3"), None),
    ("require_level", ("aal2", "aal3"), login(0, acr="aal1"), LEVEL),
    ("require_level", ("aal2", "aal3"), login(0), LEVEL),
    ("require_level", ("aal2",), session(auth={"acr": "aal2"}, act=STAFF), {"code": "impersonated"}),
)


class RequirementTests(SimpleTestCase):
    def check(self, answer: HttpResponse, body: Dict[str, Any], refusal: Any) -> None:
        if refusal is None:
            self.assertEqual(answer.status_code, 200)
            return
        self.assertEqual(answer.status_code, 403)
        self.assertEqual({name: body.get(name) for name in refusal}, refusal)
        if refusal["code"] == "impersonated":
            self.assertNotIn("WWW-Authenticate", answer)
            return
        wanted = ["max_age=900"] if "max_age" in refusal else []
        wanted += [f'acr_values="{refusal["acr_values"]}"'] if "acr_values" in refusal else []
        self.assertEqual(answer["WWW-Authenticate"], CHALLENGE + ", ".join(wanted))

    def test_a_view_accepts_a_login_that_is_recent_or_strong_enough(self) -> None:
        async def coroutine(request: Any) -> HttpResponse:
            return HttpResponse("{}")

        for name, arguments, shown, refusal in CASES:
            decorate = getattr(decorators, name)(*arguments)
            for view in (decorate(lambda request: HttpResponse("{}")), async_to_sync(decorate(coroutine))):
                with self.subTest(name, refusal=refusal):
                    request = RequestFactory().get("/")
                    request.user_session = shown
                    answer = view(request)
                    self.check(answer, json.loads(answer.content), refusal)

    def test_a_view_of_rest_framework_does_the_same(self) -> None:
        for name, arguments, shown, refusal in CASES:

            class Known(BaseAuthentication):
                def authenticate(self, request: Any) -> Any:
                    return "ada", shown

            class View(APIView):
                authentication_classes = [Known]
                permission_classes = [AllowAny & getattr(permissions, name)(*arguments)]

                def get(self, request: Any) -> Response:
                    return Response({})

            with self.subTest(name, refusal=refusal):
                answer = View.as_view()(APIRequestFactory().get("/"))
                answer.render()
                self.check(answer, json.loads(answer.content), refusal)

    def test_who_is_not_logged_in_has_to_log_in(self) -> None:
        view = decorators.refuse_impersonation(lambda request: HttpResponse())
        for shown in (None, session(user_id=None)):
            request = RequestFactory().get("/")
            request.user_session = shown
            answer = view(request)
            self.assertEqual((answer.status_code, answer["WWW-Authenticate"]), (401, "Session"))

    def test_a_view_never_gets_another_user_than_the_checked_one(self) -> None:
        def call(view: Any, user: Any, before: Any = id) -> Any:
            request = RequestFactory().get("/")
            request.session, request.user_session = {}, session(user_id="7", auth={"time": NOW.isoformat()})
            AuthenticationMiddleware(view).process_request(request)
            with mock.patch("django.contrib.auth.get_user", return_value=user) as get_user:
                with mock.patch("django.contrib.auth.aget_user", mock.AsyncMock(return_value=user), create=True):
                    before(request)
                    answer = decorators.require_fresh("15m")(view)(request)
            return answer.status_code, answer.content if answer.status_code == 200 else None, get_user.called

        async def read_async(request: Any) -> Any:
            return await request.auser()

        readers = [lambda request: request.user.pk]
        if django.VERSION >= (5, 0):
            readers.append(lambda request: async_to_sync(read_async)(request).pk)
        for read in readers:

            def view(request: Any, read: Any = read) -> HttpResponse:
                return HttpResponse(str(read(request)))

            for before in (id, read):  # login_required reads the user before the decorator runs
                self.assertEqual(call(view, User(pk=7), before)[:2], (200, b"7"))
                self.assertEqual(call(view, AnonymousUser(), before)[:2], (200, b"None"))
            self.assertEqual(call(view, User(pk=8), read)[:2], (403, None))
            self.assertEqual(call(view, User(pk=8))[:2], (200, b"None"))
        self.assertEqual(call(lambda _: HttpResponse(), User(pk=8)), (200, b"", False))  # costs no read

    def test_a_refused_call_is_no_fault_of_the_site(self) -> None:
        middleware = SessionMiddleware(lambda request: HttpResponse())

        def answer(error: HoldfastError) -> Any:
            return middleware.process_exception(RequestFactory().get("/"), error)

        with self.assertLogs("django_holdfast", "WARNING"):
            response = answer(HoldfastError("invalid_request", "reason is required", 400))
            self.assertEqual((response.status_code, json.loads(response.content)["detail"]), (400, "reason is required"))
            self.assertEqual(answer(HoldfastError("version_conflict", status=409)).status_code, 409)
            self.assertEqual(answer(UnavailableError("no_leader", status=503)).status_code, 503)
        self.assertIsNone(answer(HoldfastError("key_invalid", status=401)))
        self.assertIsNone(answer(HoldfastError("unexpected_answer", status=404)))

    def test_durations_have_the_usual_spellings(self) -> None:
        cases = json.loads((ROOT / "client/testdata/durations.json").read_text("utf-8"))
        for case in cases["valid"]:
            with self.subTest(case["text"]):
                self.assertEqual(parse_duration(case["text"]), timedelta(seconds=case["seconds"]))
        for given in (900, timedelta(minutes=15)):
            self.assertEqual(parse_duration(given), timedelta(minutes=15))
        self.assertEqual([seconds(given) for given in ("15 min", 900.5, None)], ["900s", "900s", None])
        for given in cases["invalid"]:
            with self.subTest(given), self.assertRaises(ValueError):
                decorators.require_fresh(given)
        for refused in (
            lambda: decorators.require_fresh(0),
            decorators.require_level,
            lambda: decorators.require_level(""),
        ):
            self.assertRaises(ValueError, refused)
