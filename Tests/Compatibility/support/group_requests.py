"""The fields of the requests of the classic group protocol."""

from kafka.protocol.consumer import JoinGroupRequest, OffsetCommitRequest, OffsetFetchRequest, SyncGroupRequest

SUBSCRIPTION = b"\0\0\0\0\0\1\0\1t\0\0\0\0"


def commit_topics(name="t", partition=0, offset=5, metadata="m"):
    topic = OffsetCommitRequest.OffsetCommitRequestTopic
    return [topic(name=name, partitions=[topic.OffsetCommitRequestPartition(
        partition_index=partition, committed_offset=offset, committed_metadata=metadata)])]


def join_fields(group, member="", instance=None, protocols=("range",), session=10_000, **more):
    protocol = JoinGroupRequest.JoinGroupRequestProtocol
    return dict(group_id=group, session_timeout_ms=session, rebalance_timeout_ms=10_000, member_id=member,
                group_instance_id=instance, protocol_type="consumer",
                protocols=[protocol(name=name, metadata=SUBSCRIPTION) for name in protocols], **more)


def sync_fields(group, member, generation, assignment=None, **more):
    entry = SyncGroupRequest.SyncGroupRequestAssignment
    return dict(group_id=group, generation_id=generation, member_id=member, protocol_type="consumer",
                protocol_name="range",
                assignments=[] if assignment is None else [entry(member_id=member, assignment=assignment)], **more)


def fetch_fields(version, group, partitions=(0, 1), topics=("t",), **more):
    if version < 8:
        topic = OffsetFetchRequest.OffsetFetchRequestTopic
        wanted = None if topics is None else [topic(name=n, partition_indexes=list(partitions)) for n in topics]
        return dict(group_id=group, topics=wanted, **more)
    entry = OffsetFetchRequest.OffsetFetchRequestGroup
    topic = entry.OffsetFetchRequestTopics
    wanted = None if topics is None else [topic(name=n, partition_indexes=list(partitions)) for n in topics]
    return dict(groups=[entry(group_id=group, topics=wanted)], **more)
