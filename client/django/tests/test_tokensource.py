"""Tests of the short tokens that a site keeps for its calls to other services, without nodes."""

import json
from typing import Any, List
from unittest import mock

from django.test import SimpleTestCase, override_settings

from django_holdfast.client import UnavailableError
from django_holdfast.client.node import Answer, Node, Patience
from django_holdfast.tokensource import TokenSource

TOKEN = "hfs_019b7964-ae40-7000-8000-000000000001.secret"


class SilentNodes:
    """Nodes that answer the first request, and then no more. Has the clock, which their silence advances."""

    def __init__(self) -> None:
        self.now = 1000.0
        self.waits: List[float] = []

    def exchange(self, _: Any, patience: Patience) -> Answer:
        if not self.waits:
            self.waits.append(0)
            return Answer(200, {"Holdfast-Index": "a.1"}, json.dumps({"token": "first", "expires_in": 300}).encode())
        self.waits.append(patience.step())
        self.now += patience.step()
        raise TimeoutError


@override_settings(HOLDFAST={"ADDRESSES": ["127.0.0.1:1"], "KEY": "hfk_test"})
class TokenSourceTests(SimpleTestCase):
    def test_a_renewal_waits_briefly_for_silent_nodes(self) -> None:
        nodes, source = SilentNodes(), TokenSource("orders")
        with mock.patch.object(Node, "exchange", side_effect=nodes.exchange), mock.patch(
            "time.monotonic", side_effect=lambda: nodes.now
        ), mock.patch("django_holdfast.tokensource.monotonic", side_effect=lambda: nodes.now):
            # The old token is valid, so a view must not wait for the new one.
            self.assertEqual(source.token(TOKEN), "first")
            nodes.now += 250
            self.assertEqual(source.token(TOKEN), "first")
            self.assertLessEqual(sum(nodes.waits), 2.1)
            nodes.now += 50
            del nodes.waits[1:]
            self.assertRaises(UnavailableError, source.token, TOKEN)
            self.assertGreater(sum(nodes.waits), 5)
