from rest_framework.permissions import BasePermission
from rest_framework.request import Request

from .models import Tenant


class IsOnboarded(BasePermission):
    """Requires a user whose team has a name. It asks the database, because the session's copy may be outdated."""

    message = "Name your team first."

    def has_permission(self, request: Request, view: object) -> bool:
        return request.user.is_authenticated and Tenant.objects.filter(members=request.user).exclude(name="").exists()
