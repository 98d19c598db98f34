"""The HTTP API on a cluster without authentication: every operation, its limits, the manual's examples, and
what it shows when servers stop."""
import base64
import gzip
import json
import os
import re
import select
import signal
import socket
import subprocess
import tempfile
import threading
import time
import urllib.parse

import batch
import clients
import http_api_groups
import http_api_mirrors
import http_api_records
import http_api_tiering
from api_client import Api, content
from cluster import MILLRACE, NO_PROBES, Cluster, await_equal, wait_until
from freezing import freeze
from lag_agreement import all_tools_agree_on_lag_and_resets
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, ROOT, command, expect, expect_in
from transactions import TRANSACTIONAL
from wire import Connection
from wording import a_working_node_is_online_everywhere, changes_say_what_they_delete

ODD = [b'<script>alert(1)</script>', b'\x1b[2J\x00\x7f', b'\xff\xfe\xc0', '\u2028"\\é'.encode(), b'', None]


class World(Cluster):
    def __init__(self, *options):
        super().__init__(directory=tempfile.mkdtemp(prefix='api-', dir=BUILD))
        self.own = True
        report = json.loads(self.dev('up', '-o', 'json', '--port', str(cluster_port()), '--set',
                                     'group.initial.rebalance.delay.ms=0', '--set',
                                     'group.streams.initial.rebalance.delay.ms=0', *options))
        self.api = Api(urllib.parse.urlsplit(report['console']).port)

    def run(self, *words, **options):
        return command([MILLRACE, '-b', self.bootstrap, *words], HANG_SECONDS, **options)

    def api_of(self, number, role='controller'):
        with open(os.path.join(self.directory, f'{role}-{number}.properties'), encoding='utf-8') as file:
            return Api(int(re.search(r'^http.port=(\d+)', file.read(), re.MULTILINE)[1]))

    def pid(self, role, number):
        with open(os.path.join(self.directory, f'{role}-{number}.pid'), encoding='utf-8') as file:
            return int(file.read().split()[0])

    def await_verdict(self, part, api=None):
        wait_until(f'the verdict "{part}"', HANG_SECONDS, lambda: part in (api or self.api).get('/overview')['verdict'])


def files_are_served(world):
    api = world.api
    expect_in('the page for a scraper', '/metrics', api.raw('GET', '/')[2].decode())
    for path, name in (('/', 'index.html'), ('/console.js', 'console.js'), ('/console.css', 'console.css')):
        code, headers, body = api.raw('GET', path, headers={'Accept': 'text/html', 'Accept-Encoding': 'gzip'})
        with open(os.path.join(ROOT, 'controller', 'console', 'web', 'dist', name), 'rb') as file:
            expect(f'{path} is the committed file', (200, True), (code, gzip.decompress(body) == file.read()))
        expect_in('the policy', "default-src 'none'", headers['Content-Security-Policy'])
        expect('a cached file', 304,
               api.raw('GET', path, headers={'Accept': 'text/html', 'If-None-Match': headers['ETag']})[0])


def manual_examples_run(world):
    clients.needs('curl', 'curl')
    with open(os.path.join(ROOT, 'docs', 'http-api.md'), encoding='utf-8') as file:
        script = ''.join(re.findall(r'```sh\n(.*?)```', file.read(), re.DOTALL))
    output = command(['sh', '-ec', script.replace(':9645/', f':{world.api.port}/')], HANG_SECONDS)
    expect('times that the message was read', 2, output.count('"data":"2 lamps"'))
    expect_in('the lag', '"lag":1,', output)


