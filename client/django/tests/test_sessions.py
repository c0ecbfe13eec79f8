"""Tests of the session engine. ``test_contract`` compares its methods with those of Django's own engine."""

import os
import threading
import unittest
from contextvars import Context
from hashlib import sha256
from itertools import product
from time import monotonic
from unittest import mock

from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.auth import SESSION_KEY
from django.contrib.sessions.backends.base import UpdateError
from django.contrib.sessions.backends.cache import SessionStore as CacheStore
from django.contrib.sessions.backends.db import SessionStore as DatabaseStore
from django.contrib.sessions.exceptions import SessionInterrupted
from django.core.handlers.exception import convert_exception_to_response
from django.http import HttpRequest, HttpResponse
from django.test import RequestFactory, SimpleTestCase, TestCase, override_settings

from django_holdfast._site.apierrors import api_error
from django_holdfast.client import HoldfastError, Items, UnavailableError
from django_holdfast.middleware import SessionMiddleware
from django_holdfast.sessions import RENEWED_TTL, REPLACED, SessionStore, end_sessions, get_items, hashed

from .runner import new_user

DISK_LOW = HoldfastError("disk_low", status=507)


def begin(**data):
    """Creates and saves a session with this data."""
    session = SessionStore()
    session.update(data)
    session.save()
    return session


def again(session):
    """Returns a new object for the session, as for the next request."""
    return SessionStore(session.session_key)


def elsewhere(call, *args):
    """Makes a call as another request would."""
    return Context().run(call, *args)


def age_markers(session_key, seconds):
    """Makes the markers of an old key look as if they were written this long ago."""
    for suffix in ("", REPLACED):
        get_items().touch(hashed(session_key) + suffix, RENEWED_TTL - seconds)


def later(seconds):
    """Advances the engine's clock."""
    return mock.patch("django_holdfast.sessions.monotonic", lambda: monotonic() + seconds)


class KeyTests(SimpleTestCase):
    def test_a_key_that_the_browser_made_up_is_never_adopted(self):
        for key in ("1", "", "madeupbysomebody", "../../x y\u00e9\u2713", "x" * 9000):
            session = SessionStore(key)
            self.assertIsNone(session.get("n"))
            self.assertIsNone(session.session_key)
            session["n"] = 1
            session.save()
            self.assertNotEqual(session.session_key, key)
            self.assertFalse(session.exists(key))

    def test_a_session_lives_as_long_as_its_cookie(self):
        for setting, expiry, seconds in (
            (settings.SESSION_COOKIE_AGE, None, settings.SESSION_COOKIE_AGE),
            (10 * 365 * 86400, None, 400 * 86400),
            (settings.SESSION_COOKIE_AGE, 300, 300),
        ):
            with self.subTest(seconds), override_settings(SESSION_COOKIE_AGE=setting):
                session = SessionStore()
                session.set_expiry(expiry)
                session.save()
                self.assertAlmostEqual(get_items().get(hashed(session.session_key)).ttl, seconds, delta=5)


