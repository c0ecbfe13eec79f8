"""Tests the client while leaders are killed, nodes do not answer and processes fork. No call may fail, and no
connection or thread may be left over.
"""

import gc
import os
import signal
import threading
import time
import unittest
from unittest import mock

from django.test import SimpleTestCase

from django_holdfast.client import Holdfast, UnavailableError, node
from django_holdfast.client.bulk import Bulk
from django_holdfast._site.conf import get_holdfast
from django_holdfast.services import SessionService
from django_holdfast.sessions import SessionStore

from .cluster import until
from .runner import ClusterRunner

FAILOVER_TIME = float(os.environ.get("FAILOVER_TIME", 8))  # seconds for which the tests keep killing leaders


def visit_engine():
    """Increments a number in a session of the engine. Yields the number after each step. As on a real site, each
    request has its own session object.
    """
    session = SessionStore()
    session["n"] = 0
    session.save()
    while True:
        session = SessionStore(session.session_key)
        session["n"] += 1
        session.save()
        yield SessionStore(session.session_key)["n"]


def visit_service():
    """Increments a number in a session with a token. Yields the number after each step."""
    token = SessionService.create_session(data={"n": 0}).token
    while True:
        n = SessionService.validate_session(token).data["n"]
        SessionService.update_session_data(token, {"n": n + 1})
        yield SessionService.get_session(token).data["n"]


class FailoverTests(SimpleTestCase):
    def setUp(self):
        self.cluster = ClusterRunner.cluster

    def test_no_call_fails_and_nothing_is_lost_while_leaders_die(self):
        until_time = time.monotonic() + FAILOVER_TIME
        counts, faults, longest = [], [], [0.0]

        def visit(steps):
            n, began = 0, time.monotonic()
            try:
                while time.monotonic() < until_time:
                    n += 1
                    counted = next(steps)
                    if counted != n:
                        raise AssertionError(f"counted {counted} at step {n}")
                    took, began = time.monotonic() - began, time.monotonic()
                    longest[0] = max(longest[0], took)
            except Exception as error:
                faults.append(f"{steps.__name__}, step {n}, after {time.monotonic() - began:.1f} s: {error!r}")
            counts.append(n)

        visitors = [threading.Thread(target=visit, args=(kind(),)) for kind in (visit_engine, visit_service) * 4]
        for visitor in visitors:
            visitor.start()
        kills = 0
        while time.monotonic() < until_time - 2:
            leader = self.cluster.leader()
            leader.end(signal.SIGKILL)
            kills += 1
            time.sleep(1)  # let the visitors send requests while the node is down
            leader.start()
            until(f"{leader.id} to be ready", lambda: leader.answers("/readyz"))
        for visitor in visitors:
            visitor.join()
        self.assertEqual(faults, [])
        self.assertGreater(kills, 0)
        self.assertGreater(min(counts), 3)
        print(f"{kills} leaders killed, {sum(counts)} steps of 3 or 4 calls, the longest took {longest[0]:.2f} s")
        self.assert_nothing_is_left()

    def test_an_import_goes_on_while_the_leader_dies(self):
        rows, items = [(f"row-{n}", b"x" * 200, 600, "import") for n in range(6000)], get_holdfast().items("bulk")
        self.addCleanup(items.delete_owned, "import")
        results = []
        for row, new in Bulk(items).create(rows):
            results.append((row, new))
            if len(results) == 1000:
                leader = self.cluster.leader()
                leader.end(signal.SIGKILL)
                self.addCleanup(self.bring_back, leader)
        self.assertEqual([row for row, _ in results], rows)
        self.assertNotIn(None, [new for _, new in results])
        self.assertEqual(sorted(items.keys("import")), sorted(key for key, *_ in rows))

    def bring_back(self, node):
        """Starts a node that the test has killed, because the other tests need all three nodes."""
        node.start()
        until(f"{node.id} to be ready", lambda: node.answers("/readyz"))

    def assert_nothing_is_left(self):
        hf = get_holdfast()
        until(
            "the nodes to be well", lambda: not hf.items("n").get("k") and not any(n.failed for n in hf.transport.nodes)
        )
        until("the threads to end", lambda: not [t for t in threading.enumerate() if t.name == "holdfast-ready"])
        if not os.path.exists("/proc/net/tcp"):  # only Linux lists the connections there
            return
        gc.collect()  # close connections that the tests have not closed
        self.assertIn(connections_of(self.cluster), range(1, 25))  # at most one connection for each visitor and node
        with mock.patch.object(node, "IDLE_TIMEOUT", 0):
            hf.items("n").get("k")
        self.assertEqual(connections_of(self.cluster), 1)
        hf.close()
        self.assertEqual(connections_of(self.cluster), 0)

    def test_a_node_that_falls_silent_is_left_for_another(self):
        hf = Holdfast(self.cluster.addresses, self.cluster.key, timeout=10, attempt_timeout=1.5, local_reads=True)
        silent = next(node for node in self.cluster.nodes if node.address == hf.transport.nodes[0].address)
        if silent is self.cluster.leader():
            hf.transport.nodes.reverse()
            silent = next(node for node in self.cluster.nodes if node.address == hf.transport.nodes[0].address)
        items = hf.items("silent")
        items.put("k", b"1", 60)
        silent.signal(signal.SIGSTOP)
        try:
            began = time.monotonic()
            self.assertEqual(items.get("k").value, b"1")
            self.assertLess(time.monotonic() - began, 3)
            began = time.monotonic()
            for _ in range(20):
                items.get("k")
            self.assertLess(time.monotonic() - began, 4)
        finally:
            silent.signal(signal.SIGCONT)
        until("the node to be asked again", lambda: items.get("k") and not hf.transport.nodes[0].failed)
        hf.close()

    def test_while_no_node_answers_the_call_ends_in_time(self):
        hf = Holdfast("127.0.0.1:1,127.0.0.1:2", "hfk_x", timeout=0.5)
        began = time.monotonic()
        with self.assertRaisesRegex(UnavailableError, "unreachable: http://127.0.0.1:[12] cannot be reached"):
            hf.items("n").get("k")
        self.assertLess(time.monotonic() - began, 4)

    @unittest.skipUnless(hasattr(os, "fork"), "there is no fork here")
    def test_a_process_that_forks_shares_no_connection_with_its_children(self):
        """gunicorn forks in this way with --preload."""
        items = get_holdfast().items("fork")
        items.put("parent", b"0", 60)
        children = []
        for n in range(4):
            child = os.fork()
            if child == 0:
                wrong = 1
                try:
                    for i in range(50):
                        items.put(f"child{n}", str(i).encode(), 60)
                        if items.get(f"child{n}").value != str(i).encode():
                            break
                    else:
                        wrong = 0
                finally:
                    os._exit(wrong)
            children.append(child)
        for i in range(50):
            items.put("parent", str(i).encode(), 60)
            self.assertEqual(items.get("parent").value, str(i).encode())
        self.assertEqual([os.waitpid(child, 0)[1] for child in children], [0] * 4)


def connections_of(cluster):
    """Returns the number of this process's connections to the nodes, including half-closed ones."""
    ports = {f"{int(node.address.rpartition(':')[2]):04X}" for node in cluster.nodes}
    with open("/proc/net/tcp") as table:
        inodes = {line.split()[9] for line in table if line.split()[2].rpartition(":")[2] in ports}
    own = set()
    for fd in os.listdir("/proc/self/fd"):
        try:
            own.add(os.readlink(f"/proc/self/fd/{fd}"))
        except OSError:
            pass
    return len([inode for inode in inodes if f"socket:[{inode}]" in own])
