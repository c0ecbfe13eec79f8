"""What sessions know about a user. The database is the source of truth, and sessions carry a copy for the frontend."""

from __future__ import annotations

from uuid import UUID

from django.db import transaction
from django_holdfast.services import SessionService

from .models import Tenant, User


def session_data(user: User) -> dict[str, object]:
    return {
        "email": user.email,
        "needs_onboarding": not user.tenant.name,
        "tenant_name": user.tenant.name,
        "subscription_plan": user.tenant.plan,
    }


@transaction.atomic
def update_sessions(user: User) -> None:
    """Copies the tenant's state to a user's sessions. The lock keeps an older copy from overwriting a newer one."""
    user.tenant = Tenant.objects.select_for_update().get(pk=user.tenant_id)
    SessionService.update_user_data(user, session_data(user))


def update_team(tenant_id: UUID) -> None:
    for user in User.objects.filter(tenant=tenant_id):
        update_sessions(user)
