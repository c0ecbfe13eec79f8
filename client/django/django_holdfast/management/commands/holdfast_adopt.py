"""Links the logins from before ``LINK_SESSIONS`` was set."""

from typing import Any

from django.core.management.base import BaseCommand, CommandError

from ... import sessions
from ...client import HoldfastError, NotFoundError


class Command(BaseCommand):
    help = "Links each existing login to a Holdfast session. Nobody is logged out, and you can run it again."

    def handle(self, *args: Any, **options: Any) -> None:
        if not sessions.links_sessions():
            raise CommandError('set "LINK_SESSIONS": True in HOLDFAST and deploy that first, without the shadow engine')
        try:
            adopted = sum(map(adopt, sessions.get_items().keys()))
        except NotFoundError as error:
            raise CommandError("the node can't link sessions: upgrade all nodes first") from error
        except HoldfastError as error:
            raise CommandError(str(error)) from error
        self.stdout.write(f"adopted {adopted} login(s)")


def adopt(key: str) -> bool:
    """Links one item if it contains a login. A request that saves the item at the same time links it itself."""
    item = sessions.find(key)
    login = item and sessions.login_headers(sessions.SessionStore().decode(item.value.decode(errors="replace")))
    return bool(item and login and sessions.get_items().link(key, login, if_match=item.etag))
