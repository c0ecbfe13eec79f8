"""Tests of the cache backend and of its locks."""

import asyncio
import json
import threading
import warnings
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import date
from decimal import Decimal
from typing import Any, Callable, Iterator, List
from unittest import mock

from asgiref.sync import async_to_sync, sync_to_async
from django.core.cache import caches
from django.core.checks import run_checks
from django.test import SimpleTestCase, override_settings

from django_holdfast.client import HoldfastError, Items, UnavailableError
from django_holdfast.client.node import Answer
from django_holdfast._site.conf import get_holdfast
from django_holdfast.locks import LockError

from .runner import ClusterRunner

BACKEND = {"BACKEND": "django_holdfast.cache.HoldfastCache"}


@override_settings(CACHES={"default": {**BACKEND, "LOCATION": "a"}, "other": {**BACKEND, "LOCATION": "b"}})
class CacheTests(SimpleTestCase):
    def setUp(self) -> None:
        self.cache = caches["default"]
        self.addCleanup(self.cache.clear)

    def test_what_was_set_is_there_until_it_is_deleted(self) -> None:
        for value in (None, True, 7, -7, 2**70, 1.5, "7", "\u2713", b"7", [1, {"a": (2,)}], date(2026, 1, 31)):
            with self.subTest(value):
                self.cache.set("key", value)
                found = self.cache.get("key", "default")
                self.assertEqual((type(found), found), (type(value), value))
                self.assertIn("key", self.cache)
        self.assertIsNone(caches["other"].get("key"))
        self.assertIsNone(self.cache.get("key", version=2))
        self.assertEqual([self.cache.delete("key") for _ in range(2)], [True, False])
        self.assertEqual(self.cache.get("key", "default"), "default")

    def test_a_value_lives_as_long_as_it_was_told(self) -> None:
        for timeout, seconds in (({}, 300), ({"timeout": 7.5}, 8), ({"timeout": None}, 400 * 86400)):
            self.cache.set("n", "x", **timeout)
            self.assertAlmostEqual(self.cache.ttl("n"), seconds, delta=5)
        self.assertTrue(self.cache.touch("n", "900"))
        self.assertAlmostEqual(self.cache.ttl("n"), 900, delta=5)
        self.assertEqual(self.cache.get("n"), "x")
        for end in (lambda: self.cache.set("n", "x", 0), lambda: self.cache.touch("n", -1)):
            self.cache.set("n", "x")
            end()
            self.assertNotIn("n", self.cache)
        self.assertFalse(self.cache.touch("n", 900))

    def test_a_value_is_still_there_in_its_last_second(self) -> None:
        with mock.patch.object(Items, "get", return_value=mock.Mock(value=b"7", ttl=0)):
            self.assertEqual(self.cache.ttl("n"), 1)
            self.assertEqual(self.cache.incr_version("n"), 2)

    def test_add_and_get_or_set_leave_what_is_there(self) -> None:
        self.assertEqual([self.cache.add("n", n) for n in (1, 2)], [True, False])
        self.assertEqual(self.cache.get_or_set("n", 3), 1)
        self.assertEqual(self.cache.get_or_set("m", lambda: 4), 4)
        self.assertEqual(self.cache.get_many(["n", "m", "o"]), {"n": 1, "m": 4})

    def test_a_number_is_added_to_by_all_and_keeps_its_time(self) -> None:
        self.cache.set("n", 40, 900)
        threads = [threading.Thread(target=self.cache.incr, args=("n",)) for _ in range(8)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual((self.cache.decr("n", 6), self.cache.get("n")), (42, 42))
        self.assertAlmostEqual(self.cache.ttl("n"), 900, delta=5)
        with self.assertRaisesRegex(ValueError, "Key 'missing' not found"):
            self.cache.incr("missing")
        self.cache.set("text", "x")
        with self.assertRaises(TypeError):
            self.cache.incr("text")
        self.assertNotIn("missing", self.cache)

    async def test_asynchronous_calls_keep_each_addition_and_the_expiry(self) -> None:
        await sync_to_async(self.cache.set)("n", 40, 900)
        await asyncio.gather(*(self.cache.aincr("n", delta) for delta in (1, 1, 1, -1)))
        self.assertEqual(await self.cache.aincr_version("n"), 2)
        self.assertEqual(await sync_to_async(self.cache.get)("n", version=2), 42)
        self.assertAlmostEqual(await sync_to_async(self.cache.ttl)("n", version=2), 900, delta=5)
        self.assertEqual(await sync_to_async(self.cache.ttl)("n"), 0)

    def test_keys_are_found_and_deleted_by_a_pattern(self) -> None:
        self.cache.set_many({"user:7:name": 1, "user:7:cart": 2, "user:70:name": 3})
        self.cache.set("user:7:name", 4, version=2)
        self.assertEqual(sorted(self.cache.keys("user:7:*")), ["user:7:cart", "user:7:name"])
        self.assertEqual(list(self.cache.iter_keys("*:name", itersize=100, version=2)), ["user:7:name"])
        self.assertEqual(self.cache.delete_pattern("user:7:*", prefix="other", itersize=1000), 0)
        self.assertEqual(self.cache.delete_pattern("user:7:*", itersize=1000), 2)
        self.assertEqual((self.cache.get("user:70:name"), self.cache.get("user:7:name", version=2)), (3, 4))
        self.cache.clear()
        self.assertEqual(list(self.cache.items.keys()), [])

    def test_the_check_reports_the_address_of_redis(self) -> None:
        with override_settings(CACHES={"default": {**BACKEND, "LOCATION": "redis://:secret@redis.example:6379/1"}}):
            (warning,) = run_checks()
        self.assertIn('must be the name of the cache, such as "shop"', warning.msg)
        self.assertNotIn("secret", warning.msg)

    def test_a_value_that_is_too_large_is_not_cached(self) -> None:
        large = "x" * 524288
        self.cache.set("n", "old")
        with self.assertLogs("django_holdfast", "WARNING") as logs:
            self.assertFalse(self.cache.set("n", large))
            self.assertEqual(self.cache.get_or_set("n", large), large)
            self.assertEqual(self.cache.set_many({"n": large, "small": 1}), ["n"])
        self.assertEqual(self.cache.set_many({"small": 1}, timeout=0), [])
        self.assertIn("the limit is 524288", logs.output[0])
        self.assertNotIn("n", self.cache)

    def test_set_takes_the_conditions_of_django_redis(self) -> None:
        results = [self.cache.set("n", n, **{condition: True}) for n, condition in enumerate(("xx", "nx", "xx", "nx"))]
        self.assertEqual((results, self.cache.get("n")), ([False, True, True, False], 2))

    def test_any_number_can_be_added_to(self) -> None:
        for start, delta, total in ((1.5, 1, 2.5), (2**60, 1, 2**60 + 1), (1, Decimal("0.5"), 1.5), (1, "2", 3)):
            with self.subTest(start):
                self.cache.set("n", start, 900)
                self.assertEqual((self.cache.incr("n", delta), self.cache.get("n")), (total, total))
                self.assertAlmostEqual(self.cache.ttl("n"), 900, delta=5)
        self.assertEqual([self.cache.incr("new", ignore_key_check=True) for _ in range(2)], [1, 2])

    def test_a_visitor_may_choose_any_key(self) -> None:
        long = "\u2713" * 300
        keys = [f"q:{text}:end" for text in ("a\n", "a\0", "a\x85", f"{long}1{long}", f"{long}2{long}")]
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # Django warns that Memcached rejects such keys
            self.assertEqual([self.cache.add(key, n) for n, key in enumerate(keys)], [True] * 5)
            self.assertEqual([self.cache.incr(key) for key in keys], [1, 2, 3, 4, 5])
            self.assertCountEqual(self.cache.get_many(self.cache.keys("q:*:end")).values(), [1, 2, 3, 4, 5])
            self.assertEqual(self.cache.delete_pattern("q:*"), 5)
            self.assertTrue(self.cache.lock(keys[-1]).acquire() and self.cache.delete(keys[-1]))

    def test_a_key_that_fits_is_stored_as_it_is(self) -> None:
        with self.assertWarns(RuntimeWarning):
            self.cache.set("k" * 509, 1)
        self.assertEqual(list(self.cache.items.keys()), [":1:" + "k" * 509])

    def test_patterns_are_those_of_redis(self) -> None:
        for options, pattern, goes, stays in (
            ({}, r"rights\[7\]*", "rights[7][docs]", "rights7"),
            ({}, r"list\?*", "list?p=2", "lists"),
            ({}, "page*", "page", "pag"),
            ({}, "\u2713\u00e9?", "\u2713\u00e91", "\u2713e1"),
            ({}, "[^_]*", "page", "_lockout"),
            ({}, "[!a]", "!", "b"),
            ({}, "[c-a]?", "b1", "d1"),
            ({}, "*a" * 30 + "*b", "a" * 200 + "b", "a" * 200),
            ({"KEY_PREFIX": "[shop]"}, "a*", "a", "b"),
            ({"KEY_FUNCTION": lambda key, *_: key.lower()}, "User:7:*", "User:7:a", "User:8:a"),
        ):
            with self.subTest(pattern), override_settings(CACHES={"default": {**BACKEND, "LOCATION": "a", **options}}):
                cache = caches["default"]
                cache.clear()
                cache.set_many({goes: 1, stays: 1})
                self.assertEqual(cache.delete_pattern(pattern), 1)
                self.assertEqual(list(cache.get_many([goes, stays])), [stays])


@contextmanager
def requests(respond: Callable[..., Answer] = lambda request, send: send(request)) -> Iterator[List[Any]]:
    """Collects the requests to the cluster. ``respond`` gets each one, and the function that sends it."""
    transport, sent = get_holdfast().transport, []
    send = transport.call

    def call(request: Any) -> Answer:
        sent.append(request)
        return respond(request, send)

    with mock.patch.object(transport, "call", call):
        yield sent


@override_settings(CACHES={"default": {**BACKEND, "LOCATION": "many"}})
class ManyKeysTests(SimpleTestCase):
    def setUp(self) -> None:
        self.cache = caches["default"]
        self.addCleanup(self.cache.clear)
        self.data = {f"a/{n}?%": [None, n, b"\xff", "\u2713"][n % 4] for n in range(640)}

    def test_many_keys_share_a_request(self) -> None:
        cache, data = self.cache, self.data
        for name, call, result, count in (
            ("set_many", lambda: cache.set_many(dict.fromkeys(data, "old")), [], 2),
            ("aset_many", lambda: async_to_sync(cache.aset_many)(data), [], 2),
            ("get_many", lambda: cache.get_many(iter([*data, "missing"])), data, 11),
            ("aget_many", lambda: async_to_sync(cache.aget_many)(data), data, 10),
            ("another version", lambda: cache.set_many(data, version=2), [], 2),
            ("a pattern's prefix", lambda: cache.delete_pattern("a/639*"), 1, 3),
            ("delete_pattern", lambda: cache.delete_pattern("a*"), 639, 15),
            ("delete_many", lambda: cache.delete_many(data, version=2), None, 10),
            ("adelete_many, and locks", lambda: async_to_sync(cache.adelete_many)(data), None, 20),
            ("no keys", lambda: (cache.set_many({}), cache.get_many([]), cache.delete_many([])), ([], {}, None), 0),
        ):
            with self.subTest(name), requests() as sent:
                self.assertEqual((call(), len(sent)), (result, count))
        self.assertEqual(list(cache.items.keys()), [])

    def test_timeouts_and_keys_that_are_stored_alike(self) -> None:
        for timeout, seconds in ((900, 900), (None, 400 * 86400), (0, 0)):
            self.assertEqual(self.cache.set_many({7: "first", "7": "last", "b": 1}, timeout), [])
            self.assertAlmostEqual(self.cache.ttl("b"), seconds, delta=5)
            self.assertEqual(self.cache.get_many([7, "7"]), {7: "last", "7": "last"} if seconds else {})

    def test_large_values_overflow_no_request(self) -> None:
        data = {str(n): bytes([n]) * 500_000 for n in range(8)}
        self.assertEqual((self.cache.set_many(data), self.cache.get_many(data) == data), ([], True))

    def test_only_a_small_put_leaves_a_frozen_node_early(self) -> None:
        with requests() as sent:
            for size in (100, 100_000):
                self.cache.set_many({"a": bytes(size), "b": 1})
        self.assertEqual([request.is_quick for request in sent], [True, False])

    def test_a_tenants_key_reaches_only_its_namespaces(self) -> None:
        key = ClusterRunner.cluster.tenant_key("many", "django.cache.many")
        with override_settings(HOLDFAST={**ClusterRunner.settings(), "KEY": key}), requests() as sent:
            self.cache.set_many(self.data)
            self.assertEqual((self.cache.get_many(self.data), len(sent)), (self.data, 12))
            self.assertEqual(self.cache.delete_pattern("*"), 640)
        with override_settings(HOLDFAST={**ClusterRunner.settings(), "KEY": key, "NAMESPACE": "other"}):
            for call in (self.cache.get_many, self.cache.set_many, self.cache.delete_many):
                self.assertRaisesRegex(HoldfastError, "--namespaces", call, self.data)

    def test_a_failure_in_the_middle_is_raised(self) -> None:
        def fail(request: Any, send: Callable[[Any], Answer]) -> Answer:
            if b"599" in (request.body or b""):
                raise UnavailableError("timeout")
            return send(request)

        for call in (self.cache.set_many, self.cache.get_many, self.cache.delete_many):
            with self.subTest(call.__name__), requests(fail):
                self.assertRaises(UnavailableError, call, self.data)

    def test_a_call_whose_outcome_is_unknown_is_repeated_and_counts_once(self) -> None:
        def lose_one(request: Any, send: Callable[[Any], Answer]) -> Answer:
            answer = send(request)
            if request.path == "/api/batch/":
                results = json.loads(answer.body)["results"]
                answer.body = json.dumps({"results": [{"status": 503, "headers": {}}, *results[1:]]})
            return answer

        self.cache.set_many(self.data)
        with requests(lose_one):
            self.assertEqual((self.cache.get_many(self.data), self.cache.delete_pattern("*")), (self.data, 640))

    def test_a_proxy_may_reject_batches(self) -> None:
        with requests(lambda request, send: Answer(403, {}, b"") if request.method == "POST" else send(request)):
            self.assertEqual(self.cache.set_many({"a": 1, "b": 2}), [])
            self.assertEqual(self.cache.get_many("abc"), {"a": 1, "b": 2})
            self.assertEqual(self.cache.delete_pattern("*"), 2)

    def test_local_reads_wait_for_the_deletions(self) -> None:
        with override_settings(HOLDFAST={**ClusterRunner.settings(), "LOCAL_READS": True}), requests() as sent:
            self.cache.set_many({"a": 1, "b": 2})
            before = get_holdfast().index
            self.cache.delete_many("ab")
            self.assertEqual(self.cache.get_many("ab"), {})
            self.assertNotEqual(sent[-1].headers["Holdfast-Index"], before)


@override_settings(CACHES={"default": {**BACKEND, "LOCATION": "locks"}})
class LockTests(SimpleTestCase):
    def test_a_dead_workers_lock_can_be_found_and_deleted(self) -> None:
        cache = caches["default"]
        for free in (
            lambda: cache.delete("job:1"),
            lambda: cache.delete_pattern("job:?"),
            lambda: cache.delete_many(["job:0", "job:1"]) is None,
        ):
            results = [cache.lock("job:1", timeout=600, blocking=False).acquire() for _ in range(2)]
            self.assertEqual((results, cache.keys("job:*")), ([True, False], ["job:1"]))
            self.assertAlmostEqual(cache.ttl("job:1"), 600, delta=5)
            self.assertIsNone(cache.get("job:1:lock"))
            self.assertEqual(cache.get_many(["job:1", "job:1:lock"]), {})
            self.assertEqual(cache.delete_pattern("*:lock"), 0)
            self.assertEqual(free(), 1)
            self.assertFalse(cache.lock("job:1").locked())

    def test_a_value_is_not_taken_for_a_lock(self) -> None:
        cache = caches["default"]
        cache.set("job:lock", "")
        cache.delete_many(["job"])
        self.assertEqual((cache.delete("job"), cache.delete_pattern("job"), cache.ttl("job")), (False, 0, 0))
        self.assertEqual(cache.delete_pattern("*:lock"), 1)

    def test_a_lock_without_a_timeout_is_renewed_until_its_holder_is_done(self) -> None:
        cache, touch = caches["default"], Items._touch
        endings = {
            "release": lambda held: held[0].release(),
            "extend": lambda held: held[0].extend(600, replace_ttl=True),
            "collected": list.clear,
            "deleted": lambda _: cache.delete("job"),
        }
        for name, end in endings.items():
            renewed, failures = threading.Event(), [UnavailableError("unreachable")]

            def renew(*args: Any, renewed: Any = renewed, failures: Any = failures) -> bool:
                if failures:
                    raise failures.pop()
                is_held = touch(*args)
                if is_held and args[2] == 60:
                    renewed.set()
                return is_held

            often = mock.patch("django_holdfast.locks._RENEW_EVERY", 0.01)
            with self.subTest(name), often, mock.patch.object(Items, "_touch", renew), self.assertLogs("django_holdfast"):
                held = [cache.lock("job", thread_local=True)]
                held[0].acquire()
                thread = held[0]._held.renewal.thread
                self.assertTrue(thread.daemon and renewed.wait(60))
                end(held)
                thread.join(60)
                self.assertFalse(thread.is_alive())
                self.assertEqual(cache.ttl("job") > 60, name == "extend")
                cache.delete("job")

    def test_a_lock_works_if_no_thread_can_start(self) -> None:
        lock = caches["default"].lock("at-exit")
        lock.locked()  # connects
        refusal = RuntimeError("can't create new thread at interpreter shutdown")
        with mock.patch.object(threading.Thread, "start", side_effect=refusal), self.assertLogs("django_holdfast"), lock:
            lock.extend(5)
        self.assertFalse(lock.locked())

    def test_a_lock_with_a_timeout_is_not_renewed(self) -> None:
        with mock.patch("django_holdfast.locks._Renewal") as renewal, caches["default"].lock("job", timeout=60) as lock:
            lock.reacquire()
        renewal.assert_not_called()

    def test_extensions_add_up(self) -> None:
        lock = caches["default"].lock("export", timeout=600)
        with lock, mock.patch.object(Items, "_touch", autospec=True, side_effect=Items._touch) as touch:
            for _ in range(30):
                lock.extend(1)
        self.assertAlmostEqual(touch.call_args.args[2], 630, delta=15)

    def test_one_holds_a_lock_and_the_next_gets_it_after_that(self) -> None:
        cache = caches["default"]
        first, second = cache.lock("report"), cache.lock("report", blocking_timeout=0)
        with first:
            cache.clear()  # must not remove the lock
            self.assertFalse(second.acquire(blocking=False))
            with self.assertRaisesRegex(LockError, "was not free within 0 s"), second:
                self.fail("two hold it")
            with mock.patch("django_holdfast.locks.time.sleep", side_effect=lambda _: first.release()) as sleep:
                waiting = cache.lock("report", sleep=0.5)
                self.assertTrue(waiting.acquire())
                sleep.assert_called_once_with(0.5)
            waiting.release()
            self.assertTrue(first.acquire())

    def test_whoever_has_lost_a_lock_learns_of_it_and_frees_nobody_elses(self) -> None:
        cache = caches["default"]
        late, next_one = cache.lock("report"), cache.lock("report")
        late.acquire()
        cache.items.delete(cache.make_key("report") + ":lock")  # as if the lock had expired
        next_one.acquire()
        with self.assertRaisesRegex(LockError, "has expired"):
            late.release()
        self.assertFalse(cache.lock("report").acquire(blocking=False))
        next_one.release()

    def test_a_lock_is_kept_for_as_long_as_its_holder_needs(self) -> None:
        cache = caches["default"]
        lock = cache.lock("report", timeout=None)
        lock.acquire()
        stored = cache.make_key("report") + ":lock"
        for renew, seconds in (
            (lambda: None, 60),
            (lambda: lock.extend(100, replace_ttl=True), 100),
            (lambda: lock.extend(200), 300),
            (lock.reacquire, 60),
        ):
            renew()
            self.assertAlmostEqual(cache.items.get(stored).ttl, seconds, delta=5)
        self.assertEqual((lock.locked(), lock.owned(), cache.lock("report").owned()), (True, True, False))
        lock.release()
        self.assertEqual((lock.locked(), lock.owned()), (False, False))
        for use in (lock.release, lock.reacquire):
            with self.assertRaisesRegex(LockError, "is not held: call acquire"):
                use()

    def test_another_thread_can_release_a_lock_unless_it_is_thread_local(self) -> None:
        for thread_local in (False, True):
            lock = caches["default"].lock("report", blocking_timeout=60, thread_local=thread_local)
            self.assertTrue(lock.acquire(blocking_timeout=0))
            with ThreadPoolExecutor() as threads:
                failure = threads.submit(lock.release).exception()
            self.assertEqual(isinstance(failure, LockError), thread_local)
            if thread_local:
                lock.release()
