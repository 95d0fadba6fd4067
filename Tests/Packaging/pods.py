"""Runs the pods of one namespace with the real program, in place of the scheduler, the kubelet and a storage driver.

It ignores resources, affinities, seccomp and the variables of service links. Probes and restarts keep to their counts, but
a container that is not ready is probed more often, and the files of Secrets and ConfigMaps change without a delay.
"""

import collections
import contextlib
import functools
import http.client
import os
import random
import signal
import socket
import threading
import time
import traceback

from cluster import ROOT
from control_plane import API_ADDRESS, Watch
from hosts import Host, succeed
from pod_inputs import Unavailable, expand, files_of, project, variables_of
from pod_network import NODE_ADDRESS, PodNetwork, endpoints, port_of

# Seconds between two looks at a container.
PAUSE = 0.25
# These fail the test, because the restart of the container would hide them.
CRASHES = {signal.SIGABRT, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGSEGV, signal.SIGTRAP}


def build_root(apus, root):
    """The root directory of containers, into which the program is mounted. Like the image, it has no shell."""
    succeed("bash", "-ec", """source "$0"; find_libraries "$1"
        for library in "${libraries[@]}" "${plugins[@]}"; do install -D "$library" "$2$library"; done
        copy_system_files "$2"; mkdir -p "$2/tmp"; echo 'hosts: files' >"$2/etc/nsswitch.conf" """,
            ROOT / "packaging" / "runtime.sh", apus, root)
    (root / "dev").mkdir(exist_ok=True)
    (root / "dev/fd").symlink_to("/proc/self/fd")
    return root


def timestamp():
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


