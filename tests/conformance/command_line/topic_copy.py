"""`millrace topic copy` within a cluster and to another one, and the steps of tables.py and copy_hazards.py."""
import collections
import functools
import json
import os
import signal
import subprocess
import time
import zlib

import clients
import copy_hazards
import tables
from cluster import MILLRACE, NO_PROBES, wait_until
from schema_commands import MONEY, Local, order
from suite import HANG_SECONDS, HERE, command, expect, expect_in

NOW_MS = int(time.time()) * 1000


class Site(Local):
    """A cluster whose commands have a home directory of their own."""

    def __init__(self):
        super().__init__()
        self.environment = {name: value for name, value in self.environment.items() if not name.startswith('XDG_')}
        self.environment['HOME'] = self.home
        self.other = None

    @property
    def address(self):
        return f'localhost:{self.port}'

    def records(self, topic, *words):
        return [json.loads(line) for line in self.run('consume', topic, '--json', '--exit', '-q', *words).splitlines()]

    def write(self, topic, *rows):
        self.run('produce', topic, '--json', input=''.join(json.dumps(row) + '\n' for row in rows))

    def count(self, topic):
        done = subprocess.run([MILLRACE, 'consume', topic, '--exit', '-f', '.'], cwd=self.home, env=self.environment,
                              capture_output=True, timeout=HANG_SECONDS, check=False)
        return len(done.stdout)

    def partition(self, topic):
        return self.json('topic', 'describe', topic)['topics'][0]['partitions'][0]

    def setting(self, topic, name):
        return self.run('config', 'get', 'topic', topic, name).split()[-1]


def framed(schema_id, text):
    return f'\0\0\0\0{chr(schema_id)}{text}'


def add_schema(site, subject, schema, *words, suffix='avsc'):
    return site.json('schema', 'add', subject, site.file('schema.' + suffix, schema), *words)['id']


def write_changes(site, ids):
    """Fills the topic `changes`. Returns each key's committed records as (timestamp, version, text)."""
    expected = collections.defaultdict(list)
    lines = []
    for number in range(60_000):
        key, version, committed = f'key-{number * 7 % 997}', number % 2, number // 500 % 3 != 1
        text = None if number % 11 == 0 else json.dumps({'n': number, 'noise': os.urandom(40).hex()})
        lines.append([key, text and framed(ids[version], text), NOW_MS + number])
        if committed:
            expected[key].append((NOW_MS + number, version, text))
        if number % 500 == 499:
            lines.append('commit' if committed else 'abort')
    command([clients.venv_python(), '-B', os.path.join(HERE, 'clients', 'write_changes.py'), site.address, 'changes'],
            HANG_SECONDS, input=''.join(json.dumps(line) + '\n' for line in lines))
    return expected


def a_killed_copy_to_another_cluster_resumes(site):
    other = site.other
    words = ('topic', 'copy', 'changes', 'moved', '--partitions', '6')
    site.run('topic', 'create', 'changes', '-p', '3', '-c', 'retention.ms=-1')
    site.run('schema', 'level', 'changes-value', '--set', 'NONE')
    schemas = [{'type': 'object', 'properties': {'n': {'type': kind}}} for kind in ('number', 'integer')]
    expected = write_changes(site, [add_schema(site, 'changes-value', each, suffix='json') for each in schemas])
    # The node pauses the connection, and handles its further requests after the command has been killed.
    other.run('quota', 'set', 'client-id:killed', 'produce=40KB/s')
    site.run('profile', 'add', 'throttled', '--bootstrap', other.address, '-X', 'client.id=killed',
             '-X', 'batch.size=16384', '-X', 'max.request.size=100000')
    with site.running(*words, '--to-profile', 'throttled') as process:
        wait_until('the first records', HANG_SECONDS, lambda: other.count('moved') > 0 or process.poll() is not None)
        expect('the output of a copy that has ended', None, process.poll() and process.stdout.read())
        words += ('--to-profile', 'other')
        site.says(1, 'another copy to this target is running', *words)
        process.kill()
    total = sum(map(len, expected.values()))
    result = site.json(*words)
    expect(f'the result {result}', (total, 'consistent_random', True),
           (result['copied'], result['partitioner'], 0 < result['copied_now'] < total))
    ids = [add_schema(other, 'moved-value', each, suffix='json') for each in schemas]
    found = collections.defaultdict(list)
    by_partition = collections.defaultdict(list)
    for row in map(json.loads, command([clients.needs('kcat', 'kcat'), '-b', other.address, '-C', '-t', 'moved', '-e',
                                        '-q', '-J'], HANG_SECONDS).splitlines()):
        expect('the partition and header', (zlib.crc32(row['key'].encode()) % 6, ['at', str(row['ts'])]),
               (row['partition'], row['headers']))
        found[row['key']].append((row['ts'], row['payload']))
        by_partition[row['partition']].append(f'{row["partition"]} {row["payload"] or "null"}')
    expect('equal records for each key', True, found == {
        key: [(at, text and framed(ids[version], text)) for at, version, text in rows]
        for key, rows in expected.items()})
    read = command([*clients.transact('java'), other.address, 'read', 'moved', '6', 'read_uncommitted'], HANG_SECONDS)
    expect('equal records in Java', True, [line for index in range(6) for line in by_partition[index]] ==
           sorted(read.rstrip('\n').split('\n'), key=lambda line: line[0]))
    wait_until('the end of the killed connection', HANG_SECONDS, lambda: 'killed' not in other.run('client', 'ls'))
    expect('records after its last request', total, other.count('moved'))
    expect('the retention', '-1', other.setting('moved', 'retention.ms'))
    expect('records of a repetition', 0, site.json(*words)['copied_now'])


