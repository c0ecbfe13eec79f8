"""FastAPI has no sessions on a server, so the variant for Redis is the least that an application would write itself."""

import json
import os
import secrets
from typing import Annotated

from fastapi import Depends, FastAPI, HTTPException, Request, Response
from fastapi.responses import PlainTextResponse
from holdfast_client.fastapi import CurrentSession, LoggedIn, SessionMiddleware
from redis.asyncio import from_url

DAY, FILLER = 86_400, "x" * 400

holdfast = FastAPI(default_response_class=PlainTextResponse)
holdfast.add_middleware(SessionMiddleware)


@holdfast.get("/login")
async def holdfast_login(session: CurrentSession, user: str) -> str:
    await session.log_in(user, {"filler": FILLER})
    return user


@holdfast.get("/read")
async def holdfast_read(session: LoggedIn) -> str:
    return session.user_id


redis = FastAPI(default_response_class=PlainTextResponse)
store = from_url(os.environ["REDIS_URL"])


async def redis_user(request: Request) -> str:
    stored = await store.getex(request.cookies.get("sid", ""), ex=DAY)
    if stored is None:
        raise HTTPException(401)
    return json.loads(stored)["user"]


@redis.get("/login")
async def redis_login(response: Response, user: str) -> str:
    key = secrets.token_urlsafe()
    await store.set(key, json.dumps({"user": user, "filler": FILLER}), ex=DAY)
    response.set_cookie("sid", key)
    return user


@redis.get("/read")
async def redis_read(user: Annotated[str, Depends(redis_user)]) -> str:
    return user
