import json

from django.conf import settings
from django.core.management import BaseCommand, CommandError

from ... import shadow
from ..._site.conf import setting
from ...client import HoldfastError
from ...services import SessionService


class Command(BaseCommand):
    help = "Prints totals of the cluster."

    def add_arguments(self, parser):
        parser.add_argument("--json", action="store_true", help="print JSON")

    def handle(self, **options):
        compares = settings.SESSION_ENGINE == "django_holdfast.shadow" and not options["json"]
        try:
            self._print_totals(options["json"])
        except HoldfastError as error:
            if error.code != "forbidden":
                raise
            notice = "The cluster's totals need a key that isn't limited to a tenant."
            if not compares:
                raise CommandError(notice) from error
            self.stderr.write(notice)
        if compares:
            self._print_comparison()

    def _print_totals(self, as_json: bool) -> None:
        counts = SessionService.get_statistics()
        if as_json:
            self.stdout.write(json.dumps(counts))
            return
        for name, text in LINES.items():
            self.stdout.write(f"{counts[name]:>15,}  {text}")

    def _print_comparison(self) -> None:
        try:
            days = shadow.counts_by_day()
        except HoldfastError as error:
            if error.code != "forbidden":
                raise
            raise CommandError(f"Give your site a key whose --namespaces include {setting('NAMESPACE')}.shadow.") from error
        self.stdout.write("\nResults of the second session engine by day:")
        for day, outcomes in sorted(days.items()):
            self.stdout.write(f"{day}  " + ", ".join(f"{count:,} {name}" for name, count in outcomes.items()))


LINES = {
    "sessions": "live sessions, including linked logins",
    "items": "live items, including Django's own sessions",
    "users": "users with a session",
    "created": "sessions created since the cluster was created",
    "revoked": "… revoked",
    "expired": "… expired",
    "events": "stored events",
    "database_bytes": "bytes in the database of the node that responded",
}
