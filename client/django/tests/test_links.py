"""Tests of the setting ``LINK_SESSIONS``."""

import json
from io import StringIO
from types import SimpleNamespace
from unittest import mock

from django.contrib import auth
from django.contrib.sessions.backends.base import UpdateError
from django.contrib.sessions.exceptions import SessionInterrupted
from django.core.checks import run_checks
from django.core.management import CommandError, call_command
from django.test import Client, TestCase, override_settings

from django_holdfast import sessions
from django_holdfast.conf import get_holdfast
from django_holdfast.services import SessionService

from .runner import ClusterRunner, new_user


def linking(on=True, **more):
    return override_settings(HOLDFAST={**ClusterRunner.settings(), "LINK_SESSIONS": on, "USER_ID_FIELD": "username", **more})


def profile(user):
    return {"email": user.email, "name": user.first_name}


def restore_after(step):
    """Returns a change of the key that a site has written itself."""

    def change(request):
        data = dict(request.session.items())
        step(request.session)
        request.session.update(data)

    return change


def log_out_and_in(request):
    user = request.user
    auth.logout(request)
    auth.login(request, user)


KEY_CHANGES = {
    "cycle_key": lambda request: request.session.cycle_key(),
    "update_session_auth_hash": lambda request: auth.update_session_auth_hash(request, request.user),
    "create": lambda request: request.session.create(),
    "flush": restore_after(lambda session: session.flush()),
    "delete and create": restore_after(lambda session: (session.delete(), session.create())),
    "clear and login": lambda request: (request.session.clear(), auth.login(request, request.user)),
    "logout and login": log_out_and_in,
}


