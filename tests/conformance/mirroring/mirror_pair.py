"""A Kafka broker with a local cluster that mirrors it, and the tests that hold for every release of Kafka.

Requests to Kafka use versions that both 2.1 and the current release have."""
import json
import os
import pathlib
import shutil
import struct
import subprocess
import tempfile
import time

import batch
import clients
import topics
import wire
from cluster import MILLRACE, NODE_SETTINGS, UP_SECONDS, Cluster, await_equal, wait_until
from kafka_broker import RETENTION_MS
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, Failure, command, expect, expect_in

CODECS = ('none', 'gzip', 'snappy', 'lz4', 'zstd')  # in the order of their numbers
TRANSACTIONAL = 0x10  # in a batch's attributes
TOPIC_RESOURCE = 2
POLICY_VIOLATION = 44
HOUR_MS = 3600 * 1000
AUTHORIZER = ('authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
              'super.users=User:ANONYMOUS')
TIMEOUT = ('--timeout', f'{HANG_SECONDS}s')


def hours_ago(hours):
    return int(time.time() * 1000) - hours * HOUR_MS


class Side:
    """The source or the target."""

    def __init__(self, bootstrap):
        self.bootstrap = bootstrap

    def ask(self, name, version, **values):
        with wire.Connection(topics.first(self.bootstrap)) as connection:
            return connection.ask(name, version, **values)

    def millrace(self, *words, **options):
        return command([MILLRACE, *words, '--bootstrap', self.bootstrap], 2 * HANG_SECONDS, **options)

    def leaders(self, topic):
        """The address of each partition's leader, or None; an empty list if the topic does not exist."""
        metadata = self.ask('Metadata', 7, topics=[{'name': topic}], allow_auto_topic_creation=False)
        nodes = {node['node_id']: f'{node["host"]}:{node["port"]}' for node in metadata['brokers']}
        partitions = sorted(metadata['topics'][0]['partitions'], key=lambda one: one['partition_index'])
        return [nodes.get(partition['leader_id']) for partition in partitions]

    def replica_counts(self, topic):
        metadata = self.ask('Metadata', 7, topics=[{'name': topic}], allow_auto_topic_creation=False)
        return [len(partition['replica_nodes']) for partition in metadata['topics'][0]['partitions']]

    def leader(self, topic, partition):
        return Side(wait_until(f'a leader of {topic} {partition}', HANG_SECONDS,
                               lambda: dict(enumerate(self.leaders(topic))).get(partition)))

    def fetch(self, topic, partition, offset):
        """Waits while the leader is not ready."""
        def attempt():
            found = self.leader(topic, partition).ask('Fetch', 10, replica_id=-1, max_bytes=1 << 20, topics=[
                {'topic': topic, 'partitions': [{'partition': partition, 'fetch_offset': offset,
                                                 'partition_max_bytes': 1 << 20}]}])['responses'][0]['partitions'][0]
            return found if found['error_code'] == 0 else None
        return wait_until(f'a fetch from {topic} {partition} at {offset}', HANG_SECONDS, attempt)

    def ends(self, topic):
        return [self.fetch(topic, partition, 0)['high_watermark'] for partition in range(len(self.leaders(topic)))]

    def batches(self, topic, partition=0, offset=0):
        """The bytes of each batch from `offset` to the high watermark."""
        found = []
        while more := [one[-1] for one in batch.split(self.fetch(topic, partition, offset)['records'] or b'')]:
            found += more
            offset = struct.unpack_from('>q', found[-1])[0] + struct.unpack_from('>i', found[-1], 23)[0] + 1
        return found

    def append(self, topic, records, partition=0, transactional_id=None):
        """Returns the error code."""
        response = self.leader(topic, partition).ask(
            'Produce', 7, transactional_id=transactional_id, acks=-1, timeout_ms=HANG_SECONDS * 1000,
            topic_data=[{'name': topic, 'partition_data': [{'index': partition, 'records': records}]}])
        return response['responses'][0]['partition_responses'][0]['error_code']

    def write(self, topic, values, partition=0, **options):
        """Appends one batch."""
        self.fetch(topic, partition, 0)
        records = batch.build([value and str(value).encode() for value in values], **options)
        expect(f'error of writing to {topic}', 0, self.append(topic, records, partition))

    def kcat(self, *words, **options):
        return command([clients.needs('kcat', 'kcat'), '-b', self.bootstrap, *words], HANG_SECONDS, **options)

    def read(self, topic, layout='%s', *words):
        """A line for each committed record."""
        return self.kcat('-C', '-t', topic, '-e', '-q', '-Z', '-X', 'fetch.wait.max.ms=10', '-X', 'check.crcs=true',
                         '-X', 'auto.offset.reset=error', '-f', layout + '\\n', *words).splitlines()

    def create(self, topic, partitions=1, configs=None, replicas=1):
        """With ZooKeeper, a deleted topic keeps its name for a while."""
        request = {'name': topic, 'num_partitions': partitions, 'replication_factor': replicas,
                   'configs': [{'name': key, 'value': str(value)} for key, value in (configs or {}).items()]}
        await_equal(f'error of creating {topic}', 0, lambda: self.ask(
            'CreateTopics', 3, timeout_ms=HANG_SECONDS * 1000, topics=[request])['topics'][0]['error_code'])
        await_equal(f'ends of {topic}', [0] * partitions, lambda: self.ends(topic))

    def delete(self, topic):
        response = self.ask('DeleteTopics', 3, topic_names=[topic], timeout_ms=HANG_SECONDS * 1000)
        expect(f'error of deleting {topic}', 0, response['responses'][0]['error_code'])
        await_equal(f'leaders of {topic}', [], lambda: self.leaders(topic))

    def config(self, topic, name):
        configs = self.ask('DescribeConfigs', 2, resources=[{
            'resource_type': TOPIC_RESOURCE, 'resource_name': topic, 'configuration_keys': [name]}])
        return next((entry['value'] for entry in configs['results'][0]['configs']), None)

    def configure(self, topic, configs):
        """Replaces all configs of the topic."""
        response = self.ask('AlterConfigs', 1, resources=[{
            'resource_type': TOPIC_RESOURCE, 'resource_name': topic,
            'configs': [{'name': key, 'value': str(value)} for key, value in configs.items()]}])
        expect(f'error of configuring {topic}', 0, response['responses'][0]['error_code'])

    def coordinator(self, key, key_type):
        """Of a group (type 0) or a transactional id (type 1); None while there is none."""
        found = self.ask('FindCoordinator', 1, key=key, key_type=key_type)
        return Side(f'{found["host"]}:{found["port"]}') if found['error_code'] == 0 else None

    def committed(self, group, topic):
        """The group's offsets in the topic, in the order of the partitions; None while it has no coordinator."""
        coordinator = self.coordinator(group, 0)
        if coordinator is None:
            return None
        response = coordinator.ask('OffsetFetch', 5, group_id=group, topics=None)
        offsets = {partition['partition_index']: partition['committed_offset'] for one in response['topics']
                   for partition in one['partitions'] if one['name'] == topic}
        return [offsets[index] for index in sorted(offsets)]

    def consume(self, topic, group, count):
        """Reads and commits so many values."""
        return self.millrace('consume', topic, '--group', group, '--count', str(count)).splitlines()


