"""Tests how the owner of an item is sent. The tests of the other clients use the same cases."""

import json
from unittest import mock
from urllib.parse import parse_qs

from django.test import SimpleTestCase

from django_holdfast.client import Holdfast
from django_holdfast.client.transport import Transport
from django_holdfast._site.conf import get_holdfast

from .cluster import ROOT

CASES = json.loads((ROOT / "client/testdata/owners.json").read_text("utf-8"))["owners"]


class OwnerTests(SimpleTestCase):
    def test_a_request_names_the_owner_of_an_item(self):
        for case in CASES:
            with self.subTest(case), mock.patch.object(Transport, "call", side_effect=ConnectionError) as call:
                with self.assertRaises(ConnectionError):
                    Holdfast("127.0.0.1:1", "hfk_x").items("sessions").put("a", b"", 60, owner=case["owner"])
                request = call.call_args[0][0]
                path, _, query = request.path.partition("?")
                self.assertEqual(path, "/api/items/sessions/a/")
                self.assertEqual(parse_qs(query).get("owner"), [case["query"]] if "query" in case else None)
                self.assertEqual(request.headers.get("Holdfast-Owner", b"").decode(), case.get("header", ""))

    def test_an_item_is_of_the_owner_who_was_named_and_of_nobody_else(self):
        items = get_holdfast().items("owners")
        for n, case in enumerate(CASES):
            items.put(f"put-{n:02}", b"", 60, owner=case["owner"])
        items.create_many([(f"made-{n:02}", b"", 60, case["owner"]) for n, case in enumerate(CASES)])
        for n, case in enumerate(CASES):
            with self.subTest(case):
                self.assertEqual(list(items.keys(case["owner"])), [f"made-{n:02}", f"put-{n:02}"])
                self.assertEqual(items.delete_owned(case["owner"]), 2)
