"""The cluster and the client of the damage matrix (damage.py). A wrong answer raises Violation, which is never
retried; an error raises Failure, as it may while a replica is being repaired."""
import collections
import itertools
import os
import pathlib
import re
import shlex
import signal
import struct
import subprocess
import time

import batch
import topics
import wire
from cluster import wait_until
from damage_kinds import is_intact
from ledgers import CONTROL, GROUP, TRANSACTION, TRANSACTIONAL, Ledger, patiently
from load import Violation
from processes import BIN, Cluster
from shim import Shim
from suite import HANG_SECONDS, Failure, expect

VICTIM = 3  # the id of the damaged node; the helpers in topics.py ask node 1
SEGMENT_MS = 3_600_000  # the client rolls segments by advancing its records' time
OFFSET_OUT_OF_RANGE, TRANSACTIONAL_ID_NOT_FOUND = 1, 105
VALUE = re.compile(rb'<\w+ \d+>')
NODE_SETTINGS = {
    'broker.heartbeat.interval.ms': 100, 'log.cleaner.backoff.ms': 100, 'log.segment.delete.delay.ms': 0,
    'remote.upload.interval.ms': 200, 'remote.log.manager.task.interval.ms': 100, 'remote.local.keep.ms': 0,
    'remote.cache.bytes': 1 << 20, 'transaction.state.log.num.partitions': 1}


def kill(*servers):
    """At the same moment, so that none of them reacts to the end of another."""
    for number in signal.SIGSTOP, signal.SIGKILL:
        for server in servers:
            server.signal(number)
    for server in servers:
        server.code()


def start_or_repair(server):
    """Starts the server. If it refuses, runs the command that ends its message, after which it must start."""
    def starts():
        server.start()
        return patiently(f'the start of {server.name}', answers)

    def answers():
        if not server.runs():
            return False
        with wire.Connection(server.address) as connection:
            return connection.ask('ApiVersions', 0)

    if not starts():
        command = re.search(r': ((?:mv|rm) .*)$', server.lines()[-1])
        if not command:
            raise Failure(f'{server.name} does not start, and names no command: {server.lines()[-1]}')
        subprocess.run(shlex.split(command[1]), check=True)
        if not starts():
            raise Failure(f'{server.name} does not start after {command[1]}: {server.lines()[-1]}')


class DamagedCluster(Cluster):
    """Runs for the time of a `with`."""

    def __init__(self, suite, name, controllers=1, nodes=3, controller_settings=None):
        store = pathlib.Path(suite.directory, name + '-store')
        store.mkdir()
        both = {'remote.storage.url': f'file://{store}'}
        super().__init__(suite, name, controllers, nodes, {**both, **NODE_SETTINGS},
                         {**both, **(controller_settings or {})})
        self.victim = self.nodes[-1]
        self.files = pathlib.Path(self.victim.directory)
        for server in self.victim, self.controller_servers[-1]:
            Shim(server).enable_bad_sectors()

    def __enter__(self):
        self.start()
        wait_until('the store', HANG_SECONDS, lambda: self.victim.says('store_available'))
        return self

    def __exit__(self, *_):
        kill(*(server for server in self.servers if server.runs()))
        self.stop()

    def millrace(self, *words):
        return subprocess.run([os.path.join(BIN, 'millrace'), *words, '--bootstrap', self.bootstrap],
                              capture_output=True, text=True, timeout=2 * HANG_SECONDS, check=False)

    def await_healthy(self):
        def healthy():
            done = self.millrace('status', '--controllers', self.controllers)
            expect(f'exit code of status:\n{done.stdout}{done.stderr}', 0, done.returncode)
        patiently('a healthy cluster', healthy)

    def scrub(self):
        done = self.millrace('log', 'scrub', '--wait')
        if done.returncode not in (0, 1):  # 1: it has found damage
            raise Failure(f'log scrub: {done.stdout}{done.stderr}')


