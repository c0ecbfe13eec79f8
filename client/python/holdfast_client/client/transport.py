"""Sends requests to the nodes of a cluster, with retries."""

import http.client
import logging
import math
import os
import random
import re
import socket
import threading
import time
from contextvars import ContextVar
from functools import lru_cache, partial
from itertools import chain, repeat
from typing import Dict, List, Optional, Set

from .errors import PASSING, HoldfastError, UnavailableError, refusal
from .node import OVERDUE_TIME, Answer, Node, Patience, parse_address
from .outage import Outage, may_stop_waiting

REST_TIME = 1.0  # seconds between a node's failure and the next readiness check
READY_TIME = 1.0  # timeout of a readiness check in seconds
LONGEST_PAUSE = 1.0  # maximum pause between attempts in seconds
SILENCE = 1.0  # seconds without a response after which a call logs that it waits

# The first attempts of a call may end early if another node seems to work. Later ones get the whole timeout.
HASTY_ATTEMPTS = 2
# A node that has sent nothing for this long gets a probe. It's silent if it then sends nothing for as long again.
PROBE_TIME = 0.5
# A node seems busy if it rejects a save as overloaded, or fails it after BUSY_TIME for a reason other than an election.
# The retry then waits for its turn, which it checks every TURN_INTERVAL.
BUSY_TIME = 2.0
TURN_INTERVAL = 0.1
TURN_TIME = 0.5  # while all nodes are busy, a process retries one save in this many seconds
QUICK_TURNS = 4  # each quick save earns this many more retries
# A process leaves a node whose responses take SLOW_ANSWER twice within SLOW_MEMORY. One slow response may be an
# election.
SLOW_ANSWER = 0.25
SLOW_MEMORY = 300.0
# The paths for which a healthy node may need seconds. Waiting for them is no reason for a warning.
SLOW_ROUTES = re.compile(
    r"/api/(sessions/(invalidate-all|current/access-token)|users/erase|backchannel-logout|items/[^/]+)/(\?|$)"
)
SMALL_PUT = 64 * 1024  # a put of several items is quick, like a single one, if its body has at most this many bytes
# The requests that wait their turn on a busy node. Logouts and rotations don't.
SAVES = re.compile(r"PATCH /api/|PUT /api/items/|POST /api/.*/(create|increment)/(\?|$)")
# A cheap read that checks a node in an outage. /readyz wouldn't do: if a proxy blocked it, the outage would never end.
OUTAGE_CHECK = "/api/sessions/?user_id=holdfast-check&limit=1"
BATCH = "/api/batch/"  # responds with 200 even if all its calls fail

# When the current call began to wait for its thread, on the monotonic clock. Only the client for asyncio sets it.
QUEUED: "ContextVar[float]" = ContextVar("queued", default=math.inf)

logger = logging.getLogger(__name__.partition(".")[0])  # named after the package that is installed


@lru_cache(maxsize=None)
def warn_once(message: str) -> None:
    logger.warning("%s", message)


class Request:
    """A request. It may be sent several times, to different nodes."""

    __slots__ = ("method", "path", "headers", "body", "kind", "is_quick", "attempts")

    def __init__(self, method, path, headers, body=None) -> None:
        self.method = method
        self.path = path
        self.headers = headers
        self.body = body
        # Requests of one kind take about equally long.
        self.kind = "read" if method == "GET" else "save" if SAVES.match(f"{method} {path}") else "other"
        is_small_put = method == "POST" and path.startswith("/api/items/") and len(body or b"") <= SMALL_PUT
        self.is_quick = is_small_put or not SLOW_ROUTES.match(path)
        self.attempts = 0


