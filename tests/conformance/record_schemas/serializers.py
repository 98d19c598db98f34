"""`millrace consume --decode` and `produce --encode` against other implementations, in both directions: Confluent's
serializers for all three formats (serializers/), and Apache's Avro library on generated schemas (AvroCheck.java)."""
import base64
import decimal
import json
import math
import os
import struct
import sys

import clients
import schema_rules
from cluster import MILLRACE, Cluster
from schema_registry import Registry
from suite import BUILD, HANG_SECONDS, HERE, Failure, command, expect
from upgrade import LoadedCluster

FOLDER = os.path.join(HERE, 'serializers')
REQUIREMENTS = ('confluent-kafka[avro,json,protobuf]==2.16.2', 'fastavro==1.16.0', 'protobuf==7.37.1',
                'grpcio-tools==1.86.1')
COMMON = '"id": 9007199254740993, "address": {"city": "Zürich", "zip": 8001}, "weights": [0.5, -2.25]'
BINARY = (COMMON + ', "status": "PAID", "total": -12.30, "placed": "2026-01-31T23:59:59.123456Z", "counts": {"a": -1}, '
          '"token": "AP8="')
# The key and the value that both clients write, as Millrace shows them.
EXPECTED = {'avro': ('"customer-1"', f'{{{BINARY}, "due": "2024-02-29", "note": null}}'),
            'protobuf': ('{"customer": "customer-1"}',
                         f'{{{BINARY}, "due": {{"year": 2024, "month": 2, "day": 29}}, "account": {2**64 - 1}}}'),
            'json': ('"customer-1"', f'{{{COMMON}}}')}


def python_client():
    folder = os.path.join(BUILD, 'serializers')
    python = os.path.join(folder, 'bin', 'python')

    def fetch():
        command([sys.executable, '-m', 'venv', folder], clients.FETCH_SECONDS)
        command([python, '-m', 'pip', 'install', '-q', '--no-compile', *REQUIREMENTS], clients.FETCH_SECONDS)

    clients.fetched('serializers', '\n'.join(REQUIREMENTS), fetch)
    return [python, '-B', 'client.py']


def go_client():
    return [clients.go_build('serializers', 'go-serializers', ('main.go',))]


def exact(text):
    return json.loads(text, parse_float=decimal.Decimal)


def rows_of(output):
    return [exact(line) for line in output.split('\n') if line]


def stored_bytes(part):
    return base64.b64decode(part['base64']) if isinstance(part, dict) else part.encode()


def alike(expected, got):
    """Java before version 19 does not print the shortest form of a float, so numbers may differ in their last digits.
    The smallest floats have only one. The test also encodes what it got, which shows that no digit is missing."""
    if isinstance(expected, dict) and isinstance(got, dict):
        return list(expected) == list(got) and alike(list(expected.values()), list(got.values()))
    if isinstance(expected, list) and isinstance(got, list):
        return len(expected) == len(got) and all(map(alike, expected, got, strict=True))
    if isinstance(expected, decimal.Decimal) and isinstance(got, decimal.Decimal | int):
        return math.isclose(expected, got, rel_tol=2e-7, abs_tol=1e-45)
    return expected == got and isinstance(expected, bool) == isinstance(got, bool)


