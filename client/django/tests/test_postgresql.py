"""Repeats the tests that depend on the database or on Django's internals on PostgreSQL, with the current Django."""

from __future__ import annotations

import os
import signal
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator

from django.test import SimpleTestCase

from .cluster import ROOT, die_with_the_tests, until

TOOLS = Path.home() / ".cache/holdfast"
BIN = TOOLS / "pages/bin"
SETTINGS = """
from tests.settings import *
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}}
"""


@contextmanager
def postgresql(directory: str) -> Iterator[dict[str, str]]:
    """Runs PostgreSQL on a Unix socket, and yields the environment for its clients."""
    env = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
    env.update(PGDATA=f"{directory}/data", PGHOST=directory, PGUSER="postgres")
    not_root = ["unshare", "--map-user=1"] if os.getuid() == 0 else []  # PostgreSQL doesn't run as root
    init = [*not_root, BIN / "initdb", "--no-sync", "--auth=trust", "-E", "UTF8", "-U", "postgres"]
    subprocess.run(init, env=env, check=True, stdout=subprocess.DEVNULL)
    serve = [*not_root, BIN / "postgres", "-F", "-h", "", "-k", directory]
    server = subprocess.Popen(serve, env=env, stderr=subprocess.DEVNULL, preexec_fn=die_with_the_tests)  # noqa: PLW1509
    with server:
        try:
            until("PostgreSQL", lambda: subprocess.call([BIN / "pg_isready", "-q"], env=env) == 0)
            yield env
        finally:
            server.send_signal(signal.SIGINT)


class PostgreSQLTests(SimpleTestCase):
    def test_with_the_current_django(self) -> None:
        rest_framework = next(TOOLS.glob("frameworks/lib/python*/site-packages/rest_framework"), None)
        if not rest_framework or not (BIN / "postgres").exists():
            give_up = self.fail if os.environ.get("HOLDFAST_TOOLS") == "required" else self.skipTest
            give_up("run `scripts/ci-packages pages` and `scripts/ci-packages frameworks`")
        with tempfile.TemporaryDirectory() as directory, postgresql(directory) as env:
            Path(directory, "on_postgresql.py").write_text(SETTINGS)
            Path(directory, "rest_framework").symlink_to(rest_framework)
            env["PYTHONPATH"] = directory
            command = [BIN / "python", "-m", "django", "test", "--settings", "on_postgresql"]
            command += ["tests.test_eagerimport.EagerImportTests", "tests.test_import.UserSessionTests"]
            command += ["tests.test_guards", "tests.test_lockout.CommitTests"]
            done = subprocess.run(command, cwd=ROOT / "client/django", env=env, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr.decode())
