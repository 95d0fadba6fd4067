"""Clients: librdkafka with the same settings for every cluster."""

import subprocess
import sys
import threading
import time
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

RECORD = 1000


def admin(cluster):
    return AdminClient({**cluster.client, "log_level": 0})


def create_topic(cluster, name, partitions, deadline=60, config=None, replicas=3):
    """Creates a topic as soon as all three brokers are available."""
    end = time.monotonic() + deadline
    while True:
        try:
            # A new client for each attempt, because one that was created before the cluster was ready may wait too
            # long.
            client = admin(cluster)
            client.create_topics([NewTopic(name, partitions, replicas, config=config or {})], request_timeout=3)[name].result(4)
            break
        except Exception as error:
            if "ALREADY_EXISTS" in str(error):
                break
            if time.monotonic() > end:
                raise
            time.sleep(0.1)
    await_full(cluster, [name], end - time.monotonic())


def await_full(cluster, topics, deadline=60):
    """Waits until every partition has a leader and all its replicas are in the ISR."""
    client, end = admin(cluster), time.monotonic() + deadline
    while True:
        try:
            metadata = client.list_topics(timeout=5)
            partitions = [p for t in topics for p in metadata.topics[t].partitions.values()]
            if partitions and all(p.leader >= 0 and len(p.isrs) == len(p.replicas) for p in partitions):
                return metadata
        except Exception:
            pass
        if time.monotonic() > end:
            raise RuntimeError(f"{cluster.name}: replicas of {topics} do not come into sync")
        time.sleep(0.1)


