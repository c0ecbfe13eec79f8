"""Tests how short tokens are verified. The tests of the other clients use the same cases."""

import base64
import json
from datetime import datetime, timezone
from typing import Any
from unittest import mock

import jwt
from cryptography.hazmat.primitives.asymmetric import ec
from django.core.cache import cache
from django.core.exceptions import ImproperlyConfigured
from django.http import HttpResponse
from django.middleware.cache import FetchFromCacheMiddleware, UpdateCacheMiddleware
from django.test import RequestFactory, SimpleTestCase, override_settings
from rest_framework.test import APIRequestFactory
from rest_framework.views import APIView
from rest_framework.response import Response

from django_holdfast import tokens
from django_holdfast.client import UnavailableError
from django_holdfast.client.node import Answer
from django_holdfast.client.transport import Transport
from django_holdfast.tokenauthentication import TokenAuthentication, TokenUser
from django_holdfast.tokens import InvalidToken, Verifier, token_required

from .cluster import ROOT

CASES = json.loads((ROOT / "client/testdata/tokens.json").read_text("utf-8"))
TOKENS = {case["name"]: case["token"] for case in CASES["tokens"]}
VALID = TOKENS["a user's session"]
KEYS = json.dumps(CASES["jwks"]).encode()


class FixedClock(datetime):
    """The time of the cases."""

    @classmethod
    def now(cls, tz=None):
        return datetime.fromtimestamp(CASES["now"], tz)


@mock.patch.object(jwt.api_jwt, "datetime", FixedClock)
class TokenTests(SimpleTestCase):
    def setUp(self) -> None:
        self.verifier = Verifier(CASES["audience"], CASES["issuer"], lambda: KEYS)

    def test_exactly_the_valid_tokens_are_accepted(self) -> None:
        self.assertEqual(tokens.TOLERANCE, CASES["tolerance"])
        self.assertGreater(len(CASES["tokens"]), 20)
        for case in CASES["tokens"]:
            with self.subTest(case["name"]):
                if not case["valid"]:
                    with self.assertRaises(InvalidToken):
                        self.verifier.verify(case["token"])
                    continue
                token, claims = self.verifier.verify(case["token"]), case["claims"]
                self.assertEqual((token.user_id, token.session_id), (claims.get("sub"), claims["sid"]))
                self.assertEqual((token.tenant_id, token.act), (claims.get("tenant_id"), claims.get("act")))
                self.assertEqual((token.acr, list(token.amr)), (claims.get("acr"), claims.get("amr", [])))
                self.assertEqual(token.data, claims.get("data", {}))
                self.assertEqual(token.expires_at.timestamp(), claims["exp"])
                at = token.authenticated_at
                self.assertEqual(at and at.astimezone(timezone.utc).timestamp(), claims.get("auth_time"))

    def test_a_user_may_have_many_groups(self) -> None:
        key = ec.generate_private_key(ec.SECP256R1())
        point = key.public_key().public_numbers()
        x, y = (jwt.utils.base64url_encode(each.to_bytes(32, "big")).decode() for each in (point.x, point.y))
        keys = json.dumps({"keys": [{"kty": "EC", "crv": "P-256", "kid": "k", "x": x, "y": y}]}).encode()
        claims = {**jwt.decode(VALID, options={"verify_signature": False}), "groups": ["g" * 36] * 110}
        token = jwt.encode(claims, key, "ES256", {"typ": tokens.TYPE, "kid": "k"})
        self.assertEqual(Verifier(CASES["audience"], CASES["issuer"], lambda: keys).verify(token).user_id, claims["sub"])

    def test_a_deeply_nested_header_is_refused(self) -> None:
        header = base64.urlsafe_b64encode(b"[" * 2900).decode().rstrip("=")
        self.assertRaises(InvalidToken, self.verifier.verify, header + ".e30.e30")

    def test_keys_are_read_rarely_and_old_ones_stay_in_use(self) -> None:
        down = UnavailableError("no_leader")
        read = mock.Mock(side_effect=down)
        verifier, unknown, now = Verifier(CASES["audience"], CASES["issuer"], read), TOKENS["an unknown kid"], 1000.0
        steps = (
            (0, VALID, UnavailableError, 1, KEYS),  # without keys, the token may be valid
            (9, VALID, UnavailableError, 1, KEYS),
            (1, VALID, None, 2, KEYS),
            (240, VALID, None, 2, KEYS),
            (0, unknown, InvalidToken, 3, KEYS),
            (9, unknown, InvalidToken, 3, KEYS),
            (1, unknown, InvalidToken, 4, KEYS),
            (300, VALID, None, 5, down),
            (300, VALID, None, 6, down),
            (59, VALID, None, 6, down),
            (1, VALID, None, 7, down),
            (10, unknown, UnavailableError, 8, b'{"keys":[]}'),
            (60, VALID, InvalidToken, 9, b"<html>"),  # the key is no longer published
            (60, VALID, UnavailableError, 10, KEYS),
        )
        for number, (wait, token, error, reads, following) in enumerate(steps):
            now += wait
            with self.subTest(number), mock.patch("time.monotonic", return_value=now):
                if error is None:
                    self.assertEqual(verifier.verify(token).user_id, "auth0|ada")
                else:
                    self.assertRaises(error, verifier.verify, token)
                self.assertEqual(read.call_count, reads)
            read.side_effect = following if isinstance(following, Exception) else [following] * 9


