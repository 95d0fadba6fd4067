"""Random requests. Most values are those that a correct client would send next, and some are edge cases."""

import random
import struct

from messages import api

from differential.side import Step

MINUTES_10 = 600_000
TOPICS = ["~a", "~b"]
ODD_TOPICS = ["~missing", "", "~no spaces", ".", "~" + "x" * 250]
TOPIC_CONFIGS = [
    ("retention.ms", "86400000"),
    ("cleanup.policy", "compact"),
    ("cleanup.policy", "delete"),
    ("max.message.bytes", "100000"),
    ("compression.type", "lz4"),
]
ODD_TOPIC_CONFIGS = [
    ("retention.ms", None),
    ("retention.ms", ""),
    ("retention.ms", "-2"),
    ("retention.ms", " 7000000 "),
    ("cleanup.policy", ""),
    ("cleanup.policy", "compact,compact"),
    ("cleanup.policy", "compact, delete"),
    ("cleanup.policy", "x"),
    ("cleanup.policy", None),
    ("unknown", "1"),
    ("unknown", None),
    ("", ""),
    ("min.insync.replicas", "0"),
    ("preallocate", "FALSE"),
    ("compression.type", "LZ4"),
]
BROKER_CONFIGS = [("log.retention.ms", "86400000"), ("log.cleanup.policy", "delete"), ("message.max.bytes", "200000")]
ODD_BROKER_CONFIGS = [("log.retention.ms", None), ("log.retention.ms", "x"), ("node.id", "5"), ("unknown", "1")]
GROUP_CONFIGS = [("consumer.session.timeout.ms", "500000"), ("consumer.heartbeat.interval.ms", "6000")]
GROUP_CONFIGS += [("share.auto.offset.reset", "by_duration:P1DT1H"), ("share.delivery.count.limit", "10")]
GROUP_CONFIGS += [("share.isolation.level", "read_committed"), ("share.renew.acknowledge.enable", "FALSE")]
GROUP_CONFIGS += [("streams.num.standby.replicas", "2"), ("streams.initial.rebalance.delay.ms", "100")]
ODD_GROUP_CONFIGS = [("consumer.session.timeout.ms", "1"), ("consumer.session.timeout.ms", None), ("unknown", "1")]
ODD_GROUP_CONFIGS += [("share.auto.offset.reset", value) for value in ("none", "Latest", "by_duration:", " earliest")]
ODD_GROUP_CONFIGS += [("share.delivery.count.limit", "11"), ("share.partition.max.record.locks", "4001")]
ODD_GROUP_CONFIGS += [("share.record.lock.duration.ms", "14999"), ("share.isolation.level", "READ_COMMITTED")]
ODD_GROUP_CONFIGS += [("streams.num.standby.replicas", "3"), ("streams.heartbeat.interval.ms", "15001")]


def subscription(topics):
    """The metadata of a classic consumer, in version 0. `Side` replaces the twelve `~` with the prefix of the run."""
    names = [topic.replace("~", "~" * 12).encode() for topic in topics]
    listed = b"".join(struct.pack(">h", len(name)) + name for name in names)
    return struct.pack(">hi", 0, len(names)) + listed + struct.pack(">i", -1)


def assignment(topic, partitions):
    name = topic.replace("~", "~" * 12).encode()
    return struct.pack(f">hih{len(name)}si{len(partitions)}ii", 0, 1, len(name), name, len(partitions), *partitions, -1)


