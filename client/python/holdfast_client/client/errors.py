"""The errors of the client. They never contain a token or a key."""

import json
from functools import lru_cache
from typing import Any, Tuple


class HoldfastError(Exception):
    """A call that failed.

    ``code`` is stable. ``status`` is the HTTP status, or 0 if there was no response. ``request_id`` identifies the
    request in the node's log. ``retry_after`` is the number of seconds to wait before the next attempt.
    """

    def __init__(self, code, detail="", status=0, request_id="", retry_after=0) -> None:
        super().__init__(f"{code}: {detail}" if detail else code)
        self.code = code
        self.detail = detail
        self.status = status
        self.request_id = request_id
        self.retry_after = retry_after


class SessionInvalidError(HoldfastError):
    """The session has ended, or never existed. Ask the user to log in again."""


class NotFoundError(HoldfastError):
    """The item or session does not exist, or the caller has no access to it."""


class VersionConflictError(HoldfastError):
    """A precondition did not hold, because of another write."""


class SessionLimitError(HoldfastError):
    """The user has the maximum number of sessions that the operator allows."""


class ImpersonatedError(HoldfastError):
    """Staff uses the session in the name of its user, and such a session does not permit the call."""


class UnavailableError(HoldfastError):
    """No node could answer in time. The session may still be live, so do not log the user out."""


_KINDS = {
    "session_invalid": SessionInvalidError,
    "not_found": NotFoundError,
    "version_conflict": VersionConflictError,
    "session_limit": SessionLimitError,
    "impersonated": ImpersonatedError,
}

# The statuses with which a node or a proxy reports a temporary failure. Another node or a later attempt may succeed.
# Cloudflare responds with 520 to 524 where other proxies use 502 and 504.
PASSING = frozenset({502, 503, 504, 520, 521, 522, 523, 524})

# The statuses with which a node refuses a call because of its content. 401 is not among them: it means that the node does
# not accept the service key, and would tell a browser that its user is logged out.
REFUSED = frozenset({400, 403, 404, 409, 412, 413, 429})


def is_rejection(error: HoldfastError) -> bool:
    """Reports whether a node has rejected a call because of its content."""
    return error.status in REFUSED and error.code != "unexpected_answer"


def is_outage(error: Any) -> bool:
    """Reports whether a page should get status 503: no node could answer, or the nodes' disks are nearly full."""
    return isinstance(error, UnavailableError) or isinstance(error, HoldfastError) and error.code == "disk_low"


class _Omitted(str):
    """An empty text that differs from the "" of a visitor who is logged out."""


OMITTED: str = _Omitted()  # the default of an argument whose omission widens a call


def require(name: str, value: Any) -> None:
    """Rejects a filter that is None or empty. Without the filter, the call would reach all users."""
    if value in (None, ""):
        raise HoldfastError("invalid_request", f"{name} is missing: check whether a user is logged in", 400)


def also(error: Exception, base: type, **attributes: Any) -> Exception:
    """Returns a copy of an error that is also an instance of ``base``, the class of a framework's HTTP errors."""
    kind: Any = type(error)
    both: Exception = Exception.__new__(_derived(kind, base), *error.args)
    vars(both).update(vars(error), **attributes)
    return both.with_traceback(error.__traceback__)


@lru_cache(maxsize=None)
def _derived(kind: type, base: type) -> Any:
    return type(kind.__name__, (kind, base), {"__module__": kind.__module__, "__str__": Exception.__str__})


def refusal(answer) -> HoldfastError:
    """Converts an unsuccessful response into an error."""
    retry_after = answer.headers.get("Retry-After", "")
    about = {
        "status": answer.status,
        "request_id": answer.headers.get("Holdfast-Request-ID", ""),
        "retry_after": int(retry_after) if retry_after.isdigit() else 0,
    }
    code, detail = _problem(answer)
    if answer.status in PASSING:
        return UnavailableError(code, detail, **about)
    return _KINDS.get(code, HoldfastError)(code, detail, **about)


def _problem(answer) -> Tuple[str, str]:
    if answer.headers.get("Content-Type", "").startswith("application/problem+json"):
        problem = json.loads(answer.body)
        return problem["code"], problem["detail"]
    if 300 <= answer.status < 400:
        detail = "the Holdfast address redirects to another server, which must not get the key: set the final address"
        return "redirected", detail
    detail = f"status {answer.status} from a server that is not a Holdfast node: check the address"
    if answer.status == 404:
        detail += ". If an item's key contains a slash, Apache needs AllowEncodedSlashes NoDecode, and nocanon in ProxyPass."
    return "unexpected_answer", detail
