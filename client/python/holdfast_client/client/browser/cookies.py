"""The cookie with the token of a browser's session. Nodes and the clients for other languages use the same one."""

import re
from typing import Iterable, List, NamedTuple, Optional

MOST_OTHERS = 8  # a logout ends the session of the preferred cookie, and those of at most this many others

ACTING_WARNING = (
    "a write with the cookie of an impersonation got no session: end the impersonation, and reload a page of the "
    "frontend that began it"
)

_SESSION_ID = re.compile(r"hfs_([\da-f-]{36})\.", re.ASCII)


class CookieSettings(NamedTuple):
    """The settings of the cookie. The nodes' flags, such as ``--cookie-name``, have the same names."""

    name: str
    domain: Optional[str] = None  # a parent domain, so that all its subdomains share the login
    path: str = "/"
    samesite: str = "Lax"
    # Maximum lifetime of the cookie in seconds. 0: the lifetime of the session. Negative: until the browser is closed.
    max_age: int = 0
    former_name: Optional[str] = None  # the cookie's previous name; its tokens are still accepted
    # Whether browsers that block third-party cookies keep the cookie of a page in a frame on another site, separately
    # for each such site. It needs the samesite "None".
    partitioned: bool = False

    def age(self, seconds: int, remember: Optional[bool] = None) -> Optional[int]:
        """Returns the Max-Age of a cookie whose session expires after ``seconds``. None: until the browser is closed.

        ``remember`` is the user's choice whether the cookie outlives the browser.
        """
        if not (self.max_age >= 0 if remember is None else remember) and seconds > 0:
            return None
        return min(seconds, self.max_age) if self.max_age > 0 else seconds

    def for_acting(self) -> "CookieSettings":
        """Returns the settings of the second cookie, in which the JavaScript packages keep an impersonation."""
        return self._replace(name=self.name + "-acting", former_name=self.former_name and self.former_name + "-acting")


def default_name(secure: bool) -> str:
    return "__Host-holdfast" if secure else "holdfast"


def fault(cookie: CookieSettings, secure: bool, remedy: str) -> Optional[str]:
    """Returns which rule of browsers the settings break, or None. Browsers ignore such a cookie without an error.

    ``secure`` is whether the cookie is only sent over https. ``remedy`` is the setting that turns this on.
    """
    for name in (cookie.name, cookie.former_name):
        if name is not None and not re.fullmatch(r"[\w.-]{1,64}", name, re.ASCII):
            return f'the name {name!r} must be up to 64 letters, digits, "-", "_" and "."'
    if cookie.former_name == cookie.name:
        return f"FORMER_NAME must differ from the current name {cookie.name!r}"
    if not re.fullmatch(r"/[!-:<-~]*", cookie.path):
        return f"PATH must begin with / and contain no semicolon or space, but is {cookie.path!r}"
    if cookie.domain is not None and not re.fullmatch(r"\.?[A-Za-z\d-]+(\.[A-Za-z\d-]+)*", cookie.domain, re.ASCII):
        return f"DOMAIN must be a domain, such as 'example.com', but is {cookie.domain!r}"
    if cookie.samesite not in ("Lax", "Strict", "None"):
        return f"SAMESITE must be 'Lax', 'Strict' or 'None', but is {cookie.samesite!r}"
    if cookie.partitioned and cookie.samesite != "None":
        return "PARTITIONED: browsers send cookies to frames on other sites only with SAMESITE 'None': set both"
    if of_host(cookie.name) and (cookie.domain or cookie.path != "/"):
        return f"browsers reject {cookie.name} with a DOMAIN or PATH: choose a NAME such as __Secure-holdfast"
    if not secure and (cookie.samesite == "None" or cookie.name.startswith("__")):
        return f"browsers reject {cookie.name} with SAMESITE {cookie.samesite} unless {remedy}"
    return None


def of_host(name: str) -> bool:
    """Reports whether only the host itself can have set a cookie with this name."""
    return name.lower().startswith("__host-")


def ranked(cookie: CookieSettings, own: List[str], former: Iterable[str]) -> List[str]:
    """Returns the tokens that a browser has sent, the preferred one first. ``own`` are the values of the cookie, and
    ``former`` those of the cookie with the former name.

    A browser may send several cookies with tokens, for example one for the host, one for the parent domain, a
    partitioned one and one with the former name. The newest session is preferred. It has the highest id, because ids
    begin with the time of creation. But cookies with the prefix ``__Host-`` always come first, because no other host
    can have set them.
    """
    # A change of the setting DOMAIN or PATH can leave a browser with two cookies for one session. Put the newer cookie
    # first, because its token may be newer. Browsers send the newer cookie last if both have the path "/", and first if
    # PATH was changed from "/" to a longer path.
    latest = own[::-1] if cookie.path == "/" else own
    found = sorted(dict.fromkeys([*latest, *former]), key=session_id, reverse=True)
    host_bound = [token for token in found if of_host(cookie.name) and token in own and session_id(token)]
    return list(dict.fromkeys(host_bound + found))


def others(tokens: List[str]) -> List[str]:
    """Returns the tokens of a browser except the preferred one."""
    return [token for token in tokens[1:] if session_id(token)][:MOST_OTHERS]


def session_id(token: str) -> str:
    """Returns the id of a token's session, or "" if this is not a token."""
    match = _SESSION_ID.match(token)
    return match[1] if match else ""


def values(header: str, name: str) -> List[str]:
    """Returns all values of a cookie in the header ``Cookie``."""
    pairs = (pair.strip().partition("=") for pair in header.split(";"))
    return [value for its_name, _, value in pairs if its_name == name and value]


NOT_CACHED = 'no-cache="Set-Cookie"'  # in Cache-Control, keeps a cache from sending one browser's cookie to another


def merged(lines: Iterable[str], element: str) -> str:
    """Adds an element to a header that is a list. The result is one line, because some middleware reads only one."""
    text = ", ".join(filter(None, lines))
    if {each.strip().lower() for each in text.split(",")} & {"*", element.lower()}:
        return text
    return f"{text}, {element}" if text else element


def private(lines: Iterable[str]) -> str:
    """Adds ``private`` to the lines of a Cache-Control, unless the view has decided whether shared caches may store its
    response. Many CDNs ignore ``Vary: Cookie``, and would give one user's response to everyone.
    """
    text = ", ".join(filter(None, lines))
    names = {each.partition("=")[0].strip().lower() for each in text.split(",")}
    return text if names & {"public", "s-maxage", "no-store"} else merged([text], "private")
