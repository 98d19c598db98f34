"""What a team that comes from Kafka relies on: the meaning of metrics, and how a single node answers."""
import contextlib
import http.client
import json
import re
import socket
import struct
import time

import batch
import topics
import wire
from cluster import await_equal, wait_until
from ports import free_port
from processes import BIN, Cluster
from shim import SYNC, Shim
from suite import HANG_SECONDS, Failure, command, expect, expect_in

LEADER_NOT_AVAILABLE = 5
HOUR_SECONDS = 3600


class Watched(Cluster):
    def __init__(self, suite, name, nodes, controllers=1, settings=None):
        super().__init__(suite, name, controllers, nodes,
                         {'group.initial.rebalance.delay.ms': 0, 'offsets.topic.num.partitions': 2,
                          'share.coordinator.state.topic.num.partitions': 3, **(settings or {})})
        for server in self.servers:
            server.settings['http.port'] = free_port()

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.stop()

    def run(self, *words, **options):
        return command([f'{BIN}/millrace', *map(str, words), '-b', self.bootstrap], HANG_SECONDS, **options)

    def send(self, topic, count, hours_ago, *words):
        record = json.dumps({'value': 'x', 'timestamp': int((time.time() - hours_ago * HOUR_SECONDS) * 1000)})
        self.run('produce', topic, '-J', *words, input=f'{record}\n' * count)

    def values(self, name, label=''):
        found = []
        for server in filter(lambda server: server.process and server.runs(), self.servers):
            with contextlib.closing(http.client.HTTPConnection('127.0.0.1', server.settings['http.port'])) as link:
                for path in '/metrics', '/metrics/partitions':
                    link.request('GET', path)
                    found += re.findall(rf'(?m)^{name}(\{{.*\}})? (\S+)', link.getresponse().read().decode())
        return [float(value) for labels, value in found if label in labels]

    def await_sum(self, name, expected, label=''):
        await_equal(name, expected, lambda: sum(found) if (found := self.values(name, label)) else None)

    def await_queue(self, hours, **sums):
        for name, expected in sums.items():
            self.await_sum(f'millrace_queue_{name}', expected)
        await_equal('the age in hours', hours,
                    lambda: max(self.values('millrace_queue_oldest_due_seconds'), default=-1) // HOUR_SECONDS)

    def restart_nodes(self):
        """Afterwards no share-partition is in memory."""
        for node in self.nodes:
            node.stop()
        for node in self.nodes:
            node.start()
        self.wait_ready()


def queue_metrics(suite):
    with Watched(suite, 'queue-metrics', 1) as cluster:
        cluster.run('queue', 'create', 'jobs', '-p', 1, '--backoff', '15m')
        cluster.await_queue(0, backlog=0, dead_letters=0, deleted_jobs=0)
        cluster.send('jobs', 5000, 50, '--delay', '60h')
        cluster.await_queue(0, backlog=0, scheduled_jobs=5000)
        cluster.send('jobs', 2, 40, '--delay', '37h')
        cluster.await_queue(3, backlog=2, scheduled_jobs=5000)
        cluster.send('jobs', 1, 30)
        cluster.await_queue(30, backlog=3, retention_used_ratio=None)
        cluster.await_sum('millrace_share_partitions', 0)
        cluster.run('consume', 'jobs', '--queue', '-c', 2, '--ack', 'reject')
        cluster.run('consume', 'jobs', '--queue', '-c', 1, '--ack', 'release')
        for _ in range(2):
            cluster.await_queue(0, backlog=1, scheduled_jobs=5000, dead_letters=2)
            cluster.restart_nodes()


def jobs_and_retention(suite):
    with Watched(suite, 'queue-retention', 1) as cluster:
        cluster.run('queue', 'create', 'jobs', '-p', 1, '--backoff', '15m', '--config', 'retention.bytes=1')
        cluster.send('jobs', 1, 30)
        cluster.run('consume', 'jobs', '--queue', '-c', 1, '--ack', 'release')
        cluster.await_queue(0, backlog=1, retention_used_ratio=1)
        cluster.restart_nodes()
        cluster.send('jobs', 10, 2)
        cluster.run('topic', 'trim', 'jobs', '--before', 5, '--yes')
        cluster.await_queue(2, backlog=6, deleted_jobs=5)
        cluster.run('consume', 'jobs', '--queue', '-c', 6)
        cluster.run('queue', 'seek', 'jobs', '--to', 'end', '--yes')
        cluster.restart_nodes()
        cluster.await_queue(0, backlog=0, deleted_jobs=5)
        cluster.send('jobs', 3, 0, '--delay', '1h')
        cluster.send('jobs', 1, 0)
        cluster.run('consume', 'jobs', '--queue', '-c', 1)
        cluster.await_queue(0, backlog=0, scheduled_jobs=3)
        cluster.run('topic', 'trim', 'jobs', '--before', 'end', '--yes')
        cluster.await_queue(0, deleted_jobs=8)
        cluster.run('topic', 'grow', 'jobs', '--partitions', 2)
        cluster.send('jobs', 4, 9, '-p', 1, '--delay', '8h')
        cluster.await_queue(1, backlog=4)
        cluster.run('queue', 'describe', 'jobs')
        cluster.restart_nodes()
        cluster.await_queue(1, backlog=4)
        cluster.run('group', 'delete-offsets', 'jobs', 'jobs', '--yes')
        cluster.await_sum('millrace_queue_backlog', None)


def unfinished_jobs_stay(suite):
    def jobs(name):
        return cluster.run('consume', name, '--exit').split()

    def await_retention():
        """Twice, because a queue's records go only after its position has been looked up."""
        for _ in range(2):
            cluster.run('produce', 'brief', input='gone\n')
            await_equal('the jobs under an explicit retention', [], lambda: jobs('brief'))

    settings = {'log.retention.ms': 300, 'log.retention.check.interval.ms': 100}
    with Watched(suite, 'unfinished-jobs', 1, settings=settings) as cluster:
        cluster.run('queue', 'create', 'brief', '-p', 1, '--config', 'retention.ms=300')
        for name in 'jobs', 'later', 'grown':
            cluster.run('queue', 'create', name, '-p', 1)
        cluster.run('topic', 'grow', 'grown', '--partitions', 2)
        cluster.run('produce', 'grown', '-p', 1, input='new\n')
        cluster.run('produce', 'jobs', input='a\nb\nc\n')
        cluster.run('consume', 'jobs', '--queue', '-c', 1)
        # The queue's start offset passes a job that is not due yet.
        cluster.run('produce', 'later', '--delay', '1h', input='scheduled\n')
        cluster.run('produce', 'later', input='now\n')
        cluster.run('consume', 'later', '--queue', '-c', 1)
        shims = [Shim(server) for server in cluster.servers]
        for server in cluster.servers:
            server.stop()
        for shim in shims:
            shim.set_clock(2 * HOUR_SECONDS)
        cluster.start()
        await_retention()
        await_equal('the unfinished jobs', ['b', 'c'], lambda: jobs('jobs'))
        expect('the other queues', [['scheduled', 'now'], ['new']], [jobs('later'), jobs('grown')])
        cluster.run('consume', 'later', '--queue', '-c', 1)
        cluster.run('queue', 'delete', 'jobs', '--keep-topics', '--yes')
        cluster.run('group', 'delete', 'grown', '--yes')
        await_equal('finished and deleted queues', [[], []], lambda: [*map(jobs, ('later', 'jobs'))])
        await_retention()
        expect('a queue that has lost its position, as after an undelete', ['new'], jobs('grown'))


def replica_metrics(suite):
    with Watched(suite, 'replica-metrics', 3, 3) as cluster:
        cluster.run('topic', 'create', 'one', '-p', 1, '-r', 1, '-c', 'min.insync.replicas=2')
        cluster.run('topic', 'create', 'three', '-p', 1, '-r', 3)
        cluster.await_sum('kafka_cluster_partition_atminisr', 1, '"one"')
        cluster.await_sum('kafka_server_replicamanager_underminisrpartitioncount', 0)
        leader = topics.describe(cluster, 'one')['partitions'][0]['leader_id']
        with wire.Connection(cluster.nodes[leader % 3].address) as other:
            expect('the error of a node that does not lead', 6, produce(other, 'one')['error_code'])
        cluster.await_sum('kafka_server_brokertopicmetrics_failedproducerequests_total', 0)
        cluster.nodes[leader % 3].stop()
        cluster.await_sum('kafka_cluster_partition_underreplicated', 1, '"three"')
        cluster.await_sum('kafka_brokers', 2)
        await_equal('live nodes', [2] * 3, lambda: cluster.values('kafka_controller_kafkacontroller_activebrokercount'))
        with wire.Connection(cluster.nodes[leader - 1].address) as node:
            node.ask('AlterPartitionReassignments', topics=[
                {'name': 'one', 'partitions': [{'partition_index': 0, 'replicas': [leader, leader % 3 + 1]}]}])
        cluster.await_sum('kafka_topic_partition_under_replicated_partition', 1, '"one"')
        cluster.await_sum('kafka_cluster_partition_underreplicated', 0, '"one"')


def offsets_of_one_topic(suite):
    with Watched(suite, 'delete-offsets', 1) as cluster:
        for topic in 'old', 'new':
            cluster.run('topic', 'create', topic, '-p', 1)
            cluster.send(topic, 4, 0)
            cluster.run('consume', topic, '--group', 'billing', '-c', 1)
        cluster.await_sum('kafka_consumergroup_members', 0)
        cluster.await_sum('kafka_consumergroup_lag_sum', 6)
        cluster.run('group', 'delete-offsets', 'billing', 'old', '--yes')
        cluster.await_sum('millrace_group_lag', 3)
        try:
            refusal = cluster.run('group', 'delete-offsets', 'billing', 'old', '--yes')
        except Failure as failure:
            refusal = str(failure)
        expect_in('the refusal', 'has no committed offsets', refusal)


def produce(node, topic):
    data = batch.build([b'x'], int(time.time() * 1000))
    answer = node.ask('Produce', 12, acks=1, timeout_ms=HANG_SECONDS * 1000,
                      topic_data=[{'name': topic, 'partition_data': [{'index': 0, 'records': data}]}])
    return answer['responses'][0]['partition_responses'][0]


def acknowledged_is_readable(suite):
    """The wait for a sync has a limit, so a reader that has waited that long may lack the record."""
    def end_offset(_):
        return node.ask('ListOffsets', 7, replica_id=-1, topics=[
            {'name': 'slow', 'partitions': [{'partition_index': 0, 'timestamp': -1}]}
        ])['topics'][0]['partitions'][0]['offset']

    def fetched_end(offset):
        return offset + bool(node.ask('Fetch', 12, replica_id=-1, max_wait_ms=0, topics=[
            {'topic': 'slow', 'partitions': [{'partition': 0, 'fetch_offset': offset, 'partition_max_bytes': 1000}]}
        ])['responses'][0]['partitions'][0]['records'])

    cluster = Watched(suite, 'read-own-write', 1)
    shim = Shim(cluster.nodes[0])
    with cluster, wire.Connection(cluster.bootstrap) as node:
        topics.create(cluster, 'slow')
        cluster.send('slow', 1, 0)
        shim.fail(cluster.nodes[0].directory, SYNC, delay_ms=30)
        for read in [end_offset, fetched_end] * 5:
            offset, begin = produce(node, 'slow')['base_offset'], time.monotonic()
            expect(f'{read.__name__} has the record', True, read(offset) > offset or time.monotonic() - begin > 0.45)
        shim.heal()


def new_topics_and_old_clients(suite):
    def first_error(name):
        answer = node.ask('Metadata', 6, topics=[{'name': name}], allow_auto_topic_creation=True)
        return answer['topics'][0]['error_code']

    with Watched(suite, 'first-contact', 1) as cluster, wire.Connection(cluster.bootstrap) as node:
        expect('unusable errors', set(), {first_error(f'reply-{n}') for n in range(5)} - {0, LEADER_NOT_AVAILABLE})
        with socket.create_connection(('127.0.0.1', cluster.nodes[0].port)) as old:
            old.sendall(struct.pack('>ihhih7s', 17, 1, 2, 1, 7, b'ancient'))
            lines = wait_until('a warning', HANG_SECONDS, lambda: cluster.nodes[0].says('client_version_unsupported'))
        expect_in('the warning', 'client_id=ancient request=Fetch version=2', lines[0])


def start_time(suite):
    name = 'process_start_time_seconds'
    cluster = Watched(suite, 'start-time', 1)
    shims = [Shim(server) for server in cluster.servers]
    earliest = time.time() - 1  # the kernel rounds a start time down
    with cluster:
        first = cluster.values(name)
        expect(f'which of {first} are plausible', [True, True], [earliest < one < time.time() + 1 for one in first])
        for shim in shims:
            shim.set_clock(2)
        expect('the start times after a step of the clock', first, cluster.values(name))
        for shim in shims:
            shim.set_clock(0)
        cluster.restart_nodes()
        expect('the start times that a restart has changed', 1, len(set(cluster.values(name)) - set(first)))


def run(suite):
    suite.test('only a restart changes the start time', start_time, suite)
    suite.test('the metrics of a queue', queue_metrics, suite)
    suite.test('jobs and retention', jobs_and_retention, suite)
    suite.test('the default retention spares unfinished jobs', unfinished_jobs_stay, suite)
    suite.test('the metrics of one replica, a dead node and a move', replica_metrics, suite)
    suite.test('the offsets of one topic are deleted', offsets_of_one_topic, suite)
    suite.test('with one replica, an acknowledged record is readable', acknowledged_is_readable, suite)
    suite.test('new topics and removed protocol versions', new_topics_and_old_clients, suite)
