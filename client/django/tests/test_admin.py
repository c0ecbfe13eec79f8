"""Tests of the admin page and the management commands."""

import io
import json
from typing import Any, List, Tuple
from unittest import mock

from django.contrib.admin.models import LogEntry
from django.contrib.auth import get_user_model
from django.contrib.auth.models import Permission
from django.core.management import call_command
from django.test import SimpleTestCase, TestCase, override_settings

from django_holdfast._checks import check_settings
from django_holdfast.client import UnavailableError
from django_holdfast.services import SessionService

from .runner import new_user

PAGE = "/admin/django_holdfast/usersession/"


class AdminTests(TestCase):
    def setUp(self):
        self.root = get_user_model().objects.create_superuser("root")
        self.ada = new_user("ada", email="Ada@example.org")
        self.client.force_login(self.root)
        self.session = SessionService.create_session(self.ada)
        self.other = SessionService.create_session(self.ada)
        self.browser = self.client_class()
        self.browser.force_login(self.ada)
        self.addCleanup(SessionService.invalidate_all_sessions, self.ada)

    def logged(self) -> List[Tuple[Any, Any, str]]:
        return [(each.user, each.get_edited_object(), each.get_change_message()) for each in LogEntry.objects.all()]

    def test_it_is_in_the_index(self):
        self.assertContains(self.client.get("/admin/"), f'href="{PAGE}"')
        self.assertContains(self.client.get(PAGE), "Username, email address, or ID")

    def test_it_lists_the_sessions_of_a_user_by_name_address_and_id(self):
        for name in ("ada", " ada@EXAMPLE.org ", self.ada.pk):
            page = self.client.get(PAGE, {"user": name})
            self.assertContains(page, 'type="checkbox"', count=3)
            self.assertContains(page, "Browser, by Django", count=1)
            self.assertNotContains(page, self.session.token)
        self.assertContains(self.client.get(PAGE, {"user": "<b>"}), "There is no user &lt;b&gt;.")

    def test_it_lets_staff_choose_among_users_who_match(self) -> None:
        twin, impostor = new_user("twin", email="ada@example.org", is_active=False), new_user("ada@example.org")
        search = f"{PAGE}?user=ada%40example.org"
        page = self.client.post(search, {"everywhere": "1"})
        for user in (self.ada, twin, impostor):
            self.assertContains(page, f'href="?user=ada%40example.org&amp;pk={user.pk}"', count=1)
        self.assertContains(page, "(inactive)", count=1)
        self.assertNotContains(page, 'name="everywhere"')
        self.assertEqual(self.logged(), [])
        self.client.post(f"{search}&pk={twin.pk}", {"everywhere": "1"})
        self.assertContains(self.client.get(f"{search}&pk={self.ada.pk}"), 'type="checkbox"', count=3)
        self.assertEqual([user for _, user, _ in self.logged()], [twin])

    def test_a_logout_spares_whoever_has_the_address_by_then(self) -> None:
        bob = new_user("bob", email="bob@example.org")
        SessionService.create_session(bob)
        action = f"?user=bob%40example.org&pk={bob.pk}"
        self.assertContains(self.client.get(PAGE, {"user": bob.email}), f'action="{action.replace("&", "&amp;")}"')
        bob.email, self.ada.email = "", bob.email
        get_user_model().objects.bulk_update([bob, self.ada], ["email"])
        self.assertContains(self.client.post(PAGE + action, {"everywhere": "1"}), "Nobody was logged out")
        self.assertTrue(SessionService.get_session(self.session))

    def test_it_searches_the_fields_that_the_user_model_names(self) -> None:
        bob = new_user("bob", last_name="bob@example.org")
        for fields, name, want in (
            ({"EMAIL_FIELD": "last_name"}, "Bob@example.org", bob),
            ({"EMAIL_FIELD": "last_name"}, "ada@example.org", None),
            ({"EMAIL_FIELD": "missing"}, "ada@example.org", None),
            ({"EMAIL_FIELD": "missing", "USERNAME_FIELD": "email"}, "ada@example.org", self.ada),
            ({"USERNAME_FIELD": "id"}, "nobody@example.org", None),
        ):
            with self.subTest(fields), mock.patch.multiple(get_user_model(), **fields):
                self.assertEqual(self.client.get(PAGE, {"user": name}).context["found"], want)

    def test_it_shows_in_which_sessions_staff_acts_for_the_user(self) -> None:
        staff = SessionService.create_session(self.root)
        self.addCleanup(SessionService.invalidate_session, staff)
        SessionService.impersonate(staff, self.ada, "ticket <7>")
        page = self.client.get(PAGE, {"user": "ada"})
        self.assertContains(page, f"Used by staff ({self.root.pk}): ticket &lt;7&gt;", count=1)

    def test_it_ends_the_sessions_that_are_ticked_and_no_others(self):
        root = SessionService.create_session(self.root)
        page = self.client.post(f"{PAGE}?user=ada", {"session": [self.session.id, root.id]}, follow=True)
        self.assertContains(page, "Ended 1 session of ada.")
        self.assertEqual(
            [bool(SessionService.get_session(s)) for s in (self.session, self.other, root)], [False, True, True]
        )
        self.client.post(f"{PAGE}?user=ada", {"session": [self.session.id]})  # ends nothing
        self.assertEqual(self.logged(), [(self.root, self.ada, "Ended 1 session.")])

    def test_it_logs_a_user_out_everywhere(self):
        page = self.client.post(f"{PAGE}?user=ada", {"everywhere": "1"}, follow=True)
        self.assertContains(page, "Ended 3 sessions of ada.")
        self.assertContains(page, "Holdfast has no session of ada.")
        self.assertContains(self.browser.get("/"), "nobody")
        self.assertEqual(self.logged(), [(self.root, self.ada, "Logged out everywhere. Ended 3 sessions.")])
        self.assertContains(self.client.get(f"/admin/auth/user/{self.ada.pk}/history/"), "Logged out everywhere.")

    def test_it_records_a_logout_that_fails_halfway(self) -> None:
        with mock.patch("django_holdfast.sessions.end_items", side_effect=UnavailableError("unavailable", "no node")):
            page = self.client.post(f"{PAGE}?user=ada", {"everywhere": "1"}, follow=True)
        self.assertContains(page, "ada may still be logged in")
        self.assertEqual(self.logged(), [(self.root, self.ada, "A logout failed, but may have ended some sessions.")])

    def test_who_may_only_look_ends_nothing(self):
        clerk = new_user("clerk", is_staff=True)
        self.client.force_login(clerk)
        self.assertEqual(self.client.get(PAGE).status_code, 403)
        clerk.user_permissions.add(Permission.objects.get(codename="view_usersession"))
        self.assertNotContains(self.client.get(PAGE, {"user": "ada"}), 'type="checkbox"')
        self.assertEqual(self.client.post(f"{PAGE}?user=ada", {"everywhere": "1"}).status_code, 403)
        self.assertEqual(self.logged(), [])


