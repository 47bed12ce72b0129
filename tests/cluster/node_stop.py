#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""A storage node is stopped during an upload.

    tests/cluster/node_stop.py [CASE...]
"""
import http.client
import os

from tests.harness.counter import equal, true
from tests.harness.waiting import until
from tests.recovery.stores import MIB, Cluster, ok, run_cases

BODY = os.urandom(60 * MIB)  # one extent, and far more than socket buffers hold
FIRST_BYTES = 50 * MIB


def stop_during_upload(world):
    cluster = Cluster(world, disks=2, code="4+2")
    upload, node = http.client.HTTPConnection(cluster.endpoint()), cluster.nodes[0]
    headers = cluster.s3().sign("PUT", "/probe/large", "", {"content-length": str(len(BODY))}, "UNSIGNED-PAYLOAD")
    upload.request("PUT", "/probe/large", BODY[:FIRST_BYTES], headers)
    node.child.terminate()
    until("the node has begun to stop", lambda: "waits_for_uploads" in node.log() or not node.is_running())
    return cluster, node, upload


def the_node_finishes_its_shards(world):
    cluster, node, upload = stop_during_upload(world)
    ok(cluster.s3().put("probe", "later", BODY[:4 * MIB]))
    upload.send(BODY[FIRST_BYTES:])
    equal(upload.getresponse().status, 200, "the upload")
    equal(node.child.wait(), 0, "exit status")
    cluster.run("repair", "pause")
    cluster.nodes[1].kill()
    node.start().ready()
    until("the object can be read with this node's shards", lambda: cluster.s3().get("probe", "large").body == BODY)


def a_dead_gateway_does_not_prevent_the_stop(world):
    cluster, node, upload = stop_during_upload(world)
    cluster.gateways[0].kill()
    upload.close()
    equal(node.child.wait(), 0, "exit status")
    true("waits_for_uploads" in node.log(), "the node had no open shard")


if __name__ == "__main__":
    run_cases("node_stop", [the_node_finishes_its_shards, a_dead_gateway_does_not_prevent_the_stop])
