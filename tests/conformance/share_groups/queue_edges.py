"""Share-partitions and share sessions at their edges, by the protocol itself. Kafka differs in several of these."""
import glob
import json
import os
import select
import signal
import time

import batch
import topics
import wire
from cluster import wait_until
from freezing import freeze
from queue_support import (
    ACCEPT,
    DELETING,
    REJECT,
    RELEASE,
    Member,
    Queue,
    group_settings,
    millrace,
    needs_additions,
    tell_coordinator,
)
from suite import HANG_SECONDS, expect

INVALID_REQUEST, KAFKA_STORAGE_ERROR, SHARE_SESSION_NOT_FOUND = 42, 56, 122
HOUR_MS = 3_600_000
TRANSACTIONAL = 0x10  # among the attributes of a batch


def append(queue, count, timestamp=None, size=1, leader=None):
    """One batch. `leader` is an address."""
    records = batch.build([b'x' * size] * count, timestamp)
    with wire.Connection(leader or topics.leader(queue.cluster, queue.name)) as connection:
        answer = connection.ask('Produce', acks=-1, timeout_ms=HANG_SECONDS * 1000, topic_data=[{
            'topic_id': queue.topic_id, 'partition_data': [{'records': records}]}])
    expect('error of Produce', 0, answer['responses'][0]['partition_responses'][0]['error_code'])


def fetch(member, **values):
    """The first response with records."""
    def attempt():
        row = member.ask('ShareFetch', **{'max_wait_ms': 200, 'min_bytes': 1, 'max_bytes': 1 << 20, **values})
        return row if row.get('acquired_records') else None
    row = wait_until('records', HANG_SECONDS, attempt)
    return [[one['first_offset'], one['last_offset']] for one in row['acquired_records']], len(row['records'])


def configure(queue, key, value):
    millrace(queue.cluster, 'config', 'set', 'group', queue.name, f'{key}={value}')
    wait_until('the leader to have the setting', HANG_SECONDS,
               lambda: group_settings(topics.leader(queue.cluster, queue.name), queue.name)[key] == value)


def limits_of_a_fetch(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'limits') as queue:
        for _ in range(5):
            append(queue, 100, size=1000)
        member = Member(queue)
        ranges, whole = fetch(member, max_records=10)
        expect('batch mode finishes the batch', [[0, 99]], ranges)
        expect('the first batch exceeds max_bytes', ([[100, 199]], whole), fetch(member, max_records=500, max_bytes=1))
        ranges, size = fetch(member, max_records=2, share_acquire_mode=1)
        expect('a strict fetch gets a smaller batch', ([[200, 201]], True), (ranges, size < whole / 20))
        expect('error of the release', 0, member.acknowledge(7, 7, RELEASE))
        expect('a released record with new ones', [[7, 7], [202, 499]], fetch(member, max_records=500)[0])


def start_by_duration(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'duration', settings={'share.auto.offset.reset': 'by_duration:PT1H'}) as queue:
        append(queue, 3, int(time.time() * 1000) - 2 * HOUR_MS)
        append(queue, 2)
        expect('the recent records', [[3, 4, 1]], Member(queue).acquire(10))


def the_log_start_passes_unfinished_records(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'trimmed') as queue:
        append(queue, 10)
        member = Member(queue)
        expect('acquired', [[0, 3, 1]], member.acquire(4))
        with wire.Connection(topics.leader(queue.cluster, queue.name)) as connection:
            connection.ask('DeleteRecords', timeout_ms=HANG_SECONDS * 1000,
                           topics=[{'name': queue.name, 'partitions': [{'partition_index': 0, 'offset': 6}]}])
        expect('error for deleted records', 0, member.acknowledge(0, 3, ACCEPT, RELEASE, RELEASE, ACCEPT))
        expect('what is left', [[6, 9, 1]], member.acquire(10))