class Sequence:
    """The steps of one seed. Each API has a method with its name that returns the fields of a request."""

    def __init__(self, theme, seed, versions):
        """`versions` maps an API key to the versions that both sides serve."""
        self.random = random.Random(f"{theme} {seed}")
        self.weights, self.versions = THEMES[theme], versions
        self.oddness = self.random.choice([0.02, 0.06, 0.15])
        self.version, self.count = 0, 0
        # What Kafka's responses have told a client.
        self.topic_ids, self.members, self.consumers, self.producers, self.sequences = {}, {}, {}, {}, {}

    def next(self):
        self.count += 1
        if self.count <= len(TOPICS):
            topic = {"Name": TOPICS[self.count - 1], "NumPartitions": self.count + 1, "ReplicationFactor": 1}
            return Step(self.count, "CreateTopics", 7, {"Topics": [topic]})
        [name] = self.random.choices(list(self.weights), self.weights.values())
        versions = self.versions[api(name).key]
        self.version = self.random.choice([versions[-1], self.random.choice(versions), self.random.choice(versions)])
        return Step(self.count, name, self.version, api(name).fitted(self.version, getattr(self, name)()))

    def learn(self, step, response):
        """Takes ids and epochs from a response."""
        asked, error = step.fields, response.get("ErrorCode")
        if step.api == "CreateTopics":
            created = [topic for topic in response.get("Topics", []) if topic.get("TopicId", "none") != "none"]
            self.topic_ids.update((topic["Name"], topic["TopicId"]) for topic in created)
        elif step.api == "JoinGroup" and error in (0, 79):
            self.members.pop(asked["MemberId"], None)
            self.members[response["MemberId"]] = asked | response
        elif step.api == "ConsumerGroupHeartbeat" and error == 0:
            known = self.consumers.setdefault(response["MemberId"], {"TopicPartitions": []})
            known.update(
                response["Assignment"] or {},
                GroupId=asked["GroupId"],
                MemberId=response["MemberId"],
                GenerationId=response["MemberEpoch"],
                GroupInstanceId=asked["InstanceId"],
            )
            if response["MemberEpoch"] < 0:
                del self.consumers[response["MemberId"]]
        elif step.api in ("InitProducerId", "EndTxn") and error == 0 and response.get("ProducerId", -1) != -1:
            self.producers[asked["TransactionalId"]] = response["ProducerId"], response["ProducerEpoch"]
        elif step.api in ("Heartbeat", "SyncGroup", "LeaveGroup") and error == 25 and self.chance(0.5):
            self.members.pop(asked.get("MemberId"), None)

    # Values

    def chance(self, probability):
        return self.random.random() < probability

    def any(self, *values):
        return self.random.choice(values)

    def mostly(self, usual, *odd):
        return self.any(*odd) if self.chance(self.oddness) else usual

    def some(self, make):
        """One or two entries; or none, or one of them twice."""
        entries = [make() for _ in range(self.any(1, 1, 2))]
        if len(entries) == 2 and next(iter(flat(entries[0])), 0) == next(iter(flat(entries[1])), 0):
            entries = self.mostly(entries[:1], entries)
        return self.mostly(entries, [], entries + entries[:1])

    def some_or_all(self, make):
        return self.any(None, [], self.some(make), self.some(make), self.some(make))

    def near(self, number):
        return self.mostly(number, number - 1, number + 1, number - 1, -1, -2, 0, 32767)

    def topic(self):
        return self.mostly(self.any(*TOPICS), *ODD_TOPICS)

    def new_topic(self):
        return self.mostly(self.any("~a", "~c", "~d.e", "~d_e"), *ODD_TOPICS[1:])

    def named_topic(self):
        name = self.topic()
        return {"Name": name, "TopicId": self.mostly(self.topic_ids.get(name, "unknown"), "none")}

    def partition(self):
        return self.mostly(self.any(0, 1), 2, 7, -1, 2**31 - 1)

    def partitions(self, name="Name", field="PartitionIndexes"):
        return lambda: {name: self.topic(), field: self.some(self.partition)}

    def group(self):
        return self.mostly("~g", "~h", "~h", "")

    def member(self, consumers=None):
        """The fields that identify a classic member or one of `consumers`, by default of all."""
        others = self.consumers if consumers is None else consumers
        outsider = {"GroupId": self.group(), "MemberId": "", "GenerationId": -1}
        known = self.any(*[*self.members.values(), *others.values()][-4:] * 3, outsider)
        return {
            "GroupId": self.mostly(known["GroupId"], "~h", ""),
            "GenerationId": self.near(known["GenerationId"]),
            "MemberId": self.mostly(known["MemberId"], "", "stranger"),
            "GroupInstanceId": self.mostly(known.get("GroupInstanceId"), None, "", "i1", "i2"),
        }

    def transactional_id(self):
        return self.mostly("~x", "~y", "~y", "")

    def producer(self):
        name = self.transactional_id()
        producer, epoch = self.producers.get(name, ("unknown", 0))
        return {
            "TransactionalId": name,
            "ProducerId": self.mostly(producer, "unknown", -1),
            "ProducerEpoch": min(self.near(epoch), 32767),
        }

    def timeout(self):
        return 30_000

    # Classic groups

    def JoinGroup(self):
        member = (
            self.member(self.mostly({}, self.consumers))
            if self.chance(0.7)
            else {"GroupId": self.group(), "MemberId": "", "GroupInstanceId": self.any(None, None, None, "i1", "i2")}
        )
        member.pop("GenerationId", None)
        metadata = self.mostly(subscription(self.any(["~a"], ["~a"], TOPICS)), b"", b"\0", subscription([]))
        names = self.mostly(["range"], [], ["sticky"], ["range", "sticky"], ["range", "range"], [""])
        return member | {
            "SessionTimeoutMs": self.mostly(MINUTES_10, 0, -1, 5999, 2**31 - 1),
            "RebalanceTimeoutMs": MINUTES_10,
            "ProtocolType": self.mostly("consumer", "", "connect"),
            "Reason": self.any(None, "", "reason"),
            "Protocols": [{"Name": name, "Metadata": metadata} for name in names],
        }

    def SyncGroup(self):
        def share():
            given = self.mostly(assignment("~a", self.any([0], [1], [])), b"", b"\0")
            return {"MemberId": self.member()["MemberId"], "Assignment": given}

        return self.member() | {
            "ProtocolType": self.mostly("consumer", None, None, "", "connect"),
            "ProtocolName": self.mostly("range", None, None, "", "sticky"),
            "Assignments": self.some(share),
        }

    def Heartbeat(self):
        return self.member()

    def LeaveGroup(self):
        def identity():
            member = self.member()
            return {
                "MemberId": self.mostly(member["MemberId"], ""),
                "GroupInstanceId": member["GroupInstanceId"],
                "Reason": self.any(None, "", "reason"),
            }

        return {"GroupId": self.group(), "MemberId": self.member()["MemberId"], "Members": self.some(identity)}

    def DescribeGroups(self):
        return {"Groups": self.some(self.group), "IncludeAuthorizedOperations": self.chance(0.5)}

    def ListGroups(self):
        states = ["Stable", "empty", "PREPARINGREBALANCE", "Reconciling", "Assigning", " stable ", "Dead", "", "x"]
        types = ["classic", "Consumer", "share", " classic", "", "unknown"]
        return {
            "StatesFilter": self.any([], self.some(lambda: self.any(*states))),
            "TypesFilter": self.any([], self.some(lambda: self.any(*types))),
        }

    def DeleteGroups(self):
        return {"GroupsNames": self.some(self.group)}

    def FindCoordinator(self):
        return {
            "Key": self.group(),
            "KeyType": self.mostly(self.any(0, 1), 2, 3, -1),
            "CoordinatorKeys": self.some(self.group),
        }

    # Consumer groups

    def ConsumerGroupHeartbeat(self):
        topics = self.mostly(self.any(["~a"], ["~a"], TOPICS), None, [], ["~a", "~a"], ["~missing"], [""])
        if self.consumers and self.chance(0.75):
            known = self.any(*self.consumers.values())
            is_full = self.chance(0.3)
            fields = {
                "GroupId": known["GroupId"],
                "MemberId": known["MemberId"],
                "InstanceId": known["GroupInstanceId"],
                "MemberEpoch": self.any(*[self.near(known["GenerationId"])] * 12, 0, -1, -2),
                "RebalanceTimeoutMs": MINUTES_10 if is_full else -1,
                "SubscribedTopicNames": topics if is_full else None,
                "TopicPartitions": self.any(None, known["TopicPartitions"], known["TopicPartitions"]),
            }
        else:
            member, instance = self.any(
                ("m1", None), ("m2", None), ("m3", None), ("s1", "i1"), ("s2", "i1"), ("s3", "i2")
            )
            fields = {
                "GroupId": self.mostly(self.group(), " "),
                "MemberId": member,
                "MemberEpoch": self.mostly(0, 1, -1, -3),
                "InstanceId": instance,
                "RebalanceTimeoutMs": self.mostly(MINUTES_10, -1),
                "SubscribedTopicNames": topics,
                "TopicPartitions": [],
            }
        foreign = [{"TopicId": self.named_topic()["TopicId"], "Partitions": self.some(self.partition)}]
        return fields | {
            "MemberId": self.mostly(fields["MemberId"], "", " ", "stranger"),
            "InstanceId": self.mostly(fields["InstanceId"], None, "", " ", "i1"),
            "RackId": self.mostly(None, "", " ", "rack"),
            "SubscribedTopicRegex": self.mostly(None, "", "("),
            "ServerAssignor": self.mostly(None, "range", "range", "uniform", "", "x"),
            "TopicPartitions": self.mostly(fields["TopicPartitions"], None, [], foreign),
        }

    def ConsumerGroupDescribe(self):
        return {"GroupIds": self.some(self.group), "IncludeAuthorizedOperations": self.chance(0.5)}

    # Offsets

    def offset(self):
        return {
            "PartitionIndex": self.partition(),
            "CommittedOffset": self.mostly(self.count, -1, -5, 2**63 - 1),
            "CommittedLeaderEpoch": self.mostly(self.any(-1, 0), -7, 99),
            "CommittedMetadata": self.mostly(self.any("", "m"), None, "m" * 4097),
        }

    def commit(self):
        fields = self.member()
        fields["GenerationIdOrMemberEpoch"] = fields.pop("GenerationId")
        return fields | {"Topics": self.some(lambda: self.named_topic() | {"Partitions": self.some(self.offset)})}

    def OffsetCommit(self):
        return self.commit() | {"RetentionTimeMs": self.mostly(-1, 10**9)}

    def OffsetFetch(self):
        def group():
            member = self.any(self.member(), {"GroupId": self.group(), "MemberId": None, "GenerationId": -1})
            topics = self.some_or_all(lambda: self.named_topic() | {"PartitionIndexes": self.some(self.partition)})
            return {
                "GroupId": member["GroupId"],
                "MemberId": member["MemberId"],
                "MemberEpoch": member["GenerationId"],
                "Topics": topics,
            }

        return {
            "GroupId": self.group(),
            "Topics": self.some_or_all(self.partitions()),
            "Groups": self.some(group),
            "RequireStable": self.chance(0.5),
        }

    def OffsetDelete(self):
        return {
            "GroupId": self.group(),
            "Topics": self.some(
                lambda: {"Name": self.topic(), "Partitions": self.some(lambda: {"PartitionIndex": self.partition()})}
            ),
        }

    def ListOffsets(self):
        def partition():
            return {
                "PartitionIndex": self.partition(),
                "CurrentLeaderEpoch": self.mostly(self.any(-1, 0), 1, -2),
                "Timestamp": self.mostly(self.any(-1, -1, -2, 0), -3, -4, -5, -6, -7, 2**63 - 1),
            }

        return {
            "ReplicaId": self.mostly(-1, -2, 0, 5),
            "IsolationLevel": self.mostly(self.any(0, 1), 2, -1),
            "TimeoutMs": self.timeout(),
            "Topics": self.some(lambda: {"Name": self.topic(), "Partitions": self.some(partition)}),
        }

    def OffsetForLeaderEpoch(self):
        def partition():
            return {
                "Partition": self.partition(),
                "CurrentLeaderEpoch": self.mostly(self.any(-1, 0), 1, -2),
                "LeaderEpoch": self.mostly(0, -1, -2, 5),
            }

        return {
            "ReplicaId": self.any(-1, -2, 5),
            "Topics": self.some(lambda: {"Topic": self.topic(), "Partitions": self.some(partition)}),
        }

    def DeleteRecords(self):
        def partition():
            return {"PartitionIndex": self.partition(), "Offset": self.mostly(self.any(-1, 0, 1), -2, 1000)}

        return {
            "Topics": self.some(lambda: {"Name": self.topic(), "Partitions": self.some(partition)}),
            "TimeoutMs": self.timeout(),
        }

    # Transactions

    def InitProducerId(self):
        fields = self.any(self.producer(), {"TransactionalId": self.transactional_id()})
        return fields | {
            "TransactionalId": self.mostly(fields["TransactionalId"], None),
            "TransactionTimeoutMs": self.mostly(MINUTES_10, 0, -1, 900_001),
        }

    def AddPartitionsToTxn(self):
        def transaction():
            return self.producer() | {"Topics": self.some(self.partitions(field="Partitions"))}

        old = {f"V3AndBelow{name}": value for name, value in transaction().items()}
        # Kafka never responds to a request without transactions.
        transactions = self.some(transaction) or [transaction()]
        return old | {"Transactions": [entry | {"VerifyOnly": self.chance(0.4)} for entry in transactions]}

    def AddOffsetsToTxn(self):
        return self.producer() | {"GroupId": self.group()}

    def TxnOffsetCommit(self):
        return self.producer() | self.commit()

    def EndTxn(self):
        return self.producer() | {"Committed": self.chance(0.5)}

    def Produce(self):
        producer, topic, partition = self.producer(), self.named_topic(), self.partition()
        key = (producer["ProducerId"], producer["ProducerEpoch"], topic["Name"], partition)
        self.sequences[key] = self.sequences.get(key, -1) + self.any(0, 1, 1)
        records = (*key[:2], max(self.sequences[key], 0), self.mostly(True, False))
        if self.chance(0.2) or producer["ProducerId"] == -1 or producer["ProducerEpoch"] < 0:
            producer["TransactionalId"], records = None, (-1, -1, -1, False)
        return {
            "TransactionalId": self.mostly(producer["TransactionalId"], None),
            "Acks": self.mostly(-1, 1, 2),
            "TimeoutMs": self.timeout(),
            "TopicData": [topic | {"PartitionData": [{"Index": partition, "Records": records}]}],
        }

    def WriteTxnMarkers(self):
        def marker():
            producer = self.producer()
            return {
                "ProducerId": producer["ProducerId"],
                "ProducerEpoch": producer["ProducerEpoch"],
                "TransactionResult": self.chance(0.5),
                "Topics": self.some(self.partitions()),
                "CoordinatorEpoch": self.mostly(0, -1),
                "TransactionVersion": self.any(0, 1, 2),
            }

        return {"Markers": self.mostly([marker()], [])}

    def DescribeProducers(self):
        return {"Topics": self.some(self.partitions())}

    def DescribeTransactions(self):
        return {"TransactionalIds": self.some(self.transactional_id)}

    def ListTransactions(self):
        states = ["Ongoing", "Empty", "CompleteCommit", "CompleteAbort", "Dead", "ongoing", ""]
        return {
            "StateFilters": self.any([], self.some(lambda: self.any(*states))),
            "ProducerIdFilters": self.any([], self.some(lambda: self.producer()["ProducerId"])),
            "DurationFilter": self.mostly(-1, -2, 10**9, 2**63 - 1),
            "TransactionalIdPattern": self.any(None, None, "", "~x", ".*y", "x", "("),
        }

    # Topics

    def replicas(self):
        return self.mostly([0], [], [0, 0], [5], [-1], [0, 5])

    def config(self, kind=2):
        usual, odd = {4: (BROKER_CONFIGS, ODD_BROKER_CONFIGS), 32: (GROUP_CONFIGS, ODD_GROUP_CONFIGS)}.get(
            kind, (TOPIC_CONFIGS, ODD_TOPIC_CONFIGS)
        )
        return dict(zip(("Name", "Value"), self.any(*odd) if self.chance(2 * self.oddness) else self.any(*usual)))

    def CreateTopics(self):
        def topic():
            placed = [
                {"PartitionIndex": self.mostly(index, 0, 3, -1), "BrokerIds": self.replicas()}
                for index in range(self.any(0, 0, 1, 2))
            ]
            return {
                "Name": self.new_topic(),
                "NumPartitions": self.mostly(-1 if placed else 2, -1, 0, -2, 1),
                "ReplicationFactor": self.mostly(-1 if placed else 1, -1, 0, -2, 1, 2),
                "Assignments": placed,
                "Configs": self.any([], self.some(self.config)),
            }

        return {"Topics": self.some(topic), "validateOnly": self.chance(0.4)}

    def DeleteTopics(self):
        def topic():
            both = self.named_topic()
            return self.mostly(self.any({"Name": self.new_topic()}, both | {"Name": None}), both, {"Name": None})

        return {"Topics": self.some(topic), "TopicNames": self.some(self.new_topic), "TimeoutMs": self.timeout()}

    def CreatePartitions(self):
        def topic():
            placed = self.any(None, None, self.some(lambda: {"BrokerIds": self.replicas()}))
            return {
                "Name": self.topic(),
                "Count": self.mostly(self.any(3, 4), 0, -1, 2),
                "Assignments": self.mostly(placed, []),
            }

        return {"Topics": self.some(topic), "TimeoutMs": self.timeout(), "ValidateOnly": self.chance(0.4)}

    def Metadata(self):
        def topic():
            both = self.named_topic()
            by_name = both | {"TopicId": "none"}
            return self.mostly(self.any(by_name, by_name, both | {"Name": None}), both, {"Name": None})

        return {
            "Topics": self.some_or_all(topic),
            "AllowAutoTopicCreation": self.chance(0.5),
            "IncludeClusterAuthorizedOperations": self.chance(0.5),
            "IncludeTopicAuthorizedOperations": self.chance(0.5),
        }

    def DescribeTopicPartitions(self):
        cursor = {"TopicName": self.topic(), "PartitionIndex": self.partition()}
        topics = self.some(lambda: {"Name": self.topic()})
        # Without topics, those of other runs would count towards the limit.
        return {
            "Topics": topics,
            "Cursor": self.any(None, cursor),
            "ResponsePartitionLimit": self.mostly(self.any(1, 2, 100), 0, -1) if topics else 1000,
        }

    def ElectLeaders(self):
        return {
            "ElectionType": self.mostly(self.any(0, 1), 2, -1),
            "TimeoutMs": self.timeout(),
            "TopicPartitions": self.some_or_all(self.partitions("Topic", "Partitions")),
        }

    def AlterPartitionReassignments(self):
        def partition():
            return {"PartitionIndex": self.partition(), "Replicas": self.any(None, self.replicas(), self.replicas())}

        return {
            "AllowReplicationFactorChange": self.chance(0.5),
            "Topics": self.some(lambda: {"Name": self.topic(), "Partitions": self.some(partition)}),
        }

    def ListPartitionReassignments(self):
        return {"Topics": self.some_or_all(self.partitions())}

    def DescribeLogDirs(self):
        return {"Topics": self.any([], *[self.some(self.partitions("Topic", "Partitions"))] * 3)}

    # Configs

    def resource(self):
        kind, name = self.any(
            (2, self.topic()),
            (2, self.topic()),
            (4, self.mostly(self.any("", "0"), "5", "x", "00")),
            (32, self.mostly("~g", "")),
        )
        return {"ResourceType": self.mostly(kind, 0, 1, 3, -1), "ResourceName": name}

    def DescribeConfigs(self):
        def resource():
            named = self.resource()
            keys = self.some_or_all(lambda: self.config(named["ResourceType"])["Name"])
            # All configs of a node include its paths and ports.
            is_node = named["ResourceType"] == 4 and named["ResourceName"]
            return named | {"ConfigurationKeys": keys or ["log.retention.ms"] if is_node else keys}

        return {
            "Resources": self.some(resource),
            "IncludeSynonyms": self.chance(0.5),
            "IncludeDocumentation": self.chance(0.2),
        }

    def AlterConfigs(self):
        def resource():
            named = self.resource()
            return named | {"Configs": self.some(lambda: self.config(named["ResourceType"]))}

        return {"Resources": self.some(resource), "ValidateOnly": self.chance(0.3)}

    def IncrementalAlterConfigs(self):
        fields = self.AlterConfigs()
        for resource in fields["Resources"]:
            for config in resource["Configs"]:
                config["ConfigOperation"] = self.mostly(self.any(0, 0, 0, 1, 2, 3), 4, -1)
        return fields

    def ListConfigResources(self):
        return {"ResourceTypes": self.some(lambda: self.mostly(self.any(2, 4, 8, 16, 32), 0, 1, -1))}

    # The cluster

    def DescribeCluster(self):
        return {
            "IncludeClusterAuthorizedOperations": self.chance(0.5),
            "EndpointType": self.mostly(1, 0, 2, 3),
            "IncludeFencedBrokers": self.chance(0.5),
        }

    def UpdateFeatures(self):
        def update():
            name, level = self.any(("group.version", 1), ("transaction.version", 2), ("unknown", 1), ("", 1))
            # Version 0 cannot validate only, and a real downgrade would affect later runs.
            return {
                "Feature": name,
                "MaxVersionLevel": self.any(level, 99, -1, 0 if self.version else level),
                "AllowDowngrade": self.chance(0.5),
                "UpgradeType": self.mostly(self.any(1, 2, 3), 0, 4),
            }

        return {"FeatureUpdates": self.some(update), "ValidateOnly": True}

    def UnregisterBroker(self):
        return {"BrokerId": self.any(5, -1)}

    # ACLs, quotas and users

    def acl(self):
        return {
            "ResourceType": self.mostly(self.any(2, 3), 0, 1, 4, 5, 6, 7, 99),
            "ResourceName": self.mostly(self.any("~a", "~"), "", "*", "kafka-cluster"),
            "ResourcePatternType": self.mostly(self.any(3, 4), 0, 1, 2, 99),
            "Principal": self.mostly("User:u", "User:*", "u", "", "User:", ":u"),
            "Host": self.mostly("*", "", "192.0.2.1"),
            "Operation": self.mostly(self.any(3, 4), 0, 1, 2, 13, 99),
            "PermissionType": self.mostly(3, 0, 1, 2, 99),
        }

    def CreateAcls(self):
        return {"Creations": self.some(self.acl)}

    def DescribeAcls(self):
        acl = self.acl()
        return {
            "ResourceTypeFilter": self.any(1, acl["ResourceType"]),
            "ResourceNameFilter": self.any(None, acl["ResourceName"]),
            "PatternTypeFilter": self.any(1, 2, acl["ResourcePatternType"]),
            "PrincipalFilter": self.any(None, acl["Principal"]),
            "HostFilter": self.any(None, acl["Host"]),
            "Operation": self.any(1, acl["Operation"]),
            "PermissionType": self.any(1, acl["PermissionType"]),
        }

    def DeleteAcls(self):
        return {"Filters": self.some(self.DescribeAcls)}

    def entity(self):
        def part(kind):
            name = "192.0.2.1" if kind == "ip" else self.mostly("~u", "", "<default>", "~ %/")
            return {"EntityType": kind, "EntityName": self.any(name, name, None)}

        usual = self.any(["user"], ["client-id"], ["user", "client-id"], ["ip"])
        return [part(kind) for kind in self.mostly(usual, [], ["user", "user"], ["user", "ip"], ["x"], [""])]

    def AlterClientQuotas(self):
        def entry():
            entity = self.entity()
            is_address = any(part["EntityType"] == "ip" for part in entity)
            keys = ["connection_creation_rate"] if is_address else ["producer_byte_rate", "request_percentage"]
            return {
                "Entity": entity,
                "Ops": self.some(
                    lambda: {
                        "Key": self.mostly(self.any(*keys), "", "x", "connection_creation_rate", "consumer_byte_rate"),
                        "Value": self.mostly(1e9, 0.0, -1.0, 1e9 + 0.5, 1e30),
                        "Remove": self.chance(0.25),
                    }
                ),
            }

        return {"Entries": self.some(entry), "ValidateOnly": self.chance(0.2)}

    def DescribeClientQuotas(self):
        def component(part):
            usual = self.any(1, 2) if part["EntityName"] is None else 0
            return {
                "EntityType": part["EntityType"],
                "MatchType": self.mostly(usual, 0, 1, 2, 3),
                "Match": part["EntityName"],
            }

        return {"Components": self.any([], *[list(map(component, self.entity()))] * 3), "Strict": self.chance(0.5)}

    def user(self):
        return {"Name": self.mostly(self.any("~u", "~v"), "")}

    def AlterUserScramCredentials(self):
        def deletion():
            return self.user() | {"Mechanism": self.mostly(self.any(1, 2), 0, 3, -1)}

        def upsertion():
            entry = deletion()
            return entry | {
                "Iterations": self.mostly(4096, 4095, 16385, 0, -1),
                "Salt": self.mostly(b"salt", b""),
                "SaltedPassword": self.mostly(b"p" * (64 if entry["Mechanism"] == 2 else 32), b""),
            }

        return {
            "Deletions": self.any([], [], self.some(deletion)),
            "Upsertions": self.any([], *[self.some(upsertion)] * 2),
        }

    def DescribeUserScramCredentials(self):
        return {"Users": self.some_or_all(self.user)}


