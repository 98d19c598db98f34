#!/usr/bin/env python3
"""Measures what readers cost a node when little changes, in CPU time of the node.

    tests/bench/quiet_readers.py [--build DIR] [--baseline-build DIR] [--pairs 5] [consumers] [groups]

consumers  A read_committed consumer of a topic receives one record at a time. The figure is the CPU time per record at
           ten times the partitions, over that at --partitions; the goal is at most 2. It is measured for a client with
           a fetch session (KIP-227), and for librdkafka with its defaults. That has no sessions: each of its requests,
           and each response, lists all partitions.
groups     10,000 groups have committed offsets for 10 partitions; every second group lags, each at another offset. One
           further group commits, and one record is produced, every second. The figure is the CPU time of this build
           over that of the baseline build in the same seconds; the goal is at most 0.1.

Each figure is the median of the pairs. A build is a directory that has bin/millrace."""
import argparse
import contextlib
import glob
import importlib
import importlib.util
import json
import os
import pathlib
import random
import statistics
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), 'conformance'))
import batch
import clients
import topics
import wire
from cluster import UP_SECONDS, Cluster, wait_until
from ports import cluster_port
from suite import HANG_SECONDS, ROOT, command, expect

RECORDS = 200
PAUSE_SECONDS = 0.01  # after each record, so that the next fetch is waiting when the next record arrives
GROUPS = 10_000
GROUP_PARTITIONS = 10
PIPELINE = 200
SETTLE_SECONDS = 4
ONE_RECORD = batch.build([bytes(100)])
BATCH_RECORDS = 100
FULL_BATCH = batch.build([bytes(10)] * BATCH_RECORDS)


class Node:
    """A controller and one node of a build, and a connection to the node."""

    def __init__(self, millrace, directory):
        self.address = Cluster(directory=directory).bootstrap
        status = json.loads(command([millrace, 'dev', 'status', '-o', 'json', '--dir', directory], UP_SECONDS))
        self.pid = next(member['pid'] for member in status['members'] if member['role'] == 'node')
        self.connection = wire.Connection(self.address)

    def cpu_seconds(self):
        paths = glob.glob(f'/proc/{self.pid}/task/*/schedstat')
        return sum(int(pathlib.Path(path).read_text(encoding='ascii').split()[0]) for path in paths) / 1e9

    def create(self, topic, partitions):
        """Creates a topic with one FULL_BATCH in each partition, so that the partitions have their files."""
        self.connection.ask('CreateTopics', timeout_ms=1000 * HANG_SECONDS, topics=[{
            'name': topic, 'num_partitions': partitions, 'replication_factor': 1,
            'configs': [{'name': 'durability', 'value': 'memory'}]}])
        for partition in range(partitions):
            wait_until('a leader', HANG_SECONDS, lambda index=partition: topics.led(self.address, topic, index))
            self.produce(topic, partition, FULL_BATCH)

    def produce(self, topic, partition, records=ONE_RECORD):
        response = self.connection.ask('Produce', 9, acks=-1, timeout_ms=1000 * HANG_SECONDS, topic_data=[
            {'name': topic, 'partition_data': [{'index': partition, 'records': records}]}])
        expect('error of Produce', 0, response['responses'][0]['partition_responses'][0]['error_code'])

    def commit(self, offsets):
        """Commits {group: offset} for all partitions of the groups' topic. Returns whether all were accepted."""
        for group, offset in offsets.items():
            self.connection.send('OffsetCommit', 8, group_id=group, generation_id_or_member_epoch=-1, topics=[{
                'name': 'shared', 'partitions': [{'partition_index': index, 'committed_offset': offset}
                                                 for index in range(GROUP_PARTITIONS)]}])
        errors = [self.connection.receive()['topics'][0]['partitions'][0]['error_code'] for _ in offsets]
        return not any(errors)


@contextlib.contextmanager
def started(build):
    millrace = os.path.join(build, 'bin', 'millrace')
    with tempfile.TemporaryDirectory(prefix='quiet-readers-') as folder:
        directory = os.path.join(folder, 'cluster')
        try:
            command([millrace, 'dev', 'up', '--dir', directory, '--controllers', '1', '--nodes', '1',
                     '--port', str(cluster_port()), '--set', 'num.loops=2'], UP_SECONDS)
            yield Node(millrace, directory)
        finally:
            command([millrace, 'dev', 'down', '--dir', directory], UP_SECONDS)


class SessionConsumer:
    """Fetches with a session, as the Java client does."""

    def __init__(self, address, topic, ends):
        self.connection = wire.Connection(address)
        self.topic = topic
        self.session_id = self.epoch = 0
        self.fetch(dict(enumerate(ends)))

    def fetch(self, offsets):
        named = [{'partition': index, 'fetch_offset': offset, 'partition_max_bytes': 1 << 20}
                 for index, offset in offsets.items()]
        self.connection.send('Fetch', 12, max_wait_ms=500, min_bytes=1, max_bytes=50 << 20, isolation_level=1,
                             session_id=self.session_id, session_epoch=self.epoch,
                             topics=[{'topic': self.topic, 'partitions': named}] if named else [])
        self.epoch += 1

    def receive(self):
        offsets = {}
        while not offsets:
            response = self.connection.receive()
            expect('error of Fetch', 0, response['error_code'])
            self.session_id = response['session_id']
            offsets = {part['partition_index']: part['last_stable_offset']
                       for topic in response['responses'] for part in topic['partitions'] if part['records']}
            self.fetch(offsets)

    def close(self):
        self.connection.close()


