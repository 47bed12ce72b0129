#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The console where it is deployed: behind mapped ports and proxies, under a rate limit, without a leader, and in an odd locale.

    tests/console/deployment_cases.py [CASE...]
"""
import zipfile
from pathlib import Path

from tests.caching.proxies import Nginx
from tests.console.console_client import Console, busy_application, fetch
from tests.console.console_world import equal, expect, run_cases
from tests.console.files_page import BUCKET, button, choose, dialog, link, picture, with_bucket
from tests.harness.s3http import S3

OUTSIDE = "127.0.0.2"  # The server does not listen here, as it does not on the host of its container.
NO_ADDRESS = "This browser cannot use the S3 address"
FILES = {"notes.html": b"<script>alert(1)</script>", "dot.png": picture(), "paper.pdf": b"%PDF-1.4\n", "a/../b": b"dots"}


def behind_nginx(world, servers):
    """`servers` is given the proxy's port and returns its configuration."""
    nginx = world.cleanup.enter_context(Nginx())
    Path(nginx.path).write_text(servers(nginx.port))
    return nginx.start().port


def mapping(port, target, host="$http_host", is_probed=True):
    also = f"listen 127.0.0.1:{port};" if is_probed else ""  # There the test library sees that nginx has started.
    return f"server {{ listen {OUTSIDE}:{port}; {also} location / {{ proxy_pass {target}; proxy_set_header Host {host}; }} }}"


def open_at(world, store, port, route):
    page = world.visit(f"http://{OUTSIDE}:{port}/#/{route}")
    world.sign_in(page, store.keys)
    return page


def download(page, start):
    with page.expect_download() as event:
        start()
    return Path(event.value.path())


def ask_for_link(page, name):
    choose(page, f"Actions for {name}", "Share")
    button(page, "Create link").click()
    return dialog(page, f"Share {name}")


def mapped_ports_still_download_and_give_no_dead_link(world):
    store = world.server(disks=1)
    with_bucket(store, FILES)
    page = open_at(world, store, behind_nginx(world, lambda port: mapping(port, store.console_url)), "overview")
    expect(page.get_by_role("status").filter(has_text=NO_ADDRESS)).to_contain_text("--s3-url")
    world.check(page, "s3-address-overview")
    world.go(page, f"files/{BUCKET}")
    equal(download(page, lambda: choose(page, "Actions for notes.html", "Download")).read_bytes(), FILES["notes.html"])
    for name in ("notes.html", "dot.png"):
        page.get_by_role("checkbox", name=f"Select {name}").check()
    equal(len(zipfile.ZipFile(download(page, button(page, "Download").click)).namelist()), 2, "files in the archive")
    sharing = ask_for_link(page, "dot.png")
    expect(sharing.get_by_role("alert")).to_contain_text("No link was created")
    world.check(page, "s3-address-share")
    button(sharing, "Cancel").click()
    link(page, "dot.png").click()
    expect(page.get_by_alt_text("Preview of dot.png")).to_have_js_property("naturalWidth", 1)
    page.keyboard.press("Escape")
    link(page, "paper.pdf").click()
    expect(page.get_by_text("to open it.")).to_be_visible()
    page.keyboard.press("Escape")
    world.go(page, f"files/{BUCKET}/a/..")
    equal(download(page, lambda: choose(page, "Actions for b", "Download")).read_bytes(), b"dots")
    world.go(page, "keys")
    expect(page.get_by_text(NO_ADDRESS)).to_be_visible()


def another_store_or_a_changed_host_is_named(world):
    store, other = world.server(disks=1), world.server(disks=1)
    with_bucket(store, FILES)
    for target, host, words in ((other, "$http_host", "Something else answers there"), (store, "$proxy_host", "changes the Host header")):
        with Nginx() as nginx:
            Path(nginx.path).write_text(mapping(nginx.port, store.console_url) + mapping(store.port, target.url, host, False))
            page = open_at(world, store, nginx.start().port, f"files/{BUCKET}")
            sharing = ask_for_link(page, "dot.png")
            expect(sharing).to_contain_text(words)
            expect(sharing.get_by_role("alert")).to_contain_text("No link was created")


