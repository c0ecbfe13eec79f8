"""Links the logins from before ``LINK_SESSIONS`` was set, and gives those from before ``PROFILE`` their profile."""

import json
from typing import Any

from django.contrib.auth import SESSION_KEY
from django.core.management.base import BaseCommand, CommandError

from ... import sessions, users
from ...calls import SESSIONS
from ...client import HoldfastError, NotFoundError
from ...conf import get_holdfast, setting


class Command(BaseCommand):
    help = "Links each existing login to a Holdfast session, with its profile. Nobody is logged out, and you can run it again."

    def handle(self, *args: Any, **options: Any) -> None:
        if not sessions.links_sessions():
            raise CommandError('set "LINK_SESSIONS": True in HOLDFAST and deploy that first, without the shadow engine')
        try:
            adopted = sum(map(adopt, sessions.get_items().keys()))
            updated = sum(map(update_profile, sessions.get_items().keys())) if setting("PROFILE") else 0
        except NotFoundError as error:
            raise CommandError("the node can't link sessions: upgrade all nodes first") from error
        except HoldfastError as error:
            raise CommandError(str(error)) from error
        self.stdout.write(f"adopted {adopted} login(s)")
        if updated:
            self.stdout.write(f"updated the profile of {updated} login(s)")


def adopt(key: str) -> bool:
    """Links one item if it contains a login. A request that saves the item at the same time links it itself."""
    item = sessions.find(key)
    if item is None:
        return False
    data = sessions.SessionStore().decode(item.value.decode(errors="replace"))
    login = sessions.login_headers(data, is_linked=bool(item.session_id))
    return bool(login and sessions.get_items().link(key, login, if_match=item.etag))


def update_profile(key: str) -> bool:
    """Saves a linked login again if its profile is out of date, because linking doesn't change a session that exists.

    The value and the expiry stay. A save counts as activity, so other logins are left alone.
    """
    item = sessions.find(key)
    if item is None or not item.session_id or item.ttl < 1:
        return False
    data = sessions.SessionStore().decode(item.value.decode(errors="replace"))
    login = sessions.login_headers(data, is_linked=True)
    if not login:
        return False
    try:
        stored = json.loads(get_holdfast().read(f"{SESSIONS}by-id/{item.session_id}/").body)["session"]
    except NotFoundError:  # the login has just ended
        return False
    if all(stored.get(field, "") == value for field, value in users.profile_of(data[SESSION_KEY]).items()):
        return False
    owner = str(data[SESSION_KEY])
    return bool(sessions.get_items().store(key, item.value, item.ttl, owner=owner, if_match=item.etag, login=login))
