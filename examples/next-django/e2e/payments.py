"""Tests payments and sessions on real nodes, with a fake network under Stripe's SDK. pair.test.ts runs this file."""

from __future__ import annotations

import json
import os
import unittest
from contextlib import redirect_stdout
from io import StringIO
from typing import Any
from unittest.mock import patch
from urllib.parse import parse_qsl, urlsplit
from uuid import UUID, uuid4

import stripe
from accounts.models import Tenant, User
from accounts.sessions import SessionService, session_data, update_team
from django.core.management import call_command
from django.db import connection, transaction
from django.test import Client, override_settings
from django.utils import timezone

PAYING, FREE = ("professional",) * 2, ("free",) * 2  # in the database, and in the session


class Team:
    def __init__(self, customer: str, plan: str = "professional") -> None:
        self.tenant = Tenant.objects.create(name="Engines", customer=customer, plan=plan)
        self.user = User.objects.create(subject=uuid4().hex, tenant=self.tenant)
        self.token = self.log_in(self.tenant.pk)

    def log_in(self, tenant_id: UUID | None) -> str:
        return SessionService.create_session(self.user, session_data(self.user), tenant_id=tenant_id).token

    def browser(self) -> Client:
        headers = {"host": "localhost", "authorization": f"Session {self.token}", "x-forwarded-proto": "http"}
        return Client(raise_request_exception=False, headers=headers)

    def post(self, action: str) -> Any:
        return self.browser().post(f"/api/payment/{action}/")

    def shown_plan(self) -> str:
        return self.browser().get(f"/api/tenants/{self.tenant.pk}/dashboard/").json()["plan"]

    def change(self, **fields: object) -> None:
        """Changes the database, and no session."""
        Tenant.objects.filter(pk=self.tenant.pk).update(**fields)

    def state(self) -> tuple[str, tuple[str, str]]:
        self.tenant.refresh_from_db()
        copy = SessionService.get_session(self.token).data["subscription_plan"]
        return self.tenant.customer, (self.tenant.plan, copy)


def go_live(key: str) -> str:
    """Runs the guide's command, and returns its output."""
    with override_settings(PAYMENT_KEY=key), redirect_stdout(StringIO()) as output:
        call_command("shell", command=os.environ["GO_LIVE"])
    return output.getvalue()


