"""Creates share groups, reads their offsets, and speaks their sessions."""

import uuid

from cluster import wait_until
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType
from messages import Connection

QUICK = ["group.share.heartbeat.interval.ms=300", "group.share.min.heartbeat.interval.ms=300", "group.share.assignment.interval.ms=0",
         "share.coordinator.state.topic.num.partitions=3"]
ACCEPT, RELEASE, REJECT, RENEW = 1, 2, 3, 4


class Session:
    def __init__(self, port, group, topic_id, member):
        self.connection, self.topic_id, self.epoch = Connection(port), topic_id, 0
        self.names = {"GroupId": group, "MemberId": member}

    def ask(self, api, acknowledgements=(), skew=0, **fields):
        """The errors, and the delivery count of each acquired offset."""
        batches = [{"FirstOffset": first, "LastOffset": last, "AcknowledgeTypes": types} for first, last, types in acknowledgements]
        topics = [{"TopicId": self.topic_id, "Partitions": [{"PartitionIndex": 0, "AcknowledgementBatches": batches}]}]
        response = self.connection.ask(api, 2, **self.names, ShareSessionEpoch=self.epoch + skew, Topics=topics, **fields)
        if response["ErrorCode"] != 0:
            return (response["ErrorCode"],), {}
        self.epoch += 1
        found = [one for topic in response["Responses"] for one in topic["Partitions"]]
        errors = tuple(code for one in found for code in (one["ErrorCode"], one.get("AcknowledgeErrorCode")) if code)
        return errors, {offset: each["DeliveryCount"] for one in found for each in one.get("AcquiredRecords", [])
                        for offset in range(each["FirstOffset"], each["LastOffset"] + 1)}

    def fetch(self, count, is_exact, wait):
        return self.ask("ShareFetch", MaxWaitMs=wait, MinBytes=1, MaxRecords=count, BatchSize=500, ShareAcquireMode=int(is_exact))


def new_group(cluster, **configs):
    """A share group that reads from the beginning, as all running brokers know."""
    name = f"q-{uuid.uuid4().hex[:12]}"
    entries = [ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET)
               for key, value in {"share.auto.offset.reset": "earliest", **configs}.items()]
    admin, resource = AdminClient(cluster.settings()), ConfigResource(ResourceType.GROUP, name, incremental_configs=entries)
    admin.incremental_alter_configs([resource])[resource].result(20)
    wanted = [{"ResourceType": 32, "ResourceName": name, "ConfigurationKeys": ["share.auto.offset.reset"]}]
    for node in cluster.processes:
        with Connection(cluster.port + node) as connection:
            wait_until(lambda: "earliest" in repr(connection.ask("DescribeConfigs", 4, Resources=wanted)), 20, "the configs are known")
    return name


def topic_id(cluster, topic):
    with Connection(cluster.port) as connection:
        return connection.ask("Metadata", 12, Topics=[{"Name": topic}])["Topics"][0]["TopicId"]


def write(cluster, topic, values, partitions=1):
    producer = Producer({**cluster.settings(), "enable.idempotence": True})
    for index, value in enumerate(values):
        producer.produce(topic, value, partition=index % partitions)
    assert producer.flush(60) == 0


def offsets(cluster, group):
    """The start offset and the lag of each partition; None while the group has no coordinator."""
    for node in cluster.processes:
        with Connection(cluster.port + node) as connection:
            [found] = connection.ask("DescribeShareGroupOffsets", 1, Groups=[{"GroupId": group, "Topics": None}])["Groups"]
        if found["ErrorCode"] == 0:
            partitions = sorted((one for topic in found["Topics"] for one in topic["Partitions"]), key=lambda one: one["PartitionIndex"])
            return [(one["StartOffset"], one["Lag"]) for one in partitions]
    return None
