"""`millrace queue`, `consume --queue`, share groups in `millrace group`, their ACLs and quotas, and the manual."""
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import time
import uuid

import clients
import topics
import wire
from cluster import MILLRACE, NO_PROBES, Cluster, wait_until
from freezing import freeze
from guarded_cluster import NODE, GuardedCluster
from queue_support import DELETING, ask_coordinator, millrace, needs_additions
from suite import BUILD, HANG_SECONDS, ROOT, command, expect, expect_in


def result(cluster, *words, code=0):
    return json.loads(millrace(cluster, *words, '--output', 'json', code=code).stdout)


def take(cluster, name, count, *words):
    """Records as dictionaries."""
    output = millrace(cluster, 'consume', name, '--queue', '-J', '-c', str(count), *words).stdout
    return [json.loads(line) for line in output.splitlines()]


def await_counts(cluster, name, **counts):
    found = {}

    def match():
        found.update(json.loads(millrace(cluster, 'queue', 'describe', name, '-o', 'json', code=None).stdout or '{}'))
        return counts.items() <= found.items()
    try:
        wait_until('counts', HANG_SECONDS, match)
    finally:
        expect(f'counts of {name}', counts, {key: found.get(key) for key in counts})
    return found


def create(suite, label, *words):
    needs_additions(suite.cluster)
    name = f'queue-{suite.tag}-{label}'
    expect('created', True, result(suite.cluster, 'queue', 'create', name, *words)['created'])
    return name


def set_topic(cluster, topic, key, value):
    """Returns when all nodes have the value."""
    millrace(cluster, 'topic', 'set', topic, f'{key}={value}', '--yes')
    for node in cluster.bootstrap.split(','):
        wait_until(f'{key}={value}', HANG_SECONDS, lambda node=node: re.search(f'^{key} .* {value}$', command(
            [MILLRACE, '-b', node, 'config', 'get', 'topic', topic], HANG_SECONDS), re.MULTILINE))


def life_of_a_queue(suite):
    cluster, name = suite.cluster, create(suite, 'life', '-p', '3')
    expect_in('twice', 'already exists', millrace(cluster, 'queue', 'create', name, code=1).stderr)
    millrace(cluster, 'produce', name, '-K', ' ', text=''.join(f'{number} {number}\n' for number in range(30)))
    expect('existed', True, result(cluster, 'queue', 'create', name, '--if-not-exists')['existed'])
    await_counts(cluster, name, waiting=30, in_flight=0, dead=0)
    records = [take(cluster, name, 1)[0] for _ in range(6)] + take(cluster, name, 14)
    await_counts(cluster, name, waiting=10)

    def listed(key, kind, *words):
        """A count is unknown while its leader is slow, and other tests delete their groups meanwhile."""
        rows = json.loads(millrace(cluster, kind, *words, '-o', 'json', code=None).stdout or '{}').get(kind + 's', [])
        return [row[key] for row in rows if row.get('name', name) == name]
    wait_until('10 waiting records in the list', HANG_SECONDS, lambda: listed('waiting', 'queue', 'ls') == [10])
    wait_until('a share group in the list', HANG_SECONDS, lambda: listed('type', 'group', 'ls') == ['share'])
    wait_until('a lag of 10', HANG_SECONDS, lambda: sum(filter(None, listed('lag', 'group', 'lag', name))) == 10)
    with subprocess.Popen([MILLRACE, '-b', cluster.bootstrap, 'consume', name, '--queue', '-J'],
                          stdout=subprocess.PIPE) as worker:
        try:
            records += [json.loads(worker.stdout.readline()) for _ in range(10)]
            expect('members', [f'{name}/0,1,2'],
                   [row['partitions'] for row in result(cluster, 'group', 'describe', name)['groups'][0]['members']])
            for words in (('delete', name), ('seek', name, '--to', 'beginning')):
                expect_in(words[0], 'NON_EMPTY_GROUP', millrace(cluster, 'queue', *words, '--yes', code=1).stderr)
        finally:
            worker.send_signal(signal.SIGINT)
    expect('each record once, at its first delivery', [(number, 1) for number in range(30)],
           sorted((int(record['payload']), record['delivery_count']) for record in records))
    expect('nothing is left', '', millrace(cluster, 'consume', name, '--queue', '-e').stdout)
    millrace(cluster, 'queue', 'seek', name, '--to', 'beginning', '--yes')
    await_counts(cluster, name, waiting=30)
    expect('after the reset', 30, len(millrace(cluster, 'consume', name, '--queue', '-e').stdout.split()))
    millrace(cluster, 'queue', 'delete', name, code=1)
    with DELETING:
        expect('deleted', [name, 'dlq.' + name], result(cluster, 'queue', 'delete', name, '--yes')['topics'])
    expect_in('afterwards', 'does not exist', millrace(cluster, 'queue', 'describe', name, code=1).stderr)
    wait_until('the settings to go', HANG_SECONDS, lambda: all(
        row['source'] != 'group' for row in result(cluster, 'config', 'get', 'group', name)['configs']))


