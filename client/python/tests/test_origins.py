"""Tests which origins a site trusts."""

import json
import unittest
from pathlib import Path

from holdfast_client import Holdfast, Site
from holdfast_client.responses import CrossOriginError, WebRequest, response_to
from holdfast_client.web import Session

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

    def test_a_rejection_names_the_headers_as_short_plain_text(self) -> None:
        for headers, named in (
            ({"origin": "http://shop.example:8080"}, '(Origin "http://shop.example:8080", Host "shop.example")'),
            ({"origin": "null", "x-forwarded-host": "a, b"}, 'Host "shop.example", X-Forwarded-Host "a, b")'),
            ({"referer": "http://blog.example/private"}, '(Origin "http://blog.example", '),
            ({"origin": "<b>\"&'\x85"}, '(Origin "?b?????", '),
            ({"origin": "a" * 101}, f'(Origin "{"a" * 100}", '),
        ):
            request = WebRequest("POST", "/", "", "", {"host": "shop.example", "accept": "text/html", **headers})
            with self.subTest(headers), self.assertLogs("holdfast_client", "WARNING") as log:
                with self.assertRaises(CrossOriginError) as raised:
                    Session(site_with(), request)
                response = response_to(raised.exception, request, None)
                self.assertIn(named, log.output[0])
                self.assertIn(named, response.body if response else "")
