"""Prints the public functions and classes of the Python packages that deal with a request, for ../entries_test.go."""

import ast
import re
from pathlib import Path

TAKES_REQUEST = re.compile(r"request|connection|\bscope|environ|\bapp\b|view|permission", re.IGNORECASE)

for library, folder in ("python", "python/holdfast_client"), ("django", "django/django_holdfast"):
    for file in Path("../../../../client", folder).glob("[!_]*.py"):
        for top in ast.parse(file.read_text()).body:
            if getattr(top, "name", "_").startswith("_"):
                continue
            functions = [each for each in ast.walk(top) if isinstance(each, (ast.FunctionDef, ast.AsyncFunctionDef))]
            signatures = [ast.unparse(part) for each in functions for part in (each.args, each.returns) if part]
            if TAKES_REQUEST.search(" ".join(signatures)):
                print(library, f"{file.stem}.{top.name}")