class LateRequestTests(SimpleTestCase):
    """A request that is still running when its session ends must not restore the session. That would undo a logout."""

    def late(self, **data):
        session = begin(**data)
        late = again(session)
        late["late"] = True
        return session, late

    def test_what_was_deleted_stays_deleted(self):
        session, late = self.late(n=1)
        session.flush()
        with self.assertRaises(UpdateError):
            late.save()
        self.assertFalse(late.exists(late.session_key))

    def test_what_was_renewed_keeps_its_new_key_alone(self):
        session, late = self.late(n=1)
        session.cycle_key()
        late.save()
        self.assertFalse(late.modified)
        self.assertFalse(late.exists(late.session_key))

    def test_a_login_that_is_dropped_causes_a_warning(self):
        for saves in (lambda late: late.save(), lambda late: late.modified):
            session, late = self.late(n=1)
            session.cycle_key()
            late[SESSION_KEY] = "6"
            with self.assertLogs("django_holdfast", "WARNING") as logs:
                self.assertFalse(saves(late))
            self.assertIn("a concurrent request has replaced its key", logs.output[0])

    def test_a_key_that_changes_just_before_the_save_is_not_set_as_the_cookie(self):
        session, late = self.late(n=1)
        self.assertTrue(late.modified)  # as Django's middleware asks
        session.cycle_key()
        with self.assertRaises(UpdateError):
            late.save()

    def test_a_new_key_is_not_saved_once_its_user_is_logged_out(self):
        session, late = self.late(**{SESSION_KEY: "7"})
        self.assertEqual(elsewhere(end_sessions, 7), 1)
        late.cycle_key()
        self.assertTrue(late.modified)
        with self.assertRaises(SessionInterrupted):
            late.save()
        self.assertEqual(list(get_items().keys(owner="7")), [])
        self.assertEqual(again(late).load(), {})

    def test_a_double_click_changes_the_key_twice_and_both_requests_go_on(self):
        first, second = self.late(**{SESSION_KEY: "9"})
        old = first.session_key
        for session in (first, second):
            session.cycle_key()
            self.assertEqual(again(session)[SESSION_KEY], "9")
        self.assertEqual(len({old, first.session_key, second.session_key}), 3)
        self.assertFalse(SessionStore().exists(old))
        self.assertAlmostEqual(get_items().get(hashed(old)).ttl, 60, delta=5)

    def test_a_key_that_was_changed_leads_nowhere_and_is_never_used_again(self):
        session, _ = self.late(**{SESSION_KEY: "10"})
        old = session.session_key
        session.cycle_key()
        planted = SessionStore(old)
        self.assertEqual(planted.load(), {})
        self.assertIsNone(SessionStore.remaining(old))
        planted["n"] = 1
        planted.save()
        planted.cycle_key()  # as in a login
        self.assertEqual(dict(again(planted).items()), {"n": 1})
        self.assertEqual(SessionStore(old).load(), {})
        self.assertNotIn(planted.session_key, (old, session.session_key))

    def test_a_log_out_everywhere_also_ends_requests_whose_key_was_changed(self):
        session, late = self.late(**{SESSION_KEY: "11"})
        old = session.session_key
        session.cycle_key()
        SessionStore(old).cycle_key()  # an attacker with the old key must not prevent the logout below
        elsewhere(end_sessions, 11)
        late.cycle_key()
        with self.assertRaises(SessionInterrupted):
            late.save()
        self.assertEqual(list(get_items().keys(owner="11")), [])

    def test_requests_that_save_at_the_same_time_replace_each_other(self):
        session, late = self.late(n=1)
        session["n"] = 2
        session.save()
        session["n"] = 3
        session.save()
        late.save()
        self.assertEqual(dict(again(session).items()), {"n": 1, "late": True})
        session.save()
        self.assertEqual(again(session)["n"], 3)

    def test_a_save_is_retried_unless_another_request_has_just_made_it(self):
        for value, age, writes in ((1, 1000, 1), (True, 1000, 2), (1, 100, 2)):
            first = begin(n=1)
            second = again(first)
            second["n"] = value
            with override_settings(SESSION_COOKIE_AGE=age):
                first.save()
            counted = mock.patch.object(Items, "write", autospec=True, side_effect=Items.write)
            with counted as write, mock.patch("django_holdfast.sessions._SAME_EXPIRY", 100):
                with override_settings(SESSION_COOKIE_AGE=1000):
                    second.save()
            self.assertEqual(write.call_count, writes)
            self.assertIs(again(first)["n"], value)

    def test_an_anonymous_session_that_expired_does_not_stop_a_login(self):
        session, late = self.late(cart="book")
        session.delete()
        late.cycle_key()
        self.assertEqual(again(late)["cart"], "book")


