"""Reads the setting ``HOLDFAST``, and creates the client."""

from functools import lru_cache

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.core.signals import setting_changed

from . import guards
from .apierrors import SiteHoldfast

DEFAULTS = {
    "ADDRESSES": None,  # the nodes or a load balancer: a list, or a text with commas. Default: $HOLDFAST_ADDR
    "KEY": None,  # a service key. Default: $HOLDFAST_KEY
    "TIMEOUT": 10,  # maximum seconds for a call, including all attempts
    "ATTEMPT_TIMEOUT": 6,  # maximum seconds for one node to answer
    "CA_FILE": None,  # a file with the certificate of a private certificate authority
    "LOCAL_READS": False,  # read from any node, whose data may be some milliseconds old
    "NAMESPACE": "django",  # separates the data of several sites in one cluster: choose another name for each site
    "LINK_SESSIONS": False,  # make each login of SESSION_ENGINE a Holdfast session, which operators can see and end
    "PROFILE": None,  # a function, or its dotted path, that returns a user's verified "email" and "name", for operators
    "USER_ID_FIELD": "pk",  # the field of the user model that the cluster stores as user_id
    "TRUSTED_PROXIES": (),  # networks, such as "192.0.2.0/24", whose X-Forwarded-For is trusted: a list, or with commas
    "TOKEN_AUDIENCE": None,  # the name of this service, for short tokens that it verifies
    "TOKEN_ISSUER": "holdfast",  # the value of the nodes' flag --token-issuer
    "TOKEN_TENANT": None,  # the tenant whose short tokens this service accepts, a list of tenants, or "*" for any
    "WEBHOOK_SECRET": None,  # the secret of the cluster's webhooks. Default: $HOLDFAST_WEBHOOK_SECRET
    "COOKIE": {},  # settings of the cookie that contains the session's token, such as NAME and DOMAIN
    "BROWSER_WRITABLE": None,  # the only fields of a token session's data that its user may write; [] for none
    "IMPORTED_COOKIE": None,  # the name of session_manager's cookie, if you have imported the sessions of that app
    "SHARED_SESSIONS": False,  # whether a frontend's server, such as Next.js, uses the same token sessions
    "SHADOW": None,  # the two session engines that django_holdfast.shadow combines
}


def setting(name):
    """Returns ``settings.HOLDFAST[name]``, or its default."""
    return getattr(settings, "HOLDFAST", {}).get(name, DEFAULTS[name])


@lru_cache(maxsize=None)
def get_holdfast():
    """Returns the client, which the whole process shares."""
    unknown = set(getattr(settings, "HOLDFAST", {})) - set(DEFAULTS)
    if unknown:
        raise ImproperlyConfigured(
            f"HOLDFAST has no setting {', '.join(sorted(unknown))}: the settings are {', '.join(DEFAULTS)}"
        )
    try:
        return SiteHoldfast(
            setting("ADDRESSES"),
            setting("KEY"),
            timeout=_seconds("TIMEOUT"),
            attempt_timeout=_seconds("ATTEMPT_TIMEOUT"),
            ca_file=setting("CA_FILE"),
            local_reads=setting("LOCAL_READS"),
        )
    except (ValueError, OSError) as error:  # an OSError if CA_FILE cannot be read
        raise ImproperlyConfigured(f"HOLDFAST: {error}") from error


def _seconds(name):
    try:
        return float(setting(name))  # a variable of the environment is a text
    except (TypeError, ValueError):
        raise ValueError(f"{name} must be a number of seconds") from None


def _forget(setting, **_):
    if setting == "HOLDFAST":
        get_holdfast.cache_clear()


setting_changed.connect(_forget)  # Django's tests send this signal when they change a setting
guards.install()  # here, because a site may use the engine or the cache without the app