class LinkTests(TestCase):
    def setUp(self):
        self.user = new_user(self._testMethodName, password="secret")
        changed = linking()
        changed.enable()
        self.addCleanup(changed.disable)

    def log_in(self):
        browser = Client(HTTP_USER_AGENT="phone")
        browser.post("/login/", {"username": self.user.username, "password": "secret"})
        return browser

    def revoke_user(self):
        get_holdfast().write("POST", "/api/sessions/invalidate-all/", {"user_id": self.user.username})

    def logged_in(self, *browsers):
        return [browser.get("/").content != b"nobody" for browser in browsers]

    def begin_request(self, browser):
        """Returns a request that has read its session."""
        request = SimpleNamespace(session=browser.session, META={})
        request.user = auth.get_user(request)
        return request

    def respond(self, request, browser):
        """Saves the session and sets its cookie, as the middleware does."""
        if request.session.modified:
            request.session.save()
            browser.cookies["sessionid"] = request.session.session_key

    def test_no_change_of_the_key_undoes_a_logout(self):
        for name, change in KEY_CHANGES.items():
            with self.subTest(name):
                browser = self.log_in()
                request = self.begin_request(browser)
                change(request)
                self.respond(request, browser)
                self.assertEqual(self.logged_in(browser), [True])

                request = self.begin_request(browser)
                self.revoke_user()
                with self.assertRaises((SessionInterrupted, UpdateError)):
                    change(request)
                    self.respond(request, browser)
                self.assertEqual(SessionService.get_active_sessions(self.user), [])

    def test_overlapping_changes_of_the_key_succeed_until_the_login_ends(self):
        browser = self.log_in()
        first, second, third, by_hand = (self.begin_request(browser) for _ in range(4))
        for request in (first, second):
            request.session["n"] = 1
            request.session.save()  # the second one notices that the key has changed
            request.session.cycle_key()
            self.respond(request, browser)
            self.assertEqual(self.logged_in(browser), [True])
        log_out_and_in(by_hand)
        self.assertFalse(by_hand.session.modified)  # the browser keeps the cookie that it has by now
        self.revoke_user()
        self.assertEqual(list(sessions.get_items().keys(str(self.user.pk))), [])
        with self.assertRaises(SessionInterrupted):
            third.session.cycle_key()

    def test_a_login_that_was_not_linked_yet_leaves_no_marker_of_its_user(self):
        with linking(False):
            session = self.log_in().session
        session.cycle_key()
        self.assertEqual(list(sessions.get_items().keys(str(self.user.pk))), [sessions.hashed(session.session_key)])

    def test_a_node_that_cannot_move_a_login_gets_the_marker_under_the_old_key(self):
        session, headers = self.log_in().session, sessions._login_headers
        old = session.session_key
        with mock.patch.object(sessions, "_login_headers", lambda data, move: headers(data, {**move, "session": ""})):
            session.cycle_key()
        self.assertEqual([session.exists(key) for key in (old, session.session_key)], [False, True])

    def test_a_request_that_logs_out_everywhere_keeps_its_browser(self):
        def change_password(request):
            request.user.set_password("secret")
            request.user.save()

        def keep(request):
            auth.update_session_auth_hash(request, request.user)

        def end_others(request):
            SessionService.invalidate_all_sessions(request.user, keep=request.session)

        def end_all(request):
            sessions.end_sessions(request.user)

        def log_in(request):
            auth.login(request, request.user)

        def authenticate(request):
            request.user = auth.authenticate(username=self.user.username, password="secret")

        def revoke(_):
            self.revoke_user()

        for steps in (
            (change_password, keep),
            (change_password, keep, end_others),
            (change_password, end_others, keep),
            (change_password, end_all, log_in),
            (change_password, revoke, log_in),
            (end_all, log_out_and_in),
            (revoke, authenticate, log_out_and_in),
        ):
            with self.subTest([step.__name__ for step in steps]):
                here, there = self.log_in(), self.log_in()
                request = self.begin_request(here)
                for step in steps:
                    step(request)
                self.respond(request, here)
                self.assertEqual(self.logged_in(here, there), [True, False])

    def test_the_profile_is_sent_only_if_configured_and_follows_the_user(self):
        def stored():
            (session,) = json.loads(get_holdfast().read("/api/sessions/", query={"user_id": self.user.username}).body)["sessions"]
            return session.get("email"), session.get("name")

        self.user.email, self.user.first_name = "ada+shop@example.org", "Ada Ö"
        self.user.save()
        browser = self.log_in()
        self.assertEqual(stored(), (None, None))
        for function, want in (
            (__name__ + ".profile", ("ada+shop@example.org", "Ada Ö")),
            (lambda user: {"email": user.email, "name": "x" * 100_000}, ("ada+shop@example.org", None)),
            (lambda _: None, (None, None)),
        ):
            with linking(PROFILE=function):
                browser.session.save()
                self.assertEqual(stored(), want)
        with linking(PROFILE=lambda user: user.no_such_field), self.assertLogs("django_holdfast", "ERROR"):
            self.assertEqual(self.logged_in(self.log_in()), [True])
        with linking(PROFILE="no.such_function"):
            self.assertIn("PROFILE must be a function", run_checks()[0].msg)

    def test_a_new_key_keeps_the_session_and_never_undoes_a_logout(self):
        session = self.log_in().session
        (before,) = SessionService.get_active_sessions(self.user)
        self.assertEqual((before.store, before.device["user_agent"], before.data), ("django", "phone", {}))
        session.cycle_key()
        with self.assertNumQueries(0):
            session.save()
        self.assertEqual(SessionService.get_active_sessions(self.user), [before])
        self.revoke_user()
        with self.assertRaises(SessionInterrupted):
            session.cycle_key()
        self.assertEqual([event.type for event in SessionService.get_session_events(self.user)], ["created", "revoked"])

    def test_a_process_without_the_setting_keeps_the_current_login(self):
        here, there = self.log_in(), self.log_in()
        with linking(False):
            self.assertEqual(SessionService.invalidate_all_sessions(self.user, keep=here.session), 1)
        self.assertEqual(self.logged_in(here, there), [True, False])

    def test_adoption_links_logins_and_no_markers(self):
        with linking(False):
            browser = self.log_in()
            self.log_in().session.cycle_key()
            with self.assertRaises(CommandError):
                call_command("holdfast_adopt")
        for count in (2, 0):
            call_command("holdfast_adopt", stdout=(output := StringIO()))
            self.assertEqual(output.getvalue(), f"adopted {count} login(s)\n")
        self.assertEqual(self.logged_in(browser), [True])
        self.revoke_user()
        self.assertEqual(self.logged_in(browser), [False])