def unreplicated_records_are_not_sent_again(site):
    words = ('topic', 'copy', 'numbers', 'stalled')
    numbers = [str(number) for number in range(100)]
    site.run('topic', 'create', 'numbers', 'stalled', '-p', '1', '-r', '2')
    leader = site.partition('stalled')['leader']
    members = {member['id']: member for member in site.json('dev', 'status')['members']}
    site.run('produce', 'numbers', input='\n'.join(numbers))
    log = os.path.join(site.home, '.local', 'data', f'node-{leader}', 'stalled-0', '0' * 20 + '.log')
    # The follower's leadership of the source would stall the reading instead.
    site.run('move', 'apply', '-', input=json.dumps(
        {'version': 1, 'partitions': [{'topic': 'numbers', 'partition': 0, 'replicas': [leader]}]}))
    wait_until('the move', HANG_SECONDS, lambda: site.partition('numbers')['replicas'] == [leader])
    alone = ('--bootstrap', f'localhost:{site.port + 1000 * (leader - 1)}', '--keep-schema-ids')
    os.kill(members[3 - leader]['pid'], signal.SIGSTOP)
    try:
        with site.running(*words, *alone) as process:
            wait_until('the append', HANG_SECONDS, lambda: os.path.exists(log) and os.path.getsize(log) > 0)
            process.kill()
        site.says(1, 'not replicated yet', *words, *alone, '--timeout', '1')
    finally:
        os.kill(members[3 - leader]['pid'], signal.SIGCONT)
    site.run(*words)
    expect('the records', numbers, site.run('consume', 'stalled', '--exit', '--quiet').split())


def keys_of_a_grown_topic_keep_their_order(site):
    keys = [f'key-{number}' for number in range(40)]
    site.run('topic', 'create', 'grown', '-p', '2', '-c', 'message.timestamp.type=LogAppendTime')
    for value in ('old', 'new'):
        site.run('produce', 'grown', '-K:', '-Xpartitioner=murmur2', input=''.join(f'{key}:{value}\n' for key in keys))
        if value == 'old':
            site.run('topic', 'grow', 'grown', '-p', '5', '--yes')
    words = ('topic', 'copy', 'grown', 'even', '--partitions', '4')
    site.says(1, 'follow no single known partitioner', *words)
    site.run(*words, '--partitioner', 'murmur2_random')
    site.run('topic', 'create', 'direct', '-p', '4')
    site.run('produce', 'direct', '-K:', input=''.join(f'{key}:{value}\n' for value in ('old', 'new') for key in keys))

    def by_key(topic, *members):
        return [[row[name] for name in ('key', 'payload', *members)]
                for row in sorted(site.records(topic), key=lambda row: row['key'])]

    expect('places and order', by_key('direct', 'partition'), by_key('even', 'partition'))
    expect('timestamps', sorted(by_key('grown', 'ts')), sorted(by_key('even', 'ts')))
    site.says(1, 'would replace', 'topic', 'copy', 'direct', 'grown', '--append', '--partitioner', 'murmur2_random')


