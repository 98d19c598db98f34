"""The registry's routes and error codes, as Confluent documents them. The tests run in order on a new cluster."""
import json

from registry_cluster import MEDIA_TYPE, Error, record, referring
from suite import expect, expect_in

FIRST, SECOND = record('R', 'a'), record('R', 'a', 'b?')


def protobuf(text, **members):
    return {'schemaType': 'PROTOBUF', 'schema': 'syntax = "proto3"; ' + text, **members}


def json_schema(schema, **members):
    return {'schemaType': 'JSON', 'schema': json.dumps(schema), **members}


def an_empty_registry(api):
    api.check(('GET /', {}), ('GET /subjects', []), ('GET /schemas', []), ('GET /contexts', ['.']),
              ('GET /schemas/types', ['JSON', 'PROTOBUF', 'AVRO']), ('GET /v1/metadata/version', {}),
              ('GET /config', {'compatibilityLevel': 'BACKWARD'}), ('GET /mode', {'mode': 'READWRITE'}),
              *((f'GET /schemas/ids/1{tail}', Error(40403)) for tail in ('', '/schema', '/subjects', '/versions')),
              *((f'GET /subjects/s/versions{tail}', Error(40401))
                for tail in ('', '/1', '/latest', '/1/schema', '/1/referencedby')),
              *((f'DELETE /{path}', Error(40401))
                for path in ('subjects/s', 'subjects/s/versions/1', 'config/s', 'mode/s')),
              ('POST /subjects/s', FIRST, Error(40401)), ('GET /config/s', Error(40408)), ('GET /mode/s', Error(40409)),
              ('POST /compatibility/subjects/s/versions/latest', FIRST, {'is_compatible': True}),
              ('POST /compatibility/subjects/s/versions/1', FIRST, Error(40402)))


def versions_and_ids(api):
    second = {'subject': 's', 'version': 2, 'id': 2, **SECOND}
    api.check(('POST /subjects/s/versions', FIRST, {'id': 1}),
              ('POST /subjects/s/versions?normalize=False', SECOND, {'id': 2}),
              ('POST /subjects/s/versions', {'schema': FIRST['schema'].replace(',', ' ,\n')}, {'id': 1}),
              ('POST /subjects/t/versions', SECOND, {'id': 2}), ('POST /subjects/s', SECOND, second),
              ('POST /subjects/s', record('R', 'a', 'c?'), Error(40403, 'nearest is version')),
              *((f'GET /subjects/s/versions/{version}', second) for version in (2, 'latest', -1)),
              *((f'GET /subjects/s/versions/{version}', Error(42202)) for version in (0, -2, 'x', 2**31)),
              ('GET /subjects/s/versions/3', Error(40402)), ('GET /subjects/s/versions?limit=-1', [1, 2]),
              ('GET /subjects/s/versions/1/schema', json.loads(FIRST['schema'])),
              ('GET /schemas/ids/1/schema', json.loads(FIRST['schema'])),
              ('GET /schemas/ids/1?fetchMaxId=true', {**FIRST, 'maxId': 2}),
              ('GET /schemas/ids/2/subjects', ['s', 't']),
              ('GET /schemas/ids/2/versions', [{'subject': 's', 'version': 2}, {'subject': 't', 'version': 1}]),
              ('GET /subjects/', ['s', 't']), ('GET /subjects?subjectPrefix=t', ['t']),
              ('GET /subjects?offset=5', []), ('GET /schemas?offset=1&limit=1', [second]),
              ('GET /schemas?latestOnly=true', [second, {'subject': 't'}]))
    guid = api.ask('GET /schemas/ids/2')['guid']
    metadata = {'metadata': {'properties': {'owner': 'a b'}}}
    api.check((f'GET /schemas/guids/{guid}', SECOND), (f'GET /schemas/guids/{guid}/ids', [{'context': '.', 'id': 2}]),
              (f'GET /schemas/guids/00000000{guid[8:]}', Error(40403)),
              ('POST /subjects/t/versions', SECOND | metadata, {'id': 3}),
              ('GET /subjects/t/metadata?key=owner&value=a+b', {'version': 2, **metadata}),
              ('GET /subjects/t/metadata?key=owner&value=c', Error(40403)))


