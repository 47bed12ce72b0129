#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The overview of a new and of a growing store, and its usage and cost."""
import csv
import datetime
import json
import re

from tests.console.console_world import equal, expect, run_cases, true, until
from tests.harness.preload import shifted_clock
from tests.harness.s3http import S3
from tests.harness.server_world import World

MIB = 1 << 20
BUCKETS = ("backups", "photos", "warehouse", "logs", "models", "website", "invoices")
FORMULA = "=1+1,@A1"


def an_empty_store_leads_to_its_first_bucket(world):
    store = world.server(disks=3)
    page = world.open(store)
    first_bucket = page.get_by_role("link", name="Create your first bucket")
    expect(first_bucket).to_be_visible()
    expect(page.get_by_text("A forecast appears after six hours of use.")).to_be_visible()
    expect(page.get_by_text("directories on one file system")).to_be_visible()
    world.check(page, "overview-empty")
    first_bucket.click()
    page.get_by_role("dialog").get_by_role("textbox").first.fill("photos")
    page.keyboard.press("Enter")
    expect(page.get_by_role("dialog")).to_have_count(0)
    equal(store.admin_request("GET", "status")["buckets"], 1, "buckets")
    world.go(page, "usage")
    expect(page.get_by_text("Nothing was stored in this period")).to_be_visible()
    world.go(page, "overview")
    expect(page.get_by_role("link", name="Upload files")).to_be_visible()

    s3 = store.s3()

    def traffic_is_shown():
        s3.put("photos", "a", bytes(1000))
        s3.get("photos", "missing")
        return page.get_by_role("listitem").filter(has_text=re.compile(r"^(All requests|In|Client \(4xx\))[0.]*[1-9]")).count() == 3
    until("the charts show requests, throughput and errors", traffic_is_shown)
    page.get_by_role("button", name="Hide these steps").click()
    expect(page.get_by_text("Get started")).to_have_count(0)

    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "cairn:StatusRead", "Resource": "*"}]}
    store.admin_request("POST", "policies", {"name": "status", "policy": json.dumps(policy)})
    user = store.admin_request("POST", "users", {"name": "watcher", "account": "root", "policy": "status"})
    page = world.open(store, keys=(user["access_key"], user["secret_key"]))
    expect(page.get_by_role("main").get_by_role("heading")).to_have_text(["Overview", "The store is healthy.", "Capacity"])


def a_grown_server_is_upgraded_and_its_space_is_drawn(world):
    store = world.server(disks=3, args=["--erasure", "1+0"])
    s3 = store.s3()
    s3.request("PUT", "/photos", headers={"x-amz-bucket-object-lock-enabled": "true"})
    for _ in range(3):
        equal(s3.put("photos", "a", bytes(20 * MIB)).status, 200)
    store.args = ["--erasure", "2+1"]
    store.restart()
    page = world.open(store)
    expect(page.get_by_role("heading", name="photos (1+0)")).to_be_visible()
    page.get_by_role("button", name="Upgrade buckets").click()
    expect(page.get_by_role("dialog").get_by_role("row", name="photos")).to_have_text(re.compile(r"1\+0 to 2\+1\s*90"))
    world.check(page, "overview-upgrade")
    page.get_by_role("button", name="Start upgrade").click()
    until("the job is done", lambda: [job["state"] for job in store.admin_request("GET", "jobs", query="after=E0")["jobs"]] == ["done"])
    expect(page.get_by_role("heading", name="The store is healthy.")).to_be_visible()
    page.get_by_role("link", name="What uses the space?").click()
    for part, size in (("Current objects", 20), ("Old versions", 40), ("Parity", 30)):
        expect(page.get_by_role("row", name=part)).to_have_text(re.compile(rf"{part}\s*{size}(\.0)?\sMiB"))
    world.check(page, "cluster-space")


