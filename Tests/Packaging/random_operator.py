"""An operator who changes a release at random, sometimes without care, and the invariants that the chart must keep."""

import json
import random

from pod_network import is_ready
from releases import is_node, node_id, zones

ZONES = {"zone-a": 100, "zone-b": 200, "zone-c": 300}


class Invariants:
    """No broker with replicas is removed, no two nodes are stopped at once, and no record is lost.

    It sees every change of a pod in the API server's order. A node is stopped from the deletion of its pod until the next
    one is ready. Nodes in `excused` may stop at any time.
    """

    def __init__(self, release):
        self.release, self.records, self.holders = release, [], set()
        self.stopped, self.excused, self.overlaps = set(), set(), []
        release.runner.watches["pods"].observers.append(self.observe)

    def observe(self, event, pod):
        if not is_node(pod) or (node := node_id(pod["metadata"]["name"])) in self.excused:
            return
        if event == "DELETED" or "deletionTimestamp" in pod["metadata"]:
            if pod["status"]["phase"] == "Running" and node not in self.stopped:
                self.stopped.add(node)
                if len(self.stopped) > 1:
                    self.overlaps.append(sorted(self.stopped))
        elif is_ready(pod):
            self.stopped.discard(node)

    def brokers(self):
        return {node_id(name) for name in self.release.wanted() if "-broker-" in name}

    def count_replicas(self):
        topics = json.loads(self.release.apus("topics", "describe", "--json"))
        self.holders = {node for topic in topics for partition in topic["partitions"] for node in partition["replicas"]}

    def write(self):
        """Gives every broker the only copy of a new record."""
        topic, brokers = f"records-{len(self.records)}", sorted(self.brokers())
        self.release.apus("topics", "create", "-t", topic, "--replica-assignment", ",".join(map(str, brokers)),
                          "-c", "min.insync.replicas=1")
        for name, pod in self.release.nodes().items():
            if node_id(name) in brokers:
                words = ["topics", "list", "-b", f"{pod['status']['podIP']}:9092"]
                self.release.wait_for(lambda words=words: topic in self.release.apus(*words).split(), f"{name} knows {topic}")
        for partition in range(len(brokers)):
            self.records.append(f"{topic}-{partition}")
            self.release.apus("produce", "-t", topic, "--partition", str(partition), input=self.records[-1] + "\n")
        self.holders |= set(brokers)

    def check_nodes(self):
        removed = self.holders - self.brokers()
        assert not removed, f"brokers with replicas were removed: {sorted(removed)}"
        assert not self.overlaps, f"nodes were stopped at once: {self.overlaps}"

    def check(self):
        self.check_nodes()
        found = self.release.apus("consume", "--include", "records-.*", "--from-beginning", "--exit-at-end")
        assert sorted(found.split()) == sorted(self.records)


