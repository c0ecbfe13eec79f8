"""An admin page that lists the sessions of a user and can end them."""

from contextlib import suppress
from typing import Any, Dict, List

from django.contrib import admin, messages
from django.contrib.auth import get_user_model
from django.core.exceptions import FieldError, PermissionDenied, ValidationError
from django.db.models import EmailField
from django.http import HttpRequest, HttpResponseRedirect
from django.template.response import TemplateResponse

from ._site import users
from .client import HoldfastError
from .models import UserSession
from .services import SessionService


@admin.register(UserSession)
class UserSessionAdmin(admin.ModelAdmin):
    """Lists the sessions of the user whose username, email address, or ID is in the parameter ``?user=``. If several
    users match, ``&pk=`` picks one. The list includes the sessions of ``SESSION_ENGINE``.

    The page needs the permission to view sessions. Ending sessions needs the permission to delete them, and is recorded
    in the admin's log.
    """

    def has_add_permission(self, request):
        return False

    def has_change_permission(self, request, obj=None):
        return False

    def changelist_view(self, request, extra_context=None):
        if not self.has_view_permission(request):
            raise PermissionDenied
        name, chosen = request.GET.get("user", "").strip(), request.GET.get("pk")
        matches = {each: field for each, field in _search(name).items() if chosen in (None, str(each.pk))}
        user = _single(list(matches), name)
        if request.method == "POST":
            if not self.has_delete_permission(request):
                raise PermissionDenied
            if user:
                self.end(request, user)
                return HttpResponseRedirect(request.get_full_path())
            messages.error(request, "Nobody was logged out, because the search doesn't identify one user.")
        context = {
            **self.admin_site.each_context(request),
            "title": "Sessions",
            "opts": self.model._meta,
            "name": name,
            "found": user,
            "matches": list(matches.items()),
            "sessions": SessionService.get_active_sessions(user) if user else [],
            "may_end": self.has_delete_permission(request),
            **(extra_context or {}),
        }
        return TemplateResponse(request, "admin/django_holdfast/usersession/change_list.html", context)

    def end(self, request, user):
        """Ends the sessions that are selected in the form, or all sessions of the user."""
        is_everywhere = "everywhere" in request.POST
        try:
            if is_everywhere:
                ended = SessionService.invalidate_all_sessions(user)
            else:
                own = {session.id for session in SessionService.get_active_sessions(user)}
                ended = sum(map(SessionService.invalidate_session, own.intersection(request.POST.getlist("session"))))
        except HoldfastError as error:
            self._log(request, user, "A logout failed, but may have ended some sessions.")
            messages.error(request, f"The logout failed, so {user} may still be logged in. Try again. ({error})")
            return
        result = f"Ended {ended} session{'' if ended == 1 else 's'}"
        if is_everywhere or ended:
            self._log(request, user, f"Logged out everywhere. {result}." if is_everywhere else f"{result}.")
        messages.success(request, f"{result} of {user}.")

    def _log(self, request: HttpRequest, user: Any, message: str) -> None:
        """Adds an entry to the history of a user, or of all users with an ID."""
        for each in users._matching(user) if isinstance(user, str) else [user]:
            self.log_change(request, each, message)


def _search(text: str) -> Dict[Any, str]:
    """Returns the users who match a text, each with what has matched. One user's name may be another's address or ID."""
    if not text:
        return {}
    User = get_user_model()
    lookups = {User.USERNAME_FIELD: "username"}
    for field in User._meta.concrete_fields if "@" in text else ():
        is_login_address = field.name == User.USERNAME_FIELD and isinstance(field, EmailField)
        if is_login_address or field.name == getattr(User, "EMAIL_FIELD", "email"):
            lookups[f"{field.name}__iexact"] = "email address"
    matches = dict.fromkeys(users._matching(text), "ID")
    for lookup, label in lookups.items():
        with suppress(ValueError, OverflowError, ValidationError, FieldError):  # the field is numeric or encrypted
            matches.update(dict.fromkeys(User._default_manager.filter(**{lookup: text}).order_by("pk"), label))
    return matches


def _single(matches: List[Any], text: str) -> Any:
    """Returns the only match, or None. If all matches have the ID ``text``, returns it, because they share sessions."""
    if len(matches) == 1:
        return matches[0]
    return text if matches and all(users.has_id(each) and users.id_of(each) == text for each in matches) else None
