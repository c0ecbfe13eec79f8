"""Tests of the shadow engine, with Django's engine first and with Holdfast first. The second engine must get all
changes, and its errors must not affect users.
"""

import io
import re
from importlib import import_module
from itertools import product
from pathlib import Path
from unittest import mock

from django.contrib.sessions.backends.base import UpdateError
from django.core.management import CommandError, call_command
from django.test import TestCase, override_settings

from django_holdfast import shadow
from django_holdfast.client import HoldfastError, UnavailableError
from django_holdfast.services import SessionService
from django_holdfast.sessions import end_sessions, hashed

from .runner import ClusterRunner, new_user

DATABASE, HOLDFAST = "django.contrib.sessions.backends.db", "django_holdfast.sessions"
CACHE, CACHED_DATABASE = "django.contrib.sessions.backends.cache", "django.contrib.sessions.backends.cached_db"


class Tally:
    def __init__(self):
        self.outcomes = []

    def add(self, outcome):
        self.outcomes.append(outcome)


def lifetime(engine, key):
    """Returns the remaining lifetime of a session in an engine, in seconds."""
    return shadow.shadow(engine.__module__, HOLDFAST)()._remaining(key)


class Cases:
    """The tests for each order of the two engines."""

    order = None

    def setUp(self):
        self.Store = shadow.shadow(*self.order)
        self.Store.tally = self.tally = Tally()
        self.first, self.second = self.Store.first, self.Store.second

    def begin(self, **data):
        session = self.Store()
        session.update(data)
        session.save()
        return session

    def compared(self, session, **data):
        """Reads a session, checks its data, and returns the outcomes of the comparison with the second engine."""
        before = len(self.tally.outcomes)
        self.assertEqual(dict(self.Store(session.session_key).items()), data)
        return self.tally.outcomes[before:]

    def test_both_are_told_of_everything(self):
        session = self.begin(n=1)
        self.assertEqual(self.second(session.session_key)["n"], 1)
        session["n"] = 2
        session.save()
        self.assertEqual(self.second(session.session_key)["n"], 2)
        old = session.session_key
        session.cycle_key()
        self.assertFalse(self.second().exists(old))
        self.assertEqual(self.second(session.session_key)["n"], 2)
        self.assertEqual(self.compared(session, n=2), ["same"])
        key = session.session_key
        session.flush()
        self.assertFalse(self.second().exists(key))
        self.assertNotIn("failed", self.tally.outcomes)

    def test_sessions_of_the_first_engine_move_as_their_users_come(self):
        session = self.first()
        session["n"] = 1
        with override_settings(SESSION_COOKIE_AGE=100):
            session.save()
        self.assertEqual(self.compared(session, n=1), ["missing"])
        self.assertEqual(self.second(session.session_key)["n"], 1)
        # The copy in the second engine expires at the same time as the session in the first one, after 100 s.
        self.assertIn(round(lifetime(self.second, session.session_key)), range(80, 101))
        self.assertEqual(self.compared(session, n=1), ["same"])

    def test_differences_are_counted_and_mended(self):
        session = self.begin(n=1)
        other = self.second(session.session_key)
        other["n"] = 7
        other.save()
        self.assertEqual(self.compared(session, n=1), ["different"])
        self.assertEqual(self.compared(session, n=1), ["same"])
        self.first().delete(session.session_key)
        self.assertEqual(self.compared(session), ["left over"])
        self.assertFalse(self.second().exists(session.session_key))

    def test_a_late_request_brings_no_session_back(self):
        session = self.begin(n=1)
        late = self.Store(session.session_key)
        late["n"] = 2
        session.flush()
        with self.assertRaises(UpdateError):
            late.save()
        self.assertFalse(self.second().exists(late.session_key))

    def test_nor_does_one_that_has_saved_in_the_first_engine_already(self):
        session = self.begin(n=1)
        late = self.Store(session.session_key)
        late["n"] = 2
        save = self.first.save

        def slow(store, must_create=False):
            save(store, must_create)
            if store is late:
                self.Store(session.session_key).delete()

        with mock.patch.object(self.first, "save", slow):
            late.save()
        self.assertFalse(self.second().exists(late.session_key))

    def test_two_requests_that_bring_the_same_session_at_once_are_no_failure(self):
        session = self.first()
        session["n"] = 1
        session.save()
        save, racers = self.second.save, []

        def slow(store, must_create=False):
            if must_create and not racers:
                racers.append(None)
                self.assertEqual(self.compared(session, n=1), ["missing"])
            save(store, must_create)

        with mock.patch.object(self.second, "save", slow):
            self.assertEqual(self.compared(session, n=1), ["missing", "missing"])
        self.assertEqual(self.compared(session, n=1), ["same"])

    def test_a_second_engine_that_fails_reaches_no_user(self):
        session = self.begin(n=1)
        trouble = UnavailableError("no_leader")
        with mock.patch.object(self.second, "load", side_effect=trouble) as load, self.assertLogs("django_holdfast"):
            self.assertEqual(self.compared(session, n=1), ["failed"])
            self.assertEqual(self.compared(session, n=1), ["failed"])
            self.assertEqual(load.call_count, 1)  # after a failure, the second engine is not called for some seconds
        self.Store._retry_at = 0
        self.assertEqual(self.compared(session, n=1), ["same"])

    def test_a_log_out_is_told_also_while_the_second_engine_rests(self):
        session = self.begin(n=1)
        key = session.session_key
        with mock.patch.object(self.second, "load", side_effect=UnavailableError("no_leader")):
            with self.assertLogs("django_holdfast"):
                self.assertEqual(self.compared(session, n=1), ["failed"])
        session.flush()
        self.assertFalse(self.second().exists(key))


