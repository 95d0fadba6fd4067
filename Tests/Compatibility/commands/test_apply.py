"""`apus apply` and `apus export`."""

import json
import subprocess
import uuid

import pytest
from cluster import wait_until
from confluent_kafka import Producer
from mirrors import Broker, Mirror, mirroring_broker
from nodes import Nodes
from tools import needs_kafka

AUTHORIZER = ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"]
COMMON = """
- {kind: Topic, name: NAME, partitions: 2, config: {cleanup.policy: "delete, compact", min.cleanable.dirty.ratio: .50}}
- {kind: User, name: NAME, password: {file: password}}
- {kind: ACL, principal: "User:NAME", resource: topic, name: NAME, operations: [read, DescribeConfigs]}
- {kind: Quota, user: NAME, defaults: [client_id], producer_byte_rate: 2048}
"""
STRIMZI_TOPIC = """
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata:
  name: NAME-object
  labels:
    strimzi.io/cluster: shop
spec:
  topicName: NAME-orders
  partitions: COUNT
  replicas: 1
  config:
    retention.ms: COUNT000000
"""
SERVICES = """
- kind: Schema
  name: NAME-list
  versions: [{schema: '{"type": "array", "items": "Id"}', references: [{name: Id, subject: NAME-id, version: 1}]}]
- {kind: Schema, name: NAME-id, compatibility: full, versions: [{schema: '{"type": "fixed", "name": "Id", "size": 4}'}]}
- {kind: AlertRule, name: NAME, group: NAME, measure: records, threshold: 2048}
- {kind: Mirror, name: NAME, source: old.properties, topics: [nothing], throttle: 2048}
"""


class Files:
    """A folder and a set with a new name, which replaces NAME in the files."""

    def __init__(self, broker, parent):
        self.shell, self.name = broker.shell, f"a{uuid.uuid4().hex[:8]}"
        self.folder = parent / self.name
        self.folder.mkdir()
        self.line = f"apply {self.folder} --set {self.name}"
        self.write("first-secret\r\n", "password")

    def write(self, text, file="all.yaml"):
        (self.folder / file).write_text(text.replace("NAME", self.name))

    def declare(self, *suffixes):
        self.write("".join(f"---\nkind: Topic\nname: NAME-{suffix}\n" for suffix in suffixes))

    def run(self, *words, code=0):
        result = self.shell.run(self.line, *words, code=code, seconds=60)
        assert "-secret" not in result.stdout + result.stderr
        return result

    def steps(self, *words, code=0):
        return [f"{step['action']} {step['kind']}" for step in json.loads(self.run("--json", *words, code=code).stdout)["steps"]]

    def start(self):
        return subprocess.Popen([self.shell.program, *self.line.split(), *self.shell.options], stdout=subprocess.DEVNULL)

    def topics(self):
        return sorted(word.split("-")[1] for word in self.shell.run("topics list").stdout.split() if word.startswith(f"{self.name}-"))


@pytest.fixture(scope="module")
def broker(apus, tmp_path_factory):
    lines = [*AUTHORIZER, "apus.inspection.enable=true", "apus.schema.registry.enable=true"]
    with mirroring_broker(apus, tmp_path_factory.mktemp("apply"), lambda port: lines) as broker:
        for line in ["alerts list", "schemas list"]:
            wait_until(lambda line=line: broker.shell.run(line, code=None).returncode == 0, 30, f"{line} works", pause=0.2)
        yield broker


@pytest.fixture
def files(broker, tmp_path):
    return Files(broker, tmp_path)