def bad_options_change_nothing(suite):
    needs_additions(suite.cluster)
    cluster, name = suite.cluster, f'queue-{suite.tag}-options'
    for words, code, text in ((['--backoff', 'soon'], 2, 'duration'), (['--attempts', '99'], 1, 'delivery.count.limit'),
                              (['--replicas', '99'], 1, 'INVALID_REPLICATION_FACTOR'), (['--dry-run'], 0, 'can be')):
        expect_in(f'{words}', text, millrace(cluster, 'queue', 'create', name, *words, code=code).stderr)
    millrace(cluster, 'topic', 'create', name)
    expect_in('a delay on an ordinary topic', 'delivery.headers.enable',
              millrace(cluster, 'produce', name, '--delay', '1h', text='x\n', code=1).stderr)
    millrace(cluster, 'produce', name, '--ttl', 'long', code=2)
    for words in (['--ack', 'accept'], ['--queue', '--ack', 'maybe'], ['--queue', '--from', 'end']):
        millrace(cluster, 'consume', name, *words, code=2)
    millrace(cluster, 'produce', name, text='old\n')
    millrace(cluster, 'consume', name, '--queue', '-e')
    with DELETING:
        expect('the topics of a stray share group', [], result(cluster, 'queue', 'delete', name, '--yes')['topics'])
    expect_in('an existing topic', '--if-not-exists', millrace(cluster, 'queue', 'create', name, code=1).stderr)
    millrace(cluster, 'queue', 'create', name, '--if-not-exists')
    expect('its records', ['old'], [record['payload'] for record in take(cluster, name, 1)])


def describe_names_the_blocking_key(suite):
    cluster, name = suite.cluster, create(suite, 'blocked', '-p', '1', '--ordered', '--backoff', '10m')
    millrace(cluster, 'produce', name, '-k', 'busy\x1b'.ljust(200, 'y'), text='1\n2\n3\n')
    millrace(cluster, 'produce', name, '--delay', '1h', text='later\n')
    take(cluster, name, 1, '--ack', 'release')
    found = await_counts(cluster, name, waiting=2, in_flight=0, delayed=1, scheduled=1)
    expect('the key', [('busy\x1b'.ljust(128, 'y'), 0, 2)],
           [(row['blocking_key'], row['blocking_offset'], row['blocked']) for row in found['partitions']])
    expect('whether it is marked as truncated', True, found['partitions'][0]['blocking_key_truncated'])
    expect_in('the text', 'busy?', millrace(cluster, 'queue', 'describe', name).stdout)


