"""Single sign-on with a real provider and a real browser: the console's code flow, and `apus login`."""

import concurrent.futures
import contextlib
import json
import re
import subprocess
import uuid

import pytest
from browser import Console, chromium
from cluster import PATIENCE, free_port, wait_until
from command_line import Shell
from glewlwyd import CLIENT, CLIENT_SECRET, glewlwyd, log_in
from managed import MANAGEMENT
from playwright.sync_api import expect
from proxy import HOSTS, nginx
from secured import AUTHORIZER, SECRETS, SecuredCluster

PROVIDER = 190
SIGNING_KEY = "signing-s3cret" * 3


class Site:
    """A provider, and a cluster in which the group `ops` may use the topics that begin with `ops`."""

    def __init__(self, apus, folder, stack, extra=()):
        port = free_port()
        self.urls = {"direct": f"http://127.0.0.1:{port + MANAGEMENT}/",
                     "proxied": stack.enter_context(nginx(folder, port + MANAGEMENT)) + "/"}
        self.provider = stack.enter_context(glewlwyd(folder, port + PROVIDER, list(self.urls.values())))
        self.proxy_authority = folder / "proxy.pem"
        carol = f"SCRAM-SHA-512=[name=carol,password={SECRETS['carol']}]"
        self.cluster = SecuredCluster(apus, folder / "cluster", port, scram=[carol], extra=lambda node: [
            f"apus.management.listeners=SASL_PLAINTEXT://127.0.0.1:{port + MANAGEMENT + node}", HOSTS,
            AUTHORIZER, "super.users=User:admin;User:carol", f"apus.oidc.issuer={self.provider.issuer}",
            f"apus.oidc.client.id={CLIENT}", f"apus.oidc.client.secret={CLIENT_SECRET}", "apus.oidc.user.claim=login",
            f"apus.oidc.redirect.urls={','.join(self.urls.values())}", f"apus.oidc.signing.key={SIGNING_KEY}", *extra])
        stack.enter_context(self.cluster.running())
        self.admin = Shell(apus, "-b", self.cluster.plain, "--command-config", self.cluster.client_file())
        self.admin.run("acls add --allow-principal Group:ops --topic ops --resource-pattern-type prefixed")
        for topic in ("payroll", "ops-events"):
            self.admin.run("topics create --topic", topic)

    def new_user(self):
        name = f"ann.{uuid.uuid4().hex[:8]}"
        self.provider.add_user(name, ["ops"])
        return name


def principal(user):
    return "User:sso:" + user.replace(".", "%2E")


@pytest.fixture(scope="module")
def site(apus, tmp_path_factory):
    with contextlib.ExitStack() as stack:
        yield Site(apus, tmp_path_factory.mktemp("sign-on"), stack)


@pytest.fixture(scope="module")
def browser():
    with chromium() as browser:
        yield browser


@pytest.fixture(autouse=True)
def closed_windows(browser):
    yield
    for context in browser.contexts:
        context.close()


def sign_on_button(console):
    return console.page.get_by_role("button", name="Single sign-on")


def sign_on(browser, url, user):
    console = Console(browser, url)
    sign_on_button(console).click()
    log_in(console.page, user)
    expect(console.page.locator(".frame")).to_be_visible()
    return console


def session(console, token):
    return console.page.request.get(console.url.split("#")[0] + "apus/v1/session", headers={"Authorization": f"Bearer {token}"})


class Laptop(Shell):
    """The command line of a user, with the context `work`."""

    def __init__(self, apus, browser, folder):
        super().__init__(apus)
        self.browser, self.file = browser, folder / "apus/contexts/work.json"

    def use(self, site):
        self.run("context set work -b", site.cluster.tls, "--tls-ca", site.cluster.authority)
        self.run("context use work")

    @contextlib.contextmanager
    def started(self, *words):
        """Runs a command in the background. If it hangs, `timeout` ends it, and so each wait for its output."""
        with subprocess.Popen(["timeout", str(120 * PATIENCE), self.program, *words], stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, text=True) as process:
            try:
                yield process
            finally:
                process.terminate()

    def log_in(self, user, *options, meanwhile=lambda process: None):
        with self.started("login", "--json", *options) as process:
            line = process.stderr.readline()
            prompt = re.fullmatch(r"open (\S+) in a browser, and confirm the code \S+\n", line)
            assert prompt, line
            meanwhile(process)
            page = self.browser.new_page()
            page.goto(prompt[1])
            log_in(page, user)
            output, errors = process.communicate()
            assert process.returncode == 0, errors
            return json.loads(output)

    @property
    def stored(self):
        return json.loads(self.file.read_text()).get("login")

    def age(self):
        """Makes the stored token look expired."""
        context = json.loads(self.file.read_text())
        context["login"]["receivedMs"] -= context["login"]["lifetimeMs"]
        self.file.write_text(json.dumps(context))

    def sees(self, topic, *options):
        return topic in self.run("topics list", *options).stdout