def test_all_kinds_are_created_changed_exported_and_pruned(apus, broker, files, tmp_path):
    kinds = ["Topic", "User", "ACL", "ACL", "Quota", "Schema", "Schema", "AlertRule", "Mirror"]
    with mirroring_broker(apus, tmp_path / "source") as source:
        (broker.node.folder / "sources/old.properties").write_text(f"bootstrap.servers=127.0.0.1:{source.port}\n")
        files.write(COMMON + SERVICES)
        assert files.steps("--check", code=4) == files.steps("--dry-run") == files.steps() == [f"create {kind}" for kind in kinds]
        ends = broker.offsets("__apus_apply")
        assert (files.steps(), broker.offsets("__apus_apply")) == ([], ends)

        files.write((COMMON + SERVICES).replace("2048", "4096").replace("partitions: 2", "partitions: 3").replace("full", "none"))
        files.write("second-secret", "password")
        assert files.steps() == [f"update {kind}" for kind in ["Topic", "User", "Quota", "Schema", "AlertRule", "Mirror"]]

        broker.shell.run("export", tmp_path / "export")
        assert len(list((tmp_path / "export").iterdir())) == 7
        broker.shell.run("apply --check", tmp_path / "export")
        assert "exists already" in broker.shell.error("export", tmp_path / "export")
        (own := tmp_path / "own").mkdir()
        (own / "all.yml").write_text((tmp_path / "export/users.yaml").read_text().replace(", optional: true", ""))
        assert "is already declared" in broker.shell.error("export", own)
        broker.shell.run("export --kind Topic", own)

        files.write("")
        assert files.steps("--prune-all", "--yes") == [f"delete {kind}" for kind in sorted(kinds)]
        assert files.name not in broker.shell.run("export").stdout


def test_a_strimzi_topic_is_created_changed_and_pruned(files):
    for action, count in [("create", 2), ("update", 3)]:
        files.write(STRIMZI_TOPIC.replace("COUNT", str(count)))
        assert files.steps() == [f"{action} Topic"]
        assert files.topics() == ["orders"]
        assert files.steps("--check") == []
        files.write(f"- {{kind: Topic, name: NAME-orders, partitions: {count}, config: {{retention.ms: {count}000000}}}}")
        assert files.steps("--check") == []
    files.write("")
    assert files.steps("--prune-all", "--yes") == ["delete Topic"]


def test_only_what_the_set_has_created_is_pruned(broker, files, tmp_path):
    broker.shell.run(f"topics create -t {files.name}-earlier")
    files.declare("kept", "earlier", "replaced", "shared", "own")
    files.run()
    for command in ["delete", "create"]:
        broker.shell.run(f"topics {command} -t {files.name}-replaced")
    other = Files(broker, tmp_path)
    other.write(f"{{kind: Topic, name: {files.name}-shared}}")
    other.run()
    for suffixes, error in [([], "no resources"), (["wrong"], "--prune-all")]:
        files.declare(*suffixes)
        assert error in files.run("--prune", "--yes", code=1).stderr
    files.declare("kept")
    assert files.steps("--yes") == []
    assert "--yes" in files.run("--prune", code=1).stderr
    assert files.steps("--prune", "--yes") == ["delete Topic"]
    assert files.topics() == ["earlier", "kept", "replaced", "shared"]


@pytest.mark.parametrize(("old", "config"), [("", "retention.ms: 1000"), ("cleanup.policy: compact", ""), ("", "cleanup.policy: compact")])
def test_a_loss_needs_a_confirmation(files, old, config):
    files.write(f"{{kind: Topic, name: NAME, config: {{{old}}}}}")
    files.run()
    files.write(f"{{kind: Topic, name: NAME, config: {{{config}}}}}")
    assert "LOSS" in files.run(code=1).stdout
    assert (files.steps("--yes"), files.steps("--check")) == (["update Topic"], [])


def test_a_refused_topic_stops_the_whole_plan(files):
    files.write("- {kind: Topic, name: NAME-good}\n- {kind: Topic, name: NAME-bad, replicas: 9}\n")
    assert "all.yaml:2: " in files.run(code=1).stderr
    assert files.topics() == []


def test_a_refused_rule_keeps_the_old_one_and_prevents_deletions(files):
    rule = "- {kind: AlertRule, name: NAME, group: g, measure: stalled, receivers: []}\n"
    files.write(rule + "- {kind: Topic, name: NAME-old}")
    files.run()
    files.write(rule.replace("[]", "[unknown]"))
    assert "no receiver 'unknown'" in files.run("--dry-run", code=1).stderr
    files.write(rule.replace("[]", "[], topic: ''"))
    files.run("--prune", "--yes", code=3)
    files.write(rule)
    assert files.steps("--check", "--prune", code=4) == ["delete Topic"]


