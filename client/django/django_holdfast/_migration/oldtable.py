"""Reads ``user_sessions`` as the app ``session_manager`` creates it: the primary key is the token."""

from __future__ import annotations

import json
import re
from typing import Any, Callable, NamedTuple
from uuid import UUID

from django.contrib.auth import get_user_model
from django.core.management import CommandError
from django.core.serializers.json import DjangoJSONEncoder
from django.db import connections, models

from .._site import users
from .importing import UserSessions

MAX_DATA_BYTES = 64 * 1024  # the nodes' limit

DATA_COLUMNS = {
    "needs_onboarding": models.BooleanField(),
    "onboarding_completed": models.BooleanField(),
    "onboarding_step": models.TextField(),
    "subscription_plan": models.TextField(),
    "subscription_status": models.TextField(),
    "session_type": models.TextField(),
    "session_data": models.JSONField(),  # stays nested, or users could have chosen their own plan and tenant
}
_OPTIONAL_COLUMNS = {"ip_address": models.TextField(), "user_agent": models.TextField()}


def _columns_of(database: str, table: str) -> set[str]:
    connection = connections[database]
    with connection.cursor() as cursor:
        cursor.execute(f"SELECT * FROM {connection.ops.quote_name(table)} WHERE 1 = 0")
        return {column[0] for column in cursor.description}


class OldSession(NamedTuple):
    row: Any
    user: Any
    tenant_id: str | None
    data: dict[str, Any]


class OldTable(UserSessions):
    columns = {  # noqa: RUF012
        "session_id": models.UUIDField(primary_key=True),
        **{name: UserSessions.columns[name] for name in ("user_id", "tenant_id", "expires_at", "is_active")},
        **DATA_COLUMNS,
        **_OPTIONAL_COLUMNS,
    }

    def __init__(self, rows: Any, run: int) -> None:
        missing = _OPTIONAL_COLUMNS.keys() - _columns_of(rows.db, rows.model._meta.db_table)
        self.columns = {name: field for name, field in self.columns.items() if name not in missing}
        super().__init__(rows, run)

    @staticmethod
    def matches(database: str, table: str) -> bool:
        """Reports whether a table or view has this layout."""
        names = _columns_of(database, table)
        return "session_id" in names and "session_token" not in names

    def bookmark(self, row: Any) -> str:
        """Returns a position at or before the row that doesn't reveal its token."""
        return row.pk.hex[:4].ljust(32, "0")

    def read(self, rows: list[Any], data_of: Callable[[Any], Any] | None) -> list[OldSession | str]:
        """Returns each row's session, or the reason why it can't be imported."""
        model = get_user_model()
        keys = [model._meta.pk.to_python(row.user_id) for row in rows]
        related = [field.name for field in model._meta.fields if field.is_relation and data_of]
        found = model._default_manager.prefetch_related(*related).in_bulk(keys)
        return [self._session(row, found.get(key), data_of) for row, key in zip(rows, keys)]

    def _session(self, row: Any, user: Any, data_of: Callable[[Any], Any] | None) -> OldSession | str:
        if user is None or not user.is_active:
            return "the user is inactive or deleted"
        if not users.has_id(user):
            return "the user's USER_ID_FIELD is empty"
        data = {name: getattr(row, name) for name in DATA_COLUMNS}
        if data_of:
            try:
                data.update(json.loads(json.dumps({**data_of(user)}, cls=DjangoJSONEncoder, allow_nan=False)))
            except Exception as error:
                raise CommandError(
                    f"--data failed for user {user.pk}: {error!r}. Make it return a dict, and run the command again."
                ) from error
        if len(json.dumps(data, ensure_ascii=False, separators=(",", ":")).encode(errors="replace")) > MAX_DATA_BYTES:
            return "the data is larger than 64 KiB"
        return OldSession(row, user, self._tenant_id(row.tenant_id), data)

    def _tenant_id(self, value: Any) -> str | None:
        """Returns a foreign key as ``str(tenant.pk)`` spells it. SQLite and MySQL store a UUID without its dashes."""
        if value is None:
            return None
        is_hex = re.fullmatch("[0-9a-f]{32}", str(value))
        return str(UUID(value) if is_hex and not connections[self.rows.db].features.has_native_uuid_field else value)
