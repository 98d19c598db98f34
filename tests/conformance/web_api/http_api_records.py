"""Messages through the HTTP API: schemas from each source, encoding, exact keys, end times, and emptying a topic."""
import base64
import glob
import http.server
import json
import os
import pathlib
import signal
import threading

from api_client import content
from cluster import await_equal
from suite import expect, expect_in

CITY = json.dumps({'type': 'record', 'name': 'City', 'fields': [{'name': 'name', 'type': 'string'},
                                                                {'name': 'size', 'type': 'long'}]})
PAIR = 'syntax = "proto3"; message First {} message Pair { string name = 1; int32 size = 2; }'
ZURICH = {'name': 'Zürich', 'size': 4}
CREDENTIALS = 'reader:registry-secret'


def city(name, size, schema_id=1):
    """The Avro encoding, for a short name and a size below 64. Without an id it has no prefix."""
    prefix = b'\0' + schema_id.to_bytes(4, 'big') if schema_id else b''
    return prefix + bytes([2 * len(name.encode())]) + name.encode() + bytes([2 * size])


def put(api, topic, value, key=None, **more):
    encoded = {name: part and base64.b64encode(part).decode() for name, part in (('key', key), ('value', value))}
    return api.must('POST', f'/topics/{topic}/messages', {**encoded, 'encoding': 'base64', **more})


def create(api, topic, *values, **more):
    api.must('POST', '/topics', {'name': topic, 'partitions': 1, **more})
    # A read waits until the leaders serve the topic. The console does not repeat a write that a node has refused.
    api.get(f'/topics/{topic}/messages', limit=1)
    for value in values:
        put(api, topic, value)


def register(api, schema_id, subject, schema, kind='AVRO', **more):
    key = {'keytype': 'SCHEMA', 'subject': subject, 'version': 1, 'magic': 1}
    value = {'subject': subject, 'version': 1, 'id': schema_id, 'schema': schema, 'schemaType': kind, 'deleted': False}
    put(api, '_schemas', json.dumps(value | more).encode(), json.dumps(key).encode())


def decoded(message, part='value'):
    """The value, or else the reason why there is none."""
    result = message[part + '_decoded']
    return json.loads(content(result['json'])) if result['json'] else result['error']


def newest(api, topic, **query):
    return api.get(f'/topics/{topic}/messages', limit=1, decode='true', **query)['items'][0]


def offsets(api, topic, **query):
    return sorted(message['offset'] for message in api.read_all(topic, **query))


def schemas_come_from_their_topic(world):
    api = world.api
    create(api, 'cities', city('Zürich', 4), city('Oslo', 7), city('Bern', 1, 2), b'{"name": "Z\\u00fcrich"}')
    expect_in('without the topic', 'no topic _schemas', decoded(api.read_all('cities', decode='true')[-1]))
    create(api, '_schemas', settings={'cleanup.policy': 'compact'})
    register(api, 1, 'cities-value', CITY)
    text, unknown, _, first = api.read_all('cities', decode='true')
    expect('a record', (ZURICH, 'AVRO', 1), (decoded(first), *map(first['value_decoded'].get, ('format', 'schema_id'))))
    expect('an unknown id', ('raw', 2), tuple(map(unknown['value_decoded'].get, ('form', 'schema_id'))))
    expect('text, and a read without decode', (False, False),
           ('value_decoded' in text, 'value_decoded' in api.read_all('cities')[-1]))
    expect('a JSON escape', [0, 3], offsets(api, 'cities', value='Zürich'))
    for origin in ('oldest', 'newest'):
        page = api.get('/topics/cities/messages', where='size > 4', **{'from': origin})
        expect('a filter', ([1], 1), ([item['offset'] for item in page['items']], page['undecoded_records']))
        expect_in('the reason', 'schema 2', page['decode_error'])
    register(api, 2, 'towns-value', CITY)
    expect('a schema that is newer than the cache', [2], offsets(api, 'cities', where='name = Bern'))
    page = api.get('/topics/cities/messages', where='size = large and mayors[0] = 1')
    expect('fields', [(['size'], True), (['mayors', 0], False)],
           [(field['path'], field['found']) for field in page['filter_fields']])
    expect_in('a notice', 'size cannot be compared', page['filter_notices'][0])
    short = newest(api, 'cities', where='name = Oslo', max_bytes=6)
    expect('a truncated message', (6, b'{"name', True), (len(content(short['value'])),
           content(short['value_decoded']['json']), short['value_decoded']['json']['truncated']))
    api.refuses(400, 'INVALID_REQUEST', 'GET', '/topics/cities/messages', where='size >')
    api.must('DELETE', '/topics/_schemas')
    create(api, '_schemas')
    # A node that still has the old topic, which is compacted, refuses a record without a key.
    await_equal('the new topic', 200, lambda: api.ask('POST', '/topics/_schemas/messages', {'value': '1'})[0])
    for value in (b'2', b'3'):
        put(api, '_schemas', value)
    expect('a new topic of that name', [3], offsets(api, 'cities', where='name = "Zürich"'))


