"""Errors that are also those of REST framework.

A site's own exception handler for REST framework may turn all other errors into status 500, before the middleware sees
them. On other sites, errors stay as they are.
"""

from typing import Any

from django.conf import settings

from ..client import Holdfast, HoldfastError, SessionInvalidError
from ..client.errors import also, is_outage, is_rejection
from ..client.node import Answer


def api_error(error: HoldfastError) -> Exception:
    """Returns the error with the status that a browser should get. It keeps its class and its ``code``."""
    if "EXCEPTION_HANDLER" not in getattr(settings, "REST_FRAMEWORK", {}):
        return error
    from rest_framework.exceptions import APIException, ErrorDetail  # REST framework is optional

    if is_outage(error):
        detail = ErrorDetail("The session store is unavailable. Try again.", error.code)
        return also(error, APIException, status_code=503, detail=detail, wait=error.retry_after or 1)
    detail = ErrorDetail(error.detail, error.code)
    if isinstance(error, SessionInvalidError):
        return also(error, APIException, status_code=401, detail=detail, auth_header="Session")
    return also(error, APIException, status_code=error.status, detail=detail) if is_rejection(error) else error


class SiteHoldfast(Holdfast):
    """A client that raises the results of :func:`api_error`."""

    def _call(self, *args: Any, **kwargs: Any) -> Answer:
        try:
            return super()._call(*args, **kwargs)
        except HoldfastError as error:
            raise api_error(error) from error.__cause__