def a_reset_reaches_a_loaded_share_partition(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'reset') as queue:
        append(queue, 5)
        member = Member(queue)
        expect('acquired', [[0, 4, 1]], member.acquire(5))
        expect('error of the last request', 0, member.acknowledge(0, 4, ACCEPT, share_session_epoch=-1))
        expect('error after the close', SHARE_SESSION_NOT_FOUND, member.acknowledge(0, 4, ACCEPT))
        tell_coordinator(queue.cluster, queue.name, 'ShareGroupHeartbeat', member_id=member.id, member_epoch=-1)
        answer = tell_coordinator(queue.cluster, queue.name, 'AlterShareGroupOffsets', topics=[
            {'topic_name': queue.name, 'partitions': [{'partition_index': 0, 'start_offset': 2}]}])
        expect('error of the reset', 0, answer['error_code'] or answer['responses'][0]['partitions'][0]['error_code'])
        expect('after the reset', [[2, 4, 1]], Member(queue).acquire(5))


def a_seek_says_what_it_drops_and_backwards_drops_nothing(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'seek', topic_settings={'delivery.headers.enable': 'true'}) as queue:
        def dropped(position, flag='--dry-run'):
            done = millrace(suite.cluster, 'queue', 'seek', queue.name, '--to', position, flag, '-o', 'json')
            return json.loads(done.stdout)['partitions'][0]['dropped']

        def take(count):
            return millrace(suite.cluster, 'consume', queue.name, '--queue', '--count', str(count)).stdout.split()

        queue.send(['next-hour'] * 2, '--delay', '1h')
        queue.send('abc')
        expect('before the seek', list('abc'), take(3))
        expect('dropped by a seek backwards', 0, dropped('-2', '--yes'))
        expect('dropped by seeks to 2, 3, 4 and the end', [0, 0, 3, 4], [dropped(to) for to in ('2', '3', '4', 'end')])
        expect('after the seek', list('bc'), take(2))
        expect('dropped by a seek to the end', 2, dropped('end', '--yes'))
        expect('dropped by another one', 0, dropped('end'))


def added_partitions_and_a_recreated_topic_are_read_from_the_start(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'extended') as queue:
        queue.send(['first:a'])
        queue.start('go')
        queue.await_records(1)
        queue.await_lag(0)
        queue.stop_workers()
        with DELETING:
            topics.delete(suite.cluster, queue.name)
            for address in suite.cluster.bootstrap.split(','):
                wait_until('the deletion', HANG_SECONDS, lambda node=address: not topics.ready(node, queue.name, 1))
            topics.create(suite.cluster, queue.name)
        queue.send(['again:a'])
        queue.start('go')
        queue.await_records(2)
        queue.stop_workers()
        configure(queue, 'share.auto.offset.reset', 'latest')
        with wire.Connection(topics.first(suite.cluster.bootstrap)) as connection:
            connection.ask('CreatePartitions', timeout_ms=HANG_SECONDS * 1000,
                           topics=[{'name': queue.name, 'count': 2, 'assignments': None}])
        for address in suite.cluster.bootstrap.split(','):
            wait_until('the new partition', HANG_SECONDS, lambda address=address: topics.ready(address, queue.name, 2))
        queue.send(['added:a'], '-p', '1')
        queue.start('go')
        queue.await_records(3)
        expect('deliveries', {'added': [1], 'again': [1], 'first': [1]}, queue.counts())


def a_session_spans_connections_and_refuses_bad_requests(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'session') as queue:
        append(queue, 2)
        member = Member(queue)
        expect('acquired', [[0, 1, 1]], member.acquire(2))
        first, member.connection = member.connection, wire.Connection(topics.leader(queue.cluster, queue.name))
        expect('error on another connection', 0, member.acknowledge(0, 0, ACCEPT))
        for fault in ({'group_id': None}, {'member_id': None}, {'member_id': 'm' * 256}, {'share_acquire_mode': 2},
                      {'is_renew_ack': True, 'max_records': 1},
                      {'topics': [{'topic_id': queue.topic_id, 'partitions': [{'partition_index': 0}] * 2}]},
                      {'topics': [{'topic_id': queue.topic_id,
                                   'partitions': [{'partition_index': index} for index in range(10_001)]}]}):
            expect(f'error for {list(fault)}', INVALID_REQUEST, member.ask('ShareFetch', **fault))
        member.epoch = 0
        expect('a session from another connection starts without locks', [[1, 1, 2]], member.acquire(2))
        first.close()
        expect('error after the first connection has closed', 0, member.acknowledge(1, 1, ACCEPT))


