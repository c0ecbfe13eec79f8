"""The client object of a cluster."""

import json
import os
import re
import uuid
from base64 import b64decode
from typing import Any, Dict, Iterable, Iterator, List, Mapping, Optional, Tuple, Union
from urllib.parse import urlencode

from . import authorities, reports
from .errors import HoldfastError, NotFoundError, UnavailableError, VersionConflictError, refusal, require
from .events import Message, follow
from .items import Items, whole
from .logindex import later
from .node import Answer
from .pasted import pasted_addresses, pasted_key
from .process import PerProcess, process_lock
from .transport import BATCH, Request, Transport, logger

DEFAULT_ADDRESS = "http://127.0.0.1:8080"
_ERASURE_CALLS = 10  # at most, because a node that can't scan its events in one request never finishes

_written_lock = process_lock()


def connect(
    addresses: Union[str, Iterable[str], None], timeout: float, attempt_timeout: float, ca_file: Optional[str]
) -> Transport:
    """Returns the transport for the nodes or a load balancer. The parameters are those of :class:`Holdfast`."""
    addresses = addresses or os.environ.get("HOLDFAST_ADDR") or DEFAULT_ADDRESS
    if isinstance(addresses, str):
        addresses = pasted_addresses(addresses) or [DEFAULT_ADDRESS]
    secure = any(address.strip().startswith("https:") for address in addresses)
    if secure and ca_file is not None:
        authorities.context(ca_file)  # reports a wrong file now, and not at the first request
    return Transport(addresses, timeout, attempt_timeout, PerProcess(lambda: authorities.context(ca_file)))


class KeyMissingError(ValueError):
    """The client needs a service key."""


