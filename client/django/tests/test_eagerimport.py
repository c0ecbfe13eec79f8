"""Imports session_manager's own table. test_postgresql.py repeats these tests on PostgreSQL."""

from __future__ import annotations

import json
import signal
import socket
import threading
from datetime import timedelta
from itertools import count
from typing import Any, Callable
from unittest import mock
from uuid import UUID, uuid4

from django.conf import settings
from django.contrib.auth import get_user_model
from django.core.management import CommandError
from django.db import connection, models
from django.test import override_settings
from django.test.utils import isolate_apps
from django.utils import timezone
from django_holdfast._migration import eager, importing
from django_holdfast._migration import lock as import_lock
from django_holdfast._site.conf import get_holdfast
from django_holdfast._token_sessions import imported
from django_holdfast.client import Holdfast, HoldfastError, Items, UnavailableError
from django_holdfast.client.node import Node
from django_holdfast.locks import Lock
from django_holdfast.services import SessionService

from .cluster import Cluster
from .runner import ClusterRunner, new_user
from .test_import import ImportTests, run

STATE = {
    "needs_onboarding": False,
    "onboarding_completed": True,
    "onboarding_step": "complete",
    "subscription_plan": "professional",
    "subscription_status": "active",
    "session_type": "web",
}
validate = SessionService.validate_session


def create_table(name: str, **fields: Any) -> Any:
    """Creates a table, and returns its model."""
    with isolate_apps("django_holdfast"):
        meta = type("Meta", (), {"db_table": name, "app_label": "django_holdfast"})
        model = type(name, (models.Model,), {"Meta": meta, "__module__": __name__, **fields})
    with connection.cursor() as cursor:
        columns = [f"{field.column} {field.db_type(connection)}" for field in model._meta.fields]
        cursor.execute(f"CREATE TABLE {name} ({', '.join(columns)}, PRIMARY KEY ({model._meta.pk.column}))")
    return model


def old_table(name: str = "user_sessions", user: Any = models.IntegerField, tenant: Any = models.UUIDField) -> Any:
    types = {bool: models.BooleanField, str: models.TextField}
    return create_table(
        name,
        session_id=models.UUIDField(primary_key=True, default=uuid4),
        user_id=user(),
        tenant_id=tenant(null=True),
        is_active=models.BooleanField(default=True),
        session_data=models.JSONField(default=dict),
        access_token_hash=models.TextField(default="secret"),
        expires_at=models.DateTimeField(default=lambda: timezone.now() + timedelta(hours=20)),
        **{column: types[type(value)](default=value) for column, value in STATE.items()},
    )


def profile(user: Any) -> dict[str, Any]:
    return {"name": user.username, "team": UUID(int=1)}


def configured(**more: Any) -> Any:
    return override_settings(HOLDFAST={**settings.HOLDFAST, **more})


def revoke_elsewhere(user: Any) -> None:
    """Logs a user out as Next.js and the CLI do, which know nothing about the import."""
    get_holdfast().write("POST", "/api/sessions/invalidate-all/", {"user_id": str(user.pk)})


