#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""An operator's work in the console: finding and repairing a lost disk, draining, jobs, the trace and the audit log."""
import json
import os
import re
import shutil

from tests.console.console_world import equal, expect, run_cases, true, until
from tests.harness.s3http import S3

CONTENT = bytes(range(256)) * 4096
OBJECT_COUNT = 8
HOSTILE_KEY = "<img src=x onerror=alert(1)>\"'\u202e" + "k" * 990


def fill(store):
    s3 = store.s3()
    equal(s3.make_bucket("photos").status, 200, "the bucket")
    for number in range(OBJECT_COUNT):
        equal(s3.put("photos", f"{number}.jpg", CONTENT).status, 200, "an upload")


def check_whole(store):
    equal(store.admin_request("GET", "status")["degraded_stripes"], 0, "degraded stripes")
    s3 = store.s3()
    true(all(s3.get("photos", f"{number}.jpg").body == CONTENT for number in range(OBJECT_COUNT)), "the objects are intact")


def delete_directory(path):
    """It is renamed first, because the server may create files in it meanwhile."""
    os.rename(path, f"{path}.deleted")
    shutil.rmtree(f"{path}.deleted")


def disks(store):
    return store.admin_request("GET", "disks")["disks"]


def user_keys(store, name, policy):
    user = store.admin_request("POST", "users", {"name": name, "account": "root", "policy": policy})
    return user["access_key"], user["secret_key"]


def button(scope, name):
    return scope.get_by_role("button", name=name, exact=True)


def link(scope, name):
    return scope.get_by_role("link", name=name, exact=True)


def question(page):
    return page.get_by_role("dialog", name=re.compile(r"\?$"))


def agree(page, label):
    button(question(page), label).click()
    expect(question(page)).to_have_count(0)


def press_and_agree(page, label):
    button(page, label).click()
    agree(page, label)


def a_deleted_disk_is_found_and_replaced(world):
    store = world.server()
    fill(store)
    lost = max(disks(store), key=lambda disk: disk["shards"])
    page = world.open(store, keys=user_keys(store, "on-call", "cairn/OnCall"))
    health = page.get_by_role("region", name="Health")
    expect(health).to_contain_text("The store is healthy.")
    expect(health).to_contain_text("The store survives the loss of 2 disks.")
    delete_directory(lost["path"])
    expect(health.get_by_role("heading")).to_have_text(f"The store is degraded: the disk {lost['path']} is offline.")
    expect(health).to_contain_text("Its directory was deleted")
    expect(button(health, "Rebuild now")).to_have_count(0)
    world.check(page, "overview-degraded")

    observer = world.open(store, "cluster", keys=user_keys(store, "observer", "cairn/Observer"))
    expect(observer.get_by_text("Ask an operator who may repair the store.")).to_be_visible()
    expect(link(observer, "Live trace")).to_have_count(0)
    world.check(observer, "cluster-six-disks")
    link(observer, "Redundancy").click()
    expect(observer.get_by_role("row", name="4+2")).to_contain_text("1 disk")
    expect(button(observer, "Run check")).to_have_count(0)
    world.check(observer, "cluster-redundancy")
    observer.close()

    link(health, "Replace disk").click()
    directory = page.get_by_label("Directory of the new disk")
    expect(directory).to_have_value(lost["path"])
    directory.fill(next(path for path in store.disks if path != lost["path"]))
    directory.press("Enter")
    expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("is not empty")
    world.check(page, "cluster-replace")
    directory.fill(lost["path"])
    directory.press("Enter")
    expect(health).to_contain_text("The store is healthy.")
    check_whole(store)
    true(lost["id"] not in [disk["id"] for disk in disks(store)], "the old disk is retired")
    equal([disk["filesystem"] for disk in disks(store)], [disks(store)[0]["filesystem"] or "known"] * 6, "the disks' file systems")

    mirrors = [mirror["path"] for mirror in store.admin_request("GET", "status")["mirrors"]]
    for path in sorted(store.disks, key=mirrors.count)[:3]:  # The metadata must survive to report the loss.
        delete_directory(path)
    expect(health.get_by_role("heading")).to_contain_text("cannot be read")
    expect(link(health, "Replace disk")).to_have_count(0)
    world.check(page, "overview-unreadable")
    link(health, "Find affected objects").click()
    button(page, "Run check").click()
    expect(page.get_by_role("table", name="Findings")).to_contain_text(".jpg")
    store.kill()
    expect(health).to_contain_text("The store's health is unknown.")


