"""Tests the sessions of two applications, one in FastAPI and one in Flask, which have the same routes."""

import socket
import threading
import unittest
from contextlib import nullcontext
from itertools import count
from typing import Any, ContextManager
from unittest import mock

from holdfast_client import CookieSettings, Holdfast, Site
from holdfast_client.web import Session

from . import nodes, shop_fastapi, shop_flask
from .browser import Browser, serve_asgi, serve_wsgi

users = map("user-{}".format, count())


class FastAPITests(unittest.TestCase):
    address: str
    create = staticmethod(shop_fastapi.create)
    serve = staticmethod(serve_asgi)
    error_log = "uvicorn.error"

    @classmethod
    def setUpClass(cls) -> None:
        cls.address = cls.start()

    @classmethod
    def start(cls, **settings: Any) -> str:
        """Starts another process of the shop, with its own client. Returns its address."""
        holdfast = Holdfast(nodes.cluster().addresses, nodes.cluster().key)
        return cls.serve(cls.create(Site(holdfast, **{"insecure_cookies": True, **settings})))

    def logged_in(self, user: str = "", data: Any = None) -> Browser:
        browser = Browser(self.address)
        self.assertEqual(browser.post(f"/login/{user or next(users)}", data or {}).status, 200)
        return browser

    def warned(self) -> ContextManager[Any]:
        return self.assertLogs("holdfast_client", "WARNING")

    def test_a_part_of_the_application_responds_like_the_rest(self) -> None:
        browser = Browser(self.address)
        self.assertEqual([browser.get(f"/part/{page}").status for page in ("account", "broken")], [401, 500])
        self.assertEqual(self.logged_in().get("/part/account").status, 200)

    def test_an_error_page_brings_the_new_token(self) -> None:
        browser = self.logged_in()
        old = browser.cookies["holdfast"]
        with self.assertLogs(self.error_log):
            self.assertEqual(browser.post("/broken-step-up").status, 500)
        self.assertNotEqual(browser.cookies["holdfast"], old)  # which is valid for only 30 s more
        self.assertEqual(browser.get("/account").status, 200)

    def test_browsers_are_sent_to_the_login_page(self) -> None:
        browser = self.logged_in()
        browser.address = self.start(login_path="/login")
        page = browser.get("/strong?a=b", Accept="text/html")
        self.assertEqual(
            (page.status, page.headers["Location"]), (303, "/login?return_to=%2Fstrong%3Fa%3Db&acr_values=aal2")
        )
        browser.cookies.clear()
        page = browser.get("/account", Accept="text/html")
        self.assertEqual((page.status, page.headers["Location"]), (303, "/login?return_to=%2Faccount"))
        page = browser.post("/refresh", Accept="text/html", Referer=f"http://{browser.address}/a%20b?c=d")
        self.assertEqual(page.headers["Location"], "/login?return_to=%2Fa%2520b%3Fc%3Dd")
        self.assertEqual(browser.get("/account", Accept="application/json").status, 401)

    def test_pages_of_other_sites_cannot_write(self) -> None:
        browser = self.logged_in()
        evil, same = "https://evil.example", f"http://{self.address}"
        for headers, status in (
            ({"Origin": evil}, 403),
            ({"Origin": "null"}, 403),
            ({"Sec_Fetch_Site": "cross-site"}, 403),
            ({"Referer": evil + "/page"}, 403),
            ({"Origin": same}, 200),
            ({"Origin": "https://shop.example", "X_Forwarded_Host": "shop.example:443"}, 200),
            ({"Origin": evil, "Sec_Fetch_Site": "same-origin"}, 200),
        ):
            with self.subTest(headers), self.warned() if status == 403 else nullcontext():
                self.assertEqual(browser.ask("PATCH", "/data", {"n": 1}, **headers).status, status)
        browser.address = self.start(trusted_origins=[evil])
        self.assertEqual(browser.ask("PATCH", "/data", {"n": 1}, Origin=evil).status, 200)

    def test_a_write_with_an_impersonations_cookie_is_not_the_staff_members(self) -> None:
        for ending in ("/logout", f"/login/{next(users)}"):
            staff = next(users)
            browser = self.logged_in(staff)
            token, browser.cookies["holdfast-acting"] = browser.cookies["holdfast"], "ended"
            self.assertEqual(browser.post("/refresh").status, 401)
            self.assertEqual(browser.get("/account", Sec_WebSocket_Key="x").status, 401)
            self.assertNotIn("Set-Cookie", browser.ask("PATCH", "/data", {"n": 1}).headers)
            self.assertEqual(browser.get("/").json, {"user": staff, "data": {}})
            self.assertEqual(browser.post(ending, {}).status, 200)
            self.assertEqual(browser.get("/account").status, 401 if ending == "/logout" else 200)
            self.assertEqual(Browser(self.address, holdfast=token).get("/account").status, 401)

    def test_a_page_in_a_frame_on_another_site_has_partitioned_cookies(self) -> None:
        cookie = CookieSettings("__Host-shop", samesite="None", former_name="holdfast", partitioned=True)
        browser, user = Browser(self.start(insecure_cookies=False, cookie=cookie)), next(users)
        old, new = (self.logged_in(name).cookies["holdfast"] for name in (next(users), user))
        # The browser also sends the cookies that it got before the setting.
        sent = f"holdfast={old}; __Host-shop={old}; __Host-shop={new}"
        self.assertEqual(browser.get("/account", Cookie=sent).json, user)
        lines = browser.post("/logout", Cookie=sent).headers.get_all("Set-Cookie", [])
        gone = "=; Path=/; HttpOnly; SameSite=None; Max-Age=0; Secure"
        partitioned = [f"{name}{gone}; Partitioned" for name in ("__Host-shop", "__Host-shop-index", "holdfast")]
        self.assertCountEqual(lines, [f"holdfast{gone}", *partitioned])
        lines = browser.post(f"/login/{user}", {}, X_Forwarded_For="192.0.2.1").headers.get_all("Set-Cookie", [])
        self.assertRegex(lines[0], "^__Host-shop=hfs_.*; Secure; Partitioned$")

    def test_a_login_over_http_is_explained_in_the_log(self) -> None:
        browser = Browser(self.start(insecure_cookies=False))
        for headers, is_warned in (
            ({}, True),
            ({"Origin": f"http://{browser.address}"}, True),
            ({"Origin": "https://shop.example", "X_Forwarded_Host": "shop.example"}, False),
            ({"X_Forwarded_For": "192.0.2.1"}, False),
        ):
            with self.subTest(headers), mock.patch("holdfast_client.web.logger") as logger:
                self.assertEqual(browser.post(f"/login/{next(users)}", {}, **headers).status, 200)
                self.assertEqual(logger.warning.called, is_warned)

    def test_requests_that_wait_for_a_node_do_not_delay_others(self) -> None:
        refusal = (
            b'HTTP/1.1 409 \r\nContent-Type: application/problem+json\r\n\r\n{"code": "session_limit", "detail": ""}'
        )
        with socket.create_server(("127.0.0.1", 0)) as node:
            address = self.serve(self.create(Site(Holdfast("127.0.0.1:{1}".format(*node.getsockname()), "hfk_x"))))
            login = threading.Thread(target=Browser(address).post, args=("/login/ada", {}))
            login.start()
            with node.accept()[0] as connection, self.warned():
                self.assertEqual(Browser(address).get("/static").status, 200)
                self.assertTrue(login.is_alive())
                connection.recv(10_000)
                connection.sendall(refusal)
                connection.shutdown(socket.SHUT_WR)
                login.join()


class FlaskTests(FastAPITests):
    create = staticmethod(shop_flask.create)  # type: ignore[assignment]
    serve = staticmethod(serve_wsgi)
    error_log = "tests.shop_flask"

    def test_requests_in_one_application_context_have_their_own_sessions(self) -> None:
        app = shop_flask.create(Site(Holdfast(nodes.cluster().addresses, nodes.cluster().key), insecure_cookies=True))
        with app.app_context():
            self.assertEqual(app.test_client().post(f"/login/{next(users)}", json={}).status_code, 200)
            self.assertEqual(app.test_client().get("/account").status_code, 401)

    def test_the_tests_of_an_application_need_no_nodes(self) -> None:
        client = shop_flask.create(Site(Holdfast("127.0.0.1:1", "hfk_x", timeout=0.1))).test_client()
        with mock.patch.object(Session, "current", mock.Mock(user_id="ada", data={}, act=None)):
            self.assertEqual([client.get(page).json for page in ("/account", "/recent")], ["ada", "ada"])


if __name__ == "__main__":
    unittest.main()
