"""Sessions and their events as Django models, for the admin page, its permissions, and ``ModelSerializer`` of REST
framework.

They have no tables. Use :class:`.services.SessionService` to read and change them.
"""

from datetime import datetime, timedelta
from typing import Any, Dict, List, Optional, Tuple, Union

from django.db import models
from django.utils.dateparse import parse_datetime
from django.utils.functional import cached_property

from ._site import users
from .client.browser.requirements import Login


class ElsewhereManager(models.Manager):
    """A manager that finds no objects, for ``dumpdata`` and other code that reads all models."""

    def get_queryset(self):
        return super().get_queryset().none()

    def filter(self, *args, **kwargs):
        raise NotImplementedError("these objects are not in the database: use django_holdfast.services.SessionService")

    get = all = create = exclude = filter


class Elsewhere(models.Model):
    """The base class of models whose objects are stored in the cluster."""

    objects = ElsewhereManager()

    class Meta:
        abstract = True
        managed = False
        base_manager_name = "objects"  # for dumpdata --all
        app_label = "django_holdfast"

    @classmethod
    def from_json(cls, answer):
        """Creates an object from the response of a node. Ignores members that this version of the package does not
        know.
        """
        known = {}
        for field in cls._meta.concrete_fields:
            value = answer.get(field.attname)
            is_time = value and isinstance(field, models.DateTimeField)
            known[field.attname] = parse_datetime(value) if is_time else value
        return cls(**known)

    @cached_property
    def user(self):
        """The user, or None for an anonymous session or a deleted user."""
        return None if self.user_id is None else users.find(self.user_id)


class UserSession(Elsewhere, Login):
    """A session of a user or of an anonymous visitor.

    For an unlinked session of ``SESSION_ENGINE``, only ``id``, ``user_id``, ``expires_at``, and the ``created_at`` and ``device``
    of its login are set. A migrated login has no ``created_at``, and no ``last_active_at`` until its next page.
    """

    id = models.CharField("id", max_length=64, primary_key=True, help_text="It names the session, and opens nothing.")
    user_id = models.CharField("user id", max_length=256, null=True)
    tenant_id = models.CharField("tenant id", max_length=256, null=True)
    data = models.JSONField("data", null=True)
    version = models.PositiveBigIntegerField("version", null=True, help_text="Counts changes of the data.")
    created_at = models.DateTimeField("created", null=True)
    updated_at = models.DateTimeField("updated", null=True)
    last_active_at = models.DateTimeField("last active", null=True)
    idle_expires_at = models.DateTimeField("idle until", null=True)
    absolute_expires_at = models.DateTimeField("ends at the latest", null=True)
    expires_at = models.DateTimeField("expires", null=True)
    auth = models.JSONField("login", null=True)
    device = models.JSONField("device", null=True)
    act = models.JSONField("impersonator", null=True, help_text="The staff member who acts for the user, and why.")
    is_current = models.BooleanField("this one", null=True)

    token: Optional[str] = None  # only set if the session is new, or was read by its token
    writable_keys: Optional[List[str]] = None  # the only fields of the data that the user may write, if there is a list
    remember: Optional[bool] = None  # whether the cookie outlives the browser, if the login made a choice
    app: Optional[str] = None  # the application that the session opens behind forward authentication
    email: Optional[str] = None
    name: Optional[str] = None  # the login name, which users can often change
    groups: Tuple[str, ...] = ()
    store: Optional[str] = None  # in a linked session, the namespace of the framework's session store
    item_key: Optional[str] = None  # in a listed session of SESSION_ENGINE, the hash of its key
    read_at: Optional[datetime] = None  # when a node has answered, by the cluster's clock

    class Meta(Elsewhere.Meta):
        default_permissions = ("view", "delete")
        verbose_name = "session"

    def __str__(self):
        return f"{(self.device or {}).get('name') or 'session'} {self.id}"  # whole, because caches use it as a key

    @classmethod
    def from_json(cls, answer: Dict[str, Any]) -> "UserSession":
        session = super().from_json(answer)
        session.writable_keys, session.remember = answer.get("writable_keys"), answer.get("remember")
        session.app, session.email, session.groups = answer.get("app"), answer.get("email"), tuple(answer.get("groups", ()))
        session.name, session.store = answer.get("name"), answer.get("store")
        if session.expires_at is not None:
            session.read_at = session.expires_at - timedelta(seconds=answer.get("expires_in", 0))
        return session


class SessionEvent(Elsewhere):
    """An event of a session: created, updated, refreshed, rotated, revoked, expired, evicted or suspicious. The event of a
    refused login has no session."""

    id = models.CharField("id", max_length=64, primary_key=True, help_text="Ordered, and unique.")
    type = models.CharField("type", max_length=32)
    time = models.DateTimeField("time")
    session_id = models.CharField("session id", max_length=64)
    user_id = models.CharField("user id", max_length=256, null=True)
    tenant_id = models.CharField("tenant id", max_length=256, null=True)
    version = models.PositiveBigIntegerField("version", help_text="Of the session's data, after the change.")
    reason = models.CharField("reason", max_length=256, null=True)
    act = models.JSONField("impersonator", null=True)
    device = models.JSONField("device", null=True)

    class Meta(Elsewhere.Meta):
        default_permissions = ()
        verbose_name = "session event"

    def __str__(self):
        return f"{self.type} {self.session_id[:8]}"


AnySession = Union[UserSession, str, None]  # a UserSession, a token or a public id
