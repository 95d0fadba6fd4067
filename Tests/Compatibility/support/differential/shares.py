"""Random requests for share groups, mixed with those of the other group APIs."""

from differential.sequences import TOPICS, Sequence
from differential.side import Step


class ShareSequence(Sequence):
    """Members join the group `~g`. Offsets are mostly changed in `~h`, because that needs a group without members."""

    def __init__(self, theme: str, seed: int, versions: dict) -> None:
        super().__init__(theme, seed, versions)
        # The last epoch of each member, by group and member id.
        self.share_members: dict[tuple[str, str], int] = {}

    def learn(self, step: Step, response: dict) -> None:
        super().learn(step, response)
        if step.api == "ShareGroupHeartbeat" and response.get("ErrorCode") == 0:
            member = step.fields["GroupId"], step.fields["MemberId"]
            self.share_members[member] = response["MemberEpoch"]
            if response["MemberEpoch"] < 0:
                del self.share_members[member]

    def ShareGroupHeartbeat(self) -> dict:
        topics = self.mostly(self.any(["~a"], ["~a"], ["~b"], TOPICS), None, [], ["~a", "~a"], ["~missing"], [""])
        if self.share_members and self.chance(0.8):
            (group, member), epoch = self.any(*self.share_members.items())
            epoch = self.any(*[self.near(epoch)] * 6, 0, -1, -1)
            topics = topics if epoch == 0 or self.chance(0.2) else None
        else:
            group, member = self.mostly(self.group(), " "), self.any("m1", "m2", "m3", "m4")
            epoch = self.mostly(0, 1, -1, -2)
        return {
            "GroupId": group,
            "MemberId": self.mostly(member, "", " ", "stranger", "m" * 36, "m" * 37),
            "MemberEpoch": epoch,
            "RackId": self.mostly(None, "", " ", "rack"),
            "SubscribedTopicNames": topics,
        }

    def ShareGroupDescribe(self) -> dict:
        return self.ConsumerGroupDescribe()

    def either_group(self) -> str:
        return self.any(self.group(), "~h")

    def DescribeShareGroupOffsets(self) -> dict:
        # Kafka takes many seconds to respond for a partition that its topic does not have.
        def topic() -> dict:
            return {"TopicName": self.topic(), "Partitions": self.some(lambda: self.any(0, 1))}

        def group() -> dict:
            return {"GroupId": self.either_group(), "Topics": self.some_or_all(topic)}

        return {"Groups": self.some(group)}

    def AlterShareGroupOffsets(self) -> dict:
        def partition() -> dict:
            return {"PartitionIndex": self.partition(), "StartOffset": self.mostly(0, 1, 1, -1, 1000)}

        def topic() -> dict:
            both = [{"PartitionIndex": index, "StartOffset": 0} for index in range(3)]
            return {"TopicName": self.topic(), "Partitions": self.any(both, both, self.some(partition))}

        return {"GroupId": self.either_group(), "Topics": self.some(topic)}

    def DeleteShareGroupOffsets(self) -> dict:
        return {"GroupId": self.either_group(), "Topics": self.some(lambda: {"TopicName": self.topic()})}

    def Produce(self) -> dict:
        data = [{"Index": self.any(0, 1), "Records": (-1, -1, -1, False)}]
        return {"Acks": -1, "TimeoutMs": 30_000, "TopicData": [self.named_topic() | {"PartitionData": data}]}