def rebuild_and_replace(world, store, page):
    health = page.get_by_role("region", name="Health")
    expect(health).to_contain_text("The store is healthy.")
    lost = until("a disk reports shards", lambda: next((disk for disk in disks(store) if disk["shards"]), None))
    delete_directory(lost["path"])
    expect(health.get_by_role("heading")).to_have_text(f"The store is degraded: the disk {lost['path']} on {lost['node']} is offline.")
    expect(health).to_contain_text("Its directory was deleted")
    page.get_by_role("link", name="Disks online").click()
    expect(page.get_by_role("row", name="voter1")).to_contain_text("Online")
    world.check(page, "cluster-zones")
    press_and_agree(page, "Rebuild now")
    expect(health).to_contain_text("All data has full redundancy, but")
    check_whole(store)

    page.get_by_role("link", name="Failed").click()
    expect(page.get_by_role("dialog")).to_contain_text(lost["id"])
    world.check(page, "cluster-disk")
    link(page.get_by_role("dialog"), "Replace disk").click()
    expect(page.get_by_role("dialog")).to_contain_text("does not exist")
    os.mkdir(lost["path"])
    button(page, "Replace and rebuild").click()
    expect(health).to_have_count(0)
    equal([disk["state"] for disk in disks(store)], ["online"] * 8, "the disks")


def drain_and_remove_node(world, store, page):
    def state():
        return next(node["state"] for node in store.admin_request("GET", "nodes")["nodes"] if node["name"] == "node4")
    link(page, "node4").click()
    press_and_agree(page, "Start maintenance")
    equal(state(), "maintenance", "the node")
    press_and_agree(page, "Return to service")
    button(page, "Drain node").click()
    expect(question(page)).to_contain_text("Data to move")
    equal(state(), "in", "the node before the answer")
    world.check(page, "cluster-drain")
    agree(page, "Drain node")
    expect(page.get_by_text("This node holds no data.")).to_be_visible()
    equal(store.admin_request("POST", "nodes/state", {"node": "node4", "state": "draining", "dry_run": True})["shards_on_it"], 0,
          "shards left")
    store.tool("kill", "node4")
    expect(page.get_by_role("region", name="Health")).to_contain_text("the node node4 is not responding")
    press_and_agree(page, "Remove node")
    equal(state(), "removed", "the node")
    check_whole(store)


def a_cluster_is_repaired_and_drained(world):
    store = world.cluster(nodes=4, disks=2)
    fill(store)
    page = world.open(store, keys=user_keys(store, "on-call", "cairn/OnCall"))
    rebuild_and_replace(world, store, page)
    drain_and_remove_node(world, store, page)

    button(page, "List").click()
    page.get_by_role("table", name="Disks").get_by_role("link").first.click()
    press_and_agree(page, "Drain disk")
    expect(page.get_by_role("dialog")).to_contain_text("Drained")
    press_and_agree(page, "Remove disk")
    equal(len(disks(store)), 5, "disks")
    link(page, "Redundancy").click()
    expect(page.get_by_text("Loss of a zone")).to_be_visible()
    expect(page.get_by_text("One more failure can stop the store").first).to_be_visible()  # it has one voter
    store.tool("kill", "voter1")
    expect(page.get_by_role("region", name="Health")).to_contain_text("The store's health is unknown.")


