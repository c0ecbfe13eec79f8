"""Tests that with ``SHARED_SESSIONS``, a frontend stops accepting a user whom Django has locked out."""

from __future__ import annotations

from contextlib import nullcontext, suppress
from itertools import product
from typing import Any
from unittest import mock

from django.contrib.auth import login, logout, update_session_auth_hash
from django.contrib.auth.hashers import MD5PasswordHasher
from django.contrib.auth.models import User
from django.contrib.sessions.exceptions import SessionInterrupted
from django.contrib.sessions.middleware import SessionMiddleware as DjangosMiddleware
from django.contrib.sessions.models import Session
from django.core import serializers
from django.db import IntegrityError, transaction
from django.db.models.signals import post_save, pre_delete, pre_save
from django.http import HttpResponse
from django.test import RequestFactory, TransactionTestCase
from django_holdfast._site.conf import get_holdfast
from django_holdfast._token_sessions import imported, lockout, operations
from django_holdfast.client import UnavailableError
from django_holdfast.middleware import SessionMiddleware
from django_holdfast.services import SessionService
from django_holdfast.sessions import SessionStore

from .runner import new_user
from .test_shared import SharedTestCase, configured, frontend_login, is_live


class Customer(User):
    class Meta:
        proxy = True
        app_label = "tests"


def change_password(user: Any, **options: Any) -> None:
    user.set_password("new")
    user.save(**options)


def disable_password(user: Any, **options: Any) -> None:
    user.set_unusable_password()
    user.save(**options)


def with_stored_password(user: Any, password: str) -> Any:
    User.objects.filter(pk=user.pk).update(password=password)
    return user


def deactivate(user: Any, **options: Any) -> None:
    user.is_active = False
    user.save(**options)


def upgrade_hash(user: Any) -> None:
    before = user.password
    with mock.patch.object(MD5PasswordHasher, "must_update", return_value=True):
        assert user.check_password("old") and user.password != before


def load_fixture(user: Any) -> None:
    user.is_active = False
    next(serializers.deserialize("json", serializers.serialize("json", [user]))).save()


def roll_back(user: Any) -> None:
    with suppress(InterruptedError), transaction.atomic():
        deactivate(user)
        user.delete()
        raise InterruptedError


def delete_without_the_setting(user: Any) -> None:
    with configured(SHARED_SESSIONS=False):
        deactivate(user)
        user.delete()


