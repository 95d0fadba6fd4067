"""The tarball and the wheel, for a user without privileges on Debian 12 and 13 with only the essential packages.

The roots of the wheel also have Python.
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import sys
import tarfile
import zipfile

import guide
import pytest
from cluster import ROOT, wait_until
from hosts import GUEST, Host, succeed

PYTHON_VERSIONS = {"bookworm": "3.11", "trixie": "3.13"}
HOME = "/home/guest"
LOGIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b";'
NODE = """\
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@localhost:9093
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093,SECURE://localhost:9094
offsets.topic.replication.factor=1
log.dirs=data
"""
SCENARIO = """\
summary: The nodes load all fault libraries.
topics: [{name: orders, partitions: 1}]
workload: {rate: 100, warm-up: 200 ms, duration: 1 s}
faults:
  - {at: 100 ms, clock: node 0, shift: 1 s, for: 200 ms}
  - {at: 100 ms, slow-disk: node 1, write: 1 ms, for: 200 ms}
expect: {lost: 0}
"""


def on(*kinds):
    cases = [(kind, release) for kind in kinds for release in PYTHON_VERSIONS]
    return pytest.mark.parametrize("guest", cases, ids="-".join, indirect=True)


def built(target, apus):
    """Runs a target of make without a network, and returns the path that it prints."""
    return pathlib.Path(succeed("unshare", "--net", "make", "--silent", "-C", ROOT, target, f"PROGRAM={apus}").strip())


@pytest.fixture(scope="module")
def tarball(apus):
    return built("tarball", apus)


@pytest.fixture(scope="module")
def wheel(apus):
    return built("wheel", apus)


class Guest:
    """A user of a host, in a new working directory. `folder` is its path on this machine."""

    def __init__(self, host, name):
        self.host, self.directory = host, f"{HOME}/{name}"
        self.folder = host.root / self.directory[1:]
        self.folder.mkdir(parents=True)
        shutil.chown(self.folder, *map(int, GUEST.split(":")))
        self.options = {"user": GUEST, "environment": {"PATH": f"{HOME}/bin:/usr/bin", "HOME": HOME}}

    def words(self, script):
        return ["sh", "-ec", f"cd {self.directory}; {script}"]

    def start(self, command):
        return self.host.start(self.words(f"exec {command}"), **self.options)

    def attempt(self, script):
        return self.host.attempt(self.words(script), **self.options)

    def run(self, script):
        return self.host.run(self.words(script), **self.options)

    def start_node(self, protocol, *configs):
        """Starts a node whose listener SECURE, at port 9094, has this protocol."""
        protocols = f"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:{protocol}"
        (self.folder / "node").write_text(NODE + "\n".join([protocols, *configs]))
        self.run('apus storage format -t "$(apus storage random-uuid)" -c node')
        node = self.start("apus server node")
        node.wait_for(lambda: self.attempt("apus topics list --timeout 1")[0] == 0, "the node serves")

    def create_keystore(self, *options):
        """Writes node.crt, and returns the configs of a listener with that certificate."""
        succeed("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost",
                "-addext", "subjectAltName=DNS:localhost", "-keyout", "node.key", "-out", "node.crt", cwd=self.folder)
        succeed("openssl", "pkcs12", "-export", *options, "-in", "node.crt", "-inkey", "node.key",
                "-passout", "pass:secret", "-out", "node.p12", cwd=self.folder)
        (self.folder / "node.p12").chmod(0o644)
        return ["ssl.keystore.type=PKCS12", "ssl.keystore.location=node.p12", "ssl.keystore.password=secret"]


def install_tarball(guest, tarball):
    shutil.copy(tarball, guest.folder)
    guest.run(f"tar -xf apus-*.tar.gz; mv apus-*/ moved; ln -s $PWD/moved/bin/apus {HOME}/bin")


def install_wheel(guest, wheel, release):
    """Follows the guide. The host has no network, so pip finds the other packages in a directory."""
    shutil.copy(wheel, guest.folder)
    pins = re.findall(r"^(pytest|confluent-kafka)(?:\[.*\])?(==.*)", (ROOT / "scripts/clients.txt").read_text(), re.MULTILINE)
    succeed(sys.executable, "-m", "pip", "download", "--only-binary=:all:", "--python-version", PYTHON_VERSIONS[release],
            "--dest", guest.folder / "packages", *map("".join, pins))
    guest.run(f"python3 -m venv venv; . venv/bin/activate; export PIP_NO_INDEX=1 PIP_FIND_LINKS=packages\n"
              f"{guide.blocks('sh')[0]}\nln -s $PWD/venv/bin/apus $PWD/venv/bin/pytest {HOME}/bin")


@pytest.fixture(scope="module")
def root(tarball, wheel, tmp_path_factory):
    """A function that gives the root with an installation, and creates it at the first call."""
    roots = {}

    def find(kind, release):
        if (kind, release) not in roots:
            folder = tmp_path_factory.mktemp(f"{kind}-{release}")
            succeed("mmdebstrap", "--variant=essential", *["--include=python3-venv"] * (kind == "wheel"), release, folder / "root")
            (folder / "root" / "etc" / "hosts").write_text("127.0.0.1 localhost\n")
            with contextlib.closing(Host(folder / "root", folder)) as host:
                Guest(host, "bin")
                guest = Guest(host, "installation")
                install_tarball(guest, tarball) if kind == "tarball" else install_wheel(guest, wheel, release)
            roots[kind, release] = folder / "root"
        return roots[kind, release]

    yield find
    for path in roots.values():
        shutil.rmtree(path)


@pytest.fixture
def guest(root, request, tmp_path):
    with contextlib.closing(Host(root(*request.param), tmp_path)) as host:
        yield Guest(host, tmp_path.name)


@on("tarball")
def test_the_root_lacks_what_the_tarball_brings(guest):
    patterns = ["bin/openssl", "bin/python3", "share/zoneinfo", "share/ca-certificates", "lib/*/sasl2", "lib/*/libcurl*"]
    assert [path for pattern in patterns for path in guest.host.root.glob(f"usr/{pattern}")] == []


@on("tarball", "wheel")
def test_the_demo_runs(guest):
    assert "records lost           0" in guest.run("apus demo --records 3000 --rate 1000 --stop")


@on("tarball", "wheel")
def test_apus_dev_serves_and_is_the_process_that_was_started(guest):
    node = guest.start("apus dev --port 0 --json --topic orders")
    node.wait_for(lambda: re.search(r"^\{.*\}$", node.output, re.MULTILINE), "it prints its addresses")
    ready = json.loads(re.search(r"^\{.*\}$", node.output, re.MULTILINE)[0])
    # The started process is the first one of its namespace.
    assert ready["pid"] == 1
    access = f"--topic orders -b {ready['bootstrapServers']}"
    guest.run(f"echo hello | apus produce {access}")
    assert guest.run(f"apus consume --from-beginning -n 1 {access}").startswith("hello\n")
    data = guest.host.root / ready["directory"][1:]
    assert (data.exists(), node.stop(), data.exists()) == (True, 0, False)


@on("tarball", "wheel")
def test_a_client_logs_in_with_plain(guest):
    guest.start_node("SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", f"listener.name.secure.plain.sasl.jaas.config={LOGIN}")
    for password, status in [("b", 0), ("wrong", 1)]:
        login = LOGIN.replace('password="b"', f'password="{password}"')
        (guest.folder / "client").write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={login}\n")
        assert guest.attempt("apus topics list -b localhost:9094 --command-config client")[0] == status


@on("tarball")
def test_a_node_reads_a_keystore_with_old_ciphers_and_a_time_zone(guest):
    guest.start_node("SSL", *guest.create_keystore("-legacy"), "apus.inspection.enable=true",
                     "apus.inspection.time.zone=Europe/Berlin")
    (guest.folder / "client").write_text("security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=node.crt\n")
    guest.run("apus topics list -b localhost:9094 --command-config client")


@on("tarball")
def test_its_authorities_apply_only_if_the_system_has_none(guest):
    guest.start_node("SSL", *guest.create_keystore(), "apus.schema.registry.enable=true",
                     "apus.management.listeners=SECURE://localhost:8443")
    (guest.folder / "client").write_text("security.protocol=SSL\n")
    # The first command verifies with OpenSSL, and the second with libcurl.
    commands = ["topics list -b localhost:9094 --command-config client --timeout 5",
                "schemas import --from-url https://localhost:8443"]

    def trusted():
        return [guest.attempt(f"copy/bin/apus {command}")[0] == 0 for command in commands]

    guest.run("cp -R ../installation/moved copy")
    bundled = guest.folder / "copy/share/apus/fallback/etc/ssl/certs/ca-certificates.crt"
    public = bundled.read_text()
    assert (public.count("-----BEGIN CERTIFICATE-----\n") > 50, trusted()) == (True, [False, False])
    assert "name its certificate authority with --ca-file" in guest.attempt(f"copy/bin/apus {commands[1]}")[1]
    bundled.write_text(public + (guest.folder / "node.crt").read_text())
    wait_until(lambda: trusted() == [True, True], 15, f"both commands trust the node; see {guest.host.folder}", 0.2)

    system = guest.host.root / "etc/ssl/certs/ca-certificates.crt"
    system.parent.mkdir(parents=True, exist_ok=True)
    system.write_text(public)
    try:
        assert trusted() == [False, False]
    finally:
        system.unlink()


@on("tarball")
def test_the_secure_demo_runs(guest):
    demo = guest.start("apus demo-secure")
    demo.wait_for(lambda: "Ctrl-C to stop" in demo.output, "the cluster is ready")
    write, read = re.search(r"^alice .*\n(.*)\n(.*)", demo.output, re.MULTILINE).groups()
    guest.run(write)
    assert guest.run(read).startswith("hello\n")
    assert demo.stop(signal.SIGINT) == 0


@on("tarball", "wheel")
def test_it_has_the_scenarios_and_the_fault_libraries(guest):
    assert "zone-killed" in guest.run("apus chaos list")
    (guest.folder / "faults.yaml").write_text(SCENARIO)
    guest.run("apus chaos run ./faults.yaml --json >result")
    faults = json.loads((guest.folder / "result").read_text())["faults"]
    assert sorted(fault["kind"] for fault in faults) == ["clock", "slow-disk"]


@on("wheel")
def test_the_fixture_runs_the_example_of_the_guide(guest):
    guide.write_files(guest.folder)
    assert " 1 passed " in guest.run(guide.blocks("sh")[1])


@on("wheel")
def test_the_program_gets_signals_that_python_ignores(guest):
    script = "ulimit -f 0; {} --help >output"
    program = "../installation/venv/lib/*/site-packages/apus/bundle/bin/apus"
    assert guest.attempt(script.format("apus"))[0] == guest.attempt(script.format(program))[0] == 128 + signal.SIGXFSZ


def test_both_have_the_same_files_and_a_license_for_each_library(tarball, wheel):
    with tarfile.open(tarball) as archive:
        files = {member.name.split("/", 1)[1]: archive.extractfile(member).read() for member in archive if not member.isdir()}
    with zipfile.ZipFile(wheel) as archive:
        assert files == {name.removeprefix("apus/bundle/"): archive.read(name)
                         for name in archive.namelist() if name.startswith("apus/bundle/")}
    libraries = [os.path.basename(name) for name in files if re.fullmatch(r"lib/apus/(?!libapus-).*\.so[.\d]*", name)]
    assert ("libcurl.so.4" in libraries, "libc.so.6" in libraries) == (True, False)
    for library in libraries:
        owners = re.findall(r"^([^:]+):", succeed("dpkg-query", "--search", f"*/{library}"), re.MULTILINE)
        assert any(f"share/doc/apus/third-party/doc/{owner}/copyright" in files for owner in owners), library
    assert b"Runtime Library Exception" in files["share/doc/apus/LICENSE.swift"]
    assert b"RE2" in files["share/doc/apus/LICENSE.re2"]


def test_the_tools_of_python_accept_the_wheel(wheel, tmp_path):
    """auditwheel finds the oldest system that has what the files need, and `wheel unpack` compares their checksums."""
    succeed(sys.executable, "-m", "venv", tmp_path / "venv")
    python = tmp_path / "venv" / "bin" / "python"
    succeed(python, "-m", "pip", "install", "auditwheel", "packaging>=24.2", "wheel")
    tag = wheel.stem.split("-")[-1]
    assert f'platform tag: "{tag}"' in " ".join(succeed(python, "-m", "auditwheel", "show", wheel).split())
    succeed(python, "-m", "wheel", "unpack", "--dest", tmp_path, wheel)
    [metadata] = tmp_path.glob("apus-*/*.dist-info/METADATA")
    succeed(python, "-c", "import sys, packaging.metadata as m; m.Metadata.from_email(sys.stdin.read())", input=metadata.read_text())
