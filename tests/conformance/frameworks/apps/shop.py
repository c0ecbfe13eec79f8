"""What the shops in Python share. ../doc.go describes their routes and settings."""

import json
import os
from typing import Any, Dict, Mapping, Optional
from urllib.request import urlopen

SETTINGS: Dict[str, Any] = {"trusted_origins": [], **json.loads(os.environ["SHOP"])}


def site() -> Any:
    from holdfast_client import CookieSettings, Holdfast, Site

    lists = {name: SETTINGS[name] for name in ("browser_writable", "trusted_origins", "trusted_proxies")}
    cookie = CookieSettings(**SETTINGS["cookie"]) if "cookie" in SETTINGS else None
    return Site(Holdfast(timeout=SETTINGS.get("timeout", 10)), cookie=cookie, **lists)


def page_of(user: Optional[str], data: Optional[Mapping[str, Any]]) -> Dict[str, Any]:
    return {"user": user, "data": data, "filler": "x" * 2000}


def own_headers(sent: Any) -> Dict[str, str]:
    return {"Vary": "Accept-Language", "Cache-Control": sent.get("X-Cache-Control", "max-age=0")}


def device_of(session: Any) -> Dict[str, Any]:
    return {"id": session.id, "is_current": session.is_current, **(session.device or {})}


def gate(body: Mapping[str, Any], field: str = "gate") -> None:
    if field in body:
        urlopen(body[field]).close()
