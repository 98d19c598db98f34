"""Transactions: readers of committed data see all of one or nothing, whoever wrote it; what a member reads, writes on
and commits in transactions is there once, also when nodes are killed meanwhile."""
import json
import subprocess
import time

import batch
import clients
import hanging
import topics
import wire
from cluster import MILLRACE, wait_until
from suite import Failure, command, expect, expect_in
from trap_support import Topic

PARTITIONS = 3
WORDS = ('a', '-b', 'c', '-d', 'end')  # those with "-" are aborted
CLIENTS = ('java', 'librdkafka', 'go', 'aiokafka', 'kafkajs')
COPIES_SMALL, COPIES_FULL = 6000, 60000
KILLS_SMALL, KILLS_FULL = 3, 30
KILL_SECONDS = 5
SECONDS = 240
TRANSACTIONAL = 16  # in the attributes of a batch
COPIER = 'org.apache.kafka.tools.TransactionalMessageCopier'
TRANSACTIONS = 'org.apache.kafka.tools.TransactionsCommand'


def values(suite, client, topic, isolation, partitions=PARTITIONS):
    """(partition, value) of all records, sorted."""
    lines = command([*clients.transact(client), suite.cluster.bootstrap, 'read', topic, str(partitions), isolation],
                    SECONDS)
    return sorted(tuple(line.split()) for line in lines.splitlines())


def all_or_nothing(suite, writer):
    topic = f'transactions-{suite.tag}-{writer}'
    topics.create(suite.cluster, topic, PARTITIONS)
    command([*clients.transact(writer), suite.cluster.bootstrap, 'write', topic, str(PARTITIONS), topic, *WORDS],
            SECONDS)
    for reader in (writer, 'java', 'librdkafka'):
        for isolation in ('read_committed', 'read_uncommitted'):
            expected = [(str(partition), word) for partition in range(PARTITIONS) for word in WORDS
                        if isolation == 'read_uncommitted' or not word.startswith('-')]
            expect(f'{isolation} by {reader}', sorted(expected), values(suite, reader, topic, isolation))


def all_or_nothing_in_a_large_session(suite):
    """A node serves a fetch session of 32 or more partitions by subscription. Segments roll at once, so a
    partition takes many fetches, and all but the first are incremental."""
    topic = f'transactions-{suite.tag}-session'
    partitions = 32 * len(suite.cluster.bootstrap.split(','))
    topics.create(suite.cluster, topic, partitions, configs={'durability': 'memory', 'segment.ms': '1'})
    command([*clients.transact('java'), suite.cluster.bootstrap, 'write', topic, str(partitions), topic, *WORDS],
            SECONDS)
    expected = [(str(partition), word) for partition in range(partitions) for word in WORDS if not word.startswith('-')]
    expect('records', sorted(expected), values(suite, 'java', topic, 'read_committed', partitions))


class Copying:
    """Programs that copy a topic to another in transactions, each under a transactional id of its own. One that has
    ended is started again, as a supervisor would; nodes are killed in turn, if the cluster is a local one."""

    def __init__(self, suite, name):
        self.cluster = suite.cluster
        self.source, self.target, self.group = (f'transactions-{suite.tag}-{name}-{what}'
                                                for what in ('from', 'to', 'group'))
        self.count, self.kills = (COPIES_FULL, KILLS_FULL) if suite.full else (COPIES_SMALL, KILLS_SMALL)
        self.programs = []
        self.processes = []
        self.started = self.killed = 0

    def prepare(self):
        for topic in (self.source, self.target):
            topics.create(self.cluster, topic, PARTITIONS, len(self.cluster.bootstrap.split(',')))
        command([MILLRACE, 'produce', self.source, '-K', ':', '--bootstrap', self.cluster.bootstrap], SECONDS,
                input=''.join(f'{i}:{i}\n' for i in range(self.count)))

    def look_after_programs(self):
        for i, words in enumerate(self.programs):
            if i == len(self.processes):
                self.processes.append(None)
            if self.processes[i] is None or self.processes[i].poll() is not None:
                self.processes[i] = subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
                self.started += 1

    def is_done(self):
        """Whether the group has committed the end of every partition."""
        done = subprocess.run([MILLRACE, 'group', 'lag', self.group, '-o', 'json', '--bootstrap',
                               self.cluster.bootstrap], check=False, capture_output=True, text=True)
        rows = json.loads(done.stdout)['groups'] if done.returncode == 0 else []
        return len(rows) == PARTITIONS and all(row['lag'] == 0 for row in rows)

    def kill_nodes(self):
        node = self.killed % 3 + 1
        self.cluster.kill('node', node)
        self.cluster.restart('node', node)
        self.killed += 1

    def run(self):
        end = time.monotonic() + SECONDS
        try:
            while not self.is_done():
                if time.monotonic() > end:
                    raise Failure(f'not all is copied within {SECONDS} s')
                self.look_after_programs()
                time.sleep(KILL_SECONDS)
                if self.cluster.directory and self.killed < self.kills:
                    self.kill_nodes()
        finally:
            for process in self.processes:
                process.kill()
                process.wait()

    def check(self, suite):
        expect('copies', values(suite, 'java', self.source, 'read_committed'),
               values(suite, 'java', self.target, 'read_committed'))
        print(f'    {self.count} records, {self.killed} nodes killed, programs started {self.started} times')


def copied_once(suite, client, *protocol):
    copying = Copying(suite, '-'.join((client, *protocol)))
    copying.programs = [[*clients.transact(client), copying.cluster.bootstrap, 'copy', copying.source, copying.target,
                         copying.group, copying.group, *protocol]]
    copying.prepare()
    copying.run()
    copying.check(suite)