def replace_machine(world, store, page, name):
    health, box = page.get_by_role("region", name="Health"), page.locator(".cluster-node", has_text=name)
    store.running[name].kill()
    expect(health.get_by_role("heading")).to_contain_text(f"the machine {name} is not responding")
    expect(box.locator(".badge").first).to_have_text("Offline")
    world.check(page, "cluster-machine-offline")
    link(health, "Show machine").click()
    world.check(page, "cluster-machine")
    button(page, "Replace machine").click()
    expect(question(page)).to_contain_text("only if its disks are lost")
    equal(store.listed()[name]["state"], "offline", "the machine before the answer")
    agree(page, "Replace machine")
    expect(page.get_by_role("dialog")).to_contain_text("Start a machine with this name")
    page.keyboard.press("Escape")
    store.give_new_disks(name)
    store.start_machine(name)
    expect(health.get_by_role("heading")).to_contain_text(f"the machine {name} was replaced")
    expect(box).to_have_count(1)
    world.check(page, "cluster-machine-replaced")


def machines_are_replaced_and_removed(world):
    store = world.machines(4, "--erasure", "2+1")
    name = store.names[-1]
    fill(store)
    observer = world.open(store, f"cluster?node={name}", keys=user_keys(store, "observer", "cairn/Observer"))
    expect(observer.get_by_role("dialog")).to_contain_text("Gateway")
    expect(button(observer, "Remove machine")).to_have_count(0)
    observer.close()

    page = world.open(store, "cluster")
    for role, count in (("Storage", 4), ("Gateway", 4), ("Metadata voter", 2), ("Metadata leader", 1)):
        expect(page.get_by_role("list", name="Roles").get_by_text(role, exact=True)).to_have_count(count)
    world.check(page, "cluster-machines")
    store.ask("repair", "pause")  # so that the old machine is still listed beside the new one
    replace_machine(world, store, page, name)
    store.ask("repair", "resume")
    expect(page.get_by_role("region", name="Health")).to_have_count(0)

    name = store.names[1]
    link(page, name).click()
    expect(button(page, "Replace machine")).to_have_count(0)
    button(page, "Remove machine").click()
    expect(question(page)).to_contain_text("Data to move")
    equal(store.listed()[name]["state"], "online", "the machine before the answer")
    world.check(page, "cluster-machine-remove")
    agree(page, "Remove machine")
    expect(page.get_by_text("That machine is no longer part of the cluster.")).to_be_visible()
    link(page, store.names[0]).click()
    button(page, "Remove machine").click()
    expect(page.get_by_text("would not survive the loss of a machine")).to_be_visible()
    check_whole(store)


def repair_and_jobs_are_controlled(world):
    store = world.server(disks=3)
    fill(store)
    page = world.open(store, "cluster/redundancy")
    button(page, "Run check").click()
    expect(page.get_by_text("found no problem")).to_be_visible()
    button(page, "Scrub all disks").click()
    expect(page.get_by_text("The scrub has started.")).to_be_visible()
    link(page, "Repair and jobs").click()
    expect(page.get_by_text("There are no jobs")).to_be_visible()
    for stop, start, route, flag in (("Pause repair", "Resume repair", "repair", "paused"),
                                     ("Stop rebalancing", "Start rebalancing", "rebalance", "stopped")):
        press_and_agree(page, stop)
        equal(store.admin_request("GET", route)[flag], True, stop)
        button(page, start).click()
        expect(button(page, stop)).to_be_visible()
        equal(store.admin_request("GET", route)[flag], False, start)

    s3 = store.s3()
    for number in range(600):  # At one object a second, the job outlasts the case.
        s3.put("photos", f"small/{number}", b"x")
    job = store.admin_request("POST", "jobs", {"kind": "verify", "source": {"bucket": "photos"}, "rate": 1})
    equal(job["total"], 600 + OBJECT_COUNT, "the objects that the job expects")
    expect(page.get_by_role("row", name="verify")).to_contain_text(re.compile(r"About \d+ \w+"))
    world.check(page, "cluster-jobs")
    page.get_by_role("link", name="verify").click()
    for label, state in (("Pause", "paused"), ("Resume", "running")):
        button(page, label).click()
        expect(page.get_by_role("dialog")).to_contain_text(state.title())
    press_and_agree(page, "Cancel job")
    until("the job is canceled", lambda: store.admin_request("GET", "jobs/show", query=f"name={job['id']}")["state"] == "canceled")
    world.go(page, "cluster/audit")
    expect(page.get_by_text("No audit file is kept")).to_be_visible()


