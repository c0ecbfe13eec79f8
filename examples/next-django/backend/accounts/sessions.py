"""What sessions know about a user. The database is the source of truth, and sessions carry a copy for the frontend."""

from __future__ import annotations

from uuid import UUID

from django.db import transaction
from django.db.models import QuerySet
from django_holdfast.models import UserSession
from django_holdfast.services import SessionService

from .models import User


def session_data(user: User) -> dict[str, object]:
    return {
        "email": user.email,
        "needs_onboarding": not user.tenant.name,
        "tenant_name": user.tenant.name,
        "subscription_plan": user.tenant.plan,
    }


def update_sessions(user: User) -> None:
    update_after_commit(User.objects.filter(pk=user.pk))


def update_team(tenant_id: UUID) -> None:
    update_after_commit(User.objects.filter(tenant=tenant_id))


def repair_sessions(user: User, session: UserSession | None) -> None:
    """Updates the user's sessions if this one's copy is outdated. Django logs a failure, and the request succeeds."""
    if not session:
        return
    has_left_team = session.tenant_id not in (None, str(user.tenant_id))
    if has_left_team or any(session.data.get(key) != value for key, value in session_data(user).items()):
        update_after_commit(User.objects.filter(pk=user.pk), robust=True)


def update_after_commit(users: QuerySet[User], robust: bool = False) -> None:
    """Waits for the current transaction, if there is one, because a rollback can't undo a write to a session."""

    def update() -> None:
        for pk in users.values_list("pk", flat=True):
            with transaction.atomic():  # the lock keeps an older copy from overwriting a newer one
                for user in users.select_for_update().filter(pk=pk):  # none if the user has just left
                    copy_to_sessions(user)

    transaction.on_commit(update, robust=robust)


def copy_to_sessions(user: User) -> None:
    SessionService.update_user_data(user, session_data(user))
    for session in SessionService.get_active_sessions(user):
        if session.tenant_id not in (None, str(user.tenant_id)):  # a session's tenant_id can't change
            SessionService.invalidate_session(session)
