"""Runs the tests of the examples."""

import os
import subprocess
import sys

from django.test import SimpleTestCase

from .cluster import ROOT


class ExampleTests(SimpleTestCase):
    def test_the_shop(self):
        env = {name: value for name, value in os.environ.items() if name != "DJANGO_SETTINGS_MODULE"}
        env.update(HOLDFAST_ADDR="not an address", HOLDFAST_KEY="not a key")  # the tests start their own nodes
        env["PYTHONPATH"] = os.pathsep.join([str(ROOT / "client" / "django"), os.environ.get("PYTHONPATH", "")])
        done = subprocess.run(
            [sys.executable, "manage.py", "test"],
            cwd=ROOT / "examples" / "django-shop",
            env=env,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            universal_newlines=True,
        )
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertIn("Ran 8 tests", done.stdout)
