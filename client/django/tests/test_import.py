"""Tests of the import, which runs while the table and the cluster are in use."""

import io
import json
import pickle
from datetime import timedelta
from unittest import mock
from uuid import UUID, uuid4

from django.conf import settings as django_settings
from django.contrib.sessions.backends.db import SessionStore as DatabaseStore
from django.contrib.sessions.models import Session
from django.core import signing
from django.core.management import CommandError, call_command
from django.core.signing import JSONSerializer
from django.db import connection
from django.test import TestCase, override_settings
from django.utils import timezone

from django_holdfast._token_sessions import imported
from django_holdfast._migration import importing
from django_holdfast.client import HoldfastError, UnavailableError
from django_holdfast.client.bulk import Bulk
from django_holdfast.client.items import Items
from django_holdfast._site.conf import get_holdfast
from django_holdfast._token_sessions.imported import imports
from django_holdfast.services import SessionService
from django_holdfast.sessions import SessionStore, get_items, hashed
from django_holdfast._migration.underway import Underway

from .runner import ClusterRunner, new_user


def run(*arguments, **options):
    out = io.StringIO()
    call_command("holdfast_import", *arguments, stdout=out, stderr=out, **options)
    return out.getvalue()


class Pickles:
    """A serializer that uses pickle, as some old sites do."""

    def dumps(self, value):
        return pickle.dumps(value)

    def loads(self, raw):
        raise AssertionError("a pickle was opened by somebody who did not know that it was one")


class ImportTests(TestCase):
    """Each test uses its own namespace."""

    def setUp(self):
        settings = {
            **ClusterRunner.settings(),
            "NAMESPACE": self.id().rpartition(".")[2][:50],
            "IMPORTED_COOKIE": "old",
        }
        change = override_settings(HOLDFAST=settings)
        change.enable()
        self.addCleanup(change.disable)
        self.ada = new_user("ada")


