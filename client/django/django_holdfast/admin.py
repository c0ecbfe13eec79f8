"""An admin page that lists the sessions of a user and can end them."""

from django.contrib import admin, messages
from django.contrib.auth import get_user_model
from django.core.exceptions import PermissionDenied
from django.http import HttpResponseRedirect
from django.template.response import TemplateResponse

from . import users
from .models import UserSession
from .services import SessionService


@admin.register(UserSession)
class UserSessionAdmin(admin.ModelAdmin):
    """Lists the sessions of the user whose name or id is in the parameter ``?user=``. The list includes the sessions of
    ``SESSION_ENGINE``.

    The page needs the permission to view sessions. Ending sessions needs the permission to delete them.
    """

    def has_add_permission(self, request):
        return False

    def has_change_permission(self, request, obj=None):
        return False

    def changelist_view(self, request, extra_context=None):
        if not self.has_view_permission(request):
            raise PermissionDenied
        name = request.GET.get("user", "").strip()
        user = find(name) if name else None
        if request.method == "POST" and user:
            if not self.has_delete_permission(request):
                raise PermissionDenied
            self.end(request, user)
            return HttpResponseRedirect(request.get_full_path())
        context = {
            **self.admin_site.each_context(request),
            "title": "Sessions",
            "opts": self.model._meta,
            "name": name,
            "found": user,
            "sessions": SessionService.get_active_sessions(user) if user else [],
            "may_end": self.has_delete_permission(request),
            **(extra_context or {}),
        }
        return TemplateResponse(request, "admin/django_holdfast/usersession/change_list.html", context)

    def end(self, request, user):
        """Ends the sessions that are selected in the form, or all sessions of the user."""
        if "everywhere" in request.POST:
            ended = SessionService.invalidate_all_sessions(user)
        else:
            own = {session.id for session in SessionService.get_active_sessions(user)}
            ended = sum(map(SessionService.invalidate_session, own.intersection(request.POST.getlist("session"))))
        messages.success(request, f"Ended {ended} session{'' if ended == 1 else 's'} of {user}.")


def find(name):
    """Returns the user with this name or id, or None. An id that several users have is returned as it is."""
    User = get_user_model()
    user = User._default_manager.filter(**{User.USERNAME_FIELD: name}).first() or users.find(name)
    return user or (name if users._matching(name) else None)
