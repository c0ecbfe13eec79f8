"""Creates, changes and ends a session with holdfast-client."""

import asyncio

import holdfast_client.asgi  # needs no framework
from holdfast_client import AsyncHoldfast, Holdfast

sessions = Holdfast().sessions
session = sessions.create("ada", {"theme": "light"})
assert sessions.update(session.token, {"theme": "dark"}).data == {"theme": "dark"}
assert asyncio.run(AsyncHoldfast().sessions.end_all("ada")) == 1
assert sessions.get(session.token) is None
