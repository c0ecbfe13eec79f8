"""The API. Most views make one or two calls to SessionService."""

from django.conf import settings
from django.contrib.auth import authenticate
from django.contrib.auth.models import User
from django.shortcuts import get_object_or_404
from django.utils.crypto import constant_time_compare
from rest_framework.decorators import api_view
from rest_framework.exceptions import AuthenticationFailed, NotAuthenticated, NotFound, PermissionDenied
from rest_framework.permissions import AllowAny, IsAdminUser, IsAuthenticated
from rest_framework.request import Request
from rest_framework.response import Response
from rest_framework.serializers import ModelSerializer
from rest_framework.views import APIView

from django_holdfast.devices import list_devices, log_out_device
from django_holdfast.models import UserSession
from django_holdfast.permissions import RefuseImpersonation, require_fresh
from django_holdfast.services import SessionService
from django_holdfast.tokensource import TokenSource

orders = TokenSource("orders", lifetime="1m")


class SessionSerializer(ModelSerializer):
    class Meta:
        model = UserSession
        fields = "__all__"


def answer(session, status=200):
    """Returns a response with a session. If the session is None, it has ended during the request, and the status is
    401.
    """
    if session is None:
        raise NotAuthenticated
    return Response({"session": SessionSerializer(session).data}, status)


def token_for_apps(request: Request, session: UserSession) -> dict:
    """Returns the field ``token``, unless the old token came in the HttpOnly cookie: scripts can read the body."""
    is_from_header = request.headers.get("Authorization", "").lower().startswith("session ")
    return {"token": session.token} if is_from_header else {}


class Login(APIView):
    permission_classes = []

    def post(self, request):
        """Logs a user in. Browsers get a cookie. Other clients send the token: ``Authorization: Session hfs_…``."""
        user = authenticate(request, username=request.data.get("username"), password=request.data.get("password"))
        if user is None:
            raise AuthenticationFailed("Wrong name or password.")
        session = SessionService.create_session(user, {"needs_onboarding": not user.first_name}, request=request)
        return Response({"token": session.token, "session": SessionSerializer(session).data}, status=201)


class Current(APIView):
    def get(self, request):
        return answer(request.auth)

    def patch(self, request):
        """Changes the data of the session, for example ``{"needs_onboarding": false}``. Null removes a key."""
        return answer(SessionService.update_session_data(request.auth, request.data, from_browser=True))

    def delete(self, request):
        """Ends the session."""
        SessionService.invalidate_session(request.auth, request=request)
        return Response(status=204)


@api_view(["POST"])
def refresh(request):
    """Resets the idle timeout, and gives the session a new token."""
    session = SessionService.refresh_session(request.auth, rotate=True, request=request)
    response = answer(session)
    response.data.update(token_for_apps(request, session))
    return response


@api_view(["POST"])
def log_in_again(request: Request) -> Response:
    """Checks the password again. Afterwards the login is recent, and the session has a new token."""
    user = authenticate(request, username=request.user.get_username(), password=request.data.get("password"))
    if user != request.user:
        raise PermissionDenied("Wrong password.")
    session = SessionService.step_up(request.auth, request=request)
    response = answer(session)
    response.data.update(token_for_apps(request, session))
    return response


class Password(APIView):
    # After 15 minutes, the status is 403 with the code "step_up_required": the frontend then asks for the password.
    permission_classes = [IsAuthenticated, require_fresh("15m")]

    def post(self, request: Request) -> Response:
        """Changes the password. The user's other sessions end."""
        request.user.set_password(request.data["new_password"])
        SessionService.update_session_auth_hash(request.auth, request.user, request=request)  # before save()
        request.user.save()
        return Response(token_for_apps(request, request.auth))


class Impersonation(APIView):
    permission_classes = [IsAdminUser, RefuseImpersonation]

    def post(self, request: Request) -> Response:
        """Gives the staff a session as a customer, for example ``{"user_id": 7, "reason": "ticket 12"}``."""
        customer = get_object_or_404(User, pk=request.data["user_id"], is_staff=False)
        session = SessionService.impersonate(request.auth, customer, request.data["reason"])
        return Response({"token": session.token, "session": SessionSerializer(session).data}, status=201)


class EndImpersonation(APIView):
    permission_classes = [AllowAny]  # after the first click, the request may have no session

    def post(self, request: Request) -> Response:
        """Ends the staff's session as a customer. Unlike a logout, it never ends their own session."""
        SessionService.end_impersonation(request)
        return Response(status=204)


@api_view(["POST"])
def orders_token(request: Request) -> Response:
    """Returns a short token, with which the browser calls the service in orders.py."""
    return Response({"token": orders.token(request.auth)})


@api_view(["GET"])
def devices(request):
    return Response({"sessions": SessionSerializer(list_devices(request), many=True).data})


@api_view(["DELETE"])
def end_device(request, id):
    if not log_out_device(request, str(id)):
        raise NotFound
    return Response(status=204)


@api_view(["POST"])
def log_out_everywhere(request):
    """Ends all sessions of the user. With ``{"keep_current": true}``, the session of this request continues."""
    keep = request.auth if request.data.get("keep_current") else None
    return Response({"revoked": SessionService.invalidate_all_sessions(request.user, keep=keep, request=request)})


class Payment(APIView):
    permission_classes = []

    def post(self, request):
        """Handles the payment provider's webhook: stores the plan in all sessions of the user who has paid."""
        if not constant_time_compare(request.headers.get("Payment-Secret", ""), settings.PAYMENT_SECRET):
            raise PermissionDenied
        updated = SessionService.update_user_data(request.data["user_id"], {"subscription_plan": request.data["plan"]})
        return Response({"updated": updated})
