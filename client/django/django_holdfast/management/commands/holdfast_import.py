import time
from argparse import ArgumentTypeError
from contextlib import nullcontext
from typing import List, Optional

from django.conf import settings
from django.core.management import BaseCommand, CommandError
from django.db import DatabaseError
from django.db.utils import ConnectionDoesNotExist
from django.utils.module_loading import import_string

from ..._migration.eager import EagerImport
from ..._migration.importing import SOURCES, Import, UserSessions
from ..._migration.lock import import_lock
from ..._migration.oldtable import OldTable
from ..._site.conf import get_holdfast, setting
from ..._token_sessions import imported
from ...client import HoldfastError

OLD_TABLE = "user_sessions"


def number(text):
    if not text.isdecimal() or int(text) == 0:
        raise ArgumentTypeError("must be a positive integer")
    return int(text)


def _is_interrupted(state: dict) -> bool:
    return imported.is_eager(state) and not state["done"]


def _check_new_run(again: bool) -> None:
    """Raises a CommandError if an eager import must not start over."""
    state = imported.state_of(OLD_TABLE)
    if imported.was_used(state):
        advice = "Users without a session have to log in again."
        if _is_interrupted(state):
            advice = "To finish the interrupted run, omit --again, and then repeat the old app's logouts since that run."
        raise CommandError(f"Your site has already used this table's tokens. Another import would undo logouts. {advice}")
    if state["done"] and not again:
        raise CommandError("This table is already imported. If the old app has run since then, add --again.")


def _is_forbidden(namespace: str) -> bool:
    try:
        get_holdfast().items(namespace).get("probe")
    except HoldfastError as error:
        if error.status == 403 and "--namespaces" in error.detail:
            return True
        raise
    return False


def _namespaces(source: str, eager: bool, again: bool) -> List[str]:
    """Returns the namespaces that an import reads or writes. If the key can't read the progress, assumes a first run."""
    base = setting("NAMESPACE")
    progress = f"{base}.import"
    if source != OLD_TABLE:
        return [progress, base]
    state = {"run": 0, "done": False} if _is_forbidden(progress) else imported.state_of(source)
    last, resumes = state["run"], _is_interrupted(state)
    if not eager or state["done"] and not again:
        return [progress, imported.namespace(last + 1 if again else last)]
    names = ["import", "auth", f"created-{last}"]
    if resumes and not state.get("reached"):  # it has yet to revoke the previous run's sessions
        names.append(f"created-{last - 1}")
    if resumes or not imported.is_eager(state):
        names.append(f"imported-{last}")
    if again or not resumes:
        names += [f"created-{last + 1}", f"imported-{last + 1}"]
    return [f"{base}.{name}" for name in names]


class Command(BaseCommand):
    help = """Imports the sessions of a table into Holdfast, so that users stay logged in. django_session can be in
    use, but stop session_manager before you import its table. After an interruption, the next run continues."""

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
            help=f"for a table that isn't session_manager's: a column's name, if it differs from {', '.join(UserSessions.columns)}",
        )
        parser.add_argument(
            "--data", metavar="FUNCTION", help="the dotted path of a function that returns more session data for a user"
        )
        parser.add_argument(
            "--connections", type=number, help="concurrent calls to the nodes; default: 4, or 64 for session_manager's table"
        )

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
        rows = self.rows(source, **options)
        missing = ",".join(filter(_is_forbidden, _namespaces(source, rows.model._meta.pk.name == "session_id", again)))
        if missing:
            raise CommandError(
                f"The key can't access {missing}, so nothing was changed. Create a key that also has these in "
                "--namespaces, and use it for both the import and your site."
            )
        with import_lock() if source == OLD_TABLE and not dry_run else nullcontext(lambda: None) as renew_lock:
            self._renew_lock = renew_lock
            self._import(source, rows, dry_run, again, connections, options)

    def _import(self, source: str, rows, dry_run: bool, again: bool, connections: Optional[int], options: dict) -> None:
        if rows.model._meta.pk.name == "session_id":
            return self._import_eagerly(rows, dry_run, again, connections or 64, options.get("data"))
        if options.get("data"):
            raise CommandError("--data needs session_manager's table, whose key is session_id, and no --column.")
        if source == OLD_TABLE and not dry_run and imported.is_eager(imported.state_of(source)):
            raise CommandError("The last import read session_manager's own table. Use that table, without --column.")
        work = Import(source, rows, again, options["database"])
        engines = settings.SESSION_ENGINE == "django_holdfast.shadow" and setting("SHADOW") or [settings.SESSION_ENGINE]
        switched = source == "django_session" and engines[0] == "django_holdfast.sessions"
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
        self._run(work, dry_run, connections or 4)

    def _import_eagerly(self, rows, dry_run: bool, again: bool, connections: int, data: Optional[str]) -> None:
        try:
            data_of = import_string(data) if data else None
        except ImportError as error:
            raise CommandError(f"--data must be the dotted path of a function: {error}") from error
        if not setting("IMPORTED_COOKIE"):
            self.stderr.write('Set HOLDFAST["IMPORTED_COOKIE"] before you deploy, or Django ignores the old tokens.')
        elif setting("IMPORTED_COOKIE") == settings.SESSION_COOKIE_NAME:
            raise CommandError("Django would overwrite the old cookie. Make SESSION_COOKIE_NAME differ from IMPORTED_COOKIE.")
        resumes = not dry_run and _is_interrupted(imported.state_of(OLD_TABLE))
        if resumes and again:
            # A new run revokes only what the previous one has recorded, so the previous one must be complete.
            _check_new_run(again)
            self.stdout.write("Step 1 of 2: finishing the interrupted run.")
            self._run(EagerImport(rows, False, data_of), dry_run, connections)
            self.stdout.write("Step 2 of 2: starting over.")
        elif resumes:
            self.stderr.write(
                "Resuming can undo logouts since the interruption, so repeat them afterward. "
                "If the old app has run since then, run this command with --again."
            )
        starts_over = not dry_run and (again or not resumes)
        if starts_over:
            _check_new_run(again)
        work = EagerImport(rows, starts_over, data_of)
        self._run(work, dry_run, connections)
        for reason, count in work.rejections.most_common(10):
            self.stderr.write(f"Rejected {count:,}: {reason}")
        if dry_run:
            self.stdout.write("The import will fire a session.created webhook for each session.")
            return
        evicted = work.count_evictions()
        if evicted:
            self.stderr.write(f"Evicted {evicted:,} during the import: their users exceeded --max-sessions-per-user.")
        self.stdout.write("Drop the old tables once you won't go back: their foreign keys block deleting users.")

    def _run(self, work: Import, dry_run: bool, connections: int) -> None:
        work._renew_lock = self._renew_lock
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
            from django.contrib.sessions.models import Session  # only this source needs that app

            return Session.objects.using(database)
        names = dict(pair.partition("=")[::2] for pair in column)
        if not set(names) <= set(UserSessions.columns):
            raise CommandError(f"--column: the possible names are {', '.join(UserSessions.columns)}")
        layout = OldTable if not names and OldTable.matches(database, table) else UserSessions
        return layout.model(table, names)._base_manager.using(database)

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
