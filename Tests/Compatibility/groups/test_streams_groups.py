"""Streams groups with Java's client and with Kafka's tool, and their records in the log of Kafka and of Apus."""

import pytest
from client_releases import JavaClient
from cluster import JAVA_MACHINE, KAFKA, PATIENCE, java, kafka_home, kafka_tool_classes, wait_until
from differential.side import PROGRAMS, running, running_program
from tools import needs_java_clients, needs_kafka

MISSING_INTERNAL_TOPICS, GROUP_ID_NOT_FOUND = 3, 69
GROUP, TOPIC = 32, 2
TOPOLOGY = {
    "Epoch": 0,
    "Subtopologies": [
        {"SubtopologyId": "0", "SourceTopics": ["app"], "RepartitionSinkTopics": ["app-repartition"]},
        {
            "SubtopologyId": "1",
            "RepartitionSourceTopics": [{"Name": "app-repartition"}],
            "StateChangelogTopics": [{"Name": "app-log", "TopicConfigs": [{"Key": "cleanup.policy", "Value": "compact"}]}],
        },
    ],
}


@pytest.fixture(scope="module", params=PROGRAMS)
def side(request, apus, tmp_path_factory):
    with running_program(request.param, apus, tmp_path_factory) as started:
        yield started


def prepare(side, group, partition_count):
    """Creates a source topic with the name of the group, which gets one standby and short heartbeat intervals."""
    topic = {"Name": group, "NumPartitions": partition_count, "ReplicationFactor": 1}
    assert side.own.ask("CreateTopics", 7, Topics=[topic])["Topics"][0]["ErrorCode"] == 0
    configs = [{"Name": "streams.num.standby.replicas", "Value": "1"}, {"Name": "streams.heartbeat.interval.ms", "Value": "200"}]
    resource = {"ResourceType": GROUP, "ResourceName": group, "Configs": configs}
    assert side.own.ask("IncrementalAlterConfigs", 1, Resources=[resource])["Responses"][0]["ErrorCode"] == 0
    side.await_metadata()


def tool(side, *arguments):
    """The words of each line that `kafka-streams-groups` prints."""
    words = ["", kafka_tool_classes()["streams-groups"], "--bootstrap-server", f"127.0.0.1:{side.port}", *arguments]
    status, output, errors = JAVA_MACHINE.run(words, 60 * PATIENCE)
    assert status == 0, output + errors
    return [line.split() for line in output.splitlines() if line.strip()]


@needs_java_clients
@pytest.mark.parametrize("release", [pytest.param("4.3.1", marks=pytest.mark.long), "4.4.0"])
def test_an_application_shares_its_tasks_and_the_tool_deletes_it(side, release, tmp_path):
    group = f"app-{release}"
    prepare(side, group, 3)
    libraries = [jar for name in ("kafka-clients", "slf4j-api") for jar in kafka_home().glob(f"libs/{name}-[0-9]*.jar")]
    client = JavaClient(release, tmp_path, ["StreamsThreads"], libraries)
    assert java(client.classes, "StreamsThreads", f"127.0.0.1:{side.port}", group, group).splitlines() == [
        "one member has all tasks",
        "two members share tasks and standbys",
        "the first knows the partitions of the second",
        "all records have arrived",
        "2 members, 2 subtopologies",
        "one member has all tasks",
        "60 of 60 records are different, 120 are committed",
    ]
    changelog = {"ResourceType": TOPIC, "ResourceName": f"{group}-changelog", "ConfigurationKeys": ["cleanup.policy"]}
    assert side.own.ask("DescribeConfigs", 4, Resources=[changelog])["Results"][0]["Configs"][0]["Value"] == "compact"
    assert [group, "Empty"] in tool(side, "--list", "--state")
    assert tool(side, "--describe", "--state", "--group", group)[-1][-2:] == ["Empty", "0"]
    tool(side, "--delete", "--group", group)
    assert [group] not in tool(side, "--list")