class Pod:
    """One thread takes a pod from its binding to its removal. `item` is its latest state on the API server."""

    def __init__(self, runner, item):
        self.runner, self.api, self.item, self.spec = runner, runner.api, item, item["spec"]
        self.name, self.uid = item["metadata"]["name"], item["metadata"]["uid"]
        self.folder = runner.folder / f"{self.name}.{len(runner.pods)}"
        self.folder.mkdir()
        self.deleted, self.kill_time = threading.Event(), None
        self.files, self.token = {}, functools.cache(self.request_token)
        assigned = dict.fromkeys(["runAsUser", "fsGroup"], runner.assigned_id) if runner.assigned_id else {}
        self.context = assigned | self.spec["securityContext"]
        self.group = self.context.get("fsGroup")
        self.phase, self.reported, self.condition = "Pending", None, {}
        [self.main] = self.spec["containers"]
        self.containers = [*self.spec.get("initContainers", []), self.main]
        self.states = {entry["name"]: {"name": entry["name"], "image": entry["image"], "ready": False, "restartCount": 0,
                                       "state": {"waiting": {"reason": "ContainerCreating"}}} for entry in self.containers}

    def delete(self, grace):
        self.kill_time = min(self.kill_time or float("inf"), time.monotonic() + grace)
        self.deleted.set()

    def run(self):
        if not self.api.call("POST", f"pods/{self.name}/binding",
                             {"metadata": {"name": self.name, "uid": self.uid}, "target": {"name": "machine"}}):
            return
        self.host = Host(self.runner.root, self.folder, self.name, {"/etc/hosts": self.runner.network.names}, True)
        self.addresses = {"podIP": self.runner.network.attach(self.host), "hostIP": NODE_ADDRESS}
        self.report(self.main)
        self.phase = "Succeeded" if all(self.complete(entry) for entry in self.containers) else "Failed"
        self.report(self.main)
        self.host.close()
        self.deleted.wait()
        if not self.runner.is_closed:
            self.api.call("DELETE", f"pods/{self.name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})

    def report(self, container, **changes):
        self.states[container["name"]] = self.states[container["name"]] | changes
        *initial, main = self.states.values()
        if self.condition.get("status") != str(main["ready"]):
            self.condition = {"status": str(main["ready"]), "lastTransitionTime": timestamp()}
        status = self.addresses | {"phase": self.phase, "initContainerStatuses": initial, "containerStatuses": [main],
                                   "conditions": [self.condition | {"type": kind} for kind in ("Ready", "ContainersReady")]}
        if status != self.reported and not self.runner.is_closed:
            self.api.call("PATCH", f"pods/{self.name}/status", {"metadata": {"uid": self.uid}, "status": status})
            self.reported = status

    def complete(self, container):
        """Runs a container as often as the restart policy says. Returns whether it has succeeded."""
        policy, restarts = self.spec["restartPolicy"], 0
        while not self.deleted.is_set():
            try:
                words, options = self.prepare(container)
            except Unavailable as error:
                self.report(container, state={"waiting": dict(zip(["reason", "message"], error.args))})
                self.deleted.wait(1)
                continue
            process = self.host.start(words, **options)
            self.phase = "Running" if container is self.main else "Pending"
            self.report(container, state={"running": {"startedAt": timestamp()}}, restartCount=restarts)
            self.supervise(container, process, options)
            code = self.stop(process)
            if code - 128 in CRASHES:
                self.runner.errors.append(f"{self.name} has crashed; see {process.log}")
            message = (self.folder / "message").read_text()
            if code and container["terminationMessagePolicy"] == "FallbackToLogsOnError":
                message = message or process.output[-2048:]
            state = {"terminated": {"exitCode": code, "reason": "Error" if code else "Completed", "message": message,
                                    "finishedAt": timestamp()}}
            is_repeated = policy != "Never" if code else policy == "Always" and container is self.main
            if self.deleted.is_set() or not is_repeated:
                self.report(container, ready=False, state=state)
                return code == 0
            self.report(container, ready=False, state={"waiting": {"reason": "CrashLoopBackOff"}}, lastState=state)
            self.deleted.wait(min(2**restarts, 20))
            restarts += 1
        return False

    def prepare(self, container):
        """The arguments of Host.start."""
        assert not {"lifecycle", "restartPolicy", "workingDir"} & set(container), f"the runner cannot run {container}"
        tag = container["image"].rpartition(":")[2]
        if tag == "missing" or self.name in self.runner.held:
            raise Unavailable("ImagePullBackOff", "the test withholds the image")
        variables = variables_of(self.fetch, self.view(), container)
        volumes = {volume["name"]: self.mount(volume, self.fetch) for volume in self.spec.get("volumes", [])}
        (self.folder / "message").write_text("")
        (self.folder / "message").chmod(0o666)
        image = self.runner.images.get(container["image"]) or {"/usr/bin/apus": self.runner.programs[tag]}
        mounts = image | {container["terminationMessagePath"]: self.folder / "message"}
        mounts |= {entry["mountPath"]: volumes[entry["name"]] / entry.get("subPath", "")
                   for entry in container.get("volumeMounts", [])}
        context = self.context | container.get("securityContext", {})
        user = context.get("runAsUser", 1000)
        if self.runner.assigned_id and {user, self.group} != {self.runner.assigned_id}:
            raise Unavailable("CreateContainerConfigError", "the user or fsGroup is not that of the namespace")
        group = context.get("runAsGroup", 1000 if user == 1000 else 0)
        words = [expand(word, variables) for word in container.get("command", ["apus"]) + container.get("args", [])]
        return words, {"user": f"{user}:{group}", "group": self.group, "environment": variables, "mounts": mounts}

    def view(self):
        return self.item | {"status": self.addresses, "spec": self.spec | {"nodeName": "machine"}}

    def fetch(self, resource, name):
        return self.api.call("GET", f"{resource}/{name}")

    def request_token(self, audience):
        account = self.spec["serviceAccountName"]
        response = self.api.call("POST", f"serviceaccounts/{account}/token", {"spec": {
            "audiences": [audience] if audience else [], "expirationSeconds": 86400,
            "boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": self.name, "uid": self.uid}}})
        if not response:
            raise Unavailable("ContainerCreating", f"the service account {account} was not found")
        return response["status"]["token"]

    def mount(self, volume, find):
        """Creates or updates the directory of a volume, and returns it."""
        [kind] = set(volume) - {"name"}
        source, folder = volume[kind], self.folder / "volumes" / volume["name"]
        if kind == "persistentVolumeClaim":
            return self.bind(source["claimName"])
        folder.mkdir(parents=True, exist_ok=True)
        if kind == "emptyDir":
            folder.chmod(0o777)
        elif (files := files_of(find, self.view(), self.token, kind, source)) != self.files.get(volume["name"]):
            project(folder, files, source["defaultMode"], self.group)
            self.files[volume["name"]] = files
        return folder

    def bind(self, name):
        claim = self.fetch("persistentvolumeclaims", name)
        if not claim:
            raise Unavailable("ContainerCreating", f"the claim {name} was not found")
        folder = self.runner.folder / "claims" / f"{name}.{claim['metadata']['uid']}"
        if not folder.exists():
            (folder / "lost+found").mkdir(0o700, parents=True)
            self.api.call("PATCH", f"persistentvolumeclaims/{name}/status", {"status": {"phase": "Bound"}})
        if self.group is not None and folder.stat().st_gid != self.group:
            for path in [folder, *folder.rglob("*")]:
                os.chown(path, -1, self.group)
                path.chmod(path.stat().st_mode | (0o2770 if path.is_dir() else 0o660))
        return folder

    def supervise(self, container, process, options):
        """Returns when the process has ended or has to be stopped."""
        probes = {kind: container[f"{kind}Probe"] for kind in ("startup", "liveness", "readiness") if f"{kind}Probe" in container}
        due = {kind: time.monotonic() + probe.get("initialDelaySeconds", 0) for kind, probe in probes.items()}
        failures, passed = collections.Counter(), {"startup", "readiness"} - set(probes)
        while not self.deleted.wait(PAUSE) and process.is_running:
            for volume in self.spec.get("volumes", []):
                if volume["name"] in self.files:
                    # A volume keeps its files when their source is deleted.
                    with contextlib.suppress(Unavailable):
                        self.mount(volume, lambda resource, name: self.runner.watches[resource].items.get(name))
            for kind, probe in probes.items():
                is_due = time.monotonic() >= due[kind]
                is_awaited = failures[kind] and kind not in passed and "exec" not in probe
                if (kind == "startup") == ("startup" in passed) or not (is_due or is_awaited):
                    continue
                if is_due:
                    due[kind] = time.monotonic() + probe["periodSeconds"]
                failures[kind] = 0 if self.passes(probe, options) else failures[kind] + is_due
                if failures[kind] == 0:
                    passed.add(kind)
                elif failures[kind] >= probe["failureThreshold"]:
                    passed.discard(kind)
                    if kind != "readiness":
                        return
            self.report(container, ready={"startup", "readiness"} <= passed)

    def passes(self, probe, options):
        if "exec" in probe:
            return self.host.attempt(probe["exec"]["command"], **options)[0] == 0
        action = probe.get("tcpSocket") or probe["httpGet"]
        assert action.get("scheme") != "HTTPS", "the runner has no probes with TLS"
        address = self.addresses["podIP"], port_of(self.item, action["port"])
        with contextlib.suppress(OSError, http.client.HTTPException), \
                self.runner.network.dial(*address, probe["timeoutSeconds"]) as connection:
            if "tcpSocket" in probe:
                return True
            client = http.client.HTTPConnection(*address)
            client.sock = connection
            client.request("GET", action["path"], headers={"Connection": "close"})
            with client.getresponse() as response:
                response.read()
                return 200 <= response.status < 400
        return False

    def stop(self, process):
        """Returns the exit code."""
        deadline = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        if process.is_running:
            process.send(signal.SIGTERM)
        while process.is_running:
            if time.monotonic() >= (self.kill_time or deadline):
                process.send(signal.SIGKILL)
            time.sleep(0.05)
        code = process.parent.returncode
        return code if code >= 0 else 128 - code


