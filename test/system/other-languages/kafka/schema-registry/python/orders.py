"""Writes an order in each format with Confluent's serializers, and reads those of all clients. See serializers.test.ts."""
import json
import sys
from pathlib import Path

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

ORDER = {"id": "python", "to": {"city": "Oslo"}}
SCHEMAS = Path(__file__).parent.parent / "schemas"


def order_class():
    """What protoc would generate from order.proto."""
    def field(name, number, type_name=None):
        kind = {"type": "TYPE_MESSAGE", "typeName": type_name} if type_name else {"type": "TYPE_STRING"}
        return {"name": name, "number": number, "label": "LABEL_OPTIONAL", **kind}

    address = {"name": "Address", "field": [field("city", 1)]}
    order = {"name": "Order", "field": [field("id", 1), field("to", 2, ".shop.Address")]}
    pool = descriptor_pool.DescriptorPool()
    for file in (
        {"name": "address.proto", "messageType": [address]},
        {"name": "order.proto", "dependency": ["address.proto"], "messageType": [{"name": "Cart"}, order]},
    ):
        proto = json_format.ParseDict({**file, "package": "shop", "syntax": "proto3"}, descriptor_pb2.FileDescriptorProto())
        pool.AddSerializedFile(proto.SerializeToString())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def context(topic, headers=None):
    return SerializationContext(topic, MessageField.VALUE, headers)


def new_client():
    return SchemaRegistryClient({"url": sys.argv[1]})


Order = order_class()
client = new_client()
avro = Schema((SCHEMAS / "order.avsc").read_text(), "AVRO", [SchemaReference("shop.Address", "address", 1)])
written = {
    "avro": AvroSerializer(client, avro)(ORDER, context("avro")),
    "json": JSONSerializer((SCHEMAS / "order.json").read_text(), client)(ORDER, context("json")),
    "protobuf": ProtobufSerializer(Order, client)(json_format.ParseDict(ORDER, Order()), context("protobuf")),
}

# The schema's GUID can also travel in a header.
with_header = context("avro", [])
bare = AvroSerializer(client, avro, conf={"schema.id.serializer": header_schema_id_serializer})(ORDER, with_header)
assert AvroDeserializer(new_client())(bare, with_header) == ORDER

print(json.dumps({name: data.hex() for name, data in written.items()}), flush=True)

client = new_client()
readers = {
    "avro": AvroDeserializer(client),
    "json": JSONDeserializer(None, schema_registry_client=client),
    "protobuf": lambda data, ctx: json_format.MessageToDict(ProtobufDeserializer(Order, None, client)(data, ctx)),
}
print(json.dumps([readers[name](bytes.fromhex(data), context(name)) for name, data in json.loads(input())]))
