"""Sends requests to the nodes of a cluster, with retries."""

import http.client
import logging
import os
import random
import re
import socket
import threading
import time

from .errors import PASSING, UnavailableError, refusal
from .node import Answer, Node, parse_address

REST_TIME = 1.0  # seconds between a node's failure and the next readiness check
READY_TIME = 1.0  # timeout of a readiness check in seconds
LONGEST_PAUSE = 1.0  # maximum pause between attempts in seconds
SILENCE = 1.0  # seconds without a response after which a call logs that it waits

# The first attempts of a call end after HASTY_TIME if another node seems to work. Later ones get the whole timeout,
# because all nodes may be slow.
HASTY_ATTEMPTS = 2
HASTY_TIME = 1.0
# A process leaves a node whose responses take SLOW_ANSWER twice within SLOW_MEMORY. One slow response may be an
# election.
SLOW_ANSWER = 0.25
SLOW_MEMORY = 300.0
# The paths for which a healthy node may need seconds.
SLOW_ROUTES = re.compile(
    r"/api/(sessions/(invalidate-all|current/access-token)|backchannel-logout|items/[^/]+)/(\?|$)"
)

logger = logging.getLogger(__name__.partition(".")[0])  # named after the package that is installed


class Request:
    """A request. It may be sent several times, to different nodes."""

    __slots__ = ("method", "path", "headers", "body")

    def __init__(self, method, path, headers, body=None) -> None:
        self.method = method
        self.path = path
        self.headers = headers
        self.body = body


class Transport:
    """Chooses a node for each request, and retries on the others.

    A process keeps using one node, drawn at random, because that node already has the process's own writes. A node that
    failed is skipped until a check finds that it is ready. Checks run in short-lived threads, and only calls start
    them: an idle process sends nothing. A slow node may well be ready, so it becomes the last choice for a while.
    """

    def __init__(self, addresses, timeout, attempt_timeout, tls) -> None:
        addresses = list(dict.fromkeys(parse_address(address) for address in addresses))
        home = random.randrange(len(addresses))
        self.nodes = [Node(address, tls) for address in addresses[home:] + addresses[:home]]
        self.timeout = timeout
        self.attempt_timeout = attempt_timeout
        self._process = os.getpid()
        self._answered = 0.0  # the time of the last response, on the monotonic clock
        self._is_silent = False  # whether the log says so

    def call(self, request) -> Answer:
        """Returns the response of a node, which may be a rejection. Raises an UnavailableError if no node can answer in
        time.
        """
        return self.call_within(request, self.timeout)

    def call_within(self, request: Request, limit: float) -> Answer:
        """Like :meth:`call`, but waits for at most ``limit`` seconds."""
        if self._is_silent or time.monotonic() - self._answered < SILENCE:
            return self._call(request, limit)
        alarm = threading.Timer(SILENCE, self._report_silence)
        alarm.daemon = True
        alarm.start()
        try:
            return self._call(request, limit)
        finally:
            alarm.cancel()

    def _report_silence(self) -> None:
        if not self._is_silent:
            self._is_silent = True
            addresses = ", ".join(node.address for node in self.nodes)
            logger.warning("no response from %s for a second: is this the address, and is a node running?", addresses)

    def _call(self, request: Request, limit: float) -> Answer:
        deadline = time.monotonic() + min(limit, self.timeout)
        timeout = self.attempt_timeout
        if request.method == "GET" and "Holdfast-Consistency" not in request.headers:
            # A local read never waits for an election, unlike a write. So the client can stop waiting for a silent node
            # earlier.
            timeout /= 3
        quick = not SLOW_ROUTES.match(request.path)
        attempt = 0
        while True:
            attempt += 1
            node, began = self.next(), time.monotonic()
            patience = min(timeout, deadline - began)
            if quick and attempt <= HASTY_ATTEMPTS and sum(not each.failed for each in self.nodes) > 1:
                patience = min(patience, HASTY_TIME)
            try:
                answer = node.exchange(request, max(patience, 0.01))
                if answer.status not in PASSING:
                    self.answered(node)
                    return answer
                failure = refusal(answer)
            except (OSError, http.client.HTTPException) as error:
                failure = explain(node, error)
            finally:
                if quick:
                    self.timed(node, began)
            self.fail(node)
            pause = self.pause(attempt)
            if time.monotonic() + pause >= deadline:
                raise failure
            time.sleep(pause)

    def answered(self, node: Node) -> None:
        """Marks a node as working."""
        node.failed = 0.0
        self._answered, self._is_silent = time.monotonic(), False

    def timed(self, node: Node, began: float) -> None:
        """Records the duration of an attempt that has just ended. Slow attempts that overlap count as one."""
        now = time.monotonic()
        if now - began < SLOW_ANSWER:
            return
        if 0 <= began - node.slow < SLOW_MEMORY or now - began >= HASTY_TIME:
            node.left = now
        node.slow = now

    def next(self) -> Node:
        """Returns the first working node, or if all have failed, the one whose last failure is the longest ago."""
        if self._process != os.getpid():
            self._process = os.getpid()
            self.nodes = random.sample(self.nodes, len(self.nodes))  # otherwise all workers would use the same node
            for node in self.nodes:
                node.forget()
        for node in self.nodes:
            node.tidy()
        if len(self.nodes) > 1:
            for node in self.nodes:
                if node.failed and not node.asked and time.monotonic() - node.failed >= REST_TIME:
                    node.asked = True
                    threading.Thread(target=self._recheck, args=(node,), name="holdfast-ready", daemon=True).start()
        forgotten = time.monotonic() - SLOW_MEMORY
        return min(self.nodes, key=lambda node: (node.failed, max(node.left, forgotten)))

    def fail(self, node) -> None:
        """Marks a node as failed. It is skipped until it is ready."""
        node.failed = time.monotonic()
        node.close()

    def _recheck(self, node) -> None:
        try:
            ready = node.exchange(Request("GET", "/readyz", {}), READY_TIME).status < 500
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
