"""Tests of sessions with a token: SessionService, the middleware and the authentication for REST framework."""

import asyncio
import json
from datetime import datetime, timedelta
from typing import Callable
from unittest import mock

from django.contrib.auth import get_user_model, logout
from django.contrib.auth.backends import ModelBackend
from django.contrib.auth.signals import user_logged_in
from django.contrib.sessions.backends.base import UpdateError
from django.core.cache import cache
from django.core.management import call_command
from django.db import OperationalError, connection, transaction
from django.http import HttpRequest, HttpResponse, QueryDict
from django.test import RequestFactory, TestCase, TransactionTestCase, modify_settings, override_settings
from django.utils import timezone
from django.utils.functional import SimpleLazyObject
from rest_framework.serializers import ModelSerializer
from rest_framework.test import APIClient

from django_holdfast._token_sessions import passwords
from django_holdfast.client import HoldfastError, SessionInvalidError, UnavailableError, VersionConflictError
from django_holdfast.client.node import Answer
from django_holdfast._site.conf import get_holdfast
from django_holdfast.middleware import SessionMiddleware
from django_holdfast.models import UserSession
from django_holdfast.services import SessionService
from django_holdfast.sessions import SessionStore
from django_holdfast.client.sessions import with_time

from .runner import ClusterRunner, new_user
from .test_shared import configured, cookies_set, frontend_login, is_live


class OwnBackend:
    """A backend like the one in Django's manual, which ignores ``is_active``."""

    def get_user(self, user_id):
        return get_user_model().objects.filter(pk=user_id).first()


class SuspendingBackend(ModelBackend):
    def user_can_authenticate(self, user: object) -> bool:
        return False


def give_logins_a_token(get_response: Callable[..., HttpResponse]) -> Callable[..., HttpResponse]:
    def middleware(request: HttpRequest) -> HttpResponse:
        if request.user.is_authenticated and request.user_session is None:
            SessionService.create_session(request.user, request=request)
        return get_response(request)

    return middleware


