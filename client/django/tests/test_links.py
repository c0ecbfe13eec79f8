"""Tests of the setting ``LINK_SESSIONS``."""

import json
import pickle
import re
import time
import unittest
from io import StringIO
from types import SimpleNamespace
from typing import Any, List, Tuple
from unittest import mock

from asgiref.sync import async_to_sync
from django.conf import settings
from django.contrib import auth
from django.contrib.sessions.backends.base import UpdateError
from django.contrib.sessions.exceptions import SessionInterrupted
from django.core.checks import run_checks
from django.core.management import CommandError, call_command
from django.http import HttpRequest, HttpResponse
from django.template import Context, Engine
from django.test import Client, RequestFactory, TestCase, override_settings

from django_holdfast import sessions
from django_holdfast.client import Holdfast, Items
from django_holdfast._site.conf import get_holdfast
from django_holdfast._token_sessions import operations
from django_holdfast.middleware import SessionMiddleware
from django_holdfast.models import UserSession
from django_holdfast.services import SessionService

from .cluster import ROOT
from .runner import ClusterRunner, new_user
from .test_cache import requests
from .test_sessions import elsewhere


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
    "load and save": lambda request: (request.session.load(), request.session.update({"n": 1})),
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
                sessions.end_sessions("somebody else")
                change(request)
                with self.assertRaises(UpdateError):
                    self.respond(request, browser)
                self.assertEqual(SessionService.get_active_sessions(self.user), [])

    def test_a_request_that_has_ended_its_own_login_may_change_the_key(self):
        ends = {
            "all": lambda _: SessionService.invalidate_all_sessions(self.user),
            "each device": lambda _: list(map(SessionService.invalidate_session, SessionService.get_active_sessions(self.user))),
            "by its key": lambda request: sessions.SessionStore().delete(request.session.session_key),
        }
        for name, end in ends.items():
            for is_linked in (False, True):
                with self.subTest(name, is_linked=is_linked), linking(is_linked):
                    browser = self.log_in()
                    request = self.begin_request(browser)
                    end(request)
                    request.session.cycle_key()
                    self.respond(request, browser)
                    self.assertEqual(self.logged_in(browser), [True])

                    request = self.begin_request(browser)  # the exception doesn't pass to the thread's next request
                    elsewhere(end, request)
                    request.session.cycle_key()
                    self.assertRaises(SessionInterrupted, request.session.save)

    def test_a_password_change_survives_a_tab_that_finds_the_old_hash(self):
        for is_linked in (False, True):
            with self.subTest(is_linked=is_linked), linking(is_linked):
                browser = self.log_in()
                request, tab = self.begin_request(browser), SimpleNamespace(session=browser.session)
                request.user.set_password("secret")
                request.user.save()
                self.assertFalse(elsewhere(auth.get_user, tab).is_authenticated)
                auth.update_session_auth_hash(request, request.user)
                self.respond(request, browser)
                self.assertEqual(self.logged_in(browser), [True])

    @unittest.skipUnless(hasattr(auth.get_user_model(), "get_session_auth_fallback_hash"), "needs Django 4.1")
    def test_a_new_secret_key_does_not_make_an_ended_login_another_one(self):
        kept, revoked = self.log_in(), self.log_in()
        with override_settings(SECRET_KEY="new", SECRET_KEY_FALLBACKS=[settings.SECRET_KEY]):
            self.assertEqual(self.logged_in(kept, kept), [True, True])
            request = SimpleNamespace(session=revoked.session)
            request.session.get("n")
            self.revoke_user()
            auth.get_user(request)  # changes the key and the hash
            self.assertRaises(SessionInterrupted, request.session.save)

    @unittest.skipUnless(hasattr(auth, "alogin"), "needs Django 5.0")
    def test_alogin_with_a_password_is_a_new_login(self):
        browser = self.log_in()
        request = self.begin_request(browser)
        self.revoke_user()
        async_to_sync(auth.alogout)(request)
        async_to_sync(auth.alogin)(request, auth.authenticate(username=self.user.username, password="secret"))
        self.respond(request, browser)
        self.assertEqual(self.logged_in(browser), [True])

    def test_overlapping_changes_of_the_key_succeed_until_the_login_ends(self):
        browser = self.log_in()
        first, second, third, by_hand = (self.begin_request(browser) for _ in range(4))
        with self.assertLogs("django_holdfast", "WARNING"):
            for request in (first, second):
                request.session["n"] = 1
                request.session.save()  # the second one notices that the key has changed
                request.session.cycle_key()
                self.respond(request, browser)
                self.assertEqual(self.logged_in(browser), [True])
        log_out_and_in(by_hand)
        with self.assertLogs("django_holdfast", "WARNING"):
            self.assertFalse(by_hand.session.modified)  # the browser keeps the cookie that it has by now
        self.revoke_user()
        self.assertEqual(list(sessions.get_items().keys(str(self.user.pk))), [])
        third.session.cycle_key()
        self.assertRaises(SessionInterrupted, third.session.save)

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
            (change_password, end_all, keep),
            (change_password, revoke, keep, end_others),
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
        session.cycle_key()
        self.assertRaises(SessionInterrupted, session.save)
        self.assertEqual([event.type for event in SessionService.get_session_events(self.user)], ["created", "revoked"])

    def devices(self) -> List[Tuple[str, str]]:
        return [(each.device["ip"], each.device["user_agent"]) for each in SessionService.get_active_sessions(self.user)]

    def visit(self, browser: Client, view: Any, agent: str = "laptop") -> None:
        """Runs a view for a request with the browser's cookie, which comes from 192.0.2.7."""

        def respond(request: HttpRequest) -> HttpResponse:
            request.META["REMOTE_ADDR"] = "192.0.2.7"  # as a later middleware for proxies does
            view(request)
            return HttpResponse()

        request = RequestFactory().get("/", HTTP_USER_AGENT=agent)
        request.COOKIES["sessionid"] = browser.cookies["sessionid"].value
        browser.cookies.update(SessionMiddleware(respond)(request).cookies)

    def test_each_save_by_the_browser_updates_the_device(self) -> None:
        browser = self.log_in()
        for name, change, more in (
            ("a change", lambda request: request.session.update({"n": 1}), {}),
            ("with a profile", lambda request: request.session.update({"n": 2}), {"PROFILE": profile}),
            ("a new key", lambda request: request.session.cycle_key(), {}),
        ):
            with self.subTest(name), linking(**more):
                self.visit(browser, change, agent=name)
                self.assertEqual(self.devices(), [("192.0.2.7", name)])

    def await_devices(self, *want: Tuple[str, str]) -> None:
        deadline = time.monotonic() + 20
        while self.devices() != list(want) and time.monotonic() < deadline:
            time.sleep(0.05)
        self.assertEqual(self.devices(), list(want))

    def event_types(self) -> List[str]:
        history = get_holdfast().read("/api/history/", query={"user_id": self.user.username})
        return sorted(event["type"] for event in json.loads(history.body)["events"])

    def test_a_stolen_cookie_leaves_a_trace_on_a_page_that_reads(self) -> None:
        self.visit(self.log_in(), lambda request: request.session.get("n"), agent="curl")
        self.await_devices(("192.0.2.7", "curl"))
        self.assertEqual(self.event_types(), ["created", "suspicious"])

    def test_a_stolen_cookie_leaves_a_trace_on_a_page_that_saves(self) -> None:
        self.visit(self.log_in(), lambda request: request.session.update({"n": 1}), agent="curl")
        self.assertEqual(self.event_types(), ["created", "suspicious"])

    def test_a_read_and_a_save_describe_a_browser_alike_behind_an_untrusted_proxy(self) -> None:
        browser = Client(HTTP_USER_AGENT="F\xfcchsin " + "x" * 600, HTTP_X_FORWARDED_FOR="198.51.100.1")
        with mock.patch.object(Holdfast, "_call", autospec=True, side_effect=Holdfast._call) as call:
            browser.post("/login/", {"username": self.user.username, "password": "secret"})
            browser.get("/")
        sent = [each.args[3] for each in call.call_args_list if "Holdfast-Client-IP" in each.args[3]]
        self.assertEqual({headers.get("Holdfast-Touch") for headers in sent}, {None, "yes"})
        self.assertEqual(len({(each["Holdfast-Client-IP"], each["Holdfast-Client-User-Agent"]) for each in sent}), 1)

    def test_only_the_visitors_own_session_counts_as_activity(self) -> None:
        browser, staff = self.log_in(), Client()
        staff.force_login(new_user("staff"))
        key = browser.session.session_key

        def view(request: HttpRequest) -> None:
            sessions.SessionStore(key).load()
            request.session.exists(key)
            SessionService.get_active_sessions(self.user)

        with mock.patch.object(Items, "_visit", autospec=True, side_effect=Items._visit) as visits:
            self.visit(staff, view)
        self.assertNotIn(sessions.hashed(key), [each.args[1] for each in visits.call_args_list])

    def test_a_passive_read_of_a_token_stays_passive_with_shared_sessions(self) -> None:
        browser = self.log_in()
        token = SessionService.create_session(self.user).token

        def view(request: HttpRequest) -> None:
            request.session.get("n")
            SessionService.get_session(token)

        spy = mock.patch.object(Holdfast, "_call", autospec=True, side_effect=Holdfast._call)
        with linking(SHARED_SESSIONS=True), spy as call:
            self.visit(browser, view)
        sent = [(each.args[2].split("/")[2], each.args[3].get("Holdfast-Touch")) for each in call.call_args_list]
        self.assertEqual(sent, [("items", "yes"), ("sessions", "no")])

    def test_a_migrated_login_gets_its_device_and_its_last_use_at_its_next_page(self) -> None:
        with linking(False):
            browser = self.log_in()
            imported = browser.session
            del imported[sessions.LOGIN]
            imported.save()
        with mock.patch.object(Items, "keys", return_value=[sessions.hashed(imported.session_key)]):
            call_command("holdfast_adopt", stdout=StringIO())
        (listed,) = SessionService.get_active_sessions(self.user)
        self.assertEqual((listed.created_at, listed.last_active_at, listed.device["name"]), (None, None, None))
        self.visit(browser, lambda request: request.session.get("n"))
        self.await_devices(("192.0.2.7", "laptop"))
        (listed,) = SessionService.get_active_sessions(self.user)
        self.assertIsNone(listed.created_at)
        self.assertIsNotNone(listed.last_active_at)
        self.assertEqual(self.event_types(), ["created"])

    def test_a_jobs_save_of_a_migrated_login_is_not_listed_as_its_last_use(self) -> None:
        with linking(False):
            imported = self.log_in().session
            del imported[sessions.LOGIN]
            imported.save()
        imported.save()  # links the login
        time.sleep(0.05)
        imported.save()  # as when holdfast_adopt updates the profile
        with mock.patch.object(operations, "_NEAR_LINK", 0.01):
            (listed,) = SessionService.get_active_sessions(self.user)
        self.assertIsNone(listed.last_active_at)

    def test_the_guides_list_names_an_unlinked_login_by_its_user_agent(self) -> None:
        (page,) = re.findall(r'(?s)DEVICES = """(.*?)"""', (ROOT / "docs/django.md").read_text())
        with linking(False):
            self.log_in()
            devices = [*SessionService.get_active_sessions(self.user), UserSession(id="migrated")]
        self.assertRegex(Engine().from_string(page).render(Context({"devices": devices})), "(?s)phone.*Unknown device")

    def test_a_save_by_somebody_else_keeps_the_device(self) -> None:
        browser, staff, copies = self.log_in(), Client(), []
        staff.force_login(new_user("staff"))
        key = browser.session.session_key

        def save_late() -> None:
            late = browser.session
            late["late"] = True
            browser.session.save()
            late.save()

        for name, save in {
            "a command": lambda: browser.session.save(),
            "after a conflict": save_late,
            "a job with a pickled session": lambda: pickle.loads(copies[-1]).save(),
            "another user's request": lambda: self.visit(staff, lambda _: browser.session.save(), agent="staff"),
            "holdfast_adopt": lambda: call_command("holdfast_adopt", stdout=StringIO()),
        }.items():
            with self.subTest(name), mock.patch.object(Items, "keys", return_value=[sessions.hashed(key)]):
                self.visit(browser, lambda request: copies.append(pickle.dumps(request.session)), agent="earlier")
                self.visit(browser, lambda request: request.session.update({"n": name}))
                with linking(PROFILE=lambda _, name=name: {"name": name}):
                    save()
                self.assertEqual(self.devices(), [("192.0.2.7", "laptop")])

    def test_a_login_that_is_linked_later_starts_with_the_device_of_its_login(self) -> None:
        for link in (lambda browser: browser.session.save(), lambda _: call_command("holdfast_adopt", stdout=StringIO())):
            with linking(False):
                browser = self.log_in()
            with mock.patch.object(Items, "keys", return_value=[sessions.hashed(browser.session.session_key)]):
                link(browser)
        linked = [each.device["user_agent"] for each in SessionService.get_active_sessions(self.user) if each.store]
        self.assertEqual(linked, ["phone", "phone"])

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

    def test_many_logins_share_a_request(self) -> None:
        with override_settings(HOLDFAST={**settings.HOLDFAST, "NAMESPACE": "adoption"}):
            items, value = sessions.get_items(), sessions.SessionStore().encode({"_auth_user_id": str(self.user.pk)})
            items.create_many([(f"{n:064}", value.encode(), 600, str(self.user.pk)) for n in range(128)])
            self.addCleanup(items.delete_owned, str(self.user.pk))
            with requests() as sent:
                call_command("holdfast_adopt", stdout=(output := StringIO()))
            self.assertEqual((output.getvalue(), len(sent)), ("adopted 128 login(s)\n", 1 + 2 + 128))
            with requests() as sent:
                self.assertEqual((len(SessionService.get_active_sessions(self.user)), len(sent)), (128, 2 + 2))
            with requests() as sent:
                ended = sessions.end_sessions(self.user, keep=sessions.SessionStore("k" * 32))
            self.assertEqual((ended, len(sent)), (128, 1 + 2))

    def test_adoption_gives_a_linked_login_its_profile_and_changes_nothing_else(self):
        self.user.email = "ada@example.org"
        self.user.save()
        session = self.log_in().session
        session.set_expiry(600)
        session.save()
        key = sessions.hashed(session.session_key)
        sessions.get_items().touch(key, 300)
        before = sessions.find(key)
        with linking(PROFILE=profile), mock.patch.object(Items, "keys", return_value=[key]):
            for more in ("updated the profile of 1 login(s)\n", ""):
                call_command("holdfast_adopt", stdout=(output := StringIO()))
                self.assertEqual(output.getvalue(), "adopted 0 login(s)\n" + more)
        after = sessions.find(key)
        self.assertEqual((after.value, after.session_id), (before.value, before.session_id))
        self.assertLessEqual(after.ttl, before.ttl)
        stored = json.loads(get_holdfast().read(f"/api/sessions/by-id/{after.session_id}/").body)["session"]
        self.assertEqual(stored["email"], "ada@example.org")
