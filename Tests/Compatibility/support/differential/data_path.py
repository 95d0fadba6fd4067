"""Random requests that write, read and delete records, and requests of clients whose counters are near their ends."""

from differential.planted import GROUP, PRODUCERS
from differential.sequences import TOPICS, Sequence
from differential.side import Step

INT_MAX, LONG_MAX = 2**31 - 1, 2**63 - 1
# A fetch with this wait is answered only if it has enough, so no clock decides between "at once" and "after the wait".
ENDLESS_WAIT = 110_000
# The size of a batch with one record, less that of a value below 50 bytes.
BATCH_OVERHEAD = 68


class DataSequence(Sequence):
    """Small segments, batches of many sizes, and fetches whose limits are close to those sizes."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        # The log end offsets by topic and partition, and the next epoch and version of each fetch session.
        self.ends, self.sessions = {}, {}
        self.waiting_fetches = 0

    def next(self):
        if self.count != len(TOPICS):
            return super().next()
        self.count += 1
        return Step(self.count, "AlterConfigs", 2, {"Resources": list(map(self.limits, TOPICS))})

    def limits(self, topic):
        limits = {"internal.segment.bytes": self.any(400, 1000, 3000), "max.message.bytes": self.any(900, 100_000)}
        configs = [{"Name": name, "Value": str(limit)} for name, limit in limits.items()]
        return {"ResourceType": 2, "ResourceName": topic, "Configs": configs}

    def learn(self, step, response):
        super().learn(step, response)
        self.waiting_fetches -= step.api == "Fetch"
        if step.api == "Produce":
            names = {topic_id: name for name, topic_id in self.topic_ids.items()}
            for topic in response.get("Responses", []):
                for partition in topic["PartitionResponses"]:
                    place = topic.get("Name") or names.get(topic.get("TopicId")), partition["Index"]
                    self.ends[place] = max(self.ends.get(place, 0), partition["BaseOffset"] + 1)
        elif step.api == "Fetch" and response.get("SessionId") and step.fields["SessionEpoch"] == 0:
            self.sessions[response["SessionId"]] = 1, step.version

    def offset_in(self, topic, partition):
        end = self.ends.get((topic, partition), 0)
        return self.mostly(self.any(0, end, end, self.random.randint(0, end)), end + 1, end + 9, -1, LONG_MAX)

    def byte_limit(self):
        near_batch = BATCH_OVERHEAD + self.any(5, 40) + self.any(-1, 0, 1)
        return self.mostly(self.any(near_batch, 30, 200, 700, 1 << 20, 1 << 20), 0, 1, INT_MAX)

    def leader_epoch(self):
        return self.mostly(self.any(-1, 0), 1, INT_MAX)

    def places(self):
        """Topics, each with some of its partitions in random order."""
        topics = [self.topic(), self.topic()][: self.any(1, 2)]
        return [
            (name, list(dict.fromkeys(self.partition() for _ in range(self.any(1, 2, 4)))))
            for name in dict.fromkeys(topics)
        ]

    def identified(self, name):
        return self.topic_ids.get(name, "unknown")

    def writer(self):
        """A transactional id, a producer id and an epoch."""
        if "EndTxn" in self.weights and self.producers and self.chance(0.7):
            name = self.any(*self.producers)
            # Older versions need AddPartitionsToTxn.
            self.version = max(self.version, 12)
            return name, *self.producers[name]
        return self.any((None, -1, -1), (None, "unknown", self.mostly(32766, 32767, 0)))

    def records(self, writer, place):
        name, producer, epoch = writer
        sizes = tuple(self.any(5, 5, 40, 40, 250, 1000) for _ in range(self.any(1, 1, 2, 3)))
        sequence = -1
        if producer != -1:
            # A producer that a partition does not know may begin with any sequence number.
            first = 0 if name else INT_MAX - self.any(0, 1, 4)
            sequence = self.sequences.setdefault((producer, epoch, place), first)
            self.sequences[producer, epoch, place] = (sequence + len(sizes)) & INT_MAX
            sequence = self.mostly(sequence, (sequence - len(sizes)) & INT_MAX, INT_MAX)
            # A refused batch would leave the producer out of order for the rest of the run.
            sizes = tuple(min(size, 40) for size in sizes)
        return producer, epoch, sequence, bool(name), sizes, self.random.randrange(100), self.any(0, 0, 0, 1)

    def Produce(self):
        writer, places = self.writer(), self.places()
        # A waiting fetch may or may not see the further partitions of the request that ends it.
        if self.waiting_fetches:
            places = [(places[0][0], places[0][1][:1])]
        topics = [
            {
                "Name": name,
                "TopicId": self.identified(name),
                "PartitionData": [{"Index": one, "Records": self.records(writer, (name, one))} for one in partitions],
            }
            for name, partitions in places
        ]
        return {"TransactionalId": writer[0], "Acks": self.any(-1, 1), "TimeoutMs": self.timeout(), "TopicData": topics}

    def session(self):
        if not self.sessions or self.chance(0.5):
            return self.any((0, -1), (0, 0))
        session = self.any(*list(self.sessions)[-2:])
        epoch, version = self.sessions[session]
        self.version = self.mostly(version, 12, 13)
        if self.chance(self.oddness):
            return self.any((session, epoch + 1), (session, INT_MAX), (session, 0), (session, -1), ("unknown", 1))
        self.sessions[session] = epoch + 1, version
        return session, epoch

    def Fetch(self):
        def topic(name, partitions):
            return {"Topic": name, "TopicId": self.identified(name), "Partitions": partitions}

        def partition(name, index):
            return {
                "Partition": index,
                "CurrentLeaderEpoch": self.leader_epoch(),
                "FetchOffset": self.offset_in(name, index),
                "LastFetchedEpoch": self.mostly(-1, 0, 0, 1, INT_MAX),
                "PartitionMaxBytes": self.byte_limit(),
            }

        self.waiting_fetches += 1
        session, epoch = self.session()
        places = [] if epoch > 0 and self.chance(0.4) else self.places()
        forgotten = self.places()[:1] if epoch > 0 and self.chance(0.2) else []
        return {
            "MaxWaitMs": self.mostly(self.any(0, 5, ENDLESS_WAIT, ENDLESS_WAIT), -1),
            "MinBytes": self.mostly(self.any(1, 1, 1, 100, 500, 5000), 0, -1, INT_MAX),
            "MaxBytes": self.byte_limit(),
            "IsolationLevel": self.any(0, 1, 1),
            "SessionId": session,
            "SessionEpoch": epoch,
            "Topics": [topic(name, [partition(name, index) for index in indexes]) for name, indexes in places],
            "ForgottenTopicsData": [topic(*place) for place in forgotten],
        }

    def ListOffsets(self):
        def partition(index):
            time = self.any(-1, -2, -3, -4, f"+{self.random.randrange(110)}", f"+{self.random.randrange(110)}")
            return {"PartitionIndex": index, "CurrentLeaderEpoch": self.leader_epoch(), "Timestamp": time}

        topics = [{"Name": name, "Partitions": list(map(partition, indexes))} for name, indexes in self.places()]
        return {"ReplicaId": -1, "IsolationLevel": self.any(0, 1), "TimeoutMs": self.timeout(), "Topics": topics}

    def DeleteRecords(self):
        topics = [
            {"Name": name, "Partitions": [{"PartitionIndex": one, "Offset": self.offset_in(name, one)} for one in some]}
            for name, some in self.places()[:1]
        ]
        return {"Topics": topics, "TimeoutMs": self.timeout()}

    def transactional_id(self):
        return self.any("~x", "~y")


class CounterSequence(Sequence):
    """Producers and a group from `planted`. Transactions of one producer time out."""

    def next(self):
        if self.count - len(TOPICS) not in range(len(PRODUCERS)):
            return super().next()
        name = list(PRODUCERS)[self.count - len(TOPICS)]
        self.count += 1
        return Step(self.count, "DescribeTransactions", 0, {"TransactionalIds": [name]})

    def learn(self, step, response):
        super().learn(step, response)
        for state in response.get("TransactionStates", []):
            self.producers.setdefault(state["TransactionalId"], (state["ProducerId"], state["ProducerEpoch"]))

    def group(self):
        return GROUP

    def transactional_id(self):
        return self.any(*PRODUCERS)

    def InitProducerId(self):
        fields = self.any(self.producer(), {"TransactionalId": self.transactional_id()})
        return fields | {"TransactionTimeoutMs": PRODUCERS[fields["TransactionalId"]][1]}


# The class that generates the sequences of a theme, if it is not `Sequence`.
GENERATORS = {"records": DataSequence, "isolation": DataSequence, "counters": CounterSequence}
