"""Clients that work through any outage and record what was acknowledged, to compare it with the cluster afterwards.
They have the methods of load.Load: start, progress, stop, abandon, check and told."""
import collections
import itertools
import random
import struct
import threading
import time

import batch
import topics
import wire
from cluster import wait_until
from load import ANSWER_SECONDS, MARK, Load, Violation
from suite import HANG_SECONDS, Failure, expect

GROUP, TRANSACTION = 0, 1  # key types of FindCoordinator
TRANSACTIONAL, CONTROL = 0x10, 0x20  # attributes of a batch
TOPIC_ALREADY_EXISTS = 36
OUTAGE = (OSError, wire.Closed, Failure)
GAP_SECONDS = 0.03


class Bulk(Load):
    """Records that end anywhere in a block, some of them too large for the write-ahead log."""

    def build(self, mark, sequence, **header):
        size = 80_000 if sequence % 50 == 25 else sequence * 977 % 6000
        return batch.build([mark + bytes(size)], sequence=sequence, **header)


class Compacted(Load):
    """Overwrites a few keys, of which only the last records must stay."""
    KEYS = 10

    def build(self, mark, sequence, **header):
        return batch.build([mark + bytes(1000)], key=b'%d' % (sequence % self.KEYS), sequence=sequence, **header)

    def first_needed(self, line):
        return max(0, len(line.offsets) - self.KEYS)


def patiently(what, function):
    """The result of `function`, which is repeated through outages."""
    deadline = time.monotonic() + HANG_SECONDS
    while True:
        try:
            return function()
        except Violation:
            raise
        except OUTAGE as error:
            if time.monotonic() > deadline:
                raise Failure(f'{what}: not within {HANG_SECONDS} s: {error!r}') from None
        time.sleep(0.1)