def store_with_history(world, hours_ago):
    """Runs the server with its clock set back by each of these hours, and adds an object to every bucket each time."""
    folder = world.cleanup.enter_context(World()).base
    store = world.server(disks=3, args=["--cost-per-gib-month", "730"], env=shifted_clock(folder, -3600 * hours_ago[0]))
    for hours, next_hours in zip(hours_ago, [*hours_ago[1:], 0], strict=True):
        when = datetime.datetime.now(datetime.UTC) - datetime.timedelta(hours=hours)
        store.ask("lifecycle", "confirm-day")
        s3 = store.s3()
        for rank, bucket in enumerate(BUCKETS):
            s3.request("PUT", f"/{bucket}", when=when)
            equal(s3.request("PUT", f"/{bucket}/{hours}", body=bytes(2 * MIB // (rank + 1)), when=when).status, 200, "an upload")
        store.ask("usage")  # A report takes a sample.
        store.extra_env["CLOCK_SHIFT_S"] = str(-3600 * next_hours)
        store.restart()
    return store


def export(page, choice):
    page.get_by_role("button", name="Export CSV").click()
    with page.expect_download() as download:
        page.get_by_role("menuitem", name=choice).click()
    with open(download.value.path(), encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def growth_is_forecast_priced_and_exported(world):
    store = store_with_history(world, [12, 8, 4])
    tenant = store.admin_request("POST", "users", {"name": FORMULA, "policy": "readwrite"})
    s3 = S3("127.0.0.1", store.port, tenant["access_key"], tenant["secret_key"])
    s3.make_bucket("rented")
    equal(s3.put("rented", "a", bytes(1000)).status, 200, "the tenant's upload")
    page = world.open(store)
    expect(page.get_by_text(re.compile(r"At [\d.]+ MiB a day"))).to_be_visible()
    world.check(page, "overview")

    page.get_by_role("link", name="Show usage").click()
    page.get_by_label("Period").select_option(label="Last 24 hours")
    expect(page.get_by_role("row").nth(1)).to_contain_text("backups6 MiB")
    expect(page.locator(".chart-legend li")).to_contain_text(list(BUCKETS[:6]))
    world.check(page, "usage")
    rows = export(page, "Totals for the period")
    reported = store.ask("usage", "--since", rows[0]["from"], "--until", rows[0]["until"])["usage"]
    for row, expected in zip(sorted(rows, key=lambda row: row["name"]), reported, strict=True):
        equal((list(row), row["name"], int(row["bytes"])), (list(expected), expected["name"], expected["bytes"]), "a row of the export")
        true(abs(float(row["cost"]) - expected["cost"]) < 1e-9, f"the cost in {row}")

    page.get_by_role("button", name="By account").click()
    page.get_by_role("link", name=FORMULA).click()
    page.get_by_role("button", name="Try a price").click()
    page.get_by_label("Price per GiB-month").fill("1460")
    page.keyboard.press("Enter")
    expect(page.get_by_text("At 1460 per GiB-month")).to_be_visible()
    page.get_by_role("button", name="Cost", exact=True).click()
    expect(page.get_by_text("Accumulated since")).to_be_visible()
    row = export(page, "One row per hour")[-1]
    equal((row["name"], row["cost"]), (f"'{FORMULA}", f"{2 * 1000 / 2**30:.12f}"), "the tenant's last hour")


def both_sites_are_shown(world):
    first, second = world.server(disks=1), world.server(disks=1)
    settings = {"url": f"http://127.0.0.1:{second.port}", "access-key": second.access, "secret-key": second.secret}
    first.admin_request("POST", "remotes", {"name": "far", "settings": settings})
    first.admin_request("POST", "site", {"remote": "far", "fence": True})
    page = world.open(first)
    for text in ("Primary, accepts writes", "Standby (far)"):
        expect(page.get_by_text(text)).to_be_visible()
    second.admin_request("POST", "site/promote", {"force": True})
    for text in ("Replaced, read-only", "Promoted (far)"):
        expect(page.get_by_text(text)).to_be_visible()
    page.locator("details", has_text="cairn site rejoin").locator("summary").click()
    expect(page.get_by_text("cairn site rejoin")).to_be_visible()
    world.check(page, "overview-sites")


if __name__ == "__main__":
    run_cases("console_overview", [an_empty_store_leads_to_its_first_bucket, growth_is_forecast_priced_and_exported,
                                   a_grown_server_is_upgraded_and_its_space_is_drawn, both_sites_are_shown])
