"""Builds both Python packages from a checkout, in the ways that pip, uv, and build do."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from zipfile import ZipFile

from holdfast_client import __version__

from .cluster import ROOT


class PackagingTests(unittest.TestCase):
    def setUp(self) -> None:
        self.checkout = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.checkout)
        self.root = self.checkout / "client"
        ignore = shutil.ignore_patterns("tests", "build", "*.egg-info", ".*")
        for folder in ("django", "python"):
            shutil.copytree(ROOT / "client" / folder, self.root / folder, symlinks=True, ignore=ignore)

    def build(self, kind: str, source: Path) -> Path:
        out = tempfile.mkdtemp(dir=self.root)
        code = f"from setuptools import build_meta; build_meta.build_{kind}({out!r})"
        done = subprocess.run([sys.executable, "-c", code], cwd=source, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return next(Path(out).iterdir())

    def check_wheel(self, source: Path, package: str) -> None:
        """Checks that the wheel has exactly the checkout's modules and templates, including the shared ones."""
        (root,) = ROOT.glob(f"client/*/{package}")
        paths = {*root.rglob("*.py"), *root.rglob("*.html"), *(root / "client").rglob("*.py")}  # rglob follows no links
        with ZipFile(self.build("wheel", source)) as wheel:
            modules = {name for name in wheel.namelist() if name.endswith((".py", ".html"))}
        self.assertEqual(modules, {str(path.relative_to(root.parent)) for path in paths})

    def test_a_wheel_ignores_earlier_builds(self) -> None:
        for folder, package in (("django", "django_holdfast"), ("python", "holdfast_client")):
            with self.subTest(package):
                earlier = self.root / folder / "build" / "lib" / package
                earlier.mkdir(parents=True)
                (earlier / "moved.py").touch()
                self.check_wheel(self.root / folder, package)
                self.assertEqual(list(earlier.iterdir()), [earlier / "moved.py"])  # an older release builds from here

    def test_a_checkout_needs_no_links(self) -> None:
        link = self.root / "django" / "django_holdfast" / "client"
        link.unlink()
        link.write_text("../../python/holdfast_client/client")
        self.check_wheel(self.root / "django", "django_holdfast")

    def test_a_source_distribution_is_complete(self) -> None:
        shutil.unpack_archive(self.build("sdist", self.root / "django"), self.root / "unpacked")
        self.check_wheel(next((self.root / "unpacked").iterdir()), "django_holdfast")

    def commit(self, time: int) -> str:
        """Commits the checkout at a Unix time, and returns the version that its packages should have."""
        env = {"PATH": os.environ["PATH"], "GIT_COMMITTER_DATE": f"{time} +0000"}
        git = ["git", "-C", str(self.checkout), "-c", "user.name=Ada", "-c", "user.email=ada@example.com"]
        for words in ("init -q", "add -A", "commit -q --allow-empty -m change", "rev-parse HEAD"):
            said = subprocess.check_output([*git, *words.split()], env=env, text=True)
        return f"{__version__}+{time}.g{said[:12]}"

    def wheel_version(self, source: Path) -> str:
        return self.build("wheel", source).name.split("-")[1]

    def test_pip_upgrades_to_a_later_commit(self) -> None:
        venv = self.checkout / ".venv"
        subprocess.check_call([sys.executable, "-m", "venv", "--system-site-packages", "--without-pip", venv])
        (self.checkout / ".gitignore").write_text(".venv")
        pip = [str(venv / "bin" / "python"), "-m", "pip", "install", "-q", "--no-index", "--no-build-isolation"]
        urls = [f"git+file://{self.checkout}#subdirectory=client/{folder}" for folder in ("django", "python")]
        for time in (1_800_000_000, 1_800_000_001):
            (self.root / "python" / "holdfast_client" / "client" / "changed.py").write_text(str(time))
            self.commit(time)
            done = subprocess.run([*pip, "--no-deps", "--upgrade", *urls], capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
            installed = venv.glob("lib/python*.*/site-packages/*/client/changed.py")
            self.assertEqual([path.read_text() for path in {path.resolve() for path in installed}], [str(time)] * 2)

    def test_a_source_distribution_keeps_its_version(self) -> None:
        version = self.commit(1_800_000_000)
        archives = [self.build("sdist", self.root / folder) for folder in ("django", "python")]
        self.commit(1_800_000_001)
        for archive in archives:
            shutil.unpack_archive(archive, self.checkout / "vendor")  # as deep in a repository as client/python
            self.assertEqual(self.wheel_version(self.checkout / "vendor" / archive.name[: -len(".tar.gz")]), version)

    def test_a_copy_without_git_has_the_plain_version(self) -> None:
        # Releases are built from such a copy, and PyPI rejects a version with a plus sign.
        for folder in ("django", "python"):
            self.assertEqual(self.wheel_version(self.root / folder), __version__)

    def test_setuptools_is_new_enough(self) -> None:
        # 61.0 rejects the dynamic license, and 62.1 ignores the ** in package-data.
        for folder in ("django", "python"):
            (oldest,) = re.findall(r'"setuptools>=([0-9.]+)"', (self.root / folder / "pyproject.toml").read_text())
            self.assertGreaterEqual([int(part) for part in oldest.split(".")], [62, 3, 2])