def topics_are_listed_and_changed(world):
    for controller in world.members('controller'):  # a standby shows its own changes at once, too
        api = world.api_of(controller)
        api.must('POST', '/topics', {'name': f'list-{controller}', 'partitions': controller % 10})
        expect('the new topic', controller % 10, api.get(f'/topics/list-{controller}')['topic']['partitions'])
    api = world.api
    expect('all three', 3, api.get('/topics', search='list-', limit=1)['total'])
    expect('a page', ['list-102'], api.column('/topics', 'name', search='LIST-', sort='partitions', order='desc',
                                              offset=1, limit=1))
    api.refuses(409, 'TOPIC_ALREADY_EXISTS', 'POST', '/topics', {'name': 'list-101'})
    api.refuses(400, 'INVALID_REQUEST', 'POST', '/topics', {'name': 'x', 'partitons': 3})
    api.refuses(404, 'NOT_FOUND', 'DELETE', '/topics/list-101%00x')
    api.must('POST', '/topics/list-101/partitions', {'count': 4, 'validate_only': True})
    api.must('POST', '/topics/list-101/partitions', {'count': 4})
    expect('partitions', [0, 1, 2, 3], api.column('/topics/list-101/partitions', 'partition'))
    api.must('PATCH', '/topics/list-101/settings', {'settings': {'retention.ms': '5000'}})
    api.must('PATCH', '/nodes/1/settings', {'settings': {'log.retention.bytes': '123456789'}})
    for path, wanted in (('/topics/list-101/settings', ('retention.ms', '5000', 'topic')),
                         ('/nodes/1/settings', ('log.retention.bytes', '123456789', 'node'))):
        wait_until(f'{wanted} first in {path}', HANG_SECONDS, lambda p=path, w=wanted: w == tuple(
            api.get(p, sort='source')['items'][0][key] for key in ('name', 'value', 'source')))
    api.must('DELETE', '/topics/list-101')
    api.refuses(404, 'UNKNOWN_TOPIC_OR_PARTITION', 'GET', '/topics/list-101')


def every_controller_shows_a_change_of_the_command(world):
    """A standby learns of a commit only with the next heartbeat."""
    for number, controller in enumerate([*world.members('controller')] * 4):
        api, name = world.api_of(controller), f'at-once-{number}'
        world.run('topic', 'create', name, '-p', '1')
        expect('the new topic', 1, api.get(f'/topics/{name}')['topic']['partitions'])
        world.run('topic', 'delete', name, '--yes')
        api.refuses(404, 'UNKNOWN_TOPIC_OR_PARTITION', 'GET', f'/topics/{name}')


def odd_bytes_survive(world):
    api = world.api
    api.must('POST', '/topics', {'name': 'odd', 'partitions': 1})
    for data in ODD:
        text = None if data is None else base64.b64encode(data).decode()
        api.must('POST', '/topics/odd/messages',
                 {'encoding': 'base64', 'key': text, 'value': text, 'headers': [{'key': '<b>\n', 'value': text}]})
    messages = api.read_all('odd', **{'from': 'oldest'})
    for part in (lambda m: m['key'], lambda m: m['value'], lambda m: m['headers'][0]['value']):
        expect('the bytes', ODD, [content(part(message)) for message in messages])
    expect('a search for bytes', [2], [message['offset'] for message in api.read_all('odd', value=b'\xff\xfe')])
    cut = api.read_all('odd', value='é', max_bytes=6)[0]['value']
    expect('a value cut inside a character', ('utf8', '\u2028"\\', 7, True), tuple(cut.values()))
    for name in (b'../a b&c=%41+\x1b<i>', b'\xff\x00group'):
        api.must('POST', '/group/offsets', {'topic': 'odd', 'to': 'latest', 'apply': True}, id=name)
        query_id = urllib.parse.quote(name, safe='')
        wait_until('the group', HANG_SECONDS, lambda q=query_id: q in api.column('/groups', 'query_id'))
        api.must('DELETE', '/group', id=name)
        api.refuses(404, 'GROUP_ID_NOT_FOUND', 'GET', '/group', id=name)


def the_command_and_the_api_take_each_others_messages(world):
    def read(topic):
        lines = world.run('consume', topic, '--json', '--exit').split('\n')[:-1]
        return [{name: record[name] for name in ('key', 'payload', 'headers')} for record in map(json.loads, lines)]

    originals = read('odd')
    for topic in ('from-api', 'from-command'):
        world.api.must('POST', '/topics', {'name': topic, 'partitions': 1})
    messages = world.api.read_all('odd', **{'from': 'oldest'})
    world.run('produce', 'from-api', '--json', input=''.join(json.dumps(message) + '\n' for message in messages))
    for record in originals:
        world.api.must('POST', '/topics/from-command/messages',
                       {'key': record['key'], 'value': record['payload'], 'headers': record['headers']})
    expect('the copies', [originals] * 2, [read('from-api'), read('from-command')])


