"""With ``SHARED_SESSIONS``, ends token sessions if their user gets a new password or ID, is deactivated, or is deleted.

Django checks the user at each request, but a frontend that shares the sessions can't. Logins of ``SESSION_ENGINE`` are
left to Django, so that its own ``update_session_auth_hash`` keeps working. After a change of the ID, linked logins end
too, because no logout by the new ID would reach them.

With ``LINK_SESSIONS``, a deleted user's logins end. Django would reject them, but they would stay listed.
"""

from __future__ import annotations

import json
import logging
import shlex
from contextlib import suppress
from functools import partial
from importlib import import_module
from typing import Any, Callable, Collection

from django.apps import apps
from django.conf import settings
from django.contrib.auth import get_user_model
from django.contrib.auth.hashers import is_password_usable
from django.core.exceptions import ImproperlyConfigured
from django.db import transaction
from django.db.models import signals

from .._site import users
from .._site.conf import get_holdfast, setting
from ..client import HoldfastError, NotFoundError
from ..client.errors import is_outage
from ..client.outage import keep_waiting
from ..client.sessions import SESSIONS
from ..sessions import SessionStore, ending, get_items, links_sessions
from . import operations, passwords

logger = logging.getLogger("django_holdfast")


def watch_users() -> None:
    """Connects the receivers to the user model and its subclasses. A receiver for all models would make Django load
    every row before deleting it.
    """
    try:
        user_model = get_user_model()
    except ImproperlyConfigured:  # a site without users
        return

    def watch(sender: Any, **_: Any) -> None:
        if issubclass(sender, user_model):
            signals.pre_save.connect(_before_save, sender)
            signals.post_save.connect(_after_save, sender)
        if sender._meta.concrete_model is user_model._meta.concrete_model:  # a child's row can go without its user
            signals.pre_delete.connect(_before_delete, sender)

    for model in apps.get_models():
        watch(model)
    signals.class_prepared.connect(watch, weak=False)  # admin.py may define a proxy later


def _before_save(instance: Any, raw: bool, using: str, update_fields: Collection[str] | None, **_: Any) -> None:
    if raw or not setting("SHARED_SESSIONS"):
        return
    state = vars(instance)
    unsaved = set() if update_fields is None else {field.name for field in instance._meta.fields} - set(update_fields)
    # set_password() sets _password, except for a hash upgrade. Every save clears it, even one that omits the password.
    if state.get("_password") is not None:
        state["_holdfast_new_password"] = True
    has_new_password = "password" not in unsaved and state.get("_holdfast_new_password", False)
    is_inactive = "is_active" not in unsaved and not getattr(instance, "is_active", True)
    saves_id = _may_change_id(instance, update_fields)
    is_unusable = "password" not in unsaved and not is_password_usable(state.get("password") or "")
    stored = _stored(instance, using) if has_new_password or is_inactive or saves_id or is_unusable else None
    # Only the loss of a real password counts, because some sites call set_unusable_password() at each login.
    if is_unusable and stored and stored.password and is_password_usable(stored.password):
        has_new_password = True
    if has_new_password and not is_inactive:
        _require_cluster(stored)
    if has_new_password:
        state.pop("_holdfast_new_password", None)  # only now, so that a second save after an outage still locks out
    if has_new_password or is_inactive:
        state["_holdfast_lockout"] = stored, is_inactive
    if saves_id:
        state.setdefault("_holdfast_before", stored)  # another receiver may save again before _after_save runs


def _require_cluster(user: Any) -> None:
    """Raises in an outage. If a new password were saved then, nothing would ever end the frontend's sessions."""
    if not users.has_id(user):
        return
    query = {"user_id": users.id_of(user), "limit": 1}
    try:
        get_holdfast().read(SESSIONS, {"Holdfast-Consistency": "strong"}, query=query)
    except (HoldfastError, ImproperlyConfigured) as error:
        if is_outage(error):  # the commit logs any other error
            raise


def _may_change_id(instance: Any, update_fields: Collection[str] | None) -> bool:
    field = users._id_field()
    if field is None:
        return False
    if update_fields is None:
        return not instance._state.adding
    return field.name in update_fields or field.attname in update_fields


def _stored(instance: Any, using: str) -> Any:
    """Returns the user as the database has it. The sessions have that user's ID, whatever the instance says."""
    return get_user_model()._base_manager.using(using).filter(pk=instance.pk).first()


def _after_save(instance: Any, using: str, update_fields: Collection[str] | None, **_: Any) -> None:
    stored, is_inactive = vars(instance).pop("_holdfast_lockout", (None, False))
    before = vars(instance).pop("_holdfast_before", None) if _may_change_id(instance, update_fields) else None
    if users.has_id(before) and not (users.has_id(instance) and users.id_of(instance) == users.id_of(before)):
        _end_at_commit(before, using, partial(_end_old_id, primary_key=users.primary_key_of(before)))
    else:
        _end_at_commit(stored, using, partial(_end_sessions, with_new_password=None if is_inactive else instance))


