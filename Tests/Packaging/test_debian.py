"""The package, on new installations of Debian 12 and 13."""

import contextlib
import pathlib
import re
import shutil
import signal
import sys

import pytest
from cluster import ROOT
from hosts import GET, GUEST, Host, succeed

UNIT = dict(re.findall(r"^(\w+)=(.*)$", (ROOT / "packaging/systemd/apus.service").read_text(), re.MULTILINE))
FORMAT = 'apus storage format -t "$(apus storage random-uuid)" -c /etc/apus/server.properties'
SERVICE = "apus:apus"
FILE = "/etc/apus/server.properties"
NEW_FILE = (ROOT / "packaging/systemd/server.properties").read_text()
# That of 0.3.0 has no management listener.
OLD_FILE = re.sub(r"^apus\.(management|schema|inspection)\..*\n", "", NEW_FILE, flags=re.MULTILINE)


@pytest.fixture(scope="module")
def package(apus, tmp_path_factory):
    folder = tmp_path_factory.mktemp("package")
    return pathlib.Path(succeed(ROOT / "packaging/debian/build.sh", apus, folder).strip())


@pytest.fixture(scope="module", params=["bookworm", "trixie"])
def host(request, package, tmp_path_factory):
    folder = tmp_path_factory.mktemp(request.param)
    succeed("mmdebstrap", "--variant=apt", f"--include={package}",
            "--hook-dir=/usr/share/mmdebstrap/hooks/file-mirror-automount", request.param, folder / "root")
    shutil.copy(package, folder / "root" / "apus.deb")
    (folder / "root" / "etc" / "hosts").write_text("127.0.0.1 localhost\n")
    with contextlib.closing(Host(folder / "root", folder)) as debian:
        yield debian
    shutil.rmtree(folder / "root")


def test_lintian_accepts_it(package):
    succeed("lintian", "--allow-root", "--fail-on", "error,warning", package)


def test_it_does_not_depend_on_a_release_of_re2(package):
    assert "libre2" not in succeed("dpkg-deb", "--field", package, "Depends")


def test_the_demo_runs(host):
    assert "records lost           0" in host.run(["apus", "demo", "--records", "3000", "--rate", "1000"], user=GUEST)


def test_the_secure_demo_runs(host):
    demo = host.start(["apus", "demo-secure"], user=GUEST)
    demo.wait_for(lambda: "Ctrl-C to stop" in demo.output, "the cluster is ready")
    write, read = re.search(r"^alice .*\n(.*)\n(.*)", demo.output, re.MULTILINE).groups()
    host.shell(write, user=GUEST)
    assert host.shell(read, user=GUEST).startswith("hello\n")
    assert demo.stop(signal.SIGINT) == 0


def test_a_shipped_scenario_runs(host):
    assert "zone-killed against ours" in host.run(["apus", "chaos", "run", "zone-killed"], user=GUEST)


def test_the_program_reads_its_arguments_without_proc(host):
    assert succeed("chroot", host.root, "apus", "--version").startswith("apus ")


def test_a_node_survives_an_upgrade_and_its_data_a_purge(host):
    """systemd does not run here, so the test runs the commands of the unit."""
    modes = "stat -c '%U:%G %a' /etc/apus/server.properties /var/lib/apus"
    assert host.shell(modes) == "root:apus 640\napus:apus 750\n"
    assert host.shell("find /var/lib/apus /etc/systemd -path '/var/lib/apus/*' -o -name apus.service") == ""

    host.shell(FORMAT, user=SERVICE)
    assert host.shell(UNIT["ExecStartPre"], user=SERVICE) == "The configuration is valid.\n"
    node = host.start(UNIT["ExecStart"].split(), user=SERVICE)
    ready = ["apus", "health", "--ready", "http://localhost:9404"]
    node.wait_for(lambda: host.attempt(ready)[0] == 0, "the node is ready")
    host.shell("apus topics create --topic orders; echo hello | apus produce --topic orders", user=GUEST)
    node.wait_for(lambda: host.attempt(["apus", "schemas", "list"])[0] == 0, "the registry answers")
    node.wait_for(lambda: host.attempt(["apus", "inspect"])[0] == 0, "the cluster inspects itself")
    assert "<title>" in succeed(*host.enter, sys.executable, "-c", GET, "http://localhost:8081/")
    listening = re.findall(r"^LISTEN +\d+ +\d+ +(\S+):(\d+)", succeed(*host.enter, "ss", "-ltn"), re.MULTILINE)
    assert sorted(listening) == [("127.0.0.1", port) for port in ["8081", "9092", "9093", "9404"]]

    host.shell(f"test -x {UNIT['ExecReload'].split()[0]}")
    node.send(signal.SIGHUP)
    host.shell("echo '# mine' >>/etc/apus/server.properties; dpkg --install /apus.deb")
    assert host.shell(f"{modes}; tail -n 1 /etc/apus/server.properties") == "root:apus 640\napus:apus 750\n# mine\n"
    assert host.shell("apus consume --topic orders --from-beginning --group readers -n 1").startswith("hello\n")
    assert node.stop() == 0

    host.shell("dpkg --purge apus; test ! -e /etc/apus; test -s /var/lib/apus/data/orders-0/00000000000000000000.log")
    host.shell("dpkg --install /apus.deb")
    assert host.shell(modes) == "root:apus 640\napus:apus 750\n"


