"""Tests that with ``LINK_SESSIONS``, a deleted user's logins end."""

from __future__ import annotations

import shlex
from itertools import product
from typing import Any
from unittest import mock

from django.contrib.auth import login, logout
from django.contrib.auth.models import User
from django.contrib.sessions.middleware import SessionMiddleware as DjangosMiddleware
from django.core.management import call_command
from django.db import transaction
from django.http import HttpRequest, HttpResponse
from django.test import Client, RequestFactory, TransactionTestCase
from django_holdfast._site.conf import get_holdfast
from django_holdfast.client import UnavailableError
from django_holdfast.middleware import SessionMiddleware
from django_holdfast.sessions import SessionStore

from .runner import new_user
from .test_shared import configured, frontend_login, is_live


def log_in(user: Any) -> str:
    """Returns the key of a new login."""
    browser = Client()
    browser.force_login(user)
    return browser.cookies["sessionid"].value


def is_stored(key: str) -> bool:
    return bool(SessionStore().exists(key))


def outage() -> Any:
    return mock.patch.object(get_holdfast().transport, "call", side_effect=UnavailableError("unavailable"))


class DeletedUserTests(TransactionTestCase):
    def setUp(self) -> None:
        linked = configured(LINK_SESSIONS=True)
        linked.enable()
        self.addCleanup(linked.disable)

    def test_logins_end_at_the_commit(self) -> None:
        other = log_in(new_user("other"))
        for field, is_undone in product(("pk", "username", "email"), (False, True)):  # these users have no email
            with self.subTest(field=field, is_undone=is_undone), configured(USER_ID_FIELD=field):
                user = new_user(f"deleted {field} {is_undone}")
                key = log_in(user)
                with transaction.atomic():
                    user.delete()
                    self.assertTrue(is_stored(key))
                    transaction.set_rollback(is_undone)
                self.assertEqual(is_stored(key), is_undone)
        self.assertTrue(is_stored(other))

    def test_another_site_with_the_same_key_keeps_its_user(self) -> None:
        user = new_user("namesake")
        own, token_session = log_in(user), frontend_login(user.pk)
        with configured(NAMESPACE="second-site"):
            foreign = log_in(user)
        user.delete()
        self.assertFalse(is_stored(own))
        self.assertTrue(is_live(token_session))
        with configured(NAMESPACE="second-site"):
            self.assertTrue(is_stored(foreign))

    def test_shared_sessions_end_too(self) -> None:
        user = new_user("shared")
        with configured(SHARED_SESSIONS=True):
            key, token_session = log_in(user), frontend_login(user.pk)
            user.delete()
        self.assertEqual((is_stored(key), is_live(token_session)), (False, False))

    def test_other_settings_need_no_cluster(self) -> None:
        other_engine = self.settings(SESSION_ENGINE="django.contrib.sessions.backends.db")
        for changed in (configured(LINK_SESSIONS=False), other_engine):
            with changed, outage() as call:
                new_user("offline").delete()
            call.assert_not_called()

    def test_an_outage_logs_a_command_that_works(self) -> None:
        with configured(USER_ID_FIELD="username"):
            user = new_user("in an outage")
            key = log_in(user)
            with outage(), self.assertLogs("django_holdfast", "ERROR") as logs:
                user.delete()
            self.assertEqual((User.objects.count(), is_stored(key)), (0, True))
            call_command(*shlex.split(logs.output[0].partition("python manage.py ")[2]), verbosity=0)
            self.assertFalse(is_stored(key))

    def test_many_users_wait_for_an_outage_once(self) -> None:
        for is_shared, count in ((False, 10_000), (True, 10)):
            User.objects.bulk_create(User(username=str(n)) for n in range(count))
            with configured(SHARED_SESSIONS=is_shared), outage() as call, self.assertLogs("django_holdfast") as logs:
                User.objects.all().delete()
            self.assertEqual((call.call_count, len(set(logs.output))), (1, count * (1 + is_shared)))
        user = new_user("after the outage")
        key = log_in(user)
        user.delete()
        self.assertFalse(is_stored(key))

    def visit(self, script: str, middleware: Any) -> Any:
        """Runs the steps in a view. Returns the notice in the browser's session afterward."""
        user = new_user(f"closing {User.objects.count()}")
        with configured(LINK_SESSIONS="unlinked" not in script):
            key = log_in(user)
        request = RequestFactory().post("/", HTTP_COOKIE=f"sessionid={key}")
        request.user = user
        steps = {
            "unlinked": lambda: None,
            "read": lambda: request.session.get("notice"),
            "write": lambda: request.session.update({"notice": "saved"}),
            "delete": user.delete,
            "delete-other": lambda: new_user("bystander").delete(),
            "logout": lambda: logout(request),
            "login-other": lambda: login(request, new_user(f"next {User.objects.count()}")),
        }

        def view(_: HttpRequest) -> HttpResponse:
            for step in script.split():
                steps[step]()
            return HttpResponse()

        response = middleware(view)(request)
        self.assertEqual((response.status_code, is_stored(key)), (200, "delete" not in script.split()))
        cookie = response.cookies.get("sessionid")
        return SessionStore(cookie.value if cookie else key).get("notice")

    def test_a_view_can_delete_its_own_user(self) -> None:
        notices = {
            "read delete": None,
            "write delete": None,
            "read delete write": None,
            "unlinked write delete": None,
            "read delete logout write": "saved",
            "read logout delete write": "saved",
            "read delete login-other write": "saved",
            "write delete-other": "saved",
        }
        for case in product(notices, (SessionMiddleware, DjangosMiddleware), (False, True)):
            script, middleware, always = case
            with self.subTest(case), self.settings(SESSION_SAVE_EVERY_REQUEST=always):
                self.assertEqual(self.visit(script, middleware), notices[script])
