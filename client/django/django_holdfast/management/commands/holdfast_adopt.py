"""Links the logins from before ``LINK_SESSIONS`` was set, and gives those from before ``PROFILE`` their profile."""

import json
from typing import Any, Dict, Iterator, NamedTuple, Tuple

from django.contrib.auth import SESSION_KEY
from django.core.management.base import BaseCommand, CommandError

from ... import sessions
from ..._site import users
from ..._site.conf import get_holdfast, setting
from ...client import HoldfastError, Item, NotFoundError
from ...client.bulk import concurrently
from ...client.sessions import SESSIONS

AT_ONCE = 16  # concurrent writes, as in `holdfast sessions adopt`


class Login(NamedTuple):
    key: str
    item: Item
    user: str  # the primary key
    headers: Dict[str, Any]


class Command(BaseCommand):
    help = "Links each existing login to a Holdfast session, with its profile. Nobody is logged out, and you can run it again."

    def handle(self, *args: Any, **options: Any) -> None:
        if not sessions.links_sessions():
            raise CommandError('set "LINK_SESSIONS": True in HOLDFAST and deploy that first, without the shadow engine')
        try:
            adopted = sum(concurrently(adopt, logins(), AT_ONCE))
            linked = (login for login in logins() if login.item.session_id)
            profiles = ((login, users.profile_of(login.user)) for login in linked)
            updated = sum(concurrently(update_profile, profiles, AT_ONCE)) if setting("PROFILE") else 0
        except HoldfastError as error:
            raise CommandError(str(error)) from error
        self.stdout.write(f"adopted {adopted} login(s)")
        if updated:
            self.stdout.write(f"updated the profile of {updated} login(s)")


def logins() -> Iterator[Login]:
    """Yields all logins. Queries stay in the command's thread, so that no other one opens a database connection."""
    for key, item in sessions.find_all(sessions.get_items().keys()):
        data = sessions.SessionStore().decode(item.value.decode(errors="replace"))
        headers = sessions.login_headers(data, is_linked=bool(item.session_id))
        if headers:
            yield Login(key, item, str(data[SESSION_KEY]), headers)


def adopt(login: Login) -> bool:
    """Links a login. A request that saves the item at the same time links it itself."""
    return bool(sessions.get_items().link(login.key, login.headers, if_match=login.item.etag))


def update_profile(wanted: Tuple[Login, Dict[str, str]]) -> bool:
    """Saves a linked login again if its profile is out of date, because linking doesn't change a session that exists.

    The value and the expiry stay. A save counts as activity, so other logins are left alone.
    """
    (key, item, owner, headers), profile = wanted
    if item.ttl < 1:
        return False
    try:
        stored = json.loads(get_holdfast().read(f"{SESSIONS}by-id/{item.session_id}/").body)["session"]
    except NotFoundError:  # the login has just ended
        return False
    if all(stored.get(field, "") == value for field, value in profile.items()):
        return False
    return bool(sessions.get_items().store(key, item.value, item.ttl, owner=owner, if_match=item.etag, login=headers))