class Pair:
    """For a `with`: starts a controller and three nodes as the target of `kafka`, which must be running.
    `defaults` are settings of all four."""

    def __init__(self, kafka, link_settings, defaults=('log.retention.ms=-1',)):
        self.defaults = defaults
        self.kafka = kafka
        self.link_settings = link_settings
        self.source = Side(kafka.bootstrap)
        self.target = None
        self.directory = tempfile.mkdtemp(prefix='mirrors-', dir=BUILD)
        self.cluster = Cluster(directory=os.path.join(self.directory, 'cluster'))
        self.links = pathlib.Path(self.cluster.directory, 'links')

    def __enter__(self):
        try:
            self.cluster.dev('up', '--controllers', '1', '--port', str(cluster_port()),
                             *(f'--set={setting}' for setting in (*NODE_SETTINGS, *AUTHORIZER, *self.defaults)),
                             *(f'--set-controller={setting}' for setting in (*AUTHORIZER, *self.defaults)))
        except BaseException:
            self.__exit__()
            raise
        self.target = Side(self.cluster.bootstrap)
        return self

    def __exit__(self, *_):
        keep = os.environ.get('CONFORMANCE_KEEP')
        subprocess.run([MILLRACE, 'dev', 'down', '--dir', self.cluster.directory], check=False, capture_output=True,
                       timeout=UP_SECONDS)
        if not keep:
            shutil.rmtree(self.directory, ignore_errors=True)

    def mirror(self, *words):
        return self.target.millrace('mirror', *words, *TIMEOUT)

    def refusal(self, *words):
        """The output of a `millrace mirror` command that must fail."""
        done = subprocess.run([MILLRACE, 'mirror', *words, *TIMEOUT, '-b', self.target.bootstrap], check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=2 * HANG_SECONDS)
        expect(f'exit code ({done.stdout})', 1, done.returncode)
        return done.stdout

    def write_link(self, link, **settings):
        lines = (f'{key}={value}\n' for key, value in {**self.link_settings, **settings}.items())
        path = self.links / f'{link}.properties'
        path.touch(0o600)
        path.write_text(''.join(lines), encoding='utf-8')

    def add(self, link, *words):
        self.write_link(link)
        self.mirror('add', link, *words)

    def status(self, *words):
        """Also if it reports a problem."""
        done = subprocess.run([MILLRACE, 'mirror', 'status', *words, '-o', 'json', '-b', self.target.bootstrap],
                              check=False, capture_output=True, text=True, timeout=HANG_SECONDS)
        expect(f'JSON of the status ({done.stderr})', True, done.stdout.startswith('{'))
        status = json.loads(done.stdout)
        expect('exit code of the status', int(not status['healthy']), done.returncode)
        return status

    def await_partition(self, link, topic, field):
        """Waits until this field is set in the status of the topic's first partition, and returns that status."""
        def look():
            time.sleep(0.3)  # each look starts a process
            found = [one['partitions'][0] for one in self.status(link)['topics'] if one['name'] == topic]
            return found[0] if found and found[0][field] else None
        return wait_until(f'{field} in the status of {topic}', HANG_SECONDS, look)

    def expect_copied(self, topic):
        """Waits until the mirror has the source's end, and compares all batches."""
        ends = self.source.ends(topic)
        await_equal(f'ends of the mirror {topic}', ends, lambda: self.target.ends(topic))
        for partition in range(len(ends)):
            expect(f'batches of {topic} {partition}', self.source.batches(topic, partition),
                   self.target.batches(topic, partition))