def with_the_address_set_links_work_and_can_be_revoked(world):
    store = world.server(disks=1)
    with_bucket(store, FILES)
    port = behind_nginx(world, lambda port: mapping(port, store.url))
    store.args += ["--s3-url", f"http://{OUTSIDE}:{port}"]
    store.restart()
    acme = store.ask("account", "create", "acme")
    tenant = S3("127.0.0.1", store.port, acme["access_key"], acme["secret_key"])
    equal([tenant.make_bucket("own").status, tenant.put("own", "dot.png", picture()).status], [200, 200])
    reader = store.ask("bucket", "allow", BUCKET, "--user", "reader", "--read", "--endpoint", store.url)
    for bucket, keys in ((BUCKET, store.keys), ("own", (acme["access_key"], acme["secret_key"])),
                         (BUCKET, (reader["access_key"], reader["secret_key"]))):
        page = world.open(store, f"files/{bucket}", keys)
        url = ask_for_link(page, "dot.png").get_by_label("Link", exact=True).input_value()
        expect(page.get_by_text(NO_ADDRESS)).to_have_count(0)
        equal((url.split("/")[2], fetch(url).body), (f"{OUTSIDE}:{port}", picture()), "the link")
        page.get_by_role("dialog").get_by_role("link", name="My share links").click()
        expect(page.get_by_role("row")).to_contain_text(["File", f"{bucket}/dot.png"])
        world.check(page, "share-links")
        button(page, "Revoke").click()
        button(page, "Revoke link").click()
        expect(page.get_by_text("You have no share links")).to_be_visible()
        equal(fetch(url).status, 403, "a revoked link")


def session_client(store, page):
    keys = page.evaluate("JSON.parse(sessionStorage['cairn:/:session']).keys")
    return Console(store.console_url, {"access_key": keys["accessKey"], "secret_key": keys["secretKey"], "session_token": keys["token"]})


def sign_out(page):
    page.get_by_role("button", name="Your account").click()
    page.get_by_role("menu").get_by_text("Sign out").click()
    expect(page.get_by_role("heading", name="Sign in to Cairn")).to_be_visible()


def a_rate_limit_makes_the_console_wait(world):
    store = world.server(disks=1)
    acme = store.ask("account", "create", "acme")
    tenant = S3("127.0.0.1", store.port, acme["access_key"], acme["secret_key"])
    equal([tenant.make_bucket("own").status, tenant.put("own", "notes", b"x").status], [200, 200])
    store.ask("rate", "set", "account", "acme", "--requests", "2")
    with busy_application(tenant):
        page = world.open(store, "buckets/own", (acme["access_key"], acme["secret_key"]))
        expect(page.get_by_role("heading", name="Versioning")).to_be_visible()
        world.go(page, "files/own")
        equal(download(page, lambda: choose(page, "Actions for notes", "Download")).read_bytes(), b"x")
        expect(page.get_by_role("alert")).to_have_count(0)
        session = session_client(store, page)
        sign_out(page)
    expect(page.get_by_text("could not revoke")).to_have_count(0)
    equal(session.outcome("RenewSession"), "ExpiredToken", "the session")


def a_sign_out_that_revokes_nothing_says_so(world):
    store = world.server(disks=1)
    user = store.admin_request("POST", "users", {"name": "reader", "account": "root"})
    page = world.open(store, "nowhere", (user["access_key"], user["secret_key"]))
    store.ask("user", "disable", "reader")
    sign_out(page)
    expect(page.get_by_text("could not revoke the session")).to_be_visible()


def without_a_leader_the_sign_in_page_says_so(world):
    store = world.cluster(voters=3)
    voters = [process["name"] for process in store.state()["processes"] if process["role"] == "metadata"][:2]
    for name in voters:
        store.tool("kill", name)
    page = world.visit(store.console_url)
    notice = page.get_by_text("The cluster has no leader")
    expect(notice).to_be_visible()
    world.check(page, "sign-in-no-leader")
    store.tool("start", voters[0])
    expect(notice).to_have_count(0)
    world.sign_in(page, store.keys)
    expect(page.get_by_role("navigation", name="Main")).to_be_visible()


def charts_are_drawn_in_the_c_locale(world):
    """WebKit reports the language "C" under that locale. This is a mock of it."""
    store = world.server(disks=1)
    page = world.open(store, "nowhere")
    page.add_init_script("Object.defineProperty(Navigator.prototype, 'language', { get: () => 'C' })")
    page.reload()
    world.go(page, "overview")
    expect(page.locator(".chart canvas").first).to_be_visible()


if __name__ == "__main__":
    run_cases("console_deployment", [mapped_ports_still_download_and_give_no_dead_link, another_store_or_a_changed_host_is_named,
                                     with_the_address_set_links_work_and_can_be_revoked, a_rate_limit_makes_the_console_wait,
                                     a_sign_out_that_revokes_nothing_says_so, without_a_leader_the_sign_in_page_says_so,
                                     charts_are_drawn_in_the_c_locale])