def test_a_password_that_another_tool_has_changed_is_drift(files):
    files.write("{kind: User, name: NAME, password: {file: password}}")
    files.run()
    change = f"users set {files.name} --mechanism SCRAM-SHA-512 --password"
    files.shell.run(change, "other-secret")
    wait_until(lambda: files.run("--check", code=None).returncode == 4, 30, "the drift is seen")
    assert (files.steps(), files.steps()) == (["update User"], [])
    files.shell.run(change, "first-secret")
    assert files.steps() == []


def test_a_right_that_the_files_lack_is_drift_until_it_is_pruned(files):
    files.write("{kind: User, name: NAME, password: {file: password}}")
    files.run()
    for side, topic in [("allow", "granted"), ("deny", "denied")]:
        files.shell.run(f"acls add --{side}-principal User:{files.name} --operation Read --topic {topic}")
    assert "topic granted is not in the files" in files.run("--check", code=4).stdout
    assert files.steps("--prune", "--yes") == ["delete ACL"]
    files.run("--check")
    assert "denied" in files.shell.run(f"acls list --principal User:{files.name}").stdout


def test_only_who_may_set_passwords_may_compare_them(apus, tmp_path):
    with mirroring_broker(apus, tmp_path / "node", lambda port: [AUTHORIZER[0], "allow.everyone.if.no.acl.found=true"]) as broker:
        files = Files(broker, tmp_path)
        files.write("""
- {kind: User, name: NAME, password: {file: password}}
- {kind: ACL, principal: "User:ANONYMOUS", resource: cluster, operations: [describe, ClusterAction]}
""")
        files.run()
        files.write("wrong-secret", "password")
        assert "is not compared" in files.run("--check").stdout


def test_an_interrupted_change_of_a_rule_does_not_make_the_set_its_creator(broker, files):
    files.write("{kind: Topic, name: NAME}")
    files.run()
    # What a run leaves if it ends between the removal of the old rule and the addition of the new one.
    producer = Producer({"bootstrap.servers": f"127.0.0.1:{broker.port}"})
    producer.produce("__apus_apply", "true", json.dumps(["1", files.name, "AlertRule", files.name, "replacing", ""], separators=(",", ":")))
    assert producer.flush(30) == 0
    files.write("{kind: AlertRule, name: NAME, group: g, measure: stalled}")
    assert files.steps() == ["create AlertRule"]
    files.write("")
    assert files.steps("--prune-all", "--yes") == ["delete Topic"]


@pytest.mark.parametrize(("key", "left"), [
    ("junk", []), ('["1","b","Future","NAME-a","declares",""]', []), ('["1","b","Topic","NAME-a","future",""]', ["a"]),
    ('["2"]', ["a", "b"])])
def test_an_unknown_record_stops_only_the_pruning_that_it_may_concern(broker, files, key, left):
    key = key.replace("NAME", files.name)
    files.declare("a", "b")
    files.run()
    broker.write("__apus_apply", [{"key": key, "value": "true"}])
    try:
        files.declare("new")
        assert "cannot read offset" in files.run("--prune-all", "--yes").stdout
        assert files.topics() == [*left, "new"]
    finally:
        broker.write("__apus_apply", [{"key": key, "value": None}])
    assert files.steps("--prune", "--yes") == ["delete Topic"] * len(left)


def test_the_record_of_the_sets_is_protected(files):
    files.declare("a")
    files.run()
    assert "protected against deletion" in files.shell.error("topics delete -t __apus_apply")


def test_commands_treat_the_record_of_the_sets_as_internal(files):
    files.declare("a")
    files.run()
    assert "__apus_apply" in files.shell.json("topics list")
    assert "__apus_apply" not in files.shell.json("topics list --exclude-internal")
    assert files.shell.json("topics delete -t __apus_app.* --if-exists") == []


