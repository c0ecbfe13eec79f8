"""Determines the IP address of a client behind proxies, and describes its device."""

import re
from functools import lru_cache
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import Dict, Optional, Tuple, Union

Address = Union[IPv4Address, IPv6Address]
Network = Union[IPv4Network, IPv6Network]

_WITH_PORT = re.compile(r"(?:\[(.+)\]|(\d+(?:\.\d+){3}))(?::\d{1,5})?", re.ASCII)


def client_address(connection: str, forwarded: str, trusted: Tuple[Network, ...]) -> str:
    """Returns the address of the client, or "" if it is unknown.

    ``connection`` is the address of the connection, and ``forwarded`` the header ``X-Forwarded-For``. If the connection
    comes from a trusted proxy, the result is the last address in the header that is not a trusted proxy. Otherwise it
    is the address of the connection. If any proxies are trusted, connections through a Unix socket are trusted too,
    because they come from this machine.
    """
    address = parse(connection)
    if not trusted or (address is None and connection):
        return str(address or "")
    for hop in reversed(forwarded.split(",")):
        if address is not None and not any(address in network for network in trusted):
            break
        before = parse(hop)
        if before is None:  # the proxy has written "unknown" or an invalid address: return the last known address
            break
        address = before
    return str(address or "")


@lru_cache(maxsize=4096)
def parse(text: str) -> Optional[Address]:
    """Parses an address with or without a port. Returns None if it is invalid. Converts IPv4-mapped IPv6 addresses to
    IPv4.
    """
    text = text.strip()
    match = _WITH_PORT.fullmatch(text)
    if match:
        text = match[1] or match[2]
    try:
        # An IPv6 address may end with a zone ("%eth0"). Remove it, because it only has a meaning on the sender's
        # machine.
        address = ip_address(text.partition("%")[0])
    except ValueError:
        return None
    return getattr(address, "ipv4_mapped", None) or address


@lru_cache(maxsize=None)
def parse_networks(texts: Tuple[str, ...]) -> Tuple[Network, ...]:
    """Parses the networks of trusted proxies. Raises a ValueError if one is invalid. Like the nodes, it ignores the bits
    after the prefix, as in 192.0.2.1/24: Docker shows its networks in this form.
    """
    return tuple(ip_network(parse(text) or text, strict=False) for text in texts)


def device_headers(address: Optional[str], user_agent: Optional[str]) -> Dict[str, str]:
    """Returns the headers that describe a user's device to a node."""
    # The JavaScript client sends the same text. With any other, a node would take one browser for two.
    agent = re.sub(r"[^ -~]", "?", (user_agent or "")[:512]).strip()
    headers = {"Holdfast-Client-IP": address, "Holdfast-Client-User-Agent": agent}
    return {name: value for name, value in headers.items() if value}
