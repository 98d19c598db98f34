"""What operators do to the files of Kafka: delete old segments, restore a backup of a running node, and start over."""
import json
import pathlib
import shutil
import signal

import batch
import topics
from cluster import wait_until
from damage import expect_repair, find, power_off
from damage_client import VICTIM, Client, DamagedCluster, kill
from freezing import freeze
from ledgers import TRANSACTIONAL
from processes import Cluster
from suite import HANG_SECONDS, expect


def back_up(cluster):
    """Copies the running victim's files as they are at one moment, and returns the copy's path."""
    backup = cluster.files.with_suffix('.backup')
    freeze(cluster.victim.process.pid)
    shutil.copytree(cluster.files, backup, ignore=shutil.ignore_patterns('.millrace_reserve.*'))
    cluster.victim.signal(signal.SIGCONT)
    return backup


def old_segments_deleted_everywhere(suite, running):
    with DamagedCluster(suite, f'old-segments-{running}') as cluster:
        client = Client(cluster)
        client.create({'three': {}})
        client.create({'one': {}}, replicas=[VICTIM])
        client.write_segments(client.ids, 5)
        starts = {topic: int(find(cluster.files, f'{topic}-0/*.log')[2].stem) for topic in client.ids}
        for node in () if running else cluster.nodes:
            node.stop()
        for node, count in zip(cluster.nodes, (3, 4, 2), strict=True):
            for topic in client.ids:
                for path in find(node.directory, f'{topic}-0/*.log')[:count]:
                    path.unlink()
        if running:
            cluster.scrub()
        else:
            for node in cluster.nodes:
                node.start()
            cluster.wait_ready()
        for topic, start in starts.items():
            client.retry('the new start', lambda topic=topic, start=start: (
                client.lead(topic), expect('the start', start, client.fetch(topic, start)['log_start_offset'])))
            client.write([topic])
            client.retry('the rest', client.read, topic, start)
        cluster.await_healthy()
        expect('a report', True, 'no other replica has them' in cluster.millrace('status').stdout)


def interrupted_deletion(suite, stop):
    """An `rm -r` has reached the first segment and the start mark of one replica, but not partition.metadata."""
    with DamagedCluster(suite, f'interrupted-{stop}') as cluster:
        client, directory = Client(cluster), cluster.files / 'records-0'
        client.create({'records': {}})
        client.write_segments(['records'], 2)
        client.write(['records'], ['plain'])
        cluster.await_healthy()
        {'shutdown': cluster.victim.stop, 'kill': lambda: kill(cluster.victim),
         'power': lambda: power_off(cluster)}[stop]()
        for path in find(directory, f'*{0:020}*'):
            path.unlink()
        cluster.victim.start()
        expect_repair(cluster, client)


def backup_of_a_running_node(suite, hole):
    """The segment is copied during a transaction, and the checkpoints after its abort. With `hole`, it is as a replay
    leaves it if the copy of the write-ahead log has only the last batch."""
    with DamagedCluster(suite, f'live-backup-{hole}') as cluster:
        client = Client(cluster)
        client.create({'one': {}}, replicas=[VICTIM])
        client.write(['one'])
        producer = client.retry('a producer', client.new_producer, 'writer')
        data = batch.build([b'<aborted 0>'], client.time_ms, *producer, sequence=0, attributes=TRANSACTIONAL)
        client.retry('a write', client.produce, ['one'], data, 'writer')
        (segment,) = find(cluster.files, 'one-0/*.log')
        copied, kept = segment.read_bytes(), len(client.committed['one'])
        client.retry('the abort', client.end_transaction, producer, False)
        client.retry('the marker', client.new_producer, 'writer')
        client.write(['one'], ['plain'] * 4)
        last_offset, last_batch = client.last_batches['one'][-1]
        cluster.victim.stop()
        whole = segment.read_bytes()
        segment.write_bytes(copied.ljust(len(whole) - len(last_batch), b'\0') + whole[-len(last_batch):]
                            if hole else copied)
        for name in '.kafka_cleanshutdown', '.millrace_life':
            (cluster.files / name).unlink(missing_ok=True)
        del client.committed['one'][kept:]
        cluster.victim.start()
        client.write(['one'], ['committed', 'plain'])
        expect('the first new offset', last_offset + 1, client.committed['one'][kept][0])
        client.retry('the records', client.read, 'one')
        kill(cluster.victim)
        cluster.victim.start()
        client.retry('the records after a crash', client.read, 'one')
        cluster.await_healthy()


