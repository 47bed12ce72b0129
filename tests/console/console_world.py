"""Runs browser cases: Playwright drives Debian's Chromium against a real server or cluster. See console/README.md."""
import contextlib
import functools
import os
import shutil
import subprocess
import sys
from pathlib import Path

from tests.harness import pypi
from tests.harness.cluster_store import Machines
from tests.harness.counter import Counter, Skip, choose, equal, true
from tests.harness.roles_store import Roles
from tests.harness.server import Server
from tests.harness.waiting import PATIENCE_SECONDS, until

ROOT = Path(__file__).resolve().parents[2]
__all__ = ["ROOT", "equal", "expect", "run_cases", "true", "until"]

PLAYWRIGHT = "playwright==1.66.1"
AXE = ROOT / "console" / "node_modules/axe-core/axe.min.js"
PATIENCE_MS = 1000 * int(os.environ.get("CAIRN_CONSOLE_PATIENCE", PATIENCE_SECONDS))
SCREENSHOTS = os.environ.get("CAIRN_SCREENSHOTS")
VIEWPORTS = {"desktop": {"width": 1360, "height": 850}, "phone": {"width": 390, "height": 800}}
LAN_HOST = "nas.test"  # Chromium maps it to loopback, but does not treat it as a secure context.
CHROMIUM_FLAGS = ["--disable-gpu", "--disable-software-rasterizer", "--disable-quic", "--no-proxy-server", "--disable-sync",
                  "--disable-background-networking", "--disable-component-update", "--font-render-hinting=none", "--disable-lcd-text",
                  f"--host-resolver-rules=MAP {LAN_HOST} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.*, EXCLUDE localhost"]
REPORT_VIOLATIONS = """addEventListener("securitypolicyviolation",
    (event) => console.error(`CSP violation: ${event.violatedDirective} ${event.blockedURI} ${event.sample}`))"""
RUN_AXE = """async (options) => (await axe.run(document, {resultTypes: ["violations"], iframes: false, preload: false, ...options}))
    .violations.flatMap((rule) => rule.nodes.slice(0, 3).map((node) => `${rule.id}: ${node.html.slice(0, 160)}: ${node.failureSummary}`))"""
OVERFLOWING = """[...document.querySelectorAll("html, dialog[open], .modal-body, dialog .form-fields, .card")]
    .filter((box) => box.scrollWidth > box.clientWidth + 1)
    .map((box) => `${box.tagName}.${box.className}: ${box.innerText.slice(0, 60)}`)"""
NEXT_FRAME = "new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))"


@functools.cache
def playwright():
    """Fetched and imported on first use, because the cases are listed before anything is installed."""
    subprocess.run([ROOT / "console/install.sh", "development"], check=True)
    environment = Path(pypi.environment("playwright", [PLAYWRIGHT])).parent
    sys.path.insert(0, str(next(environment.glob("lib/*/site-packages"))))
    from playwright import sync_api
    sync_api.expect.set_options(timeout=PATIENCE_MS)
    return sync_api


def expect(subject):
    return playwright().expect(subject)


class World:
    """What one case uses. Everything that it starts ends with the case."""

    def __init__(self, browser, cleanup):
        self.browser, self.cleanup, self.problems, self.contexts = browser, cleanup, [], []

    def server(self, **options):
        return self.cleanup.enter_context(Server(**options))

    def cluster(self, nodes=3, gateways=1, **options):
        return self.cleanup.enter_context(Roles(nodes=nodes, gateways=gateways, **options))

    def machines(self, count, *options):
        return self.cleanup.enter_context(Machines(count, args=options))

    def visit(self, url):
        """A page in a new browser profile, not signed in."""
        context = self.browser.new_context(viewport=VIEWPORTS["desktop"], reduced_motion="reduce", locale="en-US", timezone_id="UTC")
        self.contexts.append(context)
        context.set_default_timeout(PATIENCE_MS)
        context.add_init_script(REPORT_VIOLATIONS)
        context.on("weberror", lambda event: self.problems.append(event.error.stack or event.error.message))
        context.on("console", lambda message: message.text.startswith("CSP violation") and self.problems.append(message.text))
        page = context.new_page()
        page.goto(url)
        return page

    def open(self, store, route="", keys=None):
        """A page at #/ROUTE, signed in as root or with keys=(access key, secret key)."""
        page = self.visit(f"{store.console_url}#/{route}")
        self.sign_in(page, keys or store.keys)
        expect(page.get_by_role("navigation", name="Main")).to_be_visible()
        return page

    @staticmethod
    def sign_in(page, keys):
        form = page.locator(".sign-in-methods")
        form.get_by_label("Access key", exact=True).fill(keys[0])
        form.get_by_label("Secret key", exact=True).fill(keys[1])
        form.get_by_role("button", name="Sign in", exact=True).click()

    @staticmethod
    def go(page, route):
        page.evaluate("(route) => { location.hash = route }", f"#/{route}")

    def check(self, page, name):
        """The view passes axe-core and fits both widths. With CAIRN_SCREENSHOTS=FOLDER, it is photographed in both themes first."""
        expect(page.locator(".loading")).to_have_count(0)
        findings = []
        for size in ("phone", "desktop"):
            page.set_viewport_size(VIEWPORTS[size])
            page.evaluate(NEXT_FRAME)
            findings += [f"too wide for a {size}: {box}" for box in page.evaluate(OVERFLOWING)]
            for theme in ("dark", "light") if SCREENSHOTS else ():
                set_theme(page, theme)
                page.screenshot(path=f"{SCREENSHOTS}/{name}-{size}-{theme}.png", caret="initial",
                                full_page=page.locator("dialog[open]").count() == 0)
        if not page.evaluate("'axe' in window"):
            page.evaluate(f"() => {{ {AXE.read_text()}\n}}")
        for theme, options in (("dark", {"runOnly": ["color-contrast"]}), ("light", {})):
            set_theme(page, theme)
            findings += page.evaluate(RUN_AXE, options)
        true(not findings, f"{name}:\n" + "\n".join(findings))

    def describe_pages(self):
        print("\n".join(self.problems))
        for page in (page for context in self.contexts for page in context.pages):
            with contextlib.suppress(playwright().Error):
                print(f"---- {page.url}\n{page.locator('body').aria_snapshot(timeout=5000)[-4000:]}")


def set_theme(page, theme):
    page.emulate_media(color_scheme=theme)
    page.evaluate(NEXT_FRAME)


def launch(cleanup):
    program = shutil.which("chromium")
    if program is None:
        raise Skip("chromium is not installed: tools/dev/install.sh browser")
    driver = cleanup.enter_context(playwright().sync_playwright())
    return cleanup.enter_context(driver.chromium.launch(executable_path=program, args=CHROMIUM_FLAGS))


def run_case(browser, case):
    with contextlib.ExitStack() as cleanup:
        world = World(browser(), cleanup)
        try:
            case(world)
        except Exception:
            world.describe_pages()
            raise
        finally:
            for context in world.contexts:
                context.close()
        equal(world.problems, [], "page errors and violations of the content security policy")


def run_cases(suite, functions):
    """The cases share one browser. Names on the command line choose among them."""
    cases, counter = {case.__name__: case for case in functions}, Counter(suite)
    with contextlib.ExitStack() as cleanup:
        browser = functools.cache(lambda: launch(cleanup))
        for name in choose(cases, sys.argv[1:]):
            counter.case(name, run_case, browser, cases[name])
    counter.finish()