class EagerImportTests(ImportTests):
    def setUp(self) -> None:
        super().setUp()
        self.rows = old_table().objects

    def login(self, user: Any = None, **columns: Any) -> str:
        return str(self.rows.create(user_id=(user or self.ada).pk, **columns).pk)

    def live(self) -> int:
        return len(SessionService.get_active_sessions(self.ada))

    def interrupt(self, *flags: str, after: int) -> None:
        """Runs an import that stops once it has written items that many times. A batch takes three writes."""
        create_many, written = Items.create_many, []

        def write(items: Items, rows: Any) -> Any:
            if len(written) < after:
                written.append(create_many(items, rows))
            if len(written) == after:
                raise KeyboardInterrupt
            return written[-1]

        with mock.patch.object(Items, "create_many", write), self.assertRaisesRegex(CommandError, "Interrupted"):
            run("user_sessions", *flags)

    def test_cookie_keeps_login_plan_and_tenant(self) -> None:
        tenant, forged = uuid4(), {"subscription_plan": "enterprise", "tenant_id": "another"}
        self.client.cookies["old"] = self.login(tenant_id=tenant, session_data=forged)
        self.assertIn("Drop the old tables", run("user_sessions", data=f"{__name__}.profile"))
        session = validate(self.client.get("/api/me/", HTTP_USER_AGENT="Firefox/140").cookies["holdfast"].value)
        self.assertEqual((session.user, session.tenant_id), (self.ada, str(tenant)))
        self.assertEqual(session.data, {**STATE, "session_data": forged, "name": "ada", "team": str(UUID(int=1))})
        self.assertIsNone(session.authenticated_at)
        self.assertIsNone(session.user.last_login)
        self.assertEqual(SessionService.get_session_events(self.ada, type="suspicious"), [])

    def test_uuid_user_and_integer_tenant(self) -> None:
        people = create_table("people", id=models.UUIDField(primary_key=True), is_active=models.BooleanField())
        user = people.objects.create(id=uuid4(), is_active=True)
        row = old_table("other", models.UUIDField, models.IntegerField).objects.create(user_id=user.pk, tenant_id=7)
        with mock.patch("django_holdfast._migration.oldtable.get_user_model", return_value=people):
            run("user_sessions", table="other")
        session = validate(str(row.pk))
        self.assertEqual((session.user_id, session.tenant_id), (str(user.pk), "7"))

    def test_changes_reach_users_who_have_not_returned(self) -> None:
        bob, eve = new_user("bob"), new_user("eve")
        paid, logged_out, new_password = map(self.login, (self.ada, bob, eve))
        run("user_sessions")
        SessionService.update_user_data(self.ada, {"subscription_plan": "free"})
        revoke_elsewhere(bob)
        get_user_model().objects.filter(pk=eve.pk).update(password="new")
        self.assertEqual(validate(paid).data["subscription_plan"], "free")
        self.assertEqual([validate(logged_out), validate(new_password)], [None, None])

    def test_logout_elsewhere_keeps_the_callers_old_token(self) -> None:
        own, other = self.login(), self.login()
        run("user_sessions")
        SessionService.invalidate_all_sessions(self.ada, keep=validate(own))
        self.assertEqual([bool(validate(own)), bool(validate(other))], [True, False])

    def test_users_write_only_permitted_fields(self) -> None:
        token = self.login()
        for n, (writable, expected) in enumerate([(None, ["session_data"]), ([], []), ("theme", ["theme"])]):
            with self.subTest(writable), configured(BROWSER_WRITABLE=writable, NAMESPACE=f"writable{n}"):
                run("user_sessions")
                self.assertEqual(validate(token).writable_keys, expected)
                with self.assertRaisesRegex(HoldfastError, "protected_key"):
                    SessionService.update_session_data(validate(token), {"subscription_plan": "x"}, from_browser=True)

    def test_timeouts_stay_within_the_nodes_limits(self) -> None:
        day = 86400
        cases = {100: (100, 100), day: (day, day), 500 * day: (90 * day, 400 * day)}
        tokens = [self.login(expires_at=timezone.now() + timedelta(seconds=left)) for left in cases]
        run("user_sessions")
        for session, expected in zip(map(validate, tokens), cases.values()):
            for end, seconds in zip((session.idle_expires_at, session.absolute_expires_at), expected):
                self.assertAlmostEqual((end - session.created_at).total_seconds(), seconds, delta=60)

    def test_rejections_are_counted_by_reason(self) -> None:
        bob = new_user("bob", email=f"{uuid4()}@example.org")
        good = self.login(bob)
        bad = [
            self.login(),
            self.login(new_user("eve", email="eve@example.org", is_active=False)),
            self.login(mock.Mock(pk=-1)),
            self.login(bob, session_data={"notes": "x" * 70_000}),
            self.login(bob, is_active=False),
            self.login(bob, expires_at=timezone.now()),
        ]
        with configured(USER_ID_FIELD="email"):
            dry = run("user_sessions", dry_run=True)
            self.assertIn("webhook", dry)
            self.assertEqual([*imported.imports().keys(), *SessionService.get_active_sessions(bob)], [])
            for output in dry, run("user_sessions"):
                for line in "5 of 5: 1 new", "2: the user is inactive", "1: the user's USER_ID_FIELD", "1: the data":
                    self.assertIn(line, output)
            self.assertEqual(list(filter(validate, [good, *bad])), [good])

    @mock.patch.object(importing, "BATCH", 2)
    def test_resuming_neither_duplicates_nor_revives(self) -> None:
        for writes in range(7):
            self.rows.all().delete()
            self.ada, bob = new_user(f"ada{writes}"), new_user(f"bob{writes}")
            tokens = sorted(str(uuid4()) for _ in range(5))
            for token in tokens:
                self.login(bob if token == tokens[0] else self.ada, pk=token)
            with self.subTest(writes), configured(NAMESPACE=f"resume{writes}"):
                self.interrupt(after=writes)
                progress = json.dumps(imported.state_of("user_sessions"))
                self.assertEqual([token for token in tokens if token[-12:] in progress], [])
                SessionService.invalidate_all_sessions(bob)
                self.assertRegex(run("user_sessions"), "(?s)logouts since the interruption.*Continuing")
                self.assertEqual((list(filter(validate, tokens)), self.live()), (tokens[1:], 4))

    def test_rows_are_sent_together(self) -> None:
        tokens = [self.login() for _ in range(70)]
        together = mock.patch.object(Node, "exchange_all", autospec=True, side_effect=Node.exchange_all)
        with together as send, mock.patch.object(eager, "_create", wraps=eager._create) as alone:
            run("user_sessions")
        self.assertEqual([len(call.args[1]) for call in send.call_args_list], [64, 6])
        self.assertLess(alone.call_count, 64)  # a busy machine may cause retries
        self.assertEqual(len({validate(token).id for token in tokens}), 70)

    def lose_responses(self, error: type[Exception], meanwhile: Callable[[], Any] = lambda: None) -> Any:
        """Lets the nodes execute all requests that are sent together, but delivers only two responses."""

        def lose(*arguments: Any, real: Any = Node.exchange_all) -> Any:
            yield from list(real(*arguments))[:2]
            meanwhile()
            raise error

        return mock.patch.object(Node, "exchange_all", lose)

    def test_lost_responses_duplicate_nothing(self) -> None:
        tokens = [self.login() for _ in range(5)]
        for n, error in enumerate([ConnectionResetError, socket.timeout]):
            passing_time = mock.patch.object(eager, "seconds_until", side_effect=count(3600, -1))
            with self.subTest(error), configured(NAMESPACE=f"lost{n}"), passing_time, self.lose_responses(error):
                self.assertIn("5 new", run("user_sessions"))
                self.assertEqual((list(filter(validate, tokens)), self.live()), (tokens, 5))
            revoke_elsewhere(self.ada)

    def test_a_retry_undoes_no_logout(self) -> None:
        for _ in range(5):
            self.login()
        logout = self.lose_responses(ConnectionResetError, lambda: revoke_elsewhere(self.ada))
        with logout, self.assertRaisesRegex(CommandError, "Run it again"):
            run("user_sessions")
        self.assertIn("5 ended", run("user_sessions"))
        self.assertEqual(self.live(), 0)

    def test_resuming_does_not_send_a_finished_row_again(self) -> None:
        """After a day, the nodes would have forgotten its idempotency key, and would create another session."""
        self.login()
        self.interrupt(after=3)
        with mock.patch.object(Node, "exchange_all", side_effect=AssertionError):
            self.assertIn("0 new, 1 were there", run("user_sessions"))

    def test_resuming_twice_and_later(self) -> None:
        bob = new_user("bob")
        kept, revoked = self.login(), self.login(bob)
        self.interrupt(after=0)
        self.interrupt(after=0)
        revoke_elsewhere(bob)
        with mock.patch.object(eager, "seconds_until", return_value=3600):
            self.assertIn("1 new, 0 were there, 1 ended", run("user_sessions"))
        self.assertEqual((bool(validate(kept)), validate(revoked), self.live()), (True, None, 1))

    def test_interruption_while_replacing_a_session(self) -> None:
        token = self.login()
        for owner, step, logs_out in (SessionService, "invalidate_session", True), (eager, "_create", False):
            with self.subTest(step), configured(NAMESPACE=f"replacing-{step}"):
                self.interrupt(after=0)
                with mock.patch.object(owner, step, side_effect=KeyboardInterrupt):
                    self.interrupt(after=0)
                if logs_out:
                    revoke_elsewhere(self.ada)
                run("user_sessions")
                self.assertEqual((validate(token) is None, self.live()), (logs_out, 0 if logs_out else 1))

    def test_again_replaces_sessions_until_one_is_used(self) -> None:
        kept, deleted = self.login(), self.login()
        run("user_sessions")
        self.rows.filter(pk=deleted).delete()
        self.assertIsNone(validate(str(uuid4())))
        with self.assertRaisesRegex(CommandError, "add --again"):
            run("user_sessions")
        run("user_sessions", again=True)
        self.assertEqual((bool(validate(kept)), validate(deleted), self.live()), (True, None, 1))
        with self.assertRaisesRegex(CommandError, "would undo logouts"):
            run("user_sessions", again=True)
        with self.assertRaisesRegex(CommandError, "without --column"):
            run("user_sessions", again=True, column=["id=session_id"])

    @mock.patch.object(importing, "BATCH", 2)
    def test_again_after_an_interruption_keeps_the_old_apps_logouts(self) -> None:
        logged_out, *kept = sorted(self.login() for _ in range(5))
        self.interrupt(after=4)
        self.rows.filter(pk=logged_out).update(is_active=False)
        run("user_sessions", again=True)
        self.assertEqual((list(filter(validate, [logged_out, *kept])), self.live()), (kept, 4))

    def test_again_after_an_interrupted_revocation_strands_nothing(self) -> None:
        token = self.login()
        run("user_sessions")
        with mock.patch.object(SessionService, "invalidate_session", side_effect=KeyboardInterrupt):
            self.interrupt("--again", after=0)
        run("user_sessions", again=True)
        self.assertEqual((bool(validate(token)), self.live()), (True, 1))

    @mock.patch.object(importing, "BATCH", 1)
    def test_an_interrupted_import_in_use_can_only_be_finished(self) -> None:
        first, second = sorted([self.login(), self.login()])
        self.interrupt(after=3)
        used = validate(first)
        with self.assertRaisesRegex(CommandError, "omit --again"):
            run("user_sessions", again=True)
        self.assertIsNone(validate(second))
        run("user_sessions")
        self.assertEqual((validate(first).id, bool(validate(second))), (used.id, True))

    def test_a_second_import_changes_nothing(self) -> None:
        def overlap(_: Any) -> dict[str, Any]:
            for flags in (), ("--again",), ("--column", "id=session_id"):
                with self.assertRaisesRegex(CommandError, "Another import is running"):
                    run("user_sessions", *flags)
            self.assertIn("Nothing was written", run("user_sessions", dry_run=True))
            self.assertLessEqual(imported.imports().get(import_lock.KEY).ttl, 60)
            return {"overlapped": True}

        token = self.login()
        with mock.patch(f"{__name__}.profile", overlap):
            run("user_sessions", data=f"{__name__}.profile")
        self.assertEqual((validate(token).data["overlapped"], self.live()), (True, 1))

    @mock.patch.object(import_lock, "RENEWAL_SECONDS", 0)
    def test_an_import_stops_once_another_has_its_lock(self) -> None:
        for _ in range(3):
            self.login()
        for owner, step in (get_holdfast(), "_try_all"), (SessionService, "invalidate_session"):

            def take_over(*arguments: Any, real: Any = getattr(owner, step)) -> Any:  # noqa: B008
                imported.imports().put(import_lock.KEY, b"another", 600)
                return real(*arguments)

            stops = self.assertRaisesRegex(CommandError, "lost its lock")
            with mock.patch.object(owner, step, side_effect=take_over) as write, stops:
                run("user_sessions", again=True, connections=1)
            self.assertEqual((write.call_count, imported.imports().get(import_lock.KEY).value), (1, b"another"))
            imported.imports().delete(import_lock.KEY)
            run("user_sessions")
            self.assertEqual(self.live(), 3)

    @mock.patch.object(import_lock, "EXPIRY_SECONDS", 1)
    def test_the_lock_is_renewed_during_a_step_without_writes(self) -> None:
        renewed = threading.Event()
        with mock.patch.object(Lock, "reacquire", side_effect=renewed.set), import_lock.import_lock():
            self.assertTrue(renewed.wait(60))

    @mock.patch.object(import_lock, "RENEWAL_SECONDS", 0)
    @mock.patch.object(import_lock, "EXPIRY_SECONDS", 3600)
    def test_writers_share_one_failed_renewal(self) -> None:
        outage = mock.patch.object(Lock, "reacquire", side_effect=UnavailableError("timeout"))
        with outage as reacquire, import_lock.import_lock() as renew:
            for _ in range(3):
                self.assertRaises(UnavailableError, renew)
        self.assertEqual(reacquire.call_count, 1)

    @mock.patch.object(import_lock, "RENEWAL_SECONDS", 0)
    def test_a_lost_response_in_the_background_keeps_the_lock(self) -> None:
        lost, write = threading.Event(), get_holdfast().write

        def lose(*arguments: Any, **options: Any) -> Any:
            response = write(*arguments, **options)
            if threading.current_thread() is threading.main_thread():
                return response
            lost.set()
            raise UnavailableError("timeout")

        with mock.patch.object(get_holdfast(), "write", lose), import_lock.import_lock() as renew:
            self.assertTrue(lost.wait(60))
            renew()
        self.assertIsNone(imported.imports().get(import_lock.KEY))

    def test_a_tenant_key_learns_all_missing_namespaces_first(self) -> None:
        self.login()
        done, begun = {"done": True, "lifetime": 60}, {"done": False, "lifetime": 60, "first_event": "0-0"}
        lazy = "user_sessions --column id=session_id --column session_token=session_type --column data=session_data"
        cases = [
            ("django_session", None, "@.import,@"),
            (lazy, None, "@.import,@.imported-0"),
            (f"{lazy} --again", {"done": True}, "@.imported-2"),
            ("user_sessions", None, "@.import,@.auth,@.created-0,@.imported-0,@.created-1,@.imported-1"),
            ("user_sessions --again", done, "@.auth,@.created-1,@.created-2,@.imported-2"),
            ("user_sessions", {**begun, "reached": "0"}, "@.auth,@.created-1,@.imported-1"),
            ("user_sessions --again", begun, "@.auth,@.created-1,@.created-0,@.imported-1,@.created-2,@.imported-2"),
        ]
        for n, (command, state, names) in enumerate(cases):
            name, create_key = f"limited{n}", ClusterRunner.cluster.tenant_key
            has, missing = f"{name}.import" if state else "other", names.replace("@", name)
            with self.subTest(n), configured(NAMESPACE=name):
                if state:
                    imported.imports().put("user_sessions", json.dumps({"run": 1, "after": "", **state}).encode(), 600)
                with configured(KEY=create_key(f"{name}-before", has)):
                    for dry_run in True, False:
                        with self.assertRaisesMessage(CommandError, f"access {missing}, so"):
                            run(*command.split(), dry_run=dry_run)
                    self.assertEqual(get_holdfast().index, "")  # nothing was written
                with configured(KEY=create_key(name, f"{has},{missing}")):
                    self.assertIn("Done.", run(*command.split()))

    def test_sessions_keep_their_devices(self) -> None:
        cases = {
            ("192.0.2.7", "Firefox/140"): ("192.0.2.7", "Firefox/140"),
            ("2001:db8::1/128", "Bröwser\r\n"): ("2001:db8::1", "Br?wser??"),
            (None, None): (None, None),
        }
        if connection.vendor == "sqlite":  # which stores any text
            cases["unknown", ""] = (None, None)
        with connection.cursor() as cursor:
            cursor.execute("ALTER TABLE user_sessions ADD ip_address inet")
            cursor.execute("ALTER TABLE user_sessions ADD user_agent text")
            for n, columns in enumerate(cases):
                self.login(onboarding_step=str(n))
                update = "UPDATE user_sessions SET ip_address = %s, user_agent = %s WHERE onboarding_step = %s"
                cursor.execute(update, [*columns, str(n)])
        run("user_sessions")
        sessions = sorted(SessionService.get_active_sessions(self.ada), key=lambda each: each.data["onboarding_step"])
        self.assertEqual([(each.device["ip"], each.device["user_agent"]) for each in sessions], list(cases.values()))

    def test_earlier_import_is_replaced_unless_used(self) -> None:
        token = self.login()
        item = imported.item_of(token, {"user_id": str(self.ada.pk), "tenant_id": None, "data": None}, 600)
        with configured(NAMESPACE="earlier-unused"):
            get_holdfast().items(imported.namespace()).put(*item[:3])
            run("user_sessions")
            self.assertEqual(validate(token).data["subscription_plan"], "professional")
        get_holdfast().items(imported.namespace()).put(*item[:3])
        self.assertIsNotNone(validate(token))
        with self.assertRaisesRegex(CommandError, "would undo logouts"):
            run("user_sessions", again=True)

    def test_mistakes_are_explained(self) -> None:
        self.login()
        for flags, message in {
            ("--data", "no.such"): "dotted path",
            ("--data", "builtins.str"): f"failed for user {self.ada.pk}",
            ("--data", "builtins.str", "--column", "id=session_id"): "no --column",
        }.items():
            with self.subTest(flags), self.assertRaisesRegex(CommandError, message):
                run("user_sessions", "--dry-run", *flags)
        with override_settings(SESSION_COOKIE_NAME="old"), self.assertRaisesRegex(CommandError, "overwrite"):
            run("user_sessions")
        with configured(IMPORTED_COOKIE=None):
            self.assertIn("IMPORTED_COOKIE", run("user_sessions"))


class OwnClusterTests(ImportTests):
    def test_session_limit_is_reported_across_a_failover(self) -> None:
        rows = old_table().objects
        tokens = [str(rows.create(user_id=self.ada.pk).pk) for _ in range(5)]
        for action, message in {"evict": "Evicted 2 ", "reject": "Rejected 2: session_limit"}.items():
            cluster = Cluster("--max-sessions-per-user", "3", "--max-sessions-action", action)
            self.addCleanup(cluster.stop)
            leader = cluster.leader()

            def create(*arguments: Any, real: Any = Holdfast._try_all, leader: Any = leader) -> Any:
                responses = real(*arguments)
                leader.end(signal.SIGKILL)
                return responses

            with self.subTest(action), configured(ADDRESSES=cluster.addresses, KEY=cluster.key, TIMEOUT=60):
                with mock.patch.object(Holdfast, "_try_all", create):
                    self.assertIn(message, run("user_sessions", connections=2))
                self.assertEqual(len(list(filter(validate, tokens))), 3)
