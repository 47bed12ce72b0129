#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""The console's main path in Firefox, with a self-signed certificate.

    tests/console/firefox_cases.py [CASE...]
"""
import os
import re
import zipfile
from pathlib import Path

from tests.console.files_page import BUCKET, picture
from tests.console.firefox import Firefox
from tests.harness.server_world import equal, has, run_cases, until

FILES = {"dot.png": picture(), "large": bytes(17 << 20)}


def main_path(world, browser, up):
    """Signs in, makes a bucket, uploads, renames, downloads, previews, searches and asks for a link."""
    url = re.search(r"web console\s+(\S+)", up.out).group(1)
    browser.driver.navigate(f"{url}/#/buckets?create=1")
    browser.field("Access key").send_keys(up.access)
    browser.field("Secret key").send_keys(up.secret)
    browser.press("Sign in")
    browser.field("Bucket name").send_keys(BUCKET)
    browser.press("Create bucket")
    browser.find(f"//h1[normalize-space()='{BUCKET}']")
    browser.driver.navigate(f"{url}/#/files/{BUCKET}")
    for name, body in FILES.items():
        Path(world.base, name).write_bytes(body)
        browser.press("Upload")
        browser.press("Upload files")
        browser.find("//input[@type='file']").send_keys(str(Path(world.base, name)))
        browser.find(f"//*[@aria-label='Actions for {name}']")
    browser.press("Actions for large")
    browser.press("Rename")
    name = browser.find("//dialog[@open]//input")
    name.clear()
    name.send_keys("zeros")
    browser.press("Rename")
    browser.press("Actions for zeros")
    browser.press("Download")
    equal(browser.saved("zeros").read_bytes() == FILES["large"], True, "the download")
    for control in ("Select dot.png", "Select zeros", "Download", "Clear selection"):
        browser.press(control)
    equal(len(zipfile.ZipFile(browser.saved(f"{BUCKET}.zip")).namelist()), 2, "files in the archive")
    browser.find("//input[@aria-label='Search by name']").send_keys("OT.p")
    until("only the match is left", lambda: not browser.driver.find_elements("xpath", "//*[@aria-label='Actions for zeros']"))
    browser.press("dot.png")
    until("the picture is shown", lambda: browser.find("//img[@alt='Preview of dot.png']").get_property("naturalWidth") == 1)
    browser.press("Share")
    browser.press("Create link")


def with_the_certificate_accepted_for_the_console_only(world):
    up = world.up(world.dirs(1), "--tls-self-signed")
    with Firefox(world, [up.admin_port]) as browser:
        main_path(world, browser, up)
        browser.shows("No link was created")
        has(browser.find("//a[.='open the address']").get_attribute("href"), f"https://127.0.0.1:{up.port}/")
        if folder := os.environ.get("CAIRN_SCREENSHOTS"):
            Path(folder, "firefox-certificate.png").write_bytes(browser.driver.screenshot(format="binary"))


def with_the_certificate_accepted_for_both_ports(world):
    up = world.up(world.dirs(1), "--tls-self-signed")
    with Firefox(world, [up.admin_port, up.port]) as browser:
        main_path(world, browser, up)
        has(browser.field("Link").get_property("value"), f"https://127.0.0.1:{up.port}/{BUCKET}/dot.png")


CASES = [with_the_certificate_accepted_for_the_console_only, with_the_certificate_accepted_for_both_ports]

if __name__ == "__main__":
    run_cases("console_firefox", {case.__name__: case for case in CASES})