def key_order_begins_when_the_locks_have_ended(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'switch') as queue:
        queue.send(range(4), '-k', 'key')
        member = Member(queue)
        expect('unordered', [[0, 1, 1]], member.acquire(2))
        configure(queue, 'share.ordering', 'key')
        expect('while locks are held', [], member.ask('ShareFetch', max_records=9).get('acquired_records', []))
        expect('error of the acknowledgement', 0, member.acknowledge(0, 1, ACCEPT, RELEASE))
        expect('ordered', [[1, 1, 2]], member.acquire(9))


def a_new_isolation_level_begins_when_the_locks_have_ended(suite):
    """The leader then inspects the unfinished records again, and drops aborted ones."""
    needs_additions(suite.cluster)
    with Queue(suite, 'isolation', topic_settings={'delivery.headers.enable': 'true'}) as queue:
        queue.send(range(2))
        member = Member(queue)
        expect('before', [[0, 0, 1]], member.acquire(1))
        configure(queue, 'share.isolation.level', 'read_committed')
        expect('while locks are held', [], member.ask('ShareFetch', max_records=9).get('acquired_records', []))
        expect('error of the acknowledgement', 0, member.acknowledge(0, 0, ACCEPT))
        expect('afterwards', [[1, 1, 1]], member.acquire(9))


def abort_a_transaction(queue):
    """Appends one record and the marker that aborts it."""
    def granted(connection, api, **values):
        answer = connection.ask(api, transactional_id=queue.name, **values)
        return answer if answer['error_code'] == 0 else None

    def coordinator():
        with wire.Connection(topics.first(queue.cluster.bootstrap)) as connection:
            found = connection.ask('FindCoordinator', key_type=1, coordinator_keys=[queue.name])['coordinators'][0]
        return found['error_code'] == 0 and f'{found["host"]}:{found["port"]}'

    with wire.Connection(wait_until('a coordinator', HANG_SECONDS, coordinator)) as connection:
        found = wait_until('a producer id', HANG_SECONDS, lambda: granted(
            connection, 'InitProducerId', transaction_timeout_ms=HANG_SECONDS * 1000))
        producer = {name: found[name] for name in ('producer_id', 'producer_epoch')}
        records = batch.build([b'aborted'], None, *producer.values(), sequence=0, attributes=TRANSACTIONAL)
        with wire.Connection(topics.leader(queue.cluster, queue.name)) as leader:
            wait_until('the leader to reach the coordinator', HANG_SECONDS, lambda: leader.ask(
                'Produce', transactional_id=queue.name, acks=-1, timeout_ms=HANG_SECONDS * 1000,
                topic_data=[{'topic_id': queue.topic_id, 'partition_data': [{'records': records}]}],
            )['responses'][0]['partition_responses'][0]['error_code'] == 0)
        wait_until('the abort', HANG_SECONDS, lambda: granted(connection, 'EndTxn', committed=False, **producer))


def an_isolation_level_that_never_began_leaves_no_aborted_records(suite):
    """With delivery headers the leader reads ahead at either level."""
    needs_additions(suite.cluster)
    with Queue(suite, 'reverted', settings={'share.isolation.level': 'read_committed'},
               topic_settings={'delivery.headers.enable': 'true'}) as queue:
        append(queue, 1)
        member = Member(queue)
        expect('before', [[0, 0, 1]], member.acquire(1))
        configure(queue, 'share.isolation.level', 'read_uncommitted')
        abort_a_transaction(queue)
        expect('while locks are held', [],
               member.ask('ShareFetch', max_wait_ms=200, max_records=9).get('acquired_records', []))
        configure(queue, 'share.isolation.level', 'read_committed')
        append(queue, 1)
        (first, _, _), = member.acquire(1)
        expect('the aborted record was delivered', False, first == 1)


