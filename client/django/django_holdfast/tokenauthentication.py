"""Authentication for REST framework by a short token."""

import logging
from typing import Any, Optional, Tuple

from django.contrib.auth.models import AnonymousUser
from rest_framework.authentication import BaseAuthentication
from rest_framework.exceptions import AuthenticationFailed
from rest_framework.request import Request

from .authentication import Unavailable
from .client import HoldfastError
from .tokens import InvalidToken, ShortToken, bearer, get_verifier

logger = logging.getLogger("django_holdfast")


class TokenUser:
    """The user of a short token. It has no row in the database of this service."""

    is_active = is_authenticated = True
    is_anonymous = is_staff = is_superuser = False

    def __init__(self, user_id: str) -> None:
        self.id = self.pk = user_id

    def __str__(self) -> str:
        return self.id

    def __repr__(self) -> str:
        return f"<TokenUser: {self.id}>"  # the default contains an address, which the next request's user may get too

    def __eq__(self, other: object) -> bool:
        return isinstance(other, TokenUser) and self.id == other.id

    def __hash__(self) -> int:
        return hash(self.id)


class TokenAuthentication(BaseAuthentication):
    """Sets ``request.user`` to the user of the token, and ``request.auth`` to the :class:`.tokens.ShortToken`.

    The token is in the header ``Authorization: Bearer …``.
    """

    def authenticate(self, request: Request) -> Optional[Tuple[Any, ShortToken]]:
        text = bearer(request)
        if not text:
            return None
        try:
            token = get_verifier().verify(text)
        except InvalidToken as error:
            raise AuthenticationFailed("The token is not valid for this service.", code="invalid_token") from error
        except HoldfastError as error:
            logger.error("a short token cannot be verified: %s", error)
            raise Unavailable from error
        return self.get_user(token), token

    def get_user(self, token: ShortToken) -> Any:
        """Returns the user of a token. A service with a table of users can override it."""
        return AnonymousUser() if token.user_id is None else TokenUser(token.user_id)

    def authenticate_header(self, request: Request) -> str:
        return 'Bearer error="invalid_token"'
