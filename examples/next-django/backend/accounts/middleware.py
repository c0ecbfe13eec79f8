from collections.abc import Callable
from urllib.parse import urlsplit

from django.conf import settings
from django.http import HttpRequest, HttpResponse

View = Callable[[HttpRequest], HttpResponse]


def public_host(get_response: View) -> View:
    """Makes links, such as a list's next page, point to SHOP_URL if a request came through Next.js."""

    def middleware(request: HttpRequest) -> HttpResponse:
        # USE_X_FORWARDED_HOST would let visitors choose the port, and reject webhooks that use another domain.
        if "HTTP_X_FORWARDED_HOST" in request.META:
            request.META["HTTP_HOST"] = urlsplit(settings.SHOP_URL).netloc
        return get_response(request)

    return middleware
