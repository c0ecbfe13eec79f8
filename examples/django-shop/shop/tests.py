"""Tests of the API, as browsers and mobile clients use it. They start their own nodes."""

import runpy
from pathlib import Path
from unittest import mock

from django.conf import settings
from django.contrib.auth.models import User
from django.test import override_settings
from django.utils import timezone
from django.utils.crypto import get_random_string
from rest_framework.test import APITestCase

from django_holdfast.models import UserSession
from django_holdfast.webhooks import Webhook

# cluster.py also removes the developer's HOLDFAST_* settings from the environment.
Cluster = runpy.run_path(str(Path(__file__).parents[3] / "client/python/tests/cluster.py"))["Cluster"]


class ShopTests(APITestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cluster = Cluster()
        cls.addClassCleanup(cluster.stop)
        own = override_settings(HOLDFAST={**settings.HOLDFAST, "ADDRESSES": cluster.addresses, "KEY": cluster.key})
        own.enable()
        cls.addClassCleanup(own.disable)
        super().setUpClass()

    def setUp(self):
        self.ada = User.objects.create_user(f"ada-{get_random_string(8)}", password="countess", pk=self.new_id())
        self.login = {"username": self.ada.username, "password": "countess"}

    @staticmethod
    def new_id():
        """Returns a random user id, because the cluster still has sessions of users from earlier tests."""
        return int(get_random_string(15, "123456789"))

    def test_a_browser_logs_in_changes_its_data_and_logs_out(self):
        self.assertEqual(self.client.get("/api/sessions/current/").status_code, 401)
        self.assertEqual(self.client.post("/api/sessions/create/", {**self.login, "password": "x"}).status_code, 401)
        created = self.client.post("/api/sessions/create/", self.login)
        self.assertEqual((created.status_code, created.data["session"]["data"]), (201, {"needs_onboarding": True}))
        changed = self.client.patch("/api/sessions/current/", {"needs_onboarding": False}, format="json")
        self.assertEqual(changed.data["session"]["data"], {"needs_onboarding": False})
        self.assertEqual(
            self.client.post("/api/sessions/refresh/").data["session"]["id"], created.data["session"]["id"]
        )
        self.assertEqual(self.client.delete("/api/sessions/current/").status_code, 204)
        self.assertEqual(self.client.get("/api/sessions/current/").status_code, 401)

    def test_a_double_click_on_the_first_login_begins_one_session(self):
        first, second = self.client_class(), self.client_class()
        for click in (first, second):
            click.cookies["holdfast"] = "hfs_of.before"
        tokens = [click.post("/api/sessions/create/", self.login).data["token"] for click in (first, second)]
        self.assertEqual(tokens[0], tokens[1])
        self.assertEqual(len(first.get("/api/sessions/").data["sessions"]), 1)

    def test_an_old_login_must_be_renewed_before_the_password_is_changed(self) -> None:
        self.client.post("/api/sessions/create/", self.login)
        new = {"new_password": "enchantress"}
        with mock.patch.object(UserSession, "is_fresh", return_value=False):
            refused = self.client.post("/api/password/", new)
        self.assertEqual((refused.status_code, refused.data["code"]), (403, "step_up_required"))
        self.assertEqual(self.client.post("/api/sessions/step-up/", {"password": "x"}).status_code, 403)
        self.assertEqual(self.client.post("/api/sessions/step-up/", {"password": "countess"}).status_code, 200)
        self.assertEqual(self.client.post("/api/password/", new).status_code, 200)
        self.assertEqual(self.client.post("/api/sessions/step-up/", {"password": "enchantress"}).status_code, 200)

    def test_a_token_that_came_in_the_cookie_is_in_no_body(self) -> None:
        self.client.post("/api/sessions/create/", self.login)
        body = {"password": "countess", "new_password": "countess"}
        paths = "/api/sessions/refresh/", "/api/sessions/step-up/", "/api/password/"
        for path in paths:
            with self.subTest(path):
                self.assertNotContains(self.client.post(path, body), "hfs_")
        token = self.client.post("/api/sessions/create/", self.login).data["token"]
        for path in paths:  # an app still gets its token, even if it also keeps cookies
            token = self.client.post(path, body, HTTP_AUTHORIZATION=f"Session {token}").data["token"]

    def test_staff_sees_what_a_customer_sees_and_changes_no_password(self) -> None:
        name = f"grace-{get_random_string(8)}"
        grace = User.objects.create_user(name, password="cobol", pk=self.new_id(), is_staff=True)
        staff, support = self.client_class(), self.client_class()
        self.client.post("/api/sessions/create/", self.login)
        staff.post("/api/sessions/create/", {"username": name, "password": "cobol"})
        wanted = {"user_id": self.ada.pk, "reason": "ticket 12"}
        self.assertEqual(self.client.post("/api/sessions/impersonate/", wanted).status_code, 403)
        begun = staff.post("/api/sessions/impersonate/", wanted)
        self.assertEqual((begun.status_code, begun.data["session"]["act"]["sub"]), (201, str(grace.pk)))
        support.credentials(HTTP_AUTHORIZATION=f"Session {begun.data['token']}")
        self.assertEqual(support.get("/api/sessions/current/").data["session"]["user_id"], str(self.ada.pk))
        self.assertEqual(support.post("/api/password/", {"new_password": "x"}).data["code"], "impersonated")
        for client in (support, staff):
            self.assertEqual(client.post("/api/impersonation/end/").status_code, 204)
        self.assertEqual([client.get("/api/sessions/current/").status_code for client in (support, staff)], [401, 200])

    def test_the_orders_are_shown_until_the_session_ends(self) -> None:
        session = self.client.post("/api/sessions/create/", self.login).data["session"]
        token = self.client.post("/api/orders/token/").data["token"]
        browser = self.client_class(HTTP_AUTHORIZATION=f"Bearer {token}")
        self.assertEqual(browser.get("/orders/").data, {"orders_of": str(self.ada.pk)})
        self.assertEqual(self.client_class().get("/orders/").status_code, 401)
        self.client.delete("/api/sessions/current/")
        self.assertEqual(browser.get("/orders/").status_code, 200)  # the token is still valid
        revoked = Webhook("1-0", "session.revoked", timezone.now(), {"session_id": session["id"]})
        with mock.patch("django_holdfast.webhooks.read_webhook", return_value=revoked):
            self.assertEqual(self.client_class().post("/orders/webhook/").status_code, 204)
        self.assertEqual(browser.get("/orders/").status_code, 401)

    def test_devices_are_listed_and_logged_out(self):
        phone, laptop = (self.client_class() for _ in range(2))
        for device in (phone, laptop):
            token = self.client_class().post("/api/sessions/create/", self.login).data["token"]
            device.credentials(HTTP_AUTHORIZATION=f"Session {token}")
        here, there = laptop.get("/api/sessions/").data["sessions"]
        self.assertEqual((here["is_current"], there["is_current"]), (True, False))
        self.assertEqual(laptop.delete(f"/api/sessions/by-id/{there['id']}/").status_code, 204)
        self.assertEqual(laptop.delete(f"/api/sessions/by-id/{there['id']}/").status_code, 404)
        self.assertEqual(phone.get("/api/sessions/current/").status_code, 401)
        self.assertEqual(
            laptop.post("/api/sessions/invalidate-all/", {"keep_current": True}, "json").data, {"revoked": 0}
        )
        self.assertEqual(laptop.post("/api/sessions/invalidate-all/").data, {"revoked": 1})
        self.assertEqual(laptop.get("/api/sessions/current/").status_code, 401)

    @override_settings(PAYMENT_SECRET="shared")
    def test_a_payment_reaches_all_sessions(self):
        self.client.post("/api/sessions/create/", self.login)
        paid = {"user_id": self.ada.pk, "plan": "professional"}
        provider = self.client_class()
        self.assertEqual(provider.post("/api/webhooks/payment/", paid).status_code, 403)
        self.assertEqual(
            provider.post("/api/webhooks/payment/", paid, HTTP_PAYMENT_SECRET="shared").data, {"updated": 1}
        )
        forged = self.client.patch("/api/sessions/current/", {"subscription_plan": "enterprise"}, format="json")
        self.assertEqual(forged.status_code, 403)
        data = self.client.get("/api/sessions/current/").data["session"]["data"]
        self.assertEqual(data["subscription_plan"], "professional")
