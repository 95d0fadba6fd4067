"""The clients that stay for the whole run. Each record that is acknowledged must reach every reader of its topic."""

import collections
import contextlib
import functools

from cluster import PATIENCE, wait_until
from confluent_kafka import AcknowledgeType, Consumer, Producer, ShareConsumer
from managed import Client
from rest_consumers import RestConsumer
from soaked import KINDS, TABLE, errors_to

OWN = [f"steady-{kind}" for kind in KINDS]
COMPACTED = [f"latest-{kind}" for kind in KINDS]
COMPACTION = {"cleanup.policy": "compact", "min.compaction.lag.ms": "45000"}
KEYS = 20
LETTERS = "dlq.steady"
PADDING = "." * 200


class SteadyLoad:
    """A value is a unique label and padding."""

    def __init__(self, cluster, source, mirror, crew, reading_crew):
        """The readers have their own crew, because they stop later."""
        self._cluster, self._source, self._crew, self._reading_crew = cluster, source, crew, reading_crew
        self._mirrored = mirror.topic("steady", 2)
        self._acknowledged = collections.defaultdict(set)
        self._aborted = set()
        # The topics of each reader, and the labels that it has read.
        self._readers = {}
        self._api = Client(cluster, node=1)
        for kind in KINDS:
            cluster.add_topic(f"steady-{kind}", kind, 3)
            cluster.add_topic(f"latest-{kind}", kind, 1, COMPACTION | TABLE | {"apus.table": "upsert"})
        cluster.add_topic(LETTERS, "tiered", 1, {"errors.deadletterqueue.group.enable": "true"})
        cluster.await_topic(self._mirrored)

    def start(self):
        settings = self._settings("steady-writer") | {"enable.idempotence": True}
        own = functools.partial(self._write, Producer(settings), OWN + COMPACTED)
        self._crew.repeat("idempotent producer", 0.5, own)
        remote = Producer(self._source.client | {"enable.idempotence": True, "error_cb": errors_to(self._crew.report)})
        self._crew.repeat("producer at the source", 0.5, functools.partial(self._write, remote, [self._mirrored]))
        transactional = Producer(settings | {"transactional.id": "steady"})
        transactional.init_transactions(30 * PATIENCE)
        self._crew.repeat("transactional producer", 2, functools.partial(self._transact, transactional))
        self._crew.repeat("HTTP producer", 2, self._post)

        configs = {"share.auto.offset.reset": "earliest", "share.isolation.level": "read_committed",
                   "errors.deadletterqueue.topic.name": LETTERS, "errors.deadletterqueue.copy.record.enable": "true"}
        self._api("PATCH", "configs", {"set": configs}, type="group", name="steady-share")
        # The nodes know the configs of the group when they know this later topic.
        self._cluster.add_topic("steady-idle", "local", 1)
        everything = [*OWN, *COMPACTED, self._mirrored]
        self._add_reader("classic", everything, self._consume)
        self._add_reader("consumer", everything, self._consume)
        self._add_reader("share", OWN, self._share)
        self._add_reader("rest", OWN, self._fetch)
        self._add_reader("http", ["steady-cloud"], self._tail)
        self._add_reader("letter", [LETTERS], self._tail)

    def end(self):
        """Waits for the readers, after the writers have stopped. Reports lost records, and aborted ones that came."""
        with contextlib.suppress(AssertionError):
            wait_until(lambda: not self._missing(), 15, "the readers catch up", 0.5)
        self._reading_crew.stop()
        for name, labels in self._missing().items():
            self._crew.report(f"the {name} reader lacks {len(labels)} acknowledged records, such as {labels[:5]}")
        for name, (_, read) in self._readers.items():
            if labels := sorted(read & self._aborted):
                self._crew.report(f"the {name} reader has got {len(labels)} aborted records, such as {labels[:5]}")
        for topic in COMPACTED:
            try:
                wait_until(functools.partial(self._cluster.table_has, topic, KEYS), 30, f"{topic} has a row for each key", 1)
            except AssertionError as error:
                self._crew.report(error)

    def _missing(self):
        lacks = {name: set().union(*(self._acknowledged[topic] for topic in topics)) - read
                 for name, (topics, read) in self._readers.items()}
        return {name: sorted(labels) for name, labels in lacks.items() if labels}

    def _settings(self, name):
        callback = errors_to(lambda error: self._crew.report(f"{name}: {error}"))
        return self._cluster.client | {"client.id": name, "error_cb": callback}

    def _acknowledge(self, topic, label):
        self._acknowledged[topic].add(label)
        self._crew.count("steady records")

    def _write(self, producer, topics, turn):
        def delivered(error, message):
            if error:
                self._crew.report(f"a record for {message.topic()}: {error}")
            else:
                self._acknowledge(message.topic(), message.value().decode().rstrip("."))

        for topic in topics:
            producer.produce(topic, f"{topic}/{turn}{PADDING}", str(turn % KEYS), on_delivery=delivered)
        assert producer.flush(30 * PATIENCE) == 0

    def _transact(self, producer, turn):
        labels = {topic: f"{topic}/transaction/{turn}" for topic in OWN}
        producer.begin_transaction()
        for topic, label in labels.items():
            producer.produce(topic, label + PADDING, str(turn))
        if turn % 5 == 4:
            producer.flush(30 * PATIENCE)
            self._aborted.update(labels.values())
            producer.abort_transaction(30 * PATIENCE)
            return
        producer.commit_transaction(30 * PATIENCE)
        for topic, label in labels.items():
            self._acknowledge(topic, label)

    def _post(self, turn):
        topic = OWN[turn % len(OWN)]
        label = f"{topic}/http/{turn}"
        record = {"value": {"type": "STRING", "data": label + PADDING}}
        result = self._api("POST", f"{self._api.v3}/topics/{topic}/records", record)
        assert result["error_code"] == 200, result
        self._acknowledge(topic, label)

    def _add_reader(self, kind, topics, reader):
        """`reader` is a generator of lists of values."""
        read = set()
        self._readers[kind] = (topics, read)

        def run():
            with contextlib.closing(reader(kind, topics)) as batches:
                while not self._reading_crew.stopping.wait(0.5):
                    read.update(value.rstrip(".") for value in next(batches))

        self._reading_crew.start(f"{kind} reader", run)

    def _values(self, messages):
        for message in messages:
            if message.error():
                self._crew.report(f"a reader of {message.topic()}: {message.error()}")
            else:
                yield message.value().decode()

    def _consume(self, protocol, topics):
        group = {"group.id": f"steady-{protocol}", "group.protocol": protocol, "auto.offset.reset": "earliest"}
        with contextlib.closing(Consumer(self._settings(f"steady-{protocol}") | group)) as consumer:
            consumer.subscribe(topics)
            while True:
                yield self._values(consumer.consume(1000, 0))

    def _share(self, _, topics):
        group = {"group.id": "steady-share", "share.acknowledgement.mode": "explicit"}
        with ShareConsumer(self._settings("steady-share") | group) as consumer:
            consumer.subscribe(topics)
            while True:
                yield [value for _ in range(10) for value in self._work(consumer)]

    def _work(self, consumer):
        """Rejects every tenth job, which the reader of the letters must then get."""
        for job in consumer.poll(0.1):
            for value in self._values([job]):
                label = value.rstrip(".")
                is_rejected = label.endswith("7")
                consumer.acknowledge(job, AcknowledgeType.REJECT if is_rejected else AcknowledgeType.ACCEPT)
                if is_rejected:
                    self._acknowledged[LETTERS].add(label)
                    self._crew.count("dead letters")
                yield value

    def _fetch(self, _, topics):
        consumer = RestConsumer(self._api, "steady-rest", topics)
        while True:
            yield [value.decode() for _ in topics for value in consumer.fetch()]

    def _tail(self, _, topics):
        cursor = {}
        while True:
            page = self._api.get("records", topic=topics[0], limit=1000, **cursor)
            cursor = {"cursor": page["cursor"]}
            yield [record["value"]["data"] for record in page["records"]]