class Runner:
    """`programs` has the program for each image tag. Pods with the tag `missing`, or a name in `held`, do not start."""

    def __init__(self, api, apus, root, folder):
        folder.mkdir()
        self.api, self.root, self.folder = api, root, folder
        self.programs, self.held = collections.defaultdict(lambda: apus), set()
        # The mounts that stand for each image other than that of Apus.
        self.images = {}
        # As on OpenShift: pods get this user and fsGroup, with the primary group 0, and may not ask for others.
        self.assigned_id = None
        self.aliases = {"localhost": "127.0.0.1", "kubernetes.default.svc": API_ADDRESS}
        self.pods, self.threads, self.errors = {}, [], []
        self.lock, self.is_closed = threading.Lock(), False
        self.network = PodNetwork(folder)
        self.network.forward(API_ADDRESS, 443, lambda: socket.create_connection(("127.0.0.1", api.plane.port)))
        self.watches = {name: Watch(api, name) for name in ("pods", "services", "secrets", "configmaps")}
        self.watches["pods"].observers.append(self.receive_pod)
        self.watches["services"].observers.append(self.receive_service)
        for watch in self.watches.values():
            self.spawn(watch.run)

    def spawn(self, function):
        def run():
            try:
                function()
            except Exception:
                self.errors.append(traceback.format_exc())
                raise

        self.threads.append(threading.Thread(target=run, daemon=True))
        self.threads[-1].start()

    def receive_pod(self, event, item):
        uid = item["metadata"]["uid"]
        if uid not in self.pods:
            self.pods = self.pods | {uid: Pod(self, item)}
            self.spawn(self.pods[uid].run)
        self.pods[uid].item = item
        if event == "DELETED" or "deletionTimestamp" in item["metadata"]:
            self.pods[uid].delete(item["metadata"].get("deletionGracePeriodSeconds", 0))
        self.publish()

    def receive_service(self, _, item):
        name, address = item["metadata"]["name"], item["spec"]["clusterIP"]
        for port in item["spec"]["ports"] if address != "None" else []:
            connect = functools.partial(self.connect, name, port["port"])
            self.network.forward(address, port["port"], connect)
            if "nodePort" in port:
                self.network.forward(NODE_ADDRESS, port["nodePort"], connect)
        if item["spec"]["type"] == "LoadBalancer" and not item["status"]["loadBalancer"]:
            self.api.call("PATCH", f"services/{name}/status", {"status": {"loadBalancer": {"ingress": [{"ip": address}]}}})
        self.publish()

    def connect(self, name, number):
        service = self.watches["services"].items.get(name, {"spec": {}})
        targets = [(pod["status"]["podIP"], target) for pod in endpoints(service, self.watches["pods"].items)
                   for port in service["spec"]["ports"] if port["port"] == number and (target := port_of(pod, port["targetPort"]))]
        if not targets:
            raise ConnectionRefusedError
        return self.network.dial(*random.choice(targets), 10)

    def publish(self):
        """Makes the names of services and pods, and `aliases`, resolve."""
        with self.lock:
            entries, namespace = [], self.api.namespace
            for name, service in self.watches["services"].items.items():
                if service["spec"]["clusterIP"] != "None":
                    entries.append((name, service["spec"]["clusterIP"]))
                    continue
                for pod in endpoints(service, self.watches["pods"].items):
                    if pod["spec"].get("subdomain") == name:
                        entries.append((f"{pod['spec']['hostname']}.{name}", pod["status"]["podIP"]))
                    entries.append((name, pod["status"]["podIP"]))
            self.network.write_names([*self.aliases.items(), *(
                (f"{name}.{namespace}.svc.cluster.local {name}.{namespace}.svc {name}.{namespace} {name}", address)
                for name, address in entries)])

    def command(self, *words):
        """The words that run a program of this machine in the network of the pods, with their names."""
        return [*self.network.enter, "unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /etc/hosts; exec "$@"',
                self.network.names, *words]

    def output(self, prefix):
        """What all pods whose names begin with `prefix` have printed, including the deleted ones."""
        return "".join(log.read_text() for pod in self.pods.values() if pod.name.startswith(prefix)
                       for log in sorted(pod.folder.glob("*.log"), key=os.path.getmtime))

    def close(self):
        self.is_closed = True
        for watch in self.watches.values():
            watch.close()
        for pod in self.pods.values():
            pod.delete(0)
        for thread in self.threads:
            thread.join()
        self.network.close()
        assert not self.errors, "\n".join(self.errors)
