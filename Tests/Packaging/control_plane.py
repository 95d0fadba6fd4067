"""The control plane of Kubernetes on the loopback interface, and a client of its API."""

import contextlib
import http.client
import json
import secrets
import socket
import ssl
import subprocess
import threading

from cluster import free_port, wait_until
from hosts import succeed

# The address of the API server for pods. It exists only in their private network.
API_ADDRESS = "198.19.0.1"
CONTROLLERS = ("statefulset,deployment,replicaset,job,ttl-after-finished,disruption,garbagecollector,"
               "serviceaccount,root-ca-cert-publisher,pvc-protection")


class ControlPlane:
    def __init__(self, tools, folder):
        self.tools, self.folder, self.processes = tools, folder, []
        self.port, self.token = free_port(), secrets.token_hex()
        self.authority = folder / "certs" / "apiserver.crt"

    def start(self):
        store, peers = f"http://127.0.0.1:{self.port + 1}", f"http://127.0.0.1:{self.port + 2}"
        self.write_config(self.folder / "kubeconfig", "default")
        (self.folder / "tokens.csv").write_text(f"{self.token},test,test,system:masters\n")
        succeed("openssl", "genrsa", "-out", self.folder / "accounts.key")
        self.spawn("etcd", f"""--listen-client-urls {store} --advertise-client-urls {store} --listen-peer-urls {peers}
            --initial-advertise-peer-urls {peers} --initial-cluster default={peers}""")
        self.spawn("kube-apiserver", f"""--etcd-servers={store} --bind-address=127.0.0.1 --advertise-address=127.0.0.1
            --secure-port={self.port} --endpoint-reconciler-type=none --cert-dir=certs --token-auth-file=tokens.csv
            --authorization-mode=RBAC --service-account-issuer=https://127.0.0.1:{self.port}
            --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key
            --service-cluster-ip-range=198.19.0.0/20""")
        wait_until(self.is_ready, 120, f"the API server is ready; see {self.folder}", 0.5)
        self.spawn("kube-controller-manager", f"""--kubeconfig=kubeconfig --secure-port=0 --leader-elect=false
            --root-ca-file=certs/apiserver.crt --controllers={CONTROLLERS}""")

    def spawn(self, name, options):
        with (self.folder / f"{name}.log").open("wb") as log:
            self.processes.append(subprocess.Popen([self.tools / name, *options.split()], cwd=self.folder, stdout=log,
                                                   stderr=log, env={"GOGC": "400"}))

    def write_config(self, path, namespace):
        cluster = {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": str(self.authority)}
        path.touch(0o600)
        path.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": namespace}}]}))

    def send(self, method, path, body=None):
        """Returns the connection, from which the caller reads the response."""
        context = ssl.create_default_context(cafile=self.authority)
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=context)
        kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        connection.request(method, path, body and json.dumps(body),
                           {"Authorization": f"Bearer {self.token}", "Content-Type": kind})
        return connection

    def is_ready(self):
        with contextlib.suppress(OSError), contextlib.closing(self.send("GET", "/readyz")) as connection:
            return connection.getresponse().status == 200

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()


class API:
    """The objects of one namespace. A path begins with their resource, as in pods/NAME/status."""

    def __init__(self, plane, namespace):
        self.plane, self.namespace = plane, namespace

    def send(self, method, path, body=None):
        group = ("apis/apps" if path.startswith(("statefulsets", "deployments"))
                 else "apis/batch" if path.startswith("jobs") else "api")
        return self.plane.send(method, f"/{group}/v1/namespaces/{self.namespace}/{path}", body)

    def call(self, method, path, body=None):
        """Returns None if the object is gone or has been replaced."""
        with contextlib.closing(self.send(method, path, body)) as connection:
            response = connection.getresponse()
            result = json.load(response)
        if response.status in (404, 409) or response.status == 422 and "metadata.uid" in result["message"]:
            return None
        assert response.status < 300, f"{method} {path}: {result}"
        return result

    def list(self, path):
        return {item["metadata"]["name"]: item for item in self.call("GET", path)["items"]}


class Watch:
    """Keeps `items` current, and calls each of `observers` with the type and the object of every event, in order."""

    def __init__(self, api, resource):
        self.items, self.observers, self.is_closed = {}, [], False
        # With the version 0, it does not wait for progress reports, which old versions of etcd do not send.
        self.connection = api.send("GET", f"{resource}?watch=true&resourceVersion=0&timeoutSeconds=86400")
        self.socket, self.lock = self.connection.sock, threading.Lock()

    def run(self):
        with contextlib.suppress(OSError, http.client.HTTPException):
            for line in self.connection.getresponse():
                with self.lock:
                    if not self.is_closed:
                        self.receive(json.loads(line))
        assert self.is_closed, "the API server has ended a watch"

    def receive(self, event):
        name = event["object"]["metadata"]["name"]
        # Other threads may be reading the previous dictionary.
        items = self.items | {name: event["object"]}
        if event["type"] == "DELETED":
            del items[name]
        self.items = items
        for observer in self.observers:
            observer(event["type"], event["object"])

    def close(self):
        with self.lock, contextlib.suppress(OSError):
            self.is_closed = True
            self.socket.shutdown(socket.SHUT_RDWR)