def redrive_loses_nothing(suite):
    cluster, name = suite.cluster, create(suite, 'redrive', '-p', '2')
    millrace(cluster, 'produce', name, '-K', ' ', '-H', 'trace=7', '--ttl', '1h',
             text=''.join(f'{number} {number:0500}\n' for number in range(20)))
    before = take(cluster, name, 20, '--ack', 'reject')
    await_counts(cluster, name, waiting=0, dead=20)
    expect('a dry run', 20, result(cluster, 'queue', 'redrive', name, '--dry-run')['returned'])
    set_topic(cluster, name, 'max.message.bytes', 70)
    expect('refused by the topic', 20, result(cluster, 'queue', 'redrive', name, code=1)['remaining'])
    millrace(cluster, 'config', 'unset', 'topic', name, 'max.message.bytes')
    wait_until('three to return', HANG_SECONDS,
               lambda: result(cluster, 'queue', 'redrive', name, '-c', '3', code=None)['returned'] == 3)
    await_counts(cluster, name, waiting=3, dead=17)
    # Its headers name a topic that the queue does not read.
    millrace(cluster, 'produce', 'dlq.' + name, '-p', '0', '-H', '__dlq.errors.group=' + name,
             '-H', '__dlq.errors.topic=dlq.' + name, '-H', '__dlq.errors.partition=0', text='foreign\n')
    wait_until('the rest to return', HANG_SECONDS,
               lambda: result(cluster, 'queue', 'redrive', name, code=1)['remaining'] == 1)
    expect('kept', 'foreign\n', millrace(cluster, 'consume', 'dlq.' + name, '-e').stdout)
    after = take(cluster, name, 20)
    expect('returned', *(sorted((record['partition'], record['key'], record['payload']) for record in records)
                         for records in (before, after)))
    expect('their headers', [['trace', '7']] * 20, [record['headers'] for record in after])


def redrive_returns_each_record_once(suite):
    """The topic takes neither a full batch, nor one record uncompressed, nor another one at all."""
    cluster, name = suite.cluster, create(suite, 'once', '-p', '1')
    small = [f'{number:01000}' for number in range(40)]
    values = [*small[:30], 'x' * 2_000_000, os.urandom(20_000).hex(), *small[30:]]
    millrace(cluster, 'produce', name, '-z', 'zstd', '-X', 'max.request.size=3000000', text='\n'.join(values))
    take(cluster, name, len(values), '--ack', 'reject')
    await_counts(cluster, name, dead=len(values))
    set_topic(cluster, name, 'max.message.bytes', 10000)
    for returned in (31, 0):
        counts = result(cluster, 'queue', 'redrive', name, code=1)
        expect('returned and remaining', (returned, 11), (counts['returned'], counts['remaining']))
    set_topic(cluster, name, 'max.message.bytes', 50000)
    expect('remaining', 0, result(cluster, 'queue', 'redrive', name)['remaining'])
    output = millrace(cluster, 'consume', name, '--from', str(len(values)), '-e').stdout
    expect('each once, in order', True, values == output.split())


def redrive_writes_only_to_topics_that_it_is_given(suite):
    cluster, name = suite.cluster, create(suite, 'forged', '-p', '1')
    other = name + '-other'
    topics.create(cluster, other)
    millrace(cluster, 'consume', other, '--queue', '--group', name, '-e')
    millrace(cluster, 'produce', 'dlq.' + name, '-H', '__dlq.errors.group=' + name,
             '-H', '__dlq.errors.topic=' + other, '-H', '__dlq.errors.partition=0', text='forged\n')
    for words in (['--dry-run'], [], ['--topic', other + 'x']):
        expect_in('the refusal', f'--topic {other}', millrace(cluster, 'queue', 'redrive', name, *words, code=1).stderr)
    expect('the other topic', '', millrace(cluster, 'consume', other, '-e').stdout)
    millrace(cluster, 'queue', 'redrive', name, '--topic', f'{name},{other}')
    expect('when it is named', 'forged\n', millrace(cluster, 'consume', other, '-e').stdout)

    both = f'{name},{other}'
    millrace(cluster, 'config', 'set', 'group', both, 'errors.deadletterqueue.topic.name=dlq.' + name)
    millrace(cluster, 'consume', other, '--queue', '--group', both, '-e')
    millrace(cluster, 'produce', 'dlq.' + name, '-H', '__dlq.errors.group=' + both,
             '-H', '__dlq.errors.topic=' + other, '-H', '__dlq.errors.partition=0', text='forged\n')
    expect_in('a comma in the name', f'--topic {other}', millrace(cluster, 'queue', 'redrive', both, code=1).stderr)


