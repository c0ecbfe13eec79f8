import signal
import sys
import time

from django.core.management import BaseCommand
from django.db import close_old_connections

from ..._site.conf import get_holdfast, setting
from ...models import SessionEvent
from ...signals import send

REMEMBERED = 30 * 86400  # seconds for which the position in the event stream is stored; nodes store events for 30 days


def is_ahead(place: str) -> bool:
    """Reports whether a position is beyond the end of the log. The read is strong, because a follower may be behind."""
    query = {"after": place, "limit": 1}
    response = get_holdfast().read("/api/events/", {"Holdfast-Consistency": "strong"}, query=query)
    return int(place.partition("-")[0]) > int(response.headers["Holdfast-Index"].partition(".")[2])


class Command(BaseCommand):
    help = """Sends the events of sessions as Django signals: see django_holdfast.signals. Run one process beside your
    workers, and restart it when it ends: it continues after the last event."""

    def add_arguments(self, parser):
        parser.add_argument("--name", default="default", help="name under which the cluster stores the position")

    def handle(self, name, **_):
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
        places = get_holdfast().items(setting("NAMESPACE") + ".events")
        kept = places.get(name)
        place = saved = kept.value.decode() if kept else None
        if place and is_ahead(place):
            self.stderr.write(f"The position {place} is from another cluster's backup. Starting with the oldest event.")
            place = "0-0"  # a restore adds no events, so none is sent twice
        saved_at = 0
        try:
            for reached, event in get_holdfast().events(after=place):
                if event:
                    close_old_connections()  # as before a request
                    send(SessionEvent.from_json(event))
                place = reached  # only now, because SIGTERM may interrupt a receiver
                if place != saved and time.monotonic() - saved_at > 1:
                    places.put(name, place.encode(), REMEMBERED)
                    saved, saved_at = place, time.monotonic()
        finally:
            if place != saved:
                places.put(name, place.encode(), REMEMBERED)