class PaymentTests(unittest.TestCase):
    def setUp(self) -> None:
        self.calls: list[str] = []
        self.rejected = "GET customers/unknown"
        patch("stripe.RequestsClient.request", self.respond).start()
        self.addCleanup(patch.stopall)

    def respond(self, method: str, url: str, headers: Any, body: str | None = None) -> tuple[str, int, dict]:
        """Responds as Stripe. A customer pays the price with the same ID, and a checkout's URL is its price."""
        call, given = f"{method.upper()} {urlsplit(url).path[4:]}", dict(parse_qsl(body or urlsplit(url).query))
        self.calls.append(call if connection.in_atomic_block else "without the lock")
        if call == self.rejected or ("subscriptions" in call and "price" not in given):
            return json.dumps({"error": {"code": "resource_missing"}}), 404, {}
        page = {"object": "list", "has_more": False}
        status = "active" if given.get("customer") == given.get("price") else "unpaid"
        responses = {
            "GET customers/deleted": {"deleted": True},
            "GET subscriptions": {**page, "data": [{"status": status}]},
            "GET checkout/sessions": {**page, "data": [{"id": "cs"}]},
            "POST checkout/sessions": {"url": given.get("line_items[0][price]")},
        }
        return json.dumps(responses.get(call, {"id": "created"})), 200, {}

    @override_settings(PAYMENT_PRICE="new, old,")
    def test_sells_the_first_price_and_counts_all(self) -> None:
        for price, plan, url in [("new", PAYING, "/tenant/"), ("old", PAYING, "/tenant/"), ("other", FREE, "^new$")]:
            team = Team(price)
            self.assertEqual((team.post("sync").status_code, team.state()), (200, (price, plan)))
            self.assertRegex(team.post("checkout").json()["url"], url)

    @override_settings(PAYMENT_PRICE="")
    def test_a_blank_price_downgrades_nobody(self) -> None:
        team = Team("old")
        self.assertEqual((team.post("sync").status_code, team.state()), (500, ("old", PAYING)))

    def test_expires_then_asks_then_opens(self) -> None:
        expire = "POST checkout/sessions/cs/expire"
        Team("other").post("checkout")
        self.assertEqual(self.calls[-3:], [expire, "GET subscriptions", "POST checkout/sessions"])
        self.rejected = expire  # someone has just paid
        self.assertRegex(Team("other").post("checkout").json()["url"], "/dashboard$")

    def test_replaces_a_deleted_customer(self) -> None:
        for action, customer in [("sync", "deleted"), ("checkout", "created")]:
            team = Team("deleted")
            self.assertEqual((team.post(action).status_code, team.state()), (200, (customer, FREE)))

    def test_keeps_a_deleted_customer_until_the_sessions_are_downgraded(self) -> None:
        team = Team("deleted")
        with patch.object(SessionService, "update_user_data", side_effect=OSError):
            self.assertEqual(team.post("checkout").status_code, 500)
        self.assertEqual((team.post("checkout").status_code, team.state()), (200, ("created", FREE)))

    def test_keeps_an_unknown_customer(self) -> None:
        team = Team("unknown")
        for action in ("sync", "checkout"):
            with self.assertLogs("accounts.payment") as log:
                self.assertEqual((team.post(action).status_code, team.state()), (500, ("unknown", PAYING)))
            self.assertRegex(log.output[0], "PAYMENT_KEY.*Go live")

    @override_settings(PAYMENT_PRICE="new")
    def test_sessions_get_only_a_committed_plan(self) -> None:
        team = Team("new", plan="free")
        with patch.dict(connection.settings_dict, ATOMIC_REQUESTS=True):
            with patch("accounts.payment.Response", side_effect=OSError):
                self.assertEqual((team.post("sync").status_code, team.state()), (500, ("new", FREE)))
            self.assertEqual((team.post("sync").status_code, team.state()), (200, ("new", PAYING)))

    def test_a_dashboard_repairs_only_the_visitors_outdated_copy(self) -> None:
        team = Team("", plan="free")
        mate = User.objects.create(subject=uuid4().hex, tenant=team.tenant)
        SessionService.create_session(mate, session_data(mate))
        team.change(plan="professional")
        with patch.object(SessionService, "update_user_data", wraps=SessionService.update_user_data) as update:
            self.assertEqual([team.shown_plan(), team.shown_plan()], ["professional"] * 2)
        self.assertEqual(([call.args[0] for call in update.call_args_list], team.state()), ([team.user], ("", PAYING)))

    def test_a_slow_repair_writes_the_newest_plan(self) -> None:
        team = Team("", plan="professional")
        team.change(plan="free")
        on_commit = transaction.on_commit

        def after_a_webhook(*args: Any, **kwargs: Any) -> None:
            team.change(plan="professional")
            on_commit(*args, **kwargs)

        with patch.object(transaction, "on_commit", after_a_webhook):
            self.assertEqual((team.shown_plan(), team.state()), ("free", ("", PAYING)))

    def test_a_failed_repair_fails_neither_the_dashboard_nor_the_return_page(self) -> None:
        team = Team("", plan="free")
        team.change(plan="professional")
        for is_atomic in (False, True):
            settings = patch.dict(connection.settings_dict, ATOMIC_REQUESTS=is_atomic)
            with settings, patch.object(SessionService, "update_user_data", side_effect=OSError), self.assertLogs():
                self.assertEqual((team.shown_plan(), team.post("sync").status_code), ("professional", 200))

    @override_settings(PAYMENT_PRICE="new")
    def test_a_dashboard_asks_stripe_from_a_checkout_until_its_end(self) -> None:
        for end, plan in [({"customer": "new"}, "professional"), ({"checkout_expires": timezone.now()}, "free")]:
            team = Team("other", plan="free")
            team.post("checkout")
            self.calls.clear()
            self.assertEqual((team.shown_plan(), self.calls), ("free", ["without the lock"]))
            with patch("accounts.payment.pays", side_effect=stripe.StripeError), self.assertLogs("accounts.payment"):
                self.assertEqual(team.shown_plan(), "free")
            team.change(**end)
            self.calls.clear()
            self.assertEqual((team.shown_plan(), self.calls[-1]), (plan, "GET subscriptions"))
            self.calls.clear()
            self.assertEqual((team.shown_plan(), self.calls), (plan, []))

    def test_a_rollback_changes_no_session(self) -> None:
        team = Team("", plan="free")
        with self.assertRaises(OSError), transaction.atomic():
            Tenant.objects.filter(pk=team.tenant.pk).update(plan="professional")
            update_team(team.tenant.pk)
            team.user.tenant = Tenant.objects.create()
            team.user.save()
            raise OSError
        self.assertEqual(team.state(), ("", FREE))

    def test_a_team_change_ends_only_the_sessions_with_the_old_id(self) -> None:
        team, new = Team(""), Tenant.objects.create(name="Looms")
        others = [team.log_in(new.pk), team.log_in(None)]
        team.user.tenant = new
        team.user.save()
        self.assertIsNone(SessionService.get_session(team.token))
        self.assertEqual([SessionService.get_session(each).data["subscription_plan"] for each in others], ["free"] * 2)
        team.token = team.log_in(team.tenant.pk)  # a login that Django admitted before the change
        team.post("sync")
        self.assertIsNone(SessionService.get_session(team.token))

    def test_going_live_resets_only_test_customers(self) -> None:
        teams = [Team("unknown"), Team("live"), Team("")]
        with patch.object(SessionService, "update_user_data", side_effect=OSError), self.assertRaises(OSError):
            go_live("rk_live_1")  # an interrupted run can be repeated
        self.assertRegex(go_live("sk_live_1"), f"{teams[0].tenant.pk}.* unknown")
        self.assertEqual([team.state() for team in teams], [("", FREE), ("live", PAYING), ("", PAYING)])
        self.assertEqual(teams[0].post("checkout").status_code, 200)

    def test_going_live_needs_a_live_key(self) -> None:
        team = Team("unknown")
        for key in ("sk_test_1", "rk_test_1", "pk_live_1", ""):
            self.assertRaisesRegex(SystemExit, "PAYMENT_KEY", go_live, key)
        self.assertEqual(team.state(), ("unknown", PAYING))

    def test_going_live_stops_at_other_errors(self) -> None:
        team = Team("live")
        with patch("stripe.RequestsClient.request", return_value=('{"error": {}}', 400, {})):
            self.assertRaises(stripe.InvalidRequestError, go_live, "sk_live_1")
        self.assertEqual(team.state(), ("live", PAYING))


call_command("migrate", verbosity=0)
unittest.main(argv=["payments"])
