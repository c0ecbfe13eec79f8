"""The backend of examples/next-django, with a login that needs no identity provider."""

import os
from uuid import UUID

from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.http import HttpRequest, HttpResponse
from django.urls import get_resolver, path

os.environ.update(dict.fromkeys(["LOGIN_ISSUER", "LOGIN_CLIENT_ID", "PAYMENT_KEY", "DJANGO_SECRET_KEY"], "unused"))
os.environ.update(DJANGO_SETTINGS_MODULE="accounts.settings", DJANGO_URL="http://" + os.environ["HOST"])
app = get_wsgi_application()
call_command("migrate", verbosity=0)


def login(request: HttpRequest) -> HttpResponse:
    from accounts.models import Tenant, User
    from accounts.sessions import SessionService, session_data

    name = request.GET["user"]
    tenant, _ = Tenant.objects.get_or_create(pk=UUID(int=int(name[len("user") :])), name=name)
    user, _ = User.objects.get_or_create(subject=name, tenant=tenant)
    SessionService.create_session(user, session_data(user), request=request, tenant_id=str(tenant.pk))
    return HttpResponse(name)


get_resolver().url_patterns.append(path("login", login))
