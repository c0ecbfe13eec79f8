"""Tests of users whose ``USER_ID_FIELD`` is empty or shared, and of tenant IDs that aren't strings."""

from functools import partial
from io import StringIO
from unittest import mock
from uuid import uuid4

import django
from django.contrib.admin.models import LogEntry
from django.contrib.auth.models import AnonymousUser, User
from django.core.management import call_command
from django.db.models import Q, UniqueConstraint
from django.db.models.functions import Lower
from django.test import Client, RequestFactory, TestCase, override_settings
from django_holdfast._checks import check_settings
from django_holdfast._token_sessions import passwords
from django_holdfast.services import SessionService
from django_holdfast.sessions import get_items

from .runner import new_user
from .test_shared import configured, frontend_login, is_live


@mock.patch.object(User, "subject", None, create=True)
class IdTests(TestCase):
    def setUp(self) -> None:
        self.ada, self.bob = (new_user(name, password="secret", is_staff=True) for name in ("ada", "bob"))

    def test_a_user_without_an_id_gets_no_session_and_reaches_none(self) -> None:
        stranger = frontend_login("None")
        self.addCleanup(SessionService.invalidate_session, stranger)
        for field, user in (("subject", self.ada), ("email", self.ada), ("pk", User()), ("pk", AnonymousUser())):
            with self.subTest(field), configured(USER_ID_FIELD=field):
                self.assertRaisesRegex(ValueError, field, SessionService.create_session, user)
                self.assertRaisesRegex(ValueError, field, SessionService.impersonate, stranger, user, "ticket")
                self.assertEqual(SessionService.get_active_sessions(user), [])
                self.assertEqual(SessionService.get_session_events(user), [])
                self.assertEqual(SessionService.update_user_data(user, {"plan": "pro"}), 0)
                self.assertEqual(SessionService.invalidate_all_sessions(user), 0)
        self.assertTrue(is_live(stranger))

    def test_an_admin_without_an_id_stays_unlinked_and_can_be_logged_out(self) -> None:
        for field in ("subject", "email"):
            with self.subTest(field), configured(USER_ID_FIELD=field, LINK_SESSIONS=True, NAMESPACE=f"no-{field}"):
                browsers = {"ada": Client(), "bob": Client()}
                for name, browser in browsers.items():
                    browser.post("/admin/login/", {"username": name, "password": "secret"})
                call_command("holdfast_adopt", stdout=StringIO())
                self.assertEqual([SessionService.invalidate_all_sessions(empty) for empty in (None, "")], [0, 0])
                self.assertEqual(SessionService.get_active_sessions(self.ada)[0].user_id, None)
                items = map(get_items().get, get_items().keys())
                self.assertEqual([item.session_id for item in items], [None, None])
                SessionService.invalidate_all_sessions(self.ada)
                self.assertEqual([each.get("/admin/").status_code for each in browsers.values()], [302, 200])

    def test_a_shared_id_authenticates_nobody(self) -> None:
        User.objects.update(email="shared@ids.test")
        new_user("eve", email="own@ids.test")

        def status(user_id: str) -> int:
            return Client().get("/api/me/", HTTP_AUTHORIZATION=f"Session {frontend_login(user_id).token}").status_code

        with configured(USER_ID_FIELD="email"), self.assertLogs("django_holdfast", "ERROR") as logs:
            self.assertEqual([status(f"{name}@ids.test") for name in ("shared", "shared", "own")], [401, 401, 200])
        self.assertEqual(["shared@ids.test" in line for line in logs.output], [True])

    def test_a_logout_by_a_shared_id_reaches_every_match(self) -> None:
        User.objects.update(email="both@ids.test")
        browsers, session = [Client(), Client(), Client()], frontend_login("both@ids.test")
        for browser, user in zip(browsers, (self.ada, self.bob, new_user("eve", is_staff=True))):
            browser.force_login(user)
        self.client.force_login(new_user("root", is_staff=True, is_superuser=True))
        with configured(USER_ID_FIELD="email"):
            self.client.post("/admin/django_holdfast/usersession/?user=both@ids.test", {"everywhere": "1"})
        self.assertEqual({each.get_edited_object() for each in LogEntry.objects.all()}, {self.ada, self.bob})
        self.assertEqual([each.get("/admin/").status_code for each in browsers], [302, 302, 200])
        self.assertFalse(is_live(session))

    def test_the_check_warns_unless_the_field_is_unique(self) -> None:
        cases = [
            ("pk", [], []),
            ("username", [], []),
            ("email", [], ["holdfast.W002"]),
            ("email", [UniqueConstraint(fields=["email", "last_name"], name="pair")], ["holdfast.W002"]),
            ("email", [UniqueConstraint(fields=["email"], condition=~Q(email=""), name="unless_empty")], []),
        ]
        if django.VERSION >= (4,):
            cases.append(("email", [UniqueConstraint(Lower("email"), name="any_case")], []))
        for field, constraints, expected in cases:
            with configured(USER_ID_FIELD=field), mock.patch.object(User._meta, "constraints", constraints):
                self.assertEqual([each.id for each in check_settings()], expected, (field, constraints))

    @override_settings(SECRET_KEY="test")
    def test_the_sites_hash_survives_a_new_default_algorithm(self) -> None:
        with mock.patch.object(passwords, "salted_hmac", partial(passwords.salted_hmac, algorithm="sha256")):
            self.assertEqual(passwords._site_hashes(), ["16611e246a9ef937236c2f14b1ba2c5cecf114ac"])

    def test_a_tenant_id_may_be_a_primary_key(self) -> None:
        for tenant_id in (uuid4(), 7):
            request = RequestFactory().post("/", HTTP_COOKIE=f"holdfast={SessionService.create_session().token}")
            own = SessionService.create_session(self.ada, request=request, tenant_id=tenant_id)
            acting = SessionService.impersonate(own, self.bob, "ticket", tenant_id=tenant_id)
            self.assertEqual([own.tenant_id, acting.tenant_id], [str(tenant_id)] * 2)
