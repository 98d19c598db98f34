"""The lag table and dead letters in the HTTP API and the command. Parts of http_api and http_api_access."""
import json
from concurrent.futures import ThreadPoolExecutor

import batch
from cluster import await_equal, wait_until
from lag_agreement import accepted
from suite import HANG_SECONDS, expect, expect_in
from transactions import TRANSACTIONAL

DETAILS = ('owners', 'client_id', 'last_stable_offset', 'transaction_offset', 'transactional_id', 'producer_id')
TREND = ('trend', 'lag_change', 'owners')
NO_REASONS = {'rejected': 0, 'out_of_attempts': 0, 'expired': 0, 'other': 0, 'unexamined': 0}


def result(world, words):
    return json.loads(world.run(*words.split(), '-o', 'json'))


def the_lag_table_names_owners_and_transactions(world):
    """The group waits at a transaction in partition 0, has read past it in partition 1, and has no commit in 2."""
    name = 'held'

    def details(rows, keys=DETAILS):
        return [tuple(row[key] for key in keys) for row in rows]

    world.api.must('POST', '/topics', {'name': name, 'partitions': 3, 'replication_factor': 3})
    world.run('produce', name, '-p', '0', input='first\n')
    producer = accepted(world, 'InitProducerId', 4, transactional_id=name, transaction_timeout_ms=600000,
                        producer_id=-1, producer_epoch=-1)
    number, epoch = producer['producer_id'], producer['producer_epoch']
    records = batch.build([b'x'] * 2, producer_id=number, sequence=0, epoch=epoch, attributes=TRANSACTIONAL)
    for index in (0, 1):
        accepted(world, 'Produce', 12, acks=-1, timeout_ms=5000, transactional_id=name,
                 topic_data=[{'name': name, 'partition_data': [{'index': index, 'records': records}]}])
    accepted(world, 'OffsetCommit', 8, group_id=name, generation_id_or_member_epoch=-1, member_id='', topics=[
        {'name': name, 'partitions': [{'partition_index': index, 'committed_offset': 1} for index in (0, 1)]}])

    def join():
        accepted(world, 'ConsumerGroupHeartbeat', 1, group_id=name, member_id='h' * 22, rebalance_timeout_ms=60000,
                 subscribed_topic_names=[name], topic_partitions=[])
        return world.api.column('/group/offsets', 'member_id', id=name)

    await_equal('the owners', ['h' * 22] * 3, join)
    client = world.api.get('/group', id=name)['members'][0]['client_id']
    wanted = [(1, client, 1, 1, name, number), (1, client, 0, None, None, None), (1, client, 0, None, None, None)]
    for tool, rows in (('API', lambda: world.api.get('/group/offsets', id=name)['items']),
                       ('command', lambda: result(world, f'group lag {name}')['groups'])):
        await_equal(f'the table of the {tool}', wanted, lambda rows=rows: join() and details(rows()))
        wait_until('the start of the transaction', HANG_SECONDS, lambda rows=rows: rows()[0]['transaction_started'])
    accepted(world, 'ConsumerGroupHeartbeat', 1, group_id=name, member_id='h' * 22, member_epoch=-1)
    trends = [('stalled', 0, 0)] * 2
    expect('the trends of the command', trends, details(result(world, f'group lag {name} --trend')['groups'], TREND))
    await_equal('the trends of the API', trends,
                lambda: details(world.api.get('/group/offsets', id=name)['items'], TREND))
    accepted(world, 'EndTxn', 5, transactional_id=name, producer_id=number, producer_epoch=epoch, committed=False)
    await_equal('after the transaction', [None] * 2,
                lambda: world.api.column('/group/offsets', 'transaction_offset', id=name))
    world.api.must('DELETE', f'/topics/{name}')
    world.api.must('DELETE', '/group', id=name)


