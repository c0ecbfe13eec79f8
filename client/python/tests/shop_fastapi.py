"""A shop in FastAPI, with the same routes as the one in Flask."""

from typing import Any, Dict

from fastapi import Depends, FastAPI, Response
from typing_extensions import Annotated

from holdfast_client import Site
from holdfast_client.fastapi import CurrentSession, LoggedIn, LoggedInSession, SessionMiddleware, require_login

RecentLogin = Annotated[LoggedInSession, Depends(require_login("15m"))]
StrongLogin = Annotated[LoggedInSession, Depends(require_login(levels=["aal2"]))]


def create(site: Site) -> FastAPI:
    app = FastAPI()
    app.add_middleware(SessionMiddleware, site=site)

    @app.get("/")
    async def home(session: CurrentSession) -> Dict[str, Any]:
        return {"user": session.user_id, "data": session.data}

    @app.get("/static")
    async def static() -> str:
        return "static"

    @app.post("/login/{user}")
    async def login(session: CurrentSession, user: str, data: Dict[str, Any]) -> None:
        await session.log_in(user, data, carry=["cart"])

    @app.patch("/data")
    def change(session: CurrentSession, patch: Dict[str, Any]) -> Any:  # not async, so it may block
        return session.sync.update(patch).data

    @app.get("/account")
    async def account(session: LoggedIn) -> str:
        return session.user_id

    @app.get("/recent")
    async def recent(session: RecentLogin) -> str:
        return session.user_id

    @app.get("/strong")
    async def strong(session: StrongLogin) -> str:
        return session.user_id

    @app.post("/step-up")
    async def step_up(session: CurrentSession) -> None:
        await session.step_up({"acr": "aal2"})

    @app.post("/refresh")
    async def refresh(session: LoggedIn) -> None:
        await session.refresh()

    @app.post("/logout")
    async def logout(session: CurrentSession) -> None:
        await session.log_out()

    @app.post("/broken-step-up")
    async def broken_step_up(session: LoggedIn) -> None:
        await session.step_up()
        raise ValueError

    part = FastAPI()
    app.mount("/part", part)

    @part.get("/account")
    async def account_in_part(session: LoggedIn) -> str:
        return session.user_id

    @part.get("/broken")
    async def broken() -> Response:
        return Response("broken", 500)

    return app
