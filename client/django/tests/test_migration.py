"""Follows docs/migration.md with a real site: from Django's database engine to Holdfast, and back."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

from django.test import SimpleTestCase

from .cluster import ROOT, free_ports, until
from .runner import ClusterRunner, ids
from .test_docs import answers

SETTINGS = """
SECRET_KEY, ALLOWED_HOSTS, ROOT_URLCONF = "secret", ["*"], "urls"
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "db.sqlite3"}}
INSTALLED_APPS = ("django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions")
MIDDLEWARE = [
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
]
"""

NAMESPACES = "migration,migration.sign-ins,migration.auth,migration.events,migration.shadow,migration.import"

URLS = """
from django.conf import settings
from django.contrib import auth
from django.http import JsonResponse
from django.urls import path

def page(request):
    if "login" in request.GET:
        user = request.GET["login"]
        auth.login(request, auth.get_user_model().objects.get_or_create(pk=int(user), username=user)[0])
    return JsonResponse({"user": request.user.pk, "setup": [settings.SESSION_ENGINE, settings.MIDDLEWARE[0]]})

urlpatterns = [path("", page)]
"""


def blocks_under(heading: str) -> list[tuple[str, str]]:
    """Returns the language and the code of each block under a heading."""
    section = (ROOT / "docs" / "migration.md").read_text().partition(f"# {heading}\n")[2].partition("\n##")[0]
    return re.findall(r"(?s)```(python|sh)\n(.*?)```", section)


class Browser:
    """Logs in as a new user, and keeps the cookie even if the site deletes it, as a thief would."""

    def __init__(self, site: str) -> None:
        self.user = next(ids)
        with urllib.request.urlopen(f"{site}?login={self.user}", timeout=60) as response:
            self._cookie = response.headers["Set-Cookie"].partition(";")[0]

    def get(self, url: str) -> dict:
        request = urllib.request.Request(url, headers={"Cookie": self._cookie})
        with urllib.request.urlopen(request, timeout=60) as response:
            return json.load(response)

    def is_logged_in(self, site: str) -> bool:
        return self.get(site)["user"] == self.user


class MigrationTests(SimpleTestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)
        self.cluster = ClusterRunner.cluster
        self.env = {
            **os.environ,
            "DJANGO_SETTINGS_MODULE": "site_settings",
            "HOLDFAST_KEY": self.cluster.tenant_key("migration", NAMESPACES),
            "PYTHONDONTWRITEBYTECODE": "1",
            "PYTHONPATH": os.pathsep.join([str(ROOT / "client" / "django"), os.environ.get("PYTHONPATH", "")]),
        }
        (self.directory / "urls.py").write_text(URLS)
        self.add_settings(SETTINGS)
        self.shell("python manage.py migrate")
        self.start()

    def add_settings(self, code: str) -> None:
        for number, address in enumerate(self.cluster.addresses, 1):
            code = code.replace(f"192.0.2.{number}:8080", address)
        with open(self.directory / "site_settings.py", "a") as settings:
            settings.write(code.replace('"shop"', '"migration"'))

    def shell(self, commands: str) -> None:
        script = commands.replace("python manage.py", f"{sys.executable} -m django")
        subprocess.run(["bash", "-ec", script], cwd=self.directory, env=self.env, stdout=subprocess.DEVNULL, check=True)

    def start(self) -> None:
        (address,) = free_ports(1, "127.0.0.1")
        command = [sys.executable, "-m", "django", "runserver", "--noreload", address]
        log = self.directory / "log"
        with open(log, "a") as output:
            self.process = subprocess.Popen(command, cwd=self.directory, env=self.env, stdout=output, stderr=output)
        self.addCleanup(self.process.wait)
        self.addCleanup(self.process.kill)
        self.site = f"http://{address}/"
        until("the site", lambda: answers(self.site) or self.assertIsNone(self.process.poll(), log.read_text()))

    def follow(self, blocks: list[tuple[str, str]], *visitors: Browser) -> None:
        """Runs each command, and deploys each block of settings. Old and new processes overlap, as in production."""
        for language, code in blocks:
            if language == "sh":
                self.shell(code)
                continue
            old_site, old_process = self.site, self.process
            self.add_settings(code)
            self.start()
            self.assertTrue(Browser(old_site).is_logged_in(self.site), f"the new process lacks a login:\n{code}")
            self.assertTrue(Browser(self.site).is_logged_in(old_site), f"the old process lacks a login:\n{code}")
            old_process.kill()
            old_process.wait()
            for visitor in visitors:
                self.assertTrue(visitor.is_logged_in(self.site), f"this step logs users out:\n{code}")

    def revoke(self, browser: Browser) -> None:
        revoke = ["sessions", "revoke-user", str(browser.user)]
        self.cluster._run(*revoke, "--addr", self.cluster.addresses[0], "--key", self.cluster.operator_key)

    def test_users_stay_logged_in_and_logouts_stick(self) -> None:
        regular, absent, revoked = Browser(self.site), Browser(self.site), Browser(self.site)
        setup = regular.get(self.site)["setup"]

        self.follow(blocks_under("From Django's sessions"), regular)
        self.assertTrue(absent.is_logged_in(self.site), "a user who didn't visit during the migration is logged out")
        self.revoke(revoked)
        self.assertFalse(revoked.is_logged_in(self.site), "revoke-user misses a migrated login")
        ours = ["django_holdfast.sessions", "django_holdfast.middleware.SessionMiddleware"]
        self.assertEqual(regular.get(self.site)["setup"], ours)

        both, clean_up, switch, drop = blocks_under("Roll back Django")
        newcomer, early, late = Browser(self.site), Browser(self.site), Browser(self.site)
        self.follow([both], regular, newcomer, early, late)
        self.revoke(early)
        self.follow([clean_up])
        self.revoke(late)
        repeat = f"from django_holdfast.services import SessionService as s; s.invalidate_all_sessions({late.user})"
        self.follow([switch, ("sh", f"python manage.py shell -c '{repeat}'"), drop], regular, newcomer)
        self.assertEqual(regular.get(self.site)["setup"], setup)
        for when, browser in {"before": revoked, "in step 1 of": early, "in step 2 of": late}.items():
            self.assertFalse(browser.is_logged_in(self.site), f"a logout {when} the rollback is undone")