class DjangoSessionTests(ImportTests):
    def begin(self, **data):
        session = DatabaseStore()
        session.update(data)
        session.save()
        return session

    def test_everybody_stays_logged_in(self):
        browsers = [self.client_class() for _ in range(3)]
        with override_settings(SESSION_ENGINE="django.contrib.sessions.backends.db"):
            for browser in browsers:
                browser.force_login(self.ada)
        self.assertIn("3 of 3: 3 new", run("django_session"))
        for browser in browsers:
            self.assertContains(browser.get("/"), "ada")
        self.assertEqual(len(SessionService.get_active_sessions(self.ada)), 3)
        self.assertEqual(SessionService.invalidate_all_sessions(self.ada), 3)

    def test_whose_a_session_is_stands_in_each_form_that_django_has_written(self):
        store = SessionStore()
        login = {"_auth_user_id": "7", "cart": ["a lot"] * 20}
        packed, plain = store.encode(login), signing.dumps(login, salt=store.key_salt, serializer=JSONSerializer)
        self.assertNotEqual(packed[0], plain[0])
        pickled = signing.dumps(login, salt=store.key_salt, serializer=Pickles)
        source = importing.DjangoSessions(Session.objects, 1)
        row = Session(session_key="k", expire_date=timezone.now() + timedelta(days=1))
        rubbish = [(text, "") for text in ("", "rubbish:", "MQ:a number", '"', '"rubbish"')]
        for row.session_data, owner in [(packed, "7"), (plain, "7"), (pickled, ""), *rubbish]:
            self.assertEqual(source.item(row)[3], owner)

    def test_sessions_that_were_encoded_as_json_twice_go_on(self):
        """A table has such sessions if it was exported as JSON, or if a program has saved a session as a text."""
        twice = [json.dumps, lambda data: json.dumps(json.dumps(data)) + "\n"]
        twice.append(lambda data: DatabaseStore().encode(json.dumps(DatabaseStore().decode(data))))
        browsers = [self.client_class() for _ in range(len(twice) + 1)]
        with override_settings(SESSION_ENGINE="django.contrib.sessions.backends.db"):
            for browser in browsers:
                browser.force_login(self.ada)
        for browser, encode in zip(browsers, twice):
            row = Session.objects.get(pk=browser.cookies["sessionid"].value)
            Session.objects.filter(pk=row.pk).update(session_data=encode(row.session_data))
        for said in run("django_session", dry_run=True), run("django_session"):
            self.assertIn("4 of 4: 4 new", said)
            self.assertIn("The data of 3 sessions was encoded as JSON twice", said)
        for browser in browsers:
            self.assertContains(browser.get("/"), "ada")
        self.assertEqual(SessionService.invalidate_all_sessions(self.ada), 4)

    def test_what_is_no_session_is_refused_with_the_reason(self):
        forged = signing.dumps(json.dumps({"_auth_user_id": "7"}), key="of another site", salt=SessionStore.key_salt)
        for n, data in enumerate(("rubbish", forged, signing.dumps([7], salt=SessionStore.key_salt))):
            Session.objects.create(session_key=f"k{n}", session_data=data, expire_date=timezone.now() + timedelta(days=1))
        for said in run("django_session", dry_run=True), run("django_session"):
            self.assertIn("3 of 3: 0 new, 0 were there, 0 ended meanwhile, 3 refused", said)
            self.assertIn("its data cannot be decoded: check SECRET_KEY and SESSION_SERIALIZER", said)
        self.assertEqual(list(get_items().keys()), [])

    def test_only_what_lives_is_imported_and_for_as_long_as_it_would_have_lived(self):
        old = self.begin(n=1)
        Session.objects.filter(pk=old.session_key).update(expire_date=timezone.now() - timedelta(seconds=1))
        short = self.begin(n=2)
        Session.objects.filter(pk=short.session_key).update(expire_date=timezone.now() + timedelta(seconds=90))
        big = self.begin(n="".join(map(str, range(400_000))))
        said = run("django_session")
        self.assertIn("2 of 2: 1 new, 0 were there, 0 ended meanwhile, 1 refused", said)
        self.assertIn("payload_too_large", said)
        self.assertFalse(SessionStore().exists(old.session_key))
        self.assertFalse(SessionStore().exists(big.session_key))
        self.assertIn(get_items().get(hashed(short.session_key)).ttl, range(80, 91))

    def test_what_is_there_is_newer_and_stays(self):
        session = self.begin(n=1)
        newer = SessionStore()
        newer.clear()
        newer._session_key = session.session_key
        newer["n"] = 2
        newer.save(must_create=True)
        self.assertIn("0 new, 1 were there", run("django_session"))
        self.assertEqual(SessionStore(session.session_key)["n"], 2)

    def test_a_session_that_ends_while_it_is_imported_stays_ended(self):
        session, other = self.begin(n=1), self.begin(n=2)
        item = importing.DjangoSessions.item

        def slow(source, row):  # the user logs out after the row was read and before the item is written
            Session.objects.filter(pk=session.session_key).delete()
            return item(source, row)

        with mock.patch.object(importing.DjangoSessions, "item", slow):
            self.assertIn("1 new, 0 were there, 1 ended", run("django_session"))
        self.assertFalse(SessionStore().exists(session.session_key))
        self.assertTrue(SessionStore().exists(other.session_key))

    def test_a_dry_run_writes_nothing(self):
        session = self.begin(n=1)
        self.assertIn("1 of 1: 1 new", run("django_session", dry_run=True))
        self.assertFalse(SessionStore().exists(session.session_key))
        self.assertIn("1 of 1: 1 new", run("django_session"))

    def test_an_import_that_was_interrupted_goes_on_where_it_was(self):
        for n in range(10):
            self.begin(n=n)
        check, batches = importing.Import._check, []

        def until_the_third(work, written):
            batches.append(written)
            if len(batches) == 3:
                raise UnavailableError("no_leader")
            check(work, written)

        with mock.patch.object(importing, "BATCH", 3):
            with mock.patch.object(importing.Import, "_check", until_the_third):
                with self.assertRaisesRegex(CommandError, "Run it again"):
                    run("django_session")
            said = run("django_session")
        self.assertIn("Continuing after the last run.", said)
        # The first run has sent all 10 sessions to the cluster, but has checked only 6 of them. The second run begins
        # with the sixth one again, because the stored position is only the beginning of its key. So it reads 5 rows.
        self.assertIn("5 of 5: 0 new, 5 were there", said)
        self.assertTrue(all(SessionStore().exists(row.pk) for row in Session.objects.all()))
        with self.assertRaisesRegex(CommandError, "already imported"):
            run("django_session")
        with self.assertRaisesRegex(CommandError, "now stores its sessions in Holdfast"):
            run("django_session", again=True)
        with override_settings(SESSION_ENGINE="django.contrib.sessions.backends.db"):
            self.assertIn("10 were there", run("django_session", again=True))

    def test_each_database_has_its_own_bookmark(self):
        imports().put("django_session", b'{"after": "zzzzzzzz", "done": true, "run": 0}', 60)
        other = importing.Import("django_session", Session.objects, database="old")
        self.assertEqual((other.state["after"], other.state["done"]), ("", False))

    def test_a_mistake_is_told_in_a_line(self):
        for arguments, reason in {
            ("django_session", "--connections", "0"): "must be a positive integer",
            ("django_session", "--table", "other"): "only be used with user_sessions",
            ("django_session", "--database", "other"): "cannot be read.*other",
            ("user_sessions", "--table", "other"): "cannot be read.*other",
        }.items():
            with self.subTest(arguments), self.assertRaisesRegex(CommandError, reason):
                run(*arguments)

    def test_a_session_that_ends_after_an_import_was_interrupted_stays_ended(self):
        ended, other = self.begin(n=1), self.begin(n=2)
        with mock.patch.object(importing.Import, "_check", side_effect=KeyboardInterrupt):
            with self.assertRaisesRegex(CommandError, "Interrupted. Run it again"):
                run("django_session")
        self.assertTrue(SessionStore().exists(ended.session_key))
        ended.delete()
        self.assertIn("1 of 1: 0 new, 1 were there", run("django_session"))
        self.assertFalse(SessionStore().exists(ended.session_key))
        self.assertTrue(SessionStore().exists(other.session_key))
        self.assertEqual(list(imports().keys()), ["django_session"])

    def test_no_session_is_sent_before_it_is_noted(self):
        session = self.begin(n=1)
        with mock.patch.object(Underway, "add", side_effect=UnavailableError("no_leader")):
            with self.assertRaisesRegex(CommandError, "Run it again"):
                run("django_session")
        self.assertFalse(SessionStore().exists(session.session_key))

    def test_an_import_is_not_done_before_its_notes_are_gone(self):
        for n in range(10):
            self.begin(n=n)
        with mock.patch.object(importing, "BATCH", 3):
            with mock.patch.object(Underway, "remove", side_effect=UnavailableError("no_leader")):
                with self.assertRaisesRegex(CommandError, "Run it again"):
                    run("django_session")
            self.assertIn("10 of 10: 0 new, 10 were there", run("django_session"))
        self.assertEqual(list(imports().keys()), ["django_session"])

    def test_what_an_interrupted_import_has_noted_and_still_lives_is_kept(self):
        """An interrupted run has noted an item. The next run begins after the item's row, so it does not see the row.
        The session still exists, so the item must not be deleted.
        """
        session = self.begin(n=1)
        work = importing.Import("django_session", Session.objects)
        item = work.source.item(work.source.rows.get())
        Underway("django_session").add([item])
        imports().put("django_session", b'{"after": "zzzzzzzz", "done": false, "run": 0}', 60)
        get_items().put(*item[:3])
        self.assertIn("0 of 0", run("django_session"))
        self.assertTrue(SessionStore().exists(session.session_key))

    def test_trouble_of_the_cluster_refuses_no_session(self):
        session = self.begin(n=1)
        trouble = HoldfastError("disk_low", status=507)
        put = Items.put

        def full(items, key, *args, **kwargs):
            if kwargs.get("if_absent"):
                raise trouble
            return put(items, key, *args, **kwargs)

        with mock.patch.object(Items, "create_many", side_effect=trouble), mock.patch.object(Items, "put", full):
            with self.assertRaisesRegex(CommandError, "disk_low"):
                run("django_session")
        self.assertIn("1 of 1: 1 new", run("django_session"))
        self.assertTrue(SessionStore().exists(session.session_key))

    def test_a_cluster_that_is_not_there_is_told_in_a_line(self):
        with mock.patch.object(Items, "get", side_effect=UnavailableError("unreachable")):
            with self.assertRaisesRegex(CommandError, "unreachable. Run it again"):
                run("django_session")

    def test_a_huge_item_is_refused_and_the_others_are_made(self):
        bulk = Bulk(get_items())
        sizes = {"a": 1, "huge": 20_000_000, "limit": 524288, "b": 1}
        rows = [(key, bytes(size), 60, "") for key, size in sizes.items()]
        self.assertEqual([new for _, new in bulk.create(rows)], [True, None, True, True])
        self.assertEqual(bulk.refusal.code, "payload_too_large")


