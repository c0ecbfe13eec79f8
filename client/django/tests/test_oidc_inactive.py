"""Tests with a backend that inherits ``user_can_authenticate`` but doesn't call it, as in mozilla-django-oidc."""

from django.contrib.auth.backends import ModelBackend
from django.test import override_settings

from .test_services import OwnBackend
from .test_shared import SharedTestCase, frontend_login


class ProviderBackend(OwnBackend, ModelBackend):
    pass


@override_settings(AUTHENTICATION_BACKENDS=["django.contrib.auth.backends.ModelBackend", f"{__name__}.ProviderBackend"])
class InactiveTests(SharedTestCase):
    def test_an_inactive_user_who_logs_in_at_the_frontend_stays_out(self) -> None:
        self.ada.is_active = False
        self.ada.save()
        self.client.cookies["holdfast"] = frontend_login(self.ada.pk).token
        self.assertContains(self.client.get("/token/"), "nobody")