class Holdfast:
    """A Holdfast cluster.

    ``addresses`` are the nodes or a load balancer. Default: ``HOLDFAST_ADDR``, separated by commas. ``key`` is a
    service key. Default: ``HOLDFAST_KEY``. ``timeout`` is the number of seconds for a call, including all attempts.
    ``attempt_timeout`` is the number of seconds for one node to answer a write or a strong read. Local reads have a
    third of this time. ``ca_file`` contains the certificate of a private authority, for addresses with https.

    With ``local_reads``, any node answers a read. Writes of other processes may be missing for some milliseconds.
    Otherwise each read costs a request to the leader.

    The constructor sends nothing. The first call shows whether the nodes can be reached.
    """

    def __init__(
        self, addresses=None, key=None, *, timeout=10, attempt_timeout=6, ca_file=None, local_reads=False
    ) -> None:
        reports.watch_sentry()
        key = pasted_key(key or os.environ.get("HOLDFAST_KEY") or "")
        if not key:
            raise KeyMissingError(
                "HOLDFAST_KEY is not set in this shell: set it to a service key; `make run` saves one in "
                ".holdfast-dev/service.key"
            )
        if not re.fullmatch(r"hf[ko]_[!-~]+", key):
            raise ValueError("a Holdfast key begins with hfk_: create one with `holdfast keys create`")
        self.local_reads = local_reads
        self.transport = connect(addresses, timeout, attempt_timeout, ca_file)
        self.authorization = f"Bearer {key}"
        self._written = ""  # the position in the cluster's log of the newest write by this process

    @property
    def index(self) -> str:
        """The position in the cluster's log of the newest write by this process, or ""."""
        return self._written

    def read(self, path, headers=None, *, query=None) -> Answer:
        """Sends a read and returns the response. Raises a HoldfastError if the cluster rejects it."""
        return self._call("GET", with_query(path, query), {**(headers or {}), **self._consistency(headers)}, None)

    def read_request(self, path: str, headers: Mapping[str, str]) -> Request:
        """Returns the request that :meth:`read` would send."""
        return Request("GET", path, {"Authorization": self.authorization, **headers, **self._consistency(headers)})

    def ask(
        self, path: str, question: Dict[str, Any], headers: Dict[str, str], limit: Optional[float] = None
    ) -> Answer:
        """Sends a read as a POST request with a JSON body, and returns the response. ``limit`` is a shorter timeout."""
        body = whole(json.dumps(question, ensure_ascii=False)).encode()
        headers = {**headers, **self._consistency(headers), "Content-Type": "application/json"}
        return self._call("POST", path, headers, body, limit)

    def _consistency(self, headers: Optional[Mapping[str, str]]) -> Dict[str, str]:
        """Returns the headers that tell a node how recent its response must be. ``headers`` may contain the position of a
        write by another process.
        """
        if not self.local_reads:
            return {"Holdfast-Consistency": "strong"}
        index = later((headers or {}).get("Holdfast-Index", ""), self._written)
        return {"Holdfast-Index": index} if index else {}

    def write(self, method, path, body=None, headers=None, *, query=None, idempotency_key=None, once=True) -> Answer:
        """Sends a write, which is executed once even if it is retried. The body may be a dict, sent as JSON, or bytes.

        If ``once`` is False, the write has no Idempotency-Key. It costs the nodes half as much, but a retry may execute
        it twice.
        """
        headers = dict(headers or {})
        if once:
            headers["Idempotency-Key"] = idempotency_key or uuid.uuid4().hex
        if isinstance(body, dict):
            # JSON has no NaN. If a browser has sent one, the node rejects the call, and the browser gets status 400.
            body = _encode(body, allow_nan=headers.get("Holdfast-Authority") == "session")
            headers["Content-Type"] = "application/json"
        return self._call(method, with_query(path, query), headers, body)

    def _try_all(self, path: str, posts: List[Tuple[Dict[str, Any], Dict[str, str], str]]) -> List[Optional[Answer]]:
        """Sends several POST requests at once, without retries. Each has a body, headers, and an Idempotency-Key.

        Returns the successful responses, with None for the others. Those may have been executed, so repeat them
        unchanged with :meth:`write`.
        """
        shared = {"Authorization": self.authorization, "Content-Type": "application/json"}
        requests = [
            Request("POST", path, {**shared, **own, "Idempotency-Key": key}, _encode(body)) for body, own, key in posts
        ]
        answers = self.transport.attempt_all(requests) if requests else []
        return [answer if answer and _is_success(answer) else None for answer in answers]

    def _batch(self, method: str, calls: List[Tuple[str, Dict[str, str]]]) -> List[Optional[Answer]]:
        """Sends up to 64 calls without a body in one request. Each is a path and its headers.

        Returns their responses, with None if the item is missing or a precondition did not hold. A call that has failed
        otherwise is repeated alone, which retries it on other nodes and raises its error.
        """
        unique = uuid.uuid4().hex
        if method != "GET":
            calls = [(path, {**own, "Idempotency-Key": f"{unique}-{n}"}) for n, (path, own) in enumerate(calls)]
        shared = self._consistency(None) if method == "GET" else {}
        results: List[Any] = [None] * len(calls)
        if len(calls) > 1:
            body = json.dumps({"calls": [{"method": method, "path": path, "headers": own} for path, own in calls]})
            # The batch's own Idempotency-Key only tells load balancers that they may send it again.
            headers = {**shared, "Content-Type": "application/json", "Idempotency-Key": unique}
            try:
                results = json.loads(self._call("POST", BATCH, headers, body.encode()).body)["results"]
            except UnavailableError:
                raise
            except HoldfastError:
                pass  # a proxy may reject only batches
        answers: List[Optional[Answer]] = []
        for (path, own), result in zip(calls, results):
            if result and result["status"] < 300:
                value = b64decode(result["body_base64"]) if "body_base64" in result else result["body"].encode()
                answers.append(Answer(result["status"], _LowerCase(result["headers"]), value))
            elif result and result["status"] in (404, 412):
                answers.append(None)
            else:
                answers.append(self._call_alone(method, path, {**own, **shared}))
        if method != "GET":
            for index in {result["headers"].get("holdfast-index") for result in results if result}:
                self._remember(index)
        return answers

    def _call_alone(self, method: str, path: str, headers: Dict[str, str]) -> Optional[Answer]:
        try:
            return self._call(method, path, headers, None)
        except (NotFoundError, VersionConflictError):
            return None

    def _revoke_user(self, body: Dict[str, Any], headers: Optional[Mapping[str, str]]) -> int:
        """Sends "log out everywhere", and returns the number of sessions that have ended."""
        result = json.loads(self.write("POST", "/api/sessions/invalidate-all/", body, headers).body)
        _warn_unconfirmed(result)
        return int(result["revoked"])

    def _erase(self, user_id: str, owners: Optional[List[str]] = None) -> None:
        """Erases a user. With ``owners``, their items are deleted instead of those of ``user_id``."""
        require("user_id", user_id)
        for _ in range(_ERASURE_CALLS):
            try:
                answer = self.write("POST", "/api/users/erase/", {"user_id": user_id, "owners": owners})
            except NotFoundError as error:  # an unknown user is a success, so the route is missing
                detail = (
                    "the nodes are too old to erase a user with a service key: "
                    "upgrade them, or run `holdfast sessions erase-user`"
                )
                raise HoldfastError("upgrade_pending", detail, request_id=error.request_id) from None
            result = json.loads(answer.body)
            _warn_unconfirmed(result)
            if result["done"]:
                return
        raise HoldfastError(
            "unconfirmed",
            "the user is logged out, but the erasure is unfinished: repeat it, "
            "and if that fails too, raise the nodes' --request-timeout",
        )

    def items(self, namespace) -> Items:
        """Returns the items of a namespace. Its name may contain letters, digits, ".", "_" and "-"."""
        return Items(self, namespace)

    def events(self, after=None, **filters) -> Iterator[Message]:
        """Yields the events of all sessions after the position ``after``. If it is None, yields only new events.

        Each result is a pair of a position and an event. The event is None if only the position has advanced.
        """
        reports.watch_sentry()
        for name, value in filters.items():
            require(name, value)
        return follow(self.transport, self.authorization, with_query("/api/events/", filters), after)

    def close(self) -> None:
        """Closes the idle connections. Later calls open new ones."""
        self.transport.close()

    def _call(self, method, path, headers, body, limit=None) -> Answer:
        reports.watch_sentry()
        # Do not add the service key to ``headers``: error reports may show the local variables of this function.
        request = Request(method, path, {"Authorization": self.authorization, **headers}, body)
        answer = self.transport.call(request) if limit is None else self.transport.call_within(request, limit)
        # Remember the index of a rejected write too: a read after a conflict must include the change that caused it.
        if method != "GET":
            self._remember(answer.headers.get("Holdfast-Index"))
        return successful(answer)

    def _remember(self, index: Optional[str]) -> None:
        with _written_lock():
            self._written = later(self._written, index)


