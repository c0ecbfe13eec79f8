"""Stores and reads the identity provider's tokens of a session."""

import json
from typing import Any, Dict, Mapping

from .holdfast import Holdfast

_FIELDS = ("access_token", "refresh_token", "expires_in", "refresh_expires_in", "issuer", "client_id")


def set_tokens(client: Holdfast, headers: Dict[str, str], tokens: Mapping[str, Any]) -> None:
    """Stores the known fields of a token response for the session that the headers name."""
    body = {name: tokens[name] for name in _FIELDS if tokens.get(name) is not None}
    if "expires_in" in body:
        body["expires_in"] = int(body["expires_in"])  # some providers send a text
    client.write("PUT", "/api/sessions/current/provider-tokens/", body, headers)


def access_token(client: Holdfast, headers: Dict[str, str]) -> str:
    """Returns a valid access token for the session that the headers name."""
    token: str = json.loads(client.ask("/api/sessions/current/access-token/", {}, headers).body)["access_token"]
    return token
