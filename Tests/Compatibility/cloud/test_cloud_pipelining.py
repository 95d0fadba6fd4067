"""Producers of cloud topics wait long for each response, so they need many requests in flight."""

import time

from cluster import create_topic, wait_until
from confluent_kafka.admin import AdminClient, NewTopic
from stores import StoreNode
from wire import ProduceRequest, Wire, batch, produce_fields


def test_hundreds_of_requests_of_one_connection_wait_for_the_same_object(apus, tmp_path):
    (tmp_path / "store").mkdir()
    with StoreNode(apus, tmp_path / "node", tmp_path / "store", "apus.cloud.linger.ms=60000").format().start() as node:
        create_topic(AdminClient({"bootstrap.servers": node.address}), NewTopic("orders", 1, 1, config={"apus.storage": "cloud"}))
        records = batch([b"value"], timestamp=int(time.time() * 1000))
        request = produce_fields("orders", records, timeout_ms=120_000)
        with Wire(node.port) as wire:
            # The first object does not linger.
            wait_until(lambda: wire.ask(ProduceRequest, 12, **request).responses[0].partition_responses[0].error_code == 0,
                       20, "the partition is served")
            for _ in range(500):
                wire.tell(ProduceRequest, 12, **request)
            [log] = (node.folder / "data/orders-0").glob("*.log")
            wait_until(lambda: log.stat().st_size == 501 * len(records), 5, "all batches are appended")
