"""Seeds of fuzz_avro_rules and fuzz_json_rules: two schemas and a reference."""
import itertools
import json
from collections.abc import Iterator

import seeds_avro

JSON_SCHEMAS: tuple[object, ...] = (
    {'type': 'object', 'properties': {'a': {'$ref': '#'}, 'b': {'default': 1.5}}, 'required': ['b']},
    {'patternProperties': {'^a': {'$ref': 'other#/$defs/x'}}, 'additionalProperties': False,
     'dependencies': {'a': ['b'], 'b': {'maxProperties': 2}}},
    {'$schema': 'draft-04', 'items': [{'minimum': 1, 'exclusiveMinimum': True}], 'additionalItems': {'multipleOf': 2}},
    {'$id': 'x://y/z/a', 'oneOf': [{'const': 1}, {'$id': '../b', 'enum': ['a', None]}, {'items': {'$ref': '/b'}}]},
    {'allOf': [{'anyOf': [{'type': ['null', 'string']}, {'not': {'pattern': 'a'}}]}], 'unevaluatedItems': False},
    {'$dynamicAnchor': 'n', 'if': {'contains': {'$dynamicRef': '#n'}}, 'then': {'prefixItems': [{'$ref': '#/if'}]}})


def joined(*schemas: object) -> bytes:
    return '\0'.join(json.dumps(schema, separators=(',', ':')) for schema in schemas).encode()


def inputs() -> Iterator[tuple[str, bytes]]:
    records = [{'type': 'record', 'name': 'Outer', 'namespace': 'n', 'aliases': ['m.Old'], 'doc': 'd', 'fields': [
        {'name': 'a', 'type': kind, 'default': value, 'aliases': ['c'], 'order': 'ignore'},
        {'name': 'b', 'type': ['null', 'Outer']}]} for kind, value in seeds_avro.EXAMPLES]
    colour = {'type': 'enum', 'name': 'other.Colour', 'symbols': ['RED', 'BLUE'], 'default': 'RED'}
    for versions in itertools.pairwise(records):
        yield 'avro_rules', joined(*versions, colour)
    for pair in itertools.combinations_with_replacement(JSON_SCHEMAS, 2):
        yield 'json_rules', joined(*pair, {'$defs': {'x': {'type': 'integer'}}})
