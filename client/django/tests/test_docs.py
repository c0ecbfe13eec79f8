"""Runs the commands and the code of docs/django.md, and compares the output with that in the document."""

import os
import re
import signal
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request
from pathlib import Path

from django.test import SimpleTestCase

from .cluster import ROOT, free_ports, until
from .runner import ClusterRunner

SURROUNDINGS = """
import os
os.environ.setdefault("HOLDFAST_KEY", "hfk_")
from django.contrib.auth import authenticate
from django.dispatch import receiver
from rest_framework.decorators import api_view
from rest_framework.exceptions import AuthenticationFailed
from rest_framework.response import Response
from django_holdfast.services import SessionService
from django_holdfast.sessions import SessionStore, end_sessions
from django_holdfast.signals import session_suspicious
class request: user = 0; session = SessionStore()
from django.urls import path
INSTALLED_APPS, HOLDFAST, urlpatterns = [], {"TIMEOUT": 1, "SHADOW": []}, []
MIDDLEWARE = ["django.contrib.sessions.middleware.SessionMiddleware"]
"""


def blocks(name, language):
    """Returns the code blocks of a document that are in this language."""
    text = (ROOT / name).read_text()
    return [
        re.sub("(?m)^  ", "", code) if indent else code
        for indent, code in re.findall(rf"(?ms)^( *)```{language}\n(.*?)^ *```$", text)
    ]


class DocumentTests(SimpleTestCase):
    def test_every_snippet_runs(self):
        for name in ("docs/django.md", "docs/migration.md", "client/django/README.md"):
            for code in blocks(name, "python"):
                with self.subTest(name, code=code):
                    exec(compile(SURROUNDINGS + code, name, "exec"), {"__name__": "snippet"})

    def test_the_guide_logs_in(self):
        """The document uses three shells: for nodes, application and curl. The test's cluster replaces the first shell.
        """
        cluster = ClusterRunner.cluster
        with tempfile.TemporaryDirectory() as directory:
            holdfast = Path(directory, "holdfast")
            (holdfast / ".holdfast-dev").mkdir(parents=True)
            (holdfast / ".holdfast-dev" / "service.key").write_text(cluster.key + "\n")
            (address,) = free_ports(1, "127.0.0.1")  # with DEBUG, Django accepts requests to this host
            nodes = {f"127.0.0.1:808{n}": node.address for n, node in enumerate(cluster.nodes, 1)}

            def typed(text):
                for said, real in {**nodes, "127.0.0.1:8000": address, "runserver": f"runserver {address}"}.items():
                    text = text.replace(said, real)
                return re.sub(r"(?m)^(python3 -m venv|pip install) .*$", "", text).replace(
                    "python ", sys.executable + " "
                )

            project, start = blocks("docs/django.md", "sh")[:2]
            urls = "".join(code for code in blocks("docs/django.md", "python") if "urlpatterns" in code)
            script = f"set -e\n{project}cat > shop/urls.py <<'END'\n{urls}END\n{start}"
            env = {name: value for name, value in os.environ.items() if name != "DJANGO_SETTINGS_MODULE"}
            env["PYTHONPATH"] = os.pathsep.join([str(ROOT / "client" / "django"), env.get("PYTHONPATH", "")])
            django_admin = f'django-admin() {{ {sys.executable} -m django "$@"; }}\n'
            with open(Path(directory, "log"), "w+") as log:
                application = subprocess.Popen(
                    ["bash", "-c", django_admin + typed(script)],
                    cwd=directory,
                    env={**env, "PYTHONUNBUFFERED": "1"},
                    stdout=log,
                    stderr=log,
                    start_new_session=True,
                )
                try:
                    until(
                        "the application",
                        lambda: answers(f"http://{address}/") or self.assertIsNone(application.poll()),
                    )
                    for number, block in enumerate(blocks("docs/django.md", "console")):
                        if number == 1:  # before this block, the document says "Kill the leader"
                            leader = cluster.leader()
                            leader.end(signal.SIGKILL)
                        self.assertEqual(dialogue(directory, typed(block)), typed(block))
                except AssertionError:
                    log.seek(0)
                    print(log.read())
                    raise
                finally:
                    os.killpg(application.pid, signal.SIGKILL)
                    application.wait()
        leader.start()
        until("the node to be back", lambda: leader.answers("/readyz"))


def dialogue(directory, block):
    """Runs the commands of a block in one shell, and returns the block with their actual output."""
    commands = re.findall(r"(?m)^\$ (.*)$", block)
    script = "\n".join(f"{command}\nprintf '\\0'" for command in commands)
    said = subprocess.run(["bash", "-c", script], cwd=directory, stdout=subprocess.PIPE).stdout.decode().split("\0")
    return "".join(f"$ {command}\n{answer}" for command, answer in zip(commands, said))


def answers(url):
    try:
        return urllib.request.urlopen(url, timeout=5).status == 200
    except (urllib.error.URLError, OSError):
        return False
