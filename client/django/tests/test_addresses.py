"""Tests which client address is sent to the cluster. The tests of the nodes and of the other clients use the same
cases.
"""

import json

from django.test import RequestFactory, SimpleTestCase, override_settings

from django_holdfast._site.addresses import address_of

from .cluster import ROOT

TABLE = json.loads((ROOT / "client/testdata/addresses.json").read_text("utf-8"))


class AddressTests(SimpleTestCase):
    def test_the_client_is_the_last_address_that_is_no_trusted_proxys(self):
        with override_settings(HOLDFAST={"TRUSTED_PROXIES": TABLE["proxies"]}):
            for case in TABLE["addresses"]:
                with self.subTest(case["name"]):
                    self.assertEqual(address_of(self.request(case)), case["client"])

    def test_without_trusted_proxies_it_is_that_of_the_connection(self):
        with override_settings(HOLDFAST={}):
            for case in TABLE["addresses"]:
                with self.subTest(case["name"]):
                    expected = case["connection"].replace("::ffff:", "")
                    self.assertEqual(address_of(self.request(case)), expected)

    def test_proxies_may_be_single_addresses_and_a_text(self):
        for proxies in (["192.0.2.1"], ["::ffff:192.0.2.1"], "2001:db8::/32, 192.0.2.0/24"):
            with self.subTest(proxies), override_settings(HOLDFAST={"TRUSTED_PROXIES": proxies}):
                request = RequestFactory().get("/", REMOTE_ADDR="192.0.2.1", HTTP_X_FORWARDED_FOR="198.51.100.1")
                self.assertEqual(address_of(request), "198.51.100.1")

    @staticmethod
    def request(case):
        forwarded = {"HTTP_X_FORWARDED_FOR": ",".join(case["forwarded"])} if case["forwarded"] else {}
        return RequestFactory().get("/", REMOTE_ADDR=case["connection"], **forwarded)
