"""Tests of both Python packages' modules: which are public, and which may import which."""

from __future__ import annotations

import ast
import sys
from importlib.util import resolve_name

from django.test import SimpleTestCase

from .cluster import ROOT
from .documented import documented, load

PUBLIC = """authentication cache decorators devices locks middleware models permissions redis services sessions shadow
signals tokenauthentication tokens tokensource webhooks"""
COMMANDS = "cleanup_sessions holdfast_adopt holdfast_import session_events session_stats"
# A module may import only from its own row and lower ones. All other modules are in row 4.
ROWS = {"client": 0, "_site": 1, "sessions": 2, "models": 2, "_token_sessions": 3, "management": 5, "_migration": 5}


def imports_of(folder: str) -> dict[str, set[str]]:
    """Returns the modules of a package, each with those of the package that it imports, also inside functions."""
    root = ROOT / folder
    paths = {*root.rglob("*.py"), *(root / "client").rglob("*.py")}  # rglob follows no links
    files = {".".join(path.relative_to(root.parent).with_suffix("").parts): path for path in paths}
    graph: dict[str, set[str]] = {name.replace(".__init__", ""): set() for name in files}
    for name, path in files.items():
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            found = [each.name for each in node.names] if isinstance(node, ast.Import) else []
            if isinstance(node, ast.ImportFrom):
                base = resolve_name("." * node.level + (node.module or ""), name.rpartition(".")[0])
                found = [f"{base}.{each.name}" if f"{base}.{each.name}" in graph else base for each in node.names]
            graph[name.replace(".__init__", "")].update(found)
    return graph


def row_of(module: str) -> int:
    return ROWS.get(f"{module}.".split(".")[1], 4)


class LayoutTests(SimpleTestCase):
    def test_every_documented_name_can_be_imported(self) -> None:
        names = documented("django_holdfast")
        self.assertGreater(len(names), 20)
        names.update(f"django_holdfast.{name}" for name in PUBLIC.split())
        names.update(f"django_holdfast.management.commands.{name}.Command" for name in COMMANDS.split())
        for name in names:
            with self.subTest(name):
                load(name)

    def test_imports_point_one_way(self) -> None:
        for folder in ("client/django/django_holdfast", "client/python/holdfast_client"):
            graph = imports_of(folder)
            for module, imported in graph.items():
                self.assertEqual({each for each in imported & graph.keys() if row_of(each) > row_of(module)}, set())
            while leaves := [module for module, imported in graph.items() if not imported & graph.keys()]:
                graph = {module: imported for module, imported in graph.items() if module not in leaves}
            self.assertEqual(sorted(graph), [], "these modules are in a circle, or import one")

    def test_the_shared_client_needs_only_the_standard_library(self) -> None:
        graph = imports_of("client/django/django_holdfast")
        imported = {each for module in graph if row_of(module) == 0 for each in graph[module] - graph.keys()}
        tops = {each.partition(".")[0] for each in imported}
        self.assertEqual(tops - getattr(sys, "stdlib_module_names", tops), set())  # since Python 3.10
