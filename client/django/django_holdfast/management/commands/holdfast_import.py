import time
from argparse import ArgumentTypeError

from django.conf import settings
from django.contrib.sessions.models import Session
from django.core.management import BaseCommand, CommandError
from django.db import DatabaseError
from django.db.utils import ConnectionDoesNotExist

from ...client import HoldfastError
from ...importing import SOURCES, Import, UserSessions


OLD_TABLE = "user_sessions"


def number(text):
    if not text.isdecimal() or int(text) == 0:
        raise ArgumentTypeError("must be a positive integer")
    return int(text)


class Command(BaseCommand):
    help = """Imports the sessions of a table into Holdfast, so that users stay logged in. It can run while the table is
    in use. After an interruption, the next run continues. Sessions that exist in Holdfast do not change."""

    def add_arguments(self, parser):
        parser.add_argument("source", choices=SOURCES, help="the table of Django, or of the old app")
        parser.add_argument("--dry-run", action="store_true", help="read all rows without writing")
        parser.add_argument(
            "--again", action="store_true", help="start from the beginning, even if an earlier run was complete"
        )
        parser.add_argument("--database", default="default", help="the database of the table: a name in DATABASES")
        parser.add_argument("--table", default=OLD_TABLE, help="the name of the table user_sessions, if it differs")
        parser.add_argument(
            "--column",
            action="append",
            default=[],
            metavar="NAME=COLUMN",
            help=f"the name of a column of user_sessions, if it differs from {', '.join(UserSessions.columns)}",
        )
        parser.add_argument("--connections", type=number, default=4, help="number of concurrent calls to the nodes")

    def handle(self, **options):
        try:
            self.bring(**options)
        except HoldfastError as error:
            raise CommandError(f"{str(error).rstrip('.')}. Run it again: it continues from there.") from error
        except KeyboardInterrupt as error:
            raise CommandError("Interrupted. Run it again: it continues from there.") from error
        except (DatabaseError, ConnectionDoesNotExist) as error:
            raise CommandError(f"The table cannot be read: {error}") from error

    def bring(self, source, dry_run, again, connections, **options):
        work = Import(source, self.rows(source, **options), again, options["database"])
        switched = source == "django_session" and settings.SESSION_ENGINE == "django_holdfast.sessions"
        if again and switched and not dry_run:
            raise CommandError(
                "Your site now stores its sessions in Holdfast. Another import would restore sessions that have ended "
                "since."
            )
        if work.state["done"] and not dry_run:
            raise CommandError(
                "This table is already imported. If your site still writes to it, import it with --again. Otherwise do "
                "not: that would restore sessions that have ended since."
            )
        if switched:
            self.stderr.write(
                "Your site already uses Holdfast: users who have logged out since the switch are logged in again."
            )
        elif source == "django_session" and settings.SESSION_ENGINE != "django_holdfast.shadow":
            self.stderr.write(
                "Your site is not in shadow mode: users who log out before the switch are logged in again after it."
            )
        after = "" if dry_run else work.state["after"]
        if after:
            self.stdout.write("Continuing after the last run.")
        self.show(work, after, work.try_out() if dry_run else work.run(connections))
        if dry_run:
            self.stdout.write("Nothing was written.")

    def rows(self, source, database, table, column, **_):
        if source == "django_session":
            if column or table != OLD_TABLE:
                raise CommandError("--table and --column can only be used with user_sessions")
            return Session.objects.using(database)
        names = dict(pair.partition("=")[::2] for pair in column)
        if not set(names) <= set(UserSessions.columns):
            raise CommandError(f"--column: the possible names are {', '.join(UserSessions.columns)}")
        return UserSessions.model(table, names)._base_manager.using(database)

    def show(self, work, after, batches):
        """Prints the progress about once a second, and at the end."""
        total, began, shown = work.behind(after).count(), time.monotonic(), 0
        for _ in batches:
            if time.monotonic() - shown >= 1:
                shown = time.monotonic()
                self.stdout.write(self.line(work, total, began))
        self.stdout.write(self.style.SUCCESS("Done. " + self.line(work, total, began)))
        if work.unwrapped:
            self.stdout.write(
                f"The data of {work.unwrapped:,} sessions was encoded as JSON twice. It was decoded twice, so that "
                "their users stay logged in."
            )
        if work.refusal:
            self.stderr.write(f"The last rejected row: {work.refusal}")

    def line(self, work, total, began):
        counts, seconds = work.counts, max(time.monotonic() - began, 0.001)
        done = sum(counts.values())
        return (
            f"{done:,} of {total:,}: {counts['new']:,} new, {counts['there']:,} were there, {counts['ended']:,} ended "
            f"meanwhile, {counts['refused']:,} refused; {done / seconds:,.0f} a second"
        )
