#!/usr/bin/python3
"""The console's main path in Debian's Firefox, which Playwright drives through WebDriver BiDi.

    tests/console/firefox_cases.py [CASE...]
"""
import contextlib
import hashlib
import re
import shutil
import ssl
import zipfile
from pathlib import Path

from console_world import PATIENCE_MS, SCREENSHOTS, World, equal, expect, playwright
from files_page import BUCKET, button, choose, dialog, link, names, picture

# isort: split
import server_world
from counter import Skip

NO_EMULATION = dict.fromkeys(("color_scheme", "reduced_motion", "forced_colors", "contrast"), "null")  # Firefox lacks the command.
PREFERENCES = {"network.dns.disabled": True, "network.proxy.type": 0, "browser.download.folderList": 2, "browser.download.useDownloadDir": True,
               "browser.download.alwaysOpenPanel": False}


def exception_for(port):
    """The line that Firefox writes when its user accepts the certificate of this one port."""
    certificate = ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(("127.0.0.1", port)))
    return f"127.0.0.1:{port}:\tOID.2.16.840.1.101.3.4.2.1\t{hashlib.sha256(certificate).digest().hex(':').upper()}\t\n"


@contextlib.contextmanager
def firefox(world, accepted_ports):
    """Gives a page in a new profile."""
    program = shutil.which("firefox-esr")
    if program is None:
        raise Skip("firefox-esr is not installed: tools/install.sh firefox")
    profile, downloads = (Path(world.dir(f"{name}{len(accepted_ports)}")) for name in ("profile", "downloads"))
    (profile / "cert_override.txt").write_text("".join(map(exception_for, accepted_ports)))
    with playwright().sync_playwright() as driver:
        context = driver.firefox.launch_persistent_context(profile, channel="moz-firefox", executable_path=program, **NO_EMULATION,
                                                           firefox_user_prefs={**PREFERENCES, "browser.download.dir": str(downloads)})
        try:
            context.set_default_timeout(PATIENCE_MS)
            yield context.new_page()
        finally:
            context.close()


def saved(page, start):
    with page.expect_download() as event:
        start()
    return Path(event.value.path())


def main_path(world, page, up):
    """Signs in, makes a bucket, uploads, renames, searches, previews and downloads."""
    page.goto(re.search(r"web console\s+(\S+)", up.out).group(1) + "/#/buckets?create=1")
    World.sign_in(page, (up.access, up.secret))
    dialog(page, "Create a bucket").get_by_label("Name").fill(BUCKET)
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name=BUCKET)).to_be_visible()
    World.go(page, f"files/{BUCKET}")
    files = {"dot.png": picture(), "large": bytes(17 << 20)}
    for name, body in files.items():
        Path(world.base, name).write_bytes(body)
    expect(button(page, "Upload")).to_be_visible()
    page.locator("input[type=file]:not([webkitdirectory])").set_input_files([Path(world.base, name) for name in files])
    expect(names(page)).to_have_text(list(files))
    choose(page, "Actions for large", "Rename")
    page.get_by_role("dialog").get_by_role("textbox").fill("zeros")
    page.keyboard.press("Enter")
    expect(names(page)).to_have_text(["dot.png", "zeros"])
    equal(saved(page, lambda: choose(page, "Actions for zeros", "Download")).read_bytes(), files["large"], "the download")
    for name in ("dot.png", "zeros"):
        page.get_by_role("checkbox", name=f"Select {name}").check()
    equal(len(zipfile.ZipFile(saved(page, button(page, "Download").click)).namelist()), 2, "files in the archive")
    link(page, "dot.png").click()
    expect(page.get_by_alt_text("Preview of dot.png")).to_have_js_property("naturalWidth", 1)
    page.keyboard.press("Escape")
    choose(page, "Actions for dot.png", "Share")
    button(page, "Create link").click()


def with_a_certificate_accepted_for_the_console_only(world):
    up = world.up(world.dirs(1), "--tls-self-signed")
    with firefox(world, [up.admin_port]) as page:
        main_path(world, page, up)
        expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("No link was created")
        expect(page.get_by_role("dialog")).to_contain_text("accept the certificate there too")
        expect(link(page, "open the address")).to_have_attribute("href", re.compile(f"^https://127.0.0.1:{up.port}/"))
        if SCREENSHOTS:
            page.screenshot(path=f"{SCREENSHOTS}/firefox-certificate.png")


def with_the_certificate_accepted_for_both_ports(world):
    up = world.up(world.dirs(1), "--tls-self-signed")
    with firefox(world, [up.admin_port, up.port]) as page:
        main_path(world, page, up)
        expect(page.get_by_label("Link", exact=True)).to_have_value(re.compile(f"^https://127.0.0.1:{up.port}/{BUCKET}/dot.png"))


if __name__ == "__main__":
    server_world.run_cases("console_firefox", {case.__name__: case for case in (with_a_certificate_accepted_for_the_console_only,
                                                                                with_the_certificate_accepted_for_both_ports)})
