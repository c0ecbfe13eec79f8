"""Decides who may log in. Next.js talks to the provider, and sends the ID token here."""

from __future__ import annotations

import json
import logging
from functools import cache
from typing import Any
from urllib.request import Request, urlopen

import jwt
from django.conf import settings
from django.contrib.auth.hashers import make_password
from django.http import HttpRequest, JsonResponse
from django.views.decorators.csrf import csrf_exempt
from django.views.decorators.http import require_POST

from .models import Tenant, User
from .sessions import session_data

logger = logging.getLogger(__name__)


@cache
def provider() -> tuple[str, jwt.PyJWKClient]:
    """Returns the issuer as the provider spells it (Auth0 appends a slash), and its signing keys."""
    url = settings.LOGIN_ISSUER.rstrip("/") + "/.well-known/openid-configuration"
    headers = {"User-Agent": "harbour-coffee"}  # Cloudflare often rejects urllib's default
    with urlopen(Request(url, headers=headers), timeout=10) as response:
        metadata = json.load(response)
    return metadata["issuer"], jwt.PyJWKClient(metadata["jwks_uri"], headers=headers, timeout=10)


def verify(id_token: str) -> dict[str, Any]:
    issuer, keys = provider()
    return jwt.decode(
        id_token,
        keys.get_signing_key_from_jwt(id_token).key,
        algorithms=["RS256", "ES256"],
        issuer=issuer,
        audience=settings.LOGIN_CLIENT_ID,
        options={"require": ["exp", "sub"]},
        leeway=60,  # for clock skew
    )


@csrf_exempt
@require_POST
def admit(request: HttpRequest) -> JsonResponse:
    """Finds or creates the ID token's user, and returns the arguments for Next.js's signIn."""
    try:
        claims = verify(request.POST.get("id_token", ""))
    except jwt.PyJWTError as error:
        logger.warning("cannot verify an ID token: %r", error)
        return JsonResponse({"detail": "The ID token can't be verified."}, status=401)
    email = claims.get("email") or ""
    user, _ = User.objects.get_or_create(
        subject=claims["sub"],
        defaults={"email": email, "password": make_password(None), "tenant": Tenant.objects.create},
    )
    if not user.is_active:
        return JsonResponse({"detail": "This account is deactivated."}, status=403)
    user.email = email
    user.save(update_fields=["email"])
    return JsonResponse({"user_id": user.subject, "tenant_id": user.tenant_id, "data": session_data(user)})
