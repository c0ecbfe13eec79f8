"""Runs the tests with one cluster, which all tests share."""

from itertools import count

from django.conf import settings
from django.contrib.auth import get_user_model
from django.test.runner import DiscoverRunner

from .cluster import Cluster


class ClusterRunner(DiscoverRunner):
    cluster = None

    def setup_test_environment(self, **kwargs):
        super().setup_test_environment(**kwargs)
        ClusterRunner.cluster = Cluster("--writable-keys", "plan")
        settings.HOLDFAST = self.settings()

    @classmethod
    def settings(cls):
        return {"ADDRESSES": cls.cluster.addresses, "KEY": cls.cluster.key}

    def teardown_test_environment(self, **kwargs):
        self.cluster.stop()
        super().teardown_test_environment(**kwargs)


ids = count(1000)


def new_user(name, **more):
    """Creates a user with an id that no other test uses. Only the database is reset after each test, so a user with a
    reused id could still have sessions in the cluster.
    """
    return get_user_model().objects.create_user(name, pk=next(ids), **more)