def numbers(first, last):
    return [str(number) for number in range(first, last + 1)]


def batches_keep_their_bytes(pair):
    def write():
        lines = ''.join(f'key {number}:{"value " * 20}\n' for number in range(200))
        for partition, codec in enumerate(CODECS):
            pair.source.kcat('-P', '-t', 'codecs', '-p', str(partition), '-z', codec, '-K', ':', '-H', 'header=1',
                             '-X', 'enable.idempotence=true', '-X', 'linger.ms=50', input=lines)

    pair.source.create('codecs', len(CODECS))
    pair.source.create('stamped', configs={'message.timestamp.type': 'LogAppendTime'})
    write()
    pair.source.write('stamped', ['by the broker'], timestamp=1)
    pair.add('bytes', 'codecs', 'stamped')
    pair.expect_copied('codecs')
    write()
    pair.expect_copied('codecs')
    pair.expect_copied('stamped')
    expect('codecs', list(range(len(CODECS))),
           [max(one[22] & 7 for one in pair.target.batches('codecs', partition)) for partition in range(len(CODECS))])
    expect("the source's default retention", str(RETENTION_MS), pair.target.config('codecs', 'retention.ms'))
    expect('error of writing to a mirror', POLICY_VIOLATION, pair.target.append('codecs', batch.build([b'no'])))


