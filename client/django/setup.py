"""The settings that pyproject.toml can't express."""

from os.path import isdir
from tempfile import TemporaryDirectory

from setuptools import setup

# django_holdfast/client is a symlink to the shared client. Zip archives and Git on Windows turn it into a text file.
shared = {} if isdir("django_holdfast/client") else {"django_holdfast.client": "../python/holdfast_client/client"}

with TemporaryDirectory() as empty:
    setup(
        license="Apache-2.0",  # in pyproject.toml, old setuptools reject the form that new ones require (PEP 639)
        options={"build": {"build_base": empty}},  # ./build would add the modules of other releases to the package
        package_dir=shared,
    )
