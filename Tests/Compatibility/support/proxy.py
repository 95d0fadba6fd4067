"""Debian's nginx in front of a management listener, with TLS and the path prefix, as docs/use/api.md sets it up.

With `--proxy`, only the tests with the mark `http` run, and `url_of` and `connection_to` lead through nginx.
"""

import contextlib
import http.client
import re
import subprocess
import threading
import urllib.parse

import pytest
from cluster import ROOT, is_listening, wait_until
from tools import NGINX

PREFIX = "/ops/kafka"
# The line that a node behind the proxy needs.
HOSTS = "apus.management.hosts=localhost"
# A proxy listens so far above its upstream, among the ports of the same cluster.
PORT_OFFSET = 20


def make_certificate(folder):
    """The certificate of all proxies in `folder`."""
    if not (folder / "proxy.pem").exists():
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
                        "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost", "-keyout", "proxy.key",
                        "-out", "proxy.pem"], cwd=folder, check=True, capture_output=True)
    return folder / "proxy.pem"


@contextlib.contextmanager
def nginx(folder, upstream):
    """Yields the URL at which the proxy serves the port `upstream`. Its certificate is `proxy.pem` in `folder`."""
    NGINX.require()
    port = upstream + PORT_OFFSET
    make_certificate(folder)
    location = re.search("```nginx\n(.*?)```", (ROOT / "docs/use/api.md").read_text(), re.DOTALL)[1]
    scratch = "".join(f"{kind}_temp_path {kind}-{port};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / f"nginx-{port}.conf").write_text(f"""
        daemon off; master_process off; pid nginx-{port}.pid; events {{}}
        http {{
            access_log off; {scratch}
            server {{
                listen 127.0.0.1:{port} ssl; ssl_certificate proxy.pem; ssl_certificate_key proxy.key;
                {location.replace(":8080", f":{upstream}")}
            }}
        }}""")
    with subprocess.Popen([NGINX.name, "-p", folder, "-c", f"nginx-{port}.conf", "-e", "nginx.log"]) as process:
        try:
            wait_until(lambda: is_listening(port), 10, f"nginx listens; see {folder}")
            yield f"https://localhost:{port}{PREFIX}"
        finally:
            process.kill()


class Proxies(contextlib.ExitStack):
    """The proxies of one file of tests. Each starts on its first use."""

    # None without --proxy.
    current = None

    def __init__(self, folder):
        super().__init__()
        self._folder, self._urls, self._lock = folder, {}, threading.Lock()

    def url_of(self, port):
        with self._lock:
            if port not in self._urls:
                self._urls[port] = self.enter_context(nginx(self._folder, port))
            return self._urls[port]


class ProxiedConnection(http.client.HTTPSConnection):
    def putrequest(self, method, url, *arguments, **options):
        super().putrequest(method, PREFIX + url, *arguments, **options)


def url_of(port):
    """The URL of a management listener without TLS of its own. It has no slash at its end."""
    return Proxies.current.url_of(port) if is_proxied() else f"http://127.0.0.1:{port}"


def connection_to(port, timeout):
    """A connection to `url_of(port)` for a `with` statement. Its requests have the listener's own paths."""
    kind = ProxiedConnection if is_proxied() else http.client.HTTPConnection
    return contextlib.closing(kind(urllib.parse.urlsplit(url_of(port)).netloc, timeout=timeout))


def is_proxied():
    return Proxies.current is not None


def browser_configs():
    """The lines that a node needs to serve a browser at `url_of`."""
    return [HOSTS] if is_proxied() else []


@pytest.fixture(scope="module", autouse=True)
def proxies(request, tmp_path_factory):
    if not request.config.option.proxy:
        yield
        return
    NGINX.require()
    folder = tmp_path_factory.mktemp("proxies")
    with pytest.MonkeyPatch.context() as patch, Proxies(folder) as started:
        patch.setattr(Proxies, "current", started)
        for variable in ("SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE"):
            patch.setenv(variable, str(make_certificate(folder)))
        yield


def pytest_addoption(parser):
    parser.addoption("--proxy", action="store_true", help="run the tests of the API and the console, through nginx")


def pytest_configure(config):
    config.addinivalue_line("markers", "http: reaches a management listener by proxy.py, and so also runs with --proxy")
    config.addinivalue_line("markers", "direct(reason): cannot run with --proxy")


def pytest_collection_modifyitems(config, items):
    if config.option.proxy:
        kept = [item for item in items if item.get_closest_marker("http") and not item.get_closest_marker("direct")]
        config.hook.pytest_deselected(items=[item for item in items if item not in kept])
        items[:] = kept
