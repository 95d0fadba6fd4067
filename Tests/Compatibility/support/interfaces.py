"""The interfaces that a program offers, in the notation of interfaces.txt. test_interfaces.py compares the two.

    .local/venv/bin/python Tests/Compatibility/support/interfaces.py PROGRAM

adds the new interfaces of PROGRAM to the list, and never removes a line. `make interfaces` builds and runs this.
"""

import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile

from cluster import PATIENCE, ROOT, Cluster, create_topic, free_port, wait_until
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic
from fake_connect import FakeWorker
from kafka.protocol.consumer import HeartbeatRequest
from messages import Connection
from mirrors import apus_node
from released_data import configs
from share_groups import QUICK, RELEASE, Session, new_group
from subscriptions import subscribe
from topics import leader
from wire import Wire, advertised

LIST = pathlib.Path(__file__).resolve().parents[1] / "interfaces.txt"
OPTION = re.compile(r"^  (?:(-\w),|   ) (--[\w-]+)( \S)?", re.MULTILINE)
CONFIG = re.compile(r"^\| `([^`]+)` \|.*\| (\w+)[^|]*\|$", re.MULTILINE)
SAMPLE = re.compile(r"^(\w+)\{(.*)\} ", re.MULTILINE)


def entries(text):
    return {line for line in text.splitlines() if line and not line.startswith("#")}


def listed():
    return entries(LIST.read_text())


def released():
    """The list of the previous release; None without its commit."""
    def git(*words):
        return subprocess.run(["git", "-C", ROOT, *words], capture_output=True, text=True, check=False).stdout

    commit = re.search(r"commit=(\w+)", (ROOT / "scripts" / "previous_release.sh").read_text())[1]
    paths = [path for path in git("ls-tree", "-r", "--name-only", commit, "Tests").split() if path.endswith(f"/{LIST.name}")]
    return entries(git("show", f"{commit}:{paths[0]}")) if paths else None


def upgrade_steps():
    """Those of this release in the changelog."""
    section = (ROOT / "CHANGELOG.md").read_text().split("\n## ")[1]
    return "".join(re.findall(r"^Upgrade steps:\n\n(.*?)(?:\n\n|\Z)", section, re.MULTILINE | re.DOTALL))


def is_retired(line, steps):
    """Whether the steps name the line, its config or metric, or its command or one above it."""
    kind, *words = line.split()
    if kind in ("command", "option"):
        names = [" ".join(words[:count]) for count in range(2, len(words) + 1)]
    else:
        names = {"config": words[1:], "metric": words[:1]}.get(kind, [])
    return any(f"`{name}`" in steps for name in [line, *names])


