"""Permissions for views of REST framework that need a recent login, a strong one, or the user in person::

    permission_classes = [IsAuthenticated, require_fresh("15m"), require_level("aal2")]

They need :class:`.authentication.SessionAuthentication`. The responses are those of ``decorators``.
"""

from typing import Any, Type

from rest_framework.exceptions import PermissionDenied
from rest_framework.permissions import BasePermission
from rest_framework.request import Request

from .client.browser.requirements import Duration, Refusal, Requirement, fresh, level
from .models import UserSession


class Refused(PermissionDenied):
    """The login of the session does not permit the request."""

    def __init__(self, refusal: Refusal) -> None:
        super().__init__(refusal.body["detail"], refusal.body["code"])
        self.detail = refusal.body  # REST framework would convert the numbers to texts
        if refusal.challenge:
            self.auth_header = refusal.challenge


class RefuseImpersonation(BasePermission):
    """Refuses staff who acts for the user."""

    requirement = Requirement()

    def has_permission(self, request: Request, view: Any) -> bool:
        if not isinstance(request.auth, UserSession):
            return False
        refusal = self.requirement.refusal(request.auth)
        if refusal is not None:
            raise Refused(refusal)
        return True


def require_fresh(max_age: Duration, *levels: str) -> Type[BasePermission]:
    """Returns a permission for users who have authenticated within ``max_age``, such as "15m". With levels, the login must also have
    one of them, and the response names both, so that one new login is enough.
    """
    return type("RequireFresh", (RefuseImpersonation,), {"requirement": fresh(max_age, *levels)})


def require_level(*levels: str) -> Type[BasePermission]:
    """Returns a permission for logins with one of these levels (``acr``), such as "aal2"."""
    return type("RequireLevel", (RefuseImpersonation,), {"requirement": level(*levels)})
