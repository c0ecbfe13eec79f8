"""Reads, writes, and deletes many items with few requests, for imports and the cache."""

from collections import deque
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from functools import partial
from itertools import chain, islice
from typing import Any, Callable, Deque, Iterable, Iterator, List, Optional, Tuple, TypeVar, Union

from .errors import HoldfastError, UnavailableError
from .items import LARGEST, Item

MOST_CALLS = 64  # maximum number of reads or deletions in a request
MOST_ITEMS = 500  # maximum number of items in a call
MOST_BYTES = 600_000  # maximum total size of the values in a call; base64 then makes them a third larger
# A response with one of these statuses means that the cluster will never accept the item. Other errors are temporary,
# or concern all items.
OF_THE_ITEM = (400, 413)

Row = Tuple[str, bytes, float, str]  # a key, a value, a time to live in seconds and an owner
T = TypeVar("T")
R = TypeVar("R")


class Unfit(bytes):
    """A value that cannot be used, with the reason. It is rejected without being sent."""

    reason: str

    def __new__(cls, value: bytes, reason: str) -> "Unfit":
        unfit = super().__new__(cls, value)
        unfit.reason = reason
        return unfit


class Bulk:
    """Works on items with several concurrent requests of many items each, which costs less than single calls.

    No method is atomic. If one raises an error, some of its writes may have taken effect. ``refusal`` is the reason
    for the last rejected item.
    """

    def __init__(self, items, connections=4) -> None:
        self._items = items
        self._most = connections
        self.refusal: Union[str, HoldfastError, None] = None

    def get(self, keys: Iterable[str]) -> Iterator[Tuple[str, Optional[Item]]]:
        """Yields each key, in order, with its item or None."""
        return self._each(self._items._get_many, _batches(keys))

    def delete(self, versions: Iterable[Tuple[str, str]]) -> List[str]:
        """Deletes items, given as pairs of a key and an ETag or "*". Returns the keys of those that it has deleted."""
        return [key for (key, _), is_deleted in self._each(self._items._delete_many, _batches(versions)) if is_deleted]

    def put(self, rows: Iterable[Row]) -> List[str]:
        """Creates or replaces items. Returns the keys of those that it left out, for which a single put says why."""
        return [row[0] for row, is_written in self._each(self._put, parts(rows)) if not is_written]

    def create(self, rows) -> Iterator[Tuple[Row, Optional[bool]]]:
        """Creates an item for each row, which has a key, a value, a time to live in seconds and an owner.

        Yields each row, in order, with True if the item is new, False if it existed, and None if the cluster rejected
        it.
        """
        return self._each(self._create, parts(rows))

    def _each(self, send: Callable[[List[T]], List[R]], lists: Iterable[List[T]]) -> Iterator[Tuple[T, R]]:
        """Sends each list in a request, and yields each element with its result."""
        return chain.from_iterable(concurrently(lambda part: zip(part, send(part)), lists, self._most))

    def _put(self, rows: List[Row]) -> List[bool]:
        fitting = [row for row in rows if fits(row[1])]
        try:
            if fitting:
                self._items._put_many(fitting, {})
        except UnavailableError:
            raise
        except HoldfastError:
            return [False] * len(rows)
        return [fits(row[1]) for row in rows]

    def _create(self, rows) -> List[Optional[bool]]:
        # Leave out values that are too large: the cluster would reject the whole call because of them.
        fitting = [row for row in rows if fits(row[1])]
        try:
            new = iter(self._items.create_many(fitting) if fitting else ())
        except UnavailableError:
            raise
        # One invalid item fails the whole call. Send the items one by one.
        except HoldfastError:
            new = iter([self._create_one(*row) for row in fitting])
        return [next(new) if fits(row[1]) else self._create_one(*row) for row in rows]

    def _create_one(self, key, value, ttl, owner) -> Optional[bool]:
        if isinstance(value, Unfit):
            self.refusal = value.reason
            return None
        try:
            return self._items.put(key, value, ttl, owner=owner, if_absent=True)
        except HoldfastError as error:
            if error.status not in OF_THE_ITEM:
                raise
            self.refusal = error
            return None


def concurrently(function: Callable[[T], R], values: Iterable[T], most: int) -> Iterator[R]:
    """Like ``map``, but runs up to ``most`` calls at once. Only the caller's thread reads ``values``."""
    values = iter(values)
    first = list(islice(values, 2))
    if len(first) < 2:
        yield from map(function, first)
        return
    with ThreadPoolExecutor(most, "holdfast-bulk") as pool:
        results: Deque[Callable[[], Any]] = deque()
        for value in chain(first, values):
            if len(results) == most:  # queue nothing, or an outage would take two timeouts to report
                yield results.popleft()()
            try:
                results.append(pool.submit(copy_context().run, function, value).result)
            except RuntimeError:  # pools accept no work once the main thread has ended
                results.append(partial(function, value))
        while results:
            yield results.popleft()()


def _batches(values: Iterable[T]) -> Iterator[List[T]]:
    remaining = iter(values)
    while batch := list(islice(remaining, MOST_CALLS)):
        yield batch


def fits(value: bytes) -> bool:
    return len(value) <= LARGEST and not isinstance(value, Unfit)


def parts(rows) -> Iterator[List[Row]]:
    """Splits rows into lists, each small enough for one call."""
    part: List[Row] = []
    size = 0
    for row in rows:
        if part and (len(part) == MOST_ITEMS or size + len(row[1]) > MOST_BYTES):
            yield part
            part, size = [], 0
        part.append(row)
        size += len(row[1])
    if part:
        yield part