class Ledger(threading.Thread):
    """Repeats `step`, which an outage may interrupt anywhere. `compare` runs after the last step."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.steps = 0
        self.failure = None
        self.ending = False
        self.connections = {}

    def start(self):
        super().start()
        return self

    def run(self):
        try:
            while not self.ending:
                patiently(f'a step of {type(self).__name__}', lambda: self.ending or self.attempt(self.step))
                self.steps += 1
                time.sleep(GAP_SECONDS)
        except Exception as failure:
            self.failure = failure

    def attempt(self, function):
        try:
            return function()
        except OUTAGE:
            self.disconnect()
            raise

    def disconnect(self):
        while self.connections:
            self.connections.popitem()[1].close()

    def connection(self, key, find_address):
        if key not in self.connections:
            self.connections[key] = wire.Connection(find_address(), ANSWER_SECONDS)
        return self.connections[key]

    def any_node(self):
        return self.connection('any', lambda: random.choice(self.cluster.nodes).address)

    def coordinator(self, key_type, key):
        def find():
            (found,) = self.any_node().ask('FindCoordinator', key_type=key_type, coordinator_keys=[key])['coordinators']
            expect('error of FindCoordinator', 0, found['error_code'])
            return f'{found["host"]}:{found["port"]}'
        return self.connection((key_type, key), find)

    def committed_offset(self, group, topic):
        (found,) = self.coordinator(GROUP, group).ask('OffsetFetch', 9, require_stable=True, groups=[
            {'group_id': group, 'topics': [{'name': topic, 'partition_indexes': [0]}]}])['groups']
        expect('error of OffsetFetch', 0, found['error_code'] or found['topics'][0]['partitions'][0]['error_code'])
        return found['topics'][0]['partitions'][0]['committed_offset']

    def commit_offset(self, request, version, group, topic, offset, **more):
        answer = self.coordinator(GROUP, group).ask(request, version, group_id=group, topics=[
            {'name': topic, 'partitions': [{'partition_index': 0, 'committed_offset': offset}]}], **more)
        expect(f'error of {request}', 0, answer['topics'][0]['partitions'][0]['error_code'])

    def progress(self):
        goal = self.steps + 2  # the first may have begun earlier
        wait_until(f'progress of {type(self).__name__}', 2 * HANG_SECONDS, lambda: self.failure or self.steps >= goal)
        if self.failure:
            raise self.failure

    def abandon(self):
        self.ending = True

    def stop(self):
        self.ending = True
        self.join()
        if self.failure:
            raise self.failure

    def check(self):
        patiently(f'the comparison of {type(self).__name__}', lambda: self.attempt(self.compare))
        self.disconnect()


class Offsets(Ledger):
    """Commits growing offsets. It reads before each commit, which would otherwise hide a loss."""

    def __init__(self, cluster, topic):
        super().__init__(cluster)
        self.topic = topic
        self.acknowledged = -1

    def step(self):
        self.compare()
        self.commit_offset('OffsetCommit', 9, 'plain', self.topic, self.acknowledged + 1)
        self.acknowledged += 1

    def compare(self):
        found = self.committed_offset('plain', self.topic)
        if found not in (self.acknowledged, self.acknowledged + 1):
            raise Violation(f'offset {self.acknowledged} was committed, and the group has {found}')

    def told(self):
        return f'{self.acknowledged + 1} offset commits'


class Transactions(Ledger):
    """Each transaction writes its number to every partition, and commits it as a group's offset. Some abort."""
    PARTITIONS = 3

    def __init__(self, cluster, topic, configs, replicas):
        super().__init__(cluster)
        self.topic = topic
        self.topic_id = topics.create(cluster, topic, self.PARTITIONS, replicas, configs)
        self.numbers = itertools.count()
        self.producer = None  # None: the last transaction was interrupted
        self.committed = set()
        self.undecided = set()  # EndTxn was sent to commit them, and had no response

    def leader(self, partition):
        return self.connection(partition, lambda: Load.leader(self, partition))

    def initialize(self):
        """Also ends the interrupted transaction."""
        answer = self.coordinator(TRANSACTION, 'ledger').ask('InitProducerId', transactional_id='ledger',
                                                             transaction_timeout_ms=600_000)
        expect('error of InitProducerId', 0, answer['error_code'])
        return answer

    def step(self):
        last, self.producer = self.producer or self.initialize(), None
        producer = {'transactional_id': 'ledger', 'producer_id': last['producer_id'],
                    'producer_epoch': last['producer_epoch']}
        number = next(self.numbers)
        for partition in range(self.PARTITIONS):
            data = batch.build([b'<%d/%d>' % (partition, number)], producer_id=last['producer_id'],
                               epoch=last['producer_epoch'], sequence=0, attributes=TRANSACTIONAL)
            answer = self.leader(partition).ask(
                'Produce', transactional_id='ledger', acks=-1, timeout_ms=ANSWER_SECONDS * 1000,
                topic_data=[{'topic_id': self.topic_id, 'partition_data': [{'index': partition, 'records': data}]}])
            expect('error of Produce', 0, answer['responses'][0]['partition_responses'][0]['error_code'])
        self.commit_offset('TxnOffsetCommit', 5, 'transactional', self.topic, number, **producer)
        commits = number % 4 != 3
        if commits:
            self.undecided.add(number)
        answer = self.coordinator(TRANSACTION, 'ledger').ask('EndTxn', committed=commits, **producer)
        expect('error of EndTxn', 0, answer['error_code'])
        if commits:
            self.undecided.remove(number)
            self.committed.add(number)
        self.producer = answer

    def read_committed(self, partition):
        """The numbers that a consumer sees. Fails while a transaction is open."""
        numbers, offset = [], 0
        while True:
            answer = self.leader(partition).ask('Fetch', isolation_level=1, max_bytes=1 << 20, topics=[{
                'topic_id': self.topic_id,
                'partitions': [{'partition': partition, 'fetch_offset': offset, 'partition_max_bytes': 1 << 20}]}])
            got = answer['responses'][0]['partitions'][0]
            expect('error of Fetch', 0, got['error_code'])
            expect('the last stable offset', got['high_watermark'], got['last_stable_offset'])
            if offset == got['high_watermark']:
                return numbers
            aborted = sorted(entry['first_offset'] for entry in got['aborted_transactions'] or [])
            hidden = False  # there is one producer
            for base, count, _, _, _, data in batch.split(got['records'] or b''):
                while aborted and aborted[0] <= base:
                    hidden = True
                    aborted.pop(0)
                if struct.unpack_from('>h', data, 21)[0] & CONTROL:
                    hidden = False
                elif not hidden:
                    numbers.append(int(MARK.search(data, batch.OVERHEAD)[2]))
                offset = base + count

    def compare(self):
        self.producer = self.producer or self.initialize()
        first, *others = [self.read_committed(partition) for partition in range(self.PARTITIONS)]
        seen = collections.Counter(itertools.chain(first, *others))
        partial = sorted(number for number, count in seen.items() if count != self.PARTITIONS)
        for what, numbers in (('are visible in part or twice', partial),
                              ('were committed and are missing', self.committed - set(seen)),
                              ('are visible but were not committed', set(seen) - self.committed - self.undecided)):
            if numbers:
                raise Violation(f'the transactions {sorted(numbers)[:10]} {what}')
        offset = self.committed_offset('transactional', self.topic)
        if offset != max(seen, default=-1):
            raise Violation(f'the last visible transaction is {max(seen, default=-1)}, and the offset is {offset}')

    def told(self):
        return f'{len(self.committed)} transactions committed, {len(self.undecided)} without a response'


class Topics(Ledger):
    """Creates topics and deletes most of them again. An interrupted step is repeated, so the last one is unknown."""
    KEPT_EVERY = 5

    def __init__(self, cluster, replicas):
        super().__init__(cluster)
        self.replicas = replicas
        self.done = 0

    def step(self):
        name = f'short-lived-{self.done}'
        (answer,) = self.any_node().ask('CreateTopics', timeout_ms=ANSWER_SECONDS * 1000, topics=[
            {'name': name, 'num_partitions': 1, 'replication_factor': self.replicas}])['topics']
        expect('error of CreateTopics', 0, answer['error_code'] != TOPIC_ALREADY_EXISTS and answer['error_code'])
        time.sleep(0.2)
        if self.done % self.KEPT_EVERY:
            (answer,) = self.any_node().ask('DeleteTopics', timeout_ms=ANSWER_SECONDS * 1000,
                                            topics=[{'name': name}])['responses']
            expect('error of DeleteTopics', 0, answer['error_code'])
        self.done += 1

    def compare(self):
        """A node learns of a change after it was acknowledged, so a difference counts only if it stays."""
        listed = self.any_node().ask('Metadata', topics=None)['topics']
        found = {int(topic['name'].rpartition('-')[2]) for topic in listed if topic['name'].startswith('short-lived-')}
        expect('the numbers of the topics', list(range(0, self.done, self.KEPT_EVERY)), sorted(found - {self.done}))

    def told(self):
        return f'{self.done} topics created'
