"""Tests of the setting ``LINK_SESSIONS``."""

from io import StringIO

from django.contrib.sessions.exceptions import SessionInterrupted
from django.core.management import CommandError, call_command
from django.test import Client, TestCase, override_settings

from django_holdfast.conf import get_holdfast
from django_holdfast.services import SessionService

from .runner import ClusterRunner, new_user


def linking(on=True):
    return override_settings(HOLDFAST={**ClusterRunner.settings(), "LINK_SESSIONS": on, "USER_ID_FIELD": "username"})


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
