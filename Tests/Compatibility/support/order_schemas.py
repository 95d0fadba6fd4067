"""The same order in the three formats of the schema registry, with confluent-kafka's serializers for it."""

import json

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from secured import SECRETS

REGISTRY = "apus.schema.registry.enable=true"
# The first integer that a double cannot hold.
LARGE = 2 ** 53 + 1


def avro_record(*fields, name="Order"):
    return json.dumps({"type": "record", "name": name, "fields": list(fields)})


FIELDS = [{"name": "id", "type": "long"}, {"name": "name", "type": "string"}]
SCHEMAS = {
    "avro": avro_record(*FIELDS),
    "jsonschema": json.dumps({"title": "Order", "type": "object", "required": ["id"],
                              "properties": {"id": {"type": "integer"}, "name": {"type": "string"}}}),
    "protobuf": 'syntax = "proto3";\npackage shop;\nmessage Order {\n  int64 id = 1;\n  string name = 2;\n}\n',
}


def order_class():
    field = descriptor_pb2.FieldDescriptorProto
    file = descriptor_pb2.FileDescriptorProto(name="order.proto", package="shop", syntax="proto3")
    file.message_type.add(name="Order", field=[
        field(name="id", number=1, type=field.TYPE_INT64, label=field.LABEL_OPTIONAL),
        field(name="name", number=2, type=field.TYPE_STRING, label=field.LABEL_OPTIONAL)])
    added = descriptor_pool.DescriptorPool().AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(added.message_types_by_name["Order"])


Order = order_class()


def standard_json(kind, order):
    """Protobuf's JSON has 64-bit integers as strings."""
    return order | {"id": str(order["id"])} if kind == "protobuf" else order


class Serializers:
    """Encodes and decodes the keys or the values of one topic."""

    def __init__(self, url, kind, topic, part=MessageField.VALUE, schema=None):
        self.registry = SchemaRegistryClient({"url": url, "basic.auth.user.info": f"admin:{SECRETS['admin']}"})
        self._kind, self._schema, self._context = kind, schema or SCHEMAS[kind], SerializationContext(topic, part)

    def encode(self, *orders):
        if self._kind == "protobuf":
            serializer, orders = ProtobufSerializer(Order, self.registry), [Order(**order) for order in orders]
        elif self._kind == "avro":
            serializer = AvroSerializer(self.registry, self._schema)
        else:
            serializer = JSONSerializer(self._schema, self.registry)
        return [serializer(order, self._context) for order in orders]

    def decode(self, data):
        if self._kind == "protobuf":
            order = ProtobufDeserializer(Order)(data, self._context)
            return {"id": order.id, "name": order.name}
        if self._kind == "avro":
            return AvroDeserializer(self.registry)(data, self._context)
        return JSONDeserializer(None, schema_registry_client=self.registry)(data, self._context)


def schema_id(data):
    return int.from_bytes(data[1:5], "big")
