"""The checks that the console itself makes when a provider sends the user back. The browser fakes the provider."""

import re
import urllib.parse

import pytest
from browser import Console, chromium, expect
from cluster import free_port
from proxy import browser_configs, url_of
from single_node import SingleNode, serving

pytestmark = pytest.mark.http

MARKUP = '<img src=x onerror="alert(1)">'


@pytest.fixture
def console(apus, tmp_path):
    port = free_port()
    configs = [f"apus.management.listeners=PLAINTEXT://127.0.0.1:{port + 2}", *browser_configs()]
    with serving(SingleNode(apus, tmp_path, port, configs)), chromium() as browser:
        console = Console(browser, url_of(port + 2))
        yield console
        console.forgive("favicon|/findings")
        console.check_log()


@pytest.mark.parametrize(("answer", "says"), [
    ({"code": "c", "state": "other"}, "did not begin in this tab"),
    ({"code": "c", "iss": "other"}, "Another provider"),
    ({"error": "access_denied", "error_description": MARKUP}, MARKUP),
], ids=["state", "issuer", "error"])
def test_a_bad_return_from_the_provider_is_refused_and_keeps_the_view(console, answer, says):
    console.open("topics")
    url = console.url
    page = console.page
    offer = {"issuer": url, "authorization_url": f"{url}/provider?scope=openid", "redirect_urls": [f"{url}/"]}
    page.route("**/v1/login", lambda route: route.fulfill(json={"methods": ["password", "oidc"]}))
    page.route("**/v1/login/oidc", lambda route: route.fulfill(json=offer))
    page.route(re.compile("/provider"), lambda route: route.fulfill(body="Provider", content_type="text/html"))
    page.reload()
    page.get_by_role("button", name="Single sign-on").click()
    page.wait_for_url(re.compile("/provider"))
    [state] = urllib.parse.parse_qs(urllib.parse.urlsplit(page.url).query)["state"]
    page.goto(f"{url}/?{urllib.parse.urlencode({'state': state} | answer)}")
    expect(page.get_by_role("alert")).to_contain_text(says)
    assert page.url == f"{url}/#/topics"
    assert page.evaluate("sessionStorage.length") == 0
