"""A server on the loopback interface that stands in for the receivers of alerts."""

import contextlib
import dataclasses
import http.server
import json
import threading
import urllib.parse

SECRET = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
# Inspections twice a second, so that the minutes of the checks are half seconds.
QUICK = ["apus.inspection.enable=true", "apus.inspection.interval.ms=500", "apus.inspection.probe.interval.ms=1000"]


@dataclasses.dataclass
class Received:
    path: str
    query: dict
    headers: dict
    body: bytes

    @property
    def json(self):
        return json.loads(self.body)


class Receivers(http.server.ThreadingHTTPServer):
    """Records each POST. `answers` maps a path to (status, headers, body), or to None for no answer at all."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.received, self.answers, self.closing = [], {}, threading.Event()
        self.url = f"http://127.0.0.1:{self.server_port}"

    def at(self, path):
        return [message for message in list(self.received) if message.path == path]

    def findings(self, path, **members):
        """The findings in the messages to a webhook that have these members."""
        findings = [finding for message in self.at(path) for finding in message.json["data"]["findings"]]
        return [finding for finding in findings if members.items() <= finding.items()]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        url = urllib.parse.urlsplit(self.path)
        body = self.rfile.read(int(self.headers["Content-Length"]))
        answer = self.server.answers.get(url.path, (200, {}, b'{"errcode":0}'))
        self.server.received.append(Received(url.path, dict(urllib.parse.parse_qsl(url.query)), dict(self.headers), body))
        if answer is None:
            self.server.closing.wait()
            return
        status, headers, content = answer
        self.send_response(status)
        for name, value in {**headers, "Content-Length": str(len(content))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *arguments):
        pass


@contextlib.contextmanager
def running_receivers():
    with Receivers() as server:
        threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.05}, daemon=True).start()
        try:
            yield server
        finally:
            server.closing.set()
            server.shutdown()