def restore(cluster, backup):
    kill(cluster.victim)
    shutil.rmtree(cluster.files)
    backup.rename(cluster.files)
    cluster.victim.start()


def backup_with_aborted_offsets(suite):
    """The next transaction commits another topic's offset, which must not commit the aborted one too."""
    cluster = DamagedCluster(suite, 'aborted-offsets')
    for node in cluster.nodes:
        node.settings['offsets.topic.replication.factor'] = 1
    with cluster:
        client = Client(cluster)
        client.create({'__transaction_state': {'cleanup.policy': 'compact'}}, replicas=[1])
        client.create({'__consumer_offsets': {'cleanup.policy': 'compact'}, 'one': {}, 'two': {}}, replicas=[VICTIM])

        def send_offset(topic):
            producer = client.retry('a producer', client.new_producer, 'writer')
            client.retry('an offset', lambda: client.commit_offset(
                'TxnOffsetCommit', 5, 'readers', topic, 7, transactional_id='writer', producer_id=producer[0],
                producer_epoch=producer[1]))
            return producer

        producer = send_offset('one')
        backup = back_up(cluster)
        client.retry('the abort', client.end_transaction, producer, False)
        client.retry('the marker', client.new_producer, 'writer')
        restore(cluster, backup)
        client.retry('the commit', client.end_transaction, send_offset('two'), True)
        client.retry('the marker', client.new_producer, 'writer')
        expect('the offsets', [-1, 7],
               [client.retry('an offset', client.committed_offset, 'readers', topic) for topic in ('one', 'two')])


def backup_with_a_later_coordinator(suite, next_is_open):
    """The partition and the checkpoints are copied during a transaction, and the coordinator's log after its abort."""
    with DamagedCluster(suite, f'later-coordinator-{next_is_open}') as cluster:
        client = Client(cluster)
        client.create({'__transaction_state': {'cleanup.policy': 'compact'}}, replicas=[1])
        client.create({'one': {}}, replicas=[VICTIM])
        client.write(['one'])
        producer = client.retry('a producer', client.new_producer, 'writer')
        data = batch.build([b'<aborted 0>'], client.time_ms, *producer, sequence=0, attributes=TRANSACTIONAL)
        client.retry('a write', client.produce, ['one'], data, 'writer')
        backup = back_up(cluster)
        client.retry('the abort', client.end_transaction, producer, False)
        producer = client.retry('the marker', client.new_producer, 'writer')
        if next_is_open:
            data = batch.build([b'<lost 0>'], client.time_ms, *producer, sequence=0, attributes=TRANSACTIONAL)
            client.retry('a write', client.produce, ['one'], data, 'writer')
        restore(cluster, backup)
        if next_is_open:
            client.retry('the commit', client.end_transaction, producer, True)
        client.write(['one'], ['committed', 'plain'])
        client.retry('the records', client.read, 'one')
        wait_until('a warning', HANG_SECONDS, lambda: cluster.victim.says('transaction_marker_lost'))


