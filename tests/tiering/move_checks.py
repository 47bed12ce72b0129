"""What the tests of moves and of the collector observe."""
import concurrent.futures
import contextlib

from tests.cluster.cluster_world import await_checks
from tests.harness.store_client import read_metric
from tests.tiering.tier_world import equal, is_probe, until


def only(verb):
    """A condition for the link."""
    return lambda method, path: method == verb and not is_probe(path)


def start_move(store, source="bucket", to="COLD"):
    """Returns the job's number, as text."""
    return str(store.ask("batch", "change-class", f"s3://{source}", "--class", to, "--all-versions")["id"])


def put_many(store, count, size, prefix="small/"):
    keys = [f"{prefix}{number:05}" for number in range(count)]
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        return dict(zip(keys, pool.map(lambda key: store.put(key, size), keys), strict=True))


def delete_all(store, keys, bucket="bucket"):
    keys = list(keys)
    for first in range(0, len(keys), 1000):
        store.boto.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key} for key in keys[first:first + 1000]]})


def classes(store, bucket="bucket"):
    """(key, class) of all versions."""
    pages = store.boto.get_paginator("list_object_versions").paginate(Bucket=bucket)
    return [(row["Key"], row["StorageClass"]) for page in pages for row in page.get("Versions", [])]


def assert_class(store, name, bucket="bucket"):
    equal({found for _, found in classes(store, bucket)}, {name}, "classes")


def assert_bodies(store, bodies, bucket="bucket"):
    equal([key for key, body in bodies.items() if store.get(key, bucket) != body], [], "objects that differ")


def await_no_local_data(store):
    until("all local extents are freed", lambda: read_metric(store.admin, "cairn_extents") == 0)


def await_bundles(store, remote, count):
    """Both the remote and the metadata have exactly so many."""
    until(lambda: f"{count} bundles: {remote.bundles()}, {store.tier()}", lambda: len(remote.bundles()) == store.tier()["bundles"] == count)


def is_ownership_known(admin):
    with contextlib.suppress(KeyError):
        return read_metric(admin, "cairn_tier_owned") + read_metric(admin, "cairn_tier_deletions_held") > 0
    return False


def await_sweeps(admin):
    """Until the collector has had the passes that it needs to close, date and delete a bundle."""
    until("the store knows whether it may delete", lambda: is_ownership_known(admin))
    await_checks(admin, "cairn_tier_sweeps_total", 5)


def await_held(remote):
    """Returns the key of the bundle whose request the link holds."""
    return until("a request is held", lambda: list(remote.link.held))[0][1].removeprefix("/tier/")
