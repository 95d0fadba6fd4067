"""Random requests of streams groups."""

from typing import Any

from differential.sequences import MINUTES_10, TOPICS, Sequence
from differential.side import Step

Fields = dict[str, Any]
TASK_LISTS = ("ActiveTasks", "StandbyTasks", "WarmupTasks")


def subtopology(name: str, sources: list[str], **fields: Any) -> Fields:
    return {"SubtopologyId": name, "SourceTopics": sources, **fields}


def internal(name: str, partitions: int = 0) -> list[Fields]:
    return [{"Name": name, "Partitions": partitions, "TopicConfigs": [{"Key": "retention.ms", "Value": "-1"}]}]


def chain(length: int) -> list[Fields]:
    """Each subtopology reads a source and the topic that the next one writes. The counts depend on the order of visits."""
    return [
        subtopology(
            str(index),
            ["~b" if index % 5 == 2 else "~a"],
            RepartitionSinkTopics=[f"~r{index}"] * (index > 0),
            RepartitionSourceTopics=internal(f"~r{index + 1}") * (index < length - 1),
        )
        for index in range(length)
    ]


JOIN = [{"SourceTopics": [0], "RepartitionSourceTopics": [0]}]
WRITER = subtopology("0", ["~b"], RepartitionSinkTopics=["~r"])
TOPOLOGIES = [
    [subtopology("0", ["~a"])],
    [subtopology("0", TOPICS)],
    [subtopology("0", ["~b"], StateChangelogTopics=internal("~log"))],
    [subtopology("0", ["~a"]), subtopology("1", ["~missing"])],
    [subtopology("0", TOPICS, CopartitionGroups=[{"SourceTopics": [0, 1]}])],
    [subtopology("0", ["~a"], StateChangelogTopics=internal("~b"))],
    [WRITER, subtopology("1", [], RepartitionSourceTopics=internal("~r"), StateChangelogTopics=internal("~log"))],
    [WRITER, subtopology("1", ["~a"], RepartitionSourceTopics=internal("~r"), CopartitionGroups=JOIN)],
    [WRITER, subtopology("1", ["~a"], RepartitionSourceTopics=internal("~r", 3), CopartitionGroups=JOIN)],
    chain(30),
]
ODD_TOPOLOGIES = [
    [subtopology("0", ["__consumer_offsets"])],
    [subtopology("0", ["~no spaces"])],
    [subtopology("0", ["~a"], SourceTopicRegex=["a.*"])],
    [subtopology("0", ["~a"], StateChangelogTopics=internal("~log", 2))],
]


class StreamsSequence(Sequence):
    """All members of a seed have one topology, unless theirs is invalid."""

    def __init__(self, theme: str, seed: int, versions: dict[int, list[int]]) -> None:
        super().__init__(theme, seed, versions)
        self.subtopologies = TOPOLOGIES[seed % len(TOPOLOGIES)]
        self.endpoints = self.any({}, {"m1": {"Host": "m1", "Port": 80}})
        # The assignors choose different tasks for several members, so most seeds have one member.
        self.names = self.any(["m1"], ["m1"], ["m1", "m2"])

    def learn(self, step: Step, response: Fields) -> None:
        super().learn(step, response)
        if step.api != "StreamsGroupHeartbeat" or response.get("ErrorCode") != 0:
            return
        known = self.consumers.setdefault(response["MemberId"], {name: [] for name in TASK_LISTS})
        known.update(GroupId=step.fields["GroupId"], MemberId=response["MemberId"], GenerationId=response["MemberEpoch"])
        known.update({name: response[name] for name in TASK_LISTS if response[name] is not None})
        if response["MemberEpoch"] < 0:
            del self.consumers[response["MemberId"]]

    def joining(self, name: str) -> Fields:
        topology = {"Epoch": 0, "Subtopologies": self.mostly(self.subtopologies, *ODD_TOPOLOGIES)}
        return {
            "GroupId": self.mostly("~g", "", " "),
            "MemberId": name,
            "MemberEpoch": self.mostly(0, 1, -1, -2, -3),
            "RebalanceTimeoutMs": self.mostly(MINUTES_10, -1),
            "Topology": self.mostly(topology, None),
            "ProcessId": name,
            "UserEndpoint": self.endpoints.get(name),
            "ClientTags": self.any([], [{"Key": "zone", "Value": "a"}]),
        } | {name: [] for name in TASK_LISTS}

    def StreamsGroupHeartbeat(self) -> Fields:
        name = self.any(*self.names)
        if name in self.consumers and self.chance(0.93):
            known = self.consumers[name]
            fields = {
                "GroupId": known["GroupId"],
                "MemberId": name,
                "MemberEpoch": self.any(*[self.near(known["GenerationId"])] * 14, -1),
            } | self.any({}, *[{name: known[name] for name in TASK_LISTS}] * 2)
        else:
            fields = self.joining(name)
        foreign = [{"SubtopologyId": self.any("0", "x"), "Partitions": [self.any(-1, 7)]}]
        return fields | {
            "MemberId": self.mostly(fields["MemberId"], "", " "),
            "RackId": self.mostly(None, "", "rack"),
            "StandbyTasks": self.mostly(fields.get("StandbyTasks"), None, foreign),
            "EndpointInformationEpoch": -1,
            "ShutdownApplication": fields["MemberEpoch"] > 0 and self.chance(0.03),
        }

    def StreamsGroupDescribe(self) -> Fields:
        return {"GroupIds": self.some(self.group), "IncludeAuthorizedOperations": self.chance(0.5)}
