"""The image, alone and with the settings of the Compose files and the chart."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import sys

import guide
import pytest
import yaml
from cluster import ROOT, wait_until
from hosts import GET, Host, Network, make, succeed
from pod_inputs import variables_of

VOLUME = "/var/lib/kafka/data"


@pytest.fixture(scope="module")
def bundle(apus, tmp_path_factory):
    """The unpacked image."""
    folder = tmp_path_factory.mktemp("image")
    buildah = f"buildah --root {folder}/store --runroot {folder}/run --storage-driver vfs"
    make("image", f"PROGRAM={apus}", f"BUILDER={buildah}", env=os.environ | {"BUILDAH_ISOLATION": "chroot"})
    succeed(*buildah.split(), "push", "localhost/apus:latest", f"oci:{folder}/oci:apus")
    succeed("umoci", "unpack", "--image", f"{folder}/oci:apus", folder / "bundle")
    yield folder / "bundle"
    shutil.rmtree(folder)


class Container(Host):
    """The image with a read-only root and a new volume, as a runtime starts it."""

    def __init__(self, bundle, network, name, variables, *aliases, is_client=False, mounts=None):
        folder = network.names.parent
        succeed("cp", "-a", bundle / "rootfs" / VOLUME[1:], folder / name)
        mounts = {VOLUME: folder / name, "/etc/hosts": network.names} | (mounts or {})
        super().__init__(bundle / "rootfs", folder, name, mounts, True)
        self.network, self.names = network, [*aliases, name]
        network.connect(self)
        if is_client:
            network.assign(self, self.names)
        process = json.loads((bundle / "config.json").read_text())["process"]
        self.arguments = process["args"]
        self.options = {"user": "{uid}:{gid}".format(**process["user"]),
                        "environment": dict(entry.split("=", 1) for entry in process["env"]) | variables}
        self.node = None

    def up(self):
        self.network.assign(self, self.names)
        self.node = self.start(self.arguments, **self.options)

    def wait_until_it_passes(self, probe):
        self.node.wait_for(lambda: self.attempt(probe, **self.options)[0] == 0, f"{self.name} passes {probe}")

    def apus(self, words):
        return self.run(["apus", *words.split()], **self.options)


@pytest.fixture
def network(tmp_path):
    with contextlib.closing(Network(tmp_path)) as bridge:
        yield bridge


def exercise(apus, probes, client, access):
    """Starts the containers in `probes` and writes a record. Restarts each with a new address, and reads it."""
    for container in probes:
        container.up()
        # It has begun while the names of the later ones do not resolve.
        container.node.wait_for(lambda node=container.node: node.output, f"{container.name} logs")
    for container, probe in probes.items():
        container.wait_until_it_passes(probe)
    client.apus(f"topics create --topic orders --partitions 3 {access}")
    # The image has no shell for a pipe.
    succeed(*client.enter, "unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /etc/hosts; exec "$@"',
            client.folder / "hosts", apus, "produce", "--topic", "orders", *access.split(), input="hello\n")
    for container, probe in probes.items():
        assert container.node.stop() == 0, container.node.output
        assert "unknown config" not in container.node.output
        container.up()
        container.wait_until_it_passes(probe)
    assert client.apus(f"consume --topic orders --from-beginning --group readers -n 1 {access}").startswith("hello\n")


def test_without_variables_it_is_one_node(apus, bundle, network):
    container = Container(bundle, network, "alone", {})
    assert container.options["user"] == "1000:1000"
    exercise(apus, {container: ["apus", "topics", "list", "--timeout", "1"]}, container, "")
    assert (network.names.parent / "alone" / "meta.properties").exists()


def test_it_has_what_is_loaded_at_run_time(bundle, network):
    login = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b";'
    container = Container(bundle, network, "plain", {
        "KAFKA_NODE_ID": "1", "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9093", "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "KAFKA_LISTENERS": "PLAINTEXT://plain:9092,CONTROLLER://localhost:9093,SASL_PLAINTEXT://plain:9094",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN", "KAFKA_LISTENER_NAME_SASL__PLAINTEXT_PLAIN_SASL_JAAS_CONFIG": login})
    (container.folder / "plain" / "client").write_text(
        f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={login}\n")
    container.up()
    container.wait_until_it_passes(f"apus topics list -b plain:9094 --timeout 1 --command-config {VOLUME}/client".split())
    assert "zone-killed" in container.apus("chaos list")
    assert (bundle / "rootfs/etc/ssl/certs/ca-certificates.crt").read_text().count("-----BEGIN CERTIFICATE-----\n") > 50
    assert (bundle / "rootfs/usr/share/doc/libc6/copyright").exists()


def test_the_command_of_the_recipe_for_testcontainers_serves_through_published_ports(apus, bundle, network, tmp_path):
    """socat stands in for the container engine, which publishes ports of the container under other numbers."""
    recipe = guide.blocks("java")[-1]
    command = re.search(r'withCommand\("(.*)" \+ port\)', recipe)[1]
    ready = re.search(r'forLogMessage\("(.*)", 1\)', recipe)[1]
    broker, console = re.search(r"withExposedPorts\((\d+), (\d+)\)", recipe).groups()
    # A container can write its root, which the containers of these tests share.
    succeed("cp", "-a", bundle / "rootfs" / "tmp", tmp_path / "tmp")
    container = Container(bundle, network, "dev", {}, mounts={"/tmp": tmp_path / "tmp"})
    container.arguments[1:] = f"{command}41000".split()
    container.up()
    container.node.wait_for(lambda: re.search(ready, container.node.output), "it prints that it is ready")

    machine = Container(bundle, network, "machine", {}, is_client=True)
    with contextlib.ExitStack() as stack:
        for published, port in {41000: broker, 41001: console}.items():
            forwarder = stack.enter_context(subprocess.Popen([
                *machine.enter, "socat", f"TCP-LISTEN:{published},bind=127.0.0.1,fork", f"TCP:{network.addresses['dev']}:{port}"]))
            stack.callback(forwarder.terminate)
        wait_until(lambda: succeed(*machine.enter, "ss", "-Hltn").count("\n") == 2, 30, "the ports are published")
        access = "--topic orders -b localhost:41000"
        machine.apus(f"topics create {access}")
        succeed(*machine.enter, apus, "produce", *access.split(), input="hello\n")
        assert machine.apus(f"consume --from-beginning --group readers -n 1 {access}").startswith("hello\n")
        assert succeed(*machine.enter, sys.executable, "-c", GET, "http://localhost:41001/subjects").strip() == "[]"
    assert container.node.stop() == 0


@pytest.mark.parametrize("file", sorted((ROOT / "packaging" / "compose").iterdir()), ids=lambda path: path.stem)
def test_the_services_of_a_compose_file_form_a_cluster(apus, bundle, network, environment, file):
    done = subprocess.run(["docker-compose", "--file", file, "config", "--format", "json"], env=environment,
                          capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    probes = {}
    for name, service in json.loads(done.stdout)["services"].items():
        variables, [port] = service["environment"], service["ports"]
        assert f"HOST://:{port['target']}," in variables["KAFKA_LISTENERS"]
        assert f"HOST://localhost:{port['published']}," in variables["KAFKA_ADVERTISED_LISTENERS"]
        assert [(volume["type"], volume["target"]) for volume in service["volumes"]] == [("volume", VOLUME)]
        probes[Container(bundle, network, name, variables)] = service["healthcheck"]["test"][1:]
    exercise(apus, probes, Container(bundle, network, "client", {}, is_client=True), f"-b {name}:19092")


def test_the_pods_of_the_chart_form_a_cluster(apus, bundle, network, environment, chart):
    probes = {}
    for item in yaml.safe_load_all(succeed("helm", "template", "kafka", *chart, "--namespace", "shop", env=environment)):
        if item["kind"] != "StatefulSet":
            continue
        spec = item["spec"]
        [template] = spec["template"]["spec"]["containers"]
        assert template["readinessProbe"]["httpGet"] == {"port": "http", "path": "/ready"}
        [port] = [port["containerPort"] for port in template["ports"] if port["name"] == "http"]
        first = spec.get("ordinals", {"start": 0})["start"]
        for index in range(first, first + spec["replicas"]):
            name = f"{item['metadata']['name']}-{index}"
            domain = f"{name}.{spec['serviceName']}.shop.svc.cluster.local"
            pod = {"metadata": {"name": name, "labels": {"apps.kubernetes.io/pod-index": str(index)}}}
            container = Container(bundle, network, name, variables_of(lambda *_: None, pod, template), domain)
            container.arguments[1:] = template["args"]
            probes[container] = ["apus", "health", "--ready", f"http://{name}:{port}"]
    client = Container(bundle, network, "client", {}, is_client=True)
    exercise(apus, probes, client, f"-b {domain}:9092")
    assert re.findall(r"^zone-\w", client.apus(f"zones list -b {domain}:9092"), re.MULTILINE) == ["zone-a", "zone-b", "zone-c"]
