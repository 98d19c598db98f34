"""Tiered storage with real servers and clients, on a folder. tiering_s3.py runs the same tests on S3 servers."""
import contextlib
import operator
import os
import re
import shutil
import subprocess
import time
import urllib.request

import clients
import records
import stores
from api_client import Api, content
from cluster import MILLRACE, await_equal, wait_until
from mirror_pair import Side, Transaction
from ports import free_port
from quorum import CONTROLLER
from suite import HANG_SECONDS, Failure, command, expect, expect_in
from tiered_cluster import (
    CONTROLLER_ID,
    EARLIEST,
    EARLIEST_LOCAL,
    FIRST_PENDING,
    LAST_TIERED,
    LATEST,
    MAX_TIMESTAMP,
    NODES,
    OBJECT_BYTES,
    OFFSET_OUT_OF_RANGE,
    PADDING,
    SEGMENT_BYTES,
    TIERED,
    Load,
    TieredCluster,
    by_partition,
    expect_records,
)

HISTORY_RECORDS, HISTORY_RECORD_SIZE = 6000, 6000
LOCAL_RETENTION = SEGMENT_BYTES
PARTITIONS = 2  # of the topics under load
ATTEMPT_SECONDS = 3
OUTAGE_SECONDS = 60  # at full scale
RESTORED_CLUSTER_ID = 'restoredAAAAAAAAAAAAAA'
PASSWORD = 'hidden-password-c41d'