def test_tiered_and_cloud_topics_match_their_export(files, tmp_path):
    files.write("""
- {kind: Topic, name: NAME-tiered, config: {remote.storage.enable: true, local.retention.ms: 1000}}
- {kind: Topic, name: NAME-cloud, replicas: 3, config: {apus.storage: cloud}}
""")
    assert (files.steps(), files.steps()) == (["create Topic"] * 2, [])
    files.shell.run("export --kind Topic", tmp_path / "export")
    files.shell.run("apply --check", tmp_path / "export")


def test_a_plan_knows_the_table_of_a_topic(files):
    topic = "{kind: Topic, name: NAME-rows, partitions: 1, config: {apus.table: upsert}}"
    files.write(topic)
    files.run()
    files.write(topic.replace("1", "2"))
    assert "a table with upserts" in files.run("--dry-run", code=1).stderr
    files.write("")
    assert "LOSS: its table is deleted" in files.run("--prune-all", "--yes").stdout


def test_a_plan_names_a_frozen_table_that_it_deletes(files):
    files.write("- {kind: Topic, name: NAME, config: {apus.table: append, apus.table.lag.ms: 100}}\n"
                "- {kind: Topic, name: NAME-plain, config: {apus.table: 'off'}}\n")
    files.run()
    files.shell.run(f"produce -t {files.name}", input="row\n")
    describe = f"tables describe -t {files.name} --json"
    wait_until(lambda: json.loads(files.shell.run(describe).stdout)["committed_at"], 30, "the table has a commit", pause=0.2)
    files.write("{kind: Topic, name: NAME}")
    assert "its table is deleted" not in files.run("--prune", "--yes").stdout
    files.write("")
    assert "LOSS: its table is deleted" in files.run("--prune-all", "--yes").stdout


def test_copied_topics_are_left_to_their_mirror(apus, broker, files, tmp_path):
    link = "- {kind: Mirror, name: NAME, source: NAME.properties, topics: [NAME-orders]}\n"
    topic = "- {kind: Topic, name: NAME-orders}\n"
    with mirroring_broker(apus, tmp_path / "source") as source, Mirror(source, broker, name=files.name) as mirror:
        copied = mirror.topic()
        files.write(link + topic)
        assert "apply the mirror first" in files.run(code=1).stderr
        files.write(link)
        files.run()
        mirror.await_ends(copied)
        files.write(link + topic)
        assert "a mirror manages it" in files.run().stdout
        files.write(topic)
        assert "still has topics" in files.run("--prune", "--dry-run", code=1).stderr
        mirror.run("failover")
        assert "LOSS" not in files.run("--dry-run").stdout
        assert files.steps("--prune", "--yes") == ["update Topic", "delete Mirror"]


def test_a_broker_without_services_names_the_copies(apus, broker, tmp_path):
    with mirroring_broker(apus, tmp_path / "standby") as standby:
        files = Files(standby, tmp_path)
        mirror = Mirror(broker, standby, name=files.name)
        copied = mirror.topic()
        mirror.create()
        mirror.await_ends(copied)
        standby.node.stop()
        config = standby.node.folder / "server.properties"
        config.write_text("\n".join(line for line in config.read_text().splitlines() if not line.startswith(("apus.mirror", "apus.cloud"))))
        standby.node.start()
        files.declare("orders")
        assert "a mirror manages it" in files.run("--dry-run", code=None).stdout


def test_a_run_waits_for_the_quota_of_partitions(apus, tmp_path):
    with mirroring_broker(apus, tmp_path / "node", lambda port: ["controller.quota.window.num=2"]) as broker:
        broker.shell.run("quotas set --default-client controller_mutation_rate=5")
        files = Files(broker, tmp_path)
        for count, action in [(3, "create"), (6, "update")]:
            files.write("".join(f"- {{kind: Topic, name: NAME-{index}, partitions: {count}}}\n" for index in range(6)))
            assert files.steps() == [f"{action} Topic"] * 6
        files.declare()
        assert files.steps("--prune-all", "--yes") == ["delete Topic"] * 6
        assert files.topics() == []