def reads_name_an_open_transaction(world):
    def ask_everybody(api, version, done, **fields):
        for address in world.bootstrap.split(','):
            with Connection(address) as node:
                node.ask('FindCoordinator', 3, key='slow', key_type=1)
                if done(response := node.ask(api, version, transactional_id='slow', **fields)):
                    return response
        return None

    def appended(response):
        return response['responses'][0]['partition_responses'][0]['error_code'] == 0

    def warnings(*words, code=0):
        done = subprocess.run([MILLRACE, '-b', world.bootstrap, 'consume', 'withheld', *words], capture_output=True,
                              text=True, timeout=HANG_SECONDS, check=False)
        expect(f'exit code: {done.stderr}', code, done.returncode)
        return done.stderr

    world.api.must('POST', '/topics', {'name': 'withheld', 'partitions': 1})
    world.run('produce', 'withheld', input='first\n')
    expect('a warning without a transaction', False, 'transaction' in warnings('--exit'))
    producer = wait_until('a producer id', HANG_SECONDS, lambda: ask_everybody(
        'InitProducerId', 4, lambda response: response['error_code'] == 0, transaction_timeout_ms=60000,
        producer_id=-1, producer_epoch=-1))
    data = batch.build([b'open'], producer_id=producer['producer_id'], epoch=producer['producer_epoch'], sequence=0,
                       attributes=TRANSACTIONAL)
    wait_until('the append', HANG_SECONDS, lambda: ask_everybody(
        'Produce', 12, appended, acks=-1, timeout_ms=5000,
        topic_data=[{'name': 'withheld', 'partition_data': [{'index': 0, 'records': data}]}]))
    world.run('produce', 'withheld', input='last\n')
    for words in (['--exit'], ['--from', 'e@2999-01-01'], ['--exit', '--group', 'exporter']):
        expect_in(f'consume {words}', 'transaction withholds offsets 1 to 2 of withheld-0',
                  warnings(*words, '--timeout', '5', code=1))
    world.run('queue', 'create', 'withheld', '--if-not-exists')
    expect_in('a queue', 'transaction withholds offsets 1 to 2 of withheld-0', warnings('--queue', '--exit'))
    withheld = [{'partition': 0, 'withheld_records': 2}]
    for isolation, expected in (('read_committed', withheld), ('read_uncommitted', [])):
        page = world.api.get('/topics/withheld/messages', isolation=isolation)
        expect(f'open transactions with {isolation}', expected, page['open_transactions'])
    expect('the marks', [None, 'open', None], [message['transaction'] for message in page['items']])
    expect('open transactions, whose records may precede the end time', withheld, world.api.get(
        '/topics/withheld/messages', isolation='read_committed', until=1)['open_transactions'])


def messages_are_paged_searched_and_tailed(world):
    api = world.api
    api.must('POST', '/topics', {'name': 'pages', 'partitions': 5})
    world.run('produce', 'pages', '-K', ':', '-X', 'compression.type=zstd',
              input=''.join(f'k{n}:value {n}\n' for n in range(3000)))
    for origin in ('newest', 'oldest'):
        for query, wanted in (({'limit': 500}, range(3000)), ({'limit': 7, 'value': ' 29'}, [29, *range(290, 300),
                                                                                            *range(2900, 3000)])):
            found = [int(m['key']['data'][1:]) for m in api.read_all('pages', **query, **{'from': origin})]
            expect(f'the messages from {origin} with {query}', list(wanted), sorted(found))
    page = wait_until('a search that its time limit does not cut short', HANG_SECONDS,
                      lambda: (found := api.get('/topics/pages/messages', key='none'))['stopped'] != 'time' and found)
    expect('a search in vain', (3000, 0, 'end'), (page['scanned_records'], page['remaining_records'], page['stopped']))
    later = int(time.time() * 1000) + 60000
    produced = api.must('POST', '/topics/pages/messages', {'key': 'k7', 'value': 'new', 'timestamp': later})
    expect('the partition of a key', {produced['partition']},
           {m['partition'] for m in api.read_all('pages', key='k7') if m['key']['data'] == 'k7'})
    for query in ({'cursor': page['tail_cursor']}, {'from': 'time', 'time': later}, {'limit': 1},
                  {'from': 'offset', 'offset': produced['offset'], 'partition': produced['partition']}):
        await_equal(f'the new message by {query}', [later],
                    lambda q=query: api.column('/topics/pages/messages', 'timestamp', **q))
    api.refuses(400, 'INVALID_REQUEST', 'GET', '/topics/pages/messages', cursor='f1.2.3.4.5.6')
    api.refuses(400, 'INVALID_REQUEST', 'GET', '/topics/pages/messages', offset=3)