def a_denied_request_is_traced_and_explained(world):
    store = world.server(disks=1)
    store.args += ["--audit-file", f"{store.base}/audit.json"]
    store.restart()
    policy = {"Version": "2012-10-17", "Statement": [{"Sid": "NoReading", "Effect": "Deny", "Action": "s3:GetObject", "Resource": "*"}]}
    store.admin_request("POST", "policies", {"name": "locked-out", "policy": json.dumps(policy)})
    analyst = S3("127.0.0.1", store.port, *user_keys(store, "analyst", "locked-out"))
    page = world.open(store, "cluster/trace")
    expect(page.get_by_text("Waiting for requests")).to_be_visible()
    fill(store)
    equal(analyst.get("photos", HOSTILE_KEY).status, 403, "the analyst's request")
    denied = page.get_by_role("row", name="AccessDenied")
    expect(denied).to_contain_text("<img src=x onerror=alert(1)>\"'⟨U+202E⟩")
    expect(page.get_by_role("row", name="PutObject")).to_have_count(OBJECT_COUNT)
    world.check(page, "cluster-trace")

    page.get_by_label("Status").select_option("403")
    expect(page.get_by_text("Waiting for requests")).to_be_visible()
    s3 = store.s3()
    for _ in range(120):
        s3.stat("photos", "0.jpg")
    analyst.get("photos", "0.jpg")
    expect(page.get_by_role("row", name="0.jpg")).to_have_count(1)
    until("both refusals are logged", lambda: len(store.admin_request("GET", "audit", query="user=analyst")["records"]) == 2)
    button(page, "Pause").click()
    denied.get_by_role("button").click()
    link(page, "Find out why it was denied").click()
    page.get_by_role("table", name="Audit records").get_by_role("button").click()
    expect(page.get_by_role("dialog")).to_contain_text("s3:GetObject was denied by statement 1 (NoReading) of the policy locked-out.")
    expect(link(page, "Open in the simulator")).to_have_attribute("href", re.compile("user=analyst&action=s3%3AGetObject"))
    world.check(page, "cluster-audit-record")

    world.go(page, "cluster/audit?operation=Head")
    button(page, "Search older records").click()
    expect(page.get_by_text("120 records, newest first")).to_be_visible()
    page.get_by_label("Operation contains").fill("")
    page.get_by_label("User or access key").fill("analyst")
    button(page, "Search").click()
    expect(denied).to_have_count(2)
    world.check(page, "cluster-audit")
    page.get_by_label("Until").fill("2020-01-01T00:00")
    button(page, "Search").click()
    expect(page.get_by_text("No record matches")).to_be_visible()