def produce_volume(cluster, topic, gigabytes, partitions):
    """Produces records of 1,000 bytes with acks=all in batches of up to 1 MiB. Returns when all are acknowledged."""
    producer = Producer({
        **cluster.client, "acks": "all", "batch.size": 1000000, "linger.ms": 50,
        "batch.num.messages": 100000, "queue.buffering.max.kbytes": 65536, "message.max.bytes": 1000000,
        "queue.buffering.max.messages": 100000, "log_level": 0})
    payload, failures = bytes(RECORD), []

    def delivered(error, _):
        if error is not None:
            failures.append(error)

    run, count = 1000, int(gigabytes * 1e9 / RECORD)
    for first in range(0, count, run):
        partition = (first // run) % partitions
        for _ in range(min(run, count - first)):
            while True:
                try:
                    producer.produce(topic, payload, partition=partition, on_delivery=delivered)
                    break
                except BufferError:
                    producer.poll(0.01)
        producer.poll(0)
    producer.flush(120)
    if failures or len(producer):
        raise RuntimeError(f"{cluster.name}: {len(failures)} records failed, {len(producer)} unanswered")


def volume_consumer(cluster, topic, partitions, isolation):
    """A consumer that reads at full speed from the start of the topic."""
    consumer = Consumer({
        **cluster.client, "group.id": "bench", "enable.auto.commit": False, "isolation.level": isolation,
        "fetch.max.bytes": 50 << 20, "max.partition.fetch.bytes": 1 << 20, "fetch.wait.max.ms": 100,
        "queued.max.messages.kbytes": 65536, "fetch.queue.backoff.ms": 5, "check.crcs": False,
        "log_level": 0})
    consumer.assign([TopicPartition(topic, index, 0) for index in range(partitions)])
    return consumer


def consume_volume(cluster, topic, gigabytes, partitions, isolation="read_committed"):
    """Reads about the given number of bytes from the start of the topic. Returns the actual number."""
    consumer = volume_consumer(cluster, topic, partitions, isolation)
    wanted, read, end = gigabytes * 1e9, 0, time.monotonic() + 120
    while read < wanted:
        messages = consumer.consume(5000, 1.0)
        read += RECORD * sum(1 for message in messages if message.error() is None)
        if time.monotonic() > end:
            raise RuntimeError(f"{cluster.name}: only {read} bytes came within 120 s")
    consumer.close()
    return read


def produce_for(bootstrap, topic, partitions, seconds, megabytes):
    """Produces with acks=all, at full speed or so many MB/s. Prints the acknowledged MB of each second."""
    producer = Producer({
        "bootstrap.servers": bootstrap, "acks": "all", "batch.size": 1000000, "linger.ms": 20,
        "queue.buffering.max.kbytes": 65536, "message.max.bytes": 1000000, "log_level": 0})
    payload, end, count = bytes(RECORD), time.monotonic() + seconds, 0
    acknowledged = [0] * (int(seconds) + 200)

    def delivered(error, _):
        if error is None:
            acknowledged[int(time.monotonic() - end + seconds)] += RECORD

    while time.monotonic() < end:
        if megabytes and count * RECORD > (time.monotonic() - end + seconds) * megabytes * 1e6:
            producer.poll(0.002)
            continue
        try:
            for _ in range(1000):
                producer.produce(topic, payload, partition=count // 1000 % partitions, on_delivery=delivered)
                count += 1
            producer.poll(0)
        except BufferError:
            producer.poll(0.01)
    producer.flush(120)
    print(*(count / 1e6 for count in acknowledged[:int(seconds)]))


def beside_a_neighbour(cluster, seconds, megabytes=None):
    """Latencies of a client at 1 MB/s while another process produces to another topic at full speed, the MB/s of that
    process, and how often a replica was missing from an ISR. A fenced broker is missing from all of them.

    `megabytes` limits the MB/s of the other process.
    """
    create_topic(cluster, "light", 6)
    create_topic(cluster, "heavy", 6)
    program = (f"from harness import traffic; traffic.produce_for({cluster.bootstrap!r}, 'heavy', 6, {seconds + 10}, {megabytes})")
    heavy = subprocess.Popen(
        [sys.executable, "-c", program], cwd=Path(__file__).parent.parent, stdout=subprocess.PIPE, text=True)
    client, shrunk = admin(cluster), []

    def watch():
        while heavy.poll() is None:
            topics = client.list_topics(timeout=30).topics.values()
            shrunk.append(any(len(each.isrs) < 3 for topic in topics for each in topic.partitions.values()))
            time.sleep(0.1)

    watcher = threading.Thread(target=watch)
    watcher.start()
    taken = latencies(cluster, "light", 6, seconds, rate=1000, warm_up=5, idempotent=True)
    rates = [float(rate) for rate in heavy.communicate()[0].split()]
    watcher.join()
    return taken, sum(rates) / len(rates), sum(shrunk)


def latencies(cluster, topic, partitions, seconds, rate=20_000, warm_up=8, idempotent=False):
    """Milliseconds from produce() to the acknowledgement of each record, at 20 MB/s with acks=all."""
    producer = Producer({
        **cluster.client, "acks": "all", "linger.ms": 1, "log_level": 0, "enable.idempotence": idempotent,
        # All records of the highest rate fit, so that a backlog is a result and not an error.
        "queue.buffering.max.messages": 2_000_000, "queue.buffering.max.kbytes": 2_000_000})
    payload, taken, begin = bytes(RECORD), [], time.monotonic()

    def delivered(error, message):
        if error is not None:
            raise RuntimeError(f"{cluster.name}: {error}")
        taken.append(message.latency() * 1000)

    def ignored(error, _):
        if error is not None:
            raise RuntimeError(f"{cluster.name}: {error}")

    sent = 0
    while (elapsed := time.monotonic() - begin) < warm_up + seconds:
        callback = delivered if elapsed > warm_up else ignored
        while sent < elapsed * rate:
            producer.produce(topic, payload, partition=sent // 10 % partitions, on_delivery=callback)
            sent += 1
        # The client rounds down to milliseconds; with less it would spin and take a core from the brokers.
        producer.poll(0.001)
    producer.flush(30)
    taken.sort()
    return taken


def first_acknowledgement(cluster, deadline=60):
    """Creates a topic and writes a record. Returns when it is acknowledged with acks=all."""
    end = time.monotonic() + deadline
    while time.monotonic() < end:
        try:
            # A new client for each attempt, because one that failed waits for a second before it retries.
            client = AdminClient({**cluster.client, "log_level": 0})
            if len(client.list_topics(timeout=0.25).brokers) < 3:
                continue
            client.create_topics([NewTopic("first", 1, 3)], request_timeout=5)["first"].result(6)
            break
        except Exception as error:
            if "ALREADY_EXISTS" in str(error):
                break
            time.sleep(0.01)
    done = threading.Event()
    producer = Producer({**cluster.client, "acks": "all", "linger.ms": 0, "log_level": 0,
                         "retry.backoff.ms": 10, "topic.metadata.refresh.fast.interval.ms": 10,
                         "reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 20})

    def delivered(error, _):
        if error is None:
            done.set()

    while not done.is_set() and time.monotonic() < end:
        producer.produce("first", b"x", on_delivery=delivered)
        producer.flush(5)
    if not done.is_set():
        raise RuntimeError(f"{cluster.name}: no record was acknowledged")


def read_all(cluster, topic, partitions):
    """All values of the topic by partition, in the order of the log."""
    consumer = Consumer({
        **cluster.client, "group.id": "check", "enable.auto.commit": False,
        "enable.partition.eof": True, "check.crcs": True, "log_level": 0})
    consumer.assign([TopicPartition(topic, index, 0) for index in range(partitions)])
    values, open_partitions, end = [[] for _ in range(partitions)], set(range(partitions)), time.monotonic() + 120
    while open_partitions and time.monotonic() < end:
        for message in consumer.consume(5000, 1.0):
            if message.error() is None:
                values[message.partition()].append(message.value())
            elif message.error().code() == KafkaError._PARTITION_EOF:
                open_partitions.discard(message.partition())
            else:
                raise RuntimeError(f"{cluster.name}: {message.error()}")
    consumer.close()
    if open_partitions:
        raise RuntimeError(f"{cluster.name}: partitions {open_partitions} could not be read to their ends")
    return values
