from unittest.mock import patch

from rest_framework.test import APITestCase

from .models import Tenant, User


class OnboardingTests(APITestCase):
    def test_updates_the_sessions(self) -> None:
        self.client.force_authenticate(User.objects.create(subject="ada", tenant=Tenant.objects.create()))
        with patch("accounts.sessions.SessionService") as service, self.captureOnCommitCallbacks(execute=True):
            self.client.post("/api/onboarding/", {"name": "Engines"})
        _, data = service.update_user_data.call_args.args
        self.assertEqual(data["tenant_name"], "Engines")
