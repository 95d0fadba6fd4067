"""Drives the console in Debian's headless Chromium, and collects what a user's browser would complain about.

With APUS_CONSOLE_SITE=Sources/Service/API/Console/Site, scripts and styles come from there, so that an edit needs no build.
"""

import base64
import contextlib
import json
import os
import pathlib
import re
import shutil
import urllib.error
import urllib.parse
import urllib.request

from axe_playwright_python.sync_playwright import Axe
from cluster import PATIENCE
from playwright.sync_api import expect, sync_playwright
from tools import CHROMIUM

SITE = os.environ.get("APUS_CONSOLE_SITE")
TIMEOUT_MS = 10_000 * PATIENCE

expect.set_options(timeout=TIMEOUT_MS)


@contextlib.contextmanager
def chromium():
    CHROMIUM.require()
    program = shutil.which(CHROMIUM.name)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=["--disable-background-networking", "--disable-gpu"])
        yield browser
        browser.close()


def call(url, method, path, body=None, login=None, **query):
    """A request to the API beside the console. Returns its JSON, or the status of a refusal."""
    path = path if path.startswith("/") else f"/apus/v1/{path}"
    parameters = urllib.parse.urlencode(query, quote_via=urllib.parse.quote)
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(f"{url}{path}?{parameters}".rstrip("?"), data, method=method)
    request.add_header("Content-Type", "application/json")
    if login:
        request.add_header("Authorization", "Basic " + base64.b64encode(":".join(login).encode()).decode())
    try:
        with urllib.request.urlopen(request, timeout=TIMEOUT_MS / 1000) as response:
            return json.loads(response.read() or "null")
    except urllib.error.HTTPError as refusal:
        return refusal.code


class Console:
    """One tab. It collects exceptions, violations of the content security policy, and failed requests."""

    def __init__(self, browser, url, beside=None, **options):
        """`beside` is a tab with which this one shares its window."""
        self.url, self._problems, self._forgiven = url, [], []
        # Without a graphics card, animations would take most of the browser's time.
        defaults = {"viewport": {"width": 1280, "height": 800}, "reduced_motion": "reduce", "ignore_https_errors": True}
        self.context = beside.context if beside else browser.new_context(**defaults | options)
        self.context.set_default_timeout(TIMEOUT_MS)
        self.page = self.context.new_page()
        self.page.on("pageerror", lambda error: self._problems.append(error.stack or error.message))
        self.page.on("console", self._log)
        if SITE:
            self.page.route("**/console/**", self._serve_working_file)
        self.main, self.dialog = self.page.locator("main"), self.page.locator("dialog[open]")
        self.page.goto(url)

    def _log(self, message):
        if message.type in ("error", "warning"):
            self._problems.append(f"{message.text} {message.location['url']}")

    @staticmethod
    def _serve_working_file(route):
        route.fulfill(path=pathlib.Path(SITE) / route.request.url.split("/console/", 1)[1])

    def forgive(self, pattern):
        """Expects failed requests that a test causes. Chromium logs each status of 400 or more as an error."""
        self._forgiven.append(f"^Failed to load resource.*({pattern})")

    def check_log(self):
        """Fails if the browser has complained since the last call."""
        problems = [one for one in self._problems if not any(re.search(pattern, one) for pattern in self._forgiven)]
        self._problems, self._forgiven = [], []
        assert not problems, problems

    def log_in(self, user, password):
        self.page.get_by_label("User", exact=True).fill(user)
        self.page.get_by_label("Password", exact=True).fill(password)
        self.page.keyboard.press("Enter")

    @property
    def token(self):
        """The token of the tab's session. Each path prefix has its own."""
        expect(self.page.locator(".frame")).to_be_visible()
        token = self.page.evaluate("sessionStorage['apus.token' + location.pathname.slice(0, -1)]")
        assert token
        return token

    def open(self, path, **query):
        """Goes to a view, and waits until its regions have loaded."""
        expect(self.page.locator(".frame")).to_be_visible()
        target = f"#/{path}?{urllib.parse.urlencode(query, quote_via=urllib.parse.quote)}".rstrip("?")
        self.page.evaluate(
            """target => location.hash === target || new Promise(done => {
                addEventListener("hashchange", () => done(), {once: true});
                location.hash = target;
            })""", target)
        self.settle()

    def settle(self):
        expect(self.page.locator(".skeleton, .live[aria-busy=true]")).to_have_count(0)

    def click(self, name):
        self.main.get_by_role("button", name=name, exact=True).first.click()

    def choose(self, action):
        """Selects an action in the menu of the page."""
        self.main.get_by_label("More actions").click()
        self.click(action)

    def fill(self, values, within=None):
        for name, value in values.items():
            field = (within or self.dialog).locator(f"[name={name}]")
            if field.evaluate("field => field.tagName") == "SELECT":
                field.select_option(value)
            else:
                field.fill(value)

    def submit(self):
        self.dialog.locator("[type=submit]").click()

    def clear_toasts(self):
        self.page.evaluate("document.querySelector('.toasts').replaceChildren()")

    def complete(self, says, preview=None, warns=None, **values):
        """Fills the dialog of a change, and waits for its message of success."""
        self.fill(values)
        if preview or warns:
            self.submit()
        if warns:
            expect(self.dialog.locator("[role=alert] .notice.warn")).to_contain_text(warns)
        if preview:
            expect(self.dialog.locator("[role=alert] .card")).to_contain_text(preview)
        expect(self.dialog.locator(".curl pre")).to_contain_text("curl -X")
        self.clear_toasts()
        self.submit()
        expect(self.page.locator(".toasts div, dialog .notice.bad")).to_contain_text(says)

    def sees(self, *texts):
        for text in texts:
            expect(self.main).to_contain_text(text)

    def row(self, text):
        return self.main.locator("tbody tr", has_text=text)

    def check_accessibility(self):
        options = {"resultTypes": ["violations"]}
        if self.page.evaluate("'axe' in window"):
            result = self.page.evaluate("options => axe.run(options).then(({violations}) => ({violations}))", options)
        else:
            result = Axe().run(self.page, options=options).response
        serious = [(one["id"], [(node["html"], node.get("failureSummary")) for node in one["nodes"][:3]])
                   for one in result["violations"] if one["impact"] in ("serious", "critical")]
        assert not serious, f"{self.page.url}: {serious}"
