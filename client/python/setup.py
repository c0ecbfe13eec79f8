"""The settings that pyproject.toml can't express."""

from tempfile import TemporaryDirectory

from setuptools import setup

with TemporaryDirectory() as empty:
    setup(
        license="Apache-2.0",  # in pyproject.toml, old setuptools reject the form that new ones require (PEP 639)
        options={"build": {"build_base": empty}},  # ./build would add the modules of other releases to the package
    )
