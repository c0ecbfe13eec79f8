"""Stores and reads the identity provider's tokens of a session."""

import json
from typing import Any, Dict, Mapping

from .errors import HoldfastError
from .holdfast import Holdfast

_FIELDS = ("access_token", "refresh_token", "expires_in", "refresh_expires_in", "issuer", "client_id")


def set_tokens(client: Holdfast, headers: Dict[str, str], tokens: Mapping[str, Any]) -> None:
    """Stores the known fields of a token response for the session that the headers name."""
    body = {name: tokens[name] for name in _FIELDS if tokens.get(name) is not None}
    if "expires_in" in body:
        body["expires_in"] = int(body["expires_in"])  # some providers send a text
    path = "/api/sessions/current/provider-tokens/"
    try:
        client.write("PUT", path, body, headers)
    except HoldfastError as error:
        if error.detail != 'unknown member "refresh_expires_in"':  # from a node of an older release
            raise
        del body["refresh_expires_in"]
        client.write("PUT", path, body, headers)


def access_token(client: Holdfast, headers: Dict[str, str]) -> str:
    """Returns a valid access token for the session that the headers name."""
    token: str = json.loads(client.ask("/api/sessions/current/access-token/", {}, headers).body)["access_token"]
    return token