class Transaction:
    """Writes a value to a topic's first partition, and stays open until `commit`."""

    def __init__(self, side, topic, value, **options):
        self.side = side
        self.producer = {'transactional_id': f'{topic}-{value}'}
        found = self.ask('InitProducerId', transaction_timeout_ms=600_000)
        self.producer.update(producer_id=found['producer_id'], producer_epoch=found['producer_epoch'])
        await_equal('error of adding the partition', 0, lambda: side.ask(
            'AddPartitionsToTxn', 1, v3_and_below_topics=[{'name': topic, 'partitions': [0]}],
            **{f'v3_and_below_{key}': one for key, one in self.producer.items()}
        )['results_by_topic_v3_and_below'][0]['results_by_partition'][0]['partition_error_code'])
        records = batch.build([value.encode()], producer_id=found['producer_id'], epoch=found['producer_epoch'],
                              sequence=0, attributes=TRANSACTIONAL, **options)
        expect('error of the write', 0, side.append(topic, records, 0, self.producer['transactional_id']))

    def ask(self, name, **values):
        def attempt():
            response = self.side.ask(name, 1, **self.producer, **values)
            return response if response['error_code'] == 0 else None
        return wait_until(name, HANG_SECONDS, attempt)

    def commit(self):
        self.ask('EndTxn', committed=True)


def transactions_keep_their_outcome(pair):
    """The last one is still open at a failover, which aborts it."""
    source, target = pair.source, pair.target
    source.create('ledger')
    command([*clients.transact('librdkafka'), source.bootstrap, 'write', 'ledger', '1', 'ledger', 'a', '-b', 'c'],
            HANG_SECONDS)
    await_equal('three records and their markers', [6], lambda: source.ends('ledger'))
    transaction = Transaction(source, 'ledger', 'd')
    source.write('ledger', ['e'])
    pair.add('transactions', 'ledger')
    pair.expect_copied('ledger')
    expect('last stable offset', 6, target.fetch('ledger', 0, 0)['last_stable_offset'])
    expect('records before the open transaction', ['a', 'c'], target.read('ledger'))
    transaction.commit()
    await_equal('records after its commit', ['a', 'c', 'd', 'e'], lambda: target.read('ledger'))
    Transaction(source, 'ledger', 'f')
    pair.expect_copied('ledger')
    pair.mirror('failover', 'transactions', '--yes')
    target.kcat('-P', '-t', 'ledger', '-X', 'enable.idempotence=true', input='g\n')
    await_equal('records after the failover', ['a', 'c', 'd', 'e', 'g'], lambda: target.read('ledger'))


def compacted_topics_keep_their_gaps(pair):
    source = pair.source
    source.create('table', configs={'cleanup.policy': 'compact', 'segment.ms': HOUR_MS,
                                    'min.cleanable.dirty.ratio': 0.01})
    for key, values in (('a', ['1', '2']), ('b', ['1']), ('c', ['1']), ('a', ['3', '4']), ('b', [None])):
        source.write('table', values, key=key.encode(), timestamp=hours_ago(2))
    source.write('table', ['1'], key=b'd')  # its timestamp begins a new segment
    left = ['3 c 1', '5 a 4', '6 b NULL', '7 d 1']
    await_equal('records that Kafka has kept', left, lambda: source.read('table', '%o %k %s'))
    # Neither side compacts any further, so their batches can be compared.
    source.configure('table', {'cleanup.policy': 'compact', 'min.compaction.lag.ms': 24 * HOUR_MS})
    await_equal('the lag', str(24 * HOUR_MS), lambda: source.config('table', 'min.compaction.lag.ms'))
    pair.add('compaction', 'table')
    pair.expect_copied('table')
    expect('records', left, pair.target.read('table', '%o %k %s'))
    expect('cleanup.policy', 'compact', pair.target.config('table', 'cleanup.policy'))