def backup_copied_over_the_files(suite):
    """The restored leader starts while the only complete replica is down, and must wait for it."""
    cluster = DamagedCluster(suite, 'copied-over')
    cluster.victim.settings |= {'log.flush.offset.checkpoint.interval.ms': 200, 'replica.lag.time.max.ms': 600_000}
    with cluster:
        client = Client(cluster)
        client.create({'two': {}}, replicas=[VICTIM, 2])
        client.write(['two'], ['plain'])
        checkpoint = cluster.files / 'recovery-point-offset-checkpoint'
        wait_until('a checkpoint', HANG_SECONDS, checkpoint.exists)
        backup = back_up(cluster)
        client.write(['two'], ['plain'] * 3, size=100_000)  # too large for the write-ahead log
        times = set()
        wait_until('two more checkpoints', HANG_SECONDS,
                   lambda: times.add(checkpoint.stat().st_mtime_ns) or len(times) > 2)
        kill(cluster.victim, cluster.nodes[1])
        shutil.copytree(backup, cluster.files, dirs_exist_ok=True)
        cluster.victim.start()
        wait_until('the wait', HANG_SECONDS, lambda: cluster.victim.says('leader_awaits_replicas'))
        cluster.nodes[1].start()
        client.retry('the records', client.check_topic, 'two')


def one_salvage_for_all_partitions(suite):
    with DamagedCluster(suite, 'salvage-all') as cluster:
        client, damaged = Client(cluster), ['first', 'second']
        client.create({topic: {} for topic in (*damaged, 'whole')}, replicas=[VICTIM])
        client.write_segments(client.ids, 3)
        cluster.victim.stop()
        for topic in damaged:
            _, middle, last = find(cluster.files, f'{topic}-0/*.log')
            middle.unlink()
            client.committed[topic] = [record for record in client.committed[topic]
                                       if not int(middle.stem) <= record[0] < int(last.stem)]
        cluster.victim.start()
        wait_until('the advice', HANG_SECONDS, lambda: f'salvage {cluster.files})' in cluster.millrace('status').stdout)
        cluster.victim.stop()
        expect('the exit code without consent', 1, cluster.millrace('log', 'salvage', cluster.files).returncode)
        done = cluster.millrace('log', 'salvage', cluster.files, cluster.files / 'first-0', '--yes', '-o', 'json')
        expect('the salvaged partitions', [f'{topic}-0' for topic in damaged],
               sorted(pathlib.Path(row['directory']).name for row in json.loads(done.stdout)['partitions']))
        cluster.victim.start()
        for topic in client.ids:
            client.retry('the rest', client.read, topic)
        cluster.await_healthy()


def starting_over_with_a_wildcard(suite):
    cluster = Cluster(suite, 'wildcard', 3, 3)
    try:
        for _ in range(2):
            cluster.start()
            topics.create(cluster, 'again')
            for server in cluster.nodes + cluster.controller_servers:
                server.stop()
                for path in find(server.directory, '[!.]*'):
                    (shutil.rmtree if path.is_dir() else pathlib.Path.unlink)(path)
    finally:
        cluster.stop()


def run(suite):
    suite.test('old segments deleted on stopped nodes', old_segments_deleted_everywhere, suite, False)
    suite.test('old segments deleted on running nodes', old_segments_deleted_everywhere, suite, True)
    for stop in 'shutdown', 'kill', 'power':
        suite.test(f'an interrupted deletion ({stop})', interrupted_deletion, suite, stop)
    suite.test('a backup with later checkpoints', backup_of_a_running_node, suite, False)
    suite.test('a backup with a later write-ahead log', backup_of_a_running_node, suite, True)
    suite.test('a backup with a later transaction coordinator', backup_with_a_later_coordinator, suite, False)
    suite.test('a backup and the commit of a later transaction', backup_with_a_later_coordinator, suite, True)
    suite.test('a backup with the offsets of an aborted transaction', backup_with_aborted_offsets, suite)
    suite.test('a backup that is copied over the files', backup_copied_over_the_files, suite)
    suite.test('one salvage for all partitions', one_salvage_for_all_partitions, suite)
    suite.test('starting over with a wildcard', starting_over_with_a_wildcard, suite)
