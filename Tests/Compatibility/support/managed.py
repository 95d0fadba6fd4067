"""A cluster with logins, ACLs and a management listener, and a small client of its API."""

import base64
import contextlib
import json
import pathlib
import re
import shutil
import tempfile
import urllib.parse

from cluster import PATIENCE, free_port, wait_until
from proxy import connection_to, url_of
from secured import AUTHORIZER, SECRETS, SecuredCluster

MANAGEMENT = 150


class ManagedCluster(SecuredCluster):
    """Three nodes with ACLs, tokens and a management listener. `extra` maps a node id to further lines."""

    def __init__(self, program, folder, extra):
        port = free_port()
        super().__init__(program, folder, port, extra=lambda node: [
            f"apus.management.listeners=SASL_PLAINTEXT://127.0.0.1:{port + MANAGEMENT + node}",
            AUTHORIZER, "super.users=User:admin", "delegation.token.secret.key=t0ken-s3cret",
            "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
            "group.initial.rebalance.delay.ms=0", *extra(node)])

    def await_metadata(self):
        """Waits until each running node has applied the metadata that any of them has now."""
        def offsets():
            return [float(re.search(r"^apus_metadata_applied_offset (\S+)", self.scrape(node), re.MULTILINE)[1])
                    for node, process in self.processes.items() if process.poll() is None]

        newest = max(offsets())
        wait_until(lambda: min(offsets()) >= newest, 20, "all nodes have the same metadata")


@contextlib.contextmanager
def managed_cluster(apus, request, extra=()):
    """Three nodes with two log directories each. If a test fails, their directory is kept."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-api-"))
    print(f"cluster in {folder}")
    cluster = ManagedCluster(apus, folder, lambda node: [
        f"log.dirs={folder}/{node}/data,{folder}/{node}/more", "leader.imbalance.check.interval.seconds=86400", *extra])
    with cluster.running():
        yield cluster
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


class Client:
    """Sends requests as one user to one node. A path without a leading slash is below /apus/v1."""

    def __init__(self, cluster, user="admin", node=0, password=None):
        self.cluster = cluster
        self.port = cluster.port + MANAGEMENT + node
        self.url = url_of(self.port)
        self.credentials = base64.b64encode(f"{user}:{password or SECRETS[user]}".encode()).decode()
        self.scheme = "Basic"

    def request(self, method, path, body=None, **query):
        """The status and the JSON or the text of the response. A body of bytes is sent as it is.

        A change of ACLs holds on all nodes of a `ManagedCluster` when this returns."""
        target = (path if path.startswith("/") else f"/apus/v1/{path}")
        target += f"?{urllib.parse.urlencode(query, doseq=True)}" if query else ""
        headers = {"Authorization": f"{self.scheme} {self.credentials}", "Content-Type": "application/json"}
        with connection_to(self.port, timeout=15 * PATIENCE) as connection:
            connection.request(method, target, body if isinstance(body, bytes | None) else json.dumps(body), headers)
            response = connection.getresponse()
            content = response.read()
        if "/acls" in target and method != "GET" and response.status < 300 and isinstance(self.cluster, ManagedCluster):
            self.cluster.await_metadata()
        is_json = response.getheader("Content-Type") == "application/json"
        return response.status, json.loads(content) if is_json else content.decode() or None

    def __call__(self, method, path, body=None, **query):
        """The JSON of a response that must be a success."""
        status, result = self.request(method, path, body, **query)
        assert status < 300, (method, path, status, result)
        return result

    def get(self, path, **query):
        return self("GET", path, **query)

    def list(self, path, member=None, **query):
        """The items of a list, or one member of each."""
        items = self.get(path, **query)["data"]
        return [item[member] for item in items] if member else items

    def produce(self, topic, records):
        """Writes records to partition 0. Each is a dictionary of the members of an entry."""
        entries = [{"id": str(index), "partition_id": 0, **record} for index, record in enumerate(records)]
        assert self("POST", f"{self.v3}/topics/{topic}/records:batch", {"entries": entries})["failures"] == []

    @property
    def v3(self):
        return "/v3/clusters/" + self.list("/v3/clusters", "cluster_id")[0]
