"""Debian's Glewlwyd as a real OpenID Connect provider on loopback, with its own login pages."""

import contextlib
import json
import pathlib
import shutil
import sqlite3
import subprocess
import urllib.request

from cluster import PATIENCE, is_listening, wait_until
from tools import GLEWLWYD

CLIENT, CLIENT_SECRET = "apus", "client-s3cret"
PASSWORD = "provider-s3cret"

SHARE = pathlib.Path("/usr/share/glewlwyd")
SCHEMA = pathlib.Path("/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3")


class Glewlwyd:
    """Its tokens have the user's name in the claim `login`, and a list in `groups`. Refresh tokens work once."""

    def __init__(self, folder, port):
        self.folder, self.port = folder, port
        self.url = f"http://127.0.0.1:{port}"
        self.issuer = f"{self.url}/api/oidc"
        self._opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        with contextlib.closing(sqlite3.connect(folder / "glewlwyd.db")) as database:
            database.executescript(f"BEGIN; {SCHEMA.read_text()}; COMMIT;")
        # It serves no symbolic links, and the package's config.json is a link to a directory.
        shutil.copytree(SHARE / "webapp", folder / "pages", ignore=shutil.ignore_patterns("config.json"))
        shutil.copy(SHARE / "templates/config.json", folder / "pages")
        (folder / "glewlwyd.conf").write_text(f"""
            bind_address="127.0.0.1" port={port} external_url="{self.url}" api_prefix="api" login_url="login.html"
            log_mode="file" log_level="INFO" log_file="{folder}/glewlwyd.log" cookie_secure=0 hash_algorithm="SHA512"
            user_module_path="/usr/lib/glewlwyd/user" client_module_path="/usr/lib/glewlwyd/client"
            user_auth_scheme_module_path="/usr/lib/glewlwyd/scheme" plugin_module_path="/usr/lib/glewlwyd/plugin"
            database={{type="sqlite3" path="{folder}/glewlwyd.db"}}
            static_files_path="{folder}/pages/"
            static_files_mime_types=({{extension=".html" mime_type="text/html"}}, {{extension=".css" mime_type="text/css"}},
                {{extension=".js" mime_type="text/javascript"}}, {{extension=".json" mime_type="application/json"}})
            """)

    def start(self):
        self._process = subprocess.Popen([GLEWLWYD.name, f"--config-file={self.folder}/glewlwyd.conf"], stdin=subprocess.DEVNULL)
        wait_until(lambda: is_listening(self.port), 10, f"Glewlwyd listens; see {self.folder}")

    def kill(self):
        self._process.kill()
        self._process.wait()

    @contextlib.contextmanager
    def down(self):
        self.kill()
        try:
            yield
        finally:
            self.start()

    def set_up(self, redirect_urls):
        self._log_in()
        users = self._call("GET", "mod/user/database")
        users["parameters"]["data-format"]["groups"] = {"multiple": True, "read": True, "write": True}
        self._call("PUT", "mod/user/database", users)
        self._call("PUT", "mod/user/database/reset")
        self._call("PUT", "scope/openid", {"display_name": "Open ID", "password_required": True, "scheme": {}})
        key = subprocess.check_output(["openssl", "genrsa", "2048"], text=True)
        claims = {"login": "username", "groups": "groups"}
        self._call("POST", "mod/plugin", {"module": "oidc", "name": "oidc", "parameters": {
            "iss": self.issuer, "jwt-type": "rsa", "jwt-key-size": "256", "key": key, "jwks-show": True,
            "cert": subprocess.check_output(["openssl", "pkey", "-pubout"], input=key, text=True),
            "access-token-duration": 3600, "refresh-token-duration": 86400, "code-duration": 600,
            "refresh-token-one-use": "always", "pkce-allowed": True, "pkce-required": True,
            "auth-type-code-enabled": True, "auth-type-refresh-enabled": True, "auth-type-device-enabled": True,
            "device-authorization-interval": 1, "device-authorization-expiration": 600, "subject-type": "public",
            "introspection-revocation-allowed": True, "introspection-revocation-allow-target-client": True,
            "claims": [{"name": claim, "user-property": source, "mandatory": True} for claim, source in claims.items()]}})
        self._call("POST", "client", {
            "client_id": CLIENT, "name": CLIENT, "confidential": True, "client_secret": CLIENT_SECRET, "redirect_uri": redirect_urls,
            "authorization_type": ["code", "refresh_token", "device_authorization"],
            "token_endpoint_auth_method": ["client_secret_basic"], "scope": []})

    def add_user(self, name, groups):
        self._log_in()
        self._call("POST", "user", {"username": name, "password": PASSWORD, "scope": ["openid"], "groups": groups})

    def change_user(self, name, **changes):
        self._log_in()
        self._call("PUT", f"user/{name}", self._call("GET", f"user/{name}") | changes)

    def end_logins(self, name):
        """Revokes the refresh tokens of a user. Disabling the user would leave them valid."""
        self._log_in()
        self._call("DELETE", f"oidc/token?impersonate={name}")

    def _log_in(self):
        """Logs in as the administrator that a new database has. The login lasts ten minutes."""
        self._call("POST", "auth", {"username": "admin", "password": "password"})

    def _call(self, method, path, body=None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.url}/api/{path}", data, {"Content-Type": "application/json"}, method=method)
        with self._opener.open(request, timeout=10 * PATIENCE) as response:
            return json.loads(response.read() or "null")


@contextlib.contextmanager
def glewlwyd(folder, port, redirect_urls):
    GLEWLWYD.require()
    provider = Glewlwyd(folder, port)
    try:
        provider.start()
        provider.set_up(redirect_urls)
        yield provider
    finally:
        provider.kill()


def log_in(page, user):
    """Fills in the provider's pages, for a user who is new to the browser."""
    page.locator("#username").fill(user)
    page.locator("#password").fill(PASSWORD)
    page.keyboard.press("Enter")
    page.get_by_role("button", name="Continue").click()
