"""Tests of repeated logins: a double click on "Log in" must create one session, with the guest's cart."""

from typing import Any, Dict, Optional
from unittest import mock

from django.http import HttpRequest, HttpResponse
from django.test import RequestFactory, SimpleTestCase, TestCase, override_settings

from django_holdfast._token_sessions import repeated
from django_holdfast.client import HoldfastError, UnavailableError
from django_holdfast.middleware import SessionMiddleware
from django_holdfast.client.browser.sealing import hkdf, seal, unseal
from django_holdfast.client.browser.repeated import MAX_WAIT
from django_holdfast.services import SessionService

from .runner import new_user

CART = {"cart": ["tea"]}


def log_in(shown: str, user: Any, data: Optional[Dict[str, Any]] = None) -> str:
    """Sends a login with the token ``shown`` as the cookie, and returns the new token."""

    def view(request: HttpRequest) -> HttpResponse:
        SessionService.create_session(user, data, request=request, carry=["cart"])
        return HttpResponse()

    answer = SessionMiddleware(view)(RequestFactory().post("/", HTTP_COOKIE=f"holdfast={shown}"))
    return answer.cookies["holdfast"].value


class RepeatedLoginTests(TestCase):
    def setUp(self) -> None:
        self.ada = new_user("ada", password="countess")
        self.addCleanup(SessionService.invalidate_all_sessions, self.ada)
        self.guest = SessionService.create_session(data=CART).token

    def assert_one_session_with_the_cart(self, user: Any, token: str) -> None:
        (session,) = SessionService.get_active_sessions(user)
        self.assertEqual(SessionService.validate_session(token), session)
        self.assertEqual(SessionService.get_session(token).data, CART)

    def test_the_old_token_does_not_open_what_the_cluster_keeps(self) -> None:
        """An attacker may know the item and its name from a stolen disk, and the old token from a cookie that they have
        planted.
        """
        before = set(repeated.get_items().keys())
        token = log_in(self.guest, self.ada).encode()
        (name,) = set(repeated.get_items().keys()) - before
        value = repeated.get_items().get(name).value
        self.assertIsNone(unseal(self.guest.encode(), name.encode(), value))
        self.assertEqual(log_in(self.guest, self.ada).encode(), token)
        with override_settings(SECRET_KEY="of another site"):
            self.assertNotEqual(log_in(self.guest, self.ada).encode(), token)

    def test_one_key_to_carry_may_be_given_as_a_text(self) -> None:
        def view(request: HttpRequest) -> HttpResponse:
            SessionService.create_session(self.ada, request=request, carry="cart")
            return HttpResponse()

        answer = SessionMiddleware(view)(RequestFactory().post("/", HTTP_COOKIE=f"holdfast={self.guest}"))
        self.assert_one_session_with_the_cart(self.ada, answer.cookies["holdfast"].value)

    def test_a_login_whose_first_request_has_died_waits_no_longer_than_it_may(self) -> None:
        with mock.patch("django_holdfast.client.browser.repeated._claim", return_value=False), mock.patch.object(
            repeated.Items, "get", return_value=mock.Mock(value=b"")
        ), mock.patch("django_holdfast.client.browser.repeated.time") as clock:
            clock.monotonic.side_effect = [0.0, 0.0, MAX_WAIT]
            token = log_in(self.guest, "of no table")
        self.assert_one_session_with_the_cart("of no table", token)
        SessionService.invalidate_all_sessions("of no table")

    def test_trouble_with_the_item_does_not_cost_the_login_unless_no_node_answers(self) -> None:
        with mock.patch.object(repeated.Items, "put", side_effect=HoldfastError("forbidden", "no items")), mock.patch(
            "django_holdfast._token_sessions.passwords.remember"
        ):
            self.assert_one_session_with_the_cart(self.ada, log_in(self.guest, self.ada))
        with mock.patch.object(repeated.Items, "put", side_effect=UnavailableError("no_leader")):
            with self.assertRaises(UnavailableError):
                log_in(self.guest, self.ada)

    def test_two_logins_in_one_request_are_no_repetition(self) -> None:
        def view(request: HttpRequest) -> HttpResponse:
            tokens = [SessionService.create_session(self.ada, request=request).token for _ in range(2)]
            self.assertNotEqual(*tokens)
            return HttpResponse()

        SessionMiddleware(view)(RequestFactory().post("/", HTTP_COOKIE=f"holdfast={self.guest}"))
        self.assertEqual(len(SessionService.get_active_sessions(self.ada)), 1)


class SealingTests(SimpleTestCase):
    def test_keys_are_derived_as_the_standard_says(self) -> None:
        """RFC 5869, test cases 1 and 3."""
        derived = hkdf(b"\x0b" * 22, bytes(range(13)), bytes(range(0xF0, 0xFA)), 42)
        self.assertEqual(
            derived.hex(), "3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf34007208d5b887185865"
        )
        derived = hkdf(b"\x0b" * 22, b"", b"", 42)
        self.assertEqual(
            derived.hex(), "8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d9d201395faa4b61a96c8"
        )
        with self.assertRaises(ValueError):
            hkdf(b"", b"", b"", 8161)

    def test_a_text_is_opened_only_as_it_was_sealed(self) -> None:
        text = b"hfs_" + b"x" * 80
        sealed = seal(b"secret", b"login", text)
        self.assertEqual(unseal(b"secret", b"login", sealed), text)
        self.assertNotEqual(seal(b"secret", b"login", text)[64:], sealed[64:])
        for secret, purpose, changed in (
            (b"other", b"login", sealed),
            (b"secret", b"other", sealed),
            (b"secret", b"login", sealed[:-1]),
            (b"secret", b"login", sealed + b"x"),
            (b"secret", b"login", b""),
            *((b"secret", b"login", sealed[:n] + bytes([sealed[n] ^ 1]) + sealed[n + 1 :]) for n in (0, 32, 64, 147)),
        ):
            with self.subTest(secret=secret, purpose=purpose, changed=changed):
                self.assertIsNone(unseal(secret, purpose, changed))