def create_adds_what_a_queue_lacks(suite):
    needs_additions(suite.cluster)
    cluster, name = suite.cluster, f'queue-{suite.tag}-bare'
    dead = 'dlq.' + name

    def complete():
        return result(cluster, 'queue', 'create', name, '-p', '1', '--ordered', '--if-not-exists')['completed']

    topics.create(cluster, name)
    millrace(cluster, 'config', 'set', 'group', name, 'share.retry.backoff.ms=7')
    millrace(cluster, 'consume', name, '--queue', '-e')  # a worker that comes first
    expect('a bare share group, then a whole queue', [True, False], [complete(), complete()])
    millrace(cluster, 'produce', name, '--ttl', '1h', text='one\n')
    take(cluster, name, 1, '--ack', 'reject')
    settings = await_counts(cluster, name, dead=1)['settings']
    expect('added and kept', ['key', '7'], [settings['share.ordering'], settings['share.retry.backoff.ms']])
    set_topic(cluster, dead, 'errors.deadletterqueue.group.enable', 'false')
    expect_in('opted out', '--if-not-exists', millrace(cluster, 'queue', 'describe', name).stderr)
    millrace(cluster, 'produce', name, text='stuck\n')
    take(cluster, name, 1, '--ack', 'reject')
    await_counts(cluster, name, dying=1, dead=1)
    expect_in('the list', '1 rejected; 1 waiting for the dead-letter topic',
              millrace(cluster, 'queue', 'ls', code=None).stdout)
    expect('opted in again', True, complete())
    await_counts(cluster, name, waiting=0, dying=0, dead=2)
    with DELETING:
        millrace(cluster, 'topic', 'delete', name, dead, '--yes')
        wait_until('the note', HANG_SECONDS,
                   lambda: 'does not exist: ' in millrace(cluster, 'queue', 'describe', name, code=None).stderr)
        await_counts(cluster, name, waiting=None)
    expect('both topics again', True, complete())
    millrace(cluster, 'produce', name, '--ttl', '1h', text='two\n')
    await_counts(cluster, name, waiting=1, dead=0)
    millrace(cluster, 'consume', name, '--queue', '--group', name + '-reader', '-e')
    expect_in('a group that reads another topic', 'is not a queue',
              millrace(cluster, 'queue', 'create', name + '-reader', '--if-not-exists', code=1).stderr)


def growth_that_moves_keys_needs_yes(suite):
    cluster, queue, table = suite.cluster, create(suite, 'keyed', '-p', '1', '--ordered'), f'table-{suite.tag}'
    millrace(cluster, 'topic', 'create', table, '-p', '1', '--config', 'cleanup.policy=compact')
    for name, kind in ((queue, 'ordered queue'), (table, 'compacted topic')):
        expect_in('the refusal', kind, millrace(cluster, 'topic', 'grow', name, '-p', '2', code=1).stderr)
        millrace(cluster, 'topic', 'grow', name, '-p', '2', '--dry-run')
        millrace(cluster, 'topic', 'grow', name, '-p', '2', '--yes')


def counts_follow_the_topic(suite):
    cluster, name = suite.cluster, create(suite, 'grown', '-p', '1')
    millrace(cluster, 'produce', name, text='old\n' * 5)
    millrace(cluster, 'topic', 'trim', name, '--before', 'end', '--yes')
    expect('after the trim', [5], [row['start_offset'] for row in await_counts(cluster, name, waiting=0)['partitions']])
    millrace(cluster, 'topic', 'grow', name, '--partitions', '3')
    wait_until('the new partition', HANG_SECONDS,
               lambda: millrace(cluster, 'produce', name, '-p', '2', text='a\nb\nc\n', code=None).returncode == 0)
    await_counts(cluster, name, waiting=3, consumers=0)
    expect('the lag', 3, sum(row['lag'] for row in result(cluster, 'group', 'lag', name)['groups']))
    expect('delivered', ['a', 'b', 'c'], [record['payload'] for record in take(cluster, name, 3)])


def consume_does_not_take_expired_records_for_the_end(suite):
    """While the dead-letter topic takes none, an expired record holds back the live one with its key."""
    cluster, name = suite.cluster, create(suite, 'expired', '-p', '1', '--ordered')
    set_topic(cluster, 'dlq.' + name, 'errors.deadletterqueue.group.enable', 'false')
    millrace(cluster, 'produce', name, '-J', '--ttl', '1s',
             text=json.dumps({'key': 'k', 'value': 'old', 'timestamp': int(time.time() * 1000) - 600_000}))
    millrace(cluster, 'produce', name, '-k', 'k', text='live\n')
    millrace(cluster, 'consume', name, '--queue', '-e', '--timeout', '1s', code=1)
    set_topic(cluster, 'dlq.' + name, 'errors.deadletterqueue.group.enable', 'true')
    expect('after it', 'live\n', millrace(cluster, 'consume', name, '--queue', '-e').stdout)