class Transport:
    """Chooses a node for each request, and retries on the others.

    A process keeps using one node, drawn at random, because that node already has the process's own writes. A node that
    failed is skipped until a check finds that it is ready. Checks run in short-lived threads, and only calls start
    them: an idle process sends nothing, except for the checks of an :class:`.Outage`. A slow node may well be ready, so
    it becomes the last choice for a while.
    """

    def __init__(self, addresses, timeout, attempt_timeout, tls) -> None:
        addresses = list(dict.fromkeys(parse_address(address) for address in addresses))
        home = random.randrange(len(addresses))
        self.nodes = [Node(address, tls) for address in addresses[home:] + addresses[:home]]
        self.timeout = timeout
        self.attempt_timeout = attempt_timeout
        self._process = os.getpid()
        self._answered = 0.0  # the time of the last response, on the monotonic clock
        self._worked = 0.0  # the time of the last response that shows that the cluster works
        self._is_silent = False  # whether the log says so
        self._earned = 0  # the retries that successful saves have earned since a save was last overdue
        self._turn = -math.inf  # when a retry last took a turn
        self._quick: Dict[str, float] = {}  # when the last quick success of each kind ended
        self._scouted: Set[str] = set()  # the kinds of which an attempt has been overdue since then
        self._outage: Optional[Outage] = None

    def call(self, request) -> Answer:
        """Returns the response of a node, which may be a rejection. Raises an UnavailableError if no node can answer in
        time.
        """
        return self.call_within(request, self.timeout)

    def call_within(self, request: Request, limit: float) -> Answer:
        """Like :meth:`call`, but waits for at most ``limit`` seconds."""
        if not request.is_quick or self._is_silent or time.monotonic() - self._answered < SILENCE:
            return self._call(request, limit)
        alarm = threading.Timer(SILENCE, self._report_silence)
        alarm.daemon = True
        alarm.start()
        try:
            return self._call(request, limit)
        finally:
            alarm.cancel()

    def attempt_all(self, requests: List[Request]) -> List[Optional[Answer]]:
        """Makes one attempt of each request, and returns the responses, with None where there is none.

        Writes that arrive together share a Raft round. So they cost the nodes much less than those of several threads.
        """
        node, began = self.next(), time.monotonic()
        answers: List[Optional[Answer]] = [None] * len(requests)
        try:
            for at, answer in enumerate(node.exchange_all(requests, self.begin(node, requests[0], self.timeout))):
                answers[at] = answer
        except socket.timeout:
            self.fail(node, timed_out=True)
        except (OSError, http.client.HTTPException):
            pass  # the node may only have closed an idle connection
        self.record(node, requests[0], began, answers[0])
        return answers

    def _report_silence(self) -> None:
        if not self._is_silent:
            self._is_silent = True
            addresses = ", ".join(node.address for node in self.nodes)
            logger.warning("no response from %s for a second: is this the address, and is a node running?", addresses)

    def _time_left(self, request: Request, limit: float) -> float:
        """Subtracts the wait for a thread from ``limit``, or the queue would grow throughout an outage.

        Only the time since the last response counts, so a long queue fails no call while the cluster works. A late call
        still gets one whole attempt. With less, no call might ever open a slow connection and notice the recovery.
        """
        waited = max(0, time.monotonic() - max(QUEUED.get(), self._answered))
        if waited > self.timeout and all(node.failed for node in self.nodes):
            raise UnavailableError("timeout", "no node responded while the call waited for a thread")
        return max(limit - waited, min(limit, self._attempt_time(request)))

    def _attempt_time(self, request: Request) -> float:
        """Returns the most seconds for one attempt. A local read gets less, because it never waits for an election."""
        local = request.kind == "read" and request.headers.get("Holdfast-Consistency") != "strong"
        return self.attempt_timeout / 3 if local else self.attempt_timeout

    def _call(self, request: Request, limit: float) -> Answer:
        called = time.monotonic()
        deadline = called + self._time_left(request, min(limit, self.timeout))
        while True:
            node, began = self.next(), time.monotonic()
            outage, left = self._outage, self.left_in_outage()
            if outage and left <= 0:
                raise outage.error()
            answer = None
            try:
                answer = node.exchange(request, self.begin(node, request, min(deadline - began, left)))
                if answer.status not in PASSING:
                    return answer
                failure = refusal(answer)
            except (OSError, http.client.HTTPException) as error:
                failure = explain(node, error)
                self.fail(node, timed_out=failure.code == "timeout")
            finally:
                self.record(node, request, began, answer)
            busy = failure.code == "overloaded" or failure.code != "no_leader" and time.monotonic() - began >= BUSY_TIME
            for pause in chain([self.pause(request.attempts)], repeat(TURN_INTERVAL)):
                if time.monotonic() + pause >= deadline:
                    self._suspect_outage(request, called)
                    raise failure
                time.sleep(pause)
                if not busy or request.kind != "save" or self._take_turn():
                    break

    def left_in_outage(self) -> float:
        """Returns the seconds until an outage makes the current call stop waiting. Usually they are infinite."""
        outage = self._outage
        return outage.time_left() if outage and may_stop_waiting() else math.inf

    def _suspect_outage(self, request: Request, called: float) -> None:
        """Starts to check the nodes after a web request's call has failed. The next success ends that."""
        outage, key = self._outage, request.headers.get("Authorization")
        if key and may_stop_waiting() and (outage is None or outage.is_over):
            self._outage = Outage(max(called, self._worked), self.timeout, self.nodes, partial(self._check, key))

    def _check(self, key: str, node: Node) -> Optional[HoldfastError]:
        """Returns the error that a read gets from a node, or None if the node works or is only overloaded."""
        request = Request("GET", OUTAGE_CHECK, {"Authorization": key})
        try:
            answer = node.exchange(request, Patience(min(self.attempt_timeout, self.timeout)))
        except (OSError, http.client.HTTPException) as error:
            return explain(node, error)
        if answer.status not in PASSING:
            node.failed = 0.0
            return None
        failure = refusal(answer)
        return None if failure.code == "overloaded" else failure

    def _take_turn(self) -> bool:
        """Reports whether a save may be retried now, after its node seemed busy.

        Retries take turns, so that they neither prolong an overload nor start the next one. After an election, each
        success earns more turns, which soon frees them all.
        """
        now = time.monotonic()
        if not self._earned and now - self._turn < TURN_TIME:
            return False
        self._earned, self._turn = max(0, self._earned - 1), now
        return True

    def begin(self, node: Node, request: Request, remaining: float) -> Patience:
        """Counts an attempt that begins now, and returns its limits."""
        request.attempts += 1
        seconds = max(0.01, min(self._attempt_time(request), remaining))
        have_spare = sum(not each.failed for each in self.nodes) > 1
        if request.is_quick and request.attempts <= HASTY_ATTEMPTS and have_spare:
            return Patience(seconds, partial(self._should_leave, node, request, time.monotonic()))
        if request.attempts == HASTY_ATTEMPTS and have_spare:
            # The first attempt of a slow call may have waited for a frozen node, and this may be that node.
            return Patience(seconds, partial(self._ignores_probe, node))
        return Patience(seconds)

    def _should_leave(self, node: Node, request: Request, began: float) -> bool:
        """Reports whether a waiting attempt should be abandoned for another node.

        An abandoned write may still be executed, so abandoning every overdue attempt would multiply the load of a busy
        cluster. An overdue attempt leaves only if its node is silent, or if a later request of its kind was quick.
        Without such evidence, only the first leaves, as a scout.
        """
        now = time.monotonic()
        silent = self._ignores_probe(node)
        if now - began < OVERDUE_TIME:
            return False
        node.left = now  # new calls try another node, and so provide evidence
        overtaken = self._quick.get(request.kind, -math.inf) - began >= 2 * SLOW_ANSWER
        scout = request.kind not in self._scouted
        self._scouted.add(request.kind)
        return silent or overtaken or scout

    def _ignores_probe(self, node: Node) -> bool:
        """Reports whether a node has ignored a probe. Sends one if necessary."""
        now = time.monotonic()
        if node.probed <= node.heard <= now - PROBE_TIME:
            node.probed = now
            self._start_check(node)
        return node.heard < node.probed <= now - PROBE_TIME

    def record(self, node: Node, request: Request, began: float, answer: Optional[Answer]) -> None:
        """Records the response, if any, and the duration of an attempt."""
        now = time.monotonic()
        if answer is not None and answer.status in PASSING:
            node.failed = now
        elif answer is not None:
            self.answered(node)
        succeeded = answer is not None and answer.status < 400
        if succeeded and request.path != BATCH:
            self._worked = now
            self._end_outage()
        if not request.is_quick:
            return
        if request.kind == "save" and now - began >= OVERDUE_TIME:
            self._earned = 0
        elif request.kind == "save" and succeeded:
            self._earned += QUICK_TURNS if now - began < SLOW_ANSWER else 1
        if now - began >= SLOW_ANSWER:
            self.timed(node, began)
        elif succeeded:
            self._quick[request.kind] = now
            self._scouted.discard(request.kind)

    def answered(self, node: Node) -> None:
        """Marks a node as working."""
        node.failed = 0.0
        self._answered, self._is_silent = time.monotonic(), False

    def _end_outage(self) -> None:
        outage, self._outage = self._outage, None
        if outage:
            outage.is_over = True

    def timed(self, node: Node, began: float) -> None:
        """Records a slow attempt that has just ended. Attempts that overlap count as one."""
        now = time.monotonic()
        if 0 <= began - node.slow < SLOW_MEMORY or now - began >= OVERDUE_TIME:
            node.left = now
        node.slow = now

    def next(self) -> Node:
        """Returns the first working node, or if all have failed, the one whose last failure is the longest ago."""
        if self._process != os.getpid():
            self._process = os.getpid()
            self.nodes = random.sample(self.nodes, len(self.nodes))  # otherwise all workers would use the same node
            for node in self.nodes:
                node.forget()
            self._end_outage()  # its threads stayed in the parent
        for node in self.nodes:
            node.tidy()
        if len(self.nodes) > 1:
            for node in self.nodes:
                if node.failed and time.monotonic() - node.failed >= REST_TIME:
                    self._start_check(node)
        forgotten = time.monotonic() - SLOW_MEMORY
        return min(self.nodes, key=lambda node: (node.failed, max(node.left, forgotten)))

    def fail(self, node, timed_out: bool = False) -> None:
        """Marks a node as failed. It is skipped until it is ready."""
        node.failed = time.monotonic()
        node.close()
        if timed_out:
            self.close()  # a NAT may have forgotten the idle connections to the other nodes, too

    def _start_check(self, node: Node) -> None:
        if not node.asked:
            node.asked = True
            threading.Thread(target=self._recheck, args=(node,), name="holdfast-ready", daemon=True).start()

    def _recheck(self, node) -> None:
        try:
            ready = node.exchange(Request("GET", "/readyz", {}), Patience(READY_TIME)).status < 500
        except (OSError, http.client.HTTPException):
            ready = False
        node.failed = 0.0 if ready else time.monotonic()
        node.asked = False

    def pause(self, attempt) -> float:
        """Returns the pause after an attempt in seconds: 0 until all nodes have been tried, then exponential, with
        jitter.
        """
        rounds = attempt // len(self.nodes)
        if rounds == 0:
            return 0
        longest = min(LONGEST_PAUSE, 0.05 * 2 ** min(rounds, 10))
        return random.uniform(longest / 2, longest)

    def close(self) -> None:
        """Closes the idle connections."""
        for node in self.nodes:
            node.close()


def explain(node, error) -> UnavailableError:
    """Converts a network error into an UnavailableError."""
    if isinstance(error, socket.timeout):  # before Python 3.10, this is not a TimeoutError
        return UnavailableError("timeout", f"{node.address} did not respond in time")
    reason = f"{type(error).__name__}: {error}"
    advice = "check the address, and whether the node is running"
    return UnavailableError("unreachable", f"{node.address} cannot be reached ({reason}): {advice}")