def json_is_encoded(world):
    def produce(value, schema, **more):
        api.must('POST', '/topics/encoded/messages', {'value': json.dumps(value), 'value_schema': schema, **more})
        return newest(api, 'encoded')

    api = world.api
    create(api, 'encoded')
    register(api, 1, 'cities-value', CITY)
    register(api, 3, 'pairs-value', PAIR, 'PROTOBUF')
    expect('by subject', city('Zürich', 4), content(produce(ZURICH, {'subject': 'cities-value'})['value']))
    pair = produce({'name': 'a', 'size': 2}, {'id': 3, 'message': 'Pair'})
    expect('Protobuf', (b'\0\0\0\0\3\2\2\n\1a\x10\2', 'Pair'), (content(pair['value']), pair['value_decoded']['name']))
    stale = [{'key': '__value_schema_id', 'value': 'stale'}]
    expect('headers beside a prefix', 0, produce(ZURICH, {'id': 1}, headers=stale)['header_count'])
    message = produce(ZURICH, {'id': 1, 'in_header': True}, headers=stale)
    expect('an id in a header', (city('Zürich', 4, None), 1, ZURICH),
           (content(message['value']), message['header_count'], decoded(message)))
    for schema, reason in (({'id': 1}, 'size'), ({'id': 99}, '99'), ({}, 'either'),
                           ({'id': 1, 'version': 1}, 'subject')):
        expect_in(f'the error for {schema}', reason, api.refuses(
            400, 'INVALID_REQUEST', 'POST', '/topics/encoded/messages',
            {'value': '{"name": "x", "size": "large"}', 'value_schema': schema}))
    given = {'files': [{'name': 'city.avsc', 'text': CITY}]}
    expect('with a file', city('Zürich', 4, None), content(produce(ZURICH, given)['value']))
    expect('with a file and an id', city('Zürich', 4, 77), content(produce(ZURICH, {**given, 'id': 77})['value']))
    page = api.must('POST', '/topics/encoded/search', {'value_schema': given}, limit=2, where='size = 4')
    expect('a search with the file', [(5, ZURICH), (4, ZURICH)],
           [(item['offset'], decoded(item)) for item in page['items']])
    expect('unverified', [True, None], [item['value_decoded'].get('unverified') for item in page['items']])
    api.refuses(400, 'INVALID_REQUEST', 'POST', '/topics/encoded/search',
                {'value_schema': {'files': [{'name': 'city.avsc', 'text': CITY[:-1]}]}})


def records_keep_their_meaning(world):
    api, key = world.api, b'\0\0\0\0\x14\4ab'
    register(api, 20, 'sealed-key', '"string"', ruleSet={'domainRules': [{'name': 'seal', 'type': 'ENCRYPT'}]})
    for topic, expected in (('counted', 0x14046162), ('west.sealed', 'ab')):
        create(api, topic)
        put(api, topic, b'x', key)
        expect(f'the key in {topic}', expected, decoded(newest(api, topic), 'key'))
    expect_in('the error', 'rule "seal"', api.refuses(400, 'INVALID_REQUEST', 'POST', '/topics/counted/messages',
                                                      {'value': '"x"', 'value_schema': {'id': 20}}))
    api.must('POST', '/topics/counted/messages', {'value': '"x"', 'value_schema': {'id': 20, 'ignore_rules': True}})