@mock.patch.object(jwt.api_jwt, "datetime", FixedClock)
@override_settings(HOLDFAST={"TOKEN_AUDIENCE": "orders", "ADDRESSES": "127.0.0.1:1"})
class ViewTests(SimpleTestCase):
    def setUp(self) -> None:
        answer = Answer(200, {}, KEYS)
        patched = mock.patch.object(Transport, "call", return_value=answer)
        self.call = patched.start()
        self.addCleanup(patched.stop)
        tokens.get_verifier.cache_clear()  # forget the keys that another test has read

    def headers(self, name: str) -> dict:
        return {"HTTP_AUTHORIZATION": f"Bearer {TOKENS[name]}"}

    def test_a_view_gets_the_token_of_its_caller(self) -> None:
        view = token_required(lambda request: HttpResponse(request.short_token.user_id))
        for scheme in ("Bearer", "bearer"):
            request = RequestFactory().post("/", HTTP_AUTHORIZATION=f"{scheme} {VALID}")
            self.assertEqual(view(request).content, b"auth0|ada")
        guest = self.headers("an anonymous session")
        for headers in ({}, guest, self.headers("expired"), {"HTTP_AUTHORIZATION": f"Session {VALID}"}):
            answer = view(RequestFactory().get("/", **headers))
            self.assertEqual((answer.status_code, answer["WWW-Authenticate"]), (401, 'Bearer error="invalid_token"'))

    def test_the_tenant_is_checked_as_in_all_other_clients(self) -> None:
        view = token_required(lambda _: HttpResponse())
        for case in CASES["tenants"]:
            named = case["tenant"]
            for tenant in [named, named[0]] if named and len(named) == 1 else [named]:
                config = {"TOKEN_AUDIENCE": "orders", "ADDRESSES": "127.0.0.1:1", "TOKEN_TENANT": tenant}
                with self.subTest(case["name"]), override_settings(HOLDFAST=config), mock.patch.object(tokens, "logger"):
                    response = view(RequestFactory().get("/", HTTP_AUTHORIZATION=f"Bearer {case['token']}"))
                    self.assertEqual(response.status_code, 200 if case["valid"] else 401)

    def test_one_warning_names_the_missing_tenant_setting(self) -> None:
        with self.assertLogs("django_holdfast") as logs:
            for _ in range(2):
                with self.assertRaisesRegex(InvalidToken, "TOKEN_TENANT"):
                    tokens.get_verifier().verify(CASES["tenants"][0]["token"])
        self.assertEqual(["TOKEN_TENANT" in line for line in logs.output], [True])

    def test_an_empty_tenant_is_a_mistake(self) -> None:
        for tenant in ("", [], ["shop", ""], 7):
            with self.assertRaisesRegex(ImproperlyConfigured, "TOKEN_TENANT"):
                Verifier("orders", "holdfast", lambda: KEYS, tenant)

    def test_login_required_middleware_skips_the_view(self) -> None:
        self.assertFalse(getattr(token_required(lambda _: HttpResponse()), "login_required", True))

    def test_a_view_of_rest_framework_gets_the_user(self) -> None:
        class View(APIView):
            authentication_classes = [TokenAuthentication]

            def get(self, request):
                return Response([str(request.user), request.user.is_authenticated, bool(request.auth)])

        view = View.as_view()
        for headers, said in (
            (self.headers("a user's session"), ["auth0|ada", True, True]),
            (self.headers("an anonymous session"), ["AnonymousUser", False, True]),
            ({}, ["AnonymousUser", False, False]),
        ):
            self.assertEqual(view(APIRequestFactory().get("/", **headers)).data, said)
        answer = view(APIRequestFactory().get("/", **self.headers("another audience")))
        self.assertEqual((answer.status_code, answer["WWW-Authenticate"]), (401, 'Bearer error="invalid_token"'))

    def test_without_the_keys_no_token_is_refused(self) -> None:
        self.call.side_effect = UnavailableError("unreachable")
        view = token_required(lambda request: HttpResponse())
        with self.assertLogs("django_holdfast", "ERROR"):
            self.assertEqual(view(RequestFactory().get("/", **self.headers("a user's session"))).status_code, 503)

    @override_settings(CACHES={"default": {"BACKEND": "django.core.cache.backends.locmem.LocMemCache"}})
    def test_the_per_site_cache_gives_a_page_only_to_its_token(self) -> None:
        class View(APIView):
            authentication_classes = (TokenAuthentication,)

            def get(self, request: Any) -> HttpResponse:
                return HttpResponse(str(request.user))

        self.addCleanup(cache.clear)
        for view in (token_required(lambda request: HttpResponse(request.short_token.user_id)), View.as_view()):
            cache.clear()
            site = UpdateCacheMiddleware(FetchFromCacheMiddleware(view))
            callers = self.headers("a user's session"), {}, self.headers("an anonymous session")
            pages = [site(RequestFactory().get("/", **headers)).content for headers in callers]
            self.assertEqual([page == b"auth0|ada" for page in pages], [True, False, False])

    def test_users_make_different_cache_keys(self) -> None:
        self.assertEqual(len({repr(TokenUser(str(n))) for n in range(10)}), 10)

    def test_a_missing_package_is_named(self) -> None:
        with mock.patch("jwt.algorithms.has_crypto", False):
            self.assertRaisesRegex(ImproperlyConfigured, "pip install cryptography", tokens.get_verifier)

    def test_a_service_must_have_a_name(self) -> None:
        with override_settings(HOLDFAST={}), self.assertRaisesRegex(ImproperlyConfigured, "TOKEN_AUDIENCE"):
            tokens.get_verifier()