class OldKeyTests(SimpleTestCase):
    """A request with the key from before a login must not overwrite the login's cookie, unless the browser missed it."""

    def old_keys(self):
        """Yields the old key, the session, and the call that changes the key, for each kind of login."""
        for before, change in (({"cart": 1}, "cycle_key"), ({SESSION_KEY: "20"}, "flush"), (None, "cycle_key")):
            old = begin(**before).session_key if before else os.urandom(16).hex()
            session = SessionStore(old)
            session.get(SESSION_KEY)
            yield old, session, getattr(session, change)

    def log_in(self, session, change=lambda: None):
        change()
        session[SESSION_KEY] = "21"
        session.save()

    def touches_cookie(self, session):
        """Changes a session, and reports whether Django's middleware would set or delete its cookie."""
        session["csrf"] = 1
        return session.modified or session.is_empty()

    def test_a_browser_that_missed_the_response_gets_a_session_after_five_seconds(self):
        for old, session, change in self.old_keys():
            self.log_in(session, change)
            self.assertFalse(self.touches_cookie(SessionStore(old)))
            age_markers(old, 5)
            form = SessionStore(old)
            self.assertTrue(self.touches_cookie(form))
            form.save()
            self.assertNotIn(form.session_key, (old, session.session_key))
            self.assertEqual(dict(again(form).items()), {"csrf": 1})

    def test_a_request_in_flight_sets_no_cookie_however_slow_it_is(self):
        for old, session, change in self.old_keys():
            has_read, reads_late = SessionStore(old), SessionStore(old)
            has_read.get("cart")
            self.log_in(session, change)
            age_markers(old, 30)
            with later(30):
                self.assertEqual([self.touches_cookie(each) for each in (has_read, reads_late)], [False, False])

    def test_the_five_seconds_begin_with_the_response_of_a_slow_login(self):
        for old, session, change in self.old_keys():
            change()
            age_markers(old, 30)
            with later(30):
                overlapping = SessionStore(old)
                overlapping.get("cart")
                self.log_in(session)
                self.assertEqual([self.touches_cookie(each) for each in (overlapping, SessionStore(old))], [False, False])

    def test_a_login_is_not_dropped_because_of_its_own_marker(self):
        session = SessionStore(os.urandom(16).hex())
        self.log_in(session)
        self.assertTrue(session.modified)

    def test_a_request_that_fails_leaves_no_marker(self):
        for old, session, change in self.old_keys():
            self.log_in(session, change)
            elsewhere(end_sessions, 21)
            self.assertRaises(UpdateError, session.save)
            self.assertTrue(self.touches_cookie(SessionStore(old)))

    def test_a_logout_deletes_the_cookie_despite_a_marker(self):
        session = begin(**{SESSION_KEY: "22"})
        leaving = again(session)
        leaving.get(SESSION_KEY)
        self.log_in(session, session.flush)
        leaving.flush()
        self.assertTrue(leaving.modified and leaving.is_empty())


class StoredTests(SimpleTestCase):
    def test_the_cluster_knows_the_hash_of_a_key_only(self):
        session = begin(n=1)
        keys = list(get_items().keys())
        self.assertIn(sha256(session.session_key.encode()).hexdigest(), keys)
        self.assertNotIn(session.session_key, keys)

    def test_the_value_is_what_the_database_would_hold(self):
        session = begin(n=1)
        value = get_items().get(hashed(session.session_key)).value.decode()
        self.assertEqual(DatabaseStore().decode(value), {"n": 1})

    def test_a_value_that_somebody_has_changed_is_an_empty_session(self):
        session = begin(n=1)
        get_items().put(hashed(session.session_key), b"\xff" + b"forged", 60)
        with self.assertLogs("django.security.SuspiciousSession"):
            self.assertEqual(again(session).load(), {})

    def test_a_large_session_fits_and_a_larger_one_names_its_largest_field(self):
        session = begin(n=1, draft=os.urandom(300_000).hex())
        self.assertEqual(len(again(session)["draft"]), 600_000)
        session.update({"spaces": " " * 2_000_000, "note": os.urandom(100_000).hex()})  # spaces compress well
        with self.assertRaisesRegex(HoldfastError, "payload_too_large: .* largest field is 'draft'.* 524288"):
            session.save()

    def test_an_unread_session_that_has_ended_is_not_saved(self):
        with self.assertRaises(UpdateError):
            SessionStore("a key that has ended").save()

    async def test_modified_sends_no_request_on_the_event_loop(self):
        ended, saved = SessionStore("akeythathasended"), await sync_to_async(lambda: again(begin(n=1)))()
        for session in (ended, saved):
            await sync_to_async(session.update)({"n": 2})
            with mock.patch.object(Items, "get", side_effect=AssertionError):
                self.assertTrue(session.modified)

    def test_pop_sends_no_request(self):
        session = again(begin(a=1, b=2))
        self.assertEqual((session.pop("c", None), session.modified), (None, False))
        with mock.patch.object(Items, "get", side_effect=AssertionError):
            self.assertEqual([session.pop("a"), session.pop("b"), session.pop("c", default=3)], [1, 2, 3])
            self.assertRaises(KeyError, session.pop, "c")
        self.assertTrue(session.modified)


