"""Tests the connection pool for Redis with a server that ends connections. The tests in tests/conformance/redis kill nodes."""

from socketserver import StreamRequestHandler, ThreadingTCPServer
from threading import Thread
from typing import List

from django.test import SimpleTestCase
from redis import Redis

from django_holdfast.redis import RetryingPool

ANSWERS = {b"GET": b"$3\r\nada\r\n", b"HELLO": b"%1\r\n$5\r\nproto\r\n:3\r\n"}


class FakeRedis(ThreadingTCPServer):
    """A server that ends the connection when it reads the next word in ``fatal``."""

    daemon_threads = True
    fatal: List[bytes] = []


class Connection(StreamRequestHandler):
    server: FakeRedis

    def handle(self) -> None:
        for count in self.rfile:  # such as "*2", and then a length and a word twice: "$3", "GET", "$1", "k"
            words = [(self.rfile.readline(), self.rfile.readline().strip())[1] for _ in range(int(count[1:]))]
            if self.server.fatal and self.server.fatal[0] in words:  # redis-py 8 sends HELLO 3 AUTH
                del self.server.fatal[0]
                return
            self.wfile.write(ANSWERS.get(words[0], b"+OK\r\n"))


class RetryingPoolTests(SimpleTestCase):
    def test_a_command_survives_the_end_of_its_connection_and_of_the_next_ones(self) -> None:
        with FakeRedis(("127.0.0.1", 0), Connection) as server:
            Thread(target=server.serve_forever, daemon=True).start()
            for fatal in ([b"AUTH"], [b"AUTH", b"AUTH"], [b"GET"], [b"GET", b"AUTH", b"AUTH", b"GET"]):
                with self.subTest(fatal):
                    server.fatal = fatal
                    pool = RetryingPool.from_url("redis://:secret@{}:{}".format(*server.server_address))
                    self.assertEqual(Redis(connection_pool=pool).get("session"), b"ada")
                    self.assertEqual(fatal, [])
                    pool.disconnect()
            server.shutdown()