def an_exact_key_and_an_end_time_narrow_a_search(world):
    def found(**query):
        page = world.api.get('/topics/keyed/messages', **query)
        return sorted(item['partition'] for item in page['items']), page.get('key_partitions')

    create(world.api, 'keyed', partitions=12, settings={'retention.ms': '-1'})
    for partition, key, time in ((5, b'foobar', 1000), (6, b'foobar', 2000), (7, b'foobar', 3000),
                                 (6, b'foobar2', 4000)):
        put(world.api, 'keyed', b'x', key, partition=partition, timestamp=time)
    await_equal('all partitions', ([5, 6, 7], None), lambda: found(exact_key='foobar'))
    expect('the partitions of both partitioners', ([5, 6], [5, 6]), found(exact_key='foobar', all_partitions='false'))
    expect('a chosen partition', ([7], None), found(exact_key='foobar', partition=7))
    for origin in ('oldest', 'newest'):
        expect('before a time', ([5, 6], None), found(until=3000, **{'from': origin}))
    expect('between two times', ([6, 7], None), found(until=3001, time=2000, **{'from': 'time'}))


def a_time_range_selects_each_record_by_its_timestamp(world):
    """Four producers with different clocks take turns."""
    times = [1000 * (1, 4, 2, 3)[n % 4] + n for n in range(200)]
    create(world.api, 'skewed', partitions=3, settings={'retention.ms': '-1'})
    world.run('produce', 'skewed', '--json', input=''.join(
        json.dumps({'key': f'k{n}', 'value': 'x', 'timestamp': time}) + '\n' for n, time in enumerate(times)))
    for more in ({'limit': 500}, {'limit': 7}, {'limit': 7, 'value': 'x'}):
        for since, query in ((2050, {'from': 'time', 'time': 2050}), (0, {'from': 'oldest'}), (0, {'from': 'newest'})):
            found, page = [], None
            while page is None or page['stopped'] != 'end':
                start = {'cursor': page['cursor']} if page else query
                page = world.api.get('/topics/skewed/messages', until=3103, **start, **more)
                found += [item['timestamp'] for item in page['items']]
            expect(f'with {query} and {more}', sorted(time for time in times if since <= time < 3103), sorted(found))


def a_key_is_placed_like_the_recent_keys(world):
    def partition(named=None, **query):
        body = {'key': 'foobar'} | ({} if named is None else {'partition': named})
        return world.api.must('POST', '/topics/placed/messages', body, **query)['partition']

    create(world.api, 'placed', partitions=12)
    expect('in an empty topic', 6, partition())
    world.run('produce', 'placed', '-K', ':', '-X', 'partitioner=consistent_random',
              input=''.join(f'member-{n}:x\n' for n in range(120)))
    expect('after keys of librdkafka', (5, 5), (partition(), partition(check_key='true')))
    expect('by a named partitioner', 6, partition(partitioner='murmur2_random'))
    expect('in a named partition', 3, partition(3))
    create(world.api, 'scattered', partitions=12)
    world.run('produce', 'scattered', '-K', ':', '-p', '1', input=''.join(f'member-{n}:x\n' for n in range(40)))
    world.api.refuses(409, 'UNKNOWN_PARTITIONER', 'POST', '/topics/scattered/messages', {'key': 'foobar'})


def a_repeated_parameter_loses_no_value(world):
    api = world.api
    create(api, 'twice', b'{"a": 1, "b": 1}', b'{"a": 2, "b": 2}', b'{"a": 3, "b": 2}')
    expect('both filters', [1], offsets(api, 'twice', where=['a = 1 or a = 2', '', 'b = 2']))
    expect('both columns', ['a', 'b'], api.get('/topics/twice/messages', columns=['a', 'b'])['columns'])
    for where, absent in (('a = 1', ['c']), ('a = 9', [])):
        expect('absent', absent, api.get('/topics/twice/messages', columns='a,c', where=where)['absent_columns'])
    expect('the same value', [2], offsets(api, 'twice', value=['3', '3']))
    for name, values in (('value', ['1', '1', '2']), ('limit', [1, 2]), ('from', ['oldest', 'newest'])):
        api.refuses(400, 'INVALID_REQUEST', 'GET', '/topics/twice/messages', **{name: values})
    api.refuses(400, 'INVALID_REQUEST', 'DELETE', '/topics/twice', purge=['true', 'false'])
    expect('the topic', [0, 1, 2], offsets(api, 'twice'))


