"""A tab of Chromium that Playwright does not drive, for measuring memory.

Playwright records the network traffic of its pages, which keeps a copy of every response in the tab's process.
"""
import itertools
import json
import time
from typing import Any

from tests.console.console_world import VIEWPORTS, true, until

SIGN_IN = """async (keys) => {
    const fields = document.querySelectorAll(".sign-in-methods input");
    keys.forEach((key, index) => Object.assign(fields[index], {value: key}).dispatchEvent(new Event("input")));
    await new Promise(requestAnimationFrame);
    fields[0].form.requestSubmit();
}"""


class PlainTab:
    """It has the two methods of Playwright's pages that a measurement needs."""

    def __init__(self, browser: Any, url: str) -> None:
        self.devtools, self.numbers = browser.new_browser_cdp_session(), itertools.count(1)
        self.answers: dict[int | None, dict[str, Any]] = {}
        self.devtools.on("Target.receivedMessageFromTarget", self.receive)
        self.context = self.devtools.send("Target.createBrowserContext")
        target = self.devtools.send("Target.createTarget", {"url": url, "newWindow": True, **self.context, **VIEWPORTS["desktop"]})
        self.session = self.devtools.send("Target.attachToTarget", target)

    def receive(self, event: dict[str, str]) -> None:
        message = json.loads(event["message"])
        self.answers[message.get("id")] = message

    def call(self, expression: str) -> dict[str, Any]:
        number = next(self.numbers)
        params = {"expression": expression, "awaitPromise": True, "returnByValue": True}
        message = json.dumps({"id": number, "method": "Runtime.evaluate", "params": params})
        self.devtools.send("Target.sendMessageToTarget", {**self.session, "message": message})
        # Playwright delivers events only during a call.
        until("the tab answers", lambda: self.devtools.send("Browser.getVersion") and number in self.answers)
        return self.answers.pop(number)

    def evaluate(self, function: str, argument: Any = None) -> Any:
        answer = self.call(f"({function})({json.dumps(argument)})")
        true("result" in answer and "exceptionDetails" not in answer["result"], str(answer))
        return answer["result"]["result"].get("value")

    @staticmethod
    def wait_for_timeout(ms: float) -> None:
        time.sleep(ms / 1000)

    def wait_for(self, selector: str) -> None:
        """A call fails while the page is still being replaced, which counts as not yet."""
        found = {"result": {"type": "boolean", "value": True}}
        until(f"the tab shows {selector}", lambda: self.call(f"!!document.querySelector({json.dumps(selector)})").get("result") == found)

    def sign_in(self, keys: tuple[str, str]) -> None:
        self.wait_for(".sign-in-methods input")
        self.evaluate(SIGN_IN, keys)

    def close(self) -> None:
        self.devtools.send("Target.disposeBrowserContext", self.context)