class CommandTests(SimpleTestCase):
    def test_check_names_what_is_wrong_with_the_settings(self):
        self.assertEqual(check_settings(), [])
        for wrong, said in (
            ({}, "HOLDFAST_KEY is not set in this shell"),
            ({"KEY": "secret"}, "begins with hfk_"),
            ({"KEY": "hfk_x", "ADDRESSES": "ftp://secret"}, "HOST:PORT"),
            ({"ADRESSES": ["n1"]}, "no setting ADRESSES"),
            ({"KEY": "hfk_x", "TIMEOUT": "10 s"}, "TIMEOUT must be a number"),
            ({"KEY": "hfk_x", "ADDRESSES": "https://n1", "CA_FILE": "/missing.pem"}, "directory: '/missing.pem'"),
            ({"KEY": "hfk_x", "NAMESPACE": "my shop"}, "NAMESPACE must be a name"),
            ({"KEY": "hfk_x", "USER_ID_FIELD": "emial"}, "no field emial"),
            ({"KEY": "hfk_x", "TRUSTED_PROXIES": ["192.0.2.1/33"]}, "TRUSTED_PROXIES must be a list of networks"),
            ({"KEY": "hfk_x", "TRUSTED_PROXIES": "balancer"}, "TRUSTED_PROXIES must be a list of networks"),
        ):
            with self.subTest(said), override_settings(HOLDFAST=wrong):
                (warning,) = check_settings()
                self.assertIn(said, warning.msg)
                self.assertNotIn("secret", warning.msg)

    def said(self, *command):
        out = io.StringIO()
        call_command(*command, stdout=out)
        return out.getvalue()

    def test_cleanup_sessions_says_that_it_need_not_run(self):
        self.assertIn("by itself", self.said("cleanup_sessions"))

    def test_session_stats_prints_counts(self):
        SessionService.create_session(data={"n": 1})
        self.assertRegex(self.said("session_stats"), r"\d+  live sessions, including linked logins")
        self.assertGreater(json.loads(self.said("session_stats", "--json"))["sessions"], 0)
