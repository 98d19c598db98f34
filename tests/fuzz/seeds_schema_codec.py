"""Seeds of fuzz_schema_codec: a schema of each format with a reference, its records, and filters."""
import json
from collections.abc import Iterator

JSON_SCHEMA = {
    '$id': 'order', 'title': 'Order', 'type': ['object'], 'required': ['a'], 'additionalProperties': False,
    'properties': {'a': {'$ref': 'other#/$defs/n'}, 's': {'maxLength': 9},
                   'l': {'prefixItems': [{'const': 1}], 'items': {'anyOf': [{'enum': [{'k': [2]}]}, {'$ref': '#'}]}}}}
FORMATS = (
    ('AVRO', json.dumps({'type': 'record', 'name': 'R', 'namespace': 'n', 'fields': [{'name': 'a', 'type': 'long'}]}),
     '{"type":"enum","name":"other","symbols":["A"]}', b'', b'\x0a', '{"a":5}'),
    ('PROTOBUF', 'import "other"; message M { optional int32 a = 1; }', 'message O {}', b'\2\0', b'\x08\x05',
     '{"a":5}'),
    ('JSON', json.dumps(JSON_SCHEMA), '{"$defs":{"n":{"allOf":[{"type":"integer"}],"minimum":0.5e1}}}', b'',
     b'{"a": 5, "s": "\\u00fc\\ud83d\\ude00\\n", "l": [1, {"k": [2]}]}', '{"a":5,"s":"x","l":[1,{"k":[2]},{"a":6}]}'))
FILTERS = (b'a >= 5.0e0 and key != null', b'value.l[1].k = 2 and "s" contains "\\u00fc"')
GUID = '01010101-0101-0101-0101-010101010101'


def inputs() -> Iterator[bytes]:
    for kind, schema, other, indexes, payload, value in FORMATS:
        topic = (
            {'keytype': 'SCHEMA', 'subject': 'o', 'version': 1, 'seq': 0},
            {'id': 2, 'schemaType': kind, 'schema': other},
            {'keytype': 'SCHEMA', 'subject': 's', 'version': 1},
            {'id': 1, 'guid': GUID, 'schemaType': kind, 'schema': schema, 'deleted': False,
             'references': [{'name': 'other', 'subject': 'o', 'version': 1}]},
            {'keytype': 'DELETE_SUBJECT', 'subject': 'o'}, {'version': 1},
            {'keytype': 'CLEAR_SUBJECT', 'subject': 's'}, {})
        rest = [value.encode(), *(json.dumps(part).encode() for part in topic)]
        for text in FILTERS:
            for framed, header in ((b'\0\0\0\0\1' + indexes + payload, b''), (payload, b'\1' * 17 + indexes),
                                   (payload, b'')):
                yield b'\x1e'.join([text, b'key', framed, header, *rest])


def filter_inputs() -> Iterator[bytes]:
    """For fuzz_filter."""
    record = b'{"a":{"long":1772352000},"t":"2026-03-01T08:00:00.5Z","l":["1.5s",{"k":true},"08:00"],"value":null}'
    for text in (*FILTERS, b'not (a < 1,000.5 or t > "2026-03-01 09:00 +0100") and l = 2s', b'a, l[1].k, value',
                 b'a < 2026-03-01 or t = 1772352000000 or l > 09:00 or not value = f(x)'):
        for source in range(4):
            yield bytes([source]) + text + b'\x1e' + record