class SiteTests(TestCase):
    """The tests send requests through Django's middleware, and use Django's login."""

    def setUp(self):
        self.ada = new_user("ada", password="countess")

    def test_a_user_logs_in_and_out(self):
        self.client.post("/login/", {"username": "ada", "password": "countess"})
        self.assertContains(self.client.get("/"), "ada")
        self.assertEqual(len(list(get_items().keys(owner=str(self.ada.pk)))), 1)
        self.client.post("/logout/")
        self.assertContains(self.client.get("/"), "nobody")
        self.assertEqual(list(get_items().keys(owner=str(self.ada.pk))), [])

    def test_a_user_is_logged_out_everywhere_in_one_step(self):
        browsers = [self.client_class() for _ in range(3)]
        for browser in browsers:
            browser.force_login(self.ada)
        self.assertEqual(end_sessions(self.ada.pk), 3)
        for browser in browsers:
            self.assertContains(browser.get("/"), "nobody")

    def test_an_outage_in_another_middleware_is_a_503(self):
        self.client.force_login(self.ada)
        self.client.raise_request_exception = False
        with override_settings(CSRF_USE_SESSIONS=True), self.assertLogs("django.request"), self.assertLogs("django_holdfast"):
            with mock.patch.object(Items, "get", side_effect=UnavailableError("unreachable")) as get:
                answer = self.client.get("/public/")
        self.assertEqual((answer.status_code, list(answer.cookies), get.call_count), (503, [], 1))
        self.assertContains(self.client.get("/"), "ada")

    def test_a_low_disk_in_a_view_or_another_middleware_is_a_503(self) -> None:
        def save(request: HttpRequest) -> None:
            request.session.create()

        def view(request: HttpRequest) -> HttpResponse:
            try:
                save(request)
            except HoldfastError as error:
                return site.process_exception(request, error)

        with mock.patch.object(Items, "write", side_effect=DISK_LOW), self.assertLogs("django.request"):
            for inner in (view, convert_exception_to_response(save)):
                site = SessionMiddleware(inner)
                with self.assertLogs("django_holdfast", "ERROR"):
                    self.assertEqual(site(RequestFactory().get("/")).status_code, 503)
        with override_settings(REST_FRAMEWORK={"EXCEPTION_HANDLER": "own"}):
            self.assertEqual((api_error(DISK_LOW).status_code, api_error(DISK_LOW).code), (503, "disk_low"))

    def test_a_personal_page_varies_although_its_save_has_failed(self) -> None:
        request = RequestFactory().get("/", HTTP_COOKIE=f"sessionid={begin(name='ada').session_key}")
        with mock.patch("django.contrib.sessions.middleware.SessionMiddleware.process_response", side_effect=DISK_LOW):
            with self.assertLogs("django_holdfast"):
                response = SessionMiddleware(lambda request: HttpResponse(request.session["name"]))(request)
        self.assertEqual((response.content, response["Vary"]), (b"ada", "Cookie"))

    @override_settings(SESSION_SAVE_EVERY_REQUEST=True)
    def test_a_failed_save_is_reported_if_a_nested_value_may_have_changed(self) -> None:
        views = {
            "public": lambda request: HttpResponse(),
            "read": lambda request: HttpResponse(request.session["cart"]),
            "nested": lambda request: HttpResponse(request.session["cart"].append("book")),
            "changed": lambda request: HttpResponse(request.session.update({"cart": ["book"]})),
        }
        for store, failing in ((SessionStore, {"nested", "changed"}), (CacheStore, {"read", "nested", "changed"})):
            session = store()
            session["cart"] = []
            session.save()
            for error, name in product((UnavailableError("unreachable"), DISK_LOW), views):
                request = RequestFactory().get("/", HTTP_COOKIE=f"sessionid={session.session_key}")
                with self.subTest(name, engine=store.__module__, code=error.code), self.settings(SESSION_ENGINE=store.__module__):
                    with mock.patch.object(store, "save", side_effect=error), self.assertLogs("django_holdfast"):
                        self.assertEqual(SessionMiddleware(views[name])(request).status_code, 503 if name in failing else 200)

    @override_settings(SESSION_SAVE_EVERY_REQUEST=True)
    def test_an_ended_session_is_reported_if_a_nested_value_has_changed(self) -> None:
        def view(request: HttpRequest) -> HttpResponse:
            request.session["cart"].extend(request.GET)
            SessionStore().delete(request.session.session_key)
            return HttpResponse()

        for path, status in (("/", 200), ("/?book", 400)):
            request = RequestFactory().get(path, HTTP_COOKIE=f"sessionid={begin(cart=[]).session_key}")
            self.assertEqual(convert_exception_to_response(SessionMiddleware(view))(request).status_code, status)

    def test_a_view_that_fails_after_a_key_change_keeps_the_login_as_it_was(self) -> None:
        self.client.raise_request_exception = False
        with self.assertLogs("django.request"):
            self.client.get(f"/failing/?login={self.ada.pk}")
            self.assertContains(self.client.get("/"), "nobody")
            self.client.force_login(self.ada)
            self.assertEqual(self.client.get("/failing/").status_code, 500)
        self.assertContains(self.client.get("/"), "ada")

    def test_a_guest_keeps_their_data_if_the_session_limit_rejects_their_login(self) -> None:
        self.client.cookies["sessionid"] = begin(cart="book").session_key
        write = SessionStore._write

        def reject_logins(session: SessionStore, data: dict, *more: object) -> bool:
            if "_auth_user_id" in data:
                raise HoldfastError("session_limit", status=409)
            return write(session, data, *more)

        with mock.patch.object(SessionStore, "_write", reject_logins), self.assertLogs("django_holdfast"):
            response = self.client.post("/login/", {"username": "ada", "password": "countess"})
        self.assertEqual((response.status_code, dict(self.client.session)), (409, {"cart": "book"}))

    def test_a_log_out_while_a_request_runs_holds(self):
        self.client.force_login(self.ada)
        answer = self.client.get("/slow/")  # the view changes the session, and ends it before the change is saved
        self.assertEqual(answer.status_code, 400)
        self.assertContains(self.client.get("/"), "nobody")

    def test_a_request_may_change_the_key_after_its_task_has_ended_the_sessions(self):
        self.client.force_login(self.ada)
        self.assertContains(elsewhere(self.client.get, "/starting-over/"), "ada")
        self.assertContains(self.client.get("/"), "ada")

    def test_a_browser_stays_logged_in_while_two_of_its_requests_change_the_key(self):
        self.client.force_login(self.ada)
        late = self.client_class()
        late.cookies["sessionid"] = self.client.cookies["sessionid"].value
        answer = self.client.get("/renewing/")
        self.assertEqual((answer.status_code, answer.content), (200, b"ada"))
        self.assertContains(self.client.get("/"), "ada")
        answer = late.get("/")
        self.assertContains(answer, "nobody")
        self.assertNotIn("sessionid", answer.cookies)  # must not delete the browser's cookie, which may be newer
        with override_settings(SESSION_SAVE_EVERY_REQUEST=True):
            answer = late.get("/")
            self.assertContains(answer, "nobody")
            self.assertNotIn("sessionid", answer.cookies)


