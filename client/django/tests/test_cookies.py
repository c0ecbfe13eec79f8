"""Tests of the cookies that contain the tokens of sessions."""

from unittest import mock

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.test import RequestFactory, TestCase, override_settings
from rest_framework.test import APIClient

from django_holdfast._checks import check_settings
from django_holdfast.client import transport
from django_holdfast._token_sessions.cookies import cookie_settings, tokens
from django_holdfast.services import SessionService

from .runner import new_user

SHARED = {"NAME": "login", "DOMAIN": "example.com", "PATH": "/api", "SAMESITE": "Strict", "FORMER_NAME": "holdfast"}


def with_cookie(**cookie):
    return override_settings(HOLDFAST={**settings.HOLDFAST, "COOKIE": cookie})


class CookieTests(TestCase):
    def setUp(self):
        self.users = [new_user(name) for name in ("ada", "bob", "eve")]
        self.tokens = [SessionService.create_session(user).token for user in self.users]

    def see(self, cookies):
        """Returns the name of the user who is logged in with these cookies, or None."""
        return (APIClient().get("/api/me/", HTTP_COOKIE=cookies).data or {}).get("user")

    def test_saving_every_request_needs_our_middleware(self):
        with override_settings(SESSION_SAVE_EVERY_REQUEST=True):
            self.assertEqual(check_settings(), [])
            with override_settings(MIDDLEWARE=["django.contrib.sessions.middleware.SessionMiddleware"]):
                self.assertIn("requests that overlap a login", check_settings()[0].msg)

    def test_the_other_spelling_is_logged_once(self) -> None:
        for secure, cookie, sent, count in (
            (False, {}, "__Host-holdfast={0}", 1),
            (True, {}, "holdfast={0}", 1),
            (True, {"NAME": "__Secure-login"}, "login={0}", 1),
            (True, {"FORMER_NAME": "holdfast"}, "holdfast={0}", 0),
            (True, {}, "holdfast={0}; __Host-holdfast={0}", 0),
            (True, {}, "holdfast=junk", 0),
        ):
            transport.warn_once.cache_clear()
            with self.subTest(sent), with_cookie(**cookie), override_settings(SESSION_COOKIE_SECURE=secure):
                with mock.patch.object(transport.logger, "warning") as warning:
                    for token in self.tokens:
                        self.see(sent.format(token))
                self.assertEqual(str(warning.mock_calls).count("change SESSION_COOKIE_SECURE"), count)
                self.assertNotIn("hfs_", str(warning.mock_calls))

    def test_a_site_chooses_its_cookie(self):
        with with_cookie(**SHARED, MAX_AGE=60):
            cookie = APIClient().post("/api/login/").cookies["login"]
        self.assertEqual(
            [cookie[name] for name in ("domain", "path", "samesite", "max-age", "httponly")],
            ["example.com", "/api", "Strict", 60, True],
        )
        with with_cookie(MAX_AGE=-1):
            cookie = APIClient().post("/api/login/").cookies["holdfast"]
        self.assertEqual((cookie["max-age"], cookie["expires"]), ("", ""))

    @override_settings(SESSION_EXPIRE_AT_BROWSER_CLOSE=True)
    def test_the_cookie_expires_at_browser_close_unless_the_site_or_user_chooses(self) -> None:
        for cookie, remember, age in (({}, None, None), ({}, True, 60), ({"MAX_AGE": 0}, None, 60)):
            with self.subTest(cookie, remember=remember), with_cookie(**cookie):
                self.assertEqual(cookie_settings().age(60, remember), age)

    def test_only_a_response_that_depends_on_a_token_is_private(self) -> None:
        cookie, header = {"HTTP_COOKIE": f"holdfast={self.tokens[0]}"}, {"HTTP_AUTHORIZATION": f"Session {self.tokens[0]}"}
        for path, sent, is_private in (
            ("/token/", cookie, True),
            ("/api/me/", header, True),
            ("/api/login/", {}, True),
            ("/token/", {}, False),
            ("/public/", cookie, False),
            ("/async/public/", cookie, False),
        ):
            with self.subTest(path, sent=list(sent)):
                self.assertEqual("private" in APIClient().get(path, **sent).get("Cache-Control", ""), is_private)

    def test_of_two_tokens_of_one_session_the_later_one_counts(self):
        old = self.tokens[0]
        new = old.partition(".")[0] + ".new"
        for path, sent in (("/", (old, new)), ("/app", (new, old))):
            with self.subTest(path), with_cookie(PATH=path):
                request = RequestFactory().get("/", HTTP_COOKIE="; ".join(f"holdfast={token}" for token in sent))
                self.assertEqual(tokens(request), [new, old])

    @override_settings(SESSION_COOKIE_SECURE=True, SESSION_COOKIE_SAMESITE="None", CSRF_COOKIE_SAMESITE="None")
    def test_a_site_in_a_frame_on_another_site_has_partitioned_cookies(self):
        self.users[0].set_password("countess")
        self.users[0].save()
        credentials = {"username": "ada", "password": "countess"}
        with with_cookie(SAMESITE="None", PARTITIONED=True):
            for path, name in (
                ("/login/", "csrftoken"),
                ("/logout/", "sessionid"),
                ("/api/login/", "__Host-holdfast"),
                ("/api/logout/", "__Host-holdfast"),
            ):
                with self.subTest(path):
                    answer = self.client.post(path, credentials)
                    self.assertIn(name, answer.cookies)
                    for cookie in answer.cookies.values():
                        self.assertRegex(cookie.OutputString(), "SameSite=None.*; Partitioned$")
        with with_cookie(SAMESITE="None"):
            self.assertNotIn("Partitioned", self.client.post("/api/login/").cookies.output())

    def test_what_browsers_would_refuse_is_refused(self):
        for cookie, fault in (
            ({"AGE": 1}, "no setting AGE"),
            ({"NAME": "a b"}, "letters"),
            ({"NAME": "__Host-x", "DOMAIN": "example.com"}, "__Secure-holdfast"),
            ({"NAME": "__Secure-x"}, "SESSION_COOKIE_SECURE"),
            ({"SAMESITE": "None"}, "SESSION_COOKIE_SECURE"),
            ({"SAMESITE": "lax"}, "SAMESITE"),
            ({"PARTITIONED": True}, "frames on other sites only with SAMESITE 'None'"),
            ({"PATH": "api"}, "PATH"),
            ({"DOMAIN": "https://example.com"}, "DOMAIN"),
            ({"FORMER_NAME": "holdfast"}, "must differ from the current name"),
        ):
            with self.subTest(cookie), with_cookie(**cookie):
                with self.assertRaisesRegex(ImproperlyConfigured, fault):
                    cookie_settings()
                self.assertRegex(check_settings()[0].msg, "HOLDFAST")