class LockoutTests(SharedTestCase):
    def committed(self) -> Any:
        return self.captureOnCommitCallbacks(execute=True)

    def test_which_changes_end_sessions_at_the_commit(self) -> None:
        ending = {
            "password": change_password,
            "password, saved later": lambda user: (change_password(user, update_fields=["email"]), user.save()),
            "password of a proxy": lambda user: change_password(Customer.objects.get(pk=user.pk)),
            "unusable password": disable_password,
            "deactivation": deactivate,
            "deletion": User.delete,
            "deletion of proxies": lambda user: Customer.objects.filter(pk=user.pk).delete(),
        }
        harmless = {
            "save": User.save,
            "unsaved password": lambda user: change_password(user, update_fields=["email"]),
            "unsaved deactivation": lambda user: deactivate(user, update_fields=["email"]),
            "unsaved unusable password": lambda user: disable_password(user, update_fields=["email"]),
            "unusable password at each login": lambda user: disable_password(with_stored_password(user, "!old")),
            "unusable password after get_or_create": lambda user: disable_password(with_stored_password(user, "")),
            "hash upgrade": upgrade_hash,
            "fixture": load_fixture,
            "rollback": roll_back,
            "setting off": delete_without_the_setting,
        }
        for name, change in {**ending, **harmless}.items():
            with self.subTest(name):
                user = new_user(name, password="old")
                sessions = [frontend_login(user.pk), SessionService.create_session(user)]
                with self.committed():
                    change(user)
                    self.assertTrue(is_live(sessions[0]))
                self.assertEqual([is_live(each) for each in sessions], [name in harmless] * 2)
        self.assertTrue(is_live(self.own))

    def test_a_spared_session_survives_requests_that_see_the_old_password(self) -> None:
        def status(session: Any) -> int:
            return self.client.get("/api/me/", HTTP_AUTHORIZATION=f"Session {session.token}").status_code

        for session in (self.own, SessionService.create_session(self.ada)):
            with suppress(InterruptedError), transaction.atomic():
                self.ada.set_password("new")
                SessionService.update_session_auth_hash(session, self.ada)
                self.assertEqual(status(session), 200)  # another tab
                self.ada.save()
                raise InterruptedError
            self.assertEqual(status(session), 200)
            self.ada.refresh_from_db()

    def test_the_stored_id_counts(self) -> None:
        session = frontend_login("joan@lockout.test")
        with configured(USER_ID_FIELD="email"):
            with self.committed():
                joan = User(username="joan", email=session.user_id)
                change_password(joan)  # creates the user
                self.ada.delete()  # has no ID
            self.assertTrue(is_live(session))
            with self.committed():
                joan.email = ""
                deactivate(joan)
        self.assertFalse(is_live(session))

    def test_which_saves_end_the_old_ids_sessions(self) -> None:
        def save(user: Any, new_id: Any, **options: Any) -> None:
            user.last_name = new_id
            user.save(**options)

        def fail_and_undo(user: Any) -> None:
            with suppress(IntegrityError), transaction.atomic():
                save(user, None)
            user.refresh_from_db()
            user.save()

        ending = {
            "changed": lambda user: save(user, "another"),
            "cleared": lambda user: save(user, "", update_fields=["last_name"]),
            "deferred": lambda user: save(Customer.objects.only("pk").get(pk=user.pk), "deferred"),
            "not loaded": lambda user: save(User(pk=user.pk), "unloaded", update_fields=["last_name"]),
        }
        harmless = {
            "unchanged": User.save,
            "the same as a number": lambda user: save(user, int(user.last_name)),
            "unsaved": lambda user: save(user, "unsaved", update_fields=["email"]),
            "failed": fail_and_undo,
        }
        for n, (name, change) in enumerate({**ending, **harmless}.items()):
            with self.subTest(name), configured(USER_ID_FIELD="last_name", LINK_SESSIONS=True):
                user, browser = new_user(name, last_name=str(770_000 + n)), self.client_class()
                session = frontend_login(user.last_name)
                browser.force_login(user)
                with self.committed():
                    change(user)
                    self.assertTrue(is_live(session))
                self.assertEqual([is_live(session), name in browser.get("/").content.decode()], [name in harmless] * 2)

    def test_other_receivers_neither_hide_nor_fake_a_change(self) -> None:
        def normalize(instance: Any, **_: Any) -> None:
            instance.username = instance.username.lower()

        def save_again(instance: Any, **_: Any) -> None:
            if vars(instance).pop("saves_twice", False):
                instance.save()

        post_save.disconnect(lockout._after_save, User)
        for signal, receiver in (pre_save, normalize), (post_save, save_again):
            signal.connect(receiver, User)
            self.addCleanup(signal.disconnect, receiver, User)
        post_save.connect(lockout._after_save, User)
        for old, new, save, survives in (
            ("same", "SAME", User.save, True),
            ("former", "latter", User.save, False),
            ("rekeyed", "rekeyed", change_password, False),
        ):
            user, session = new_user(old), frontend_login(old)
            user.username, user.saves_twice = new, True
            with configured(USER_ID_FIELD="username"), self.committed():
                save(user)
            self.assertEqual(is_live(session), survives, old)

    def test_the_request_that_changes_an_id_can_keep_its_linked_login(self) -> None:
        user = new_user("maiden")
        with configured(USER_ID_FIELD="username", LINK_SESSIONS=True):
            self.client.force_login(user)
            request = mock.Mock(session=self.client.session, user=user)
            request.session["notice"] = "Saved"
            with self.committed():
                user.username = "married"
                user.save()
            update_session_auth_hash(request, user)
            request.session.save()
            self.assertEqual([len(SessionService.get_active_sessions(name)) for name in ("maiden", "married")], [0, 1])

    def visit(self, user: Any, script: str, middleware: Any) -> str:
        """Logs a user in, runs a view that takes the script's steps, and returns what has become of its write."""

        def rename(who: Any) -> None:
            with self.committed():
                who.username += "+"
                who.save()

        browser = self.client_class()
        with configured(LINK_SESSIONS="unlinked" not in script):
            browser.force_login(user)
        key = browser.session.session_key
        request = RequestFactory().post("/", HTTP_COOKIE=f"sessionid={key}")
        request.user = user
        steps = {
            "unlinked": lambda: None,
            "rename": lambda: rename(user),
            "rename-other": lambda: rename(self.ada),
            "write": lambda: request.session.update({"notice": "saved"}),
            "save": lambda: request.session.save(),
            "rehash": lambda: update_session_auth_hash(request, user),
            "relogin": lambda: (logout(request), login(request, user)),
            "revoke": lambda: SessionService.invalidate_all_sessions(user),
        }
        try:
            response = middleware(lambda _: HttpResponse([steps[step]() for step in script.split()]))(request)
        except SessionInterrupted:
            return "400"
        if response.status_code == 400:
            return "400"
        cookie = response.cookies.get("sessionid")
        if cookie is not None:
            return SessionStore(cookie.value)["notice"] if cookie.value else "deleted"
        old = SessionStore(key)
        self.assertEqual((old.load(), old.renewed, SessionService.get_active_sessions(user)), ({}, False, []))
        return "dropped"

    def test_only_a_requests_own_id_change_drops_its_write(self) -> None:
        cases = {
            "write rename": "dropped",
            "write rename save write save": "dropped",
            "write rehash rename": "dropped",
            "write rename save rehash": "saved",
            "write rename relogin write": "saved",
            "write rename-other": "saved",
            "unlinked write rename": "saved",
            "write revoke rename": "400",
            "write rename rehash revoke": "400",
            "write rename-other revoke": "400",
        }
        for n, case in enumerate(product(cases, (SessionMiddleware, DjangosMiddleware), (False, True))):
            script, middleware, always = case
            deletes = cases[script] == "dropped" and always and middleware is DjangosMiddleware
            linked = configured(USER_ID_FIELD="username", LINK_SESSIONS=True)
            with self.subTest(case), linked, self.settings(SESSION_SAVE_EVERY_REQUEST=always):
                outcome = self.visit(new_user(f"renamed{n}"), script, middleware)
                self.assertEqual(outcome, "deleted" if deletes else cases[script])

    def test_a_save_that_cannot_change_the_id_costs_no_query(self) -> None:
        for field, save in (
            ("pk", self.ada.save),
            ("id", self.ada.save),
            ("email", User(username="new").save),
            ("email", lambda: self.ada.save(update_fields=["last_login"])),
        ):
            with configured(USER_ID_FIELD=field), self.assertNumQueries(1):
                save()

    def test_a_deletion_by_primary_key_ends_the_stored_ids_sessions(self) -> None:
        user, session, bystander = new_user("by-key"), frontend_login("by-key"), frontend_login("bystander")
        with configured(USER_ID_FIELD="username"), self.committed():
            User(pk=user.pk, username="bystander").delete()
        self.assertEqual([is_live(session), is_live(bystander)], [False, True])

    def test_update_session_auth_hash_spares_a_session_from_one_change(self) -> None:
        for next_change in (change_password, deactivate):
            kept, other = frontend_login(self.ada.pk), frontend_login(self.ada.pk)
            with self.committed():
                self.ada.set_password("new")
                SessionService.update_session_auth_hash(kept, self.ada)
                self.ada.save()
            self.assertEqual([is_live(kept), is_live(other)], [True, False])
            with self.committed():
                next_change(self.ada)
            self.assertFalse(is_live(kept))

    def test_logins_with_the_new_password_survive(self) -> None:
        for count in (0, 1, 2):
            old = frontend_login(self.ada.pk)
            with self.committed():
                change_password(self.ada)
                logins = [SessionService.create_session(self.ada) for _ in range(count)]
            logins.append(SessionService.create_session(self.ada))
            self.assertEqual([each for each in (old, *logins) if is_live(each)], logins)

    def test_a_password_change_in_the_admin_keeps_that_login(self) -> None:
        User.objects.update(is_staff=True)
        form = {"old_password": "countess", "new_password1": "new", "new_password2": "new"}
        with configured(LINK_SESSIONS=True):
            self.client.force_login(self.ada)
            with self.committed():
                self.client.post("/admin/password_change/", form)
            self.assertContains(self.client.get("/"), "ada")
        self.assertFalse(is_live(self.own))

    def test_an_unused_imported_token_ends_too(self) -> None:
        session = {"user_id": str(self.ada.pk), "tenant_id": None, "data": {}}
        key, value, seconds, owner = imported.item_of("old token", session, 600)
        with configured(IMPORTED_COOKIE="session_token", NAMESPACE="lockout"):
            get_holdfast().items(imported.namespace()).put(key, value, seconds, owner=owner)
            with self.committed():
                change_password(self.ada)
            self.assertIsNone(SessionService.validate_session("old token"))

    def test_the_old_ids_sessions_end_even_if_listing_them_fails(self) -> None:
        user, session = new_user("unlisted"), frontend_login("unlisted")
        failure = mock.patch.object(operations.Sessions, "list", side_effect=UnavailableError("overloaded"))
        with configured(USER_ID_FIELD="username"), failure, self.committed():
            user.username = "another"
            user.save()
        self.assertFalse(is_live(session))

    def test_an_outage_fails_a_new_password_and_the_next_save_locks_out(self) -> None:
        with mock.patch.object(get_holdfast().transport, "call", side_effect=UnavailableError("unavailable")):
            new_user("grace", password="admiral")
            with self.assertRaises(UnavailableError):
                change_password(self.ada)
        self.assertTrue(User.objects.get(pk=self.ada.pk).check_password("countess"))
        with self.committed():
            self.ada.save()
        self.assertFalse(is_live(self.own))

    def test_a_request_ends_the_session_of_an_inactive_user_but_not_of_a_missing_one(self) -> None:
        session = SessionService.create_session(self.ada)
        User.objects.update(is_active=False)
        for name, result in (
            ("_site.users.find", {"return_value": None}),
            ("_token_sessions.operations.end", {"side_effect": UnavailableError("unavailable")}),
        ):
            with self.subTest(name), mock.patch(f"django_holdfast.{name}", **result):
                self.assertIsNone(SessionService.validate_session(session.token))
                self.assertTrue(is_live(session))
        self.assertIsNone(SessionService.validate_session(session.token))
        self.assertFalse(is_live(session))

    def test_an_outage_logs_the_command(self) -> None:
        user = new_user("auth0|7")
        with configured(USER_ID_FIELD="username"):
            outage = mock.patch.object(get_holdfast().transport, "call", side_effect=UnavailableError("unavailable"))
            with outage, self.assertLogs("django_holdfast", "ERROR") as logs, self.committed():
                deactivate(user)
        self.assertIn("holdfast sessions revoke-user 'auth0|7'", logs.output[0])

    def test_other_models_keep_their_fast_deletes(self) -> None:
        self.assertFalse(pre_delete.has_listeners(Session))


class CommitTests(TransactionTestCase):
    def test_other_callbacks_neither_skip_nor_repeat_a_lockout(self) -> None:
        for failure, is_undone in product((None, ConnectionError), (False, True)):
            with self.subTest(failure=failure, is_undone=is_undone), configured(SHARED_SESSIONS=True):
                user = new_user(f"{failure} {is_undone}", password="old")
                session, queue_mail = frontend_login(user.pk), mock.Mock(side_effect=failure)
                ending = mock.patch.object(lockout, "_end_sessions", wraps=lockout._end_sessions)
                with ending as ended, self.assertRaises(failure) if failure else nullcontext(), transaction.atomic():
                    transaction.on_commit(queue_mail)
                    with transaction.atomic():
                        change_password(user)
                        transaction.set_rollback(is_undone)
                self.assertEqual((is_live(session), ended.call_count), (is_undone, 0 if is_undone else 1))
                queue_mail.assert_called_once()
