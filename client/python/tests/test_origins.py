"""Tests which origins a site trusts."""

import json
import unittest
from pathlib import Path

from holdfast_client import Holdfast, Site

ENTRIES = json.loads((Path(__file__).parents[2] / "testdata/origins.json").read_text("utf-8"))


def site_with(*origins: str) -> Site:
    return Site(Holdfast(key="hfk_unused"), insecure_cookies=True, trusted_origins=origins)


class OriginTests(unittest.TestCase):
    def test_an_entry_trusts_the_origin_that_browsers_send(self) -> None:
        for entry, origin in ENTRIES["valid"].items():
            with self.subTest(entry):
                self.assertTrue(site_with(entry).is_own(origin, {"host": "shop.example"}))

    def test_an_entry_that_is_no_origin_fails_at_startup(self) -> None:
        for entry in ENTRIES["invalid"]:
            with self.subTest(entry), self.assertRaisesRegex(ValueError, "trusted_origins .* must be"):
                site_with(entry)