def redrive(api, name, **body):
    """Follows the continuations. Returns the returned and the remaining dead letters, and the problems."""
    returned, problems = 0, []
    while True:
        done = api.must('POST', '/queue/redrive', body, id=name)
        returned += done['returned']
        problems += done['problems']
        if not done['until']:
            return returned, done['remaining'], problems
        body['until'] = done['until']
        if 'count' in body:
            body['count'] -= done['returned']


def delete_queue(api, name):
    wait_until('the deletion', HANG_SECONDS, lambda: api.ask('DELETE', '/group', id=name)[0] == 200)
    for topic in (name, 'dlq.' + name):
        api.must('DELETE', f'/topics/{topic}')


def dead_letters_are_explained_and_returned(world):
    api, name = world.api, 'failing'
    values = [f'{number:01000}' for number in range(6)]

    def listed():
        return [(row['waiting'], row['scheduled'], row['dead']) for row in api.get('/queues', search=name)['items']]

    world.run('queue', 'create', name, '-p', '1', '--attempts', '2', '--backoff', '1ms')
    world.run('produce', name, input='\n'.join(values[:4]))
    world.run('consume', name, '--queue', '-c', '4', '--ack', 'reject')
    await_equal('the rejected records', [(0, 0, 4)], listed)
    world.run('produce', name, input='\n'.join(values[4:]))
    world.run('consume', name, '--queue', '-c', '4', '--ack', 'release')
    world.run('produce', name, '--delay', '1d', input='later\n')
    await_equal('the list', [(0, 1, 6)], listed)
    reasons = NO_REASONS | {'rejected': 4, 'out_of_attempts': 2}
    await_equal('the reasons in the API', reasons,
                lambda: api.ask('GET', '/queue/dead-letters', id=name)[1].get('reasons'))
    expect('the reasons in the command', reasons, result(world, f'queue describe {name}')['dead_reasons'])
    expect_in('the text', '6  4 rejected, 2 out of attempts', world.run('queue', 'ls'))

    for body in ({'count': 0}, {'until': [-1]}, {'until': 3}, {'topics': [name]}):
        api.refuses(400, 'INVALID_REQUEST', 'POST', '/queue/redrive', body, id=name)
    api.refuses(400, 'INVALID_REQUEST', 'POST', '/queue/redrive', {}, id=name, count=1)
    api.refuses(404, 'GROUP_ID_NOT_FOUND', 'POST', '/queue/redrive', {}, id='no such queue')
    returned, remaining, problems = redrive(api, name, topics='another')
    expect('to a topic that is not named', (0, 6, 1), (returned, remaining, len(problems)))
    expect_in('the problem', f'name the topic {name}, not another', problems[0])
    expect('with a count', (1, 5, []), redrive(api, name, count=1))
    expect('a continuation', (2, 3, []), redrive(api, name, until=[3]))
    # The topic then takes each record only alone and compressed.
    api.must('PATCH', f'/topics/{name}/settings', {'settings': {'max.message.bytes': '300'}})
    expect('the rest', (3, 0, []), redrive(api, name))
    expect('each once, in order', values, world.run('consume', name, '--from', '7', '-e').split())
    await_equal('the list afterwards', [(6, 1, 0)], listed)

    world.run('produce', 'dlq.' + name, input=('x' * 100_000 + '\n') * 200)
    reasons = api.get('/queue/dead-letters', id=name)['reasons']
    expect('a bounded examination', (200, True, True),
           (sum(reasons.values()), reasons['other'] > 0, reasons['unexamined'] > 0))
    delete_queue(api, name)


