"""Tests of ``SessionService.erase``."""

from __future__ import annotations

import re
from itertools import product
from pathlib import Path
from types import ModuleType
from typing import Any

from django.contrib.auth import get_user_model, login, logout
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.test import Client, RequestFactory, TestCase, override_settings
from django.urls import path
from django_holdfast import cache
from django_holdfast._site.conf import get_holdfast
from django_holdfast.client import ImpersonatedError
from django_holdfast.services import SessionService

from .runner import ClusterRunner, new_user


def configured(**settings: Any) -> Any:
    return override_settings(HOLDFAST={**ClusterRunner.settings(), **settings})


def log_in(user: Any) -> Client:
    browser = Client()
    browser.force_login(user)
    return browser


def logged_in(*browsers: Client) -> list[bool]:
    return [browser.get("/").content != b"nobody" for browser in browsers]


class EraseTests(TestCase):
    def test_deletes_logins_events_and_items(self) -> None:
        linked = {"LINK_SESSIONS": True}
        for n, settings in enumerate([{}, linked, {**linked, "USER_ID_FIELD": "username"}]):
            with self.subTest(settings), configured(**settings):
                ada, bob = new_user(f"erased{n}"), new_user(f"spared{n}")
                browsers, token = (log_in(ada), log_in(bob)), SessionService.create_session(ada).token
                drafts = get_holdfast().items("drafts")
                drafts.put("letter", b"text", 60, owner=str(ada.pk))
                SessionService.erase(ada)
                self.assertEqual(logged_in(*browsers), [False, True])
                self.assertEqual((SessionService.get_session(token), drafts.get("letter")), (None, None))
                self.assertEqual(SessionService.get_session_events(ada), [])

    def test_a_username_is_not_mistaken_for_a_primary_key(self) -> None:
        with configured(LINK_SESSIONS=True, USER_ID_FIELD="username"):
            first = new_user("first")
            second = new_user(str(first.pk))
            third = new_user(str(second.pk))
            browsers = [log_in(user) for user in (first, second, third)]
            drafts = get_holdfast().items("drafts")
            drafts.put("thirds", b"text", 60, owner=third.username)
            SessionService.erase(second)
            self.assertEqual(logged_in(*browsers), [True, False, True])
            self.assertIsNotNone(drafts.get("thirds"))

    def test_a_username_is_not_mistaken_for_the_caches_owner(self) -> None:
        with configured(USER_ID_FIELD="username"):
            values = get_holdfast().items("erase.cache")
            values.put("page", b"text", 60, owner=cache.OWNER)
            SessionService.erase(new_user(cache.OWNER))
            self.assertIsNotNone(values.get("page"))

    def test_spares_a_namesake_in_a_tenant(self) -> None:
        ada, cluster = new_user("ada"), ClusterRunner.cluster
        with configured(KEY=cluster.tenant_key("erase", "erase,erase.auth"), NAMESPACE="erase"):
            namesake = SessionService.create_session(ada)
        with configured():
            browser = log_in(ada)
            SessionService.erase(ada)
            self.assertEqual(logged_in(browser), [False])
            self.assertIsNotNone(SessionService.get_session(namesake.token))

    def test_needs_the_user_before_the_delete(self) -> None:
        ada = new_user("ada")
        ada.delete()
        for user in (ada, "7", None):
            self.assertRaisesRegex(ValueError, "before user.delete", SessionService.erase, user)

    def test_rejects_staff_who_impersonate_the_user(self) -> None:
        ada = new_user("ada")
        acting = SessionService.impersonate(SessionService.create_session(new_user("staff")), ada, "ticket 1")
        request = RequestFactory().post("/")
        request.user_session = acting
        self.assertRaises(ImpersonatedError, SessionService.erase, ada, request=request)
        self.assertIsNotNone(SessionService.get_session(acting.token))

    def test_a_view_can_erase_its_own_user_without_a_logout(self) -> None:
        def view(request: HttpRequest, script: str) -> HttpResponse:
            user = get_user_model().objects.get(pk=request.user.pk)
            steps = {
                "write": lambda: request.session.update({"notice": "Goodbye"}),
                "erase": lambda: SessionService.erase(user, request=request),
                "logout": lambda: logout(request),
                "login": lambda: login(request, user),
            }
            for step in script.split("-"):
                steps[step]()
            return HttpResponse()

        urls: Any = ModuleType("urls")
        urls.urlpatterns = [path("<script>/", view)]
        scripts = ("erase", "write-erase", "erase-write", "erase-logout-login-write")
        for case in product(scripts, (False, True), (False, True)):
            script, links, always = case
            with self.subTest(case), configured(LINK_SESSIONS=links), self.settings(SESSION_SAVE_EVERY_REQUEST=always):
                browser = log_in(new_user(f"closing {case}"))
                with override_settings(ROOT_URLCONF=urls):
                    self.assertEqual(browser.post(f"/{script}/").status_code, 200)
                self.assertEqual(logged_in(browser), ["login" in script])

    def test_the_manuals_view_closes_an_account(self) -> None:
        manual = (Path(__file__).parents[3] / "docs" / "personal-data.md").read_text()
        names: dict[str, Any] = {"__name__": "views", "SessionService": SessionService}
        names.update(logout=logout, redirect=redirect)
        exec(re.findall(r"```python\n(.+?)```", manual, re.DOTALL)[0], names)  # noqa: S102
        urls: Any = ModuleType("urls")
        urls.urlpatterns = [path("close/", names["close_account"])]
        for links in (False, True):
            with self.subTest(links=links), configured(LINK_SESSIONS=links):
                ada = new_user(f"ada{links}")
                here, there = log_in(ada), log_in(ada)
                with override_settings(ROOT_URLCONF=urls), self.captureOnCommitCallbacks(execute=True):
                    self.assertEqual(here.post("/close/").status_code, 302)
                self.assertFalse(get_user_model().objects.filter(pk=ada.pk).exists())
                self.assertEqual(SessionService.get_session_events(ada), [])
                self.assertEqual(logged_in(here, there), [False, False])
