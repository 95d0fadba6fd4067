"""A mock of object stores on loopback, and a node that uses one."""

import http.client
import http.server
import json
import os
import pathlib
import shutil
import signal
import subprocess
import threading
import urllib.error
import urllib.request

from cluster import PATIENCE, free_port, is_listening, wait_until

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
KEY = {"AWS_ACCESS_KEY_ID": "testkey", "AWS_SECRET_ACCESS_KEY": "testsecret"}


def sealed(endpoint="http://127.0.0.1:1", **variables):
    """An environment without ambient credentials and proxies, in which every service of AWS is on loopback or off."""
    kept = {name: os.environ[name] for name in ("PATH", "LD_LIBRARY_PATH", "LD_PRELOAD") if name in os.environ}
    return {**kept, "AWS_EC2_METADATA_DISABLED": "true", "AWS_EC2_METADATA_SERVICE_ENDPOINT": endpoint,
            "AWS_ENDPOINT_URL_S3": endpoint, "AWS_ENDPOINT_URL_STS": endpoint, "AWS_ENDPOINT_URL_GLUE": endpoint, **variables}


def call(url, method="GET", body=None):
    headers = {"Content-Type": "application/octet-stream"}
    try:
        with DIRECT.open(urllib.request.Request(url, body, headers, method=method), timeout=20 * PATIENCE) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


class Gate(http.server.ThreadingHTTPServer):
    """Passes requests on to a server on loopback. `rule` may delay one, or return a status, a body and headers for it."""

    def __init__(self, port=None, tls=None):
        super().__init__(("127.0.0.1", 0), GateRequest)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.behind, self.rule, self.seen = port, lambda request: None, []
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, request, address):
        """A node that stops drops its connections."""

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class GateRequest(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self):
        connection = http.client.HTTPConnection("127.0.0.1", self.server.behind)
        connection.request(self.command, self.path, self.body, dict(self.headers))
        response = connection.getresponse()
        headers = {name: value for name, value in response.getheaders() if name.lower() == "content-range"}
        return response.status, response.read(), headers

    def serve(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.seen.append((self.command, self.path, self.headers))
        status, body, headers = self.server.rule(self) or self.forward()
        headers = {"Content-Length": len(body), **headers}
        self.send_response_only(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)
        self.close_connection = headers["Content-Length"] != len(body)

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def log_message(self, *_):
        pass


def s3_error(status, code, **headers):
    return status, f"<Error><Code>{code}</Code><Message>a message with a secret</Message></Error>".encode(), headers


class StoreNode:
    """A cluster of one node that uploads at once. `store` is a directory, or the URL of an S3 server."""

    def __init__(self, program, folder, store, *extra, prefix="apus"):
        self.program, self.folder, self.port = program, pathlib.Path(folder), free_port()
        self.address, self.config, self.process = f"127.0.0.1:{self.port}", str(self.folder / "server.properties"), None
        self.store, self.prefix, is_s3 = store, prefix, isinstance(store, str)
        self.environment = sealed(store, **KEY) if is_s3 else sealed()
        self.folder.mkdir(parents=True, exist_ok=True)
        where = [f"apus.cloud.store=s3://bucket/{prefix}", f"apus.cloud.s3.endpoint={store}"] if is_s3 else [f"apus.cloud.store={store}"]
        pathlib.Path(self.config).write_text("\n".join([
            "process.roles=broker,controller", "node.id=0", f"controller.quorum.voters=0@127.0.0.1:{self.port + 100}",
            f"listeners=PLAINTEXT://{self.address},CONTROLLER://127.0.0.1:{self.port + 100}", "controller.listener.names=CONTROLLER",
            f"log.dirs={self.folder}/data", f"apus.http.listener=127.0.0.1:{self.port + 250}",
            "offsets.topic.replication.factor=1", "offsets.topic.num.partitions=2", "transaction.state.log.min.isr=1",
            "transaction.state.log.replication.factor=1", "transaction.state.log.num.partitions=1",
            "group.initial.rebalance.delay.ms=0", "remote.log.manager.task.interval.ms=50", "log.retention.check.interval.ms=50",
            "log.initial.task.delay.ms=0", "log.retention.ms=-1", "apus.cloud.linger.ms=2", *where, *extra]) + "\n")

    def run(self, *words, status=0):
        result = subprocess.run([self.program, *map(str, words)], capture_output=True, text=True, env=self.environment,
                                timeout=60 * PATIENCE, check=False)
        assert result.returncode == status, f"{words}: {result.stdout}{result.stderr}"
        return result

    def cloud(self, command, *words, status=0):
        """The JSON output of `apus cloud`."""
        return json.loads(self.run("cloud", command, "-c", self.config, "--json", *words, status=status).stdout)

    def format(self):
        self.run("storage", "format", "-c", self.config, "-t", self.run("storage", "random-uuid").stdout.strip())
        return self

    def start(self, ready=True):
        with open(self.folder / "server.log", "ab") as log:
            self.process = subprocess.Popen([self.program, "server", self.config], stdout=log, stderr=log, env=self.environment)
        wait_until(lambda: is_listening(self.port + 250) and (not ready or call(f"http://127.0.0.1:{self.port + 250}/ready")[0] == 200),
                   20, f"the node is ready; see {self.folder}")
        return self

    def stop(self, how=signal.SIGTERM):
        process, self.process = self.process, None
        process.send_signal(how)
        try:
            assert process.wait(10 * PATIENCE) == (0 if how == signal.SIGTERM else -how)
        finally:
            process.kill()

    def lose_disk(self):
        self.stop(signal.SIGKILL)
        shutil.rmtree(self.folder / "data")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process:
            self.stop()

    @property
    def log(self):
        return (self.folder / "server.log").read_text()

    def problems(self):
        """All reasons why /health fails."""
        status, body = call(f"http://127.0.0.1:{self.port + 250}/health")
        if status == 200:
            return []
        answer = json.loads(body)
        return [answer["reason"], *answer.get("otherReasons", [])]

    def problem(self):
        """The first reason why /health fails; None if it does not."""
        return next(iter(self.problems()), None)

    def metric_values(self, name):
        lines = call(f"http://127.0.0.1:{self.port + 250}/metrics")[1].decode().splitlines()
        return [float(line.split()[-1]) for line in lines if line.startswith(name + " ")]

    def metric(self, name):
        [value] = self.metric_values(name)
        return value

    def local_start(self, topic):
        return min((int(path.stem) for path in (self.folder / "data" / f"{topic}-0").glob("*.log")), default=0)

    def await_cold(self, topic, offset):
        wait_until(lambda: self.local_start(topic) >= offset, 20, f"{topic} is only in the store up to {offset}; see {self.folder}")
