"""Receives the webhooks of the cluster::

    @webhook_view
    def session_ended(webhook):
        if webhook.type == "session.revoked":
            forget(webhook.data["session_id"])

    urlpatterns = [path("webhooks/holdfast/", session_ended)]

The setting ``WEBHOOK_SECRET`` is the secret ``whsec_…`` that ``holdfast webhooks create`` has printed. The signatures are
those of Standard Webhooks. The cluster delivers each webhook at least once, and the webhooks of a user in order.
"""

import base64
import hmac
import json
import os
import time
from datetime import datetime
from functools import wraps
from inspect import iscoroutinefunction
from typing import Any, Callable, Dict, NamedTuple

from asgiref.sync import async_to_sync
from django.core.exceptions import ImproperlyConfigured
from django.http import HttpRequest, HttpResponse
from django.utils.dateparse import parse_datetime
from django.views.decorators.csrf import csrf_exempt
from django.views.decorators.http import require_POST

from ._site.conf import setting

TOLERANCE = 300  # maximum age of a signature in seconds


class InvalidWebhook(Exception):
    """The request is not a webhook of the cluster: its signature is wrong, or older than five minutes."""


class Webhook(NamedTuple):
    """A webhook. ``data`` has ``session_id``, and if there is a value ``user_id``, ``tenant_id``, ``reason``, ``act`` and ``device``.

    Types: ``session.created``, ``session.revoked``, ``session.expired``, ``session.suspicious`` and ``webhook.test``. The
    type ``events.missed`` means that events between the ids ``from`` and ``to`` were not delivered. Later releases may
    add types.
    """

    id: str  # the same in each attempt to deliver the webhook
    type: str
    time: datetime
    data: Dict[str, Any]


def read_webhook(request: HttpRequest) -> Webhook:
    """Checks the signature of a request, and returns the webhook. Raises InvalidWebhook if the signature is wrong."""
    webhook_id, sent_at = request.headers.get("webhook-id", ""), request.headers.get("webhook-timestamp", "")
    signed = f"{webhook_id}.{sent_at}.".encode() + request.body
    mac = hmac.new(_key(), signed, "sha256")  # error reports would show the key or the signature in a variable
    if not (sent_at.isascii() and sent_at.isdigit()) or abs(time.time() - int(sent_at[:20])) > TOLERANCE:
        raise InvalidWebhook("the header webhook-timestamp is missing or too old")
    shown = request.headers.get("webhook-signature", "").split(" ")  # several while the secret changes
    if not any([hmac.compare_digest(each.encode(), b"v1," + base64.b64encode(mac.digest())) for each in shown]):
        raise InvalidWebhook("the signature is wrong: check WEBHOOK_SECRET")
    body = json.loads(request.body)
    return Webhook(webhook_id, body["type"], parse_datetime(body["timestamp"]), body["data"])


def _key() -> bytes:
    text = (setting("WEBHOOK_SECRET") or os.environ.get("HOLDFAST_WEBHOOK_SECRET", "")).strip("\ufeff \t\r\n\"'")
    try:
        key = base64.b64decode(text[len("whsec_") :], validate=True) if text.startswith("whsec_") else b""
    except ValueError:
        key = b""
    if not key:
        raise ImproperlyConfigured("HOLDFAST: set WEBHOOK_SECRET to the secret whsec_… of the webhook")
    return key


def webhook_view(handle: Callable[[Webhook], Any]) -> Callable[..., HttpResponse]:
    """Makes a view from a function that handles a webhook. If the function raises an exception, the cluster delivers the
    webhook again later.
    """
    call = async_to_sync(handle) if iscoroutinefunction(handle) else handle

    @csrf_exempt
    @require_POST
    @wraps(handle)
    def view(request: HttpRequest, *_: Any, **__: Any) -> HttpResponse:
        try:
            webhook = read_webhook(request)
        except InvalidWebhook as error:
            return HttpResponse(str(error), status=400, content_type="text/plain")
        call(webhook)
        return HttpResponse(status=204)

    view.login_required = False  # or LoginRequiredMiddleware would redirect the cluster to the login page
    return view
