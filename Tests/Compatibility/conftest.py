import os
import pathlib
import shutil
import sys
import tempfile

import pytest
from confluent_kafka.admin import AdminClient

# A failed assertion in a shared module shows its values too.
pytest.register_assert_rewrite(*(path.stem for path in pathlib.Path(__file__).parent.glob("support/*.py")))

from cluster import PROGRAM, ROOT, Cluster, free_port, guard, wait_until
from roomy_disk import hide_used_space
from side_by_side import Side

# Debian's package of the Python clients' Kerberos library. From PyPI, it would have to be compiled.
sys.path.append("/usr/lib/python3/dist-packages")

# Commands without -b must not find a cluster of the developer.
for variable in ("APUS_BOOTSTRAP_SERVER", "APUS_CONTEXT"):
    os.environ.pop(variable, None)
os.environ["XDG_CONFIG_HOME"] = str(ROOT / ".local" / "test-config")

hide_used_space()

pytest_plugins = ["selection", "outcomes", "proxy"]


@pytest.fixture(scope="session")
def apus():
    return str(PROGRAM)


class SharedCluster(Cluster):
    """A cluster whose nodes keep running, so that no test sees the recovery from an earlier one."""

    def kill(self, node):
        pytest.fail("a test that stops a node needs the fixture `own_cluster` instead of `cluster`")

    leave = kill


def running(kind, apus, request, extra=()):
    """Yields a started cluster. If a test fails, its directory is kept, and the output contains its path."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="apus-compatibility-"))
    print(f"cluster in {folder}")
    # Leaders must not move back by themselves during a test.
    cluster = kind(apus, folder, free_port(), extra=["leader.imbalance.check.interval.seconds=86400", *extra],
                   serves_metrics=True)
    with cluster.running():
        yield cluster
        cluster.check_file_calls()
    if request.session.testsfailed == 0:
        shutil.rmtree(folder)


@pytest.fixture(scope="session")
def cluster(apus, request):
    """A cluster that all tests share."""
    yield from running(SharedCluster, apus, request)


@pytest.fixture(scope="module")
def used_clusters():
    """The shared clusters that a module has used. Checking their event loops for file calls is slow, so it runs once, at the end."""
    clusters = set()
    yield clusters
    for each in clusters:
        each.check_file_calls()


@pytest.fixture(autouse=True)
def note_shared_cluster(request, used_clusters):
    if "cluster" in request.fixturenames and isinstance(used := request.getfixturevalue("cluster"), SharedCluster):
        used_clusters.add(used)


@pytest.fixture
def own_cluster(apus, request):
    """A cluster for one test that kills, stops or pauses nodes. An indirect parameter has additional configs."""
    yield from running(Cluster, apus, request, ["offsets.topic.num.partitions=3", *getattr(request, "param", ())])


def reserved_ports():
    """Only one test on this machine at a time uses the clusters in cluster-configs/, which have fixed ports."""
    with wait_until(lambda: guard(9092), 120, "no other test has the ports of the ready clusters"):
        yield


fixed_ports = pytest.fixture(reserved_ports, name="fixed_ports")
module_ports = pytest.fixture(reserved_ports, name="module_ports", scope="module")


@pytest.fixture(scope="module")
def sides(apus, tmp_path_factory):
    """One node of Kafka and one of Apus, for `side_by_side.compare`."""
    sides = [Side(program, tmp_path_factory.mktemp(name), free_port()) for name, program in
             [("kafka", "kafka"), ("apus", apus)]]
    for side in sides:
        side.prepare()
    yield sides
    for side in sides:
        side.stop()


@pytest.fixture
def admin(cluster):
    return AdminClient({"bootstrap.servers": cluster.plain})
