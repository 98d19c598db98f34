"""json_verdicts.py PROGRAM SEED PAIRS: whenever schema_verdicts calls a generated pair of JSON Schemas compatible and
does not warn, the library jsonschema must accept with the reader's schema what it accepts with the writer's."""
import copy
import json
import random
import subprocess
import sys

import jsonschema

DRAFTS = (jsonschema.Draft4Validator, jsonschema.Draft6Validator, jsonschema.Draft7Validator,
          jsonschema.Draft201909Validator, jsonschema.Draft202012Validator)
TYPES = ('null', 'boolean', 'integer', 'number', 'string', 'array', 'object')
NAMES = ('a', 'b', 'ab', 'c')
PATTERNS = ('^a', 'b$', '^(?!a)')
SCALARS = (None, True, -1, 0, 2, 3, 4, 6, 0.5, 2.5, '', 'a', 'b', 'ab', 'ccc')
FAMILIES = {
    'object': 'properties properties properties additionalProperties additionalProperties required patternProperties '
              'minProperties maxProperties dependencies propertyNames unevaluatedProperties',
    'array': 'items items tuple tuple additionalItems minItems maxItems uniqueItems contains minContains maxContains '
             'unevaluatedItems',
    'number': 'minimum maximum exclusiveMinimum exclusiveMaximum multipleOf',
    'string': 'minLength maxLength pattern'}
GENERAL = 'type enum const anyOf anyOf oneOf allOf allOf not if $ref'


class Generator:
    def __init__(self, rng):
        self.rng = rng
        self.draft = rng.randrange(len(DRAFTS))
        self.family = rng.choice(('object', 'object', 'object', 'array', 'array', 'number', 'string'))
        self.nodes = []

    def some(self, values):
        return self.rng.sample(values, self.rng.randint(1, 3))

    def keywords(self, family, depth, inside):
        """`inside` an object or array, a reference cannot loop."""
        rng = self.rng
        key = rng.choice((FAMILIES[family] if rng.random() < 0.7 else GENERAL).split())

        def child():
            return self.schema(rng.choice(list(FAMILIES)), depth - 1, True)

        def sibling():
            return self.schema(family, depth - 1, inside)

        if key == 'if':
            return {name: sibling() for name in self.some(('if', 'then', 'else'))}
        if key == '$ref':
            return {key: rng.choice(('#', '#/definitions/d'))} if inside else {}
        if key == 'tuple':
            return {'prefixItems' if self.draft == 4 else 'items': [child() for _ in self.some(NAMES)]}
        if key == 'dependencies':
            name, value = rng.choice((('dependentRequired', self.some(NAMES)), ('dependentSchemas', sibling())))
            return {name if self.draft > 2 else key: {rng.choice(NAMES): value}}
        if key.startswith('exclusive') and self.draft == 0:
            return {key: rng.random() < 0.5}
        if key.startswith(('min', 'max', 'exclusive')):
            return {key: rng.randrange(4)}
        if key.startswith(('additional', 'unevaluated')) and rng.random() < 0.6:
            return {key: rng.random() < 0.2}
        if key in ('anyOf', 'oneOf', 'allOf'):
            return {key: [sibling() for _ in self.some(NAMES)]}
        if key in ('properties', 'patternProperties'):
            return {key: {name: child() for name in self.some(NAMES if key == 'properties' else PATTERNS)}}
        plain = {'type': self.some(TYPES), 'enum': self.some(SCALARS), 'const': rng.choice(SCALARS),
                 'required': self.some(NAMES), 'pattern': rng.choice(PATTERNS), 'uniqueItems': rng.random() < 0.7,
                 'multipleOf': rng.choice((0.5, 2, 3, 4))}
        return {key: plain[key] if key in plain else sibling() if key == 'not' else child()}

    def schema(self, family, depth, inside):
        node = {'type': family} if self.rng.random() < 0.5 else {}
        for _ in range(self.rng.randint(1, depth + 1) if depth > 0 else 0):
            node.update(self.keywords(family, depth, inside))
        self.nodes += [(node, family, depth, inside)] * (1 + 4 * max(depth, 0))
        return node

    def pair(self):
        root = self.schema(self.family, 2, False)
        frame = {'$schema': DRAFTS[self.draft].META_SCHEMA['$schema'],
                 'definitions': {'d': self.schema(self.family, 1, False)}}
        old = copy.deepcopy(root | frame)
        for node, family, depth, inside in self.some(self.nodes):
            if node and self.rng.random() < 0.3:
                del node[self.rng.choice(list(node))]
            else:
                node.update(self.keywords(family, depth, inside))
        return self.rng.sample((old, root | frame), 2)

    def document(self, family, depth):
        if depth == 0 or family not in ('object', 'array'):
            return self.rng.choice(SCALARS)
        members = {name: self.document(self.rng.choice(TYPES), depth - 1)
                   for name in self.rng.sample((*NAMES, 'ax', 'z'), self.rng.randrange(4))}
        return members if family == 'object' else list(members.values())


def main(program, seed, count):
    rng = random.Random(seed)
    generators = [Generator(rng) for _ in range(count)]
    pairs = [generator.pair() for generator in generators]
    lines = subprocess.run([program, 'json'], input=''.join(json.dumps(one) + '\n' for pair in pairs for one in pair),
                           stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
    compatible = documents = 0
    for generator, pair, line in zip(generators, pairs, lines, strict=True):
        verdict, finding, stored = line.split('\t')
        if verdict == 'invalid' or json.loads(stored) != pair[0]:
            sys.exit(f'{json.dumps(pair)}: {line}')
        if verdict == 'incompatible' or finding:
            continue
        compatible += 1
        reader, writer = map(DRAFTS[generator.draft], pair)
        candidates = [*SCALARS, [], {}, *(generator.document(generator.family, 3) for _ in range(60))]
        for document in filter(writer.is_valid, candidates):
            documents += 1
            if not reader.is_valid(document):
                sys.exit(f'{json.dumps(pair[0])} refuses {json.dumps(document)} of {json.dumps(pair[1])}')
    print(f'{compatible} of {count} pairs are compatible; {documents} documents')
    if compatible < count / 4 or documents < count:
        sys.exit('that is too few')


if __name__ == '__main__':
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