def copied_by_kafkas_copier(suite):
    """Two of them share a group; they take back some transactions by chance."""
    copying = Copying(suite, 'copier')
    copying.programs = [
        [*clients.java('tools'), COPIER, '--broker-list', copying.cluster.bootstrap, '--input-topic', copying.source,
         '--input-partition', '-1', '--output-topic', copying.target, '--consumer-group', copying.group,
         '--transactional-id', f'{copying.group}-{number}', '--transaction-size', '10', '--transaction-timeout',
         '20000', '--group-mode', '--use-group-metadata', '--enable-random-aborts'] for number in (1, 2)]
    copying.prepare()
    copying.run()
    copying.check(suite)


def found_by_kafkas_tool(suite):
    """A transaction that nobody goes on with is listed, also by a pattern of its id, and ended."""
    runner = clients.ToolRunner()
    name = f'transactions-{suite.tag}-open'

    def run(*words):
        code, output = runner.run(TRANSACTIONS, '--bootstrap-server', suite.cluster.bootstrap, *words)
        expect(f'code of {words} ({output[-500:]})', 0, code)
        return output

    topics.create(suite.cluster, name)
    with wire.Connection(topics.first(suite.cluster.bootstrap)) as connection:
        def coordinator():
            return connection.ask('FindCoordinator', key_type=1, coordinator_keys=[name])['coordinators'][0]

        wait_until('a coordinator', SECONDS, lambda: coordinator()['error_code'] == 0)
        found = coordinator()
    try:
        with wire.Connection(f"{found['host']}:{found['port']}") as connection:
            producer = wait_until('a producer id', SECONDS, lambda: begun(connection, name))
            answer = connection.ask('AddPartitionsToTxn', 3, v3_and_below_transactional_id=name,
                                    v3_and_below_producer_id=producer['producer_id'],
                                    v3_and_below_producer_epoch=producer['producer_epoch'],
                                    v3_and_below_topics=[{'name': name, 'partitions': [0]}])
            expect('error', 0, answer['results_by_topic_v3_and_below'][0]['results_by_partition'][0]
                   ['partition_error_code'])
        expect_in('list', name, run('list'))
        expect_in('list by pattern', name, run('list', '--transactional-id-pattern', 'trans.*-open'))
        if name in run('list', '--transactional-id-pattern', 'open'):
            raise Failure('a pattern has to match the whole id')
        expect_in('describe', 'Ongoing', run('describe', '--transactional-id', name))
        run('forceTerminateTransaction', '--transactionalId', name)
        wait_until('it is aborted', SECONDS,
                   lambda: 'Empty' in run('describe', '--transactional-id', name))
    finally:
        runner.stop()


def hanging_is_aborted(suite):
    """A marker with a coordinator epoch from the future makes the partition refuse the real coordinator's marker."""
    with Topic(suite) as topic, wire.Connection(suite.cluster.bootstrap.split(',')[0]) as any_node:
        def coordinator():
            found = any_node.ask('FindCoordinator', 3, key=topic.name, key_type=1)
            return found['error_code'] == 0 and f"{found['host']}:{found['port']}"

        def is_stable():
            got = topic.fetch(0)
            return got['last_stable_offset'] == got['high_watermark']

        with wire.Connection(wait_until('a coordinator', SECONDS, coordinator)) as connection:
            started = wait_until('a producer id', SECONDS, lambda: begun(connection, topic.name))
            producer = {key: started[key] for key in ('producer_id', 'producer_epoch')}
            topic.connection.ask('WriteTxnMarkers', 1, markers=[{
                **producer, 'transaction_result': False, 'coordinator_epoch': 1 << 30,
                'topics': [{'name': topic.name, 'partition_indexes': [0]}]}])
            data = batch.build([b'hangs'], producer_id=started['producer_id'], epoch=started['producer_epoch'],
                               sequence=0, attributes=TRANSACTIONAL)
            topic.connection.ask('Produce', 12, transactional_id=topic.name, **topic.produce_request({0: data}))
            connection.ask('EndTxn', 5, transactional_id=topic.name, **producer, committed=False)
            wait_until('the end at the coordinator', SECONDS, lambda: begun(connection, topic.name))
        expect('stable before', False, is_stable())
        command([MILLRACE, '--bootstrap', suite.cluster.bootstrap, 'txn', 'abort', '--yes', topic.name], SECONDS)
        expect('stable afterwards', True, is_stable())


def begun(connection, name):
    answer = connection.ask('InitProducerId', 4, transactional_id=name, transaction_timeout_ms=60000)
    return answer if answer['error_code'] == 0 else None


def run(suite):
    suite.cluster.start()
    for client in CLIENTS:
        suite.test(f'all or nothing, by {client}', all_or_nothing, suite, client)
    suite.test('all or nothing in a large fetch session', all_or_nothing_in_a_large_session, suite)
    suite.test("listed and ended by Kafka's tool", found_by_kafkas_tool, suite)
    suite.test('a hanging transaction is aborted', hanging_is_aborted, suite)
    suite.test('hanging transactions are reported', hanging.hanging_transactions_are_reported_listed_and_aborted)
    suite.test("copied once by Kafka's copier", copied_by_kafkas_copier, suite)
    suite.test('copied once, by java in a consumer group', copied_once, suite, 'java', 'consumer')
    if suite.full:
        suite.test('copied once, by java', copied_once, suite, 'java', 'classic')
    for client in CLIENTS[1:] if suite.full else CLIENTS[1:2]:
        suite.test(f'copied once, by {client}', copied_once, suite, client)
