"""Starts real Holdfast nodes. It needs bin/holdfast (``make build``), or another binary that HOLDFAST_BIN names."""

import ctypes
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from contextlib import ExitStack
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
START_TIME = 60  # maximum seconds for a node to start, long enough for a busy machine

# The settings of the developer's shell must reach neither the tests nor the processes that they start.
for variable in list(os.environ):
    if re.match(r"HOLDFAST_(?!(BIN|TOOLS|REDIS_CASES|TEST_.*)$)|(?i:(http|all)_proxy)$|LC_", variable):
        del os.environ[variable]


class Cluster:
    """A cluster on loopback addresses. The caller must stop it."""

    def __init__(self, *flags, size=3):
        self._bin = Path(os.environ.get("HOLDFAST_BIN", ROOT / "bin" / "holdfast"))
        if not self._bin.exists():
            raise RuntimeError(f"{self._bin} is not there: run make build first")
        self._dir = Path(tempfile.mkdtemp(prefix="holdfast-django-"))
        self._run("cluster-key", "create", "--out", self._dir / "cluster.key")
        self.key = self._create_key("service")
        self.operator_key = self._create_key("operator")
        ports = free_ports(3 * size)
        common = ["--join", ",".join(ports[2::3]), "--bootstrap-expect", size, "--drain-wait", "0s"]
        common += ["--disk-timeout", "1m", *flags]
        common += ["--cluster-key-file", self._dir / "cluster.key", "--keys-file", self._dir / "keys.json"]
        self.nodes = [self._node(f"n{i + 1}", ports[3 * i : 3 * i + 3], common) for i in range(size)]
        try:
            for node in self.nodes:
                node.start()
            for node in self.nodes:
                until(f"{node.id} to be ready", lambda node=node: node.answers("/readyz"))
        except BaseException:
            self.stop()
            raise

    @property
    def addresses(self):
        """The addresses of the nodes, for a client."""
        return [node.address for node in self.nodes]

    def leader(self):
        """Returns the leader. Waits until there is one."""
        return until("a leader", lambda: next((n for n in self.nodes if n.running and n.answers("/leaderz")), None))

    def tenant_key(self, tenant: str, namespaces: str) -> str:
        """Creates a service key for a tenant."""
        limits = ["--role", "service", "--name", tenant, "--tenant", tenant, "--namespaces", namespaces]
        create = ["keys", "create", "--addr", self.addresses[0], "--key", self.operator_key, *limits]
        return self._run(*create, "--same-app-as", "service").strip()

    def stop(self):
        """Kills all nodes, and removes their data."""
        for node in self.nodes:
            node.end(signal.SIGKILL)
        shutil.rmtree(self._dir, ignore_errors=True)

    def _node(self, name, ports, common):
        where = zip(("--http-addr", "--cluster-addr", "--gossip-addr"), ports)
        command = [self._bin, "server", "--node-id", name, "--data-dir", self._dir / name, *sum(where, ()), *common]
        return Node(name, ports[0], [str(part) for part in command], self._dir / f"{name}.log")

    def _create_key(self, role):
        printed = self._run("keys", "create", "--keys-file", self._dir / "keys.json", "--role", role, "--name", role)
        return re.search(r"hf[ko]_\S+", printed)[0]

    def _run(self, *command):
        done = subprocess.run([self._bin, *command], check=True, capture_output=True, text=True)
        return done.stdout


class Node:
    def __init__(self, name, address, command, log):
        self.id = name
        self.address = f"http://{address}"
        self._command = command
        self._log = log
        self._process = None

    @property
    def running(self):
        return self._process is not None and self._process.poll() is None

    def start(self):
        """Starts the node. A node that has run before continues with its data."""
        with open(self._log, "ab") as log:
            self._process = subprocess.Popen(
                self._command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=die_with_the_tests
            )

    def end(self, how):
        """Sends a signal that ends the node, and waits until the process has ended."""
        if self.running:
            self._process.send_signal(how)
            self._process.wait()

    def signal(self, number):
        self._process.send_signal(number)

    def answers(self, path):
        """Reports whether a request for ``path``, without a key, gets status 200."""
        if not self.running:
            raise RuntimeError(f"{self.id} has ended: {self._log.read_text()[-2000:]}")
        try:
            with urllib.request.urlopen(self.address + path, timeout=1) as answer:
                return answer.status == 200
        except urllib.error.HTTPError as refusal:
            refusal.close()
            return False
        except OSError:
            return False


def die_with_the_tests():
    """Makes Linux kill the calling process when its parent process ends for any reason."""
    if os.uname().sysname == "Linux":
        ctypes.CDLL(None).prctl(1, signal.SIGKILL)  # PR_SET_PDEATHSIG


def free_ports(count, host=None):
    """Returns free ports of a host, as HOST:PORT. By default, the host is a loopback address. On Linux, it is a random
    one that no other program uses.
    """
    if host is None and os.uname().sysname == "Linux":
        host = f"127.{random.randint(1, 254)}.{random.randint(0, 255)}.{random.randint(1, 254)}"
    with ExitStack() as stack:
        listeners = [stack.enter_context(socket.socket()) for _ in range(count)]
        for listener in listeners:
            listener.bind((host or "127.0.0.1", 0))
        return ["{}:{}".format(*listener.getsockname()) for listener in listeners]


def until(what, ask, seconds=START_TIME):
    """Calls ``ask`` repeatedly until it returns a true value, and returns that value."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        answer = ask()
        if answer:
            return answer
        time.sleep(0.025)
    raise AssertionError(f"waited {seconds} s for {what}")
