"""A shop in Flask, with the same routes as the one in FastAPI."""

from typing import Any, Dict

from flask import Blueprint, Flask, jsonify, request

from holdfast_client import Site
from holdfast_client.flask import SessionManager, current_session, login_required


def create(site: Site) -> Flask:
    app = Flask(__name__)
    SessionManager(app, site)

    @app.get("/")
    def home() -> Dict[str, Any]:
        return {"user": current_session.user_id, "data": current_session.data}

    @app.get("/static")
    def static_page() -> str:
        return "static"

    @app.post("/login/<user>")
    def login(user: str) -> Any:
        current_session.log_in(user, request.json, carry=["cart"])
        return jsonify(None)

    @app.patch("/data")
    def change() -> Any:
        return current_session.update(request.json or {}).data

    @app.get("/account")
    @login_required
    def account() -> Any:
        return jsonify(current_session.user_id)

    @app.get("/recent")
    @login_required(max_age="15m")
    def recent() -> Any:
        return jsonify(current_session.user_id)

    @app.get("/strong")
    @login_required(levels=["aal2"])
    def strong() -> Any:
        return jsonify(current_session.user_id)

    @app.post("/step-up")
    def step_up() -> Any:
        current_session.step_up({"acr": "aal2"})
        return jsonify(None)

    @app.post("/refresh")
    @login_required
    def refresh() -> Any:
        current_session.refresh()
        return jsonify(None)

    @app.post("/logout")
    def logout() -> Any:
        current_session.log_out()
        return jsonify(None)

    @app.post("/broken-step-up")
    @login_required
    def broken_step_up() -> Any:
        current_session.step_up()
        raise ValueError

    part = Blueprint("part", __name__, url_prefix="/part")

    @part.get("/account")
    @login_required
    def account_in_part() -> Any:
        return jsonify(current_session.user_id)

    @part.get("/broken")
    def broken() -> Any:
        return "broken", 500

    app.register_blueprint(part)
    return app