def names_of_subjects(api):
    for encoded, name in (('shop%2Fversions%2F1', 'shop/versions/1'), ('a+b%20%252F', 'a+b %2F'), ('%C3%BC%22', 'ü"'),
                          (':.:plain', 'plain'), ('n' * 1024, 'n' * 1024)):
        api.check((f'POST /subjects/{encoded}/versions', FIRST, {'id': 1}),
                  (f'GET /subjects/{encoded}/versions/1', {'subject': name}), (f'DELETE /subjects/{encoded}', [1]))
    api.check(*((f'POST /subjects/{name}/versions', FIRST, Error(42208))
                for name in ('a%00b', 'a%0Ab', '%FF', '__GLOBAL', 'n' * 1025)))


def references(api):
    for name, part, whole in (
            ('Part', record('Part'), record('Whole', {'name': 'part', 'type': 'Part'})),
            ('p.proto', protobuf('message P {}'), protobuf('import "p.proto"; message W { P p = 1; }')),
            ('p.json', json_schema({'type': 'string'}), json_schema({'items': {'$ref': 'p.json'}}))):
        linked = {'references': [{'name': name, 'subject': name, 'version': 1}]}
        api.check((f'POST /subjects/of-{name}/versions', whole | linked, Error(42201, name)),
                  (f'POST /subjects/{name}/versions', part, {}),
                  (f'POST /subjects/of-{name}/versions', whole, Error(42201)))
        number = api.register(f'of-{name}', whole | linked)
        api.check((f'GET /schemas/ids/{number}', linked), (f'POST /subjects/of-{name}', whole | linked, {'id': number}),
                  (f'GET /subjects/{name}/versions/1/referencedby', [number]),
                  (f'DELETE /subjects/{name}', Error(42206)), (f'DELETE /subjects/{name}/versions/1', Error(42206)),
                  (f'DELETE /subjects/of-{name}', [1]), (f'GET /subjects/{name}/versions/1/referencedby', []),
                  (f'DELETE /subjects/{name}', [1]))
    for package, kind, expected in (('x', 'bool', {}), ('y', 'string', Error(409)), ('z', 'bool', {})):
        api.register(package, protobuf(f'package {package}; message P {{ {kind} a = 1; }}'))
        moved = protobuf(f'import "p.proto"; message W {{ {package}.P p = 1; }}',
                         references=[{'name': 'p.proto', 'subject': package, 'version': 1}])
        api.check(('POST /subjects/moved/versions', moved, expected))
    api.check(('POST /subjects/x/versions', protobuf('package x; message P { P p = 2; }'), {}),
              ('POST /subjects/x/versions', protobuf('package x; message P { P p = 2; message P { bool p = 2; } }'),
               Error(409)))
    number = api.register('newest', referring('W', 'R', 's', -1))
    api.check((f'GET /schemas/ids/{number}', {'references': [{'version': 2}]}),
              (f'GET /schemas/ids/{number}/schema?format=resolved', {'fields': [{'type': {'name': 'R'}}]}))


def normalisation(api):
    for name, one, other in (
            ('na', {'schema': '{"type":"int","x":1,"y":2}'}, {'schema': '{"y":2,"x":1,"type":"int"}'}),
            ('nj', json_schema({'type': 'string', 'title': 't'}), json_schema({'title': 't', 'type': 'string'})),
            ('np', protobuf('message M { bool a = 1; M b = 2; }'), protobuf('message M { .M b = 2; bool a = 1; }'))):
        same = {'id': api.ask(f'POST /subjects/{name}/versions?normalize=true', one)['id']}
        api.check((f'POST /subjects/{name}?normalize=true', other, same),
                  (f'PUT /config/{name}2', {'normalize': True}, {'normalize': True}),
                  (f'POST /subjects/{name}2/versions', other, same))
    descriptor = api.ask('GET /subjects/np/versions/1?format=serialized')['schema']
    expect('a descriptor has blanks', False, ' ' in descriptor)
    api.check(('POST /subjects/np', {'schemaType': 'PROTOBUF', 'schema': descriptor}, same))