class ServiceTests(TestCase):
    def setUp(self):
        self.ada = new_user("ada", password="countess")
        self.addCleanup(SessionService.invalidate_all_sessions, self.ada)
        self.session = SessionService.create_session(self.ada, {"plan": "free"}, idle_timeout=1800, tenant_id="shop")

    def test_a_lazy_users_login_is_sent_by_the_model(self) -> None:
        with mock.patch.object(user_logged_in, "send_robust", return_value=[]) as send:
            SessionService.create_session(SimpleLazyObject(lambda: self.ada))  # like request.user
        self.assertIs(send.call_args.kwargs["sender"], get_user_model())

    def test_a_session_is_created_found_changed_and_ended(self):
        session = self.session
        self.assertEqual((session.user, session.data, session.tenant_id), (self.ada, {"plan": "free"}, "shop"))
        self.assertAlmostEqual(session.idle_expires_at - session.created_at, timedelta(minutes=30))
        for whose in (session, session.token, session.id):
            self.assertEqual(SessionService.get_session(whose), session)
            updated = SessionService.update_session_data(whose, {"plan": "pro", "seats": 3})
            self.assertEqual(updated.data, {"plan": "pro", "seats": 3})
            self.assertEqual(
                SessionService.update_session_data(whose, {"plan": "free", "seats": None}).data, {"plan": "free"}
            )
        self.assertEqual(SessionService.validate_session(session.token).token, session.token)
        self.assertTrue(SessionService.invalidate_session(session))
        for gone in (session, session.token, session.id, "hfs_made.up", "made up", "", None):
            self.assertIsNone(SessionService.get_session(gone))
            self.assertIsNone(SessionService.update_session_data(gone, {"n": 1}))
            self.assertIsNone(SessionService.refresh_session(gone))
        self.assertFalse(SessionService.invalidate_session(session.id))

    def test_from_browser_needs_the_token(self):
        with self.assertRaisesRegex(HoldfastError, "from_browser needs the session's token"):
            SessionService.update_session_data(self.session.id, {"plan": "pro"}, from_browser=True)

    def test_whoever_was_slower_learns_of_it(self):
        version = self.session.version
        SessionService.update_session_data(self.session, {"n": 1}, if_version=version)
        self.assertEqual((self.session.data["n"], self.session.version), (1, version + 1))
        with self.assertRaises(VersionConflictError):
            SessionService.update_session_data(self.session, {"n": 2}, if_version=version)

    def test_a_user_is_logged_out_everywhere_with_djangos_own_sessions(self):
        other = SessionService.create_session(self.ada)
        browser = self.client_class()
        browser.force_login(self.ada)
        active = SessionService.get_active_sessions(self.ada, current=other)
        self.assertEqual([session.is_current for session in active], [True, False, None])
        self.assertEqual({session.user for session in active}, {self.ada})
        self.assertEqual(SessionService.invalidate_all_sessions(self.ada, keep=other), 2)
        self.assertEqual(SessionService.get_active_sessions(self.ada), [other])
        browser.force_login(self.ada)
        self.assertEqual(SessionService.invalidate_all_sessions(self.ada, keep=browser.session), 1)
        (own,) = SessionService.get_active_sessions(self.ada)
        self.assertTrue(SessionService.invalidate_session(own))
        self.assertFalse(SessionService.invalidate_session(own.id))

    def test_keep_takes_a_token_and_rejects_what_it_cannot_keep(self) -> None:
        other, ended = SessionService.create_session(self.ada), SessionService.create_session(self.ada)
        SessionService.invalidate_session(ended)
        for keep in (other.id, SessionService.get_session(other.id), True, [other], ended.token):
            with self.subTest(keep), self.assertRaises(SessionInvalidError if keep == ended.token else TypeError):
                SessionService.invalidate_all_sessions(self.ada, keep=keep)
        self.assertEqual(SessionService.invalidate_all_sessions(self.ada, keep=other.token), 1)
        self.assertTrue(is_live(other))
        for keep in (False, ""):
            session = SessionService.create_session(self.ada)
            SessionService.invalidate_all_sessions(self.ada, keep=keep)
            self.assertFalse(is_live(session))

    def test_sessions_end_when_the_password_changes_but_for_the_one_that_has_changed_it(self):
        here, other = SessionService.create_session(self.ada), SessionService.create_session(str(self.ada.pk))
        self.assertEqual(SessionService.validate_session(other.token), other)
        self.ada.set_password("another one")
        old = here.token
        kept = SessionService.update_session_auth_hash(here, self.ada)
        self.assertEqual(SessionService.validate_session(old), here)  # the old token works until ada.save()
        self.ada.save()
        for session in (self.session, other):
            self.assertIsNone(SessionService.validate_session(session.token))
            self.assertIsNone(SessionService.get_session(session.id))
        self.assertEqual(SessionService.validate_session(kept.token), here)
        self.ada.set_password("a third one")
        self.ada.save()
        self.assertIsNone(SessionService.validate_session(kept.token))
        self.assertIsNone(SessionService.update_session_auth_hash(kept, self.ada))

    def test_a_browser_cannot_keep_its_session_alive_after_a_change_of_the_password(self):
        data = {key: None for key in self.session.data}
        SessionService.update_session_data(self.session, data, from_browser=True)
        self.ada.set_password("another one")
        self.ada.save()
        self.assertIsNone(SessionService.validate_session(self.session.token))

    def test_a_change_of_the_secret_key_ends_no_session_while_the_old_one_is_a_fallback(self):
        User = get_user_model()
        old = self.ada.get_session_auth_hash()
        # The first call accepts the old hash, and stores the new one. The second call then needs only the new one.
        with mock.patch.object(User, "get_session_auth_hash", return_value="new"):
            with mock.patch.object(User, "get_session_auth_fallback_hash", return_value=[old], create=True):
                self.assertEqual(SessionService.validate_session(self.session.token), self.session)
            self.assertEqual(SessionService.validate_session(self.session.token), self.session)

    def test_a_session_that_another_service_has_begun_outlives_a_change_of_the_password(self):
        body = {"user_id": str(self.ada.pk)}
        token = json.loads(get_holdfast().write("POST", "/api/sessions/create/", body).body)["token"]
        self.ada.set_password("another one")
        self.ada.save()
        self.assertEqual(SessionService.validate_session(token).user, self.ada)

    def test_a_session_of_a_site_with_another_secret_key_goes_on(self):
        with override_settings(SECRET_KEY="of another site"):
            self.assertEqual(SessionService.validate_session(self.session.token), self.session)
            other = SessionService.create_session(self.ada)
        self.assertEqual(SessionService.validate_session(other.token), other)

    def test_another_secret_key_rejects_a_session_with_another_password_without_ending_it(self) -> None:
        kept, without_digest = SessionService.create_session(self.ada), SessionService.create_session(self.ada)
        lines = passwords.get_items().get(without_digest.id).value.split(b"\n")
        passwords.get_items().put(without_digest.id, b"\n".join(each for each in lines if b"digest:" not in each), 60)

        def accepted() -> list:
            with override_settings(SECRET_KEY="a new key"):
                sessions = self.session, kept, without_digest
                return [SessionService.validate_session(each.token) is not None for each in sessions]

        self.ada.set_password("another one")
        SessionService.update_session_auth_hash(kept, self.ada)
        self.assertEqual(accepted(), [True, True, True])
        self.ada.save()
        self.assertEqual(accepted(), [False, True, True])
        self.assertTrue(is_live(self.session))

    def test_a_login_is_signalled(self):
        self.ada.refresh_from_db()
        self.assertLess(timezone.now() - self.ada.last_login, timedelta(minutes=5))
        logins = []
        receiver = lambda sender, request, user, **_: logins.append((sender, request, user))  # noqa: E731
        user_logged_in.connect(receiver)
        self.addCleanup(user_logged_in.disconnect, receiver)
        SessionService.create_session(self.ada)
        SessionService.create_session(data={"cart": []})
        self.assertEqual(logins, [(type(self.ada), None, self.ada)])

    def test_a_login_without_a_request_does_not_fail_with_a_receiver_that_needs_one(self):
        receiver = lambda request, **_: request.META["REMOTE_ADDR"]  # noqa: E731
        user_logged_in.connect(receiver)
        self.addCleanup(user_logged_in.disconnect, receiver)
        with self.assertLogs("django_holdfast", "WARNING") as logs:
            session = SessionService.create_session(self.ada)
        self.assertEqual(SessionService.validate_session(session.token).user, self.ada)
        self.assertIn("without a request", logs.output[0])

    def test_half_an_emoji_in_a_name_is_replaced(self):
        session = SessionService.create_session(self.ada, {"name \ud83d": "Ada \ud83d", "smile": "\ud83d\ude00"})
        self.assertEqual(session.data, {"name \ufffd": "Ada \ufffd", "smile": "\U0001f600"})
        SessionService.create_session("ada \ud83d")
        self.assertEqual(SessionService.invalidate_all_sessions("ada \ud83d"), 1)

    def test_a_webhook_changes_all_sessions_of_a_user(self):
        other = SessionService.create_session(self.ada)
        self.assertEqual(SessionService.update_user_data(self.ada, {"plan": "team"}), 2)
        self.assertEqual(SessionService.get_session(other).data, {"plan": "team"})

    def test_a_patch_must_be_a_mapping(self) -> None:
        updates = {SessionService.update_user_data: self.ada, SessionService.update_session_data: self.session}
        for update, whose in updates.items():
            update(whose, QueryDict(f"plan={update.__name__}"))
            self.assertEqual(SessionService.get_session(self.session).data["plan"], update.__name__)
            for patch in (None, "plan", [1]):
                with self.subTest(patch), self.assertRaisesRegex(HoldfastError, "invalid_request: .* JSON object"):
                    update(whose, patch)

    def test_what_has_happened_is_known(self):
        SessionService.invalidate_session(self.session)
        events = SessionService.get_session_events(session_id=self.session.id)
        self.assertEqual([event.type for event in events], ["created", "revoked"])
        self.assertGreater(SessionService.get_statistics()["created"], 0)

    def test_a_missing_id_selects_no_events(self):
        for missing in ({"user": ""}, {"user": None}, {"session_id": None}):
            self.assertEqual(SessionService.get_session_events(**missing), [])
        self.assertTrue(SessionService.get_session_events())
        with self.assertRaises(HoldfastError):
            SessionService.get_session_events(session_id="")

    def test_a_service_key_need_not_clean_up_and_an_operator_key_can(self):
        self.assertIsNone(SessionService.cleanup_expired_sessions())
        cluster = ClusterRunner.cluster
        with override_settings(HOLDFAST={"ADDRESSES": cluster.addresses, "KEY": cluster.operator_key}):
            self.assertGreaterEqual(SessionService.cleanup_expired_sessions(), 0)

    def test_users_may_be_known_by_another_field(self):
        with override_settings(HOLDFAST={**ClusterRunner.settings(), "USER_ID_FIELD": "username"}):
            session = SessionService.create_session(self.ada)
            self.assertEqual((session.user_id, session.user), ("ada", self.ada))
            self.client.force_login(self.ada)
            self.assertEqual(SessionService.invalidate_all_sessions("ada"), 2)

    def test_the_models_serialize_and_have_no_table(self):
        class Serializer(ModelSerializer):
            class Meta:
                model = UserSession
                fields = ["id", "data", "device"]

        self.assertEqual(Serializer(self.session).data["data"], {"plan": "free"})
        self.assertNotIn(self.session.token, str(Serializer(self.session).data))
        with self.assertRaisesRegex(NotImplementedError, "SessionService"):
            UserSession.objects.filter(user_id=1)
        with mock.patch("sys.stdout"):
            call_command("dumpdata")
            call_command("dumpdata", "--all")


