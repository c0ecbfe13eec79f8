"""Decides whether the login of a session is recent and strong enough for a request."""

import re
from datetime import datetime, timedelta
from typing import Any, Dict, NamedTuple, Optional, Tuple, Union

Duration = Union[str, float, timedelta]

CLOCK_TOLERANCE = timedelta(minutes=1)  # how far the clocks of the cluster and of an identity provider may differ

_SECONDS = {"s": 1, "m": 60, "h": 3600, "d": 86400}
_UNIT = "s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?"
_DURATION = re.compile(rf"(?:\d{{1,9}}(?:\.\d{{1,9}})?\s*(?:{_UNIT})\s*)+", re.ASCII)
_PART = re.compile(r"([\d.]+)\s*([smhd])", re.ASCII)


class Login:
    """The base class of each package's ``UserSession``, with the fields that describe its login."""

    act: Any
    auth: Any
    read_at: Any

    @property
    def authenticated_at(self) -> Optional[datetime]:
        """When the user has last authenticated, or None if that is unknown."""
        at = (self.auth or {}).get("time")
        return parse_time(at) if at else None

    def is_fresh(self, max_age: timedelta) -> bool:
        """Reports whether the user has authenticated within ``max_age``, by the cluster's clock."""
        at = self.authenticated_at
        return at is not None and self.read_at is not None and -CLOCK_TOLERANCE <= self.read_at - at <= max_age


class Refusal(NamedTuple):
    """The content of a response. Its status is never 401, which frontends take for a logout."""

    body: Dict[str, Any]
    challenge: Optional[str] = None  # the value of the header WWW-Authenticate


IMPERSONATED = Refusal(
    {
        "code": "impersonated",
        "title": "Impersonated session",
        "status": 403,
        "detail": "Only the user may do this, and not staff who acts for the user.",
    }
)


class Requirement(NamedTuple):
    """What a request needs. Each requirement refuses sessions in which staff acts for the user."""

    max_age: Optional[timedelta] = None  # maximum time since the user has authenticated
    levels: Tuple[str, ...] = ()  # accepted levels of the login; empty: any

    def refusal(self, session: Login) -> Optional[Refusal]:
        """Returns the response for a session that does not meet the requirement, or None."""
        if session.act:
            return IMPERSONATED
        if (self.max_age is None or session.is_fresh(self.max_age)) and (
            not self.levels or (session.auth or {}).get("acr") in self.levels
        ):
            return None
        return self._step_up(session)

    def _step_up(self, session: Login) -> Refusal:
        challenge = 'Session error="insufficient_user_authentication"'
        body: Dict[str, Any] = {
            "code": "step_up_required",
            "title": "New login required",
            "status": 403,
            "detail": "This needs a newer or stronger login: log in again with these values of max_age and acr_values.",
        }
        if self.max_age is not None:
            body["max_age"] = int(self.max_age.total_seconds())
            challenge += f", max_age={body['max_age']}"
        if self.levels:
            body["acr_values"] = " ".join(self.levels)
            challenge += f', acr_values="{body["acr_values"]}"'
        if session.authenticated_at is not None:
            body["auth_time"] = int(session.authenticated_at.timestamp())
        return Refusal(body, challenge)


def fresh(max_age: Duration, *levels: str) -> Requirement:
    """Returns the requirement that the user has authenticated within ``max_age``: "15m", seconds or a timedelta. With
    levels, the login must also have one of them.
    """
    age = parse_duration(max_age)
    if age < timedelta(seconds=1):
        raise ValueError("the maximum age of a login must be at least a second")
    return Requirement(age, level(*levels).levels if levels else ())


def level(*levels: str) -> Requirement:
    """Returns the requirement that the login has one of these levels."""
    if not levels or not all(isinstance(each, str) and re.fullmatch(r'[^\s"\\]+', each) for each in levels):
        raise ValueError('name the accepted levels of the login, such as "aal2"')
    return Requirement(levels=levels)


def parse_duration(given: Duration) -> timedelta:
    """Converts "90s", "15m", "1h30m", "1 day", a number of seconds or a timedelta to a timedelta."""
    if isinstance(given, timedelta):
        return given
    if not isinstance(given, str):
        return timedelta(seconds=given)
    text = given.lower().strip("\ufeff \t\r\n")
    if not _DURATION.fullmatch(text):
        raise ValueError(f'{given!r} is not a duration such as "15m" or "1h30m"')
    return timedelta(seconds=sum(float(count) * _SECONDS[unit] for count, unit in _PART.findall(text)))


def parse_time(text: str) -> datetime:
    return datetime.fromisoformat(text.replace("Z", "+00:00"))