def flat(entry):
    return entry.values() if isinstance(entry, dict) else [entry]


OFFSETS = {"OffsetCommit": 4, "OffsetFetch": 3, "OffsetDelete": 1, "DeleteGroups": 1, "ListGroups": 1}
CLASSIC = {"JoinGroup": 8, "SyncGroup": 6, "Heartbeat": 2, "LeaveGroup": 2, "DescribeGroups": 2}
CONSUMER = {"ConsumerGroupHeartbeat": 14, "ConsumerGroupDescribe": 3}
# How often each API occurs in the sequences of a theme.
THEMES = {
    "classic": CLASSIC | OFFSETS | {"FindCoordinator": 1},
    "consumer": CONSUMER | OFFSETS | {"CreatePartitions": 0.3, "DescribeGroups": 0.5},
    "migration": CLASSIC | CONSUMER | OFFSETS | {"ConsumerGroupHeartbeat": 8},
    "share": OFFSETS
    | {
        "ShareGroupHeartbeat": 16,
        "ShareGroupDescribe": 2,
        "DescribeShareGroupOffsets": 4,
        "AlterShareGroupOffsets": 3,
        "DeleteShareGroupOffsets": 2,
        "DeleteGroups": 2,
        "OffsetCommit": 0.5,
        "OffsetFetch": 0.5,
        "JoinGroup": 0.2,
        "SyncGroup": 0.2,
        "Heartbeat": 0.2,
        "LeaveGroup": 0.2,
        "ConsumerGroupHeartbeat": 0.3,
        "Produce": 2,
        "CreatePartitions": 0.3,
        "DeleteTopics": 0.2,
    },
    "streams": OFFSETS | {"StreamsGroupHeartbeat": 14, "StreamsGroupDescribe": 1, "CreatePartitions": 0.3, "DescribeGroups": 0.5},
    "transactions": {
        "InitProducerId": 4,
        "AddPartitionsToTxn": 4,
        "AddOffsetsToTxn": 2,
        "TxnOffsetCommit": 4,
        "EndTxn": 4,
        "Produce": 5,
        "WriteTxnMarkers": 0.5,
        "DescribeProducers": 2,
        "DescribeTransactions": 2,
        "ListTransactions": 2,
        "ListOffsets": 2,
        "OffsetForLeaderEpoch": 1,
        "DeleteRecords": 1,
        "OffsetFetch": 2,
        "OffsetCommit": 1,
        "OffsetDelete": 0.5,
        "DeleteGroups": 0.5,
        "ConsumerGroupHeartbeat": 0.5,
    },
    "topics": {
        "CreateTopics": 4,
        "DeleteTopics": 2,
        "CreatePartitions": 2,
        "Metadata": 3,
        "DescribeTopicPartitions": 3,
        "ElectLeaders": 2,
        "AlterPartitionReassignments": 2,
        "ListPartitionReassignments": 1,
        "DescribeLogDirs": 1,
        "DescribeCluster": 1,
        "UpdateFeatures": 2,
        "UnregisterBroker": 0.2,
        "ListOffsets": 2,
        "DeleteRecords": 1,
    },
    "configs": {"DescribeConfigs": 4, "AlterConfigs": 2, "IncrementalAlterConfigs": 4, "ListConfigResources": 1},
    "access": {
        "CreateAcls": 3,
        "DescribeAcls": 3,
        "DeleteAcls": 2,
        "AlterClientQuotas": 3,
        "DescribeClientQuotas": 3,
        "AlterUserScramCredentials": 2,
        "DescribeUserScramCredentials": 2,
    },
    "records": {"Produce": 8, "Fetch": 10, "ListOffsets": 2, "DeleteRecords": 0.7, "DescribeProducers": 0.5},
    "isolation": {"Produce": 8, "Fetch": 8, "InitProducerId": 1.5, "EndTxn": 3, "ListOffsets": 2, "DeleteRecords": 0.5},
    "counters": {
        "InitProducerId": 2,
        "AddPartitionsToTxn": 4,
        "Produce": 6,
        "EndTxn": 4,
        "DescribeProducers": 2,
        "ListOffsets": 1,
        "ConsumerGroupHeartbeat": 3,
        "OffsetCommit": 1,
    },
}