class _LowerCase(Dict[str, str]):
    """The headers of a result in a batch, whose names are in lower case."""

    def __getitem__(self, name: str) -> str:
        return super().__getitem__(name.lower())

    def get(self, name: str, default: Any = None) -> Any:
        return super().get(name.lower(), default)


def _encode(body: Dict[str, Any], allow_nan: bool = False) -> bytes:
    try:
        return whole(json.dumps(body, ensure_ascii=False, allow_nan=allow_nan)).encode()
    except ValueError as error:
        raise ValueError(f"session data must be JSON, without NaN, Infinity, or cycles: {error}") from error


def _is_success(answer: Answer) -> bool:
    # A response without an index comes from a load balancer: no node has executed the request.
    return bool(answer.status < 300 and "Holdfast-Index" in answer.headers)


def successful(answer: Answer) -> Answer:
    """Returns the response, or raises its error."""
    if not _is_success(answer):
        raise refusal(answer)
    return answer


def with_query(path, query) -> str:
    """Appends the parameters to a path, except those that are None or empty."""
    given = {name: whole(str(value)) for name, value in (query or {}).items() if value not in (None, "")}
    text = urlencode(given)
    return f"{path}?{text}" if text else path


def _warn_unconfirmed(result: Dict[str, Any]) -> None:
    if result.get("missing"):
        logger.warning(
            "a user was logged out everywhere, but these nodes haven't confirmed it, and may accept the sessions "
            "for a few more seconds: %s. Run `holdfast cluster status`",
            ", ".join(result["missing"]),
        )
