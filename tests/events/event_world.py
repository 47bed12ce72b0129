"""What the tests of events share: a webhook that remembers, configurations, and a storm of writes with what must come of it."""
import http.server
import json
import threading
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from tests.cluster.cluster_world import leader_of
from tests.harness.ports import free_port
from tests.harness.server_world import equal, true
from tests.harness.waiting import until


class Hook:
    """A webhook on a port of its own. `answer(headers, message)` gives a status, with headers or without; what got a 2xx is in `taken`."""

    def __init__(self, answer=None, up=True):
        self.port, self.answer, self.server = free_port(), answer or (lambda *_: 200), None
        self.url, self.seen, self.taken = f"http://127.0.0.1:{self.port}/hook", [], []
        if up:
            self.start()

    def start(self):
        hook = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self):
                body = self.rfile.read(int(self.headers["content-length"]))
                hook.seen.append((self.path, self.headers, body))
                status = hook.answer(self.headers, json.loads(body))
                status, headers = status if isinstance(status, tuple) else (status, {})
                if status // 100 == 2:
                    hook.taken.append(json.loads(body))
                self.send_response(status)
                for name, value in {**headers, "content-length": "0"}.items():
                    self.send_header(name, value)
                self.end_headers()

            def log_message(self, *_):
                pass

        class Server(http.server.ThreadingHTTPServer):
            request_queue_size = 64

            def handle_error(self, *_):
                pass  # a gateway that is killed, or has waited long enough

        self.server = Server(("127.0.0.1", self.port), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def messages(self):
        return list(self.taken)

    def records(self, count=0):
        until(f"{count} events at {self.url}", lambda: len(records_of(self.taken)) >= count)
        return records_of(self.taken)


def records_of(messages):
    return [message["Records"][0] for message in list(messages) if "Records" in message]


def key_of(record):
    return urllib.parse.unquote_plus(record["s3"]["object"]["key"])


def rule(arn, *events, name="", prefix=None, suffix=None, element="Queue"):
    filters = "".join(f"<FilterRule><Name>{which}</Name><Value>{value}</Value></FilterRule>"
                      for which, value in (("prefix", prefix), ("suffix", suffix)) if value is not None)
    return (f"<{element}Configuration>{f'<Id>{name}</Id>' if name else ''}<{element}>{arn}</{element}>"
            + "".join(f"<Event>s3:{event}</Event>" for event in events or ("ObjectCreated:*", "ObjectRemoved:*"))
            + (f"<Filter><S3Key>{filters}</S3Key></Filter>" if filters else "") + f"</{element}Configuration>")


def configure(s3, bucket, *rules, headers=None):
    body = f"<NotificationConfiguration>{''.join(rules)}</NotificationConfiguration>".encode()
    return s3.request("PUT", f"/{bucket}", "notification=", body, headers)


def storm(cluster, bucket, writes, writers=8, keys_each=25):
    """Into a versioned bucket through the second gateway, with a change of the leader half way. {key: version ids, in order}"""
    written = {}

    def write(writer, numbers):
        s3 = cluster.gateway_s3(1)
        for number in numbers:
            key = f"w{writer}/key {number % keys_each}"
            answer = s3.put(bucket, key, b"x")
            equal(answer.status, 200, f"put of {key}")
            written.setdefault(key, []).append(answer.headers["x-amz-version-id"])

    each = writes // writers
    for numbers in (range(each // 2), range(each // 2, each)):
        with ThreadPoolExecutor(writers) as pool:
            list(pool.map(write, range(writers), [numbers] * writers))
        if numbers.start == 0:
            leader = leader_of(cluster)["name"]
            cluster.tool("kill", leader)
            leader_of(cluster)
            cluster.tool("start", leader)
    return written


def arrivals_check(messages, written):
    """Every event has come, each key's in order, and a repeat is the first one again. Returns how many repeats there were."""
    first, order = {}, {}
    records = records_of(messages)
    for record in records:
        version = record["s3"]["object"]["versionId"]
        if version not in first:
            order.setdefault(key_of(record), []).append(version)
        equal(record, first.setdefault(version, record), "a repeat")
    equal(sorted(order), sorted(written), "keys")
    for key, versions in written.items():
        true(order[key] == versions, f"{key}: {len(order[key])} events of {len(versions)} writes, or in another order")
        sequencers = [first[version]["s3"]["object"]["sequencer"] for version in versions]
        true(sequencers == sorted(set(sequencers)), f"sequencers of {key} do not rise")
    return len(records) - len(first)


def target_shown(cluster, name):
    return next(row for row in cluster.ask("target", "list")["targets"] if row["name"] == name)


def through_faults(cluster, name, receiver, words, writes=10000):
    """The receiver is down during all writes; the leader changes; the gateway that delivers is killed when it has begun to."""
    arn = cluster.ask("target", "add", name, *words)["arn"]
    bucket, s3 = f"storm-{name}", cluster.gateway_s3(1)
    equal(s3.make_bucket(bucket).status, 200, "make bucket")
    versioning = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
    equal(s3.request("PUT", f"/{bucket}", "versioning=", versioning).status, 200, "versioning")
    equal(configure(s3, bucket, rule(arn)).status, 200, "a target that is away is taken")
    written = storm(cluster, bucket, writes)
    shown = until("the target is said to fail", lambda: (row := target_shown(cluster, name))["error"] and row["gateway"] and row)
    equal((shown["waiting"], shown["delivered"]), (writes, 0), "while it is away")
    receiver.start()
    holder = until("delivery begins", lambda: (row := target_shown(cluster, name))["waiting"] < writes and row)["gateway"]
    cluster.tool("kill", holder)
    until("nothing waits", lambda: target_shown(cluster, name)["waiting"] == 0, 300)
    cluster.tool("start", holder)
    repeats = arrivals_check(receiver.messages(), written)
    print(f"  {name}: {writes} events, {repeats} repeats", flush=True)