@pytest.fixture
def laptop(apus, browser, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    return Laptop(apus, browser, tmp_path)


@pytest.fixture
def user(site, laptop):
    """A user who has logged in on `laptop`."""
    name = site.new_user()
    laptop.use(site)
    laptop.log_in(name, site.urls["direct"])
    return name


@pytest.mark.parametrize("way", ["direct", "proxied"])
def test_the_console_and_the_commands_sign_on_as_one_user(site, browser, laptop, way):
    name, url = site.new_user(), site.urls[way]
    console = sign_on(browser, f"{url}#/topics", name)
    # The view has survived, and the code has left the address.
    expect(console.page).to_have_url(f"{url}#/topics")
    console.sees("ops-events")
    expect(console.main).not_to_contain_text("payroll")
    token = console.token
    described = session(console, token).json()
    assert (described["principal"], described["groups"], described["method"]) == (principal(name), ["ops"], "oidc")
    console.page.get_by_role("button", name="Log out").click()
    expect(sign_on_button(console)).to_be_visible()
    assert session(console, token).status == 401

    laptop.use(site)
    assert laptop.log_in(name, url, "--tls-ca", site.proxy_authority) == {
        "context": "work", "principal": principal(name), "groups": ["ops"]}
    assert [path.stat().st_mode & 0o777 for path in (laptop.file.parent, laptop.file)] == [0o700, 0o600]
    laptop.age()
    # The controller decides on these two.
    laptop.run(f"topics create --topic ops-{way}")
    assert "authoriz" in laptop.error("topics create --topic other").lower()
    laptop.run(f"produce --topic ops-{way}", input="tea\n")
    assert laptop.run(f"consume --from-beginning -n 1 --topic ops-{way}").stdout == "tea\n"
    logs = "".join(path.read_text() for path in site.cluster.folder.glob("*/server.log"))
    assert logs
    assert [secret for secret in (token, laptop.stored["token"], laptop.stored["renewal"], CLIENT_SECRET, SIGNING_KEY) if secret in logs] == []


def test_a_user_of_the_provider_is_not_our_user_of_that_name(site, browser):
    site.provider.add_user("carol", [])
    console = sign_on(browser, site.urls["direct"], "carol")
    described = session(console, console.token).json()
    assert (described["principal"], described["groups"]) == ("User:sso:carol", [])


def test_a_sign_on_that_ends_in_another_tab_can_start_again(site, browser):
    first = Console(browser, site.urls["direct"])
    sign_on_button(first).click()
    first.page.wait_for_url(re.compile("login.html"))
    second = Console(browser, first.page.url, beside=first)
    log_in(second.page, site.new_user())
    second.sees("did not begin in this tab")
    sign_on_button(second).click()
    second.page.get_by_role("button", name="Continue").click()
    assert second.token


def test_a_password_and_a_stored_login_outlast_an_outage_of_the_provider(site, browser, laptop, user):
    with site.provider.down():
        site.cluster.stop()
        # Without a broker, the token cannot be renewed.
        laptop.age()
        assert laptop.error("topics list").startswith("cannot renew the login of context 'work': no response from ")
        site.cluster.start()
        console = Console(browser, site.urls["direct"])
        sign_on_button(console).click()
        expect(console.main.get_by_role("alert")).to_contain_text("provider")
        console.log_in("carol", SECRETS["carol"])
        assert session(console, console.token).json()["principal"] == "User:carol"
        assert "provider" in laptop.error("login")
        assert laptop.sees("ops-events")
    site.provider.change_user(user, groups=[])
    laptop.age()
    assert "no longer names the user's groups" in laptop.error("topics list")
    assert laptop.log_in(user)["groups"] == []
    laptop.age()
    assert not laptop.sees("ops-events")


def test_a_login_keeps_waiting_while_the_provider_restarts(site, laptop):
    def restart(process):
        with site.provider.down():
            assert process.stderr.readline().startswith("still waiting: ")

    laptop.use(site)
    laptop.log_in(site.new_user(), site.urls["direct"], meanwhile=restart)
    assert laptop.sees("ops-events")


def test_commands_share_one_renewal_until_the_provider_ends_the_login(site, laptop, user):
    first = laptop.stored
    assert laptop.sees("ops-events")
    assert laptop.stored == first
    site.provider.change_user(user, groups=["sales"])
    laptop.age()
    # The provider would refuse a second use of the refresh token.
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        assert list(pool.map(laptop.sees, ["ops-events"] * 6)) == [False] * 6
    site.provider.end_logins(user)
    laptop.age()
    assert laptop.error("topics list").endswith("; run 'apus login --context work'\n")
    assert laptop.log_in(user)["groups"] == ["sales"]


@pytest.mark.usefixtures("user")
def test_logging_out_revokes_copies_too(site, laptop):
    laptop.age()
    copy = laptop.file.read_text()
    with site.provider.down():
        assert "is not revoked" in laptop.error("logout", code=3)
    assert laptop.stored is None
    assert laptop.run("logout").stdout == "context work has no login\n"
    assert "run 'apus login'" in laptop.error("topics list")

    def is_revoked():
        laptop.file.write_text(copy)
        return laptop.json("logout", code=None) == {"context": "work", "revoked": True}

    wait_until(is_revoked, 60, "the provider is asked again", pause=0.5)
    laptop.file.write_text(copy)
    assert laptop.error("topics list").startswith("the login has ended")


@pytest.mark.usefixtures("user")
def test_a_login_serves_only_its_context(site, laptop):
    assert not laptop.sees("payroll")
    assert laptop.sees("payroll", "--command-config", site.cluster.client_file(tls=True))
    laptop.error("topics list --timeout 2 -b", site.cluster.plain)
    laptop.use(site)
    assert laptop.stored is None


@pytest.mark.parametrize("name", ["signing.key", "client.secret"])
def test_the_text_of_a_variable_is_not_taken_as_a_secret(apus, site, tmp_path, name):
    configs = (site.cluster.folder / "0/server.properties").read_text()
    (tmp_path / "node").write_text(f"{configs}\napus.oidc.{name}=${{file:/etc/kafka/secrets.properties:key}}\n")
    result = Shell(apus).run("server --check", tmp_path / "node", code=None)
    assert result.returncode != 0
    assert f"{name} has a variable that was not replaced" in result.stdout + result.stderr


def test_a_login_that_cannot_begin_says_why(site, laptop):
    assert "apus context set" in laptop.error("login", site.urls["direct"])
    laptop.use(site)
    assert "add the console's URL" in laptop.error("login", code=2)
    for url in (site.urls["direct"].removeprefix("http://"), site.urls["direct"].replace("//", "//ann:s3cret@")):
        error = laptop.error("login", url)
        assert "must begin with https://" in error
        assert "s3cret" not in error
    assert "--tls-ca" in laptop.error("login", site.urls["proxied"])
    assert "check that the console opens at" in laptop.error(
        "login", site.urls["proxied"].removesuffix("kafka/"), "--tls-ca", site.proxy_authority)


def test_a_running_command_and_an_open_console_follow_the_provider(apus, browser, laptop, tmp_path):
    with contextlib.ExitStack() as stack:
        site = Site(apus, tmp_path, stack, [f"apus.oidc.refresh.interval.ms={int(6000 * PATIENCE)}"])
        name = site.new_user()
        console = sign_on(browser, site.urls["direct"], name)
        token = console.token
        laptop.use(site)
        laptop.log_in(name, site.urls["direct"])
        with laptop.started("consume", "--from-beginning", "-n", "1", "--topic", "ops-events") as consumer:
            tokens = set()
            wait_until(lambda: tokens.add(laptop.stored["token"]) or len(tokens) > 2, 40, "the consumer renews twice")
            site.admin.run("produce --topic ops-events", input="tea\n")
            assert consumer.communicate()[0] == "tea\n"
        site.provider.change_user(name, groups=["sales"])
        wait_until(lambda: session(console, token).json()["groups"] == ["sales"], 30, "the groups are renewed", pause=0.2)
        site.provider.end_logins(name)
        wait_until(lambda: session(console, token).status == 401, 30, "the session ends", pause=0.2)