def a_queue_takes_long_jobs_and_many_resolved_letters(world):
    api, name, kept = world.api_of(world.api.get('/quorum')['leader']), 'tedious', (0, 100, 269)
    key = 'errors.deadletterqueue.resolved'

    def discard(offset):
        return api.ask('DELETE', '/queue/dead-letter', id=name, partition=0, offset=offset)[0]

    world.run('queue', 'create', name, '-p', '1', '--lock', '90m')
    world.run('produce', name, input='job\n' * 270)
    world.run('consume', name, '--queue', '-c', '270', '--ack', 'reject')
    await_equal('the dead letters', 270, lambda: api.ask('GET', '/queue/dead-letters', id=name)[1].get('dead'))
    # As if the log had been truncated after older letters at these offsets were resolved.
    topic_id = api.get(f'/topics/dlq.{name}')['id']
    world.run('config', 'set', 'group', name, f'{key}={topic_id}:0:100:1,{topic_id}:0:269+5:1')
    expect('the discards', {200}, {discard(offset) for offset in range(270) if offset not in kept})
    expect('a second discard', 409, discard(1))
    expect('the remaining letters', len(kept), api.get('/queue/dead-letters', id=name)['dead'])
    expect('the redrive', (len(kept), 0, []), redrive(api, name))

    # A transaction's marker stands in for the gap that a salvage leaves at the end of a run of resolved letters.
    producer = accepted(world, 'InitProducerId', 4, transactional_id=name, transaction_timeout_ms=600000,
                        producer_id=-1, producer_epoch=-1)
    number, epoch = producer['producer_id'], producer['producer_epoch']
    records = batch.build([b'x'], producer_id=number, sequence=0, epoch=epoch, attributes=TRANSACTIONAL)
    accepted(world, 'Produce', 12, acks=-1, timeout_ms=5000, transactional_id=name,
             topic_data=[{'name': f'dlq.{name}', 'partition_data': [{'index': 0, 'records': records}]}])
    accepted(world, 'EndTxn', 5, transactional_id=name, producer_id=number, producer_epoch=epoch, committed=True)
    world.run('consume', f'dlq.{name}', '--from', '270', '-c', '1')
    world.run('config', 'set', 'group', name, f'{key}={topic_id}:0:270+2:1')
    world.run('consume', name, '--queue', '-c', '1', '--ack', 'reject')
    await_equal('a discard after the gap', 200, lambda: discard(272))
    expect_in('the run before the gap', ':0:270+', str(result(world, f'config get group {name}')))
    delete_queue(api, name)


def concurrent_requests_return_a_dead_letter_once(world):
    api, name = world.api, 'contested'

    def resolve(console, offset, method, body=None):
        return console.ask(method, '/queue/dead-letter', body, id=name, partition=0, offset=offset)[0]

    world.run('queue', 'create', name, '-p', '1')
    world.run('produce', name, input='\n'.join('abcdef'))
    world.run('consume', name, '--queue', '-c', '6', '--ack', 'reject')
    consoles = [world.api_of(controller) for controller in world.members('controller')]
    await_equal('the dead letters', {6},
                lambda: {each.ask('GET', '/queue/dead-letters', id=name)[1].get('dead') for each in consoles})
    with ThreadPoolExecutor(3) as pool:
        codes = list(pool.map(lambda _: resolve(api, 0, 'POST', {'value': 'A'}), range(3)))
        expect(f'successes in one console: {codes}', 1, codes.count(200))
        expect('in three consoles', [200, 409, 409], sorted(pool.map(lambda c: resolve(c, 1, 'DELETE'), consoles)))
        active = world.api_of(api.get('/quorum')['leader'])
        standby = next(each for each in consoles if each.port != active.port)
        for offset in (2, 3, 4):
            expect('a discard', 200, resolve(active, offset, 'DELETE'))
            expect('returned by a standby', 0, redrive(standby, name, until=[offset + 1])[0])
        list(pool.map(lambda _: api.ask('POST', '/queue/redrive', {}, id=name), range(2)))
    expect('the returned records', ['A', 'f'], world.run('consume', name, '--from', '6', '-e').split())
    delete_queue(api, name)


