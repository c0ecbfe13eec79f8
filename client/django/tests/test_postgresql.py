"""Repeats the tests that depend on the database on PostgreSQL, with the current Django."""

from __future__ import annotations

import os
import signal
import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator

from django.test import SimpleTestCase, tag

from .cluster import ROOT, die_with_the_tests, until

BIN = Path.home() / ".cache/holdfast/pages/bin"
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


@tag("current")
class PostgreSQLTests(SimpleTestCase):
    def test_with_the_current_django(self) -> None:
        if not (BIN / "postgres").exists():
            give_up = self.fail if os.environ.get("HOLDFAST_TOOLS") == "required" else self.skipTest
            give_up("run `scripts/ci-packages pages`")
        with tempfile.TemporaryDirectory() as directory, postgresql(directory) as env:
            Path(directory, "on_postgresql.py").write_text(SETTINGS)
            env["PYTHONPATH"] = directory
            command = [BIN / "python", "-m", "django", "test", "--settings", "on_postgresql"]
            command += ["tests.test_eagerimport.EagerImportTests", "tests.test_import.UserSessionTests"]
            command += ["tests.test_costs", "tests.test_failures.AsyncViewTests", "tests.test_lockout.CommitTests"]
            done = subprocess.run(command, cwd=ROOT / "client/django", env=env, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr.decode())