class UserSessionTests(ImportTests):
    def setUp(self):
        super().setUp()
        postgresql = connection.vendor == "postgresql"
        self.new_id = uuid4 if postgresql else lambda: uuid4().hex
        types = ("uuid", "jsonb", "timestamptz") if postgresql else ("char(32)", "text", "datetime")
        with connection.cursor() as cursor:
            cursor.execute(
                "CREATE TABLE user_sessions (id {} PRIMARY KEY, token text, user_id integer, tenant_id text, data {}, "
                "expires_at {}, is_active bool)".format(*types)
            )
        self.addCleanup(lambda: connection.cursor().execute("DROP TABLE user_sessions"))
        self.insert("old-token-of-ada", self.ada.pk, is_active=True)
        self.insert("old-token-of-who-logged-out", self.ada.pk, is_active=False)

    def insert(self, token, user_id, is_active, data={"plan": "pro"}):
        row = [self.new_id(), token, user_id, "shop", json.dumps(data), timezone.now() + timedelta(days=3), is_active]
        with connection.cursor() as cursor:
            cursor.execute("INSERT INTO user_sessions VALUES (%s, %s, %s, %s, %s, %s, %s)", row)

    def bring(self):
        self.assertIn("1 of 1: 1 new", run("user_sessions", column=["session_token=token"]))

    def test_a_browser_with_an_old_cookie_is_logged_in_and_gets_a_new_one(self):
        self.bring()
        self.client.cookies["old"] = "old-token-of-ada"
        answer = self.client.get("/api/me/")
        self.assertEqual(answer.json()["user"], "ada")
        (session,) = SessionService.get_active_sessions(self.ada)
        self.assertEqual((session.data, session.tenant_id), ({"plan": "pro"}, "shop"))
        self.assertAlmostEqual(
            session.absolute_expires_at, timezone.now() + timedelta(days=3), delta=timedelta(minutes=1)
        )
        self.assertEqual(SessionService.get_session(answer.cookies["holdfast"].value), session)
        self.assertEqual(self.client.get("/api/me/").json()["session"], session.id)

    def test_the_token_may_be_a_uuid_column(self) -> None:
        with connection.cursor() as cursor:
            cursor.execute("SELECT id FROM user_sessions WHERE is_active")
            (token,) = cursor.fetchone()
        run("user_sessions", column=["session_token=id"])
        self.assertIsNotNone(SessionService.validate_session(str(token)))

    def test_whoever_shows_the_old_token_gets_the_same_session(self):
        self.bring()
        shown = {"HTTP_AUTHORIZATION": "Session old-token-of-ada"}
        first, second = (self.client.get("/api/me/", **shown).json() for _ in range(2))
        self.assertEqual(first, second)
        SessionService.invalidate_session(first["session"])
        self.assertEqual(self.client.get("/api/me/", **shown).status_code, 401)

    def test_two_requests_at_once_make_one_session(self):
        self.bring()
        create, racers = SessionService.create_session, []

        def slow(*args, **kwargs):  # another request with the same token is faster
            if not racers:
                racers.append(None)
                racers[0] = SessionService.validate_session("old-token-of-ada")
            return create(*args, **kwargs)

        with mock.patch.object(SessionService, "create_session", slow):
            self.assertEqual(SessionService.validate_session("old-token-of-ada").token, racers[0].token)
        self.assertEqual(len(SessionService.get_active_sessions(self.ada)), 1)

    def test_an_imported_session_that_was_never_used_is_logged_out_everywhere_too(self):
        self.bring()
        SessionService.invalidate_all_sessions(self.ada)
        self.assertIsNone(SessionService.validate_session("old-token-of-ada"))
        self.assertIsNone(SessionService.validate_session("old-token-of-who-logged-out"))

    def test_who_logs_out_between_two_imports_is_out(self):
        self.bring()
        self.insert("old-token-of-today", self.ada.pk, is_active=True)
        with connection.cursor() as cursor:
            cursor.execute("UPDATE user_sessions SET is_active = %s WHERE token = 'old-token-of-ada'", [False])
        self.assertIn("1 of 1: 1 new", run("user_sessions", column=["session_token=token"], again=True))
        self.assertIsNone(SessionService.validate_session("old-token-of-ada"))
        self.assertIsNotNone(SessionService.validate_session("old-token-of-today"))
        self.assertGreater(imports().get("user_sessions").ttl, 399 * 86400, "the first import must never count again")

    def test_the_rows_are_read_in_batches(self):
        for n in range(5):
            self.insert(f"old-token-{n}", self.ada.pk, is_active=True)
        with mock.patch.object(importing, "BATCH", 2):
            self.assertIn("6 of 6: 6 new", run("user_sessions", column=["session_token=token"]))

    def test_data_that_was_encoded_as_json_twice_is_what_it_was_meant_to_be(self):
        for n, data in enumerate(('{"plan": "pro"}', json.dumps('{"plan": "pro"}'), "")):
            self.insert(f"old-token-{n}", self.ada.pk, is_active=True, data=data)
        said = run("user_sessions", column=["session_token=token"])
        self.assertIn("4 of 4: 4 new", said)
        self.assertIn("The data of 3 sessions was encoded as JSON twice", said)
        found = [SessionService.validate_session(f"old-token-{n}").data for n in range(3)]
        self.assertEqual(found, [{"plan": "pro"}, {"plan": "pro"}, {}])

    def test_data_that_is_no_object_is_refused(self):
        for n, data in enumerate(([1], 7, "text")):
            self.insert(f"old-token-{n}", self.ada.pk, is_active=True, data=data)
        said = run("user_sessions", column=["session_token=token"])
        self.assertIn("4 of 4: 1 new, 0 were there, 0 ended meanwhile, 3 refused", said)
        self.assertIn("its data is not a JSON object", said)

    def test_what_the_cluster_refuses_is_a_log_out(self):
        self.bring()
        with mock.patch.object(SessionService, "create_session", side_effect=HoldfastError("session_limit", status=409)):
            with self.assertLogs("django_holdfast"):
                self.assertIsNone(SessionService.validate_session("old-token-of-ada"))

    def test_progress_is_never_a_token(self) -> None:
        source = importing.UserSessions(importing.UserSessions.model("user_sessions", {}).objects, 0)
        key, cut = UUID("abcd1234-5678-4abc-8def-123456789abc"), UUID("abcd" + "0" * 28)
        for pk, token, expected in [
            (key, str(key), str(cut)),
            (key.hex, str(key), cut.hex),
            ("some-token", "some-token", "some"),
            ("some-token", "v1.some-token", "some"),
            (key, "unrelated", str(key)),
            (12345, "token-12345", "12345"),
        ]:
            with self.subTest(pk=pk, token=token):
                self.assertEqual(source.bookmark(mock.Mock(pk=pk, session_token=token)), expected)

    def test_user_without_an_id_is_rejected_but_a_guest_is_not(self) -> None:
        self.insert("old-token-of-a-guest", None, is_active=True)
        with override_settings(HOLDFAST={**django_settings.HOLDFAST, "USER_ID_FIELD": "last_login"}):
            self.assertIn("empty USER_ID_FIELD", run("user_sessions", column=["session_token=token"]))
            self.assertIsNone(SessionService.validate_session("old-token-of-ada"))
            self.assertIsNone(SessionService.validate_session("old-token-of-a-guest").user_id)

    def test_user_none_of_an_earlier_import_is_logged_out(self) -> None:
        item = imported.item_of("old-token", {"user_id": "None", "tenant_id": None, "data": None}, 600)
        get_holdfast().items(imported.namespace()).put(*item[:3])
        self.assertIsNone(SessionService.validate_session("old-token"))

    def test_a_column_that_nobody_knows_is_named(self):
        with self.assertRaisesRegex(CommandError, "session_token"):
            run("user_sessions", column=["tokn=token"])
