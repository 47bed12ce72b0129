#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Admin commands that wait for the gateways' caches do not hold up other commands.

Nothing here measures time. A case that needs two commands to overlap repeats until they have, and checks the result of every round.
"""
import contextlib
import itertools
import json
from concurrent.futures import ThreadPoolExecutor

from tests.harness.counter import equal, true
from tests.harness.s3http import S3
from tests.harness.waiting import until
from tests.recovery.stores import ACCESS, SECRET, Cluster, Single, ok, run_cases

USER_SECRET = "the-secret-of-a-user"


def request(address, method, path, query="", body=b"", keys=(ACCESS, SECRET)):
    host, port = address.split(":")
    with contextlib.closing(S3(host, int(port), *keys)) as link:
        return link.request(method, path, query, body)


def get(voter, path, query=""):
    return json.loads(ok(request(voter.admin, "GET", f"/admin/v1/{path}", query)).body)


def post(voter, path, **body):
    return ok(request(voter.admin, "POST", f"/admin/v1/{path}", body=json.dumps(body).encode()))


def is_gone(voter, kind, name):
    return request(voter.admin, "GET", f"/admin/v1/{kind}/show", f"name={name}").status == 404


def add_user(voter, name):
    post(voter, "users", name=name, policy="readwrite", access_key=f"key-of-{name}", secret_key=USER_SECRET)


def list_buckets(store, name):
    return request(store.endpoint(), "GET", "/", keys=(f"key-of-{name}", USER_SECRET)).status


def mc_remove(store, name):
    return ok(request(store.endpoint(), "DELETE", "/minio/admin/v3/remove-user", f"accessKey={name}"))


def small_cluster(world, voters=1):
    cluster = Cluster(world, voters=voters, nodes=0)
    cluster.gateways[0].ready()
    return cluster, cluster.leader()


def check_overlap(store, voter, remove):
    """Several deletions are stored, and the status has answered, before any of them is answered."""
    def remove_and_try(name):
        remove(name)
        equal(list_buckets(store, name), 403, "the key after the answer")

    def overlaps():
        names = ["ann", "bob", "eve"]
        for name in names:
            add_user(voter, name)
            equal(list_buckets(store, name), 200, "a new key")
        with ThreadPoolExecutor() as pool:
            calls = [pool.submit(remove_and_try, name) for name in names]
            until("the users are deleted", lambda: any(call.done() for call in calls) or
                  all(is_gone(voter, "users", name) for name in names))
            get(voter, "status")
            all_wait = not any(call.done() for call in calls)
        for call in calls:
            call.result()
        return all_wait
    until("the commands overlap", overlaps)


def commands_overlap_at_every_entrance(world):
    cluster, leader = small_cluster(world, voters=2)
    follower = next(voter for voter in cluster.voters if voter is not leader)
    check_overlap(cluster, leader, lambda name: post(leader, "users/delete", name=name))
    check_overlap(cluster, follower, lambda name: post(follower, "users/delete", name=name))
    check_overlap(cluster, leader, lambda name: mc_remove(cluster, name))


def a_namesake_keeps_its_own_limits(world):
    _, voter = small_cluster(world)
    numbers = itertools.count(100)

    def limits():
        return ([row["max_objects"] for row in get(voter, "quotas")["quotas"]],
                [row["requests_per_second"] for row in get(voter, "rates")["rates"]])

    def limit():
        number = next(numbers)
        post(voter, "quotas", scope="user", name="ann", max_objects=number)
        post(voter, "rates", scope="key", name="key-of-ann", requests_per_second=number)
        return [number], [number]

    def replace(remove, create, keeps_quota):
        before = limit()
        with ThreadPoolExecutor() as pool:
            call = pool.submit(remove)
            until("the key is deleted", lambda: call.done() or is_gone(voter, "keys", "key-of-ann"))
            still_limited = limits() == before
            create()
            equal(limits(), (before[0] if keeps_quota else [], []), "inherited limits")
            wanted = limit()
            overlapped = not call.done()
        call.result()
        equal(limits(), wanted, "the namesake's limits")
        return overlapped and still_limited

    add_user(voter, "ann")
    until("a user is replaced", lambda: replace(lambda: post(voter, "users/delete", name="ann"), lambda: add_user(voter, "ann"), False))
    until("a key is replaced", lambda: replace(lambda: post(voter, "keys/delete", access_key="key-of-ann"),
                                               lambda: post(voter, "keys", user="ann", access_key="key-of-ann", secret_key=USER_SECRET),
                                               True))
    post(voter, "users/delete", name="ann")
    equal(limits(), ([], []), "the limits of a deleted user")


def a_stop_waits_for_pending_answers(world):
    cluster, voter = small_cluster(world)
    for process, remove in ((cluster.gateways[0], lambda: mc_remove(cluster, "ann")),
                            (voter, lambda: post(voter, "users/delete", name="ann"))):
        add_user(voter, "ann")
        post(voter, "rates", scope="key", name="key-of-ann", requests_per_second=5)
        with ThreadPoolExecutor() as pool:
            call = pool.submit(remove)
            until("the user is deleted", lambda: is_gone(voter, "users", "ann"))
            process.child.terminate()
        call.result()
        equal(process.child.wait(), 0, process.log())
        process.start().ready()
        equal(get(voter, "rates")["rates"], [], "rates after the restart")


def a_gateway_lists_webhooks_without_a_voter(world):
    cluster, voter = small_cluster(world)
    post(voter, "targets", name="hook", kind="webhook", settings={"url": f"http://{cluster.endpoint()}/unused"})
    ok(request(cluster.endpoint(), "GET", "/minio/admin/v3/get-config-kv", "key=notify_webhook%3Ahook"))


def a_single_server_refuses_and_applies(world):
    server = Single(world, "one", 1).up()
    for address, path in ((server.admin, "/admin/v1/users/delete"), (server.listen, "/minio/admin/v3/service")):
        equal(request(address, "POST", path, keys=(ACCESS, "wrong")).status, 403, path)
    equal(request(server.admin, "POST", "/admin/v1/users/delete", body=b"{").status, 400, "a malformed body")
    for remove in (lambda: post(server, "users/delete", name="ann"), lambda: mc_remove(server, "ann")):
        add_user(server, "ann")
        equal(list_buckets(server, "ann"), 200, "a new key")
        remove()
        equal(list_buckets(server, "ann"), 403, "the key after the answer")
    true(server.is_running(), server.log())


if __name__ == "__main__":
    run_cases("admin_waits", [commands_overlap_at_every_entrance, a_namesake_keeps_its_own_limits, a_stop_waits_for_pending_answers,
                              a_gateway_lists_webhooks_without_a_voter, a_single_server_refuses_and_applies])
