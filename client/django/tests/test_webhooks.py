"""Tests of the webhooks of the cluster."""

import base64
import hmac
import json
from typing import Any, List
from unittest import mock

from django.core.exceptions import ImproperlyConfigured
from django.http import HttpResponse
from django.test import RequestFactory, SimpleTestCase, override_settings

from django_holdfast.webhooks import Webhook, webhook_view

# Two secrets. The first one is in use.
SECRET, OTHER = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "whsec_" + "A" * 32
SENT_AT = 1614265330
BODY = json.dumps(
    {"type": "session.revoked", "timestamp": "2026-01-01T12:00:00Z", "data": {"session_id": "s", "reason": "logout"}}
).encode()


def signature(secret: str, body: bytes = BODY, at: int = SENT_AT) -> str:
    key = base64.b64decode(secret[len("whsec_") :])
    return "v1," + base64.b64encode(hmac.new(key, f"7-0.{at}.".encode() + body, "sha256").digest()).decode()


@mock.patch("time.time", return_value=SENT_AT + 60)
@override_settings(HOLDFAST={"WEBHOOK_SECRET": SECRET + "\r\n"})
class WebhookTests(SimpleTestCase):
    def setUp(self) -> None:
        self.seen: List[Webhook] = []
        self.view = webhook_view(self.seen.append)

    def deliver(self, signatures: str, body: bytes = BODY, at: Any = SENT_AT, webhook_id: str = "7-0") -> HttpResponse:
        headers = {
            "HTTP_WEBHOOK_ID": webhook_id,
            "HTTP_WEBHOOK_TIMESTAMP": str(at),
            "HTTP_WEBHOOK_SIGNATURE": signatures,
        }
        return self.view(RequestFactory().post("/", body, content_type="application/json", **headers))

    def test_a_signed_webhook_is_handled(self, _: Any) -> None:
        self.assertEqual(self.deliver(signature(SECRET)).status_code, 204)
        self.assertEqual(self.deliver(f"{signature(OTHER)} {signature(SECRET)}").status_code, 204)  # the secret changes
        (first, second) = self.seen
        self.assertEqual((first.id, first.type, first.data["session_id"]), ("7-0", "session.revoked", "s"))
        self.assertEqual((first.time.isoformat(), second), ("2026-01-01T12:00:00+00:00", first))

    def test_an_asynchronous_function_runs_before_the_response(self, _: Any) -> None:
        async def handle(webhook: Webhook) -> None:
            self.seen.append(webhook)

        self.view = webhook_view(handle)
        self.assertEqual((self.deliver(signature(SECRET)).status_code, len(self.seen)), (204, 1))

    def test_other_requests_are_refused(self, _: Any) -> None:
        for signatures, body, at in (
            ("", BODY, SENT_AT),
            (signature(OTHER), BODY, SENT_AT),
            (signature(SECRET), BODY + b" ", SENT_AT),
            (signature(SECRET), BODY, SENT_AT + 1),
            (signature(SECRET, at=SENT_AT - 300), BODY, SENT_AT - 300),
            (signature(SECRET), BODY, "soon"),
            ("v1,\u2713", BODY, SENT_AT),
        ):
            with self.subTest(signatures, at=at):
                self.assertEqual(self.deliver(signatures, body, at).status_code, 400)
        self.assertEqual(self.view(RequestFactory().get("/")).status_code, 405)
        self.assertEqual(self.seen, [])

    def test_login_required_middleware_skips_the_view(self, _: Any) -> None:
        self.assertFalse(getattr(self.view, "login_required", True))

    def test_an_error_makes_the_cluster_deliver_the_webhook_again(self, _: Any) -> None:
        self.view = webhook_view(mock.Mock(side_effect=OSError, __name__="handle"))
        self.assertRaises(OSError, self.deliver, signature(SECRET))  # Django answers with status 500

    def test_the_secret_is_needed_and_never_quoted(self, _: Any) -> None:
        for secret in ("", "hfk_key", "whsec_", "whsec_not base64", "whsec_abc"):
            with self.subTest(secret), override_settings(HOLDFAST={"WEBHOOK_SECRET": secret}):
                with self.assertRaises(ImproperlyConfigured) as refused:
                    self.deliver(signature(SECRET))
                self.assertNotIn("base64", str(refused.exception))