def test_an_export_names_the_topics_whose_configs_are_hidden(apus, tmp_path):
    with mirroring_broker(apus, tmp_path / "node", lambda port: [AUTHORIZER[0], "allow.everyone.if.no.acl.found=true"]) as broker:
        for name in ("own", "foreign"):
            broker.shell.run(f"topics create -t {name}")
        broker.shell.run("acls add --allow-principal User:ANONYMOUS --topic foreign --operation Read")
        wait_until(lambda: "foreign is left out" in broker.shell.run("export --kind Topic").stderr, 10, "the ACL applies")
        assert "name: own" in broker.shell.run("export --kind Topic").stdout


def test_missing_rights_are_explained(apus, tmp_path):
    with mirroring_broker(apus, tmp_path / "node", lambda port: [AUTHORIZER[0], "allow.everyone.if.no.acl.found=true"]) as broker:
        files = Files(broker, tmp_path)
        files.declare("foreign")
        files.run()
        files.declare("own")
        # The broker is ANONYMOUS too, and needs ClusterAction to stop cleanly.
        broker.shell.run("acls add --allow-principal User:ANONYMOUS --cluster")
        for resource, line, remedy in [
            (f"--topic {files.name}-foreign", f"{files.line} --check", "check --set"),
            ("--topic __apus_apply", f"{files.line} --check", "Create, Read and Write"),
            ("--cluster --operation Describe", "export", "--kind"),
        ]:
            broker.shell.run(f"acls add --deny-principal User:ANONYMOUS {resource}", code=None)
            wait_until(lambda line=line, remedy=remedy: remedy in broker.shell.error(line), 30, remedy)
        broker.shell.run("export --kind Topic")


def test_a_killed_run_is_repeated(broker, files):
    files.declare(*range(120))
    with files.start() as process:
        wait_until(files.topics, 30, "the first topics exist", pause=0.01)
        process.kill()
    # The broker may still be working on the last request.
    wait_until(lambda: files.run(code=None).returncode == 0, 60, "a run succeeds")
    assert len(files.topics()) == 120
    files.declare()
    files.run("--prune-all", "--adopt", "--yes")
    assert files.topics() == []


def test_runs_at_the_same_time_lose_no_ownership(files):
    files.declare(*range(10))
    for process in [files.start() for _ in range(3)]:
        assert process.wait(120) in (0, 1, 3)
    assert files.steps("--check") == []
    files.declare()
    assert files.steps("--prune-all", "--yes") == ["delete Topic"] * 10


def test_a_config_map_with_files_from_windows_gives_the_same_plan(files):
    files.declare("one", "two")
    clean, file = files.run("--dry-run").stdout, files.folder / "all.yaml"
    (files.folder / "..2027").mkdir()
    (files.folder / "..2027/all.yaml").write_bytes((file.read_text() + "---\n").replace("\n", "\r\n").encode("utf-8-sig"))
    (files.folder / "..data").symlink_to("..2027")
    file.unlink()
    file.symlink_to("..data/all.yaml")
    assert files.run("--dry-run").stdout == clean
    file.write_text("---\n", "utf-16")
    assert "save it as UTF-8" in files.run(code=1).stderr
    (files.folder / "..data").unlink()
    assert "cannot read" in files.run(code=1).stderr


@needs_kafka
def test_an_export_of_kafka_is_applied_to_apus(apus, broker, tmp_path, monkeypatch):
    nodes = Nodes(apus, tmp_path)
    nodes.configure(1, *AUTHORIZER)
    nodes.format(1, "--standalone", kafka=True)
    files = Files(Broker(apus, nodes.port + 1), tmp_path)
    files.write(COMMON)
    try:
        nodes.start(1, kafka=True)
        files.run()
        assert files.steps("--check") == []
        assert "Schema is left out" in files.shell.run("export", tmp_path / "export").stderr
        files.write("")
        assert len(files.steps("--prune-all", "--yes")) == 5
    finally:
        if nodes.processes:
            nodes.end(1)
    assert "needs a password" in broker.shell.error("apply", tmp_path / "export")
    monkeypatch.setenv(f"PASSWORD_{files.name}", "first-secret")
    broker.shell.run("apply", tmp_path / "export")
    files.write(COMMON)
    broker.shell.run("apply --check", files.folder)
