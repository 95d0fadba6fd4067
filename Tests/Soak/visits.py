"""What the Kafka clients of one tenant do. Each visit is a process, so that it can end without closing anything."""

import os
import sys
import traceback
from typing import NamedTuple

from cluster import PATIENCE, wait_until
from confluent_kafka import Consumer, Producer, ShareConsumer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from order_schemas import FIELDS, avro_record
from records import deliver
from rest_consumers import RestConsumer
from soaked import errors_to

RECORDS = 6


class Tenant(NamedTuple):
    """All its names begin with `name`, which is also its user and its password."""

    name: str
    kind: str
    protocol: str
    is_tidy: bool

    @property
    def topic(self):
        return f"{self.name}-topic"

    @property
    def commons(self):
        """A topic that outlives the tenant, and with it what a partition keeps about producers and groups."""
        return f"commons-{self.kind}"

    @property
    def group(self):
        return f"{self.name}-group"


class Visit:
    def __init__(self, tenant, settings, api):
        """`settings` and `api`, a `managed.Client`, have the tenant's login."""
        self._tenant, self._settings, self._api = tenant, settings, api
        self._errors = []

    def run(self, result):
        """Sends the text of a failure or None to the pipe `result`, and ends the process."""
        try:
            self._work()
            assert not self._errors, self._errors
            result.send(None)
        except Exception:  # noqa: BLE001 (it is reported)
            result.send(traceback.format_exc(limit=-3))
        sys.stderr.flush()
        os._exit(0)

    def _client(self, role):
        return self._settings | {"client.id": f"{self._tenant.name}-{role}", "error_cb": errors_to(self._errors.append)}

    def _work(self):
        tenant = self._tenant
        values = self._serialize()
        self._producer = Producer(self._client("producer") | {"enable.idempotence": True})
        self._write(self._producer, values[:RECORDS])
        self._transactional = Producer(self._client("transactor") | {
            "transactional.id": f"{tenant.name}-transaction", "transaction.timeout.ms": 30_000})
        self._transactional.init_transactions(30 * PATIENCE)
        self._transactional.begin_transaction()
        self._write(self._transactional, values[RECORDS:])
        self._transactional.commit_transaction(30 * PATIENCE)
        self._read(set(values))
        if tenant.is_tidy:
            self._consumer.close()
            self._producer.close()
            self._transactional.close()
            return
        # The group is left with a lag, and the transaction open.
        assert set(deliver(self._producer, tenant.topic, values[:RECORDS])) == {None}
        self._transactional.begin_transaction()
        assert deliver(self._transactional, tenant.topic, [{"value": values[0], "partition": 1}]) == [None]

    def _serialize(self):
        name = self._tenant.name
        # Without an authority, the client takes a tenth of a second to load all those of the system.
        registry = SchemaRegistryClient({"url": self._api.url, "basic.auth.user.info": f"{name}:{name}",
                                         "ssl.ca.location": self._settings["ssl.ca.location"]})
        serializer = AvroSerializer(registry, avro_record(*FIELDS, name=f"{name}_schema"))
        context = SerializationContext(self._tenant.topic, MessageField.VALUE)
        return [serializer({"id": index, "name": "." * 200}, context) for index in range(2 * RECORDS)]

    def _write(self, producer, values):
        own = [{"value": value, "partition": index % 2} for index, value in enumerate(values[1:])]
        assert set(deliver(producer, self._tenant.topic, own)) == {None}
        assert deliver(producer, self._tenant.commons, values[:1]) == [None]

    def _read(self, missing):
        tenant, topics = self._tenant, [self._tenant.topic, self._tenant.commons]
        settings = self._client("consumer") | {"group.id": tenant.group}
        if tenant.protocol == "rest":
            self._consumer = RestConsumer(self._api, tenant.group, topics)
        elif tenant.protocol == "share":
            self._consumer = ShareConsumer(settings)
            self._consumer.subscribe(topics)
        else:
            session = {"session.timeout.ms": 20_000} if tenant.protocol == "classic" else {}
            self._consumer = Consumer(
                settings | session | {"group.protocol": tenant.protocol, "auto.offset.reset": "earliest"})
            self._consumer.subscribe(topics)

        def has_all():
            missing.difference_update(self._fetch())
            return not missing

        wait_until(has_all, 20, f"{tenant} reads all acknowledged records")
        if tenant.protocol == "rest":
            self._consumer.commit()
        elif tenant.protocol == "share":
            self._errors += filter(None, self._consumer.commit_sync(30 * PATIENCE).values())
        else:
            self._errors += filter(None, (each.error for each in self._consumer.commit(asynchronous=False)))

    def _fetch(self):
        if self._tenant.protocol == "rest":
            return self._consumer.fetch()
        is_share = self._tenant.protocol == "share"
        messages = self._consumer.poll(0.2) if is_share else self._consumer.consume(1000, 0.2)
        self._errors += filter(None, (message.error() for message in messages))
        return [message.value() for message in messages]
