"""Runs the commands and the code of docs/python.md as a reader pastes them, and compares the output."""

import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any, Dict, List
from unittest import mock

from . import nodes
from .cluster import ROOT, free_ports, until
from .documented import documented, load

GUIDE = (ROOT / "docs" / "python.md").read_text("utf-8")
# What differs from a reader's machine: the tests have no network, so the packages come from the Python that runs them.
OFFLINE = {
    "\npython -m ": "\nexec python -m ",
    "-m venv ": "-m venv --system-site-packages --without-pip ",
    "pip install ": "python -m pip install --quiet --no-index --no-build-isolation ",
}


def blocks(heading: str, language: str) -> List[str]:
    """Returns the code blocks below a heading that are in this language."""
    (section,) = re.findall(rf"(?ms)^###? {heading}$(.*?)(?=^##|\Z)", GUIDE)
    found: List[str] = re.findall(rf"(?ms)^```{language}\n(.*?)^```$", section)
    return found


def replace(text: str, changes: Dict[str, str]) -> str:
    for said, real in changes.items():
        text = text.replace(said, real)
    return text


class GuideTests(unittest.TestCase):
    def test_every_documented_name_can_be_imported(self) -> None:
        names = documented("holdfast_client")
        self.assertGreater(len(names), 8)
        for name in names:
            with self.subTest(name):
                load(name)

    def test_every_snippet_runs(self) -> None:
        readme = re.findall(
            r"(?ms)^```python\n(.*?)^```$", (ROOT / "client" / "python" / "README.md").read_text("utf-8")
        )
        fastapi, flask = blocks("Require a recent login", "python")
        settings = {"HOLDFAST_ADDR": ",".join(nodes.cluster().addresses), "HOLDFAST_KEY": nodes.cluster().key}
        with mock.patch.dict(os.environ, settings):
            for code in [
                "\n".join(readme),
                blocks("FastAPI", "python")[0] + fastapi,
                blocks("Flask", "python")[0] + flask,
            ]:
                with self.subTest(code=code):
                    names: Dict[str, Any] = {"__name__": "snippet"}
                    exec(compile(code, "snippet", "exec"), names)
                    if "holdfast" in names:
                        names["holdfast"].close()

    def test_the_guide_logs_in(self) -> None:
        for framework in ("FastAPI", "Flask"):
            with self.subTest(framework), tempfile.TemporaryDirectory() as directory:
                self.follow(framework, Path(directory))

    def follow(self, framework: str, directory: Path) -> None:
        """The reader uses three shells: for nodes, application and curl. The tests' cluster replaces the first one."""
        cluster = nodes.cluster()
        (directory / "holdfast" / ".holdfast-dev").mkdir(parents=True)
        (directory / "holdfast" / ".holdfast-dev" / "service.key").write_text(cluster.key + "\n")
        (directory / "holdfast" / "client").symlink_to(ROOT / "client")
        (address,) = free_ports(1, "127.0.0.1")
        real = {f"127.0.0.1:808{n}": node.address for n, node in enumerate(cluster.nodes, 1)}
        real.update({"127.0.0.1:8000": address, "--port 8000": "--port " + address.split(":")[1]})
        install, start = blocks(framework, "sh")
        code = blocks(framework, "python")[0] + blocks("Show a user's devices", "python")[framework == "Flask"]
        script = f"set -e\n{blocks('The first login', 'sh')[0]}{install}cat > shop.py <<'END'\n{code}END\n{start}"
        env = {**os.environ, "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "PYTHONUNBUFFERED": "1"}
        with open(directory / "log", "w+") as log:
            shop = subprocess.Popen(
                ["bash", "-c", replace(script, {**real, **OFFLINE})], cwd=directory, env=env, stdout=log, stderr=log
            )
            try:
                until("the shop", lambda: shop.poll() is not None or said(["curl", "-s", f"http://{address}/"]))
                for number, block in enumerate(blocks("Log in", "console") + blocks("Show a user's devices", "console")):
                    if number == 1:  # before this block, the document says "Kill the leader"
                        leader = cluster.leader()
                        leader.end(signal.SIGKILL)
                    typed = replace(block, real)
                    # Flask ends its JSON with a line break of its own.
                    self.assertEqual(dialogue(directory, typed).replace("\n\n", "\n"), typed)
                leader.start()
                nodes.wait()
            except AssertionError:
                log.seek(0)
                print(log.read())
                raise
            finally:
                shop.kill()
                shop.wait()


def said(command: List[str], **options: str) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, **options).stdout.decode()  # type: ignore[call-overload]


def dialogue(directory: Path, block: str) -> str:
    """Runs the commands of a block, and returns the block with their actual output."""
    commands = re.findall(r"(?m)^\$ (.*)$", block)
    return "".join(f"$ {command}\n{said(['bash', '-c', command], cwd=str(directory))}" for command in commands)