def dead_letters_wait_for_a_target_that_opts_in(suite):
    needs_additions(suite.cluster)
    target = f'dlq.{suite.tag}-closed'
    topics.create(suite.cluster, target, configs={'max.message.bytes': '2000'})
    with Queue(suite, 'closed', settings={'errors.deadletterqueue.topic.name': target,
                                          'errors.deadletterqueue.copy.record.enable': 'true'}) as queue:
        append(queue, 1, size=5000)
        append(queue, 20, size=100)
        member = Member(queue)
        expect('acquired', [[0, 20, 1]], member.acquire(21))
        expect('error of the rejection', 0, member.acknowledge(0, 20, REJECT))
        queue.await_lag(21)
        expect('letters before the opt-in', '', millrace(suite.cluster, 'consume', target, '-e').stdout)
        millrace(suite.cluster, 'topic', 'set', target, 'errors.deadletterqueue.group.enable=true')
        queue.await_lag(0)
        expect('a letter without the record that is too large', [''] + ['x' * 100] * 20,
               millrace(suite.cluster, 'consume', target, '-e').stdout.splitlines())


def a_lower_limit_of_decompression_spares_earlier_batches(suite):
    needs_additions(suite.cluster)
    with Queue(suite, 'inflated', settings={'share.ordering': 'key'},
               topic_settings={'delivery.headers.enable': 'true'}) as queue:
        queue.send(['x' * 2000], '-z', 'zstd', '--delay', '1d')
        queue.send(['x' * 2000] * 2, '-z', 'zstd', '-k', 'key')
        millrace(suite.cluster, 'topic', 'set', queue.name, 'max.decompressed.message.bytes=1000')
        wait_until('the leader to have the limit', HANG_SECONDS, lambda: millrace(
            suite.cluster, 'produce', queue.name, '-z', 'zstd', '-k', 'key', text='x' * 2000, code=None).returncode)
        expect('neither the scheduled record nor the second of the key', [[1, 1, 1]], Member(queue).acquire(10))


def a_damaged_offset_does_not_pass_for_a_gap(suite):
    """The checksum does not cover a batch's base offset. A node has the places of its newest 128 batches in memory."""
    needs_additions(suite.cluster)
    suite.cluster.needs_processes()
    size = len(batch.build([b'x']))
    for label, isolation, count, byte, bit in (
            ('far', 'read_uncommitted', 140, 3, 1), ('near', 'read_uncommitted', 140, 7, 64),
            ('scanned', 'read_committed', 140, 7, 64), ('newest', 'read_committed', 10, 3, 1)):
        with Queue(suite, label, settings={'share.isolation.level': isolation}, replicas=1) as queue:
            leader = topics.leader(queue.cluster, queue.name)
            for _ in range(count):
                append(queue, 1, leader=leader)
            path, = (found for data in suite.cluster.data
                     for found in glob.glob(f'{data}/**/{queue.name}-0/*.log', recursive=True))
            with open(path, 'r+b', buffering=0) as file:
                file.seek(3 * size)
                offset = bytearray(file.read(8))
                expect('the base offset of the fourth batch', 3, int.from_bytes(offset, 'big'))
                offset[byte] ^= bit
                file.seek(3 * size)
                file.write(offset)
            member = Member(queue)
            expect(f'{label}: the intact records', [[0, 2, 1]], member.acquire(3))
            row = member.ask('ShareFetch', max_wait_ms=200, max_bytes=1 << 20, max_records=500)
            expect(f'{label}: error of the acknowledgement', 0, member.acknowledge(0, 2, ACCEPT))
            queue.await_lag(count - 3)
            expect(f'{label}: error and records at the damaged batch',
                   (KAFKA_STORAGE_ERROR if isolation == 'read_uncommitted' else 0, []),
                   (row['error_code'], row['acquired_records']))
            with DELETING:  # other parts read all logs of the cluster
                topics.delete(suite.cluster, queue.name)


