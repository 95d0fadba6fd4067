"""Creates and configures topics with new names, and sends single requests to their leaders."""

import uuid

from cluster import create_topic, wait_until
from command_line import Shell
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType
from wire import ListOffsetsRequest, MetadataRequest, Wire


def new_topic(cluster, partitions=3, **configs):
    name = f"t-{uuid.uuid4().hex[:12]}"
    admin = AdminClient({"bootstrap.servers": cluster.plain})
    create_topic(admin, NewTopic(name, partitions, 3, config=configs))
    return name


def create(admin, partitions=1, replicas=3, **configs):
    """A topic that keeps records whose timestamps are long ago, like those of `wire.batch`."""
    name = f"s-{uuid.uuid4().hex[:12]}"
    create_topic(admin, NewTopic(name, partitions, replicas, config={"retention.ms": "-1", **configs}))
    return name


def set_config(admin, name, **configs):
    resource = ConfigResource(ResourceType.TOPIC, name, incremental_configs=[
        ConfigEntry(key.replace("_", "."), value, incremental_operation=AlterConfigOpType.SET)
        for key, value in configs.items()])
    admin.incremental_alter_configs([resource])[resource].result(20)


def purge(cluster, name):
    """Erases what the bin has of a topic, as soon as a broker lists it."""
    shell = Shell(cluster.program, "-b", cluster.plain)
    wait_until(lambda: shell.run(f"topics purge -t {name}", code=None).returncode == 0, 20, f"{name} is purged")


def describe(cluster, name, node=0, version=9):
    topic = MetadataRequest.MetadataRequestTopic(name=name)
    with Wire(cluster.port + node) as wire:
        return wire.ask(MetadataRequest, version, topics=[topic], allow_auto_topic_creation=False).topics[0]


def leader(cluster, name, partition=0):
    """The leader, after it knows that it is leader."""
    def find():
        for node in cluster.processes:
            for one in describe(cluster, name, node).partitions:
                if (one.partition_index, one.error_code, one.leader_id) == (partition, 0, node):
                    return one
    return wait_until(find, 20, f"{name} has a leader")


def send(cluster, name, data, node=None, **options):
    """Sends a batch to the leader or to `node`, with the options of `Wire.produce`."""
    with Wire(cluster.port + (leader(cluster, name).leader_id if node is None else node)) as wire:
        return wire.produce(name, data, **options)


def offset(cluster, name, timestamp, version=7, **more):
    topic = ListOffsetsRequest.ListOffsetsTopic
    wanted = topic.ListOffsetsPartition(partition_index=0, timestamp=timestamp, **more)
    with Wire(cluster.port + leader(cluster, name).leader_id) as wire:
        answer = wire.ask(ListOffsetsRequest, version, replica_id=-1, isolation_level=0,
                          topics=[topic(name=name, partitions=[wanted])])
    return answer.topics[0].partitions[0]