class Member:
    """A member of the group `app` that takes each assignment at once, and reports it with its next heartbeat."""

    def __init__(self, side, name, topology=TOPOLOGY):
        self.side, self.name, self.topology, self.epoch = side, name, topology, 0
        self.tasks = {"ActiveTasks": [], "StandbyTasks": [], "WarmupTasks": []}

    def beat(self):
        joining = {
            "RebalanceTimeoutMs": 600_000,
            "Topology": self.topology,
            "ProcessId": self.name,
            "RackId": "rack",
            "UserEndpoint": {"Host": self.name, "Port": 65535},
            "ClientTags": [{"Key": "zone", "Value": "a"}],
        }
        response = self.ask(self.epoch, **self.tasks, **(joining if self.epoch == 0 else {}))
        self.epoch = response["MemberEpoch"]
        if response["ActiveTasks"] is not None:
            self.tasks = {name: response[name] for name in self.tasks}
        return response

    def ask(self, epoch, **fields):
        response = self.side.own.ask("StreamsGroupHeartbeat", 0, GroupId="app", MemberId=self.name, MemberEpoch=epoch, **fields)
        assert response["ErrorCode"] == 0, response
        return response


def described(side):
    [group] = side.own.ask("StreamsGroupDescribe", 0, GroupIds=["app"])["Groups"]
    # After a start, Kafka shows the partition counts of internal topics only when the group has changed again.
    for subtopology in (group["Topology"] or {}).get("Subtopologies", []):
        for topic in subtopology["RepartitionSourceTopics"] + subtopology["StateChangelogTopics"]:
            del topic["Partitions"]
    # Kafka 4.3.1 omits the tasks that a member has yet to give up.
    for member in group["Members"]:
        target = {tasks["SubtopologyId"]: tasks["Partitions"] for tasks in member["TargetAssignment"]["ActiveTasks"]}
        member["Assignment"]["ActiveTasks"] = {
            (tasks["SubtopologyId"], index) for tasks in member["Assignment"]["ActiveTasks"] for index in tasks["Partitions"]
            if index in target.get(tasks["SubtopologyId"], [])}
    return group | {"Members": sorted(group["Members"], key=lambda member: member["MemberId"]), "ErrorMessage": None}


def test_a_second_instance_gets_half_of_each_kind_of_task(apus, tmp_path):
    stateless, stateful = TOPOLOGY["Subtopologies"]
    stateful = stateful | {"RepartitionSourceTopics": [{"Name": "app-repartition", "Partitions": 4}]}
    with running(apus, tmp_path) as side:
        prepare(side, "app", 12)
        members = []
        for name in ("first", "second"):
            members.append(Member(side, name, TOPOLOGY | {"Subtopologies": [stateless, stateful]}))
            wait_until(lambda: [member.beat() for member in members] and described(side)["GroupState"] == "Stable", 30, "stable")
        assert [[len(tasks["Partitions"]) for tasks in member.tasks["ActiveTasks"]] for member in members] == [[6, 2], [6, 2]]


@pytest.mark.long
@needs_kafka
def test_a_group_goes_on_when_kafka_and_apus_replace_each_other_during_a_rebalance(apus, tmp_path):
    with running(KAFKA, tmp_path) as side:

        def settle(*members):
            wait_until(lambda: [member.beat() for member in members] and described(side)["GroupState"] == "Stable", 30, "stable")

        def replace(program):
            """The other program has the same group, and sees no reason for a new epoch."""
            before = described(side)
            with side.stopped():
                side.program = program
            if before["Members"]:
                first.ask(first.epoch)
            assert described(side) == before

        prepare(side, "app", 4)
        first, second, third = (Member(side, name) for name in ("first", "second", "third"))
        assert [status["StatusCode"] for status in first.beat()["Status"]] == [MISSING_INTERNAL_TOPICS]
        settle(first)
        second.beat()
        first.beat()
        assert described(side)["GroupState"] == "Reconciling"
        replace(apus)
        settle(first, second)
        second.ask(-1)
        settle(first)
        third.beat()
        first.beat()
        assert described(side)["GroupState"] == "Reconciling"
        replace(KAFKA)
        settle(first, third)
        replace(apus)
        first.ask(-1)
        third.ask(-1)
        assert side.own.ask("DeleteGroups", 2, GroupsNames=["app"])["Results"][0]["ErrorCode"] == 0
        replace(KAFKA)
        assert described(side)["ErrorCode"] == GROUP_ID_NOT_FOUND
