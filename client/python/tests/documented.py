"""Finds the public names of a package. The Django package's tests link to this file."""

from __future__ import annotations

import re
from importlib import import_module

from .cluster import ROOT


def documented(package: str) -> set[str]:
    """Returns the dotted names in a package that the manual and the examples show."""
    patterns = "README.md", "docs/*.md", "client/*/README.md", "examples/*/*.md", "examples/*/*/*.py"
    text = "\n".join(path.read_text(encoding="utf-8") for pattern in patterns for path in ROOT.glob(pattern))
    names = set(re.findall(rf"\b{package}(?:\.\w+)+", text))
    for module, members in re.findall(rf"from ({package}[\w.]*) import ([\w, ]+)", text):
        names.update(f"{module}.{member.split()[0]}" for member in members.split(","))
    return names


def load(name: str) -> object:
    """Returns the module or the attribute with a dotted name."""
    try:
        return import_module(name)
    except ModuleNotFoundError:
        owner, _, attribute = name.rpartition(".")
        return getattr(load(owner), attribute)
