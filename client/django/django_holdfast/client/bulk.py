"""Creates many items with few calls, for imports."""

from collections import deque
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Deque, Iterator, List, Optional, Tuple, Union

from .errors import HoldfastError, UnavailableError
from .items import LARGEST

MOST_ITEMS = 500  # maximum number of items in a call
MOST_BYTES = 600_000  # maximum total size of the values in a call; base64 then makes them a third larger
# A response with one of these statuses means that the cluster will never accept the item. Other errors are temporary,
# or concern all items.
OF_THE_ITEM = (400, 413)

Row = Tuple[str, bytes, float, str]  # a key, a value, a time to live in seconds and an owner


class Unfit(bytes):
    """A value that cannot be used, with the reason. It is rejected without being sent."""

    reason: str

    def __new__(cls, value: bytes, reason: str) -> "Unfit":
        unfit = super().__new__(cls, value)
        unfit.reason = reason
        return unfit


class Bulk:
    """Creates items that do not exist yet, with several concurrent calls of many items each.

    This costs the nodes less work than single calls. ``refusal`` is the reason for the last rejected item.
    """

    def __init__(self, items, connections=4) -> None:
        self._items = items
        self._most = connections
        self.refusal: Union[str, HoldfastError, None] = None

    def create(self, rows) -> Iterator[Tuple[Row, Optional[bool]]]:
        """Creates an item for each row, which has a key, a value, a time to live in seconds and an owner.

        Yields each row, in order, with True if the item is new, False if it existed, and None if the cluster rejected
        it.
        """
        with ThreadPoolExecutor(self._most, "holdfast-bulk") as pool:
            calls: "Deque[Future[List[Tuple[Row, Optional[bool]]]]]" = deque()
            for part in parts(rows):
                if len(calls) > self._most:
                    yield from calls.popleft().result()
                calls.append(pool.submit(self._create, part))
            while calls:
                yield from calls.popleft().result()

    def _create(self, rows) -> List[Tuple[Row, Optional[bool]]]:
        # Leave out values that are too large: the cluster would reject the whole call because of them.
        fitting = [row for row in rows if fits(row[1])]
        try:
            new = iter(self._items.create_many(fitting) if fitting else ())
        except UnavailableError:
            raise
        # An item is invalid, or the node's release is too old for this call. Send the items one by one.
        except HoldfastError:
            new = iter([self._create_one(*row) for row in fitting])
        return [(row, next(new) if fits(row[1]) else self._create_one(*row)) for row in rows]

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
