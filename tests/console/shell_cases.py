#!/usr/bin/env -S PYTHONPATH=. tools/dev/python
"""Signing in and out, the life of a session, and the frame around the console's pages.

    tests/console/shell_cases.py [CASE...]
"""
import json
import re
import time
from pathlib import Path

from tests.caching.proxies import Nginx
from tests.console.console_world import LAN_HOST, equal, expect, run_cases, true, until
from tests.harness import server_world
from tests.harness.preload import shifted_clock
from tests.iam.federation_world import PEOPLE, Slapd
from tests.iam.mock_issuer import CLIENT, MockIssuer

LOAD_MARK = "performance.timeOrigin"  # It changes when the page is loaded again.


def store_with_bucket(world):
    store = world.server(disks=1)
    store.s3().make_bucket("photos")
    return store


def button(page, name):
    return page.get_by_role("button", name=name, exact=True)


def link(page, name):
    return page.get_by_role("navigation", name="Main").get_by_role("link", name=name, exact=True)


def ended_dialog(page):
    return page.get_by_role("dialog", name="Your sign-in has ended")


def expect_bucket(page, name="photos"):
    expect(page.get_by_role("main").get_by_text(name, exact=True).first).to_be_visible()


def expect_sign_in_page(page):
    expect(page.get_by_role("heading", name="Sign in to Cairn")).to_be_visible()


def choose_in_account_menu(page, text):
    page.get_by_role("button", name="Your account").click()
    page.get_by_role("menu").get_by_text(text).click()


def session_of(page):
    return json.loads(page.evaluate("sessionStorage['cairn:/:session']"))


def end_session(world, store, page):
    """Signs out in another browser profile that has the same session, so this page only learns of it from the server."""
    other = world.visit(store.console_url + "#/nowhere")
    expect_sign_in_page(other)
    restore_session(other, session_of(page))
    choose_in_account_menu(other, "Sign out")
    expect_sign_in_page(other)
    other.close()


def restore_session(page, session):
    page.evaluate("(text) => { sessionStorage['cairn:/:session'] = text }", json.dumps(session))
    page.reload()


def user_keys(store, name):
    made = store.ask("user", "create", name, "--policy", "readwrite")
    return made["access_key"], made["secret_key"]


def keys_sign_in_and_out(world):
    store = store_with_bucket(world)
    page = world.visit(store.console_url + "#/buckets")
    world.sign_in(page, (store.access, "not the secret"))
    expect(page.get_by_role("alert")).to_contain_text("secret key is wrong")
    world.check(page, "sign-in-refused")
    world.sign_in(page, store.keys)
    expect_bucket(page)
    true(store.secret not in page.evaluate("JSON.stringify([sessionStorage, localStorage])"), "the browser stores the permanent secret")
    equal(page.context.cookies(), [], "cookies")
    session = session_of(page)
    restore_session(page, session)
    expect_bucket(page)
    choose_in_account_menu(page, "Sign out")
    expect_sign_in_page(page)
    equal(page.evaluate("sessionStorage.length"), 0, "entries after signing out")
    restore_session(page, session)
    expect_sign_in_page(page)


def ldap_signs_in_with_the_users_own_rights(world):
    store = store_with_bucket(world)
    with server_world.World() as files, Slapd(files) as slapd:
        store.ask("idp", "add", "corp", "ldap", slapd.url, *slapd.settings)
        store.ask("idp", "attach", "corp", "readwrite", "--user", f"cn=bob,{PEOPLE}")
        page = world.visit(store.console_url)
        button(page, "LDAP").click()
        page.get_by_label("User name").fill("bob")
        page.get_by_label("Password").fill("wrong")
        button(page, "Sign in").click()
        expect(page.get_by_role("alert")).to_contain_text("password")
        world.check(page, "sign-in-ldap")
        page.get_by_label("Password").fill("password of bob")
        button(page, "Sign in").click()
        expect(link(page, "Files")).to_have_attribute("aria-current", "page")
        expect(link(page, "Cluster")).to_have_count(0)
        world.go(page, "cluster")
        expect(page.get_by_text("You do not have access to this page")).to_be_visible()


def add_mock_issuer(world, store):
    issuer = MockIssuer()
    world.cleanup.callback(issuer.shutdown)
    store.ask("idp", "add", "company", "oidc", issuer.url, f"client-id={CLIENT}", "policy=readwrite", "display-name=company")
    return issuer


