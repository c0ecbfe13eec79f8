"""The shop in FastAPI."""

from typing import Annotated, Any, AsyncIterator, Dict

from fastapi import Depends, FastAPI, Request, Response, WebSocket
from fastapi.middleware.cors import CORSMiddleware
from fastapi.middleware.gzip import GZipMiddleware
from fastapi.responses import JSONResponse, StreamingResponse
from holdfast_client.asgi import session_of
from holdfast_client.fastapi import CurrentSession, LoggedIn, LoggedInSession, SessionMiddleware, require_login
from shop import SETTINGS, device_of, gate, own_headers, page_of, site

Body = Dict[str, Any]

app = FastAPI()
app.add_middleware(GZipMiddleware)


@app.middleware("http")
async def catch_all(request: Request, call_next: Any) -> Any:
    try:
        return await call_next(request)
    except Exception:
        return JSONResponse({}, 500)


app.add_middleware(SessionMiddleware, site=site())
app.add_middleware(CORSMiddleware, allow_origins=SETTINGS["trusted_origins"], allow_credentials=True)


def page(session: Any) -> Body:
    return page_of(session.user_id, session.data)


@app.get("/static")
async def static() -> Body:
    return {}


@app.get("/me")
async def me(session: CurrentSession, request: Request, response: Response) -> Body:
    response.headers.update(own_headers(request.headers))
    return page(session)


@app.get("/account")
async def account(session: LoggedIn) -> Body:
    return page(session)


@app.get("/recent")
async def recent(session: Annotated[LoggedInSession, Depends(require_login("15m"))]) -> Body:
    return page(session)


@app.get("/strong")
async def strong(session: Annotated[LoggedInSession, Depends(require_login(levels=["aal2"]))]) -> Body:
    return page(session)


@app.post("/login")
async def login(session: CurrentSession, body: Body, response: Response) -> Body:
    response.headers["Cache-Control"] = "max-age=60"
    return page(await session.log_in(body.pop("user", None), **body))


@app.get("/streamed-login")
async def streamed_login(session: CurrentSession) -> Response:
    async def stream() -> AsyncIterator[str]:
        yield "begun, "
        try:
            await session.log_in("late")
            yield "logged in"
        except RuntimeError:
            yield "failed"

    return StreamingResponse(stream())


@app.post("/data")
def change(session: CurrentSession, body: Body) -> Body:  # not async, so it may block
    gate(body)
    return page(session.sync.update(body["patch"], from_browser=body.get("from_browser", False)))


@app.post("/step-up")
async def step_up(session: CurrentSession, body: Body) -> Body:
    await session.step_up({"acr": "aal2"})
    if body.get("fail"):
        raise ValueError("the page is broken")
    return page(session)


@app.post("/api/session/refresh")
async def refresh(session: CurrentSession) -> Body:
    return page(await session.refresh())


@app.post("/end-impersonation")
async def end_impersonation(session: CurrentSession) -> Body:
    await session.end_impersonation()
    return page(session)


@app.post("/logout")
async def logout(session: CurrentSession, body: Body) -> Body:
    await (session.log_out_everywhere() if body.get("everywhere") else session.log_out())
    return page(session)


@app.post("/logout-others")
async def logout_others(session: CurrentSession) -> Body:
    await session.log_out_everywhere(keep_this=True)
    return page(session)


@app.get("/devices")
async def devices(session: CurrentSession) -> Body:
    return {"devices": [device_of(each) for each in await session.devices()]}


@app.post("/devices/logout")
async def logout_device(session: CurrentSession, body: Body) -> Body:
    return {"ended": await session.log_out_device(body["id"])}


for name, endpoint in {"current_session": me, "logged_in": account, "require_login": strong}.items():
    app.add_api_route(f"/alone/fastapi.{name}", endpoint, methods=["GET", "POST"])


@app.api_route("/alone/asgi.session_of", methods=["GET", "POST"])
async def as_in_starlette(request: Request) -> Body:
    return page(await session_of(request))


@app.websocket("/socket")
async def greet(socket: WebSocket, session: CurrentSession) -> None:
    await socket.accept()
    await socket.send_json({"user": session.user_id})