def recreated_topics_stop(pair, stops):
    """The new topics are longer than the old ones. One mirror is paused meanwhile, so it sees no deletion, and must
    stop for one of the reasons `stops`."""
    names = ('remade-paused', 'remade-live')
    for topic in names:
        pair.source.create(topic)
        pair.source.write(topic, numbers(1, 3))
    pair.add('remade', 'remade-*')
    for topic in names:
        pair.expect_copied(topic)
    pair.mirror('pause', 'remade', names[0])
    for topic in names:
        pair.source.delete(topic)
        pair.source.create(topic)
        pair.source.write(topic, numbers(4, 6))
        pair.source.write(topic, numbers(7, 9))
    try:
        pair.mirror('resume', 'remade', names[0])
    except Failure as failure:  # the partition can stop before the command looks at it again
        expect_in('why resume has failed', 'still stopped', str(failure))
    for topic, reasons in zip(names, (stops, (*stops, 'diverged')), strict=True):
        # A leader may see only that its topic has gone. The link's next comparison finds the new one.
        wait_until(f'{topic} to stop as one of {reasons}', HANG_SECONDS, lambda topic=topic, reasons=reasons:
                   pair.await_partition('remade', topic, 'stop')['stop'] in reasons)
        expect(f'records of {topic}', numbers(1, 3), pair.target.read(topic))
    expect('healthy', False, pair.status('remade')['healthy'])


def groups_continue_after_promotion(pair):
    source, target = pair.source, pair.target
    source.create('moving')
    source.write('moving', numbers(1, 10))
    expect('records at the source', numbers(1, 3), source.consume('moving', 'movers', 3))
    pair.add('promotion', 'moving')
    await_equal('copied offsets', [3], lambda: target.committed('movers', 'moving'))
    expect('further records at the source', numbers(4, 6), source.consume('moving', 'movers', 3))
    pair.mirror('promote', 'promotion')
    target.kcat('-P', '-t', 'moving', '-X', 'enable.idempotence=true', input='11\n')
    expect('records at the target', numbers(7, 11), target.consume('moving', 'movers', 5))
    expect('healthy', True, pair.status('promotion')['healthy'])
    source.write('moving', ['forgotten', 'writer'])


def forgotten_writers_are_reported(pair):
    """Follows groups_continue_after_promotion. The link looks only now and then, so other tests run in between."""
    expect('stranded records', 2, pair.await_partition('promotion', 'moving', 'stranded_records')['stranded_records'])
    expect('healthy', False, pair.status('promotion')['healthy'])
    expect('records', numbers(1, 11), pair.target.read('moving'))


def run_common(suite, pair, release, recreation_stops):
    promoted = suite.test(f'{release}: a group continues after a promotion', groups_continue_after_promotion, pair)
    suite.test(f'{release}: batches of every codec keep their bytes', batches_keep_their_bytes, pair)
    suite.test(f'{release}: committed, aborted and open transactions', transactions_keep_their_outcome, pair)
    suite.test(f'{release}: a compacted topic keeps its gaps', compacted_topics_keep_their_gaps, pair)
    suite.test(f'{release}: a recreated topic stops its mirror', recreated_topics_stop, pair, recreation_stops)
    if promoted:
        suite.test(f'{release}: a forgotten writer is reported', forgotten_writers_are_reported, pair)