def a_replaced_session_takes_back_what_was_not_sent(suite):
    """A suspended node holds up the commit for which a fetch waits."""
    needs_additions(suite.cluster)
    suite.cluster.needs_processes()
    with Queue(suite, 'replaced') as queue:
        append(queue, 2)
        member = Member(queue)
        expect('acquired', [[0, 0, 1]], member.acquire(1))
        expect('error of the acknowledgement', 0, member.acknowledge(0, 0, ACCEPT))
        first, member.connection = member.connection, wire.Connection(topics.leader(queue.cluster, queue.name))
        status = json.loads(suite.cluster.dev('status', '-o', 'json'))
        other = next(one['pid'] for one in status['members'] if one['role'] == 'node' and one['id'] != queue.leader())
        freeze(other)
        try:
            first.send('ShareFetch', wire.newest('ShareFetch'), group_id=queue.name, member_id=member.id,
                       share_session_epoch=member.epoch, max_bytes=1 << 20, max_records=1)
            time.sleep(0.2)  # too short or long a pause makes the test miss the race, but not fail
            member.epoch = 0
            member.ask('ShareFetch', max_records=0)
            answered = select.select([first.socket], [], [], 0)[0]
        finally:
            os.kill(other, signal.SIGCONT)
        sent = [row for topic in first.receive()['responses'] for row in topic['partitions'] if row['acquired_records']]
        expect('records were sent after their session had ended', False, bool(sent and not answered))
        expect('the record, with an attempt for each time that it was sent', [[1, 1, 1 + len(sent)]], member.acquire(1))


def records_at_the_offsets_of_lost_ones_are_delivered(suite):
    needs_additions(suite.cluster)
    suite.cluster.needs_processes()
    with Queue(suite, 'unclean', replicas=2,
               topic_settings={'min.insync.replicas': '1', 'unclean.leader.election.enable': 'true'}) as queue:
        append(queue, 5)
        member = Member(queue)
        leader = queue.leader()
        follower, = set(topics.describe(suite.cluster, queue.name)['partitions'][0]['replica_nodes']) - {leader}
        address = topics.leader(suite.cluster, queue.name)
        suite.cluster.kill('node', follower)
        try:
            append(queue, 5, leader=address)
            expect('acquired', [[0, 9, 1]], member.acquire(10))
            expect('error of the acknowledgement', 0, member.acknowledge(0, 9, ACCEPT))
            suite.cluster.kill('node', leader)
        finally:
            suite.cluster.restart('node', follower)
        try:
            queue.send(range(7))
        finally:
            suite.cluster.restart('node', leader)
        expect('the first record after the unclean election', '0\n',
               millrace(suite.cluster, 'consume', queue.name, '--queue', '--count', '1').stdout)


TESTS = (limits_of_a_fetch, start_by_duration, the_log_start_passes_unfinished_records,
         a_reset_reaches_a_loaded_share_partition, a_session_spans_connections_and_refuses_bad_requests,
         key_order_begins_when_the_locks_have_ended, dead_letters_wait_for_a_target_that_opts_in,
         a_lower_limit_of_decompression_spares_earlier_batches,
         a_new_isolation_level_begins_when_the_locks_have_ended, a_damaged_offset_does_not_pass_for_a_gap,
         an_isolation_level_that_never_began_leaves_no_aborted_records,
         a_seek_says_what_it_drops_and_backwards_drops_nothing,
         added_partitions_and_a_recreated_topic_are_read_from_the_start)
# These disturb nodes, so no other test may run beside them.
TESTS_ALONE = (a_replaced_session_takes_back_what_was_not_sent, records_at_the_offsets_of_lost_ones_are_delivered)