def mock_large_cluster(page, status, node_count=64, each=64):
    """A mock of many nodes and disks, made from a real status."""
    nodes = [{"id": f"n{number}", "name": f"s{number}", "role": "storage-node", "state": "draining" if number == 9 else "in",
              "zone": f"zone-{number // 16}", "rack": f"rack-{number // 4}", "address": "", "version": status["version"],
              "heartbeat_age_seconds": 90 if number == 6 else 0} for number in range(node_count)]
    many = [{**status["disks"][0], "id": f"{number:032x}", "node": f"s{number // each}", "path": f"/mnt/d{number % each}", "shards": 1,
             "filesystem": None, "total_bytes": 100 << 37, "free_bytes": (8 if number == 70 else 30 + number * 7 % 31) << 37,
             "state": "absent" if number // each == 6 or number == 4000 else "online"} for number in range(node_count * each)]
    answers = {"status": {**status, "links": {}, "disks": many}, "nodes": {"nodes": nodes}, "metadata": {"members": []}}
    page.route(re.compile("/admin/v1/(status|nodes|metadata)$"),
               lambda route: route.fulfill(json=answers[route.request.url.rpartition("/")[2]]))


def one_bad_disk_is_found_among_4096(world):
    store = world.server(disks=1)
    page = world.open(store, "cluster/audit")
    mock_large_cluster(page, store.admin_request("GET", "status"))
    link(page, "Disks").click()
    expect(page.locator("[data-disk]")).to_have_count(4096)
    true(page.evaluate("document.body.scrollHeight / innerHeight") < 4, "the drawing takes only a few screens")
    true(page.locator("main a").count() < 150, "the keyboard stops at nodes, and not at each disk")
    page.get_by_label("Needs attention").check()
    expect(page.locator(".cluster-node-name")).to_have_text(["s1", "s6", "s9", "s62"])
    world.check(page, "cluster-dense")
    page.get_by_title("/mnt/d32 on s62: Offline").click()
    expect(page.get_by_role("dialog", name="/mnt/d32")).to_be_visible()
    page.keyboard.press("Escape")
    page.get_by_label("Find a zone, node or disk").fill("rack-15")
    expect(page.locator(".cluster-node-name")).to_have_text(["s62"])
    link(page, "s62").press("Enter")
    expect(page.get_by_role("dialog").get_by_role("row").nth(1)).to_contain_text("/mnt/d32")


def troubled_nodes_come_first_among_1024(world):
    store = world.server(disks=1)
    page = world.open(store, "cluster/audit")
    mock_large_cluster(page, store.admin_request("GET", "status"), 1024, 32)
    link(page, "Disks").click()
    names = page.get_by_role("table", name="Nodes").get_by_role("link")
    expect(names).to_have_count(25)
    equal(names.all_inner_texts()[:5], ["s6", "s125", "s2", "s9", "s0"], "the order of the nodes")
    world.check(page, "cluster-nodes")
    page.get_by_label("Needs attention").check()
    expect(page.locator("[data-disk]")).to_have_count(4 * 32)


def disks_and_classes_get_a_medium(world):
    store = world.server(disks=6)
    store.admin_request("POST", "disks/medium", {"medium": "hdd", "disks": ["*"]})
    page = world.open(store, "cluster")
    page.locator(".cluster-tile").first.click()
    page.get_by_role("button", name="Set medium").click()
    page.get_by_role("combobox", name="Medium").select_option("nvme")
    page.get_by_role("button", name="Save medium").click()
    expect(page.get_by_role("combobox", name="Medium")).to_have_count(0)
    page.keyboard.press("Escape")
    expect(page.get_by_role("table", name="Media").get_by_role("row", name="HDD")).to_contain_text("5 of 5")
    world.check(page, "cluster-media")
    link(page, "Storage classes").click()
    page.get_by_role("button", name="Add local class").click()
    page.get_by_label("Name").fill("COLD")
    page.get_by_label("Erasure scheme").fill("3+2")
    page.get_by_label("Medium").select_option("nvme")
    page.get_by_role("button", name="Save class").click()
    expect(page.get_by_role("dialog")).to_contain_text("needs 5 nvme disks, and the store has 1")
    page.get_by_label("Medium").select_option("hdd")
    page.get_by_role("button", name="Save class").click()
    expect(page.get_by_role("row", name="COLD")).to_contain_text("HDD")
    page.get_by_role("button", name="Actions for STANDARD").click()
    page.get_by_role("menuitem", name="Edit").click()
    page.get_by_label("Erasure scheme").fill("2+2")
    page.get_by_role("button", name="Save class").click()
    expect(page.get_by_role("row", name="STANDARD")).to_contain_text("2+2")


if __name__ == "__main__":
    run_cases("console_cluster", [a_deleted_disk_is_found_and_replaced, a_cluster_is_repaired_and_drained, repair_and_jobs_are_controlled,
                                  a_denied_request_is_traced_and_explained, one_bad_disk_is_found_among_4096,
                                  troubled_nodes_come_first_among_1024, disks_and_classes_get_a_medium, machines_are_replaced_and_removed])