class Client(Ledger):
    """Uses a Ledger's connections, but no thread. Its topics prefer the victim as their leader."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.ids = {}
        self.committed = collections.defaultdict(list)  # by topic: offset and value
        self.last_batches = collections.defaultdict(list)  # by topic: offset and bytes, for each idempotent producer
        self.numbers = itertools.count()
        self.time_ms = int(time.time() * 1000)

    def retry(self, what, function, *arguments):
        return patiently(what, lambda: self.attempt(lambda: function(*arguments)))

    def node(self, number):
        return self.connection(number, lambda: self.cluster.nodes[number - 1].address)

    def create(self, configs, partitions=1, replicas=(VICTIM, 1, 2)):
        """`configs`: by topic."""
        common = {'segment.ms': SEGMENT_MS, 'index.interval.bytes': 1000, 'message.timestamp.after.max.ms': 1 << 40}
        with wire.Connection(self.cluster.nodes[0].address, HANG_SECONDS) as connection:
            answer = connection.ask('CreateTopics', timeout_ms=HANG_SECONDS * 1000, topics=[{
                'name': name, 'num_partitions': -1, 'replication_factor': -1,
                'assignments': [{'partition_index': i, 'broker_ids': replicas} for i in range(partitions)],
                'configs': [{'name': key, 'value': str(value)} for key, value in {**common, **own}.items()]}
                for name, own in configs.items()])
        for topic in answer['topics']:
            expect(f'error of creating {topic}', 0, topic['error_code'])
            self.ids[topic['name']] = topic['topic_id']

    def elect(self):
        self.node(1).ask('ElectLeaders', topic_partitions=None)

    def lead(self, topic):
        """Asks the victim to lead; fails unless it does, with all replicas in sync."""
        found = topics.describe(self.cluster, topic)
        expect(f'error of {topic}', 0, found['error_code'])
        for row in found['partitions']:
            expect(f'the ISR of {topic} {row["partition_index"]}', set(row['replica_nodes']), set(row['isr_nodes']))
            if row['leader_id'] != VICTIM:
                self.elect()
                raise Failure(f'{topic} is led by node {row["leader_id"]}')

    def new_producer(self, transactional_id=None):
        server = self.coordinator(TRANSACTION, transactional_id) if transactional_id else self.node(1)
        answer = server.ask('InitProducerId', transactional_id=transactional_id, transaction_timeout_ms=600_000)
        expect('error of InitProducerId', 0, answer['error_code'])
        return answer['producer_id'], answer['producer_epoch']

    def produce(self, names, data, transactional_id=None):
        """Sends the batch to the victim for each topic; returns the offsets by topic."""
        answer = self.node(VICTIM).ask(
            'Produce', 12, transactional_id=transactional_id, acks=-1, timeout_ms=HANG_SECONDS * 1000,
            topic_data=[{'name': name, 'partition_data': [{'index': 0, 'records': data}]} for name in names])
        rows = {topic['name']: topic['partition_responses'][0] for topic in answer['responses']}
        if errors := {name: row['error_code'] for name, row in rows.items() if row['error_code']}:
            self.elect()
            raise Failure(f'errors of Produce: {errors}')
        return {name: row['base_offset'] for name, row in rows.items()}

    def end_transaction(self, producer, committed):
        answer = self.coordinator(TRANSACTION, 'writer').ask(
            'EndTxn', transactional_id='writer', producer_id=producer[0], producer_epoch=producer[1],
            committed=committed)
        expect('error of EndTxn', 0, answer['error_code'])

    def write(self, names, kinds=('plain', 'aborted', 'committed', 'aborted', 'plain'), size=700):
        """Writes one record of each kind to each topic, and waits for the transactions' markers."""
        for kind in kinds:
            transactional_id = None if kind == 'plain' else 'writer'
            producer = self.retry('a producer id', self.new_producer, transactional_id)
            value = f'<{kind} {next(self.numbers)}>'.encode()
            data = batch.build([value.ljust(size, b'.')], self.time_ms, *producer, sequence=0, key=value,
                               attributes=TRANSACTIONAL if transactional_id else 0)
            for name, offset in self.retry('a write', self.produce, names, data, transactional_id).items():
                if kind != 'aborted':
                    self.committed[name].append((offset, value))
                if kind == 'plain':
                    self.last_batches[name].append((offset, data))
            if transactional_id:
                self.retry('the end of a transaction', self.end_transaction, producer, kind == 'committed')
                self.retry('the markers', self.new_producer, transactional_id)

    def write_segments(self, names, count):
        for _ in range(count):
            self.time_ms += SEGMENT_MS + 1
            self.write(names)

    def fetch(self, topic, offset, committed=True):
        answer = self.node(VICTIM).ask('Fetch', isolation_level=int(committed), max_bytes=1 << 20, topics=[{
            'topic_id': self.ids[topic],
            'partitions': [{'partition': 0, 'fetch_offset': offset, 'partition_max_bytes': 1 << 20}]}])
        return answer['responses'][0]['partitions'][0]

    def read(self, topic, offset=0):
        """Reads like a read_committed consumer, which must get exactly the committed records."""
        due = collections.deque(record for record in self.committed[topic] if record[0] >= offset)
        while due:
            got, start = self.fetch(topic, offset), offset
            if got['error_code'] == OFFSET_OUT_OF_RANGE:
                raise Violation(f'{topic}: offset {offset} is out of range')
            expect(f'error of Fetch from {topic} at {offset}', 0, got['error_code'])
            aborted = sorted((row['first_offset'], row['producer_id']) for row in got['aborted_transactions'] or [])
            hidden = set()
            for base, count, producer_id, _, _, data in batch.split(got['records'] or b''):
                expect(f'the checksum of {topic} at {offset} is right', True, is_intact(data))
                attributes, last_delta = struct.unpack_from('>hi', data, 21)
                while aborted and aborted[0][0] <= base:
                    hidden.add(aborted.pop(0)[1])
                if attributes & CONTROL:
                    hidden.discard(producer_id)
                elif count and base >= offset and producer_id not in hidden:
                    record, wanted = (base, VALUE.search(data, batch.OVERHEAD)[0]), due.popleft() if due else None
                    if record != wanted:
                        raise Violation(f'{topic}: got {record} in place of {wanted}')
                offset = max(offset, base + last_delta + 1)
            if offset == start:
                raise Failure(f'{topic}: no records at {offset}')

    def look_up(self, topic):
        """The offsets for the times of the segments, and the end of the first leader epoch."""
        times = sorted({struct.unpack_from('>q', data, 27)[0] for _, data in self.last_batches[topic]})
        rows = [self.node(VICTIM).ask('ListOffsets', replica_id=-1, timeout_ms=HANG_SECONDS * 1000, topics=[
            {'name': topic, 'partitions': [{'partition_index': 0, 'timestamp': time_ms}]}]) for time_ms in times]
        rows.append(self.node(VICTIM).ask('OffsetForLeaderEpoch', topics=[
            {'topic': topic, 'partitions': [{'partition': 0, 'leader_epoch': 0}]}]))
        rows = [row['topics'][0]['partitions'][0] for row in rows]
        expect(f'errors of the look-ups in {topic}', {0}, {row['error_code'] for row in rows})
        return [row.get('offset', row.get('end_offset')) for row in rows]

    def check_topic(self, topic):
        """The victim leads, serves every record, and recognizes repeated batches."""
        self.lead(topic)
        self.read(topic)
        for offset, data in self.last_batches[topic]:
            if self.produce([topic], data)[topic] != offset:
                raise Violation(f'{topic}: the batch at {offset} was stored twice')

    def write_state(self, topic, key, number):
        """Stores a value for `key` in an internal topic, and returns what read_state must find."""
        if topic == '__transaction_state':
            return self.new_producer(key)
        if topic == '__consumer_offsets':
            self.commit_offset('OffsetCommit', 9, key, 'consumed', number)
        else:
            answer = self.coordinator(GROUP, key).ask('AlterShareGroupOffsets', group_id=key, topics=[
                {'topic_name': 'consumed', 'partitions': [{'partition_index': 0, 'start_offset': number}]}])
            expect('error of AlterShareGroupOffsets', 0,
                   answer['error_code'] or answer['responses'][0]['partitions'][0]['error_code'])
        return number

    def read_state(self, topic, key):
        if topic == '__consumer_offsets':
            return self.committed_offset(key, 'consumed')
        if topic == '__transaction_state':
            (row,) = self.coordinator(TRANSACTION, key).ask(
                'DescribeTransactions', transactional_ids=[key])['transaction_states']
            if row['error_code'] != TRANSACTIONAL_ID_NOT_FOUND:
                expect('error of DescribeTransactions', 0, row['error_code'])
            return row['producer_id'], row['producer_epoch']
        (group,) = self.coordinator(GROUP, key).ask('DescribeShareGroupOffsets', groups=[
            {'group_id': key, 'topics': [{'topic_name': 'consumed', 'partitions': [0]}]}])['groups']
        expect('error of DescribeShareGroupOffsets', 0,
               group['error_code'] or group['topics'][0]['partitions'][0]['error_code'])
        return group['topics'][0]['partitions'][0]['start_offset']
