"""Determines the IP address of a client behind proxies."""

import re
from typing import Any, Dict, Tuple

from django.core.exceptions import ImproperlyConfigured
from django.http import HttpRequest

from ..client.browser import addresses
from .conf import setting


def address_of(request: HttpRequest) -> str:
    """Returns the address of the client, or "" if it is unknown. ``TRUSTED_PROXIES`` lists the trusted proxies."""
    connection, forwarded = request.META.get("REMOTE_ADDR", ""), request.META.get("HTTP_X_FORWARDED_FOR", "")
    return addresses.client_address(connection, forwarded, trusted_proxies())


def described(request: HttpRequest) -> Dict[str, Any]:
    """Returns the headers that describe the request's device to a node."""
    return addresses.device_headers(address_of(request), request.META.get("HTTP_USER_AGENT"))


def trusted_proxies() -> Tuple[addresses.Network, ...]:
    """Returns the networks in ``TRUSTED_PROXIES``, which is a list, or a text with commas as in a variable."""
    networks = setting("TRUSTED_PROXIES") or ()
    if isinstance(networks, str):
        networks = re.split(r"[\s,]+", networks.strip(" ,"))
    try:
        return addresses.parse_networks(tuple(networks))
    except ValueError as error:
        raise ImproperlyConfigured(
            f'HOLDFAST: TRUSTED_PROXIES must be a list of networks, such as ["192.0.2.0/24"]: {error}'
        ) from error