def deletions(api):
    ids = [api.register('d', record('D', field)) for field in ('a?', 'b?', 'c?')]
    api.check(('PUT /config/d', {'compatibility': 'FULL'}, {}),
              ('DELETE /subjects/d/versions/1?permanent=true', Error(40407)), ('DELETE /subjects/d/versions/1', 1),
              ('DELETE /subjects/d/versions/1', Error(40406)), ('GET /subjects/d/versions/1', Error(40402)),
              ('GET /subjects/d/versions/1?deleted=true', {'id': ids[0]}), (f'GET /schemas/ids/{ids[0]}', {}),
              ('POST /subjects/d', record('D', 'a?'), Error(40403)),
              ('POST /subjects/d?deleted=true', record('D', 'a?'), {'version': 1}),
              ('GET /subjects/d/versions', [2, 3]), ('GET /subjects/d/versions?deleted=true', [1, 2, 3]),
              ('GET /subjects/d/versions?deletedOnly=true', [1]),
              ('DELETE /subjects/d/versions/1?permanent=true', 1), (f'GET /schemas/ids/{ids[0]}', Error(40403)),
              ('DELETE /subjects/d/versions/latest', 3), ('GET /subjects/d/versions/latest', {'version': 2}),
              ('POST /subjects/d/versions', record('D', 'c?'), {'id': ids[2], 'version': 4}),
              ('DELETE /subjects/d?permanent=true', Error(40405)), ('DELETE /subjects/d', [2, 4]),
              ('DELETE /subjects/d', Error(40404)), ('GET /config/d', {'compatibilityLevel': 'FULL'}),
              ('GET /subjects?subjectPrefix=d', []), ('GET /subjects?subjectPrefix=d&deleted=true', ['d']),
              ('DELETE /subjects/d?permanent=true', [2, 4]), ('GET /subjects/d/versions?deleted=true', Error(40401)),
              ('GET /config/d', Error(40408)),
              ('POST /subjects/d/versions', record('E'), {'id': ids[2] + 1, 'version': 1}),
              ('PUT /config/d', {'compatibility': 'FULL'}, {}), ('DELETE /subjects/d/versions/1', 1),
              ('GET /config/d', {}), ('DELETE /subjects/d/versions/1?permanent=true', 1),
              ('GET /config/d', Error(40408)))