def openid_signs_in_and_again_without_leaving_the_page(world):
    store = store_with_bucket(world)
    add_mock_issuer(world, store)
    page = world.visit(store.console_url + "#/nowhere?a=b")
    expect(button(page, "Continue with company")).to_be_visible()
    world.check(page, "sign-in-openid")
    button(page, "Continue with company").click()
    expect(link(page, "Buckets")).to_be_visible()
    expect(page).to_have_url(store.console_url + "#/nowhere?a=b")
    mark = page.evaluate(LOAD_MARK)
    end_session(world, store, page)
    link(page, "Buckets").click()
    button(ended_dialog(page), "Continue with company").click()
    expect_bucket(page)
    equal(page.evaluate(LOAD_MARK), mark, "the load of the page")


def openid_refuses_a_foreign_answer_and_reports_a_refusal(world):
    store = world.server(disks=1)
    issuer = add_mock_issuer(world, store)
    page = world.visit(store.console_url)
    for answer, words in (("code=a%2Bcode&state=other", "not started in this tab"), ("error=access_denied&{state}", "access_denied")):
        def authorize(request, answer=answer):
            if state := re.search(r"state=\w+", request.path):
                return request.say(b"", 302, Location=f"{store.console_url}oauth_callback?{answer.format(state=state[0])}")
            endpoints = {"jwks_uri": "/keys", "authorization_endpoint": "/authorize", "token_endpoint": "/token", "issuer": ""}
            return request.say({**issuer.key_set(), **{name: issuer.url + path for name, path in endpoints.items()}})
        issuer.misbehave = authorize
        button(page, "Continue with company").click()
        expect(page.get_by_role("alert")).to_contain_text(words)
    true("/token" not in issuer.asked, "a code was redeemed")


def restart_two_hours_later(store):
    store.extra_env = shifted_clock(store.base, 7200)
    store.restart()


def draft_a_bucket(world, store):
    page = world.open(store, "buckets")
    expect_bucket(page)
    page.get_by_role("main").get_by_text("Create bucket").first.click()
    field = page.get_by_role("dialog").get_by_role("textbox").first
    field.fill("drafts")
    return page, field


def an_expired_sign_in_loses_no_work(world):
    store = store_with_bucket(world)
    page, field = draft_a_bucket(world, store)
    restart_two_hours_later(store)
    field.press("Enter")
    expect(ended_dialog(page)).to_be_visible()
    for _ in range(3):
        page.keyboard.press("Escape")
    world.check(page, "sign-in-ended")
    world.sign_in(page, store.keys)
    expect_bucket(page, "drafts")


def waiting_calls_never_run_as_another_user(world):
    store = store_with_bucket(world)
    page, field = draft_a_bucket(world, store)
    end_session(world, store, page)
    field.press("Enter")
    world.sign_in(page, user_keys(store, "analyst"))
    expect(ended_dialog(page).get_by_role("alert")).to_contain_text("another user")
    button(page, "Discard my work and sign out").click()
    expect_sign_in_page(page)
    equal(store.s3().request("HEAD", "/drafts").status, 404, "the bucket of the waiting call")


def a_session_is_renewed_despite_a_wrong_clock(world):
    """The browser's clock is a mock."""
    store = store_with_bucket(world)
    page = world.visit(store.console_url + "#/nowhere")
    page.clock.install(time=time.time() - 86400)
    page.reload()
    world.sign_in(page, store.keys)
    expect(link(page, "Buckets")).to_be_visible()
    first = session_of(page)
    restore_session(page, {**first, "renewAtMs": 0})
    expect(link(page, "Buckets")).to_be_visible()
    page.clock.fast_forward(31_000)
    until("the session has new keys", lambda: session_of(page)["keys"] != first["keys"])
    page.clock.set_system_time(time.time() - 2 * 86400)
    link(page, "Buckets").click()
    expect_bucket(page)


def a_restarted_gateway_is_waited_for(world):
    store = world.cluster()
    store.s3().make_bucket("photos")
    page = world.open(store, "buckets")
    expect_bucket(page)
    world.go(page, "nowhere")
    store.tool("kill", "gateway1")
    link(page, "Buckets").click()
    banner = page.get_by_text("The server is not responding")
    expect(banner).to_be_visible()
    store.tool("start", "gateway1")
    expect_bucket(page)
    expect(banner).to_have_count(0)


def a_page_that_vanished_in_an_upgrade_asks_for_a_reload(world):
    """The upgrade is a mock: the browser is given another start page, and 404 for the old scripts."""
    store = store_with_bucket(world)
    page = world.open(store, "nowhere")
    page.route("**/assets/*.js", lambda route: route.fulfill(status=404))
    page.route(store.console_url, lambda route: route.fulfill(body="another build"))
    link(page, "Buckets").click()
    expect(page.get_by_text("Cairn was upgraded after this tab was opened")).to_be_visible()
    world.check(page, "upgraded")
    page.unroute_all()
    button(page, "Reload").last.click()
    expect_bucket(page)


