"""Fills a store, and overwrites random objects with others of the same size. It keeps a model of what each key must hold."""
import collections
import math
import random
import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness.counter import equal
from tests.machines.client import BUCKET, KIB, MIB, Client, Shape, contents

CLIENT_COUNT = 8
# Capacities per second. Replaced data stays for up to two seconds, and a fast computer could fill such small disks with it alone.
TURNOVER_MAX = 0.025
# Sizes are spread evenly over the orders of magnitude between the two bounds.
MIXES = {"small": (12 * KIB, 48 * KIB), "medium": (100 * KIB, 250 * KIB), "large": (300 * KIB, 2 * MIB), "mixed": (KIB, 2 * MIB)}


class Overwrites:
    def __init__(self, store, mix, expansion=1.0, turnover_max=TURNOVER_MAX):
        """`expansion` is the scheme's (K+M)/K."""
        self.store, self.bounds, self.expansion = store, MIXES[mix], expansion
        self.random, self.turnover_max = random.Random(1), turnover_max
        self.sizes, self.generations = [], []
        self.refusals, self.seconds = collections.Counter(), []
        equal(Client(store.machines[0]).make_bucket(BUCKET).status, 200, "CreateBucket")

    def body(self, number, generation):
        return contents(f"{number}/{generation}", Shape("", self.sizes[number]))

    def in_parallel(self, action, numbers):
        """Each key belongs to one client, so its last write is known."""
        def work(index):
            client = Client(self.store.machines[index % len(self.store.machines)])
            for number in numbers:
                if number % CLIENT_COUNT == index:
                    action(client, number)
            client.close()
        with ThreadPoolExecutor(CLIENT_COUNT) as pool:
            list(pool.map(work, range(CLIENT_COUNT)))

    def put(self, client, number):
        began = time.monotonic()
        response = client.put(BUCKET, str(number), self.body(number, self.generations[number] + 1))
        self.seconds.append(time.monotonic() - began)
        if response.status == 200:
            self.generations[number] += 1
        else:
            self.refusals[response.status, response.value("Message")] += 1

    def fill(self, share):
        """Until the disks report that live shards take this share of them."""
        while (missing := share - self.store.share("used_bytes")) > 0:
            first, wanted_bytes = len(self.sizes), (0.9 * missing + 0.0005) * self.store.capacity_bytes() / self.expansion
            while wanted_bytes > 0:
                self.sizes.append(int(math.exp(self.random.uniform(*map(math.log, self.bounds)))))
                self.generations.append(0)
                wanted_bytes -= self.sizes[-1]
            self.in_parallel(self.put, range(first, len(self.sizes)))
            self.assert_all_accepted()

    def overwrite(self, capacities):
        """Writes shards of so many times the capacity, and returns their bytes."""
        count = capacities * self.store.capacity_bytes() / self.expansion * len(self.sizes) / sum(self.sizes)
        numbers = self.random.choices(range(len(self.sizes)), k=math.ceil(count))
        client_bytes_per_second = self.turnover_max * self.store.capacity_bytes() / self.expansion / CLIENT_COUNT

        def put_at_pace(client, number):
            due = time.monotonic() + self.sizes[number] / client_bytes_per_second
            self.put(client, number)
            time.sleep(max(0, due - time.monotonic()))
        self.in_parallel(put_at_pace, numbers)
        return sum(self.sizes[number] for number in numbers) * self.expansion

    def await_collection(self):
        """The sessions of killed gateways delay it for 30 seconds, in which disks as small as these would fill."""
        self.overwrite(0.002)
        self.store.await_status("the garbage is collected", lambda status: status["gc_items"] == 0)  # the metric lags behind

    def degraded_count(self):
        return self.store.metric("cairn_extents_degraded_written_total")

    def assert_all_accepted(self, degraded_before=0):
        store = self.store
        assert not self.refusals, (f"{dict(self.refusals)} with {store.share('used_bytes'):.1%} live, {store.share('dead_bytes'):.1%} dead "
                                   f"and {store.free_share():.1%} free")
        equal(self.degraded_count() - degraded_before, 0, "writes with a smaller scheme or a missing shard")

    def check(self, numbers=None):
        def compare(client, number):
            response = client.get(BUCKET, str(number))
            assert response.body == bytes(self.body(number, self.generations[number])), f"object {number}: status {response.status}"
        numbers = numbers or range(len(self.sizes))
        self.in_parallel(compare, numbers)
        equal(sorted(map(int, Client(self.store.machines[0]).list_all(BUCKET))), list(numbers), "the listing")