class LibrdkafkaConsumer:
    def __init__(self, address, topic, ends):
        kafka = importlib.import_module('confluent_kafka')
        self.consumer = kafka.Consumer({'bootstrap.servers': address, 'group.id': topic})
        self.consumer.assign([kafka.TopicPartition(topic, index, end) for index, end in enumerate(ends)])

    def receive(self):
        message = self.consumer.poll(HANG_SECONDS)
        expect('whether a record arrives', True, message is not None and message.error() is None)

    def close(self):
        self.consumer.close()


def us_per_record(node, kind, topic, ends):
    """`ends` are the topic's log end offsets, which this keeps current."""
    def exchange(count):
        for _ in range(count):
            partition = random.randrange(len(ends))
            node.produce(topic, partition)
            ends[partition] += 1
            consumer.receive()
            time.sleep(PAUSE_SECONDS)

    with contextlib.closing(kind(node.address, topic, ends)) as consumer:
        exchange(RECORDS // 10)
        before = node.cpu_seconds()
        exchange(RECORDS)
        return 1e6 * (node.cpu_seconds() - before) / RECORDS


def report(what, unit, pairs, goal):
    first, second = (statistics.median(values) for values in zip(*pairs, strict=True))
    ratios = sorted(b / a for a, b in pairs)
    ratio = statistics.median(ratios)
    print(f'{what}: {first:.1f} and {second:.1f} {unit}; ratio {ratio:.3f} [{ratios[0]:.3f} - {ratios[-1]:.3f}],',
          f'goal {goal}: {"met" if ratio <= goal else "not met"}', flush=True)


def measure_consumers(arguments):
    counts = (arguments.partitions, 10 * arguments.partitions)
    ends = {f'partitions-{count}': [BATCH_RECORDS] * count for count in counts}
    with started(arguments.build) as node:
        for topic, offsets in ends.items():
            node.create(topic, len(offsets))
        for name, kind in (('fetch session', SessionConsumer), ('librdkafka', LibrdkafkaConsumer)):
            pairs = [[us_per_record(node, kind, *topic) for topic in ends.items()] for _ in range(arguments.pairs)]
            report(f'{name}, {counts[0]} and {counts[1]} partitions', 'us per record', pairs, 2)


def add_groups(node):
    node.create('shared', GROUP_PARTITIONS)
    for partition in range(GROUP_PARTITIONS):
        for _ in range(GROUPS // BATCH_RECORDS - 1):
            node.produce('shared', partition, FULL_BATCH)
    node.connection.ask('FindCoordinator', 3, key='active', key_type=0)
    for first in range(0, GROUPS, PIPELINE):
        offsets = {f'idle-{number}': number if number % 2 else GROUPS for number in range(first, first + PIPELINE)}
        wait_until('the groups have committed', HANG_SECONDS, lambda offsets=offsets: node.commit(offsets))


def percent_of_a_core(nodes, seconds):
    before = [node.cpu_seconds() for node in nodes]
    began = time.monotonic()
    for _ in range(seconds):
        for node in nodes:
            node.produce('shared', 0)
            expect('whether a commit is accepted', True, node.commit({'active': random.randrange(GROUPS)}))
        time.sleep(1)
    elapsed = time.monotonic() - began
    return [100 * (node.cpu_seconds() - cpu) / elapsed for node, cpu in zip(nodes, before, strict=True)]


def measure_groups(arguments):
    with started(arguments.baseline_build) as baseline, started(arguments.build) as node:
        nodes = (baseline, node)
        for one in nodes:
            add_groups(one)
        time.sleep(SETTLE_SECONDS)
        pairs = [percent_of_a_core(nodes, arguments.seconds) for _ in range(arguments.pairs)]
    report(f'{GROUPS} idle groups, baseline and this build', '% of a core', pairs, 0.1)
    # Timestamps are looked up again every five minutes, which a median may leave out.
    print(f'over all pairs together: ratio {sum(b for _, b in pairs) / sum(a for a, _ in pairs):.3f}')


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('parts', nargs='*', help='consumers, groups; both by default')
    parser.add_argument('--build', default=os.path.join(ROOT, 'build', 'release'))
    parser.add_argument('--baseline-build', help='needed for groups')
    parser.add_argument('--pairs', type=int, default=5)
    parser.add_argument('--partitions', type=int, default=100, help='of the smaller topic')
    parser.add_argument('--seconds', type=int, default=12, help='of one pair of groups')
    arguments = parser.parse_args()
    parts = set(arguments.parts or ('consumers', 'groups'))
    if parts - {'consumers', 'groups'}:
        parser.error('the parts are consumers and groups')
    if 'groups' in parts and not arguments.baseline_build:
        parser.error('groups needs --baseline-build')
    if 'consumers' in parts:
        if importlib.util.find_spec('confluent_kafka') is None:
            python = clients.venv_python()
            os.execv(python, [python, *sys.argv])
        measure_consumers(arguments)
    if 'groups' in parts:
        measure_groups(arguments)


if __name__ == '__main__':
    main()