def tabs_share_the_session_and_its_end(world):
    store = store_with_bucket(world)
    first = world.open(store, "nowhere")
    second = first.context.new_page()
    second.goto(store.console_url + "#/buckets")
    expect_bucket(second)
    choose_in_account_menu(second, "Sign out")
    expect_sign_in_page(second)
    expect_sign_in_page(first)


def a_question_does_not_outlive_its_page(world):
    store = store_with_bucket(world)
    store.s3().make_bucket("records")
    page = world.open(store, "buckets/records")
    world.go(page, "buckets/photos")
    expect_bucket(page)
    button(page, "Enable versioning").click()
    expect(page.get_by_role("dialog")).to_be_visible()
    page.go_back()
    expect(page).to_have_title("records · Cairn")
    expect(page.get_by_role("dialog")).to_have_count(0)


def signing_out_asks_first_and_leaves_no_secret_in_another_tab(world):
    store = store_with_bucket(world)
    first = world.open(store, "keys")
    first.on("dialog", lambda prompt: prompt.dismiss())
    button(first, "Create access key").click()
    button(first, "Create key").click()
    expect(first.get_by_text("The secret is shown only once")).to_be_visible()
    second = first.context.new_page()
    second.goto(store.console_url + "#/buckets/photos/cors?view=json")
    second.get_by_label("All rules").fill("{}")
    choose_in_account_menu(second, "Sign out")
    button(second.get_by_role("dialog", name="Sign out now?"), "Sign out").click()
    expect_sign_in_page(second)
    expect_sign_in_page(first)


def it_works_over_plain_http_behind_nginx_under_a_path(world):
    store = store_with_bucket(world)
    add_mock_issuer(world, store)
    with Nginx() as nginx:
        location = f"location /tools/storage/ {{ proxy_pass {store.console_url}; }}"
        Path(nginx.path).write_text(f"server {{ listen 127.0.0.1:{nginx.port}; {location} }}")
        nginx.start()
        page = world.visit(f"http://{LAN_HOST}:{nginx.port}/tools/storage/#/buckets")
        equal(page.evaluate("[isSecureContext, 'subtle' in crypto]"), [False, False], "what the browser offers")
        world.sign_in(page, store.keys)
        expect_bucket(page)
        world.go(page, "nowhere")
        store.stop()
        link(page, "Buckets").click()
        expect(page.get_by_text("The server is not responding")).to_be_visible()
        store.start()
        expect_bucket(page)
        choose_in_account_menu(page, "Sign out")
        button(page, "Continue with company").click()
        link(page, "Buckets").click()
        expect_bucket(page)


def the_keyboard_and_a_phone_reach_everything(world):
    store = world.server(disks=1)
    page = world.visit(f"http://{LAN_HOST}:{store.admin_port}/#/nowhere")
    expect(page.get_by_label("Access key")).to_be_focused()
    for text, key in zip(store.keys, ("Tab", "Enter"), strict=True):
        page.keyboard.insert_text(text)
        page.keyboard.press(key)
    expect(page.get_by_role("main")).to_be_focused()
    world.check(page, "frame")
    account, theme = page.get_by_role("button", name="Your account"), page.get_by_role("menuitemradio")
    for key, focused in (("Shift+Tab", account), ("Enter", theme.first), ("ArrowUp", page.get_by_role("menuitem")), ("Escape", account),
                         ("Space", theme.first), ("ArrowDown", theme.nth(1)), ("ArrowDown", theme.last), ("Enter", account),
                         ("Shift+Tab", link(page, "Usage and cost")), ("Enter", page.get_by_role("main"))):
        page.keyboard.press(key)
        expect(focused).to_be_focused()
    page.set_viewport_size({"width": 390, "height": 800})
    page.reload()
    expect(page.locator("html")).to_have_attribute("data-theme", "dark")
    button(page, "Menu").click()
    link(page, "Buckets").click()
    expect(page).to_have_title("Buckets · Cairn")
    expect(link(page, "Buckets")).to_be_hidden()


if __name__ == "__main__":
    run_cases("console_shell", [
        keys_sign_in_and_out, ldap_signs_in_with_the_users_own_rights, openid_signs_in_and_again_without_leaving_the_page,
        openid_refuses_a_foreign_answer_and_reports_a_refusal, an_expired_sign_in_loses_no_work, waiting_calls_never_run_as_another_user,
        a_session_is_renewed_despite_a_wrong_clock, a_restarted_gateway_is_waited_for, a_page_that_vanished_in_an_upgrade_asks_for_a_reload,
        tabs_share_the_session_and_its_end, it_works_over_plain_http_behind_nginx_under_a_path, the_keyboard_and_a_phone_reach_everything,
        a_question_does_not_outlive_its_page, signing_out_asks_first_and_leaves_no_secret_in_another_tab])
