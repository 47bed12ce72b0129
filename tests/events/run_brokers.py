#!/usr/bin/env python3
"""Each kind of target against the real thing (`make brokers`): with TLS and passwords, wrong ones too, and 10,000 events through faults.

    tests/events/run_brokers.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files, CAIRN_WRITES=N makes the storm shorter.
"""
import functools
import os

from event_world import Hook, configure, records_of, rule, through_faults

# isort: split
from brokers import BROKERS, Kafka
from cluster import with_cluster
from conda import programs
from quotas import text, verb
from server_world import equal, has, run_cases
from waiting import until

WRITES = int(os.environ.get("CAIRN_WRITES", "10000"))


def alone(kind, world):
    """Settings that work, those that say why they don't, and a broker that goes and comes under an open link."""
    broker, up = kind(world.base), world.up(world.dirs(3))
    s3 = up.s3()
    try:
        broker.start()
        for number, (words, why) in enumerate(broker.refusals()):
            verb(up, "target", "add", f"wrong-{number}", *words)
            has(text(up, "target", "test", f"wrong-{number}", status=1), why)
        for number, words in enumerate(broker.others()):
            verb(up, "target", "add", f"other-{number}", *words)
            verb(up, "target", "test", f"other-{number}")
        arn = verb(up, "target", "add", "a", *broker.words)["arn"]
        equal((s3.make_bucket("bucket").status, configure(s3, "bucket", rule(arn)).status), (200, 200), "the bucket")
        for key in ("before", "after"):
            equal(s3.put("bucket", key, b"").status, 200, "put")
            until(f"'{key}' is delivered", lambda: verb(up, "target", "list")["targets"][0]["waiting"] == 0)
            if key == "before":
                broker.stop()
                broker.start()
        equal(sorted({record["s3"]["object"]["key"] for record in records_of(broker.messages())}), ["after", "before"], "events")
        equal(up.stop(), 0, f"exit status: {up.log[-3000:]}")
    finally:
        broker.stop()


def storm(kind, world):
    broker = kind(world.base)
    try:
        with_cluster(lambda cluster: through_faults(cluster, kind.__name__.lower(), broker, broker.words, WRITES), nodes=3, disks=1, voters=3)
    finally:
        broker.stop()


def kafka_scram(world):
    """Debian 12's librdkafka cannot use SCRAM with Kafka 4 (docs/EVENTS.md), so this server loads a current one."""
    libraries = os.path.join(os.path.dirname(programs("librdkafka")), "lib")
    broker, up = Kafka(world.base), world.up(world.dirs(3), env={"LD_LIBRARY_PATH": libraries})
    try:
        broker.start()
        verb(up, "target", "add", "scram", *broker.but(sasl="SCRAM-SHA-512", password="scram-secret"))
        verb(up, "target", "test", "scram")
    finally:
        broker.stop()


def kafka_audit(world):
    broker = Kafka(world.base)
    up = world.up(world.dirs(3), "--audit-target", "siem")
    try:
        verb(up, "target", "add", "siem", *broker.words)
        s3 = up.s3()
        equal(s3.make_bucket("bucket").status, 200, "the bucket")
        ids = [s3.put("bucket", f"{number}", b"").headers["x-amz-request-id"] for number in range(1000)]
        broker.start()
        until("delivered", lambda: 'cairn_audit_records_waiting{outlet="target"} 0' in up.http("/metrics")[1])
        equal({key for key, record in broker.records() if record["operation"] == "PutObject" and record["id"] == key}, set(ids), "the PUTs")
        equal(up.stop(), 0, f"exit status: {up.log[-3000:]}")
    finally:
        broker.stop()


def webhook_storm(_world):
    hook = Hook(up=False)
    with_cluster(lambda cluster: through_faults(cluster, "hook", hook, ["webhook", hook.url], WRITES), nodes=3, disks=1, voters=3)


CASES = {f"{kind.__name__.lower()}_{case.__name__}": functools.partial(case, kind) for case in (alone, storm) for kind in BROKERS}

if __name__ == "__main__":
    run_cases("brokers", {**CASES, "kafka_scram": kafka_scram, "kafka_audit": kafka_audit, "webhook_storm": webhook_storm})
