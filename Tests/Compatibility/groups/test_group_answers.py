"""The same group requests get the same responses from Kafka and Apus, in all versions.

Skipped where Kafka is absent.
"""

from kafka.protocol.admin import DeleteGroupsRequest, DescribeGroupsRequest, ListGroupsRequest
from kafka.protocol.consumer import (HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, OffsetCommitRequest,
                                     OffsetDeleteRequest, OffsetFetchRequest, SyncGroupRequest)

from group_requests import commit_topics, fetch_fields, join_fields, sync_fields
from side_by_side import compare
from tools import needs_kafka
from wire import Wire

pytestmark = needs_kafka

UNKNOWN_MEMBER_ID, GROUP_ID_NOT_FOUND = 25, 69


def test_offsets(sides):
    def script(side):
        for version in range(2, 10):
            group = f"offsets-{version}"
            side.ask(OffsetCommitRequest, version, group_id=group, topics=commit_topics(), retention_time_ms=-1)
            side.ask(OffsetCommitRequest, version, group_id=group, topics=commit_topics("none"), retention_time_ms=-1)
            side.ask(OffsetCommitRequest, version, group_id=group, topics=commit_topics(partition=7), retention_time_ms=-1)
            side.ask(OffsetCommitRequest, version, group_id=group, topics=commit_topics(metadata="x" * 4097),
                     retention_time_ms=-1)
            answer = side.ask(OffsetCommitRequest, version, group_id=f"none-{version}", member_id="m",
                              generation_id_or_member_epoch=1, topics=commit_topics(), retention_time_ms=-1)
            if version == 9:
                # Apus lets the member of a deleted group join again.
                expected = GROUP_ID_NOT_FOUND if side.program == "kafka" else UNKNOWN_MEMBER_ID
                assert answer.topics[0].partitions[0].error_code == expected
                side.answers.pop()
            side.ask(OffsetCommitRequest, version, group_id=group, member_id="m", generation_id_or_member_epoch=1,
                     topics=commit_topics(), retention_time_ms=-1)
        for version in range(1, 10):
            side.ask(OffsetFetchRequest, version, **fetch_fields(version, "offsets-5"))
            side.ask(OffsetFetchRequest, version, **fetch_fields(version, "unknown", topics=("t", "none")))
            if version >= 2:
                side.ask(OffsetFetchRequest, version, **fetch_fields(version, "offsets-5", topics=None))
                side.ask(OffsetFetchRequest, version, **fetch_fields(version, "unknown", topics=None))
        topic = OffsetDeleteRequest.OffsetDeleteRequestTopic
        for group, name in [("offsets-5", "t"), ("offsets-5", "none"), ("unknown", "t"), ("", "t")]:
            side.ask(OffsetDeleteRequest, 0, group_id=group, topics=[
                topic(name=name, partitions=[topic.OffsetDeleteRequestPartition(partition_index=p) for p in (0, 9)])])
        side.ask(OffsetFetchRequest, 7, **fetch_fields(7, "offsets-5"))
    compare(sides, script)


