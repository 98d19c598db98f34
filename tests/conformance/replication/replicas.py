"""Topics of three replicas while leaders are killed: producers with acks=all go on by themselves, nothing acknowledged
is lost, and afterwards all replicas are the same, byte for byte."""
import glob
import hashlib
import os
import random
import time

import batch
import topics
import wire
from cluster import wait_until
from drills import check_stored, start_producers
from suite import HANG_SECONDS, Failure, Skip, expect
from trap_support import NOT_ENOUGH_REPLICAS, Topic

PARTITIONS = 6
REPLICAS = 3
ROUNDS_SMALL, ROUNDS_FULL = 3, 20
SYNC_SECONDS = HANG_SECONDS


def partition_rows(cluster, topic):
    """As any node that is up knows them."""
    for address in cluster.bootstrap.split(','):
        try:
            return rows_at(address, topic)
        except (OSError, wire.Closed):
            continue
    raise Failure('no node answers')


def rows_at(address, topic):
    with wire.Connection(address) as connection:
        answer = connection.ask('Metadata', topics=[{'name': topic}], allow_auto_topic_creation=False)
    return answer['topics'][0]['partitions']


def isr_size(address, topic):
    return len(rows_at(address, topic)[0]['isr_nodes'])


def in_sync(cluster, topic):
    """Whether every partition has a leader and all its replicas in sync."""
    rows = partition_rows(cluster, topic)
    return all(row['leader_id'] >= 0 and sorted(row['isr_nodes']) == sorted(row['replica_nodes']) for row in rows)


def leader_of(cluster, topic, partition):
    return next(row['leader_id'] for row in partition_rows(cluster, topic) if row['partition_index'] == partition)


def digest(folder):
    """Of a partition's records, wherever its segments end."""
    whole = hashlib.sha256()
    size = 0
    for path in sorted(glob.glob(os.path.join(folder, '*.log'))):
        with open(path, 'rb') as file:
            data = file.read()
        whole.update(data)
        size += len(data)
    return size, whole.hexdigest()


def replicas_agree(cluster, topic):
    """The same bytes in every replica of every partition."""
    for partition in range(PARTITIONS):
        found = {folder: digest(os.path.join(folder, f'{topic}-{partition}')) for folder in cluster.data}
        if len(set(found.values())) != 1:
            return False
    return True


def kill_leaders(suite, rounds):
    cluster = suite.cluster
    cluster.needs_processes()
    nodes = cluster.members('node')
    if len(nodes) < REPLICAS:
        raise Skip(f'{len(nodes)} nodes')
    topic = f'replicas-{suite.tag}'
    topics.create(cluster, topic, PARTITIONS, REPLICAS, {'min.insync.replicas': '2'})
    chance = random.Random(suite.tag)
    producers = start_producers(suite, topic)
    slowest = 0.0
    try:
        for _ in range(rounds):
            time.sleep(chance.uniform(1.0, 2.0))
            victim = leader_of(cluster, topic, chance.randrange(PARTITIONS))
            cluster.kill('node', victim)
            time.sleep(chance.uniform(1.0, 3.0))
            cluster.restart('node', victim)
            begin = time.monotonic()
            wait_until(f'all replicas in sync after node {victim} came back', SYNC_SECONDS,
                       lambda: in_sync(cluster, topic))
            slowest = max(slowest, time.monotonic() - begin)
        time.sleep(1)
        for producer in producers:
            producer.stop()
    finally:
        for producer in producers:
            producer.process.kill()
            producer.process.wait()
    print(f'    in sync again {slowest:.1f} s after a start at the latest')
    check_stored(cluster, topic, producers)
    for producer in producers:
        os.unlink(producer.path)
    wait_until('equal replicas', SYNC_SECONDS, lambda: replicas_agree(cluster, topic))


def refuse_below_minimum(suite):
    """With one of three replicas left acks=all is refused, and taken again when a second one is back."""
    cluster = suite.cluster
    cluster.needs_processes()
    nodes = cluster.members('node')
    if len(nodes) < REPLICAS:
        raise Skip(f'{len(nodes)} nodes')
    with Topic(suite, configs={'min.insync.replicas': '2'}, replicas=REPLICAS) as topic:
        leader = leader_of(cluster, topic.name, 0)
        others = [node for node in nodes if node != leader][:REPLICAS - 1]
        address = topics.leader(cluster, topic.name)
        topic.append(batch.build([b'by all']))
        for node in others:
            cluster.kill('node', node)
        try:
            wait_until('an ISR of one', SYNC_SECONDS, lambda: isr_size(address, topic.name) == 1)
            expect('error', NOT_ENOUGH_REPLICAS, topic.produce(batch.build([b'by one']))['error_code'])
        finally:
            for node in others:
                cluster.restart('node', node)
        wait_until('all replicas in sync', SYNC_SECONDS, lambda: in_sync(cluster, topic.name))
        expect('offset', 1, topic.append(batch.build([b'by all again'])))


def run(suite):
    rounds = int(os.environ.get('CONFORMANCE_ROUNDS', str(ROUNDS_FULL if suite.full else ROUNDS_SMALL)))
    suite.test(f'{rounds} times kill -9 of a leader', kill_leaders, suite, rounds)
    suite.test('one replica of three is too few', refuse_below_minimum, suite)
