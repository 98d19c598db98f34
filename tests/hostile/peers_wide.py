"""Requests whose work grows with the cluster: everything about every topic, again and again, from many connections that
take every answer."""
import concurrent.futures
import itertools
import struct
import time

import batch
import topics
import wire
from cluster import wait_until
from lab import Lab
from peers import CONTROLLER_SETTINGS, SETTINGS, TOPIC
from peers_crowd import READERS, flood
from peers_frames import request
from processes import Cluster
from suite import HANG_SECONDS, expect

TOPICS_SMALL, TOPICS_FULL = 1000, 20000
TOPICS_PER_REQUEST = 1000
PARTITIONS_SMALL, PARTITIONS_FULL = 1000, 10000
SECONDS_SMALL, SECONDS_FULL = 1.0, 6.0
SESSIONS = 8  # a loop remembers 200,000 partitions of sessions
LATEST, EARLIEST = -1, -2


class Wide:
    """The topics that make the cluster wide: one partition each."""

    def __init__(self, suite, cluster):
        count = TOPICS_FULL if suite.full else TOPICS_SMALL
        self.names = [f'wide-{index:05d}' for index in range(count)]
        with wire.Connection(cluster.nodes[0].address) as connection:
            for first in range(0, count, TOPICS_PER_REQUEST):
                answer = connection.ask('CreateTopics', timeout_ms=120000, topics=[
                    {'name': name, 'num_partitions': 1, 'replication_factor': 1}
                    for name in self.names[first:first + TOPICS_PER_REQUEST]])
                expect('errors of creating topics', {0}, {topic['error_code'] for topic in answer['topics']})
            wait_until('all topics', HANG_SECONDS, lambda: self.lacking(connection) == 0)
        self.ids = {topic['name']: topic['topic_id'] for topic in self.found}

    def lacking(self, connection):
        answer = connection.ask('Metadata', topics=None)
        self.found = [topic for topic in answer['topics'] if topic['error_code'] == 0 and
                      all(partition['error_code'] == 0 for partition in topic['partitions'])]
        return len(self.names) + 1 - len(self.found)


def frame(name, **fields):
    version = wire.newest(name)
    codec = wire.Codec(wire.MESSAGES[name + 'Request'], version)
    return request(codec.message.key, version, codec.put_fields(codec.message.fields, fields), codec.flexible)


def asked(name, data):
    """A test that floods the server with this request."""
    def attack(lab):
        lab.note = f'; {flood(lab, data, SECONDS_FULL if lab.suite.full else SECONDS_SMALL)} MiB of answers'
    attack.__name__ = name
    return attack


def a_topic_of_many_partitions_that_comes_and_goes(lab):
    count = PARTITIONS_FULL if lab.suite.full else PARTITIONS_SMALL

    def come_and_go():
        with wire.Connection(lab.address) as connection:
            answer = connection.ask('CreateTopics', timeout_ms=120000, topics=[
                {'name': 'broad', 'num_partitions': count, 'replication_factor': 1}])
            expect('error of creating it', 0, answer['topics'][0]['error_code'])
            answer = connection.ask('DeleteTopics', timeout_ms=120000, topics=[{'name': 'broad'}])
            expect('error of deleting it', 0, answer['responses'][0]['error_code'])

    lab.note = f'; {lab.repeat(come_and_go, SECONDS_FULL if lab.suite.full else SECONDS_SMALL)} times {count}'


def sessions_of_every_partition(wide):
    """A few bytes, again and again, that mean all partitions: nothing is new, so the server waits for each of them."""
    opening = frame('Fetch', session_epoch=0, max_wait_ms=0, max_bytes=1, topics=[
        {'topic_id': topic, 'partitions': [{'partition': 0, 'fetch_offset': 0, 'partition_max_bytes': 1}]}
        for topic in wide.ids.values()])

    def again(lab, seconds):
        with wire.Connection(lab.address) as connection:
            connection.socket.sendall(opening)
            # Behind the correlation id, no tagged fields and the time to wait.
            error, session = struct.unpack_from('>hi', connection.receive_raw(), 4 + 1 + 4)
            expect('error of the first fetch', 0, error)
            expect('a session', True, session != 0)
            epochs = itertools.count(1)
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                answer = connection.ask('Fetch', session_id=session, session_epoch=next(epochs), max_wait_ms=5,
                                        min_bytes=1 << 20, max_bytes=1 << 20, topics=[], forgotten_topics_data=[])
                expect('error of a fetch', 0, answer['error_code'])
            # Ended: there is no room for many of them.
            connection.ask('Fetch', session_id=session, session_epoch=-1, max_wait_ms=0, topics=[])
            return next(epochs) - 1

    def attack(lab):
        seconds = SECONDS_FULL if lab.suite.full else SECONDS_SMALL
        with concurrent.futures.ThreadPoolExecutor(SESSIONS) as pool:
            rounds = [pool.submit(again, lab, seconds) for _ in range(SESSIONS)]
            lab.note = f'; {sum(count.result() for count in rounds)} fetches of {len(wide.ids)} partitions'
    attack.__name__ = 'sessions_of_every_partition'
    return attack