def abort_like_postgresql(execute: Callable[..., object], *query: object) -> object:
    with transaction.mark_for_rollback_on_error():
        return execute(*query)


class UserQueryTests(TransactionTestCase):
    def test_a_coroutine_can_validate_a_frontends_session(self) -> None:
        async def is_valid(token: str) -> bool:
            return SessionService.validate_session(token) is not None

        token = frontend_login(new_user("ada").pk).token
        self.assertTrue(asyncio.run(is_valid(token)))
        get_user_model().objects.update(is_active=False)
        self.assertFalse(asyncio.run(is_valid(token)))

    def test_a_missing_table_has_no_users_but_other_errors_are_raised(self) -> None:
        ada = new_user("ada")
        own, frontends = SessionService.create_session(ada), frontend_login(ada.pk)
        for table in ("auth_user", '"other_schema"."auth_user"'):
            with mock.patch("django_holdfast._site.users.find", side_effect=OperationalError("auth_user is locked")):
                with mock.patch.object(ada._meta, "db_table", table), self.assertRaises(OperationalError):
                    SessionService.validate_session(frontends.token)
        with transaction.atomic(), connection.cursor() as cursor:
            cursor.execute(f"DROP TABLE {ada._meta.db_table}")
            self.assertEqual([SessionService.validate_session(each.token) for each in (own, frontends)], [None, frontends])
            with connection.execute_wrapper(abort_like_postgresql):
                self.assertEqual(SessionService.validate_session(frontends.token), frontends)
            self.assertFalse(transaction.get_rollback())
            transaction.set_rollback(True)


