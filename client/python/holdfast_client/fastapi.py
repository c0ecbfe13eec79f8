"""Sessions for FastAPI::

    app = FastAPI()
    app.add_middleware(SessionMiddleware)

    @app.get("/account")
    async def account(session: LoggedIn) -> str:
        return session.user_id

``asgi`` describes :class:`AsyncSession`, and ``web`` the settings in :class:`Site`.
"""

from typing import Any, Callable, Coroutine, Optional, Sequence

import fastapi
from fastapi import Depends
from starlette.requests import HTTPConnection
from typing_extensions import Annotated

from .asgi import AsyncSession, SessionMiddleware, session_of
from .client.browser.requirements import Duration
from .responses import LoginCheck
from .web import Site, return_path

__all__ = [
    "AsyncSession",
    "CurrentSession",
    "LoggedIn",
    "LoggedInSession",
    "SessionMiddleware",
    "Site",
    "current_session",
    "logged_in",
    "require_login",
    "return_path",
]

if tuple(map(int, fastapi.__version__.split(".")[:2])) < (0, 95):
    raise ImportError("holdfast_client needs FastAPI 0.95 or newer, which supports Annotated")


class LoggedInSession(AsyncSession):
    """The session of a logged-in user."""

    @property
    def user_id(self) -> str:
        return self.sync.user_id or ""


async def current_session(connection: HTTPConnection) -> AsyncSession:
    return await session_of(connection)


def require_login(
    max_age: Optional[Duration] = None, levels: Sequence[str] = (), *, refuse_impersonation: bool = False
) -> Callable[[HTTPConnection], Coroutine[Any, Any, LoggedInSession]]:
    """Returns a dependency that accepts only logged-in users::

        RecentLogin = Annotated[LoggedInSession, Depends(require_login("15m"))]

    ``max_age`` is the maximum time since the user has authenticated. ``levels`` are the accepted levels of the login,
    such as "aal2". Both refuse staff who acts for the user, and so does ``refuse_impersonation``.
    """
    login = LoginCheck(max_age, levels, refuse_impersonation)

    async def check(connection: HTTPConnection) -> LoggedInSession:
        session = await session_of(connection)
        session.sync.check(login)
        return LoggedInSession(session.sync)

    return check


logged_in = require_login()

CurrentSession = Annotated[AsyncSession, Depends(current_session)]
LoggedIn = Annotated[LoggedInSession, Depends(logged_in)]
