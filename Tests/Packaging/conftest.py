"""packaging/check.sh runs these tests."""

import contextlib
import os
import pathlib
import re
import secrets
import sys

import pytest
from cluster import ROOT, wait_until
from control_plane import API, ControlPlane
from hosts import succeed
from pods import Runner, build_root

# Debian's python3-yaml.
sys.path.append("/usr/lib/python3/dist-packages")


@pytest.fixture(scope="session")
def apus():
    """A release build, with the fault libraries beside it."""
    return os.environ["APUS"]


@pytest.fixture(scope="session")
def tools():
    """The directory of helm, kubectl, docker-compose, actionlint and the servers of Kubernetes."""
    return pathlib.Path(os.environ["KUBERNETES_TOOLS"]) / "bin"


@pytest.fixture
def environment(tools, tmp_path):
    """The tools get none of the user's settings, so they cannot reach the user's clusters."""
    return {"PATH": f"{tools}:{os.environ['PATH']}", "HOME": str(tmp_path), "KUBECONFIG": str(tmp_path / "kubeconfig")}


@pytest.fixture(scope="session")
def default_chart(apus):
    """The chart with its required values, as arguments of helm."""
    return [ROOT / "packaging" / "helm" / "apus", "--set", "image.repository=apus",
            "--set", "clusterId=" + succeed(apus, "storage", "random-uuid").strip()]


@pytest.fixture(scope="session")
def chart(default_chart):
    """The same without logins, unless a test names a Secret."""
    return [default_chart[0], "--set=sasl.generate=false", *default_chart[1:]]


@pytest.fixture(scope="session")
def released_chart(tmp_path_factory):
    """The directory of the chart of the previous release."""
    folder = tmp_path_factory.mktemp("released")
    commit = re.search(r"commit=(\w+)", (ROOT / "scripts" / "previous_release.sh").read_text())[1]
    succeed("git", "-C", ROOT, "archive", "--output", folder / "chart.tar", f"{commit}:packaging/helm")
    succeed("tar", "-xf", "chart.tar", cwd=folder)
    return folder / "apus"


@pytest.fixture(scope="session")
def control_plane(tools, tmp_path_factory):
    with contextlib.closing(ControlPlane(tools, tmp_path_factory.mktemp("kubernetes"))) as plane:
        plane.start()
        yield plane


@pytest.fixture
def api(control_plane):
    """A new namespace, which admits only pods of the strictest security standard."""
    client = API(control_plane, f"test-{secrets.token_hex(4)}")
    metadata = {"name": client.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}
    with contextlib.closing(control_plane.send("POST", "/api/v1/namespaces", {"metadata": metadata})) as connection:
        assert connection.getresponse().status == 201
    wait_until(lambda: client.list("serviceaccounts"), 60, "the namespace has its service account", 0.2)
    return client


@pytest.fixture
def kubernetes(api, environment):
    """The environment of the tools for that namespace. No pod runs in it without the fixture `release`."""
    api.plane.write_config(pathlib.Path(environment["KUBECONFIG"]), api.namespace)
    return environment


@pytest.fixture(scope="session")
def container_root(apus, tmp_path_factory):
    return build_root(apus, tmp_path_factory.mktemp("container") / "root")


@pytest.fixture
def release(api, apus, chart, container_root, kubernetes, tmp_path):
    # It needs yaml, from the path above.
    from releases import Release

    with contextlib.closing(Runner(api, apus, container_root, tmp_path / "pods")) as runner:
        yield Release(runner, apus, chart, kubernetes)
