#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""What one tenant's costliest legal requests do to another tenant's latency, and what stalled clients do to memory.

    tests/tenants/bench.py [memory] [readers] [latency]

A benchmark: run it on an idle machine. Quiet and loaded rounds alternate.
"""
import contextlib
import os
import resource
import socket
import statistics
import sys
import time

from tests.harness.form import Form
from tests.harness.process import FORKING
from tests.harness.server_world import World
from tests.tenants.gate import BODY_BYTES, COSTLY, LONG_KEY
from tests.tenants.tenant_world import allow, deny, equal, link, member, open_bucket, outcome, policy, true, two_tenants, until

ROUNDS = 3
GETS, DELETES = 4000, 10  # a delete waits until every gateway has it; of so few, the p99 is nearly the slowest
GOAL = 3
CONNECTIONS = 20000
CHART_LIMIT_MIB = 1024


def p99_ms(call, count, prepare=lambda: None):
    times = []
    for _ in range(count):
        prepared = prepare()
        began = time.perf_counter()
        call(prepared)
        times.append(time.perf_counter() - began)
    return statistics.quantiles(times, n=100, method="inclusive")[98] * 1000


def loads(acme):
    """For each protocol, a function that connects and returns the request to repeat."""
    acme.s3.create_bucket(Bucket="acmes")
    acme.s3.put_object(Bucket="acmes", Key=LONG_KEY, Body=b"data")
    costly = policy(allow("s3:*"), *[deny("s3:*", COSTLY)] * 4)
    reader = member(acme, "reader", allow("s3:*"), *[deny("s3:*", COSTLY)] * 4)
    acme.iam.put_user_policy(UserName="reader", PolicyName="more", PolicyDocument=costly)
    filler = link(acme)
    for number in range(1000):
        equal(filler.request("PUT", f"/acmes/{number}{LONG_KEY}").status, 200, "PUT")
    parts = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{number:032}</ETag></Part>" for number in range(1, 10001))
    upload = acme.s3.create_multipart_upload(Bucket="acmes", Key="k")["UploadId"]
    kms = acme.client("kms")
    for _ in range(300):
        kms.create_key(Description="d" * 8000)

    def s3(caller, status, *request):
        def connect():
            raw = link(caller)
            return lambda: equal(raw.request(*request).status, status, "the costly request")
        return connect

    def of(service, action, **arguments):
        def connect():
            call = getattr(acme.client(service), action)
            return lambda: equal(outcome(call, **arguments), "ok", action)
        return connect

    return {"S3 policies": s3(reader, 200, "GET", f"/acmes/{LONG_KEY}"),
            "S3 listings": s3(acme, 200, "GET", "/acmes", "list-type=2"),
            "S3 documents": s3(acme, 400, "POST", "/acmes/k", f"uploadId={upload}",
                               f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()),
            "IAM": of("iam", "simulate_custom_policy", PolicyInputList=[costly] * 2, ActionNames=["s3:GetObject"], MaxItems=1000,
                      ResourceArns=[f"arn:aws:s3:::b/{number}{LONG_KEY}" for number in range(40)]),
            "STS": of("sts", "get_federation_token", Name="guest", Policy=policy(deny("s3:*", COSTLY[:85]))),
            "KMS": of("kms", "list_keys", Limit=1000)}


def repeat(connect, sent):
    os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))  # a real client would not use the server's cores
    request = connect()
    while True:
        request()
        sent.value += 1


@contextlib.contextmanager
def under(connect, clients=4):
    sent = FORKING.Value("q", 0, lock=False)
    processes = [FORKING.Process(target=repeat, args=(connect, sent), daemon=True) for _ in range(clients)]
    for process in processes:
        process.start()
    try:
        until("the load runs", lambda: sent.value >= 2 * clients)
        yield
        true(all(process.is_alive() for process in processes), "a client of the load has failed")
    finally:
        for process in processes:
            process.kill()
            process.join()


def latency(world):
    _, acme, beta = two_tenants(world)
    beta.s3.create_bucket(Bucket="betas")
    beta.s3.put_object(Bucket="betas", Key="k", Body=b"data")
    beta.iam.create_user(UserName="user")

    def measure():
        raw = link(beta)
        return (p99_ms(lambda _: equal(raw.get("betas", "k").status, 200, "GET"), GETS),
                p99_ms(lambda key: beta.iam.delete_access_key(UserName="user", AccessKeyId=key), DELETES,
                       lambda: beta.iam.create_access_key(UserName="user")["AccessKey"]["AccessKeyId"]))

    missed = []
    for protocol, connect in loads(acme).items():
        rounds = []
        for _ in range(ROUNDS):
            quiet = measure()
            with under(connect):
                rounds.append((quiet, measure()))
        for at, name in enumerate(("GET", "DeleteAccessKey")):
            ratios = sorted(loaded[at] / quiet[at] for quiet, loaded in rounds)
            print(f"{name} beside {protocol}: p99 is {statistics.median(ratios):.1f} times the quiet "
                  f"{statistics.median(quiet[at] for quiet, _ in rounds):.2f} ms ({ratios[0]:.1f} to {ratios[-1]:.1f})", flush=True)
            if statistics.median(ratios) > GOAL:
                missed.append(f"{name} beside {protocol}")
    equal(missed, [], f"more than {GOAL} times")


def connections_allowed(wanted):
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    return min(wanted, files - 100)


def peak_resident_mib(up):
    with open(f"/proc/{up.process.pid}/status", encoding="utf-8") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) // 1024


def readers(world):
    """Downloads whose clients never read. CAIRN_BINARY names another program to compare with."""
    world.form = Form.SERVER
    count = connections_allowed(CONNECTIONS // 2)
    up, acme, _ = two_tenants(world)
    open_bucket(acme, "bucket", "s3:GetObject")
    acme.s3.put_object(Bucket="bucket", Key="k", Body=os.urandom(24 << 20))
    with contextlib.ExitStack() as connections:
        for _ in range(count):
            connection = connections.enter_context(socket.create_connection(("127.0.0.1", up.port), timeout=120))
            connection.sendall(b"GET /bucket/k HTTP/1.1\r\nHost: h\r\n\r\n")
        time.sleep(60)
        print(f"{count} stopped readers, for a minute: at most {peak_resident_mib(up)} MiB resident")


def memory(world):
    world.form = Form.SERVER
    count = connections_allowed(CONNECTIONS)
    up, _, _ = two_tenants(world)
    head = f"POST / HTTP/1.1\r\nHost: h\r\nContent-Type: application/x-www-form-urlencoded\r\nContent-Length: {BODY_BYTES}\r\n\r\n"
    with contextlib.ExitStack() as connections:
        for _ in range(count):
            connection = connections.enter_context(socket.create_connection(("127.0.0.1", up.port), timeout=120))
            with contextlib.suppress(ConnectionError):  # the server may have refused it already
                connection.sendall(head.encode() + b"x" * (BODY_BYTES - 1))
        peak_mib = peak_resident_mib(up)
    print(f"{count} half-sent bodies: at most {peak_mib} MiB resident")
    true(peak_mib < CHART_LIMIT_MIB, f"the chart gives a gateway {CHART_LIMIT_MIB} MiB")


if __name__ == "__main__":
    benchmarks = {"memory": memory, "readers": readers, "latency": latency}
    for chosen in sys.argv[1:] or benchmarks:
        with World() as new_world:
            benchmarks[chosen](new_world)
