"""librdkafka against three controllers and three nodes with four loops each."""
import concurrent.futures
import contextlib
import pathlib
import uuid

import pytest
from cluster import Cluster, await_equal, wait_until
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from suite import HANG_SECONDS

PARTITIONS = 12
NODES = [1, 2, 3]


class Topic:
    """A new topic with three replicas. Record N has the value N, and goes to partition N modulo PARTITIONS."""

    def __init__(self, cluster, name, stack):
        self.name, self.stack = name, stack
        self.settings = {'bootstrap.servers': cluster.bootstrap, 'log_level': 2, 'reconnect.backoff.max.ms': 500}
        self.admin = AdminClient(self.settings)
        wait_until('all nodes', HANG_SECONDS, lambda: sorted(self.metadata().brokers) == NODES)
        self.admin.create_topics([NewTopic(name, PARTITIONS)])[name].result()
        self.await_in_sync()

    def metadata(self):
        return self.admin.list_topics(timeout=HANG_SECONDS)

    def partitions(self):
        topic = self.metadata().topics.get(self.name)
        return topic.partitions if topic else {}

    def await_in_sync(self):
        await_equal('the ISRs', [NODES] * PARTITIONS, lambda: [sorted(one.isrs) for one in self.partitions().values()])

    def producer(self, settings=None):
        return Producer({**self.settings, 'enable.idempotence': True, 'batch.num.messages': 20, **(settings or {})})

    def consumer(self, settings):
        consumer = Consumer({**self.settings, 'group.id': self.name, 'auto.offset.reset': 'earliest',
                             'enable.auto.commit': False, 'check.crcs': True, **settings})
        return self.stack.enter_context(contextlib.closing(consumer))

    def write(self, producer, numbers):
        errors = []
        for number in numbers:
            producer.produce(self.name, str(number), partition=number % PARTITIONS,
                             on_delivery=lambda error, _: errors.append(error))
        producer.flush(HANG_SECONDS)
        assert errors == [None] * len(numbers)

    def expect(self, numbers, isolation='read_committed'):
        """The topic has exactly these records, in order within each partition."""
        consumer = self.consumer({'isolation.level': isolation, 'enable.partition.eof': True})
        consumer.assign([TopicPartition(self.name, index, OFFSET_BEGINNING) for index in range(PARTITIONS)])
        found, at_end = [], set()
        while len(found) < len(numbers) or len(at_end) < PARTITIONS:
            record = consumer.poll(HANG_SECONDS)
            assert record is not None, f'only {len(found)} of {len(numbers)} records'
            if record.error():
                assert record.error().code() == KafkaError._PARTITION_EOF
                at_end.add(record.partition())
            else:
                found.append(int(record.value()))
                at_end.discard(record.partition())
        assert by_partition(found) == by_partition(numbers)


def by_partition(numbers):
    return sorted(numbers, key=lambda number: number % PARTITIONS)


def poll_until(what, members, found, condition):
    """Polls the members of a group, and appends their records to `found`."""
    def poll():
        for member in members:
            while (record := member.poll(0)) is not None:
                assert not record.error()
                found.append(int(record.value()))
        return condition()

    wait_until(what, HANG_SECONDS, poll)


@pytest.fixture(scope='module')
def cluster():
    cluster = Cluster()
    cluster.start('num.loops=4', 'group.consumer.session.timeout.ms=60000')
    yield cluster
    cluster.stop(keep=False)


@pytest.fixture
def topic(cluster):
    with contextlib.ExitStack() as stack:
        yield Topic(cluster, f'smoke-{uuid.uuid4()}', stack)


def expect_identical_replicas(cluster, topic):
    def contents(node, index):
        segments = sorted(pathlib.Path(node, f'{topic.name}-{index}').glob('*.log'))
        return b''.join(segment.read_bytes().rstrip(b'\0') for segment in segments)  # an open segment may be padded

    def identical(index):
        first, second, third = (contents(node, index) for node in cluster.data)
        return first and first == second == third

    wait_until('identical replicas', HANG_SECONDS, lambda: all(map(identical, range(PARTITIONS))))


def test_records_reach_every_replica(cluster, topic):
    for index, codec in enumerate(('none', 'gzip', 'snappy', 'lz4', 'zstd')):
        topic.write(topic.producer({'compression.type': codec}), range(index * 1000, (index + 1) * 1000))
    topic.expect(range(5000))
    expect_identical_replicas(cluster, topic)


@pytest.mark.parametrize('protocol', ['classic', 'consumer'])
def test_a_group_shares_partitions_and_resumes_at_its_offsets(topic, protocol):
    producer, found = topic.producer(), []
    members = [topic.consumer({'group.protocol': protocol}) for _ in range(2)]
    for member in members:
        member.subscribe([topic.name])
    poll_until('equal shares', members, found, lambda: all(len(one.assignment()) == PARTITIONS // 2 for one in members))
    topic.write(producer, range(600))
    poll_until('the first records', members, found, lambda: len(found) >= 600)
    for member in members:
        assert not any(offset.error for offset in member.commit(asynchronous=False))
    members.pop().close()
    poll_until('the takeover', members, found, lambda: len(members[0].assignment()) == PARTITIONS)
    topic.write(producer, range(600, 1200))
    poll_until('the later records', members, found, lambda: len(found) >= 1200)
    assert by_partition(found) == by_partition(range(1200))


def test_only_committed_transactions_are_read(topic):
    producer = topic.producer({'transactional.id': topic.name, 'transaction.timeout.ms': 600_000})
    producer.init_transactions(HANG_SECONDS)
    for first, end in ((0, producer.commit_transaction), (100, producer.abort_transaction),
                       (200, producer.commit_transaction)):
        producer.begin_transaction()
        topic.write(producer, range(first, first + 100))
        end(HANG_SECONDS)
    topic.expect([*range(100), *range(200, 300)])
    topic.expect(range(300), 'read_uncommitted')


def test_a_leader_that_is_killed_under_load_loses_nothing_and_catches_up(cluster, topic):
    producer, written = topic.producer(), 1000
    topic.write(producer, range(written))
    leader = wait_until('the partitions', HANG_SECONDS, topic.partitions)[0].leader
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for action in (cluster.kill, cluster.restart):
            acting, done = pool.submit(action, 'node', leader), False
            while not done:
                done = acting.done()  # before the write, so that one write follows the action
                topic.write(producer, range(written, written + 200))
                written += 200
            acting.result()
            topic.expect(range(written))
    topic.await_in_sync()
    expect_identical_replicas(cluster, topic)
