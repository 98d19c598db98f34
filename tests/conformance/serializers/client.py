"""Confluent's Python serializers: client.py write|read BOOTSTRAP REGISTRY NAME, in this folder. For each of the topics
NAME-avro, NAME-protobuf and NAME-json, `write` produces one record with ids in prefixes and one with GUIDs in headers.
`read` fails unless every record has the key and the value that `write` produces, and prints each topic's count.

With CLIENT_USER, CLIENT_PASSWORD and CLIENT_CA in the environment, it logs in over TLS. CLIENT_DESCRIPTORS names a file
in which it leaves the compiled Protobuf schemas, for client.js."""
import datetime
import decimal
import functools
import os
import pathlib
import sys
import tempfile

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka import schema_registry as registries
from confluent_kafka.schema_registry import avro, json_schema, protobuf
from confluent_kafka.schema_registry.common import protobuf as protobuf_types
from confluent_kafka.schema_registry.confluent.type import decimal_pb2
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, timestamp_pb2
from google.type import date_pb2
from grpc_tools import protoc

FIELDS = (MessageField.KEY, MessageField.VALUE)
PLACED = datetime.datetime(2026, 1, 31, 23, 59, 59, 123456, datetime.UTC)
COMMON = {'id': 2**53 + 1, 'address': {'city': 'Zürich', 'zip': 8001}, 'weights': [0.5, -2.25]}
BINARY = {**COMMON, 'status': 'PAID', 'placed': PLACED, 'counts': {'a': -1}, 'token': b'\0\xff'}
USER, PASSWORD, CA = (os.environ.get('CLIENT_' + name) for name in ('USER', 'PASSWORD', 'CA'))
LOGIN = {'security.protocol': 'SASL_SSL', 'sasl.mechanism': 'PLAIN', 'sasl.username': USER, 'sasl.password': PASSWORD,
         'ssl.ca.location': CA} if USER else {}


def order_schema(registry, name, kind, extension, reference):
    subject = f'{name}-address.{extension}'
    if sys.argv[1] == 'write':
        registry.register_schema(subject, registries.Schema(pathlib.Path(f'address.{extension}').read_text(), kind))
    return registries.Schema(pathlib.Path(f'order.{extension}').read_text(), kind,
                             [registries.SchemaReference(reference, subject, 1)])


# Each of the next three functions returns, for the key and the value, what makes a serializer from its settings, the
# deserializer, and the datum.
def avro_parts(registry, name):
    order = {**BINARY, 'total': decimal.Decimal('-12.30'), 'due': datetime.date(2024, 2, 29), 'note': None}
    schemas = ('"string"', order_schema(registry, name, 'AVRO', 'avsc', 'shop.common.Address'))
    return [(functools.partial(avro.AvroSerializer, registry, schema), avro.AvroDeserializer(registry), datum)
            for schema, datum in zip(schemas, ('customer-1', order), strict=True)]


def json_parts(registry, name):
    schemas = ('{"type": "string"}', order_schema(registry, name, 'JSON', 'json', 'address.json'))
    return [(functools.partial(json_schema.JSONSerializer, schema, registry),
             json_schema.JSONDeserializer(None, schema_registry_client=registry), datum)
            for schema, datum in zip(schemas, ('customer-1', COMMON), strict=True)]


def protobuf_parts(registry, _name):
    pool = descriptor_pool.Default()
    known = descriptor_pb2.FileDescriptorSet()
    for module in (decimal_pb2, timestamp_pb2, date_pb2):
        module.DESCRIPTOR.CopyToProto(known.file.add())
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, 'in').write_bytes(known.SerializeToString())
        if protoc.main(['protoc', '-I.', f'--descriptor_set_in={folder}/in', f'--descriptor_set_out={folder}/out',
                        'address.proto', 'order.proto']) != 0:
            sys.exit('protoc failed')
        for file in descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path(folder, 'out').read_bytes()).file:
            pool.AddSerializedFile(file.SerializeToString())
            known.file.append(file)
    if 'CLIENT_DESCRIPTORS' in os.environ:
        pathlib.Path(os.environ['CLIENT_DESCRIPTORS']).write_bytes(known.SerializeToString())
    key, order = (message_factory.GetMessageClass(pool.FindMessageTypeByName(message))
                  for message in ('shop.Key', 'shop.Events.Order'))
    total = protobuf_types.decimal_to_protobuf(decimal.Decimal('-12.30'), 2)
    total = {field.name: value for field, value in total.ListFields()}  # the schema may have a type of its own
    data = (key(customer='customer-1'), order(**BINARY, total=total, account=2**64 - 1,
                                              due={'year': 2024, 'month': 2, 'day': 29}))
    return [(functools.partial(protobuf.ProtobufSerializer, type(datum), registry),
             protobuf.ProtobufDeserializer(type(datum), {}, registry), datum) for datum in data]


def write(bootstrap, topic, parts):
    producer = Producer({'bootstrap.servers': bootstrap, 'enable.idempotence': True, **LOGIN})
    for framing in (registries.prefix_schema_id_serializer, registries.header_schema_id_serializer):
        headers = []
        key, value = (make(conf={'schema.id.serializer': framing})(datum, SerializationContext(topic, field, headers))
                      for field, (make, _, datum) in zip(FIELDS, parts, strict=True))
        producer.produce(topic, value, key, headers=headers)
    producer.flush()


def read(bootstrap, topic, parts):
    consumer = Consumer({'bootstrap.servers': bootstrap, 'group.id': 'unused', 'enable.auto.commit': False,
                         'enable.partition.eof': True, 'fetch.wait.max.ms': 10, **LOGIN})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    count = 0
    while not (record := consumer.poll()).error():
        for field, data, (_, deserialize, datum) in zip(FIELDS, (record.key(), record.value()), parts, strict=True):
            got = deserialize(data, SerializationContext(topic, field, record.headers()))
            if got != datum:
                sys.exit(f'{topic}, offset {record.offset()}: expected {datum!r}, got {got!r}')
        count += 1
    if record.error().code() != KafkaError._PARTITION_EOF:
        sys.exit(str(record.error()))
    consumer.close()
    print(topic, count)


def main(action, bootstrap, url, name):
    login = {'basic.auth.user.info': f'{USER}:{PASSWORD}', 'ssl.ca.location': CA} if USER else {}
    # Every request retries a dead first URL before it tries the next, by default for several seconds.
    registry = registries.SchemaRegistryClient({'url': url, 'retries.wait.ms': 10, **login})
    for kind, parts in (('avro', avro_parts), ('protobuf', protobuf_parts), ('json', json_parts)):
        {'write': write, 'read': read}[action](bootstrap, f'{name}-{kind}', parts(registry, name))


if __name__ == '__main__':
    main(*sys.argv[1:])