class Serializers(LoadedCluster):
    def __init__(self):
        super().__init__()
        self.registry = Registry()

    def start(self):
        self.up(MILLRACE, '--controllers', '1', '--nodes', '1')
        self.run('topic', 'create', '_schemas', '-p', '1', '-c', 'cleanup.policy=compact')

    def produce(self, topic, lines, *options):
        self.run('produce', topic, *options, input=''.join(line + '\n' for line in lines), encoding='utf-8')

    def consume(self, topic, *options):
        return self.run('consume', topic, '--exit', '--json', *options, encoding='utf-8')

    def export_schemas(self):
        self.produce('_schemas', map(json.dumps, self.registry.new_records()), '--json')

    def both_directions(self, name, find_client):
        client = find_client()
        bootstrap = Cluster(directory=os.path.join(self.home, '.local')).bootstrap

        def call(action):
            return command([*client, action, bootstrap, self.registry.url, name], HANG_SECONDS, cwd=FOLDER)

        for kind in EXPECTED:
            self.run('topic', 'create', f'{name}-{kind}', '-p', '1')
        call('write')
        self.export_schemas()
        for kind, (key, value) in EXPECTED.items():
            topic = f'{name}-{kind}'
            for source in ((), ('--registry', self.registry.url)):
                output = self.consume(topic, '--decode', '-c', '2', *source)
                rows = rows_of(output)
                expect(f'{topic} {source}', [(exact(key), exact(value), None, None)] * 2,
                       [(row['key'], row['payload'], row.get('key_error'), row.get('value_error')) for row in rows])
                expect('ids in headers', [False, True], [row['value_schema'].get('in_header', False) for row in rows])
                self.produce(topic, output.splitlines(), '--json', *source)
            message = ('--message', 'shop.Events.Order') if kind == 'protobuf' else ()
            self.produce(topic, [f'{key}|{value}'], '-K', '|', '--encode', '--key-subject', f'{topic}-key', *message)
        expect('records that the client has read', [f'{name}-{kind} 7' for kind in EXPECTED], call('read').splitlines())

    def generated_values(self, schemas):
        """Registers generated schemas, and returns their values, each with its schema and the id."""
        seed = os.environ.get('CONFORMANCE_SEED', '1')
        values = []
        for number, case in enumerate(rows_of(command([*clients.java('avro'), 'AvroCheck', seed, str(schemas), '5'],
                                                      HANG_SECONDS, encoding='utf-8'))):
            references = []
            for reference in case['references']:
                subject = f'generated-{number}-{reference["name"]}'
                self.registry.register(subject, {'schema': reference['schema'], 'references': references})
                references = [*references, {'name': reference['name'], 'subject': subject, 'version': 1}]
            row = self.registry.register(f'generated-{number}', {'schema': case['schema'], 'references': references})
            values += [{**value, 'id': row['id'], 'schema': case['schema']} for value in case['values']]
        self.export_schemas()
        return values

    def avro_agrees_with_java(self, schemas):
        def framed(value, form):
            return struct.pack('>bi', 0, value['id']) + base64.b64decode(value[form])

        values = self.generated_values(schemas)
        for topic in ('by-java', 'by-millrace'):
            self.run('topic', 'create', topic, '-p', '1')
        self.produce('by-java', (json.dumps({'value': {'base64': base64.b64encode(framed(value, form)).decode()}})
                                 for form in ('plain', 'blocks') for value in values), '--json')
        output = self.consume('by-java', '--decode')
        for value, row in zip(values * 2, rows_of(output), strict=True):
            if 'value_error' in row or not alike(exact(value['json']), row['payload']):
                raise Failure(f'{value} is decoded as {row}')
        self.produce('by-millrace', [*output.split('\n')[:-1], *(
            f'{{"payload": {value[form]}, "value_schema": {{"format": "AVRO", "id": {value["id"]}}}}}'
            for form in ('json', 'brief') for value in values)], '--json')
        for value, row in zip(values * 4, rows_of(self.consume('by-millrace')), strict=True):
            expect(f'the bytes of {value}', framed(value, 'plain'), stored_bytes(row['payload']))


def run(suite):
    schema_rules.run(suite, python_client)
    cluster = Serializers()
    try:
        cluster.start()
        suite.test("Avro agrees with Apache's library", cluster.avro_agrees_with_java, 3000 if suite.full else 300)
        suite.test("Confluent's Python serializers", cluster.both_directions, 'python', python_client)
        if suite.full:  # They take minutes to download and compile.
            suite.test("Confluent's Go serializers", cluster.both_directions, 'go', go_client)
    finally:
        cluster.registry.stop()
        cluster.stop()
