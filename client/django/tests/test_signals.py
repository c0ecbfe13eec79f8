"""Tests that events of sessions are sent as signals, including those from before the command was started."""

import io
import os
import signal
import subprocess
import sys
from pathlib import Path
from unittest import mock

from django.core.management import call_command
from django.db import OperationalError, connections
from django.test import SimpleTestCase

from django_holdfast import signals
from django_holdfast._site.conf import get_holdfast
from django_holdfast.models import SessionEvent
from django_holdfast.services import SessionService

from .cluster import until
from .runner import ClusterRunner

FOLLOWER = """
import os, django
given = dict(os.environ)
django.setup()  # imports the package tests, which removes HOLDFAST_*
os.environ.update(given)
from django.core.management import call_command
from django_holdfast import signals

def tell(sender, event, **kwargs):
    print(event.type, event.session_id, flush=True)

for name in ("created", "updated", "revoked"):
    getattr(signals, "session_" + name).connect(tell)
call_command("session_events")
"""


class SignalTests(SimpleTestCase):
    databases = {"default"}

    def follow(self):
        """Starts a process that prints each event as one line."""
        cluster = ClusterRunner.cluster
        addresses = {"HOLDFAST_ADDR": ",".join(cluster.addresses), "HOLDFAST_KEY": cluster.key}
        process = subprocess.Popen(
            [sys.executable, "-c", FOLLOWER],
            cwd=Path(__file__).parents[1],
            env={**os.environ, **addresses, "DJANGO_SETTINGS_MODULE": "tests.settings"},
            stdout=subprocess.PIPE,
            universal_newlines=True,
        )
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def test_events_arrive_in_order_across_a_restart_and_the_death_of_a_leader(self):
        process = self.follow()
        os.set_blocking(process.stdout.fileno(), False)
        until("the first event", lambda: SessionService.create_session() and process.stdout.readline())
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(), 0)

        session = SessionService.create_session()
        leader = ClusterRunner.cluster.leader()
        leader.end(signal.SIGKILL)
        SessionService.update_session_data(session, {"n": 1})
        process = self.follow()
        lines = iter(process.stdout.readline, "")
        self.assertEqual(next(line for line in lines if session.id in line), f"created {session.id}\n")
        self.assertEqual(next(lines), f"updated {session.id}\n")
        leader.start()
        SessionService.invalidate_session(session)
        self.assertEqual(next(lines), f"revoked {session.id}\n")
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(), 0)
        until("the node to be back", lambda: leader.answers("/readyz"))

    def test_an_event_is_sent_again_if_its_receiver_was_interrupted(self):
        (before,) = SessionService.get_session_events(session_id=SessionService.create_session().id)
        get_holdfast().items("django.events").put("interrupted", before.id.encode(), 600)
        session, seen = SessionService.create_session(), []

        def stop(event, **_):
            seen.append(event.session_id)
            SessionService.create_session()  # the next run would otherwise wait forever if it skips this event
            sys.exit(0)  # as SIGTERM does

        self.connect(signals.session_created, stop)
        for _ in range(2):
            with mock.patch("signal.signal"), self.assertRaises(SystemExit):
                call_command("session_events", name="interrupted")
        self.assertEqual(seen, [session.id] * 2)

    def test_a_position_from_another_cluster_starts_with_the_oldest_event(self) -> None:
        SessionService.create_session()
        get_holdfast().items("django.events").put("restored", b"999999999-0", 600)
        (oldest,) = SessionService.get_session_events(type="created", limit=1)
        self.connect(signals.session_created, lambda event, **_: sys.exit(event.id))
        warning = io.StringIO()
        with mock.patch("signal.signal"), self.assertRaises(SystemExit) as stopped:
            call_command("session_events", name="restored", stderr=warning)
        self.assertEqual(stopped.exception.code, oldest.id)
        self.assertIn("another cluster", warning.getvalue())

    def test_a_receiver_waits_for_its_database(self):
        database, seen, calls = connections["default"], [], []

        def query(**_):
            with database.cursor() as cursor:
                cursor.execute("SELECT 1")
            seen.append("queried")

        def refuse_five_times(connect=database.ensure_connection):
            calls.append(None)
            with database.wrap_database_errors:
                if len(calls) <= 5:
                    raise database.Database.OperationalError("the database is starting up")
            connect()

        self.connect(signals.session_created, lambda **_: seen.append("other"), query)
        with mock.patch.object(database, "ensure_connection", refuse_five_times), mock.patch("time.sleep"):
            with self.assertLogs("django_holdfast", "ERROR"):
                signals.send(SessionEvent(id="1-0", type="created", session_id="x"))
        self.assertEqual(seen, ["other", "queried"])

    def connect(self, signal, *receivers):
        for receiver in receivers:
            signal.connect(receiver, weak=False)
            self.addCleanup(signal.disconnect, receiver)

    def test_a_receiver_that_fails_stops_nobody(self):
        seen = []

        def fail(event, **_):
            raise RuntimeError("no")

        def misquery(event, **_):
            raise OperationalError("no such table")

        def see(event, **_):
            seen.append(event)

        event = SessionEvent(id="1-0", type="revoked", session_id="x")
        self.connect(signals.session_revoked, fail, misquery, see)
        with self.assertLogs("django_holdfast", "ERROR"):
            signals.send(event)
        signals.send(SessionEvent(type="of a later release"))
        self.assertEqual(seen, [event])
