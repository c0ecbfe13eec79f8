"""Tests of new logins, of staff who acts for users, and of short tokens, with real nodes."""

from datetime import datetime, timedelta, timezone
from time import monotonic
from typing import Any
from unittest import mock

from django.test import TestCase, override_settings

from django_holdfast.client import ImpersonatedError, SessionInvalidError, UnavailableError
from django_holdfast._site.conf import get_holdfast
from django_holdfast.services import SessionService
from django_holdfast.tokens import InvalidToken, get_verifier
from django_holdfast.tokensource import TokenSource

from .cluster import until
from .runner import ClusterRunner, new_user

QUARTER = timedelta(minutes=15)


def wait_for_levels(user: Any) -> None:
    """Waits until the cluster stores the level of a login, because all nodes know that all others can."""
    until("the level of a login", lambda: SessionService.create_session(user, auth={"acr": "a"}).auth["acr"])


class StepUpTests(TestCase):
    def setUp(self) -> None:
        self.ada = new_user("ada", password="countess")
        self.addCleanup(SessionService.invalidate_all_sessions, self.ada)
        wait_for_levels(self.ada)

    def test_a_login_is_recent_and_can_be_renewed(self) -> None:
        session = SessionService.create_session(self.ada, {"n": 1})
        self.assertTrue(session.is_fresh(QUARTER))
        before = (datetime.now(timezone.utc) - timedelta(hours=1)).isoformat()
        session = SessionService.create_session(self.ada, {"n": 1}, auth={"time": before, "acr": "aal1"})
        self.assertFalse(session.is_fresh(QUARTER))
        old_token, session_id = session.token, session.id
        stepped = SessionService.step_up(session, {"acr": "aal2", "amr": ["pwd", "otp"]})
        self.assertIs(stepped, session)
        self.assertEqual((session.id, session.data), (session_id, {"n": 1}))
        self.assertEqual((session.auth["acr"], session.auth["amr"]), ("aal2", ["pwd", "otp"]))
        self.assertTrue(session.is_fresh(QUARTER))
        self.assertNotEqual(session.token, old_token)
        self.assertEqual(SessionService.get_session(old_token).auth["acr"], "aal1")
        SessionService.invalidate_session(session)
        self.assertIsNone(SessionService.step_up(session))

    def test_a_browser_gets_the_new_token(self) -> None:
        self.client.post("/api/login/")
        first = self.client.cookies["holdfast"].value
        self.assertEqual(self.client.post("/api/again/").status_code, 200)
        self.assertNotIn(self.client.cookies["holdfast"].value, ("", first))
        self.assertEqual(self.client.get("/api/me/").json()["user"], "ada")

    def test_staff_acts_for_a_user_with_fewer_rights(self) -> None:
        grace = new_user("grace")
        staff = SessionService.create_session(grace)
        before = SessionService.create_session(self.ada)
        self.ada.refresh_from_db()
        login = self.ada.last_login
        session = SessionService.impersonate(staff, self.ada, "ticket 7", data={"n": 1}, lifetime=timedelta(minutes=10))
        self.assertEqual((session.user, session.data), (self.ada, {"n": 1}))
        self.assertEqual(session.act, {"sub": str(grace.pk), "sid": staff.id, "reason": "ticket 7"})
        self.assertLessEqual(session.absolute_expires_at - session.created_at, timedelta(minutes=10))
        self.assertEqual(SessionService.validate_session(session.token).act, session.act)
        self.ada.refresh_from_db()
        self.assertEqual(self.ada.last_login, login)
        with self.assertRaises(ImpersonatedError):
            SessionService.step_up(session)
        headers = {"HTTP_AUTHORIZATION": f"Session {session.token}"}
        self.assertEqual(self.client.get("/api/me/", **headers).json()["user"], "ada")
        answer = self.client.post("/api/again/", **headers)
        self.assertEqual((answer.status_code, answer.json()["code"]), (403, "impersonated"))
        (event,) = SessionService.get_session_events(session_id=session.id)
        self.assertEqual(event.act, {"sub": str(grace.pk)})
        SessionService.invalidate_session(staff)
        self.assertIsNone(SessionService.validate_session(session.token))
        self.assertEqual(SessionService.get_session(before), before)


class ShortTokenTests(TestCase):
    def setUp(self) -> None:
        self.ada = new_user("ada", password="countess")
        self.addCleanup(SessionService.invalidate_all_sessions, self.ada)
        wait_for_levels(self.ada)

    def test_a_session_has_a_profile_and_provider_tokens(self) -> None:
        session = SessionService.create_session(self.ada, app="wiki", name="ada", groups=["staff"])
        self.assertEqual((session.app, session.email, session.name, session.groups), ("wiki", None, "ada", ("staff",)))
        SessionService.set_provider_tokens(session, {"access_token": "access", "token_type": "Bearer"})
        self.assertEqual(SessionService.get_access_token(session), "access")

    def test_another_service_recognizes_the_user(self) -> None:
        auth = {"time": "2026-01-01T12:00:00Z", "acr": "aal2", "amr": ["otp"]}
        session = SessionService.create_session(self.ada, tenant_id="shop", auth=auth)
        text = TokenSource("orders", lifetime="1m").token(session)
        with override_settings(HOLDFAST={"ADDRESSES": ClusterRunner.cluster.addresses, "TOKEN_AUDIENCE": "orders"}):
            token = get_verifier().verify(text)
        self.assertEqual((token.user_id, token.session_id, token.tenant_id), (str(self.ada.pk), session.id, "shop"))
        self.assertEqual((token.acr, token.amr, token.act, token.data), ("aal2", ("otp",), None, {}))
        self.assertEqual(token.authenticated_at, datetime(2026, 1, 1, 12, tzinfo=timezone.utc))
        with override_settings(HOLDFAST={**ClusterRunner.settings(), "TOKEN_AUDIENCE": "mail"}):
            self.assertRaises(InvalidToken, get_verifier().verify, text)

    def test_a_source_renews_a_token_in_time_and_keeps_the_old_one_during_an_outage(self) -> None:
        session, source = SessionService.create_session(self.ada), TokenSource("orders", lifetime="3m")
        first, transport, trouble = source.token(session), get_holdfast().transport, UnavailableError("no_leader")

        def later(seconds: float) -> Any:
            return mock.patch("django_holdfast.tokensource.monotonic", return_value=monotonic() + seconds)

        with later(110):
            self.assertEqual(source.token(session), first)
        with later(130):
            with mock.patch.object(transport, "call_within", side_effect=trouble) as call:
                self.assertEqual([source.token(session), source.token(session)], [first, first])
                self.assertEqual(call.call_count, 1)
        with later(140):
            second = source.token(session)
            self.assertNotEqual(second, first)
        with later(400), mock.patch.object(transport, "call_within", side_effect=trouble):
            self.assertRaises(UnavailableError, source.token, session)
        SessionService.update_session_data(session, {"n": 1})
        self.assertNotIn(source.token(session), (first, second))
        SessionService.invalidate_session(session)
        with later(400), self.assertRaises(SessionInvalidError):
            source.token(session)