class DatabaseFirstTests(Cases, TestCase):
    order = DATABASE, HOLDFAST

    def test_both_sign_alike(self):
        from django.contrib.sessions.models import Session

        session = self.begin(n=1)
        self.assertEqual(Session.objects.get(pk=session.session_key).get_decoded(), {"n": 1})


class HoldfastFirstTests(Cases, TestCase):
    order = HOLDFAST, DATABASE


class CachedDatabaseFirstTests(Cases, TestCase):
    order = CACHED_DATABASE, HOLDFAST

    test_differences_are_counted_and_mended = None  # skipped: the cache of cached_db hides the test's changes


class LogoutTests(TestCase):
    """The library's logouts end a login in both engines, or raise an error that says what to do."""

    def use(self, *order):
        return override_settings(
            SESSION_ENGINE="django_holdfast.shadow", HOLDFAST={**ClusterRunner.settings(), "SHADOW": order}
        )

    def log_in(self, user, *engines):
        """Returns a login that only these engines have."""
        session = import_module(engines[0]).SessionStore()
        session["_auth_user_id"] = str(user.pk)
        session.save()
        for engine in engines[1:]:
            copy = import_module(engine).SessionStore(session.session_key)
            copy._session_cache = dict(session.items())
            copy.save(must_create=True)
        return session

    def engines_with(self, session, engines):
        return [each for each in engines if import_module(each).SessionStore(session.session_key).load()]

    def test_a_logout_everywhere_reaches_both_engines(self):
        logouts = [SessionService.invalidate_all_sessions, end_sessions]
        orders = [(DATABASE, HOLDFAST), (HOLDFAST, DATABASE), (CACHED_DATABASE, HOLDFAST)]
        for number, (log_out, order, links) in enumerate(product(logouts, orders, (False, True))):
            ada, bob = new_user(f"ada{number}"), new_user(f"bob{number}")
            with override_settings(HOLDFAST={**ClusterRunner.settings(), "LINK_SESSIONS": links}):
                kept, bobs = self.log_in(ada, *order), self.log_in(bob, *order)
                others = [self.log_in(ada, *engines) for engines in (order, order[:1], order[1:])]
            with self.subTest(log_out=log_out, order=order, links=links), self.use(*order):
                self.assertEqual(log_out(ada, keep=kept), 3)
                self.assertEqual([self.engines_with(each, order) for each in others], [[], [], []])
                self.assertEqual([self.engines_with(each, order) for each in (kept, bobs)], [[*order]] * 2)
                self.assertEqual((log_out(ada.pk), self.engines_with(kept, order)), (1, []))

    def test_an_erasure_reaches_both_engines(self):
        ada, order = new_user("ada"), (DATABASE, HOLDFAST)
        logins = [self.log_in(ada, *engines) for engines in (order, order[:1], order[1:])]
        with self.use(*order):
            SessionService.erase(ada)
        self.assertEqual([self.engines_with(each, order) for each in logins], [[], [], []])

    def test_an_erasure_reports_an_engine_without_a_list(self):
        ada = new_user("ada")
        SessionService.create_session(ada)
        with self.use(CACHE, HOLDFAST):
            self.assertRaisesRegex(HoldfastError, "still logged in", SessionService.erase, ada)
        self.assertEqual(SessionService.get_session_events(ada), [])

    def test_a_devices_logout_reaches_both_engines(self):
        for number, (links, by_id) in enumerate(product((False, True), repeat=2)):
            ada, order = new_user(f"ada{number}"), (DATABASE, HOLDFAST)
            with override_settings(HOLDFAST={**ClusterRunner.settings(), "LINK_SESSIONS": links}):
                lost, kept = self.log_in(ada, *order), self.log_in(ada, *order)
            with self.subTest(links=links, by_id=by_id), self.use(*order):
                devices = {each.item_key: each for each in SessionService.get_active_sessions(ada)}
                device = devices[hashed(lost.session_key)]
                self.assertTrue(SessionService.invalidate_session(device.id if by_id else device))
                self.assertEqual([self.engines_with(each, order) for each in (lost, kept)], [[], [*order]])

    def test_a_copy_that_a_request_restores_during_the_logout_ends_too(self):
        ada, order = new_user("ada"), (HOLDFAST, DATABASE)
        session = self.log_in(ada, *order)
        visit = shadow.shadow(*order)(session.session_key).load
        with self.use(*order), mock.patch("django_holdfast.sessions.ending.note", lambda _: visit()):
            end_sessions(ada)
        self.assertEqual(self.engines_with(session, order), [])

    def test_an_engine_without_a_list_causes_an_error_after_holdfasts_logout(self):
        for order, advice in [((CACHE, HOLDFAST), "still logged in"), ((HOLDFAST, CACHE), "a rollback would undo")]:
            ada = new_user(advice)
            session, token = self.log_in(ada, *order), SessionService.create_session(ada).token
            with self.subTest(order), self.use(*order):
                self.assertTrue(SessionService.invalidate_session(SessionService.create_session(ada).id))
                self.assertRaisesRegex(HoldfastError, advice, SessionService.invalidate_all_sessions, ada)
                self.assertEqual((self.engines_with(session, order), SessionService.get_session(token)), ([CACHE], None))