class RandomOperator:
    """`tool` is helm, or render for rendering and applying. The seed fixes the steps, but not their timing.

    `history` has the revision and the values of each accepted change.
    """

    STEPS = ("grow", "go_back", "configure", "shrink", "decommission", "go_back", "undo_a_bad_image",
             "pretend_to_decommission", "drain_during_a_roll", "reinstall")

    def __init__(self, release, tool, seed):
        self.release, self.tool, self.random = release, tool, random.Random(seed)
        self.invariants, self.history = Invariants(release), []
        self.values = {"brokers": set(ZONES.values()), "decommissioned": set(), "tag": "first", "hours": 100}

    def run(self, steps=STEPS):
        """Installs the release, and takes each of the steps once."""
        self.change()
        self.settle()
        for step in self.random.sample(steps, len(steps)):
            print(f"{step}, from {self.values}")
            getattr(self, step)()
            self.settle()

    def settle(self):
        self.invariants.check_nodes()
        if not self.release.api.list("deployments"):
            self.release.roll()
        self.release.wait_until_current()
        assert self.invariants.brokers() == self.values["brokers"]
        self.invariants.excused = set()
        self.invariants.write()
        self.invariants.check()

    def change(self, revision=None, **changes):
        """The chart must refuse a change if and only if it removes replicas."""
        values = self.values | {"decommissioned": set()} | changes
        counts = [(name, first, len(values["brokers"] & {first, first + 1})) for name, first in ZONES.items()]
        words = [*zones(*counts), "--set-json", f"decommissioned={sorted(values['decommissioned'])}", "--set",
                 rf"image.tag={values['tag']},config.log\.retention\.hours={values['hours']}",
                 "--set", r"config.apus\.balancer\.interval\.ms=1000"]
        if self.release.api.list("deployments") and values["tag"] == "missing":
            # Otherwise the guard would not start, and the image would never reach a node.
            words += ["--set", "keeper.image=apus:first"]
        earlier = self.release.runner.output("kafka-guard")
        if self.tool == "render":
            done = self.release.apply(*words, check=False)
        elif revision:
            done = self.release.rollback(revision)
        else:
            done = self.release.upgrade("--install", "--history-max=0", *words, check=False)
        self.invariants.check_nodes()
        reason = done.stderr + self.release.runner.output("kafka-guard").removeprefix(earlier)
        assert (done.returncode == 0) == (self.invariants.holders <= values["brokers"]), reason
        assert done.returncode == 0 or "remove broker" in reason, reason
        if done.returncode == 0:
            self.values = values
            if values["tag"] != "missing":
                self.history.append((self.tool == "helm" and self.release.revision(), values))

    def some(self, nodes):
        return set(self.random.sample(sorted(nodes), self.random.randint(1, len(nodes))))

    def grow(self):
        self.change(brokers=self.values["brokers"] | self.some({first + 1 for first in ZONES.values()}))

    def spare_brokers(self):
        if len(self.values["brokers"]) == len(ZONES):
            self.grow()
            self.settle()
        return self.some(self.values["brokers"] - set(ZONES.values()))

    def shrink(self):
        leaving = self.spare_brokers()
        self.change(brokers=self.values["brokers"] - leaving)

    def pretend_to_decommission(self):
        leaving = self.spare_brokers()
        self.change(brokers=self.values["brokers"] - leaving, decommissioned=leaving)

    def decommission(self):
        leaving = self.spare_brokers()
        claims = [f"data-{name}" for name in self.release.nodes() if node_id(name) in leaving]
        self.release.apus("brokers", "decommission", *map(str, leaving))
        self.release.wait_for(lambda: self.invariants.count_replicas() or not self.invariants.holders & leaving, "they are empty")
        self.invariants.excused = leaving
        self.change(brokers=self.values["brokers"] - leaving, decommissioned=leaving)
        self.release.kubectl("delete", "persistentvolumeclaims", *claims)
        for node in leaving:
            self.release.wait_for(lambda node=node: self.release.apus("brokers", "unregister", str(node), check=False).returncode == 0,
                                  f"{node} is unregistered")

    def configure(self):
        self.change(hours=self.values["hours"] + 1)

    def go_back(self):
        if all(values == self.values for _, values in self.history):
            self.grow() if len(self.values["brokers"]) == len(ZONES) else self.configure()
            self.settle()
        revision, values = self.random.choice([entry for entry in self.history if entry[1] != self.values])
        self.change(revision, **values)

    def undo_a_bad_image(self):
        revision, values = self.history[-1]
        self.change(tag="missing")
        self.release.wait_for(lambda: any(pod["spec"]["containers"][0]["image"].endswith(":missing")
                                          for pod in self.release.nodes().values()), "a node has the image")
        self.change(revision, **values)

    def drain_during_a_roll(self):
        self.configure()
        name = self.random.choice(sorted(self.release.wanted()))
        self.release.wait_for(lambda: self.release.evict(name), f"{name} is evicted")

    def reinstall(self):
        """The claims stay."""
        self.invariants.excused = {node_id(name) for name in self.release.wanted()}
        self.release.uninstall()
        self.history = []
        self.change()
