"""Steps that the cases of the pages for access and keys share."""
import json

from tests.console.console_world import equal, expect
from tests.iam.iam_world import Caller, allow, outcome, policy

MARKUP = "<img src=x onerror=alert(1)>\"'\u202e"
MARKUP_SHOWN = MARKUP.replace("\u202e", "⟨U+202E⟩")


def deny(action, resource="*", **more):
    return allow(action, resource, Effect="Deny", **more)


def new_user(store, name, **body):
    return Caller(store.port, store.admin_request("POST", "users", {"name": name, **body}))


def new_tenant(store):
    return new_user(store, "research", policy="aws/AdministratorAccess")


def keys_of(caller):
    return caller.access, caller.secret


def put(caller, bucket, key="a"):
    return outcome(caller.s3.put_object, Bucket=bucket, Key=key, Body=b"")


def button(scope, name):
    return scope.get_by_role("button", name=name, exact=True)


def link(page, name):
    return page.get_by_role("main").get_by_role("link", name=name, exact=True)


def field(scope, label):
    return scope.get_by_label(label, exact=True)


def dialog(page):
    return page.get_by_role("dialog")


def shows(page, text):
    expect(page.locator("body")).to_contain_text(text)


def fill(scope, fields):
    for label, value in fields.items():
        control = field(scope, label)
        if control.evaluate("(control) => control.tagName") == "SELECT":
            control.select_option(label=value)
        else:
            control.fill(value)


def submit(page, fields=None):
    fill(dialog(page), fields or {})
    dialog(page).locator("[type=submit]").click()


def finish(page, fields=None):
    """Submits the dialog and waits until it has done its work."""
    submit(page, fields)
    expect(dialog(page)).to_have_count(0)


def act(page, name, fields=None):
    button(page, name).click()
    finish(page, fields)


def choose(page, item, menu="Actions"):
    button(page, menu).click()
    page.get_by_role("menuitem", name=item, exact=True).click()


def act_from_menu(page, item, fields=None, menu="Actions"):
    choose(page, item, menu)
    finish(page, fields)


def take_key(page, store):
    secret = field(dialog(page), "Secret key").input_value()
    access = field(dialog(page), "Access key").input_value()
    button(page, "Done").click()
    expect(dialog(page)).to_have_count(0)
    return Caller(store.port, {"access_key": access, "secret_key": secret})


def edit_against_rival(page, label, statement, write, read, on_conflict=lambda: None):
    """The rival saves while the page's own write is on its way, so only the server's condition can protect their work."""
    mine, theirs = (policy({**statement, "Sid": sid}) for sid in ("Mine", "Theirs"))
    overtaken = []

    def overtake(route):
        if not overtaken and "Mine" in (route.request.post_data or ""):
            overtaken.append(write(theirs))
        route.continue_()

    field(page, label).fill(mine)
    page.route(lambda url: "/api/" in url, overtake)
    button(page, "Save").click()
    equal(json.loads(field(page, "Their version").input_value()), json.loads(theirs), "the rival's text is shown")
    page.unroute_all(behavior="wait")
    equal((field(page, label).input_value(), read()), (mine, json.loads(theirs)), "the draft and the stored text")
    on_conflict()
    button(page, "Save my version").click()
    expect(field(page, "Their version")).to_have_count(0)
    equal(read(), json.loads(mine), "the text after the second save")
