"""What an operator does with the release `kafka`, whose pods run."""

import contextlib
import json
import sys

import yaml
from cluster import wait_until
from hosts import GET, attempt, succeed
from pod_network import is_ready


def zones(*entries):
    return ["--set-json", "zones=" + json.dumps([dict(zip(["name", "firstId", "replicas"], entry)) for entry in entries])]


SMALL = ["--set", "controllers.replicas=1", *zones(("zone-a", 100, 1))]


def is_node(pod):
    return "statefulset.kubernetes.io/pod-name" in pod["metadata"].get("labels", {})


def node_id(name):
    return int(name.rpartition("-")[2])


def annotation(item, name, default=""):
    return (item["metadata"].get("annotations") or {}).get(name, default)


class Release:
    """Commands return their output. With check=False they may fail, and return the completed process."""

    def __init__(self, runner, apus, chart, environment):
        self.runner, self.api, self.namespace = runner, runner.api, runner.api.namespace
        self.program, self.environment = apus, environment
        self.chart, *self.required = chart
        self.applied = set()

    def run(self, *words, check=True, **options):
        return (succeed if check else attempt)(*words, env=self.environment, **options)

    def kubectl(self, *words, **options):
        return self.run("kubectl", *words, **options)

    def helm(self, verb, *words, **options):
        return self.run("helm", verb, "kafka", *words, **options)

    def arguments(self, chart=None):
        """A chart with the required values. That of 0.4.0 generates no logins."""
        chart = chart or self.chart
        has_logins = '"generate"' in (chart / "values.schema.json").read_text()
        return [chart, *(word for word in self.required if has_logins or "sasl." not in word)]

    def install(self, *values, chart=None, **options):
        return self.helm("install", *self.arguments(chart), *values, **options)

    def upgrade(self, *values, chart=None, **options):
        return self.helm("upgrade", *self.arguments(chart), *values, **options)

    def revision(self):
        return json.loads(self.helm("history", "--output", "json"))[-1]["revision"]

    def rollback(self, revision):
        """Returns the completed process. Helm leaves a refused rollback pending, which would block the next upgrade."""
        done = self.helm("rollback", str(revision), "--history-max=0", check=False)
        if done.returncode:
            self.kubectl("delete", "secret", "--selector", "owner=helm,name=kafka,status=pending-rollback")
        return done

    def uninstall(self):
        self.kubectl("delete", *self.applied) if self.applied else self.helm("uninstall")
        self.applied = set()

        def is_gone():
            # A broker whose controllers have stopped first would wait for them.
            for pod in self.runner.pods.values():
                if pod.deleted.is_set():
                    pod.delete(2)
            return not self.nodes()

        self.wait_for(is_gone, "the nodes are gone")

    def evict(self, name):
        """Returns whether the disruption budget has allowed it."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        with contextlib.closing(self.api.send("POST", f"pods/{name}/eviction", eviction)) as connection:
            return connection.getresponse().status == 201

    def roll(self):
        """Restarts the nodes that have old values, as the manual does without the keeper."""
        self.wait_for(lambda: all(self.wanted().values()), "Kubernetes has seen the values")
        for name, revision in self.wanted().items():
            self.wait_until_ready()
            if self.running()[name] != revision:
                self.kubectl("delete", "pod", name)

    def apply(self, *values, chart=None, check=True):
        """Like Argo CD: renders without the cluster, runs the hooks of installs and upgrades, applies and prunes."""
        done = self.helm("template", *self.arguments(chart), *values, check=False)
        items = [item for item in yaml.safe_load_all(done.stdout) if item]
        if done.returncode == 0 and (failure := self.run_hooks(items, "pre") or self.synchronize(items)
                                     or self.run_hooks(items, "post")):
            done.returncode, done.stderr = 1, failure
        assert not check or done.returncode == 0, done.stderr
        return done

    def submit(self, items, *words):
        self.kubectl(*words, "--filename", "-", input=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))

    def synchronize(self, items):
        items = [item for item in items if not annotation(item, "helm.sh/hook")]
        self.submit(items, "apply")
        names = {f"{item['kind']}/{item['metadata']['name']}" for item in items}
        if self.applied - names:
            self.kubectl("delete", *(self.applied - names))
        self.applied = names

    def run_hooks(self, items, phase):
        """Returns the output of the hook that has failed, if any."""
        hooks = [item for item in items if any(f"{phase}-{verb}" in annotation(item, "helm.sh/hook") for verb in ("install", "upgrade"))]
        if not hooks:
            return None
        self.submit(hooks, "delete", "--ignore-not-found")
        for hook in sorted(hooks, key=lambda item: int(annotation(item, "helm.sh/hook-weight", 0))):
            self.submit([hook], "create")
            if hook["kind"] in ("Job", "Pod") and not self.succeeds(hook["kind"], hook["metadata"]["name"]):
                return f"the hook {hook['metadata']['name']} has failed: {self.runner.output(hook['metadata']['name'])}"
        return None

    def succeeds(self, kind, name):
        def outcome():
            status = self.api.call("GET", f"{kind.lower()}s/{name}")["status"]
            return {status.get("phase"), *(entry["type"] for entry in status.get("conditions", []))} & {"Succeeded", "Complete", "Failed"}

        return "Failed" not in self.wait_for(outcome, f"{name} ends")

    def secret(self, name, values):
        self.submit([{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": values}], "apply")

    def apus(self, *words, **options):
        return self.run(*self.runner.command("env", "APUS_BOOTSTRAP_SERVER=kafka:9092", self.program, *words), **options)

    def get(self, url):
        return self.run(*self.runner.command(sys.executable, "-c", GET, url))

    def nodes(self):
        return {name: pod for name, pod in self.api.list("pods").items() if is_node(pod)}

    def uids(self):
        return {name: pod["metadata"]["uid"] for name, pod in self.nodes().items()}

    def wanted(self):
        """The revision for each pod that the StatefulSets call for; None until Kubernetes has seen their last change."""
        revisions = {}
        for name, item in self.api.list("statefulsets").items():
            first = item["spec"].get("ordinals", {}).get("start", 0)
            is_observed = item["status"].get("observedGeneration") == item["metadata"]["generation"]
            for index in range(first, first + item["spec"]["replicas"]):
                revisions[f"{name}-{index}"] = item["status"]["updateRevision"] if is_observed else None
        return revisions

    def running(self):
        """The revision of each node, or False if it is not ready."""
        return {name: is_ready(pod) and pod["metadata"]["labels"]["controller-revision-hash"]
                for name, pod in self.nodes().items()}

    def wait_for(self, condition, what):
        result = wait_until(lambda: self.runner.errors or condition(), 240, f"{what}; see {self.runner.folder}", 0.5)
        assert not self.runner.errors, self.runner.errors[0]
        return result

    def wait_until_ready(self):
        self.wait_for(lambda: all((nodes := self.running()).values()) and set(nodes) == set(self.wanted()), "all nodes are ready")

    def wait_until_current(self):
        self.wait_for(lambda: self.running() == self.wanted(), "all nodes are ready and have the current values")