class RestTests(TestCase):
    """The tests send requests to the views in urls.py."""

    def setUp(self):
        self.ada = new_user("ada", password="countess")
        self.browser = APIClient(enforce_csrf_checks=True)
        self.addCleanup(SessionService.invalidate_all_sessions, self.ada)

    def test_who_shows_no_token_is_asked_for_one(self):
        answer = self.browser.get("/api/me/")
        self.assertEqual((answer.status_code, answer["WWW-Authenticate"]), (401, "Session"))

    def test_a_token_in_the_header_needs_no_csrf_token(self):
        session = SessionService.create_session(self.ada)
        self.browser.credentials(HTTP_AUTHORIZATION=f"Session {session.token}")
        answer = self.browser.get("/api/me/")
        self.assertEqual(answer.data, {"user": "ada", "session": session.id})
        self.assertIn("Cookie", answer["Vary"])
        self.assertEqual(self.browser.post("/api/me/").status_code, 200)
        SessionService.invalidate_session(session)
        answer = self.browser.get("/api/me/")
        self.assertEqual((answer.status_code, answer["WWW-Authenticate"]), (401, "Session"))

    def test_a_guests_token_in_the_header_has_not_ended(self) -> None:
        response = self.browser.get("/api/me/", HTTP_AUTHORIZATION=f"Session {SessionService.create_session().token}")
        self.assertEqual(response.data["detail"].code, "not_authenticated")  # so views that allow guests accept it

    def test_wrong_tokens_are_refused_alike(self):
        answers = set()
        for token in ("hfs_00000000-0000-0000-0000-000000000000.x", "nonsense", "a\x00b", "\u2713", "x" * 5000, "hfs_a." + "x" * 60_000):
            answer = self.browser.get("/api/me/", HTTP_AUTHORIZATION=f"Session {token}")
            answers.add((answer.status_code, answer["WWW-Authenticate"], answer.content))
        self.assertEqual(len(answers), 1)
        self.assertEqual(answers.pop()[:2], (401, "Session"))

    def test_a_public_id_is_no_token(self):
        session = SessionService.create_session(self.ada)
        for shown in (session.id, f"hfs_{session.id}", f"hfs_{session.id}.", f" {session.id}"):
            with self.subTest(shown):
                self.assertIsNone(SessionService.validate_session(shown))
                self.assertEqual(self.browser.get("/api/me/", HTTP_AUTHORIZATION=f"Session {shown}").status_code, 401)
                self.browser.cookies["holdfast"] = shown
                self.assertEqual(self.browser.get("/api/me/").status_code, 401)
                self.browser.cookies.clear()
        self.assertEqual(SessionService.validate_session(session.token), session)

    def accepting(self, session):
        """Returns the views that accept a session's user."""
        header = {"HTTP_AUTHORIZATION": f"Session {session.token}"}
        pages = {path: self.browser.get(path, **header) for path in ("/api/me/", "/token/", "/async/token/", "/fresh/")}
        return [path for path, page in pages.items() if page.status_code == 200 and page.content != b"nobody"]

    def test_an_inactive_user_is_out_until_they_are_active_again(self):
        for session in (SessionService.create_session(self.ada), frontend_login(self.ada.pk)):
            before = self.accepting(session)
            get_user_model().objects.update(is_active=False)
            self.assertEqual(self.accepting(session), [])
            get_user_model().objects.update(is_active=True)
            self.assertEqual(self.accepting(session), before)
            self.assertIn("/async/token/", before)

    def test_a_backend_may_reject_active_users(self) -> None:
        own, frontends = SessionService.create_session(self.ada), frontend_login(self.ada.pk)
        strict, usual = f"{__name__}.SuspendingBackend", "django.contrib.auth.backends.ModelBackend"
        for backends, session, is_accepted in (([strict], own, False), ([strict, usual], own, True), ([strict], frontends, True)):
            with self.subTest(backends), override_settings(AUTHENTICATION_BACKENDS=backends):
                self.assertEqual(bool(self.accepting(session)), is_accepted)
        for backends in ([strict], []):  # a site whose backends are only for staff, or that has none
            with override_settings(AUTHENTICATION_BACKENDS=backends):
                self.assertIn("/api/me/", self.accepting(SessionService.create_session(self.ada)))

    def test_a_backend_may_accept_inactive_users(self):
        session = SessionService.create_session(self.ada)
        get_user_model().objects.update(is_active=False)
        usual, lenient = "django.contrib.auth.backends.ModelBackend", "django.contrib.auth.backends.AllowAllUsersModelBackend"
        own = f"{__name__}.OwnBackend"
        for backends, is_accepted in (([usual, lenient], True), ([own], True), ([usual, own], False)):
            with self.subTest(backends), override_settings(AUTHENTICATION_BACKENDS=backends):
                self.assertEqual("/fresh/" in self.accepting(session), is_accepted)

    def test_a_user_id_may_be_too_large_for_the_database(self) -> None:
        self.assertIn("/token/", self.accepting(frontend_login("108234567890123456789")))  # like Google's subjects

    def test_an_inactive_users_logout_holds(self):
        session = SessionService.create_session(self.ada)
        get_user_model().objects.update(is_active=False)
        for shown, is_ended in ((session.id, False), (session.token, True)):
            self.browser.post("/api/logout/", HTTP_COOKIE=f"holdfast={shown}")
            self.assertEqual(SessionService.get_session(session) is None, is_ended)

    def test_a_deleted_user_is_out_but_one_who_never_had_a_row_is_not(self):
        session = SessionService.create_session(self.ada)
        get_user_model().objects.all().delete()
        self.assertEqual(self.accepting(session), [])
        self.assertIn("/fresh/", self.accepting(SessionService.create_session("visitor", auth=with_time(None))))

    def test_a_user_whose_second_login_fails_stays_logged_in(self) -> None:
        self.browser.raise_request_exception = False
        self.browser.post("/api/login/")
        new_user("grace")
        for name, status in (("ada", 200), ("grace", 401)):
            with mock.patch("tests.urls.Response", side_effect=ZeroDivisionError), self.assertLogs("django.request"):
                self.browser.post(f"/api/login/?user={name}")
            self.assertEqual(self.browser.get("/api/me/").status_code, status)

    def test_a_browser_logs_in_with_a_cookie_and_writes_with_a_csrf_token(self):
        self.assertEqual(self.browser.post("/api/login/").status_code, 200)
        cookie = self.browser.cookies["holdfast"]
        self.assertTrue(cookie["httponly"])
        self.assertEqual((cookie["samesite"], cookie["path"], cookie["domain"]), ("Lax", "/", ""))
        self.assertEqual(self.browser.get("/api/me/").data["user"], "ada")
        self.assertEqual(self.browser.post("/api/me/").status_code, 403)
        csrf_token = self.browser.cookies["csrftoken"].value  # set by the login
        self.assertEqual(self.browser.post("/api/me/", HTTP_X_CSRFTOKEN=csrf_token).status_code, 200)

    def test_a_login_whose_request_fails_sets_no_cookie(self) -> None:
        self.browser.raise_request_exception = False
        with mock.patch("tests.urls.Response", side_effect=ZeroDivisionError), self.assertLogs("django.request"):
            response = self.browser.post("/api/login/")
        self.assertEqual((response.status_code, "holdfast" in response.cookies), (500, False))

    def test_a_guest_keeps_their_data_if_their_login_fails(self) -> None:
        guest = SessionService.create_session(None, {"cart": ["book"]}, tenant_id="shop", writable_keys=["cart"])
        self.browser.cookies["holdfast"], self.browser.raise_request_exception = guest.token, False
        with mock.patch("tests.urls.Response", side_effect=ZeroDivisionError), self.assertLogs("django.request"):
            self.browser.post("/api/login/")
        kept = SessionService.validate_session(self.browser.cookies["holdfast"].value)
        self.assertEqual((kept.user_id, kept.data, kept.tenant_id, kept.writable_keys), (None, guest.data, "shop", ["cart"]))

    def test_a_guests_session_keeps_open_forms_valid(self) -> None:
        request = self.client.get("/public/").wsgi_request
        request.META["CSRF_COOKIE"] = "of the open page"
        SessionService.create_session(request=request)
        self.assertEqual(request.META["CSRF_COOKIE"], "of the open page")

    def test_a_guest_without_a_csrf_token_gets_one(self) -> None:
        request = self.client.get("/public/").wsgi_request
        SessionService.create_session(request=request)
        self.assertIn("CSRF_COOKIE", request.META)

    def test_a_page_of_another_site_cannot_log_its_visitor_in(self):
        mine = new_user("grace")
        self.browser.post("/api/login/?user=grace")
        cookie = self.browser.cookies["holdfast"].value
        for headers in (
            {"HTTP_ORIGIN": "https://evil.example", "HTTP_SEC_FETCH_SITE": "cross-site"},
            {"HTTP_ORIGIN": "https://evil.example"},
            {"HTTP_ORIGIN": "http://evil.testserver", "HTTP_SEC_FETCH_SITE": "same-site"},
            {"HTTP_ORIGIN": "https://testserver.evil.example"},
            {"HTTP_ORIGIN": "null"},
            {"HTTP_REFERER": "https://evil.example/form"},
            {"HTTP_SEC_FETCH_SITE": "cross-site"},
        ):
            with self.subTest(headers), self.assertLogs("django_holdfast", "WARNING") as logs:
                answer = self.browser.post("/api/login/", **headers)
                self.assertEqual((answer.status_code, len(answer.cookies)), (200, 0))
                self.assertIn("CSRF_TRUSTED_ORIGINS", logs.output[0])
                self.assertEqual(SessionService.validate_session(answer.data["token"]).user, self.ada)
                self.assertEqual(SessionService.validate_session(cookie).user, mine)

    def test_a_login_without_a_cookie_names_origin_and_host(self) -> None:
        with self.assertLogs("django_holdfast", "WARNING") as logs:
            self.browser.post("/api/login/", HTTP_ORIGIN="http://shop.example:8080", HTTP_HOST="shop.example")
        self.assertIn('(Origin "http://shop.example:8080", Host "shop.example")', logs.output[0])

    def test_a_visitor_who_follows_a_link_or_comes_back_from_an_identity_provider_is_logged_in(self):
        headers = {"HTTP_REFERER": "https://login.example/", "HTTP_SEC_FETCH_SITE": "cross-site"}
        self.browser.get("/api/login/", **headers)
        self.assertEqual(self.browser.get("/api/me/").data["user"], "ada")

    # Django 4.0 and later need entries with a scheme. Django 3.2 needs them without a scheme.
    @override_settings(CSRF_TRUSTED_ORIGINS=["https://*.shop.example", "app.example"])
    def test_a_page_of_this_site_or_a_trusted_one_logs_its_visitor_in(self):
        for headers in (
            {"HTTP_ORIGIN": "http://testserver"},
            {"HTTP_ORIGIN": "null", "HTTP_SEC_FETCH_SITE": "same-origin"},
            {"HTTP_REFERER": "http://testserver/login/"},
            {"HTTP_ORIGIN": "https://www.shop.example", "HTTP_SEC_FETCH_SITE": "cross-site"},
            {"HTTP_ORIGIN": "https://app.example"},
        ):
            with self.subTest(headers):
                browser = APIClient()
                browser.post("/api/login/", **headers)
                self.assertEqual(browser.get("/api/me/").data["user"], "ada")

    @modify_settings(
        MIDDLEWARE={
            "prepend": "django.middleware.cache.UpdateCacheMiddleware",
            "append": "django.middleware.cache.FetchFromCacheMiddleware",
        }
    )
    def test_a_cache_keeps_what_one_user_was_told_from_others(self):
        self.addCleanup(cache.clear)
        for name in ("ada", new_user("bob").username):
            token = SessionService.create_session(get_user_model().objects.get(username=name)).token
            browser, program = APIClient(), APIClient()
            browser.cookies["holdfast"] = token
            self.assertEqual(browser.get("/api/me/").json()["user"], name)
            program.credentials(HTTP_AUTHORIZATION=f"Session {token}")
            self.assertEqual(program.get("/api/me/?by=token").json()["user"], name)

    def test_a_response_varies_if_its_view_validates_the_token_itself(self) -> None:
        def view(request: HttpRequest) -> HttpResponse:  # like an authenticator of Django Ninja
            return HttpResponse(SessionService.validate_session(request.COOKIES.get("holdfast"), request=request))

        for cookie in ("", f"holdfast={SessionService.create_session(self.ada).token}"):
            response = SessionMiddleware(view)(RequestFactory().get("/", HTTP_COOKIE=cookie))
            self.assertEqual(response.get("Vary"), "Authorization, Cookie")
        self.assertNotIn("Vary", self.browser.get("/async/public/", HTTP_COOKIE=cookie))

    def test_an_answer_varies_by_cookie_only_if_it_depends_on_the_session(self):
        self.assertNotIn("Vary", self.browser.get("/public/"))
        self.assertEqual(self.browser.get("/token/")["Vary"], "Authorization, Cookie")
        self.assertIn("Cookie", self.browser.get("/api/me/")["Vary"])  # even if the request has no token
        self.assertIn("Cookie", self.browser.post("/api/login/")["Vary"])
        for path in ("/public/", "/async/public/"):
            self.assertNotIn("Vary", self.browser.get(path))

    @override_settings(SESSION_SAVE_EVERY_REQUEST=True)
    def test_a_public_page_that_renews_the_cookie_of_djangos_session_varies_by_cookie(self):
        self.client.force_login(self.ada)
        answer = self.client.get("/public/")
        self.assertEqual(answer.cookies["sessionid"].value, self.client.session.session_key)
        self.assertEqual(answer["Vary"], "Cookie")
        self.assertNotIn("Vary", self.client_class().get("/public/"))  # without a session, the response sets no cookie

    @override_settings(SESSION_SAVE_EVERY_REQUEST=True)
    def test_a_new_token_arrives_even_if_djangos_session_is_not_saved(self) -> None:
        self.client.force_login(self.ada)
        for error, is_modified, status in (
            (UpdateError(), False, 200),
            (UpdateError(), True, 400),
            (UnavailableError("unreachable"), True, 503),
        ):
            failing = {"save": mock.Mock(side_effect=error), "modified": mock.PropertyMock(return_value=is_modified)}
            self.client.cookies["holdfast"] = frontend_login(self.ada.pk).token
            with self.subTest(status), mock.patch.multiple(SessionStore, **failing):
                with mock.patch("django_holdfast.middleware.logger"):
                    response = self.client.post("/api/again/")
                self.assertEqual((response.status_code, "holdfast" in response.cookies), (status, True))

    def test_a_session_is_looked_up_once_and_only_if_a_view_needs_it(self):
        self.browser.post("/api/login/")
        transport = get_holdfast().transport
        for path, calls in (("/public/", 0), ("/token/", 1), ("/async/token/", 1), ("/api/me/", 1)):
            with self.subTest(path), mock.patch.object(transport, "call", side_effect=transport.call) as call:
                self.assertEqual(self.browser.get(path).status_code, 200)
                paths = [each[0][0].path for each in call.call_args_list]
                self.assertEqual(paths.count("/api/sessions/current/"), calls)

    @override_settings(USE_TZ=False)
    def test_a_cookie_lives_as_long_as_its_session_whatever_this_machines_clock_says(self):
        with mock.patch("django.utils.timezone.now", return_value=datetime(2020, 2, 29)):
            self.assertEqual(self.browser.post("/api/login/").status_code, 200)
        self.assertEqual(self.browser.cookies["holdfast"]["max-age"], 86400)

    def test_a_log_out_deletes_the_cookie_and_a_session_that_is_over_does_not(self):
        self.browser.post("/api/login/")
        SessionService.invalidate_all_sessions(self.ada)
        answer = self.browser.get("/api/me/")
        self.assertEqual((answer.status_code, len(answer.cookies)), (401, 0))
        self.browser.post("/api/login/")
        for _ in range(2):
            self.assertEqual(self.browser.post("/api/logout/").status_code, 204)
        self.assertEqual(self.browser.cookies["holdfast"].value, "")

    def test_djangos_logout_ends_the_token_session(self) -> None:
        for path, is_shared, ends in (
            ("/api/djangos-logout/", False, True),
            ("/api/djangos-logout/", True, True),
            ("/logout/", False, True),
            ("/logout/", True, True),
        ):
            with self.subTest(path, is_shared=is_shared), configured(SHARED_SESSIONS=is_shared):
                session = SessionService.create_session(self.ada)
                response = self.client.post(path, HTTP_COOKIE=f"holdfast={session.token}")
                self.assertEqual((is_live(session), cookies_set(response)), (not ends, {"holdfast": ""} if ends else {}))

    def test_djangos_logout_spares_another_users_shared_session(self) -> None:
        for user, ends in ((self.ada, True), (new_user("staff"), False)):
            with self.subTest(user), configured(SHARED_SESSIONS=True):
                session = frontend_login(self.ada.pk)
                self.client.force_login(user)
                self.client.cookies["holdfast"] = session.token
                self.client.post("/logout/")
                self.assertEqual(is_live(session), not ends)

    def test_djangos_logout_spares_a_session_that_its_request_has_created(self) -> None:
        request = self.client.get("/").wsgi_request
        session = SessionService.create_session(self.ada, request=request)
        logout(request)
        self.assertTrue(is_live(session))

    def test_djangos_logout_ends_a_guests_session_only_with_a_login(self) -> None:
        guest = SessionService.create_session()
        self.client.cookies["holdfast"] = guest.token
        self.client.post("/logout/")
        self.assertTrue(is_live(guest))
        self.client.force_login(self.ada)
        self.client.post("/logout/")
        self.assertFalse(is_live(guest))

    @override_settings(SESSION_ENGINE="django.contrib.sessions.backends.db")
    def test_djangos_logout_ends_its_own_login_in_an_outage(self) -> None:
        for is_shared, status in ((False, 503), (True, 503)):
            with self.subTest(is_shared=is_shared), configured(SHARED_SESSIONS=is_shared):
                self.client.force_login(self.ada)
                self.client.cookies["holdfast"] = frontend_login(self.ada.pk).token
                with mock.patch("django_holdfast._token_sessions.operations.read", side_effect=UnavailableError("unreachable")):
                    with mock.patch("django_holdfast.middleware.logger"):
                        self.assertEqual(self.client.post("/logout/").status_code, status)
                self.assertContains(self.client.get("/"), "nobody")

    def test_another_users_login_ends_an_inactive_users_session_but_a_guests_does_not(self) -> None:
        session = SessionService.create_session(self.ada)
        get_user_model().objects.update(is_active=False)
        bob = new_user("bob")
        self.addCleanup(SessionService.invalidate_all_sessions, bob)
        for user in (None, bob):
            request = self.client.get("/public/", HTTP_COOKIE=f"holdfast={session.token}").wsgi_request
            SessionService.create_session(user, request=request)
            self.assertEqual(is_live(session), user is None)

    def test_djangos_logout_holds_for_an_inactive_user(self) -> None:
        get_user_model().objects.update(is_active=False)
        for path, is_shared in (("/logout/", False), ("/api/djangos-logout/", False), ("/api/djangos-logout/", True)):
            with self.subTest(path, is_shared=is_shared), configured(SHARED_SESSIONS=is_shared):
                session = frontend_login(self.ada.pk)
                response = self.client.post(path, HTTP_COOKIE=f"holdfast={session.token}")
                self.assertEqual((is_live(session), cookies_set(response)), (False, {"holdfast": ""}))

    @modify_settings(MIDDLEWARE={"append": f"{__name__}.give_logins_a_token"})
    def test_djangos_logout_ends_a_session_that_a_middleware_has_just_created(self) -> None:
        self.client.force_login(self.ada)
        self.client.post("/logout/")
        self.assertEqual(SessionService.get_active_sessions(self.ada), [])

    def test_djangos_logout_without_a_token_sets_no_token_cookie(self) -> None:
        self.assertEqual(cookies_set(self.client.post("/logout/")), {})

    def test_a_session_that_ends_while_a_request_runs_is_over_for_it(self):
        self.browser.post("/api/login/")
        answer = self.browser.get("/api/late/")
        self.assertEqual((answer.status_code, answer["WWW-Authenticate"]), (401, "Session"))

    def test_the_cluster_learns_of_the_browser_behind_the_proxies(self):
        with override_settings(HOLDFAST={**ClusterRunner.settings(), "TRUSTED_PROXIES": ["127.0.0.0/8", "198.51.100.0/24"]}):
            agent = "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0 \u2713\n"
            self.browser.post(
                "/api/login/", HTTP_USER_AGENT=agent, HTTP_X_FORWARDED_FOR="203.0.113.9, 192.0.2.7, 198.51.100.3"
            )
        (session,) = SessionService.get_active_sessions(self.ada)
        self.assertEqual((session.device["ip"], session.device["name"]), ("192.0.2.7", "Firefox on Linux"))

    def test_a_log_out_is_not_done_because_a_balancers_page_for_maintenance_says_200(self):
        session = SessionService.create_session(self.ada)
        page = Answer(200, {"Content-Type": "text/html"}, b"We are back soon.")
        with mock.patch.object(get_holdfast().transport, "call", return_value=page):
            with self.assertRaisesRegex(HoldfastError, "unexpected_answer"):
                SessionService.invalidate_session(session)

    def test_a_cluster_in_trouble_logs_nobody_out(self):
        self.browser.post("/api/login/")
        self.client.force_login(self.ada)
        trouble = UnavailableError("no_leader", "there is no leader")
        with mock.patch.object(get_holdfast().transport, "call", side_effect=trouble), self.assertLogs(
            "django_holdfast"
        ):
            for path in ("/api/me/", "/token/", "/async/token/", "/"):
                answer = (self.client if path == "/" else self.browser).get(path)
                self.assertEqual((answer.status_code, answer["Retry-After"], len(answer.cookies)), (503, "1", 0), path)
            for browser in (self.browser, self.client):
                for path in ("/public/", "/async/public/"):
                    self.assertContains(browser.get(path), "for everybody")
                    with override_settings(SESSION_SAVE_EVERY_REQUEST=True):
                        self.assertContains(browser.get(path), "for everybody")
        self.assertEqual(self.browser.get("/api/me/").status_code, 200)
        self.assertContains(self.client.get("/"), "ada")
