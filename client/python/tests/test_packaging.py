"""Builds both Python packages from a checkout, in the ways that pip, uv, and build do."""

import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from zipfile import ZipFile

from .cluster import ROOT


class PackagingTests(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.root)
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
