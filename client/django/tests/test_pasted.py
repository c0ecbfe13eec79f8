"""Tests with addresses, keys, session ids and certificates in the forms in which people enter them.

The tests of the other clients use the same cases.
"""

import json
import os
import tempfile
from unittest import mock

from django.test import SimpleTestCase

from django_holdfast.client import Holdfast, SessionInvalidError, authorities
from django_holdfast.client.node import Node, parse_address
from django_holdfast.client.pasted import pasted_addresses, pasted_id
from django_holdfast.services import SessionService
from django_holdfast._token_sessions.operations import whose

from .cluster import ROOT

CASES = json.loads((ROOT / "client/testdata/pasted.json").read_text("utf-8"))

# The certificates of two authorities that were created for this test.
ONE = """\
-----BEGIN CERTIFICATE-----
MIIBdDCCARmgAwIBAgIUJFYXKYskGXKQxlp/c2inDi943J8wCgYIKoZIzj0EAwIw
DjEMMAoGA1UEAwwDb25lMCAXDTI2MTIyMDIxMjcxOFoYDzIxMjYxMTI2MjEyNzE4
WjAOMQwwCgYDVQQDDANvbmUwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARXdSnJ
ISEsIqSMfciaFrup0U/SRil0Wnanigts6vRr6TKUMs/HJvK6NN2pyaW+uNPLyI41
oWv4h6BqFWXycI6Fo1MwUTAdBgNVHQ4EFgQUtA9KNLR/Tb2UvpEXfAeK1YfvtB8w
HwYDVR0jBBgwFoAUtA9KNLR/Tb2UvpEXfAeK1YfvtB8wDwYDVR0TAQH/BAUwAwEB
/zAKBggqhkjOPQQDAgNJADBGAiEAjvZZ/HoTBidel8Geow8PqWg6z6rOEzTLujyC
xmApxqgCIQD6z2SWPow4AHjjjQ0RgcF1GlL9a4dckeOty+k77llUkQ==
-----END CERTIFICATE-----
"""
TWO = """\
-----BEGIN CERTIFICATE-----
MIIBdDCCARmgAwIBAgIUTnhKWRgsC2ujSUjqKsQbt58d0VAwCgYIKoZIzj0EAwIw
DjEMMAoGA1UEAwwDdHdvMCAXDTI2MTIyMDIxMjcxOFoYDzIxMjYxMTI2MjEyNzE4
WjAOMQwwCgYDVQQDDAN0d28wWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAR8HIur
puX2zyixjeffmRM2C8Cx6Q0XucQyTsXf0HF6wgYjuLqL72zxVdAklehsKrsWhEJc
hd+EZ3sFIAAxxOZho1MwUTAdBgNVHQ4EFgQUJIpVGYbRv9Jd2eLtkoulhKp3Puww
HwYDVR0jBBgwFoAUJIpVGYbRv9Jd2eLtkoulhKp3PuwwDwYDVR0TAQH/BAUwAwEB
/zAKBggqhkjOPQQDAgNJADBGAiEA+Jxl9O18tIHRTlgIPU3CIBjf/m7OiyP5igCs
ndZ1Gd8CIQCDvY/FSThevSqXlJ7D1nTZRxNgnCi7yv/nR5k14kKT5Q==
-----END CERTIFICATE-----
"""


class PastedTests(SimpleTestCase):
    def test_addresses_are_found_however_the_list_is_written(self):
        for case in CASES["addresses"]:
            with self.subTest(case), mock.patch.dict(os.environ, HOLDFAST_ADDR=case["text"]):
                self.assertEqual(pasted_addresses(case["text"]), case["addresses"])
                Holdfast(key=CASES["keys"][0]["key"])

    def test_an_ipv6_address_may_have_a_zone(self):
        for address in ("[fe80::1%eth0]:8080", "http://[fe80::1%25eth0]:8080/"):
            with self.subTest(address), mock.patch("socket.create_connection") as connect:
                Node(parse_address(address)).connect(1)
                self.assertEqual(connect.call_args.args[0], ("fe80::1%eth0", 8080))

    def test_a_key_is_sent_without_what_its_file_has_around_it(self):
        for case in CASES["keys"]:
            with self.subTest(case), mock.patch.dict(os.environ, HOLDFAST_KEY=case["text"]):
                for client in (Holdfast("127.0.0.1:1"), Holdfast("127.0.0.1:1", case["text"])):
                    self.assertEqual(client.authorization, f"Bearer {case['key']}")

    def test_a_session_is_named_by_what_people_paste(self):
        for case in CASES["sessions"]:
            with self.subTest(case):
                self.assertEqual(pasted_id(case["text"]), case.get("id"))
                if "id" not in case:
                    with self.assertRaises(SessionInvalidError):
                        whose(case["text"])
                    continue
                path, headers, _ = whose(case["text"])
                token = headers.get("Holdfast-Session", "")
                self.assertIn(case["id"], token or path)
                self.assertNotIn("hfs_", path)
                self.assertTrue(path == "/api/sessions/current/" if token else path.endswith(f"/{case['id']}/"))

    def test_a_session_ends_by_its_id_from_a_file_of_windows(self):
        for paste in (lambda session: session.id + "\r\n", lambda session: session.token + "\r\n"):
            session = SessionService.create_session()
            events = SessionService.get_session_events(session_id=paste(session))
            self.assertEqual([event.type for event in events], ["created"])
            self.assertTrue(SessionService.invalidate_session(paste(session)))
            self.assertIsNone(SessionService.get_session(session.id))

    def test_every_authority_of_a_file_is_believed(self):
        windows = (ONE + TWO).replace("\n", "\r\n")
        for name, saved in {
            "as it is": (ONE + TWO).encode(),
            "with a mark": (ONE + TWO).encode("utf-8-sig"),
            "by Notepad": windows.encode("utf-8-sig"),
            "two files with marks": ONE.encode("utf-8-sig") + TWO.encode("utf-8-sig"),
            "with text in another encoding": b"M\xfcller:\n" + ONE.encode() + TWO.encode(),
        }.items():
            with self.subTest(name), tempfile.NamedTemporaryFile() as file:
                file.write(saved)
                file.flush()
                found = authorities.context(file.name).get_ca_certs()
                self.assertEqual([dict(each["subject"][0])["commonName"] for each in found], ["one", "two"])

    def test_an_unreadable_file_is_refused_with_its_cause(self):
        joined = (ONE.strip() + TWO).encode()
        for saved, cause in ((b"", "PEM"), (ONE.encode("utf-16"), "UTF-16"), (joined, "line of its own")):
            with self.subTest(cause), tempfile.NamedTemporaryFile() as file, self.assertRaisesRegex(OSError, cause):
                file.write(saved)
                file.flush()
                authorities.context(file.name)
        with self.assertRaisesRegex(FileNotFoundError, "missing.pem"):
            authorities.context("missing.pem")
