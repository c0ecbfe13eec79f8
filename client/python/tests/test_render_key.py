"""Render's Blueprint makes its service key from standard base64, so the key may contain + and /."""

import subprocess
import sys
import unittest

APP = """
import os, sys, sentry_sdk
from holdfast_client import Holdfast

class Printing(sentry_sdk.Transport):
    def capture_envelope(self, envelope):
        print(envelope.serialize().decode())

os.environ["HOLDFAST_KEY"] = sys.stdin.read()
sentry_sdk.init("http://key@127.0.0.1:9/1", transport=Printing, auto_enabling_integrations=False)
try:
    Holdfast("127.0.0.1:9/a-typo")
except ValueError:
    sentry_sdk.capture_exception()
"""


class RenderKeyTests(unittest.TestCase):
    def test_sentry_gets_no_part_of_the_key(self) -> None:
        for sign in "-+/":
            with self.subTest(sign):
                key = "hfk_" + "a" * 10 + sign + "z" * 32
                report = subprocess.check_output([sys.executable, "-c", APP], input=key, text=True)
                self.assertEqual([each for each in ("a-typo", key[-20:]) if each in report], ["a-typo"])
