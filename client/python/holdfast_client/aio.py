"""The client for asyncio. Most calls run in threads, so the event loop never waits for a node."""

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from functools import partial, wraps
from typing import TYPE_CHECKING, Any, Awaitable, Callable, Generic, Mapping, Optional, TypeVar, cast

from . import direct
from .client import Items, SessionInvalidError
from .client.holdfast import successful
from .client.process import PerProcess
from .client.sessions import CURRENT, of
from .client.transport import QUEUED, Transport
from .holdfast import Holdfast, Sessions
from .models import UserSession

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")

MOST_CALLS = 64  # the maximum number of calls at a time; further ones wait, without blocking the event loop

T = TypeVar("T")
Sync = TypeVar("Sync")

# Threads start when they are needed. If a request is cancelled, its call ends with its timeout at the latest, and calls
# that still wait for a thread are never made.
_threads = PerProcess(lambda: ThreadPoolExecutor(MOST_CALLS, "holdfast"))


async def in_thread(call: Callable[[], T]) -> T:
    """Makes a call in a thread, and returns its result. During an outage, its timeout includes the wait for a thread."""
    queued = time.monotonic()

    def run() -> T:
        QUEUED.set(queued)
        return call()

    return await asyncio.get_running_loop().run_in_executor(_threads(), copy_context().run, run)


_GET = Sessions.get


async def read_session(holdfast: Holdfast, token: str, headers: Mapping[str, str]) -> Optional[UserSession]:
    """Like :meth:`.sessions.Sessions.get`, but usually without a thread, because every page calls it."""
    get = holdfast.sessions.get
    if getattr(get, "__func__", None) is not _GET or type(holdfast.transport) is not Transport:
        return await in_thread(partial(get, token, headers=headers))  # an application's tests have replaced them
    transport, request = holdfast.transport, holdfast.read_request(CURRENT, of(token, headers))
    deadline = time.monotonic() + transport.timeout
    answer = await direct.attempt(transport, request)
    if answer is None:
        answer = await in_thread(partial(transport.call_within, request, deadline - time.monotonic()))
    try:
        return holdfast.sessions._found(successful(answer), token)
    except SessionInvalidError:
        return None


class Threaded(Generic[Sync]):
    """Has the methods of another object as coroutines. ``sync`` is that object, for functions that may block, such as
    the ``def`` endpoints of FastAPI.
    """

    def __init__(self, sync: Sync) -> None:
        self.sync = sync


def threaded(method: "Callable[Concatenate[Any, P], T]") -> "Callable[Concatenate[Any, P], Awaitable[T]]":
    """Converts a method of the synchronous object into a coroutine of a :class:`Threaded` one."""

    async def call(self: Any, *args: Any, **kwargs: Any) -> T:
        return await in_thread(partial(method, self.sync, *args, **kwargs))

    return cast("Callable[Concatenate[Any, P], Awaitable[T]]", wraps(method)(call))


class AsyncSessions(Threaded[Sessions]):
    """The sessions of a cluster: the methods of :class:`.Sessions` as coroutines."""

    create = threaded(Sessions.create)
    get = threaded(Sessions.get)
    update = threaded(Sessions.update)
    refresh = threaded(Sessions.refresh)
    step_up = threaded(Sessions.step_up)
    set_provider_tokens = threaded(Sessions.set_provider_tokens)
    access_token = threaded(Sessions.access_token)
    end = threaded(Sessions.end)
    end_by_id = threaded(Sessions.end_by_id)
    end_all = threaded(Sessions.end_all)
    erase = threaded(Sessions.erase)
    update_all = threaded(Sessions.update_all)
    list = threaded(Sessions.list)


class AsyncItems(Threaded[Items]):
    """The items of a namespace: methods of :class:`.client.Items` as coroutines."""

    get = threaded(Items.get)
    put = threaded(Items.put)
    delete = threaded(Items.delete)
    increment = threaded(Items.increment)
    touch = threaded(Items.touch)
    delete_owned = threaded(Items.delete_owned)


class AsyncHoldfast(Threaded[Holdfast]):
    """A Holdfast cluster, for asyncio. Without an argument, it uses ``HOLDFAST_ADDR`` and ``HOLDFAST_KEY``."""

    def __init__(self, holdfast: Optional[Holdfast] = None) -> None:
        super().__init__(holdfast or Holdfast())
        self.sessions = AsyncSessions(self.sync.sessions)

    def items(self, namespace: str) -> AsyncItems:
        """Returns the items of a namespace. Its name may contain letters, digits, ".", "_" and "-"."""
        return AsyncItems(self.sync.items(namespace))