def levels(api):
    # Third versions, after one with the field a, and one in which a and b have defaults.
    thirds = (('a', 'c?'), ('a', 'c'), ('a', {'name': 'b', 'type': 'long', 'default': 0}), ('a', 'b'), ('b?',))
    for level, verdicts in (('NONE', '11111'), ('BACKWARD', '10111'), ('BACKWARD_TRANSITIVE', '10101'),
                            ('FORWARD', '11011'), ('FORWARD_TRANSITIVE', '11010'), ('FULL', '10011'),
                            ('FULL_TRANSITIVE', '10000')):
        api.check((f'PUT /config/{level}', {'compatibility': level}, {'compatibility': level}),
                  (f'GET /config/{level}', {'compatibilityLevel': level}),
                  *((f'POST /subjects/{level}/versions', body, {}) for body in (FIRST, record('R', 'a?', 'b?'))))
        for fields, verdict in zip(thirds, verdicts, strict=True):
            body = record('R', *fields)
            api.check((f'POST /compatibility/subjects/{level}/versions', body, {'is_compatible': verdict == '1'}),
                      (f'POST /subjects/{level}/versions', body, {} if verdict == '1' else Error(409)))
            if verdict == '1':
                api.ask(f'DELETE /subjects/{level}/versions/latest')
    expect_in('the reason', 'price',
              api.ask('POST /compatibility/subjects/s/versions/1?verbose=true', record('R', 'price'))['messages'][0])
    api.check(('POST /subjects/np/versions', protobuf('message M { string a = 1; }'), Error(409)),
              ('POST /subjects/nj/versions', json_schema({'type': 'number'}), Error(409)),
              ('POST /subjects/nj/versions', FIRST, Error(409)), ('PUT /config', {'compatibility': 'X'}, Error(42203)),
              ('PUT /config', {'compatibility': 'none'}, {}), ('POST /subjects/nj/versions', FIRST, {'id': 1}),
              ('DELETE /config/FULL', {'compatibilityLevel': 'FULL'}),
              ('GET /config/FULL?defaultToGlobal=true', {'compatibilityLevel': 'NONE'}),
              ('DELETE /config', {'compatibilityLevel': 'NONE'}), ('GET /config', {'compatibilityLevel': 'BACKWARD'}))


def aliases_groups_and_configured_metadata(api):
    def major(number, *fields):
        return record('G', *fields, metadata={'properties': {'major': number, 'by': 'x'}, 'sensitive': ['b', 'a']})

    add = 'POST /subjects/nickname/versions'
    config = {'compatibilityGroup': 'major', 'overrideMetadata': {'properties': {'by': 'y'}},
              'defaultMetadata': {'properties': {'major': '0', 'team': 't'}, 'sensitive': ['c', 'a']}}
    merged = {'properties': {'major': '1', 'by': 'y', 'team': 't'}, 'sensitive': ['a', 'b', 'c']}
    api.check(('PUT /config/nickname', {'alias': 'g'}, {'alias': 'g'}), ('PUT /config/g', config, config),
              ('PUT /config/g', {'compatibility': 'FULL'}, {}), ('GET /config/g', config),
              *[(add, major('1', 'a'), {'subject': 'g', 'version': 1, 'metadata': merged})] * 2,
              (add, major('2', 'b'), {'version': 2}), (add, major('1', 'b'), Error(409, 'oldSchemaVersion: 1')),
              (add, record('G', 'b', 'c?'), {'metadata': {'properties': {'major': '2'}}}),
              ('GET /subjects/nickname/versions', [1, 2, 3]),
              ('PUT /config/nickname', {'alias': ':.c:g'}, Error(42208)),
              ('PUT /config/nickname', {'alias': ''}, {}), ('GET /subjects/nickname/versions', Error(40401)))


def modes_and_import(api):
    add, refused = 'POST /subjects/m/versions', Error(42205)
    api.check(('PUT /mode', {'mode': 'X'}, Error(42204)), ('PUT /mode', {'mode': 'READONLY'}, {'mode': 'READONLY'}),
              (add, FIRST, refused), ('DELETE /subjects/t', refused), ('POST /subjects/s', FIRST, {'id': 1}),
              ('GET /mode/m?defaultToGlobal=true', {'mode': 'READONLY'}),
              ('PUT /mode/m', {'mode': 'READWRITE'}, {}), (add, FIRST, {'id': 1}),
              ('PUT /mode', {'mode': 'READONLY_OVERRIDE'}, {}), (add, SECOND, refused), ('DELETE /mode', {}),
              (add, record('I', id=500), refused), ('PUT /mode', {'mode': 'IMPORT'}, refused),
              ('PUT /mode/m', {'mode': 'IMPORT'}, refused), ('PUT /mode/m?force=true', {'mode': 'IMPORT'}, {}),
              *[(add, record('I', id=500, version=7), {'id': 500})] * 2, (add, record('J'), refused),
              (add, record('J', id=500), refused), (add, record('J', id=501, version=7), refused),
              (add, record('J', id=400, version=3), {'id': 400}), ('GET /subjects/m/versions', [1, 3, 7]),
              ('DELETE /mode/m', {'mode': 'IMPORT'}), (add, record('I', 'a?'), {'id': 501, 'version': 8}))


