"""The command, the HTTP API and the metrics give the same lag and the same preview of a reset. Part of http_api."""
import json
import re
import struct
import time

import batch
from cluster import await_equal, wait_until
from suite import HANG_SECONDS, expect, expect_in
from transactions import TRANSACTIONAL
from wire import Connection
from wording import attempt

NAME = 'agreed'  # of the topic, the group and the transactional id
HOUR_MS = 3600000
BACKLOG, UNCOMMITTED, MARKER, DELETED = range(4)
COMMITS = {BACKLOG: 4, MARKER: 1, DELETED: 2}
LOG_START = 5  # of DELETED
# By partition: the lag in records, and in whole hours.
LAG = {BACKLOG: (6, 1), UNCOMMITTED: (10, 1), MARKER: (1, 0), DELETED: (5, 1)}
# The command's options, the API's body, and by partition the new offset, the dropped records and whether it is clamped.
RESETS = [
    ('--to 3', {'to': 'offset', 'value': 3}, [(3, 0, False), (3, None, False), (2, 1, True), (5, 0, True)]),
    ('--to 99', {'to': 'offset', 'value': 99}, [(10, 6, True), (10, None, True), (2, 1, True), (10, 5, True)]),
]


def accepted(world, api, version, **fields):
    """Asks the nodes in turn until the leader or coordinator responds without an error."""
    def ask_all():
        for address in world.bootstrap.split(','):
            with Connection(address) as node:
                for key_type in (0, 1):
                    node.ask('FindCoordinator', 3, key=NAME, key_type=key_type)
                response = node.ask(api, version, **fields)
                if not re.search(r"'error_code': -?[1-9]", repr(response)):
                    return response
        return None

    return wait_until(api, HANG_SECONDS, ask_all)


def append(world, partition, data, transactional_id=None):
    accepted(world, 'Produce', 12, acks=-1, timeout_ms=5000, transactional_id=transactional_id,
             topic_data=[{'name': NAME, 'partition_data': [{'index': partition, 'records': data}]}])


def prepare(world):
    """Returns the member, which subscribes to the topic and never reads."""
    hour_ago = int(time.time() * 1000) - HOUR_MS - 60000
    world.api.must('POST', '/topics', {'name': NAME, 'partitions': 4, 'replication_factor': 3})
    for partition in (BACKLOG, UNCOMMITTED, DELETED):
        append(world, partition, batch.build([b'x'] * 10, timestamp=hour_ago))
    producer = accepted(world, 'InitProducerId', 4, transactional_id=NAME, transaction_timeout_ms=60000,
                        producer_id=-1, producer_epoch=-1)
    append(world, MARKER, batch.build([b'x'], timestamp=hour_ago, producer_id=producer['producer_id'], sequence=0,
                                      epoch=producer['producer_epoch'], attributes=TRANSACTIONAL), NAME)
    accepted(world, 'EndTxn', 5, transactional_id=NAME, producer_id=producer['producer_id'],
             producer_epoch=producer['producer_epoch'], committed=True)
    accepted(world, 'OffsetCommit', 8, group_id=NAME, generation_id_or_member_epoch=-1, member_id='', topics=[
        {'name': NAME, 'partitions': [{'partition_index': index, 'committed_offset': offset}
                                      for index, offset in COMMITS.items()]}])
    accepted(world, 'DeleteRecords', 2, timeout_ms=5000,
             topics=[{'name': NAME, 'partitions': [{'partition_index': DELETED, 'offset': LOG_START}]}])
    subscription = struct.pack('>hih', 0, 1, len(NAME)) + NAME.encode() + struct.pack('>i', -1)
    joined = accepted(world, 'JoinGroup', 3, group_id=NAME, session_timeout_ms=300000, rebalance_timeout_ms=300000,
                      member_id='', protocol_type='consumer', protocols=[{'name': 'range', 'metadata': subscription}])
    accepted(world, 'SyncGroup', 2, group_id=NAME, generation_id=joined['generation_id'],
             member_id=joined['member_id'], assignments=[])
    return joined['member_id']


def hours(value, unit_ms):
    return None if value is None else int(value * unit_ms) // HOUR_MS


def lag_in_metrics(world):
    text = ''.join(world.api_of(node, 'node').raw('GET', path)[2].decode()
                   for node in (1, 2, 3) for path in ('/metrics', '/metrics/partitions'))

    def series(name, *labels):
        for found, value in re.findall(rf'^(?:kafka_consumergroup|millrace)_{name}{{(.*)}} (\S+)', text, re.MULTILINE):
            if all(label in found for label in (f'group="{NAME}"', *labels)):
                return float(value)
        return None

    return [series(name) for name in ('group_lag', 'group_sum_lag', 'lag_sum', 'members')], {
        index: (series('lag', f'partition="{index}"'), hours(series('group_lag_seconds', f'partition="{index}"'), 1000))
        for index in LAG}


def lag_in_api(world):
    return world.api.get('/group', id=NAME)['group']['lag'], {
        row['partition']: (row['lag'], hours(row['lag_seconds'], 1000))
        for row in world.api.get('/group/offsets', id=NAME)['items']}


def lag_in_command(world):
    def groups(*words):
        return json.loads(world.run('group', 'lag', *words, '-o', 'json'))['groups']

    return next(row['lag'] for row in groups() if row['group'] == NAME), {
        row['partition']: (row['lag'], hours(row['lag_ms'], 1)) for row in groups(NAME)}


def all_tools_agree_on_lag_and_resets(world):
    member = prepare(world)
    # Under the exporters' names, only commits count, even one below the log start.
    await_equal('the metrics', ([22, 15, 15, 1], LAG | {UNCOMMITTED: (None, None), DELETED: (8, 1)}),
                lambda: lag_in_metrics(world))
    for ask in (lag_in_api, lag_in_command):
        await_equal(ask.__name__, (22, LAG), lambda ask=ask: ask(world))
    expect('the bases', ['committed', 'uncommitted', 'committed', 'below_start'],
           world.api.column('/group/offsets', 'lag_basis', id=NAME))
    await_equal('the list of groups', [(22, 0, 1)], lambda: [
        (row['lag'], row['unknown_partitions'], row['uncommitted_partitions'])
        for row in world.api.get('/groups', topic=NAME)['items']])
    accepted(world, 'LeaveGroup', 2, group_id=NAME, member_id=member)
    for options, body, plans in RESETS:
        items = world.api.must('POST', '/group/offsets', {**body, 'topic': NAME}, id=NAME)['items']
        expect(f'the preview of {body}', plans,
               [(item['new_offset'], item['dropped'], item['clamp'] is not None) for item in items])
        code, output, warnings = attempt(world, f'group seek {NAME} {NAME} {options} --dry-run -o json')
        expect(f'the preview of {options}', (0, [plan[:2] for plan in plans]),
               (code, [(row['to'], row['dropped']) for row in json.loads(output)['partitions']]))
        for item in items:
            expect_in(f'the warnings of {options}', item['clamp'] or '', warnings)
    world.api.must('DELETE', f'/topics/{NAME}')
    for ask in (lag_in_api, lag_in_command):
        await_equal(f'{ask.__name__} without positions', (None, {}), lambda ask=ask: ask(world))
    world.api.must('DELETE', '/group', id=NAME)
