"""The shop in Flask. Flask-RESTX, which has its own error handling, serves most of its routes."""

from typing import Any, Callable, Dict, Iterator

from flask import Flask, Response, request, stream_with_context
from flask_compress import Compress
from flask_cors import CORS
from flask_restx import Api, Resource
from flask_socketio import SocketIO, emit
from holdfast_client.flask import SessionManager, current_session, login_required
from shop import SETTINGS, device_of, gate, own_headers, page_of, site

app = Flask(__name__, static_folder=None)
Compress(app)
SessionManager(app, site())
CORS(app, origins=[*SETTINGS["trusted_origins"], "https://other.example"], supports_credentials=True)
api = Api(app, doc=False)
sockets = SocketIO(app, cors_allowed_origins="*")


def route(method: str, path: str) -> Callable[[Callable[[], Any]], None]:
    return lambda view: api.add_resource(type(view.__name__, (Resource,), {method: lambda _: view()}), path)


def page() -> Dict[str, Any]:
    return page_of(current_session.user_id, current_session.data)


@route("get", "/static")
def static_page() -> Any:
    return {}


@route("get", "/me")
def me() -> Any:
    return page(), own_headers(request.headers)


@route("get", "/account")
@login_required
def account() -> Any:
    return page()


@route("get", "/recent")
@login_required(max_age="15m")
def recent() -> Any:
    return page()


@route("get", "/strong")
@login_required(levels=["aal2"])
def strong() -> Any:
    return page()


@route("post", "/login")
def login() -> Any:
    current_session.log_in(request.json.pop("user", None), **request.json)
    return page(), {"Cache-Control": "max-age=60"}


@app.get("/streamed-login")
def streamed_login() -> Any:
    def stream() -> Iterator[str]:
        yield "begun, "
        try:
            current_session.log_in("late")
            yield "logged in"
        except RuntimeError:
            yield "failed"

    return Response(stream_with_context(stream()), mimetype="application/octet-stream")


@route("post", "/data")
def change() -> Any:
    page()
    gate(request.json)
    current_session.update(request.json["patch"], from_browser=request.json.get("from_browser", False))
    return page()


@route("post", "/step-up")
def step_up() -> Any:
    current_session.step_up({"acr": "aal2"})
    if request.json.get("fail"):
        raise ValueError("the page is broken")
    return page()


@route("post", "/api/session/refresh")
def refresh() -> Any:
    current_session.refresh()
    return page()


@route("post", "/end-impersonation")
def end_impersonation() -> Any:
    current_session.end_impersonation()
    return page()


@route("post", "/logout")
def logout() -> Any:
    if request.json.get("everywhere"):
        current_session.log_out_everywhere()
    else:
        current_session.log_out()
    return page()


@route("post", "/logout-others")
def logout_others() -> Any:
    current_session.log_out_everywhere(keep_this=True)
    return page()


@route("get", "/devices")
def devices() -> Any:
    return {"devices": [device_of(each) for each in current_session.devices()]}


@route("post", "/devices/logout")
def logout_device() -> Any:
    return {"ended": current_session.log_out_device(request.json["id"])}


for name, view in {"flask.current_session": page, "flask.login_required": login_required(page)}.items():
    app.add_url_rule(f"/alone/{name}", name, view, methods=["GET", "POST"])


@sockets.on("connect")
def greet() -> None:
    emit("page", {"user": current_session.user_id})