class SiteTests(TestCase):
    @override_settings(SESSION_ENGINE="django_holdfast.shadow")
    def test_a_user_goes_from_the_old_engine_to_the_new_one_and_back(self):
        ada = new_user("ada")
        with override_settings(SESSION_ENGINE=DATABASE):
            self.client.force_login(ada)
        for engine in ("django_holdfast.shadow", HOLDFAST, "django_holdfast.shadow", DATABASE):
            with override_settings(SESSION_ENGINE=engine):
                browser = self.client_class()
                browser.cookies = self.client.cookies
                self.assertContains(browser.get("/"), "ada")

    @override_settings(SESSION_ENGINE="django_holdfast.shadow")
    def test_a_missing_key_is_only_logged(self):
        self.client.force_login(new_user("ada"))
        with override_settings(HOLDFAST={**ClusterRunner.settings(), "KEY": None}), self.assertLogs("django_holdfast"):
            with mock.patch.multiple(shadow.SessionStore, tally=shadow.Tally(), _retry_at=0.0):
                with mock.patch.object(shadow, "REPORT", 0):
                    self.assertContains(self.client.get("/"), "ada")

    @override_settings(SESSION_ENGINE="django_holdfast.shadow")
    def test_another_import_is_rejected_once_holdfast_comes_first(self):
        holdfast, out = {**ClusterRunner.settings(), "NAMESPACE": "switched"}, io.StringIO()
        with override_settings(HOLDFAST={**holdfast, "SHADOW": (DATABASE, HOLDFAST)}):
            call_command("holdfast_import", "django_session", "--again", stdout=out)
        with override_settings(HOLDFAST={**holdfast, "SHADOW": (HOLDFAST, DATABASE)}):
            with self.assertRaisesRegex(CommandError, "would restore sessions"):
                call_command("holdfast_import", "django_session", "--again", stdout=out)

    def test_all_processes_count_together(self):
        with override_settings(
            HOLDFAST={**ClusterRunner.settings(), "NAMESPACE": "tally"}, SESSION_ENGINE="django_holdfast.shadow"
        ):
            with mock.patch.object(shadow, "REPORT", 0):
                for outcome in ("same", "same", "missing"):
                    shadow.Tally().add(outcome)
            out = io.StringIO()
            call_command("session_stats", stdout=out)
        self.assertRegex(out.getvalue(), r"\d{4}-\d\d-\d\d  2 same, 1 missing, 0 different, 0 left over, 0 failed")

    def test_the_guides_tenant_key_can_import_and_compare(self):
        def with_key(name, namespaces):
            key = ClusterRunner.cluster.tenant_key(name, namespaces)
            holdfast = {**ClusterRunner.settings(), "NAMESPACE": "shop", "KEY": key}
            return override_settings(HOLDFAST=holdfast, SESSION_ENGINE="django_holdfast.shadow")

        guide, out = (Path(__file__).parents[3] / "docs/django.md").read_text(), io.StringIO()
        with with_key("narrow", "shop"), self.assertRaisesRegex(CommandError, "include shop.shadow"):
            call_command("session_stats", stdout=out, stderr=out)
        with with_key("guide", re.search(r"--namespaces (\S+)", guide)[1]), mock.patch.object(shadow, "REPORT", 0):
            call_command("holdfast_import", "django_session", stdout=out)
            shadow.Tally().add("same")
            call_command("session_stats", stdout=out, stderr=out)
            self.assertRaisesRegex(CommandError, "limited to a tenant", call_command, "session_stats", "--json")
        self.assertIn("1 same, 0 missing", out.getvalue())
        self.assertNotIn("live sessions", out.getvalue())