@pytest.fixture
def purged(host):
    """The host without the package. Afterwards it has a new installation again."""
    host.shell("dpkg --purge apus")
    yield host
    host.shell("dpkg --purge apus; dpkg --install /apus.deb")


def install_old_package(host, folder):
    """Installs a package that treats the file as 0.3.0 does: as a conffile, whose owner dpkg-statoverride sets."""
    architecture = succeed("dpkg", "--print-architecture").strip()
    files = {
        FILE[1:]: OLD_FILE,
        "DEBIAN/conffiles": f"{FILE}\n",
        "DEBIAN/control": f"Package: apus\nVersion: 0.3.0\nArchitecture: {architecture}\nMaintainer: a\nDescription: old\n",
        "DEBIAN/postinst": f"#!/bin/sh\ndpkg-statoverride --update --add root apus 640 {FILE}\n"}
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    (folder / "DEBIAN/postinst").chmod(0o755)
    succeed("dpkg-deb", "--build", folder, host.root / "old.deb")
    host.shell("dpkg --install /old.deb")


@pytest.mark.parametrize("addition", ["", "# mine\n"], ids=["unedited", "edited"])
def test_an_upgrade_keeps_the_file_of_an_earlier_package(purged, tmp_path, addition):
    """dpkg has no input here, so a question would make it fail."""
    install_old_package(purged, tmp_path)
    file = purged.root / FILE[1:]
    file.write_text(OLD_FILE + addition)
    for step in ["dpkg --install /apus.deb", "dpkg --install /apus.deb", "dpkg --remove apus; dpkg --install /apus.deb"]:
        assert "warning" not in purged.shell(step)
        assert file.read_text() == OLD_FILE + addition != NEW_FILE + addition
        assert purged.shell("stat -c '%n %U:%G %a' /etc/apus/*") == f"{FILE} root:apus 640\n"

    purged.shell(f"dpkg --purge apus; test ! -e /etc/apus; ! dpkg-statoverride --list {FILE}")
    purged.shell("dpkg --install /apus.deb")
    assert file.read_text() == NEW_FILE


def test_a_first_installation_keeps_a_file_and_an_upgrade_creates_none(purged):
    purged.shell(f"mkdir /etc/apus; echo '# mine' >{FILE}; chmod 600 {FILE}; dpkg --install /apus.deb")
    assert purged.shell(f"stat -c %a {FILE}; cat {FILE}") == "600\n# mine\n"
    purged.shell(f"rm {FILE}; dpkg --install /apus.deb; test ! -e {FILE}")


def allowed_calls(group):
    names = re.findall(r"^ +([@\w-]+)$", succeed("systemd-analyze", "syscall-filter", group), re.MULTILINE)
    return {call for name in names for call in (allowed_calls(name) if name.startswith("@") else [name])}


def test_the_unit_allows_the_system_calls_of_nodes(apus, tmp_path):
    """The nodes of the demo replicate, coordinate a group, recover and shut down."""
    traced = tmp_path / "traced"
    traced.write_text(f'#!/bin/sh\nexec strace -D -f -qq -o {tmp_path}/calls.$$ {apus} "$@"\n')
    traced.chmod(0o755)
    succeed("unshare", "--net", "sh", "-ec", 'ip link set lo up; exec "$@"', "sh", apus, "demo", "--records", "300",
            "--rate", "100", "--program", traced, "--dir", tmp_path / "demo", "--stop")
    text = "".join(file.read_text() for file in tmp_path.glob("calls.*"))
    used = set(re.findall(r"^\d+ +(\w+)\(", text, re.MULTILINE))
    assert "accept4" in used
    assert used - allowed_calls(UNIT["SystemCallFilter"]) == set()
    assert set(re.findall(r" socket\((\w+)", text)) <= set(UNIT["RestrictAddressFamilies"].split())