class ThreadTests(SimpleTestCase):
    def test_many_threads_share_the_client_and_never_see_each_others_answers(self):
        wrong = []

        def visit(n):
            session = begin(n=n)
            for _ in range(20):
                if again(session).get("n") != n:
                    wrong.append(n)

        threads = [threading.Thread(target=visit, args=(n,)) for n in range(16)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(wrong, [])


@unittest.skipUnless(hasattr(SessionStore, "aload"), "Django has asynchronous sessions since 5.1")
class AsynchronousTests(SimpleTestCase):
    async def test_a_session_lives_and_ends(self):
        session = SessionStore()
        await session.aset("n", 1)
        await session.asave()
        self.assertTrue(await session.aexists(session.session_key))
        self.assertEqual(await again(session).aget("n"), 1)
        old = session.session_key
        await session.acycle_key()
        self.assertEqual([await session.aexists(key) for key in (old, session.session_key)], [False, True])
        late = again(session)
        await late.aset("n", 2)
        with mock.patch.object(Items, "get", side_effect=AssertionError):
            self.assertEqual(await late.apop("n"), 2)
        await session.aflush()
        with self.assertRaises(UpdateError):
            await late.asave()
        await SessionStore.aclear_expired()

    async def test_a_new_key_is_not_saved_once_its_user_is_logged_out(self):
        session = SessionStore()
        await session.aset(SESSION_KEY, "8")
        await session.asave()
        elsewhere(end_sessions, 8)
        await session.acycle_key()
        with self.assertRaises(SessionInterrupted):
            await session.asave()


class OutageTests(SimpleTestCase):
    def test_a_request_waits_only_once(self) -> None:
        for is_request, later, calls in ((True, 0, 1), (True, 3600, 1), (False, 0, 1), (False, 3600, 2)):
            session = SessionStore("a" * 32)
            session.may_fail_to_save = is_request
            failing = mock.patch.object(SessionStore, "_read", side_effect=UnavailableError("unreachable"))
            with self.subTest(is_request=is_request, later=later), failing as read:
                for now in (0, later):
                    with mock.patch("django_holdfast.sessions.monotonic", return_value=now):
                        self.assertRaises(UnavailableError, session.get, "cart")
                self.assertEqual(read.call_count, calls)