def printed(program, *arguments):
    return subprocess.run([program, *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout


def commands(program, path=()):
    """The command at `path` with its options and subcommands, according to its help."""
    name = " ".join(["apus", *path])
    found = {f"command {name}"}
    # Its help is that of another program, which may be missing.
    if path == ("simulate",):
        return found
    sections = {}
    for title, entries in re.findall(r"^(\w+)(?: to .*)?:\n((?:  .*\n)+)", printed(program, *path, "--help"), re.MULTILINE):
        sections[title] = sections.get(title, "") + entries
    for short, long, value in OPTION.findall(sections["Options"]):
        found |= {f"option {name} {option}{' VALUE' if value else ''}" for option in (short, long)
                  if option not in ("", "-h", "--help")}
    for subcommand in re.findall(r"^  (\S+)", sections.get("Commands", ""), re.MULTILINE):
        found |= commands(program, (*path, subcommand))
    return found


def configs_in_page(program):
    """The configs that have an effect. The sections that are not for brokers are last, and have no column `Update`."""
    found = set()
    for section in printed(program, "settings").split("\n## ")[1:]:
        scopes = {"Topics": "topic", "Subscriptions": "client-metrics"}
        scope = "broker" if "| Update |" in section else scopes.get(section.split()[0], "group")
        found |= {f"config {scope} {name}" for name, support in CONFIG.findall(section) if support == "honoured"}
    return found


def api_versions(cluster):
    return {f"api {listener} {key} version {version}"
            for listener, port in [("broker", cluster.port), ("controller", cluster.port + 100)]
            for key, (low, high) in advertised(port).items() for version in range(low, high + 1)}


def metrics(cluster):
    """Types and labels of the metrics that the nodes show now."""
    found = set()
    for node in cluster.processes:
        text = cluster.scrape(node)
        found |= {f"metric {name} {kind}" for name, kind in re.findall(r"^# TYPE (\w+) (\w+)$", text, re.MULTILINE)}
        for name, labels in SAMPLE.findall(text):
            found |= {f"metric {name} label {label}" for label in re.findall(r'(\w+)="(?:[^"\\]|\\.)*"', labels)
                      # Clients choose these.
                      if not label.startswith("attribute_")}
    return found


def release_record(cluster, topic, deliveries, pause):
    """A new share group with a limit of two deliveries releases the first record of the topic so often."""
    group = new_group(cluster, **{"share.delivery.count.limit": "2", "apus.share.retry.backoff.ms": str(pause)})
    port = cluster.port + leader(cluster, topic).leader_id
    printed(cluster.program, *f"groups reset-offsets -g {group} -t {topic} --share --to-earliest --execute -b {cluster.plain}".split())
    with Connection(port) as connection:
        topic_id = connection.ask("Metadata", 12, Topics=[{"Name": topic}])["Topics"][0]["TopicId"]
    member = Session(port, group, topic_id, "worker")
    with member.connection:
        for _ in range(deliveries):
            wait_until(lambda: member.fetch(1, True, 500)[1], 30, "the record comes")
            member.ask("ShareAcknowledge", [(0, 0, [RELEASE])])


@contextlib.contextmanager
def used_cluster(program, folder, worker):
    """A cluster with some activity, because a metric is shown only when it has a series."""
    port = free_port()
    store = pathlib.Path(folder) / "store"
    features = ["apus.inspection.enable=true", "apus.inspection.interval.ms=500", "apus.inspection.probe.interval.ms=1000",
                "apus.edition=basic", "apus.throughput.produce.reserved.bytes.per.second=100000000", f"apus.cloud.store={store}",
                f"apus.connect.allowed.urls={worker.url}"]
    cluster = Cluster(program, folder, port,
                      extra=lambda node: configs(port)(node) + features + QUICK + [f"apus.mirror.credentials.dir={folder}"])
    store.mkdir()
    try:
        cluster.start()
        with apus_node(program, pathlib.Path(folder) / "source") as source:
            (pathlib.Path(folder) / "source.properties").write_text(f"bootstrap.servers=127.0.0.1:{source.start().port}\n")
            printed(program, "mirror", "create", "used", "--source", "source.properties", "-b", cluster.plain)
        wait_until(lambda: "metric apus_mirror_lag_records label mirror" in metrics(cluster), 20, "a mirror is shown", 0.2)
        create_topic(AdminClient({"bootstrap.servers": cluster.plain}), NewTopic("used", 1, 3))
        subscribe(cluster, "used", {"metrics": "org.apache.kafka.producer.", "interval.ms": "500"})
        with Wire(port) as wire:
            assert wire.ask(HeartbeatRequest, 0, group_id="none", generation_id=1, member_id="none").error_code != 0
        producer = Producer({"bootstrap.servers": cluster.plain})
        producer.produce("used", b"value")
        assert producer.flush(20 * PATIENCE) == 0
        consumer = Consumer({"bootstrap.servers": cluster.plain, "group.id": "used", "auto.offset.reset": "earliest"})
        with contextlib.closing(consumer):
            consumer.subscribe(["used"])
            wait_until(lambda: (message := consumer.poll(0.1)) is not None and not message.error(), 20, "it is read")
            consumer.commit(asynchronous=False)
            wait_until(lambda: "metric apus_group_lag_records label group" in metrics(cluster), 20, "lag is shown", 0.2)
            producer.produce("used", b"unread")
            assert producer.flush(20 * PATIENCE) == 0
            printed(program, "alerts", "add", "used", "--group", "used", "--records", "0", "-b", cluster.plain)
            wait_until(lambda: "metric apus_findings_by_check label check" in metrics(cluster), 20, "a finding is shown", 0.2)
            wait_until(lambda: "metric apus_client_cumulative_total label name" in metrics(cluster), 20, "a push is shown", 0.2)
            release_record(cluster, "used", deliveries=2, pause=0)
            release_record(cluster, "used", deliveries=1, pause=300_000)
            printed(program, "configs", "set", "--broker-defaults", f"apus.connect.cluster.used.urls={worker.url}", "-b", cluster.plain)
            wait_until(lambda: "metric apus_connect_tasks label state" in metrics(cluster), 20, "workers are shown", 0.2)
            yield cluster
    finally:
        cluster.stop()


def offered(program, folder):
    """The cluster inspects itself twice a second, so it does not run while the many help texts are read."""
    with FakeWorker() as worker, used_cluster(program, folder, worker) as cluster:
        served = api_versions(cluster) | metrics(cluster)
    return commands(program) | configs_in_page(program) | served


def natural_order(line):
    return [int(part) if index % 2 else part for index, part in enumerate(re.split(r"(\d+)", line))]


def main(program):
    with tempfile.TemporaryDirectory() as folder:
        new = offered(program, pathlib.Path(folder) / "cluster") - listed()
    header = [line for line in LIST.read_text().splitlines() if line.startswith("#")]
    LIST.write_text("\n".join([*header, *sorted(listed() | new, key=natural_order)]) + "\n")
    print(f"added {len(new)} lines to {LIST.name}")


if __name__ == "__main__":
    main(*sys.argv[1:])