def described(names):
    yield 'configs_of_all_topics', frame('DescribeConfigs', resources=[
        {'resource_type': 2, 'resource_name': name, 'configuration_keys': None} for name in names])
    yield 'partitions_of_all_topics', frame('DescribeTopicPartitions', topics=[{'name': name} for name in names],
                                            response_partition_limit=2000, cursor=None)
    yield 'resources_with_configs', frame('ListConfigResources', resource_types=[])


def changed(names):
    yield 'topics_that_are_not_created', 20 * frame('CreateTopics', timeout_ms=5000, validate_only=True, topics=[
        {'name': 'never', 'num_partitions': 1, 'replication_factor': 1}])
    yield 'topics_that_exist', frame('CreateTopics', timeout_ms=5000, topics=[
        {'name': name, 'num_partitions': 1, 'replication_factor': 1} for name in names])
    yield 'configs_that_are_not_changed', frame('IncrementalAlterConfigs', validate_only=True, resources=[
        {'resource_type': 2, 'resource_name': name,
         'configs': [{'name': 'retention.ms', 'config_operation': 0, 'value': '1000'}]} for name in names])


def used(wide):
    """What only nodes answer."""
    ids = wide.ids.items()
    data = batch.build([b'wide'])
    yield 'metadata_of_all_topics', frame('Metadata', topics=None)
    yield 'metadata_of_named_topics', frame('Metadata', topics=[{'name': name} for name, _ in ids])
    yield 'a_record_for_every_partition', frame('Produce', acks=1, timeout_ms=120000, topic_data=[
        {'topic_id': topic, 'partition_data': [{'index': 0, 'records': data}]} for _, topic in ids])
    yield 'a_fetch_of_every_partition', frame('Fetch', max_wait_ms=0, max_bytes=1 << 20, topics=[
        {'topic_id': topic, 'partitions': [{'partition': 0, 'fetch_offset': 0, 'partition_max_bytes': 1 << 20}]}
        for _, topic in ids])
    yield 'offsets_of_every_partition', frame('ListOffsets', replica_id=-1, topics=[
        {'name': name, 'partitions': [{'partition_index': 0, 'timestamp': LATEST}]} for name, _ in ids])
    yield 'epochs_of_every_partition', frame('OffsetForLeaderEpoch', replica_id=-1, topics=[
        {'topic': name, 'partitions': [{'partition': 0, 'leader_epoch': 0}]} for name, _ in ids])
    yield 'sizes_of_every_partition', frame('DescribeLogDirs', topics=None)


def tests(kind, wide):
    """(test, MiB): a large answer for each connection at most, beside what is at work."""
    names = list(wide.ids)
    frames = [*(used(wide) if kind == 'node' else ()), *described(names), *changed(names)]
    attacks = [asked(name, data) for name, data in frames]
    if kind == 'node':
        attacks.append(sessions_of_every_partition(wide))
    return [(a_topic_of_many_partitions_that_comes_and_goes, 128), *((attack, 160 + READERS * 4) for attack in attacks)]


def calm_down(lab):
    """Until making the topics has left nothing to do: else that would be what attacks are compared with."""
    before = float('inf')
    lab.look_around()
    while lab.calm < before * 0.9:
        before = lab.calm
        lab.look_around()


def run(suite):
    cluster = Cluster(suite, 'wide', settings=SETTINGS, controller_settings=CONTROLLER_SETTINGS,
                      below=suite.memory).start()
    topics.create(cluster, TOPIC)
    wide = Wide(suite, cluster)
    for server, topic, kind in ((cluster.nodes[0], TOPIC, 'node'), (cluster.controller_servers[0], '-', 'controller')):
        lab = Lab(suite, cluster, server, topic, kind)
        calm_down(lab)
        try:
            for test, memory_mib in tests(kind, wide):
                lab.test(test, memory_mib)
        finally:
            lab.stop()
    cluster.stop()
