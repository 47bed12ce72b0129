#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Each kind of target against the real thing (`make brokers`): with TLS and passwords, wrong ones too, and 10,000 events through faults.

    tests/events/run_brokers.py [CASE...]

CAIRN_BINARY names another binary, CAIRN_TEST_KEEP=1 keeps the files, CAIRN_WRITES=N makes the storm shorter.
"""
import functools
import os

from tests.cluster.cluster_world import with_cluster
from tests.events.brokers import BROKERS, Amqp, Kafka, Mqtt, Nats, Postgresql
from tests.events.event_world import Hook, configure, key_of, records_of, rule, through_faults
from tests.harness.any_store import any_store
from tests.harness.conda import programs
from tests.harness.ports import free_port
from tests.harness.server_world import equal, has, run_cases
from tests.harness.waiting import until

WRITES = int(os.environ.get("CAIRN_WRITES", "10000"))


def alone(kind, world):
    """Settings that work, those that say why they don't, and a broker that goes and comes under an open link."""
    broker, up = kind(world.base), any_store(world, disks=3)
    s3 = up.s3()
    try:
        broker.start()
        for number, (words, why) in enumerate(broker.refusals()):
            up.ask("target", "add", f"wrong-{number}", *words)
            has(up.output("target", "test", f"wrong-{number}", status=1), why)
        for number, words in enumerate(broker.others()):
            up.ask("target", "add", f"other-{number}", *words)
            up.ask("target", "test", f"other-{number}")
        arn = up.ask("target", "add", "a", *broker.words)["arn"]
        equal((s3.make_bucket("bucket").status, configure(s3, "bucket", rule(arn)).status), (200, 200), "the bucket")
        for key in ("before", "after"):
            equal(s3.put("bucket", key, b"").status, 200, "put")
            until(f"'{key}' is delivered", lambda: up.ask("target", "list")["targets"][0]["waiting"] == 0)
            if key == "before":
                broker.stop()
                broker.start()
        equal(sorted({record["s3"]["object"]["key"] for record in records_of(broker.messages())}), ["after", "before"], "events")
        equal(up.stop(), 0, f"exit status: {up.log[-3000:]}")
    finally:
        broker.stop()


def waiting(up):
    return up.ask("target", "list")["targets"][0]["waiting"]


def refuses_one(kind, world):
    """A message that is too large holds up only what is behind it in its bucket, and skip drops no other."""
    broker, up = kind(world.base), any_store(world)
    s3, large = up.s3(), "ä" * 500
    try:
        broker.limit(2500)
        arn = up.ask("target", "add", "a", *broker.words)["arn"]
        for bucket in ("bucket", "other"):
            equal((s3.make_bucket(bucket).status, configure(s3, bucket, rule(arn)).status), (200, 200), "a bucket")
        for key in ("1", "2", "3", large, "4"):
            equal(s3.put("bucket", key, b"").status, 200, "put")
        has(up.output("target", "skip", "a", "bucket"), "test message")
        equal(waiting(up), 5, "events that wait for the broker to start")
        broker.start()
        until("the events before the large one are delivered", lambda: waiting(up) == 2)
        until("the refusal is logged", lambda: up.log.rfind("target_fails") > up.log.rfind("target_back"))
        recoveries = up.log.count("target_back")
        equal(s3.put("other", "5", b"").status, 200, "put")
        until("the other bucket's event is delivered", lambda: waiting(up) == 2)
        equal(up.log.count("target_back"), recoveries, "recoveries, as of a broker that was down")
        equal(up.ask("target", "skip", "a", "bucket")["key"], large, "what is skipped")
        until("nothing waits", lambda: waiting(up) == 0)
        equal(sorted({key_of(record) for record in records_of(broker.messages())}), list("12345"), "events")
    finally:
        broker.stop()


def kafka_compacted(world):
    broker, up = Kafka(world.base), any_store(world)
    s3 = up.s3()
    try:
        broker.append("server.properties", "log.cleanup.policy=compact")
        broker.start()
        arn = up.ask("target", "add", "a", *broker.but(record_key="path"))["arn"]
        for bucket in ("one", "two"):
            equal([s3.make_bucket(bucket).status, configure(s3, bucket, rule(arn)).status, s3.put(bucket, "k", b"").status], [200] * 3, bucket)
        until("nothing waits", lambda: waiting(up) == 0)
        equal({key for key, _ in broker.records()}, {"one/k", "two/k", "one/s3:TestEvent", "two/s3:TestEvent"}, "keys")
    finally:
        broker.stop()


def postgresql_locked(world):
    broker, up = Postgresql(world.base), any_store(world)
    try:
        broker.append("data/postgresql.conf", "max_prepared_transactions = 1")
        broker.limit(2500)
        broker.start()
        broker.sql("BEGIN; LOCK cairn_events; PREPARE TRANSACTION 'holds the lock'")
        up.ask("target", "add", "a", *broker.but(timeout=2))
        up.output("target", "test", "a", status=1)
        until("no backend is left", lambda: broker.sql("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'cairn'") == "0\n")
    finally:
        broker.stop()


def ca_file_needs_tls(world):
    up, port = any_store(world), free_port()
    for kind, *settings in (["kafka"], ["amqp"], ["mqtt"], ["postgresql", "sslmode=disable"]):
        has(up.output("target", "add", "a", kind, f"{kind}://127.0.0.1:{port}/x", "ca-file=/ca.pem", *settings, status=1),
            "ca-file needs TLS")


def storm(kind, world):
    broker = kind(world.base)
    try:
        with_cluster(lambda cluster: through_faults(cluster, kind.__name__.lower(), broker, broker.words, WRITES), nodes=3, disks=1, voters=3)
    finally:
        broker.stop()


def kafka_scram(world):
    """Debian 12's librdkafka cannot use SCRAM with Kafka 4 (docs/reference/events.md), so this server loads a current one."""
    libraries = os.path.join(os.path.dirname(programs("librdkafka")), "lib")
    broker, up = Kafka(world.base), world.up(world.dirs(3), env={"LD_LIBRARY_PATH": libraries})
    try:
        broker.start()
        up.ask("target", "add", "scram", *broker.but(sasl="SCRAM-SHA-512", password="scram-secret"))
        up.ask("target", "test", "scram")
    finally:
        broker.stop()


def kafka_audit(world):
    broker = Kafka(world.base)
    up = any_store(world, "--audit-target", "siem", disks=3)
    try:
        up.ask("target", "add", "siem", *broker.words)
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
CASES |= {f"{kind.__name__.lower()}_refuses_one": functools.partial(refuses_one, kind) for kind in (Kafka, Nats, Amqp, Postgresql, Mqtt)}
CASES |= {case.__name__: case for case in (kafka_compacted, postgresql_locked, ca_file_needs_tls)}

if __name__ == "__main__":
    run_cases("brokers", {**CASES, "kafka_scram": kafka_scram, "kafka_audit": kafka_audit, "webhook_storm": webhook_storm})