def a_returned_letter_keeps_what_is_not_corrected(world):
    """murmur2 puts the key in partition 0."""
    api, name = world.api, 'mended'
    world.run('queue', 'create', name, '-p', '2')
    world.run('produce', name, '-p', '1', '-k', 'foobar', '-H', 'desk=7', '--ttl', '1d', input='a\nb\nc\n')
    world.run('consume', name, '--queue', '-c', '3', '--ack', 'reject')
    await_equal('the letters', 3, lambda: len(api.read_all('dlq.' + name)))
    for offset, body in enumerate(({}, {'value': 'new'}, {'key': None, 'headers': [], 'partition': 1})):
        api.must('POST', '/queue/dead-letter', body, id=name, partition=1, offset=offset)
    expect('the copies', ['foobar,a,desk=7', 'foobar,new,desk=7', ',c,'],
           world.run('consume', name, '-p', '1', '--from', '3', '-e', '-f', '%k,%s,%h ').split())
    delete_queue(api, name)


def a_redrive_outlasts(world, kill):
    """Every node leads a partition of both topics, and `kill` ends one of them."""
    name, values = 'outlasting', ['0', '1', '2']
    world.run('queue', 'create', name, '-p', '3')
    for value in values:
        world.run('produce', name, '-p', value, input=value)
    world.run('consume', name, '--queue', '-c', '3', '--ack', 'reject')
    await_equal('the dead letters', 3, lambda: world.api.ask('GET', '/queue/dead-letters', id=name)[1].get('dead'))
    kill()
    expect('the redrive', (3, 0, []), redrive(world.api, name))
    expect('each once', values, sorted(world.run('consume', name, '--from', '1', '-e').split()))


def dead_letters_need_their_rights(cluster, admin, user, allow):
    """`user` is the API of somebody without rights on the queue, and `allow` grants that user one."""
    name, dead = 'guarded', 'dlq.guarded'

    def run(*words):
        done = cluster.run(*words)
        expect(f'exit code of {words}: {done.stderr}', 0, done.returncode)

    def listed():
        return [(row['waiting'], row['dead_letter_topic'], row['dead'])
                for row in user.get('/queues', search=name)['items']]

    run('queue', 'create', name, '-p', '1')
    wait_until('the record', HANG_SECONDS,
               lambda: admin.ask('POST', f'/topics/{name}/messages', {'value': 'x'})[0] == 200)
    run('consume', name, '--queue', '-c', '1', '--ack', 'reject')
    expect('without rights', [], listed())
    for right, row in ((('Describe', 'Group', name), (None, None, None)),
                       (('Describe', 'Topic', name), (0, None, None)),
                       (('DescribeConfigs', 'Group', name), (0, dead, None)),
                       (('Describe', 'Topic', dead), (0, dead, 1))):
        expect(f'the reasons without {right}', 403, user.ask('GET', '/queue/dead-letters', id=name)[0])
        allow(*right)
        await_equal(f'the list with {right}', [row], listed)
    await_equal('the reasons without Read', NO_REASONS | {'unexamined': 1},
                lambda: user.ask('GET', '/queue/dead-letters', id=name)[1].get('reasons'))
    for right in (('Read', 'Topic', dead), ('Delete', 'Topic', dead), ('Write', 'Topic', name)):
        await_equal(f'a redrive without {right}', 403, lambda: user.ask('POST', '/queue/redrive', {}, id=name)[0])
        allow(*right)
    await_equal('the reasons', NO_REASONS | {'rejected': 1},
                lambda: user.get('/queue/dead-letters', id=name)['reasons'])
    for method, body in (('POST', {'value': 'corrected'}), ('DELETE', None)):
        expect(f'{method} of one letter without AlterConfigs', 403,
               user.ask(method, '/queue/dead-letter', body, id=name, partition=0, offset=0)[0])
    await_equal('the redrive', 1, lambda: user.ask('POST', '/queue/redrive', {}, id=name)[1].get('returned'))
    await_equal('returned once', [(1, dead, 0)], listed)
