"""Pins the SQL queries and the cluster calls of ordinary requests. A savepoint and its release count as two queries."""

from __future__ import annotations

from contextlib import nullcontext
from unittest import mock

from django.db import connection, transaction
from django.test import Client, TransactionTestCase
from django.test.utils import CaptureQueriesContext
from django_holdfast._site.conf import get_holdfast
from django_holdfast.services import SessionService

from .runner import new_user
from .test_shared import frontend_login

# The path, who logged the browser in, the calls, the queries, and the queries in a transaction.
COSTS = [
    ("/public/", "login", 0, 0, 0),
    ("/public/", "frontend", 0, 0, 0),
    ("/", "login", 1, 1, 1),
    ("/token/", "nobody", 0, 0, 0),
    ("/token/", "create_session", 1, 1, 1),
    ("/token/", "frontend", 1, 1, 3),
    ("/async/public/", "nobody", 0, 0, 0),
    ("/async/public/", "frontend", 1, 1, 3),
    ("/async/token/", "create_session", 1, 1, 1),
    ("/async/token/", "frontend", 1, 1, 3),
    ("/api/me/", "create_session", 1, 1, 1),
    ("/api/me/", "frontend", 1, 1, 1),
]


def cost(client: Client, path: str, in_transaction: bool) -> tuple[int, int]:
    transport = get_holdfast().transport
    around = transaction.atomic() if in_transaction else nullcontext()
    counted = mock.patch.object(transport, "call", wraps=transport.call)
    with around, counted as call, CaptureQueriesContext(connection) as queries:
        assert client.get(path).status_code == 200
    return call.call_count, len(queries)


@mock.patch("django_holdfast._token_sessions.passwords.time", mock.Mock(monotonic=lambda: 0))
class CostTests(TransactionTestCase):
    def test_ordinary_requests(self) -> None:
        ada = new_user("ada")
        clients = {login: Client() for _, login, *_ in COSTS}
        clients["login"].force_login(ada)
        clients["create_session"].cookies["holdfast"] = SessionService.create_session(ada).token
        clients["frontend"].cookies["holdfast"] = frontend_login(ada.pk).token
        for path, login, calls, *queries in COSTS:
            with self.subTest(path, login=login):
                clients[login].get(path)  # once a minute, a process also reads a token session's password hash
                got = [cost(clients[login], path, in_transaction) for in_transaction in (False, True)]
                self.assertEqual(got, [(calls, each) for each in queries])
