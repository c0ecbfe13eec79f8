from uuid import UUID

from django.shortcuts import get_object_or_404
from rest_framework import serializers
from rest_framework.decorators import api_view, permission_classes
from rest_framework.permissions import IsAuthenticated
from rest_framework.request import Request
from rest_framework.response import Response

from .models import Tenant
from .payment import look_for_payment
from .sessions import repair_sessions, update_sessions, update_team

BAGS_PER_MONTH = {"free": 1, "professional": 10}


class Onboarding(serializers.Serializer):
    name = serializers.CharField(max_length=100)


@api_view(["GET"])
@permission_classes([IsAuthenticated])
def me(request: Request) -> Response:
    return Response({"email": request.user.email, "tenant_id": request.user.tenant_id})


@api_view(["POST"])
@permission_classes([IsAuthenticated])  # every login calls this, even the first
def sync(request: Request) -> Response:
    update_sessions(request.user)
    return Response({})


@api_view(["POST"])
@permission_classes([IsAuthenticated])
def onboarding(request: Request) -> Response:
    form = Onboarding(data=request.data)
    form.is_valid(raise_exception=True)
    name, team = form.validated_data["name"], Tenant.objects.filter(pk=request.user.tenant_id)
    is_saved = team.filter(name__in=["", name]).update(name=name)  # a retry succeeds, but a renaming doesn't
    update_team(request.user.tenant_id)  # in either case, because an earlier attempt may have failed here
    return Response({}) if is_saved else Response({"detail": "This team already has a name."}, status=409)


@api_view(["GET"])
def dashboard(request: Request, tenant_id: UUID) -> Response:
    tenant = get_object_or_404(Tenant, pk=tenant_id, members=request.user)  # anyone can put any ID in a URL
    look_for_payment(tenant)
    repair_sessions(request.user, request.auth)
    members = [member.email for member in tenant.members.all()]
    return Response({"name": tenant.name, "plan": tenant.plan, "bags": BAGS_PER_MONTH[tenant.plan], "members": members})