def a_search_names_a_partition_that_old_records_hide(world):
    create(world.api, 'buried', partitions=12, settings={'retention.ms': '-1'})
    for partition, time in ((5, 2000), (6, 3000), *[(6, 1000)] * 12):
        put(world.api, 'buried', b'x', b'foobar', partition=partition, timestamp=time)
    for query in ({}, {'value': 'x'}, {'exact_key': 'foobar'}):
        page = world.api.get('/topics/buried/messages', limit=1, **query)
        expect(f'with {query}', [{'partition': 6, 'offset': 0}], page['hidden_newer'])
    page = world.api.get('/topics/buried/messages', limit=1, until=3000)
    expect('before the time of the hidden record', [], page['hidden_newer'])


def a_topic_is_emptied(world):
    api = world.api
    api.must('DELETE', '/topics/keyed/messages')
    expect('messages', [], api.read_all('keyed'))
    expect('the next offset', 2, put(api, 'keyed', b'x', partition=6)['offset'])
    create(api, 'table', settings={'cleanup.policy': 'compact'})
    put(api, 'table', b'x', b'key')
    expect_in('a compacted topic', '0 of 1', api.refuses(400, 'POLICY_VIOLATION', 'DELETE', '/topics/table/messages'))


class Registry(http.server.BaseHTTPRequestHandler):
    """Knows schema 1. It calls its server's `on_request` first."""

    def do_GET(self):
        self.server.on_request()
        known = self.headers['Authorization'] == 'Basic ' + base64.b64encode(CREDENTIALS.encode()).decode()
        body = json.dumps({'schema': CITY}).encode()
        self.send_response(401 if not known else 200 if self.path.split('?')[0] == '/schemas/ids/1' else 404)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def schemas_come_from_a_registry(world_class):
    def children():
        controller = world.pid('controller', world.api.get('/session')['controller_id'])
        return [int(pid) for path in glob.glob(f'/proc/{controller}/task/*/children')
                for pid in pathlib.Path(path).read_text(encoding='ascii').split()]

    server = http.server.HTTPServer(('127.0.0.1', 0), Registry)
    server.on_request = lambda: None
    threading.Thread(target=server.serve_forever, daemon=True).start()
    world = world_class('--controllers', '1', '--nodes', '1',
                        '--set-controller', f'console.schema.registry.url=http://127.0.0.1:{server.server_port}',
                        '--set-controller', f'console.schema.registry.basic.auth.user.info={CREDENTIALS}')
    try:
        create(world.api, 'cities', city('Zürich', 4))
        await_equal('the record', ZURICH, lambda: decoded(newest(world.api, 'cities')))
        server.on_request = lambda: os.kill(*children(), signal.SIGKILL)
        world.api.refuses(503, 'UNAVAILABLE', 'GET', '/topics/cities/messages', where='size = 4')
        expect('a page without its decoder', 'raw', newest(world.api, 'cities')['value_decoded']['form'])
        server.on_request = lambda: None
        await_equal('the next search', [0], lambda: offsets(world.api, 'cities', where='size = 4'))
        expect('children that are left', [], children())
        server.shutdown()
        server.server_close()
        reason = decoded(newest(world.api, 'cities'))
        expect(f'without the registry: {reason}', (True, False), ('registry' in reason, 'secret' in reason))
    finally:
        world.stop(keep=False)


TESTS = (schemas_come_from_their_topic, json_is_encoded, an_exact_key_and_an_end_time_narrow_a_search,
         a_time_range_selects_each_record_by_its_timestamp, a_key_is_placed_like_the_recent_keys,
         records_keep_their_meaning, a_repeated_parameter_loses_no_value,
         a_search_names_a_partition_that_old_records_hide, a_topic_is_emptied)
