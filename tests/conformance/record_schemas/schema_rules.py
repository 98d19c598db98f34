"""The registry's rules on generated pairs of schemas: Avro's verdicts and stored text against Apache's library, and
JSON Schema's verdicts against a validator (serializers/json_verdicts.py).

    PYTHONPATH=tests/conformance schema_rules.py PAIRS    runs only these tests; CONFORMANCE_SEED chooses the pairs
"""
import collections
import copy
import json
import os
import random
import sys

import clients
from schemas import built
from suite import HANG_SECONDS, HERE, Failure, command, expect

SEED = os.environ.get('CONFORMANCE_SEED', '1')
PRIMITIVES = ('null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string')
VALUES = (None, 0, -7, 2**60, 1.0, 0.001, 0.0001, 1234567.5, 1e7, -2.5e-30, 1 / 3, '1.50', 'NaN', True, [],
          {'b': [1.5], 'a': 'é\n\x1f/"\x7f😀'})


class AvroPair:
    """A random schema and a changed copy. Either may be invalid."""

    def __init__(self, rng):
        self.rng = rng
        self.names = []

    def decorate(self, node, aliases):
        options = {'doc': 'a\t"doc"', 'z': self.rng.choice(VALUES), 'connect.name': 'x',
                   'aliases': self.rng.choices(aliases, k=self.rng.randrange(3))}
        members = [*node.items(), *(item for item in options.items() if self.rng.random() < 0.15)]
        return dict(self.rng.sample(members, len(members)))

    def field(self, name, depth, space):
        field = {'name': name, 'type': self.type(depth, space)}
        if self.rng.random() < 0.4:
            field['default'] = self.rng.choice(VALUES)
        if self.rng.random() < 0.1:
            field['order'] = self.rng.choice(('ascending', 'DESCENDING', 'ignore'))
        return self.decorate(field, ('old', 'older'))

    def named(self, kind, depth, space):
        node = {'type': kind, 'name': f'T{len(self.names)}'}
        if self.rng.random() < 0.4:
            space = node['namespace'] = self.rng.choice(('', 'a', 'a.b'))
        self.names.append(f'{space}.{node["name"]}'.lstrip('.'))
        if self.rng.random() < 0.2:
            node['name'] = self.names[-1]
        if kind == 'fixed':
            node['size'] = self.rng.randrange(1, 3)
        elif kind == 'enum':
            node['symbols'] = self.rng.sample('ABCD', self.rng.randrange(2, 5))
            if self.rng.random() < 0.3:
                node['default'] = node['symbols'][0]
        else:
            node['fields'] = [self.field(name, depth - 1, space) for name in 'abcd'[:self.rng.randrange(1, 5)]]
        return self.decorate(node, ('T1', 'a.T2', 'c.Old'))

    def type(self, depth, space, union=True):
        kinds = ('primitive', 'primitive', 'name', 'enum', 'fixed', 'record', 'error', 'array', 'map', 'union', 'union')
        kind = self.rng.choice(kinds[:5] if depth <= 0 else kinds if union else kinds[:-2])
        if kind == 'name':
            return self.rng.choice(self.names)
        if kind == 'primitive':
            name = self.rng.choice(PRIMITIVES)
            return self.rng.choice((name, self.decorate({'type': name}, ('x',))))
        if kind == 'union':
            return [self.type(depth - 1, space, False) for _ in range(self.rng.randrange(4))]
        if kind in ('array', 'map'):
            return {'type': kind, 'items' if kind == 'array' else 'values': self.type(depth - 1, space)}
        return self.named(kind, depth, space)

    def slots(self, node):
        for key, value in enumerate(node) if isinstance(node, list) else node.items():
            if key not in ('z', 'doc', 'order', 'connect.name', 'aliases'):
                yield node, key
                if isinstance(value, (list, dict)) and key != 'default':
                    yield from self.slots(value)

    def change(self, schema):
        node, key = self.rng.choice(list(self.slots(schema)))
        value = node[key]
        if key == 'name':
            node[key] = value + self.rng.choice('xxxxxxxé-')
            node['aliases'] = self.rng.choice(([], [value]))
        elif key == 'size':
            node[key] += 1
        elif key == 'fields':
            value.append(self.field(f'f{len(value)}', 1, ''))
        elif isinstance(value, list):
            self.rng.shuffle(value)
        elif key in ('default', 'namespace') or isinstance(node, list):
            del node[key]
        elif value in PRIMITIVES:
            node[key] = self.rng.choice(PRIMITIVES)
        elif isinstance(value, dict):
            node[key] = self.rng.choice((['null', value], self.type(1, '')))

    def lines(self):
        old = self.named('record', 3, '')
        if self.rng.random() < 0.1:
            old['fields'].reverse()  # names are then used before their definitions
        new = copy.deepcopy(old)
        for _ in range(self.rng.randrange(1, 5)):
            self.change(new)
        return ''.join(json.dumps(schema) + '\n' for schema in self.rng.sample((old, new), 2))


def avro_agrees(count):
    rng = random.Random(SEED)
    pairs = [AvroPair(rng).lines() for _ in range(count)]
    outputs = [command(program, HANG_SECONDS, input=''.join(pairs), encoding='utf-8').splitlines()
               for program in ([*clients.java('avro'), 'AvroVerdicts'], [built('schema_verdicts'), 'avro'])]
    verdicts = collections.Counter(line.split('\t')[0] for line in outputs[0])
    for pair, theirs, ours in zip(pairs, *outputs, strict=True):
        # From within a namespace, Java does not find an enclosing record that has none. We accept that schema.
        excused = theirs.startswith('undecided') or 'Undefined schema: a.' in theirs
        # Java's check passes a default with which its reader then fails. We refuse that schema.
        refused = theirs.startswith('compatible\tunusable default') and 'which its type does not allow' in ours
        expected = 'in' + theirs if refused else theirs
        if expected.split('\t')[::2] != ours.split('\t')[::2] and not excused:
            raise Failure(f'the reader and the writer\n{pair}Java: {theirs}\nours: {ours}')
    print(f'    {dict(verdicts)}')
    expect('both verdicts are common', True, min(verdicts['compatible'], verdicts['incompatible']) > count / 10)


def json_is_sound(python_client, count):
    script = os.path.join(HERE, 'serializers', 'json_verdicts.py')
    output = command([python_client()[0], '-B', script, built('schema_verdicts'), SEED, str(count)], HANG_SECONDS)
    print(f'    {output.strip()}')


def run(suite, python_client):
    suite.test("Avro's rules agree with Apache's library", avro_agrees, 15000 if suite.full else 1500)
    suite.test('compatible JSON Schemas accept old documents', json_is_sound, python_client,
               10000 if suite.full else 500)


if __name__ == '__main__':
    import serializers

    avro_agrees(int(sys.argv[1]))
    json_is_sound(serializers.python_client, int(sys.argv[1]))
