"""Debian's nginx in front of a management listener, with TLS and the path prefix, as docs/api.md sets it up."""

import contextlib
import re
import subprocess

from cluster import ROOT, free_port, is_listening, wait_until
from tools import NGINX

PREFIX = "/ops/kafka"
# The line that a node behind the proxy needs.
HOSTS = "apus.management.hosts=localhost"


@contextlib.contextmanager
def nginx(folder, upstream):
    """Yields the URL at which the proxy serves the port `upstream`. Its certificate is `proxy.pem` in `folder`."""
    NGINX.require()
    port = free_port()
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
                    "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost", "-keyout", "proxy.key",
                    "-out", "proxy.pem"], cwd=folder, check=True, capture_output=True)
    location = re.search("```nginx\n(.*?)```", (ROOT / "docs/api.md").read_text(), re.DOTALL)[1]
    scratch = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(f"""
        daemon off; master_process off; pid nginx.pid; events {{}}
        http {{
            access_log off; {scratch}
            server {{
                listen 127.0.0.1:{port} ssl; ssl_certificate proxy.pem; ssl_certificate_key proxy.key;
                {location.replace(":8080", f":{upstream}")}
            }}
        }}""")
    with subprocess.Popen([NGINX.name, "-p", folder, "-c", "nginx.conf", "-e", "nginx.log"]) as process:
        try:
            wait_until(lambda: is_listening(port), 10, f"nginx listens; see {folder}")
            yield f"https://localhost:{port}{PREFIX}"
        finally:
            process.kill()