def assignments(api, group):
    return [member['assignment'] for member in api.get('/group', id=group)['members']]


def groups_show_lag_and_are_reset(world):
    api = world.api
    api.must('POST', '/topics', {'name': 'lagged', 'partitions': 1})
    hour_ago = int(time.time() * 1000) - 3600000
    for number in range(10):
        api.must('POST', '/topics/lagged/messages', {'value': 'x', 'timestamp': hour_ago + number})
    for body, offset in (({'to': 'latest'}, 10), ({'to': 'time', 'value': hour_ago + 4}, 4),
                         ({'to': 'offset', 'value': 2 ** 62}, 10), ({'to': 'shift', 'value': -3}, 7)):
        result = api.must('POST', '/group/offsets', {**body, 'topic': 'lagged', 'apply': True}, id='slow')
        expect(f'the offset after {body}', offset, result['items'][0]['new_offset'])
    result = api.must('POST', '/group/offsets', {'to': 'latest'}, id='slow')
    expect('dropped by a reset to the end', 3, result['items'][0]['dropped'])
    expect('the offset after a preview', [7], api.column('/group/offsets', 'committed', id='slow'))
    wait_until('the lag in the list', HANG_SECONDS, lambda: api.column('/groups', 'lag', topic='lagged') == [3])
    await_equal('hours of lag', [1], lambda: [int((group['lag_seconds'] or 0) + 1) // 3600
                                              for group in api.get('/overview')['lagging_groups'][:1]])
    whole = {'topic': 'lagged', 'partitions': [0]}
    with subprocess.Popen([MILLRACE, '-b', world.bootstrap, 'consume', 'lagged', '--group', 'slow'],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as member:
        try:
            wait_until('the member', HANG_SECONDS, lambda: assignments(api, 'slow') == [[whole]])
            api.refuses(409, 'NON_EMPTY_GROUP', 'POST', '/group/offsets', {'to': 'earliest', 'apply': True}, id='slow')
            api.refuses(409, 'NON_EMPTY_GROUP', 'DELETE', '/group', id='slow')
        finally:
            member.terminate()


def a_reset_of_a_queue_says_what_it_drops(world):
    def millrace(*words, text=''):
        subprocess.run([MILLRACE, '-b', world.bootstrap, *words], input=text, capture_output=True, text=True,
                       timeout=HANG_SECONDS, check=True)

    def dropped(**body):
        return world.api.must('POST', '/group/offsets', body, id='reminders')['items'][0]['dropped']

    millrace('queue', 'create', 'reminders', '--partitions', '1')
    millrace('produce', 'reminders', '--delay', '1h', text='later\n')
    millrace('produce', 'reminders', text='now\n')
    millrace('consume', 'reminders', '--queue', '--count', '1')
    expect('dropped by a reset backwards', 0, dropped(to='shift', value=-1, apply=True))
    expect('dropped by a reset to the end', 2, dropped(to='latest', apply=True))
    millrace('queue', 'delete', 'reminders', '--yes')


def newer_kinds_of_group_show_their_members(world):
    topology = {'subtopologies': [{'subtopology_id': '0', 'source_topics': ['lagged']}]}
    joins = {'consumer': ('ConsumerGroupHeartbeat', {'subscribed_topic_names': ['lagged'], 'topic_partitions': []}),
             'streams': ('StreamsGroupHeartbeat', {'topology': topology, 'process_id': 'p', 'active_tasks': [],
                                                   'standby_tasks': [], 'warmup_tasks': []})}

    def join(kind):
        request, fields = joins[kind]
        for address in world.bootstrap.split(','):  # all but the coordinator refuse, and so does one that is loading
            with Connection(address) as node:
                if node.ask(request, group_id=kind, member_id='m' * 22, rebalance_timeout_ms=60000,
                            **fields)['error_code'] == 0:
                    return assignments(world.api, kind)
        return None

    for kind in joins:
        await_equal(f'the {kind} assignment', [[{'topic': 'lagged', 'partitions': [0]}]], lambda k=kind: join(k))
        expect('the type', kind, world.api.get('/group', id=kind)['group']['type'])


def transactions_are_listed(world):
    def started():
        for address in world.bootstrap.split(','):
            with Connection(address) as node:
                node.ask('FindCoordinator', 3, key='payments', key_type=1)
                if node.ask('InitProducerId', 4, transactional_id='payments', transaction_timeout_ms=5000,
                            producer_id=-1, producer_epoch=-1)['error_code'] == 0:
                    return True
        return False

    wait_until('a producer id', HANG_SECONDS, started)
    wait_until('the transaction', HANG_SECONDS, lambda: world.api.column('/transactions', 'timeout_ms') == [5000])


def a_reassignment_shows_its_time_left(world):
    api = world.api
    api.must('POST', '/topics', {'name': 'moved', 'partitions': 1, 'replication_factor': 1, 'settings': {
        'leader.replication.throttled.replicas': '*', 'follower.replication.throttled.replicas': '*'}})
    world.run('produce', 'moved', input=('x' * 9999 + '\n') * 5000)
    owner = api.column('/topics/moved/partitions', 'leader')[0]
    api.must('PATCH', f'/nodes/{owner}/settings', {'settings': {'leader.replication.throttled.rate': '1000000'}})
    move = {'topic': 'moved', 'partition': 0, 'replicas': [owner % 3 + 1]}
    api.must('POST', '/reassignments', {**move, 'force': True})
    row = wait_until('the time left', HANG_SECONDS,
                     lambda: [row for row in api.get('/reassignments')['items'] if row['seconds_left']])[0]
    expect(f'progress in {row}', True, 0 < row['copied_bytes'] < 50_000_000 < row['total_bytes'])
    await_equal('work in progress', ['reassignment'], lambda: [row['kind'] for row in api.get('/overview')['work'][:1]])
    api.must('POST', '/reassignments', {**move, 'replicas': None})
    await_equal('reassignments after the cancellation', 0, lambda: api.get('/reassignments')['total'])
    wait_until('the plotted bytes', HANG_SECONDS,
               lambda: sum(filter(None, api.get('/series')['bytes_in_per_second'])) > 25_000_000)
    api.must('DELETE', '/topics/moved')


def acl_files_need_an_authorizer(world):
    world.api.refuses(409, 'SECURITY_DISABLED', 'GET', '/acls/export')
    world.api.refuses(409, 'SECURITY_DISABLED', 'POST', '/acls/import', {'acls': []})


def other_sites_are_refused(world):
    port = world.api.port
    for headers in ({'Host': f'other.example:{port}'}, {'Origin': 'http://other.example'}, {'Origin': 'null'},
                    {'Origin': f'http://127.0.0.1:{port + 1}'}, {'Sec-Fetch-Site': 'same-site'}):
        Api(port, **headers).refuses(403, 'FOREIGN_ORIGIN', 'POST', '/topics', {'name': 'forged'})
        Api(port, **headers).refuses(403, 'FOREIGN_ORIGIN', 'GET', '/topics')
    expect('a form', 415,
           world.api.raw('POST', '/api/v1/topics', '{"name":"forged"}', {'Content-Type': 'text/plain'})[0])
    expect('metrics by any name', 200, Api(port, Host='other.example').raw('GET', '/metrics')[0])
    Api(port, Host=f'localhost:{port}', Origin=f'http://localhost:{port}').get('/topics')
    expect('topics', [], world.api.column('/topics', 'name', search='forged'))
    expect('access through a proxy', 'metrics', Api(port, Forwarded='for=192.0.2.1').get('/session')['access'])


def large_and_deep_bodies_are_refused(world):
    with socket.create_connection(('127.0.0.1', world.api.port), HANG_SECONDS) as peer:
        peer.sendall(b'POST /api/v1/topics HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2097153\r\n\r\n')
        expect_in('the response before any of the body', b' 413 ', peer.recv(4096))
    for body in ('[' * 65 + ']' * 65, '[' * 2_000_000, '[' + '0,' * 1_000_000 + '0]'):
        expect('status', 413, world.api.raw('POST', '/api/v1/topics', body, {'Content-Type': 'application/json'})[0])
    world.api.refuses(413, 'MESSAGE_TOO_LARGE', 'POST', '/topics/odd/messages', {'value': 'x' * 1_500_000})


def a_hung_node_leaves_partial_results(world):
    api = world.api
    codes = []
    readers = [threading.Thread(target=lambda: codes.append(api.ask('GET', '/topics/pages/messages')[0]))
               for _ in range(24)]
    freeze(world.pid('node', 3))
    try:
        for reader in readers:
            reader.start()
        wait_until('reads to be turned away', HANG_SECONDS, lambda: 429 in codes)
        expect('a probe', 200, api.raw('GET', '/livez')[0])
        wait_until('the list', HANG_SECONDS, lambda: api.ask('GET', '/topics')[0] == 200)
        for reader in readers:
            reader.join()
        expect('the reads\' statuses', {200, 429}, set(codes))
        world.await_verdict('node 3')
    finally:
        os.kill(world.pid('node', 3), signal.SIGCONT)
    world.await_verdict('Healthy')


def probes_pass_idle_and_unfinished_requests(world):
    idle = [world.api.connect() for _ in range(16)]
    uploads = []
    try:
        for connection in idle:
            connection.request('GET', '/api/v1/session')
            connection.getresponse().read()
        expect('at most 8 idle connections', True, sum(each.sock is not None for each in idle) <= 8)
        for _ in range(40):  # more than the listener's 32 connections
            uploads.append(socket.create_connection(('127.0.0.1', world.api.port), HANG_SECONDS))
            uploads[-1].sendall(b'POST /api/v1/topics HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n')
        expect('a probe', 200, world.api.raw('GET', '/livez')[0])
        expect('a request to the API', 200, world.api.ask('GET', '/session')[0])
        expect('some unfinished uploads were closed', True, bool(select.select(uploads, [], [], 0)[0]))
    finally:
        for connection in idle + uploads:
            connection.close()


def resets_leave_pauses_between_samples(world):
    begun = time.monotonic()
    for _ in range(5):
        world.api.must('POST', '/group/offsets', {'topic': 'odd', 'to': 'latest', 'apply': True}, id='often')
    expect('four pauses of a quarter second', True, time.monotonic() - begun >= 0.99)


def failures_are_explained(world):
    api = world.api
    api.must('POST', '/topics', {'name': 'single', 'partitions': 3, 'replication_factor': 1})
    api.must('POST', '/group/offsets', {'topic': 'single', 'to': 'earliest', 'apply': True}, id='stranded')
    wait_until('the lag', HANG_SECONDS, lambda: api.column('/groups', 'lag', search='stranded') == [0])
    http_api_groups.a_redrive_outlasts(world, lambda: world.kill('node', 2))
    world.await_verdict('node 2 is fenced; 1 partition is offline')
    await_equal('states', ['online', 'down', 'online'], lambda: api.column('/nodes', 'state'))
    await_equal('the worst topic', ['single'],
                lambda: api.column('/topics', 'name', sort='health', order='desc', limit=1))
    wait_until('an unknown lag', HANG_SECONDS, lambda: api.column('/groups', 'lag', search='stranded') == [None])
    await_equal('sums with a missing part', [None, None, True, True],
                lambda: [(topics := api.get('/topics', search='single'))['items'][0]['messages'],
                         topics['items'][0]['max_lag'], topics['incomplete'], api.get('/groups')['incomplete']])
    await_equal('a partial read', ('unavailable', 1),
                lambda: ((page := api.get('/topics/single/messages'))['stopped'], len(page['unavailable'])))
    group = api.get('/groups', search='stranded')['items'][0]
    expect('the known part of the lag', (0, 1), (group['known_lag'], group['unknown_partitions']))
    expect_in('a reset without a leader', 'has no leader',
              api.ask('POST', '/group/offsets', {'to': 'latest'}, id='stranded')[1]['message'])
    wait_until('the event', HANG_SECONDS, lambda: api.get('/overview')['reasons'][0]['since'])
    world.kill('controller', 102)
    world.await_verdict('controller 102 does not respond')
    world.await_verdict('controller 102 does not respond', Api(api.port, Forwarded='for=192.0.2.1'))
    wait_until('the voter beside the node in the verdict of the command', HANG_SECONDS,
               lambda: 'controller 102 does not respond' in subprocess.run(
                   [MILLRACE, '-b', world.bootstrap, 'status'], capture_output=True, text=True, timeout=HANG_SECONDS,
                   check=False).stdout)
    world.kill('controller', 103)
    world.await_verdict('no controller is active')
    await_equal('the leader', None, lambda: api.get('/quorum')['leader'])
    await_equal('what is said of restarts', {None}, lambda: set(api.column('/nodes', 'restart_blockers')))
    await_equal('the session', True, lambda: api.get('/session')['no_quorum'])
    api.refuses(503, 'NOT_CONTROLLER', 'POST', '/topics', {'name': 'late'})
    api.refuses(503, 'NOT_CONTROLLER', 'POST', '/queue/redrive', {}, id='outlasting')
    expect_in('topics', 'single', api.column('/topics', 'name', search='single'))
    world.kill('node', 1)
    world.kill('node', 3)
    await_equal('states without a node', False, lambda: 'online' in api.column('/nodes', 'state'))
    api.refuses(503, 'COORDINATOR_NOT_AVAILABLE', 'GET', '/group', id='stranded')
    expect('settings without a node', True, api.get('/topics/single/settings')['incomplete'])
    await_equal('groups without a node', (0, True), lambda: ((page := api.get('/groups'))['total'], page['incomplete']))


def run(suite):
    suite.test('schemas come from a registry', http_api_records.schemas_come_from_a_registry, World)
    world = World('--set', NO_PROBES, *http_api_mirrors.SETTINGS)
    try:
        for test in (files_are_served, manual_examples_run, topics_are_listed_and_changed,
                     every_controller_shows_a_change_of_the_command, odd_bytes_survive,
                     messages_are_paged_searched_and_tailed, groups_show_lag_and_are_reset,
                     a_reset_of_a_queue_says_what_it_drops, newer_kinds_of_group_show_their_members,
                     transactions_are_listed, changes_say_what_they_delete, a_working_node_is_online_everywhere,
                     the_command_and_the_api_take_each_others_messages, reads_name_an_open_transaction,
                     all_tools_agree_on_lag_and_resets, http_api_mirrors.mirrors_are_promoted,
                     http_api_groups.the_lag_table_names_owners_and_transactions,
                     http_api_groups.dead_letters_are_explained_and_returned,
                     http_api_groups.concurrent_requests_return_a_dead_letter_once,
                     http_api_groups.a_queue_takes_long_jobs_and_many_resolved_letters,
                     http_api_groups.a_returned_letter_keeps_what_is_not_corrected,
                     http_api_tiering.tiering_is_shown, *http_api_records.TESTS, acl_files_need_an_authorizer,
                     a_reassignment_shows_its_time_left, other_sites_are_refused, large_and_deep_bodies_are_refused,
                     probes_pass_idle_and_unfinished_requests, resets_leave_pauses_between_samples,
                     a_hung_node_leaves_partial_results, failures_are_explained):
            suite.test(test.__name__.replace('_', ' '), test, world)
    finally:
        world.stop(keep=False)
