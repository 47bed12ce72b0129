"""Drives Debian's Firefox through Mozilla's Marionette client. Playwright needs a Firefox of its own."""
import functools
import hashlib
import json
import os
import shutil
import ssl
import subprocess
import sys
from pathlib import Path

from tests.harness import pypi
from tests.harness.counter import Skip
from tests.harness.ports import free_port
from tests.harness.waiting import PATIENCE_SECONDS, until

MARIONETTE = "marionette_driver==3.8.0"
SECONDS = int(os.environ.get("CAIRN_CONSOLE_PATIENCE", PATIENCE_SECONDS))
PREFERENCES = {"network.dns.disabled": True, "network.proxy.type": 0, "network.captive-portal-service.enabled": False,
               "network.connectivity-service.enabled": False, "browser.download.folderList": 2, "browser.download.alwaysOpenPanel": False}


@functools.cache
def marionette():
    environment = Path(pypi.environment("marionette", [MARIONETTE])).parent
    sys.path.insert(0, str(next(environment.glob("lib/*/site-packages"))))
    import marionette_driver.marionette
    return marionette_driver


def exception_for(port):
    """The line that Firefox writes when its user accepts the certificate of this one port."""
    certificate = ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(("127.0.0.1", port)))
    return f"127.0.0.1:{port}:\tOID.2.16.840.1.101.3.4.2.1\t{hashlib.sha256(certificate).digest().hex(':').upper()}\t\n"


class Firefox:
    """A browser with a new profile. Elements are named by XPath, and every step waits for its element."""

    def __init__(self, world, accepted_ports):
        program = shutil.which("firefox-esr")
        if program is None:
            raise Skip("firefox-esr is not installed: tools/dev/install.sh firefox")
        profile, self.downloads, port = Path(world.dir("profile")), Path(world.dir("downloads")), free_port()
        preferences = {**PREFERENCES, "browser.download.dir": str(self.downloads), "marionette.port": port}
        (profile / "user.js").write_text("".join(f'user_pref("{name}", {json.dumps(value)});\n' for name, value in preferences.items()))
        (profile / "cert_override.txt").write_text("".join(map(exception_for, accepted_ports)))
        self.driver = marionette().marionette.Marionette("127.0.0.1", port=port)
        self.process = subprocess.Popen([program, "--headless", "--marionette", "--profile", profile], env={"HOME": profile},
                                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def __enter__(self):
        self.driver.start_session({"strictFileInteractability": False}, timeout=PATIENCE_SECONDS)
        self.driver.set_window_rect(width=1360, height=900)
        return self

    def __exit__(self, failure, *_):
        try:
            if failure:
                print(self.driver.find_element("xpath", "//body").text)
        finally:
            self.process.terminate()
            self.process.wait()

    def find(self, path):
        return until(f"the page has {path}", lambda: self.driver.find_elements("xpath", path), SECONDS)[-1]

    def press(self, name):
        """A button, a link, a menu item or a checkbox."""
        self.find(f"//*[self::button or self::a or self::input][normalize-space()='{name}' or @aria-label='{name}']").click()

    def field(self, label):
        return self.find(f"//input[@id=//label[normalize-space()='{label}']/@for]")

    def shows(self, text):
        until(f"the page says '{text}'", lambda: text in self.driver.find_element("xpath", "//body").text)

    def saved(self, name):
        path = self.downloads / name
        until(f"{name} is downloaded", lambda: path.exists() and path.stat().st_size > 0 and not list(self.downloads.glob("*.part")))
        return path
