"""Tests of the session engine. ``test_contract`` compares its methods with those of Django's own engine."""

import os
import threading
import unittest
from hashlib import sha256

from django.conf import settings
from django.contrib.auth import SESSION_KEY
from django.contrib.sessions.backends.base import UpdateError
from django.contrib.sessions.backends.db import SessionStore as DatabaseStore
from django.contrib.sessions.exceptions import SessionInterrupted
from django.test import SimpleTestCase, TestCase, override_settings

from django_holdfast.client import HoldfastError
from django_holdfast.sessions import SessionStore, end_sessions, get_items, hashed

from .runner import new_user


def begin(**data):
    """Creates and saves a session with this data."""
    session = SessionStore()
    session.update(data)
    session.save()
    return session


def again(session):
    """Returns a new object for the session, as for the next request."""
    return SessionStore(session.session_key)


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

    def test_a_key_that_changes_just_before_the_save_is_not_set_as_the_cookie(self):
        session, late = self.late(n=1)
        self.assertTrue(late.modified)  # as Django's middleware asks
        session.cycle_key()
        with self.assertRaises(UpdateError):
            late.save()

    def test_a_key_cannot_be_changed_once_its_user_is_logged_out(self):
        session, late = self.late(**{SESSION_KEY: "7"})
        self.assertEqual(end_sessions(7), 1)
        with self.assertRaises(SessionInterrupted):
            late.cycle_key()
        self.assertEqual(list(get_items().keys(owner="7")), [])
        self.assertTrue(late.is_empty())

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
        end_sessions(11)
        with self.assertRaises(SessionInterrupted):
            late.cycle_key()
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

    def test_an_anonymous_session_that_expired_does_not_stop_a_login(self):
        session, late = self.late(cart="book")
        session.delete()
        late.cycle_key()
        self.assertEqual(again(late)["cart"], "book")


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

    def test_a_session_that_is_too_big_is_refused_with_the_reason(self):
        with self.assertRaisesRegex(HoldfastError, "payload_too_large"):
            begin(blob=os.urandom(100_000).hex())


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

    def test_a_log_out_while_a_request_runs_holds(self):
        self.client.force_login(self.ada)
        answer = self.client.get("/slow/")  # the view changes the session, and ends it before the change is saved
        self.assertEqual(answer.status_code, 400)
        self.assertContains(self.client.get("/"), "nobody")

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
        await session.aflush()
        with self.assertRaises(UpdateError):
            await late.asave()
        await SessionStore.aclear_expired()

    async def test_a_key_cannot_be_changed_once_its_user_is_logged_out(self):
        session = SessionStore()
        await session.aset(SESSION_KEY, "8")
        await session.asave()
        await SessionStore().adelete(session.session_key)
        with self.assertRaises(SessionInterrupted):
            await session.acycle_key()