def _before_delete(instance: Any, using: str, **_: Any) -> None:
    """Django sends this signal inside the deletion's transaction."""
    if setting("SHARED_SESSIONS"):
        stored = _stored(instance, using) if users._id_field() else None
        _end_at_commit(stored or instance, using, _end_sessions, _deletions(using))
    # A site's tests may replace only the engine, and then have no cluster.
    if links_sessions() and issubclass(import_module(settings.SESSION_ENGINE).SessionStore, SessionStore):
        primary_key = users.primary_key_of(instance)
        end, command = partial(_end_logins, primary_key), _end_logins_command(primary_key)
        _at_commit(_Lockout(end, command, _deletions(using)), using)


def _end_logins(primary_key: str) -> None:
    """Ends only this site's logins. "Log out everywhere" would also reach another site's user with the same ID."""
    ending.note(ending.DELETED + primary_key)  # keeps this request's own save from causing a 400
    get_items().delete_owned(primary_key)


def _end_logins_command(primary_key: str) -> str:
    code = (
        "from django.contrib.auth import get_user_model; from django_holdfast.sessions import end_sessions; "
        f"end_sessions(get_user_model()(pk={json.dumps(primary_key)}))"
    )
    return f"python manage.py shell -c {shlex.quote(code)}"


def _end_at_commit(user: Any, using: str, end_sessions: Callable[[str], None], batch: _Batch | None = None) -> None:
    if not users.has_id(user):
        return
    user_id = users.id_of(user)

    def end() -> None:
        operations.forget_imported(user_id)
        end_sessions(user_id)

    _at_commit(_Lockout(end, f"holdfast sessions revoke-user {shlex.quote(user_id)}", batch or _Batch()), using)


def _at_commit(lockout: _Lockout, using: str) -> None:
    connection = transaction.get_connection(using)
    connection.run_and_clear_commit_hooks = partial(_run_commit_hooks, connection)
    transaction.on_commit(lockout, using)


class _Batch:
    """Lockouts that wait for an outage only once."""

    has_begun = False
    outage: Exception | None = None

    def run(self, end: Callable[[], None]) -> Exception | None:
        """Calls ``end`` unless an earlier call has met an outage. Returns the error, if there is one."""
        self.has_begun = True
        if self.outage:
            return self.outage
        try:
            end()
        except (HoldfastError, ImproperlyConfigured) as error:
            self.outage = error if is_outage(error) else None
            return error
        return None


def _deletions(using: str) -> _Batch:
    """Returns the batch for the deletions of the current transaction."""
    connection = transaction.get_connection(using)
    batch: _Batch | None = getattr(connection, "_holdfast_deletions", None)
    if batch is None or batch.has_begun:
        batch = connection._holdfast_deletions = _Batch()
    return batch


class _Lockout:
    """Ends a user's sessions the first time that it's called. If that fails, it logs the command to run."""

    def __init__(self, end: Callable[[], None], command: str, batch: _Batch) -> None:
        self._end, self._command, self._batch, self._has_run = end, command, batch, False

    @keep_waiting()
    def __call__(self) -> None:
        if self._has_run:
            return
        self._has_run = True
        error = self._batch.run(self._end)
        if error:  # raising wouldn't undo the commit
            logger.error(
                "a user was changed or deleted, but their sessions could not be ended (%s). To end them, run: %s",
                error,
                self._command,
            )


def _run_commit_hooks(connection: Any) -> None:
    """Runs a commit's callbacks. If one raises, Django skips the later ones, so this runs the remaining lockouts."""
    lockouts = []
    with suppress(AttributeError, LookupError, TypeError):  # Django doesn't document this list
        lockouts = [hook[1] for hook in connection.run_on_commit if isinstance(hook[1], _Lockout)]
    try:
        type(connection).run_and_clear_commit_hooks(connection)
    finally:
        for lockout in lockouts:
            lockout()


def _end_old_id(user_id: str, primary_key: str) -> None:
    ending.note(primary_key)  # lets this request log the user in again
    live = []
    with suppress(HoldfastError):  # the list only keeps this request's own save from causing a 400
        live = operations.cluster().list(user_id, headers={"Holdfast-Consistency": "strong"})
    operations.revoke_user({"user_id": user_id}, {}, None)
    for session in live:
        if session.store:
            ending.note(ending.OLD_ID + session.id)


def _end_sessions(user_id: str, with_new_password: Any = None) -> None:
    """Ends a user's token sessions. If ``with_new_password`` is the user, spares the sessions that have that password:
    from ``update_session_auth_hash``, or from a login before the commit.
    """
    live = operations.cluster().list(user_id, headers={"Holdfast-Consistency": "strong"})
    spared = [each.id for each in live if each.store or passwords.is_remembered(each, with_new_password)]
    # "Log out everywhere" is atomic and waits for every node, but it can keep only one session.
    if len(spared) <= 1:
        with suppress(NotFoundError):  # the spared session has just ended
            operations.revoke_user({"user_id": user_id, **({"keep_id": spared[0]} if spared else {})}, {}, None)
            return
    for session in live:
        if session.id not in spared:
            operations.end(session)