def test_membership(sides):
    def script(side):
        for version in range(10):
            group = f"members-{version}"
            answer = side.ask(JoinGroupRequest, version, **join_fields(group))
            member = answer.member_id
            if version >= 4:
                answer = side.ask(JoinGroupRequest, version, **join_fields(group, member))
            side.ask(HeartbeatRequest, min(version, 4), group_id=group, generation_id=1, member_id=member)
            side.ask(OffsetCommitRequest, 7, group_id=group, member_id=member, generation_id_or_member_epoch=1,
                     topics=commit_topics())
            side.ask(SyncGroupRequest, min(version, 5), **sync_fields(group, member, 1, b"assigned"))
            side.ask(SyncGroupRequest, min(version, 5), **sync_fields(group, member, 1))
            side.ask(SyncGroupRequest, min(version, 5), **sync_fields(group, member, 2))
            side.ask(SyncGroupRequest, min(version, 5), **sync_fields(group, "other", 1))
            side.ask(HeartbeatRequest, min(version, 4), group_id=group, generation_id=2, member_id=member)
            side.ask(HeartbeatRequest, min(version, 4), group_id=group, generation_id=1, member_id="other")
            side.ask(OffsetCommitRequest, 7, group_id=group, member_id=member, generation_id_or_member_epoch=1,
                     topics=commit_topics())
            side.ask(OffsetCommitRequest, 7, group_id=group, topics=commit_topics())
            for describe in (0, 4, 5, 6):
                for name in (group, "none"):
                    side.ask(DescribeGroupsRequest, describe, groups=[name], include_authorized_operations=True)
            topic = OffsetDeleteRequest.OffsetDeleteRequestTopic
            side.ask(OffsetDeleteRequest, 0, group_id=group, topics=[
                topic(name="t", partitions=[topic.OffsetDeleteRequestPartition(partition_index=0)])])
            side.ask(DeleteGroupsRequest, 1, groups_names=[group])
            identity = LeaveGroupRequest.MemberIdentity
            leave = min(version, 5)
            for leaving in ("other", member):
                fields = dict(member_id=leaving) if leave < 3 else dict(members=[identity(member_id=leaving)])
                side.ask(LeaveGroupRequest, leave, group_id=group, **fields)
                side.ask(LeaveGroupRequest, leave, group_id="none", **fields)
            side.ask(HeartbeatRequest, min(version, 4), group_id=group, generation_id=1, member_id=member)
            side.ask(DescribeGroupsRequest, 5, groups=[group])
            side.ask(DeleteGroupsRequest, 2, groups_names=[group, group])
            side.ask(DeleteGroupsRequest, 2, groups_names=[""])
    compare(sides, script)


def test_refused_joins(sides):
    def script(side):
        for version in (0, 4, 7, 9):
            side.ask(JoinGroupRequest, version, **join_fields(""))
            side.ask(JoinGroupRequest, version, **join_fields("g", "unknown"))
            side.ask(JoinGroupRequest, version, **join_fields("g", protocols=()))
            fields = join_fields("g")
            side.ask(JoinGroupRequest, version, **{**fields, "session_timeout_ms": 5})
            side.ask(SyncGroupRequest, min(version, 5), **sync_fields("", "m", 1))
            side.ask(HeartbeatRequest, min(version, 4), group_id="", generation_id=1, member_id="m")
    compare(sides, script)


def test_static_members(sides):
    def script(side):
        for version in range(5, 10):
            group = f"static-{version}"
            first = side.ask(JoinGroupRequest, version, **join_fields(group, instance="i")).member_id
            sync = sync_fields(group, first, 1, b"assigned", group_instance_id="i")
            side.ask(SyncGroupRequest, 5, **sync)
            second = side.ask(JoinGroupRequest, version, **join_fields(group, instance="i")).member_id
            side.ask(SyncGroupRequest, 5, **sync)
            side.ask(SyncGroupRequest, 5, **sync_fields(group, second, 1, group_instance_id="i"))
            side.ask(HeartbeatRequest, 4, group_id=group, generation_id=1, member_id=first, group_instance_id="i")
            side.ask(HeartbeatRequest, 4, group_id=group, generation_id=1, member_id=second, group_instance_id="i")
            side.ask(HeartbeatRequest, 4, group_id=group, generation_id=1, member_id=second, group_instance_id="j")
            side.ask(JoinGroupRequest, version, **join_fields(group, first, instance="i"))
            side.ask(DescribeGroupsRequest, 5, groups=[group])
            identity = LeaveGroupRequest.MemberIdentity
            side.ask(LeaveGroupRequest, 5, group_id=group, members=[
                identity(member_id="", group_instance_id="j"), identity(member_id=first, group_instance_id="i"),
                identity(member_id="", group_instance_id="i")])
    compare(sides, script)


def test_lists(sides):
    def script(side):
        side.ask(OffsetCommitRequest, 7, group_id="listed", topics=commit_topics())
        for version in range(6):
            more = {4: [{"states_filter": ["EMPTY"]}], 5: [{"types_filter": ["Classic"]}, {"types_filter": ["x"]}]}
            for fields in [{}, *more.get(version, [])]:
                with Wire(side.port) as wire:
                    answer = wire.ask(ListGroupsRequest, version, **fields)
                listed = sorted(repr(group) for group in answer.groups if group.group_id == "listed")
                side.answers.append(f"{version} {answer.error_code} {listed}")
    compare(sides, script)
