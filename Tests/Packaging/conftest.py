"""packaging/check.sh runs these tests."""

import os
import pathlib
import sys

import pytest
from cluster import ROOT
from hosts import succeed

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
def chart(apus):
    """The chart with its required values, as arguments of helm."""
    return [ROOT / "packaging" / "helm" / "apus", "--set", "image.repository=apus",
            "--set", "clusterId=" + succeed(apus, "storage", "random-uuid").strip()]