def a_selection_is_copied_and_continued(site):
    words = ('topic', 'copy', 'sales', 'large', '--where', 'total >= 5', '--from', f's@{NOW_MS + 2}')
    rows = [{'value': {'total': total}, 'timestamp': NOW_MS + at} for total, at in ((9, 3), (8, 1), (1, 4), (7, 2))]
    site.run('topic', 'create', 'sales', '-p', '1')
    site.write('sales', *rows)
    site.run(*words)
    site.write('sales', {'value': {'total': 6}, 'timestamp': NOW_MS + 9})
    expect('new records', 1, site.json(*words)['copied_now'])
    expect('totals', [9, 7, 6], [json.loads(row['payload'])['total'] for row in site.records('large')])
    site.says(1, '--append', 'topic', 'copy', 'sales', 'large')
    site.says(1, 'the same topic', 'topic', 'copy', 'sales', 'sales')
    site.says(1, 'exists, and has 1', *words, '--partitions', '2')
    site.run('topic', 'empty', 'large', '--yes')
    expect('records after emptying', 3, site.json(*words)['copied_now'])


def restored_records_replace_no_newer_ones(site):
    site.run('topic', 'create', 'saved', 'live', '-p', '2', '-c', 'cleanup.policy=compact')
    site.write('saved', *({'key': key, 'value': 'old', 'timestamp': NOW_MS} for key in 'abc'))
    site.write('live', {'key': 'a', 'value': 'new', 'timestamp': NOW_MS + 1},
               {'key': 'b', 'value': None, 'timestamp': NOW_MS + 1})
    for superseded in (2, 0):
        expect('superseded', superseded, site.json('topic', 'copy', 'saved', 'live', '--append')['superseded'])
    expect('the table', [('a', 'new'), ('b', None), ('c', 'old')],
           sorted((row['key'], row['payload']) for row in site.records('live')))
    site.run('topic', 'copy', 'saved', 'live', '--overwrite', '--key', 'b')
    expect('a wrong tombstone', [None, 'old'], [row['payload'] for row in site.records('live', '--key', 'b')])
    site.run('topic', 'copy', 'live', 'erased', '--where', 'key != "b"')
    expect('the keys of the others', ['a', 'c'], sorted(row['key'] for row in site.records('erased')))


def schemas_follow_their_records(site):
    other = site.other
    site.run('topic', 'create', 'orders', '-p', '3')
    add_schema(site, 'money', MONEY)
    add_schema(site, 'orders-value', order(total='Money'), '--reference', 'Money=money:1')
    add_schema(site, 'orders-key', '"string"')
    add_schema(site, 'shop.Note', {'type': 'record', 'name': 'Note', 'fields': [{'name': 'text', 'type': 'string'}]})
    add_schema(other, 'money', {**MONEY, 'fields': [{'name': 'cents', 'type': 'int'}]})
    lines = ''.join(f'"key-{number}"|{{"total":{{"cents":{number}}}}}\n' for number in range(20))
    options = ('--encode', '--key-subject', 'orders-key', '-K|')
    site.run('produce', 'orders', *options, input=lines)
    site.run('produce', 'orders', '--subject', 'shop.Note', input='{"text":"a note"}')
    site.write('orders', {'value': {'base64': 'AAAAAAEAAAA='}})  # an integer that begins like schema 1
    site.run('topic', 'copy', 'orders', 'orders', '--to-profile', 'other')
    expect('decoded records', *(sorted(each.run('consume', 'orders', '--decode', '-K|', '--exit', '-q').splitlines())
                                for each in (site, other)))
    site.says(1, 'have replaced', 'topic', 'copy', 'orders', 'orders', '--to-profile', 'other', '--keep-schema-ids')
    expect_in('subjects', 'shop.Note', other.subjects())
    other.run('produce', 'orders', *options, '-Xpartitioner=murmur2', input=lines)
    places = {(row['key'], row['partition']) for row in other.records('orders', '--decode') if row['key']}
    expect('places of the keys', 20, len(places))
    site.run('topic', 'copy', 'orders', 'renamed')
    expect('records in the same cluster', *(sorted(site.run('consume', topic, '-f%p %k %s\\n', '-e', '-q').split('\n'))
                                            for topic in ('orders', 'renamed')))
    expect('subjects of a renamed topic', True, {'renamed-key', 'renamed-value'} <= set(site.subjects()))


def run(suite):
    site = Site()
    site.other = Site()
    try:
        site.begin('--nodes=2', '--registry', '--set=log.cleaner.backoff.ms=100', '--set-controller', NO_PROBES)
        site.other.begin('--nodes=1', '--registry')
        site.run('profile', 'add', 'other', '--bootstrap', site.other.address)
        for step in (*tables.STEPS, a_killed_copy_to_another_cluster_resumes, keys_of_a_grown_topic_keep_their_order,
                     a_selection_is_copied_and_continued, restored_records_replace_no_newer_ones,
                     schemas_follow_their_records, *copy_hazards.STEPS, unreplicated_records_are_not_sent_again):
            suite.test(step.__name__, functools.partial(step, site))
    finally:
        site.other.stop()
        site.stop()