def media_types(api):
    for name in (MEDIA_TYPE, 'application/vnd.schemaregistry+json', 'application/json'):
        response, _ = api.exchange('POST /subjects/s', FIRST, {'Content-Type': name + ';charset=utf-8', 'Accept': name})
        expect('the response', (200, name), (response.status, response.headers['Content-Type']))
    expect('the type of an error', MEDIA_TYPE, api.exchange('GET /x')[0].headers['Content-Type'])
    api.check(('POST /subjects/s', FIRST, {'Content-Type': 'application/octet-stream'}, {'id': 1}),
              ('POST /subjects/s', FIRST, {'Content-Type': 'text/plain; application/json'}, Error(415)),
              ('POST /subjects/s', iter([json.dumps(FIRST).encode()]), {'id': 1}), ('HEAD /subjects', ''))


def refusals_and_limits(api):
    add, depth = 'POST /subjects/bad/versions', 20000
    invalid = ({}, {'schema': ''}, {'schema': '{'}, {'schema': '"x"'}, record('R', 'a', 'a'), record(schemaType='XML'),
               record(schemaType='avro'),
               protobuf('message {'), json_schema({'type': 5}), protobuf('message M {' * depth + '}' * depth),
               {'schema': '{"type":"array","items":' * depth + '"int"' + '}' * depth},
               {'schemaType': 'JSON', 'schema': '{"not":' * depth + '{}' + '}' * depth})
    api.check(*((add, body, Error(42201)) for body in invalid), (add, b'{', Error(400)), (add, b'', Error(422)),
              (add, json_schema({'title': 'x' * 2**20}), Error(42209, '1 MiB')),
              (add, b'', {'Content-Length': str(4 * 2**20 + 1)}, Error(413)),
              (add, record(ruleSet={'domainRules': [{'name': 'r'}]}), Error(42210, 'ruleSet')),
              (add, record(schemaTagsToAdd=[{}]), Error(42201, 'schemaTagsToAdd')),
              ('GET /subjects/bad/versions?deleted=true', Error(40401)),
              ('POST /subjects/large/versions', json_schema({'title': '"' * 500000}), {}),
              ('POST /subjects/:.other:s/versions', FIRST, Error(42208, 'Contexts')),
              ('PUT /config', {'defaultRuleSet': {'domainRules': [{}]}}, Error(42203, 'defaultRuleSet')),
              ('GET /exporters', Error(404, 'Exporters')), ('GET /dek-registry/v1/keks', Error(404, 'Encryption')),
              ('GET /associations/resources/-/t', Error(404, 'Associations')), ('GET /metrics', Error(404)),
              ('PUT /config', {'validateFields': True}, Error(42203, 'validateFields')),
              ('PUT /config', {'compatibilityGroup': 'x' * 4096}, Error(42203, '4096')),
              ('POST /subjects/s', {'schema': ''}, Error(40403)), ('PUT /config', {}, {'compatibility': 'BACKWARD'}),
              (add, record(metadata={'properties': [1]}), Error(42201, 'metadata')),
              ('PUT /config', {'defaultMetadata': {'tags': {'a': 'b'}}}, Error(42203)),
              ('POST /compatibility/subjects/s/versions', {'schema': '{'}, Error(42201)),
              ('POST /compatibility/subjects/s/versions?verbose=true', {'schema': '{'}, {'is_compatible': False}),
              ('PUT /subjects', {}, Error(405)), ('PATCH /config', {}, Error(405)))


TESTS = (an_empty_registry, versions_and_ids, names_of_subjects, references, normalisation, deletions, levels,
         aliases_groups_and_configured_metadata, modes_and_import, media_types, refusals_and_limits)
