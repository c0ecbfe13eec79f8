import json

from django.conf import settings
from django.core.management import BaseCommand

from ... import shadow
from ...services import SessionService


class Command(BaseCommand):
    help = "Prints totals of the cluster."

    def add_arguments(self, parser):
        parser.add_argument("--json", action="store_true", help="print JSON")

    def handle(self, **options):
        counts = SessionService.get_statistics()
        if options["json"]:
            self.stdout.write(json.dumps(counts))
            return
        for name, text in LINES.items():
            self.stdout.write(f"{counts[name]:>15,}  {text}")
        if settings.SESSION_ENGINE == "django_holdfast.shadow":
            self.stdout.write("\nResults of the second session engine by day:")
            for day, outcomes in sorted(shadow.counts_by_day().items()):
                self.stdout.write(f"{day}  " + ", ".join(f"{count:,} {name}" for name, count in outcomes.items()))


LINES = {
    "sessions": "live sessions with a token",
    "items": "live items, including Django's own sessions",
    "users": "users with a session",
    "created": "sessions created since the cluster was created",
    "revoked": "… revoked",
    "expired": "… expired",
    "events": "stored events",
    "database_bytes": "bytes in the database of the node that responded",
}