class Tiering(TieredCluster):
    """The tests share the cluster. Each keeps in `written` what its topic must hold, for the restore at the end."""

    def __init__(self, store, full):
        super().__init__(store)
        self.full = full
        self.history = list(records.generate(HISTORY_RECORDS, HISTORY_RECORD_SIZE, 1))
        self.written = {}

    def expect_written(self, topic):
        expect_records(topic, self.written[topic], by_partition(self.read(topic), len(self.written[topic])))

    def expect_history(self, client='librdkafka'):
        """Offsets, keys, values, headers and timestamps."""
        got = command([*clients.find(client), 'consume', self.bootstrap, 'history'], HANG_SECONDS,
                      env={**self.environment, 'MILLRACE': MILLRACE})
        expect(f'digests of what {client} has read', sorted(records.expected('history', self.history)),
               sorted(got.splitlines()))

    def write_segments(self, topic, count):
        """Appends more than so many segments to the first partition, and returns the values."""
        values = [f'{PADDING} {number}' for number in range(count * SEGMENT_BYTES // len(PADDING) + 100)]
        self.side.kcat('-P', '-t', topic, '-p', '0', '-X', 'enable.idempotence=true', '-X', 'batch.size=50000',
                       input='\n'.join(values))
        return values

    def create_filled(self, topic, segments):
        """A partition of which only the last segment is on the disks."""
        self.create(topic)
        values = self.write_segments(topic, segments)
        self.written[topic] = by_partition((f'0 {offset} {value}' for offset, value in enumerate(values)), 1)
        self.await_last_segment(topic)

    def await_last_segment(self, topic):
        self.await_uploaded(topic)
        await_equal(f'segments of {topic}', [1] * len(NODES), lambda: [len(self.segments(one, topic)) for one in NODES])

    def a_log_of_ten_times_the_local_retention_is_uploaded(self):
        path = os.path.join(self.home, 'history.bin')
        records.write(path, self.history)
        self.create('history', records.PARTITIONS, {**TIERED, 'local.retention.bytes': LOCAL_RETENTION})
        command([*clients.find('librdkafka'), 'produce', self.bootstrap, path, 'none=history'], HANG_SECONDS)
        ends = self.await_uploaded('history')
        for partition in range(records.PARTITIONS):
            size = sum(len(record[3] or b'') for record in self.history[partition::records.PARTITIONS])
            expect(f'{size} bytes are ten times the local retention', True, size >= 10 * LOCAL_RETENTION)
            for node in NODES:
                def needs_first_segment(node=node, partition=partition):
                    sizes = [size for _, size in sorted(self.segments(node, 'history', partition).items())]
                    return sum(sizes[1:]) < LOCAL_RETENTION
                wait_until(f'local retention of partition {partition} on node {node}', HANG_SECONDS,
                           needs_first_segment)
        expect('earliest offsets', [0] * records.PARTITIONS, self.offsets('history', EARLIEST))
        expect('first pending offsets', ends, self.offsets('history', FIRST_PENDING))
        await_equal('earliest local offset is the first on disk', True, lambda: self.offsets(
            'history', EARLIEST_LOCAL)[0] == min(self.segments(self.leader('history'), 'history')))

    def it_is_read_by(self, client):
        self.expect_history(client)

    def offsets_are_found_by_time(self):
        times = [[record[1] for record in self.history[partition::records.PARTITIONS]]
                 for partition in range(records.PARTITIONS)]
        for timestamp in (0, *(record[1] + step for record in self.history[::997] for step in (0, 1)), 1 << 50):
            expect(f'offsets at {timestamp}',
                   [next((offset for offset, one in enumerate(row) if one >= timestamp), -1) for row in times],
                   self.offsets('history', timestamp))
        expect('offsets of the greatest timestamps', [row.index(max(row)) for row in times],
               self.offsets('history', MAX_TIMESTAMP))

    def groups_queues_and_the_console_read_old_records(self):
        self.create_filled('events', 3)
        wanted = self.written['events']
        layout = ('--format', '%p %o %s\\n')

        def consume(*words):
            return by_partition(self.run('consume', 'events', *layout, *words).splitlines(), 1)
        for first in (0, 100):
            expect_records('a group', [wanted[0][first:first + 100]], consume('--group', 'billing', '--count', '100'))
        row = self.json('group', 'lag', 'billing')['groups'][0]
        expect('lag, and whether it has a time', (len(wanted[0]) - 200, True), (row['lag'], row['lag_ms'] is not None))
        self.run('config', 'set', 'group', 'workers', 'share.auto.offset.reset=earliest', '--yes')
        expect_records('a queue', wanted, consume('--queue', '--group', 'workers', '--count', str(len(wanted[0]))))
        api = Api(int(self.setting(f'controller-{CONTROLLER_ID}.properties', 'http.port')))
        expect('a search', [(offset, value) for offset, value in wanted[0] if value.startswith('... 12')],
               [(one['offset'], content(one['value']).decode().replace(PADDING, '...'))
                for one in api.read_all('events', value='x 12', **{'from': 'oldest'})])

    def aborted_transactions_stay_hidden(self):
        """The marker of the long transaction is several objects after its record."""
        self.create('ledger')
        command([*clients.transact('librdkafka'), self.bootstrap, 'write', 'ledger', '1', 'ledger', 'a', '-b', 'c'],
                HANG_SECONDS)
        await_equal('three records and their markers', [6], lambda: self.offsets('ledger', LATEST))
        coordinator = self.side.ask('FindCoordinator', 1, key='ledger--long', key_type=1)
        transaction = Transaction(Side('{host}:{port}'.format(**coordinator)), 'ledger', '-long')
        during = self.write_segments('ledger', 2 * OBJECT_BYTES // SEGMENT_BYTES)
        await_equal('last tiered offset beside an open transaction', [5], lambda: self.offsets('ledger', LAST_TIERED))
        transaction.ask('EndTxn', committed=False)
        marker = 7 + len(during)
        await_equal('the end after the marker', [marker + 1], lambda: self.offsets('ledger', LATEST))
        after = self.write_segments('ledger', 1)
        self.await_last_segment('ledger')
        self.await_beyond('ledger', EARLIEST_LOCAL, [marker])
        values = [(0, 'a'), (2, '-b'), (4, 'c'), (6, '-long'), *enumerate(during, 7), *enumerate(after, marker + 1)]
        everything = by_partition((f'0 {offset} {value}' for offset, value in values), 1)
        self.written['ledger'] = [[record for record in everything[0] if record[1][0] != '-']]
        self.expect_written('ledger')
        expect_records('read_uncommitted', everything,
                       by_partition(self.read('ledger', '-X', 'isolation.level=read_uncommitted'), 1))

    def deleted_records_leave_the_store(self):
        self.create_filled('trimmed', 6)
        everything = self.written['trimmed'][0]

        def expect_start(start):
            await_equal('objects that end before the start', [],
                        lambda: [one for one in self.stored_ranges('trimmed') if one[1] <= start])
            self.run('dev', 'kill', 'node', str(leader := self.leader('trimmed')))
            self.run('dev', 'restart', 'node', str(leader))
            expect('the start under another leader', [start], self.offsets('trimmed', EARLIEST))
            await_equal('error before the start', OFFSET_OUT_OF_RANGE, lambda: self.fetch('trimmed', start - 1)[0])
            self.written['trimmed'] = [everything[start:]]
            self.expect_written('trimmed')

        inside_an_object = next(first + 1 for first, end in self.stored_ranges('trimmed')[1:] if end > first + 1)
        self.run('topic', 'trim', 'trimmed', '--before', str(inside_an_object), '--yes')
        expect_start(inside_an_object)
        retention = 2 * SEGMENT_BYTES
        self.run('topic', 'set', 'trimmed', f'retention.bytes={retention}', '--yes')
        self.await_beyond('trimmed', EARLIEST, [len(everything) - (retention + OBJECT_BYTES) // len(PADDING) - 1])
        start = self.offsets('trimmed', EARLIEST)[0]
        # A record takes less than 100 bytes beside its padding.
        expect(f'the records from {start} fill the retention', True,
               (len(everything) - start) * (len(PADDING) + 100) >= retention)
        expect_start(start)

    def a_damaged_object_is_an_error(self):
        self.create_filled('damaged', 2)
        name = self.store.names(self.prefix('damaged') + '0/data/')[0]
        intact = self.store.get(name)
        self.store.put(name, intact[:500] + b'y' + intact[501:])
        self.await_storage_error('damaged', 0)
        wait_until('the event in the logs', HANG_SECONDS, lambda: 'event=remote_object_damaged' in self.logs())
        self.store.put(name, intact)
        self.expect_written('damaged')

    @contextlib.contextmanager
    def uncommitted_upload(self, topic):
        """While the controller is suspended, the leader stores objects that no pointer names. It does not if it was
        waiting for a pointer without new objects just then, so the attempt is repeated."""
        def is_uncommitted():
            return self.stored_ranges(topic)[-1][0] > self.offsets(topic, LAST_TIERED)[0]
        for _ in range(HANG_SECONDS // ATTEMPT_SECONDS):
            with stores.suspended(self.pid('controller', CONTROLLER_ID)):
                until = time.monotonic() + ATTEMPT_SECONDS
                while not (found := is_uncommitted()) and time.monotonic() < until:
                    time.sleep(0.1)
                if found:
                    yield
                    return
            self.await_beyond(topic, LAST_TIERED, self.offsets(topic, LATEST))
        raise Failure('no object beyond the remote end')

    @contextlib.contextmanager
    def stalled_upload(self, topic):
        with self.store.stalled():
            self.await_beyond(topic, LATEST, [end + 200 for end in self.offsets(topic, LATEST)])
            yield

    def leaders_are_killed_during_uploads(self):
        self.create('killed', PARTITIONS)
        with Load(self, 'killed', PARTITIONS) as load:
            for moment in (self.uncommitted_upload, self.stalled_upload) * (5 if self.full else 1):
                self.await_beyond('killed', LAST_TIERED, self.offsets('killed', LATEST))
                leader = str(self.leader('killed'))
                with moment('killed'):
                    self.run('dev', 'kill', 'node', leader)
                self.await_beyond('killed', LAST_TIERED, self.offsets('killed', LATEST))
                self.run('dev', 'restart', 'node', leader)
                self.await_healthy()
            self.await_beyond('killed', EARLIEST_LOCAL, self.offsets('killed', LATEST))
            self.written['killed'] = load.finish()
        self.expect_written('killed')
        for partition, end in enumerate(self.await_uploaded('killed')):
            def seams(partition=partition, end=end):
                ranges = [(0, 0), *self.stored_ranges('killed', partition), (end, end)]
                return [(one, other) for one, other in zip(ranges, ranges[1:], strict=False) if one[1] != other[0]]
            await_equal('objects that overlap or leave a gap', [], seams)

    def replace_disk(self, node):
        self.run('dev', 'kill', 'node', str(node))
        shutil.rmtree(self.directory / 'data' / f'node-{node}')
        self.run('dev', 'restart', 'node', str(node))

    def the_store_stops_under_load(self):
        """Meanwhile a leader loses its disk and heals, and a consumer of old records waits."""
        self.create('outage', PARTITIONS)
        with contextlib.ExitStack() as stack:
            load = stack.enter_context(Load(self, 'outage', PARTITIONS))
            self.await_beyond('outage', EARLIEST_LOCAL, [0] * PARTITIONS)
            with self.store.stopped():
                until = time.monotonic() + OUTAGE_SECONDS * self.full
                output = stack.enter_context(open(os.path.join(self.home, 'outage.txt'), 'w+', encoding='utf-8'))
                consumer = stack.enter_context(subprocess.Popen(self.reader('outage'), stdout=output))
                stack.callback(consumer.kill)
                self.await_storage_error('outage', 0)
                self.replace_disk(healed := self.leader('outage'))
                await_equal('in-sync replicas', [len(NODES)] * PARTITIONS,
                            lambda: [len(one['isr_nodes']) for one in self.describe('outage')['partitions']])
                expect('the new replica begins after 0', True, min(self.segments(healed, 'outage')) > 0)
                wait_until('a problem in the status', HANG_SECONDS, lambda: 'store' in self.problems())
                pending = self.offsets('outage', FIRST_PENDING)
                self.await_beyond('outage', LATEST, [one + SEGMENT_BYTES // len(PADDING) for one in pending])
                while time.monotonic() < until:
                    self.await_beyond('outage', LATEST, self.offsets('outage', LATEST))
                for node in NODES:
                    expect(f'node {node} has all that is not uploaded', True,
                           min(self.segments(node, 'outage')) <= pending[0])
                ends = self.offsets('outage', LATEST)
            self.await_beyond('outage', EARLIEST_LOCAL, pending)
            self.written['outage'] = load.finish()
            expect('exit code of the consumer', 0, consumer.wait(HANG_SECONDS))
            output.seek(0)
            read = by_partition(output.read().splitlines(), PARTITIONS)
        expect_records('the consumer that waited', [wanted[:max(end, len(got))] for wanted, end, got in
                                                    zip(self.written['outage'], ends, read, strict=True)], read)
        self.expect_written('outage')
        self.await_healthy()

    def ages(self, server, metric):
        """The value in seconds, in a list; an empty one if the server does not have it."""
        address = f'http://127.0.0.1:{self.setting(server + ".properties", "http.port")}/metrics'
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(address, timeout=HANG_SECONDS) as page:
            return [float(value) for value in re.findall(rf'(?m)^{metric} (\S+)', page.read().decode())]

    def await_backups(self):
        """Waits until the store has the metadata and the whole copies of this moment."""
        begin = time.monotonic()

        def is_newer():
            elapsed = time.monotonic() - begin
            metadata = self.ages(f'controller-{CONTROLLER_ID}', 'millrace_store_backup_age_seconds')
            copies = [age for node in NODES for age in self.ages(f'node-{node}', 'millrace_store_copy_age_seconds')]
            return metadata and copies and max(metadata + copies) < elapsed
        wait_until('new backups', HANG_SECONDS, is_newer)

    def a_deleted_topic_returns_with_its_offsets(self):
        self.run('consume', 'history', '--group', 'readers', '--count', '500', '--format', '%o\\n')
        committed = self.side.committed('readers', 'history')
        expect('committed records', 500, sum(committed))
        self.await_backups()
        ends = self.offsets('history', LATEST)
        self.run('topic', 'delete', 'history', '--yes')
        await_equal('segments on the disks', [], lambda: list(self.directory.glob('data/*/history-?/*.log')))
        self.run('topic', 'undelete', 'history')
        expect('ends', ends, self.offsets('history', LATEST))
        self.expect_history()
        await_equal('offsets of the group', committed, lambda: self.side.committed('readers', 'history'))

    def a_topic_continues_after_undelete_until_it_is_purged(self):
        self.create_filled('purged', 1)
        prefixes = [self.prefix('purged')]
        self.run('topic', 'delete', 'purged', '--yes')
        self.run('topic', 'undelete', 'purged', '--as', 'renamed')
        prefixes.append(self.prefix('renamed'))
        self.written['renamed'] = self.written.pop('purged')
        self.expect_continues('renamed')
        del self.written['renamed']
        self.run('topic', 'delete', 'renamed', '--purge', '--yes')
        await_equal('objects', [], lambda: [name for prefix in prefixes for name in self.store.names(prefix)])
        self.refusal('topic', 'undelete', 'renamed')

    def expect_continues(self, topic):
        end = self.offsets(topic, LATEST)[0]
        values = self.write_segments(topic, 1)
        self.written[topic][0] += by_partition((f'0 {at} {value}' for at, value in enumerate(values, end)), 1)[0]
        self.await_beyond(topic, EARLIEST_LOCAL, [end])
        self.expect_written(topic)

    def kill_all_under_load(self, topic):
        """Returns offsets of the topic that were uploaded before."""
        with Load(self, topic, PARTITIONS):
            self.await_beyond(topic, LAST_TIERED, [100] * PARTITIONS)
            uploaded = self.offsets(topic, LAST_TIERED)
            for role, number in (('controller', CONTROLLER_ID), *(('node', node) for node in NODES)):
                self.run('dev', 'kill', role, str(number))
        return uploaded

    def wipe_and_restore(self, login_port):
        """Only the store and the servers' settings are left. Node 1 gets a listener for users."""
        shutil.rmtree(self.directory / 'data')
        old_id = self.setting('profile', 'cluster.id')
        for path in (*self.directory.glob('*.properties'), self.directory / 'profile', self.directory / 'cluster'):
            text = path.read_text().replace(old_id, RESTORED_CLUSTER_ID)
            if path.name == 'node-1.properties':
                text = re.sub(r'(?m)^(advertised\.)?listeners=.*', rf'\g<0>,SASL_PLAINTEXT://127.0.0.1:{login_port}',
                              text)
                text += ('listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,'
                         'SASL_PLAINTEXT:SASL_PLAINTEXT\n')
            path.write_text(text)
        report = self.run('--config', str(self.directory / f'controller-{CONTROLLER_ID}.properties'),
                          '--restore-from-store', old_id, '--yes', program=CONTROLLER)
        self.run('dev', 'up')
        return report

    def the_cluster_is_restored_from_the_store_alone(self):
        for topic, configs in (('copied', {'remote.backup.enable': 'true', 'cleanup.policy': 'compact'}),
                               ('lost', {'remote.backup.enable': 'false'})):
            self.create(topic, configs=configs)
            self.run('produce', topic, '-K', ':', input='a:1\nb:2\n')
        self.written |= {'copied': [[(0, '1'), (1, '2')]], 'lost': [[]]}
        for topic in ('history', 'lost'):
            self.run('consume', topic, '--group', 'restored', '--count', '2', '--format', '%o\\n')
        committed = self.side.committed('restored', 'history')
        self.run('user', 'create', 'alice', input=PASSWORD + '\n')
        self.run('acl', 'add', 'alice', 'consumer', 'topic:history', 'group:readers')
        self.run('quota', 'set', 'user:alice', 'produce=10MiB')
        self.create_filled('continued', 1)
        self.create('busy', PARTITIONS)
        for topic in self.written.keys() - {'copied', 'lost'}:
            self.await_uploaded(topic)
        self.await_backups()
        listings = {kind: self.json(kind, 'ls') for kind in ('user', 'acl', 'quota')}

        uploaded = self.kill_all_under_load('busy')
        expect_in('what the restore says is missing', 'lost', self.wipe_and_restore(login_port := free_port()))
        ends = self.offsets('busy', LATEST)
        expect(f'the ends {ends} are beyond {uploaded}', True, all(map(operator.gt, ends, uploaded, strict=True)))
        # The producer sends its numbers to the partitions in turn.
        self.written['busy'] = [[(offset, f'... {offset * PARTITIONS + partition}') for offset in range(end)]
                                for partition, end in enumerate(ends)]
        self.offsets('history', LATEST)
        self.expect_history()
        for topic in self.written:
            self.expect_written(topic)
        await_equal('offsets of the group', committed, lambda: self.side.committed('restored', 'history'))
        await_equal('its offset in the empty topic', [0], lambda: self.side.committed('restored', 'lost'))
        expect('users, ACLs and quotas', listings, {kind: self.json(kind, 'ls') for kind in listings})
        login = ('security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=SCRAM-SHA-256', 'sasl.username=alice',
                 f'sasl.password={PASSWORD}')
        expect('the topics that the user sees', ['history'], [topic['name'] for topic in self.json(
            'topic', 'ls', '-b', f'127.0.0.1:{login_port}', *(f'-X{line}' for line in login))['topics']])
        self.run('config', 'unset', 'cluster', 'log.deletion.paused', '--yes')
        self.expect_continues('continued')


def run_tests(suite, cluster, tests):
    """Each test is a method of the cluster, or a tuple of one and its arguments. The first failure ends the run,
    because later tests would depend on what it has left."""
    try:
        for test in tests:
            function, *arguments = test if isinstance(test, tuple) else (test,)
            name = ' '.join([f'{cluster.store.name}:', function.__name__.replace('_', ' '), *arguments])
            failed = suite.failed
            if not suite.test(name, function, *arguments) and suite.failed > failed:
                cluster.dump_logs()
                break
    finally:
        cluster.stop()


def all_tests(cluster, readers):
    return [cluster.start, cluster.a_log_of_ten_times_the_local_retention_is_uploaded,
            *((cluster.it_is_read_by, client) for client in readers), cluster.offsets_are_found_by_time,
            cluster.groups_queues_and_the_console_read_old_records, cluster.aborted_transactions_stay_hidden,
            cluster.deleted_records_leave_the_store, cluster.a_damaged_object_is_an_error,
            cluster.leaders_are_killed_during_uploads, cluster.the_store_stops_under_load,
            cluster.a_deleted_topic_returns_with_its_offsets,
            cluster.a_topic_continues_after_undelete_until_it_is_purged,
            cluster.the_cluster_is_restored_from_the_store_alone]


def run(suite):
    with stores.Folder() as store:
        cluster = Tiering(store, suite.full)
        run_tests(suite, cluster, all_tests(cluster, ('librdkafka', 'go')))