def redrive_passes_empty_dead_letters(suite):
    cluster, name = suite.cluster, create(suite, 'empty', '-p', '1')

    def letters():
        output = millrace(cluster, 'consume', 'dlq.' + name, '-e', '-J').stdout
        return [(record['payload'], record['headers']) for record in map(json.loads, output.splitlines())]

    set_topic(cluster, 'dlq.' + name, 'max.message.bytes', 2000)
    large = 'x' * 5000
    millrace(cluster, 'produce', name, text=f'{large}\none\n{large}\n{large}\ntwo\nthree\n')
    take(cluster, name, 6, '--ack', 'reject')
    await_counts(cluster, name, dead=6)
    empty = [letter for letter in letters() if not letter[0]]
    for words, returned, remaining in ((['--dry-run'], 3, 3), (['-c', '2'], 2, 4), ([], 1, 3), ([], 0, 3)):
        counts = result(cluster, 'queue', 'redrive', name, *words, code=1)
        expect(f'returned and remaining with {words}', (returned, remaining), (counts['returned'], counts['remaining']))
    expect('kept, with their headers', empty, letters())
    expect('returned', ['one', 'two', 'three'], [record['payload'] for record in take(cluster, name, 3)])


def consume_releases_what_it_cannot_acknowledge(suite):
    """While the command waits for its reader, the test uses up the next epoch of its share session. A record
    is larger than a pipe, so the command waits before its first acknowledgement however few records it gets."""
    cluster, name, count = suite.cluster, create(suite, 'unacknowledged', '-p', '1', '--lock', '60s'), 5
    millrace(cluster, 'produce', name, text=('x' * 200_000 + '\n') * count)
    with subprocess.Popen([MILLRACE, '-b', cluster.bootstrap, 'consume', name, '--queue', '-e'],
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as worker:
        try:
            worker.stdout.peek(1)
            member, = wait_until('the member', HANG_SECONDS, lambda: (ask_coordinator(
                cluster, name, 'ShareGroupDescribe', group_ids=[name]) or {'groups': [{}]})['groups'][0].get('members'))
            with wire.Connection(topics.leader(cluster, name)) as connection:
                expect('an epoch was accepted', True, any(
                    connection.ask('ShareAcknowledge', group_id=name, member_id=member['member_id'],
                                   share_session_epoch=epoch)['error_code'] == 0 for epoch in range(1, 1000)))
            errors = worker.communicate(timeout=HANG_SECONDS)[1].decode()
        finally:
            worker.kill()
    expect_in('the note', 'INVALID_SHARE_SESSION_EPOCH', errors)
    await_counts(cluster, name, in_flight=0)
    expect('records that the command left', '', millrace(cluster, 'consume', name, '--queue', '-e').stdout[:10])


def consume_does_not_take_a_stall_for_the_end(suite):
    """The command prints the record of one partition. A new setting makes the leader of the other load its state again,
    and a suspended node holds that up."""
    suite.cluster.needs_processes()
    cluster = Cluster()
    try:
        cluster.start(NO_PROBES)
        consume_through_a_stall(cluster)
    finally:
        cluster.stop(keep=False)


def consume_through_a_stall(cluster):
    line, others = 'x' * 500_000 + '\n', []
    nodes = [one for one in json.loads(cluster.dev('status', '-o', 'json'))['members'] if one['role'] == 'node']
    while not others:
        name = f'stalled-{uuid.uuid4().hex[:8]}'
        millrace(cluster, 'queue', 'create', name, '-p', '2')
        with wire.Connection(topics.first(cluster.bootstrap)) as connection:
            needed = [connection.ask('FindCoordinator', coordinator_keys=[name])['coordinators'][0]['node_id']]
        needed += [row['leader_id'] for row in topics.describe(cluster, name)['partitions']]
        others = [one['pid'] for one in nodes if one['id'] not in needed]
    for partition in '01':
        millrace(cluster, 'produce', name, '-p', partition, text=line)
    with subprocess.Popen([MILLRACE, '-b', topics.leader(cluster, name), 'consume', name, '--queue', '-e'],
                          stdout=subprocess.PIPE) as worker:
        try:
            worker.stdout.peek(1)
            millrace(cluster, 'config', 'set', 'group', name, 'share.ordering=key')
            freeze(others[0])
            worker.stdout.readline()
            with contextlib.suppress(subprocess.TimeoutExpired):
                worker.wait(7)  # the acknowledgement fails after 5 s
        finally:
            os.kill(others[0], signal.SIGCONT)
        expect('the other record came', True, line.encode() in worker.stdout.read())


def commands_outlast_kills(suite):
    """A node is killed under consume --queue and under redrive, and then redrive itself."""
    cluster, name, count = suite.cluster, create(suite, 'kills', '-p', '3'), 30_000
    cluster.needs_processes()

    def start(*words):
        return subprocess.Popen([MILLRACE, '-b', cluster.bootstrap, *words], stdout=subprocess.DEVNULL)

    def count_of(kind):
        return result(cluster, 'queue', 'describe', name)[kind]

    millrace(cluster, 'produce', name, '-K', ' ', text=''.join(f'{number} {number:0999}\n' for number in range(count)))
    with start('consume', name, '--queue', '--ack', 'reject') as worker:
        try:
            wait_until('dead letters', HANG_SECONDS, lambda: count_of('dead'))
            cluster.kill('node', 1)
            cluster.restart('node', 1)
            await_counts(cluster, name, waiting=0, in_flight=0, delayed=0)
            wait_until('all dead letters', HANG_SECONDS, lambda: all(
                row['dying'] == 0 for row in result(cluster, 'queue', 'describe', name)['partitions']))
        finally:
            worker.terminate()
    expect('exit code of consume', 0, worker.returncode)
    with start('queue', 'redrive', name) as redrive:
        wait_until('returned records', HANG_SECONDS, lambda: count_of('waiting'))
        redrive.kill()
    with start('queue', 'redrive', name):
        cluster.kill('node', 2)
        cluster.restart('node', 2)
    millrace(cluster, 'queue', 'redrive', name)
    await_counts(cluster, name, dead=0)
    keys = millrace(cluster, 'consume', name, '--queue', '-e', '-f', '%k\n').stdout.split()
    expect('lost records', set(), set(range(count)) - set(map(int, keys)))
    print(f'    {len(keys) - count} of {count} records were returned twice')


def acls_and_quotas(suite):
    needs_additions(suite.cluster)
    with tempfile.TemporaryDirectory(prefix='queues-', dir=BUILD) as folder:
        cluster = GuardedCluster(folder, 1, ['super.users=User:member'])
        try:
            cluster.start()
            guarded_queue(cluster, pathlib.Path(folder, 'records'))
        finally:
            cluster.stop_all()


def guarded_queue(cluster, records):
    def admin(*words):
        done = cluster.run(*words)
        expect(f'exit code of {words}: {done.stderr}', 0, done.returncode)
        return done.stdout

    def alice(*words):
        return cluster.run(*words, user='alice', password='secret')

    def allow(operation, resource):
        admin('acl', 'add', 'alice', operation, resource)
        wait_until('the ACL', HANG_SECONDS,
                   lambda: cluster.run('acl', 'test', 'alice', operation, resource).returncode == 0)

    def dead():
        return json.loads(admin('queue', 'describe', 'jobs', '-o', 'json'))['dead']

    cluster.set_password('alice', 'secret')
    admin('queue', 'create', 'jobs')
    records.write_text('x\n')
    admin('produce', 'jobs', str(records))
    allow('Describe', 'topic:jobs')
    expect_in('without the group', 'Read on group:jobs', alice('consume', 'jobs', '--queue', '-e').stderr)
    allow('Read', 'group:jobs')
    expect_in('without the topic', 'Read on topic:jobs', alice('consume', 'jobs', '--queue', '-e').stderr)
    allow('Read', 'topic:jobs')
    expect('with both', 'x\n', alice('consume', 'jobs', '--queue', '-c', '1', '--ack', 'reject').stdout)
    wait_until('a dead letter', HANG_SECONDS, lambda: dead() == 1)
    allow('DescribeConfigs', 'group:jobs')
    for words in (['ls'], ['describe', 'jobs']):
        done = alice('queue', *words)
        expect(f'{words} without the dead letters', (1, True), (done.returncode, 'jobs' in done.stdout))
    for operation, resource in (('Read', 'topic:dlq.jobs'), ('Delete', 'topic:dlq.jobs'), ('Write', 'topic:jobs')):
        expect_in(f'redrive without {operation}', 'AUTHORIZATION_FAILED', alice('queue', 'redrive', 'jobs').stderr)
        expect('dead letters', 1, dead())
        allow(operation, resource)
    expect_in('redrive', '1 dead letter returned', alice('queue', 'redrive', 'jobs').stderr)
    expect_in('deletion', 'GROUP_AUTHORIZATION_FAILED', alice('queue', 'delete', 'jobs', '--yes').stderr)
    expect('returned once', 'x\n', alice('consume', 'jobs', '--queue', '-e').stdout)
    for right in ('Create cluster', 'AlterConfigs group:new', 'DescribeConfigs group:new', 'Read group:new'):
        allow(*right.split())
    expect_in('the missing right', 'Write topic:dlq.new', alice('queue', 'create', 'new').stderr)

    admin('quota', 'set', 'user:alice', 'fetch=1KiB/s')
    wait_until('the quota', HANG_SECONDS, lambda: 'alice' in admin('quota', 'ls'))
    records.write_text(('x' * 1000 + '\n') * 100)
    admin('produce', 'jobs', str(records))
    with subprocess.Popen([MILLRACE, '-b', f'127.0.0.1:{cluster.port(NODE)}', '-X', 'security.protocol=SASL_PLAINTEXT',
                           '-X', 'sasl.username=alice', '-X', 'sasl.password=secret', 'consume', 'jobs', '--queue'],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as worker:
        try:
            wait_until('alice to be throttled', HANG_SECONDS, lambda: any(
                row['throttled_ms'] > 0 for row in json.loads(admin('client', 'ls', '-o', 'json'))['connections']))
        finally:
            worker.kill()


def the_manual_works(suite):
    """Runs the blocks marked sh in order, and the worker where the page starts it."""
    needs_additions(suite.cluster)
    name = f'emails-{suite.tag}'
    page = pathlib.Path(ROOT, 'docs', 'queues.md').read_text(encoding='utf-8').replace('emails', name)
    program = re.search(r'```python\n(.*?)```', page, re.DOTALL)[1].replace('127.0.0.1:9092', suite.cluster.bootstrap)
    first, second, *rest = re.findall(r'```sh\n(.*?)```', page, re.DOTALL)
    environment = dict(os.environ, MILLRACE_BOOTSTRAP=suite.cluster.bootstrap,
                       PATH=os.path.dirname(os.path.abspath(MILLRACE)) + os.pathsep + os.environ['PATH'])

    def run(script):
        return command(['bash', '-e', '-o', 'pipefail', '-c', script], HANG_SECONDS, env=environment)

    run(first)
    with subprocess.Popen([clients.venv_python(), '-u', '-c', program], stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL, text=True) as worker:
        try:
            await_counts(suite.cluster, name, waiting=0, in_flight=0, dead=1)
        finally:
            worker.send_signal(signal.SIGINT)
        shown = re.search(r'```text\n(.*?)```', page, re.DOTALL)[1]
        expect("the worker's output", sorted(shown.splitlines()), sorted(worker.stdout.read().splitlines()))
    expect('the dead letter, and the same record after the redrive', 2, run(second).count('bob@offline.example'))
    await_counts(suite.cluster, name, consumers=0)
    with DELETING:
        for script in rest:
            run(script)


TESTS = (the_manual_works, life_of_a_queue, bad_options_change_nothing, describe_names_the_blocking_key,
         redrive_loses_nothing, redrive_passes_empty_dead_letters, consume_releases_what_it_cannot_acknowledge,
         redrive_returns_each_record_once, redrive_writes_only_to_topics_that_it_is_given, counts_follow_the_topic,
         growth_that_moves_keys_needs_yes,
         create_adds_what_a_queue_lacks, consume_does_not_take_expired_records_for_the_end, acls_and_quotas)
