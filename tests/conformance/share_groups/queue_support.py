"""What the tests of share groups have in common: a topic with its group, workers, and a member by the protocol itself.

A worker program (java/ShareWorker.java, go/share.go, clients/share_librdkafka.py) takes the arguments BOOTSTRAP GROUP
TOPIC CONSUMERS WORK_MS and runs until its input ends. A record's value is NAME:SCRIPT. The script has a letter for each
delivery, and its last letter repeats: a accepts, r releases, j rejects. Before it acknowledges, a consumer prints

    CONSUMER TIME_MS DELIVERY_COUNT VALUE
"""
import collections
import json
import os
import pathlib
import subprocess
import threading
import uuid

import clients
import topics
import wire
from cluster import MILLRACE, wait_until
from suite import BUILD, HANG_SECONDS, HERE, Failure, Skip, expect

GROUP_RESOURCE = 32
ACCEPT, RELEASE, REJECT, RENEW = 1, 2, 3, 4
COORDINATOR_ERRORS = (14, 15, 16)  # it is loading, not available, or on another node
RECORD_LIMIT = 1  # ShareAcquireMode
RECORDED = pathlib.Path(HERE, 'share_groups', 'queues_kafka.json')
RECORDING_LOCK = threading.Lock()
# Held while a test deletes a queue's topic, or lists all groups: a list fails if a topic goes away under it.
DELETING = threading.Lock()

Delivery = collections.namedtuple('Delivery', 'consumer time_ms count name')


def millrace(cluster, *words, text='', code=0):
    done = subprocess.run([MILLRACE, *words, '--bootstrap', cluster.bootstrap], input=text, capture_output=True,
                          text=True, timeout=HANG_SECONDS, check=False)
    if code is not None:
        expect(f'exit code of {words}: {done.stderr[-500:]}', code, done.returncode)
    return done


def as_kafka(name, answer):
    """Compares with what Apache Kafka gave. With QUEUES_RECORD=1 and Kafka as BOOTSTRAP, records the answer instead."""
    with RECORDING_LOCK:
        recorded = json.loads(RECORDED.read_text(encoding='utf-8'))
        if os.environ.get('QUEUES_RECORD'):
            recorded[name] = answer
            lines = [f' {json.dumps(key)}: {json.dumps(recorded[key])}' for key in sorted(recorded)]
            RECORDED.write_text('{\n' + ',\n'.join(lines) + '\n}\n', encoding='utf-8')
    expect(f'{name}, as on Kafka', json.dumps(recorded.get(name)), json.dumps(answer))


def group_settings(address, group):
    with wire.Connection(address) as connection:
        result = connection.ask('DescribeConfigs', resources=[
            {'resource_type': GROUP_RESOURCE, 'resource_name': group, 'configuration_keys': None}])['results'][0]
    return {config['name']: config['value'] for config in result['configs']}


def needs_additions(cluster):
    if 'share.ordering' not in group_settings(topics.first(cluster.bootstrap), 'any'):
        raise Skip('Apache Kafka does not have this')


def ask_coordinator(cluster, group, api, **values):
    """None while the group has no coordinator."""
    with wire.Connection(topics.first(cluster.bootstrap)) as connection:
        found = connection.ask('FindCoordinator', key_type=0, coordinator_keys=[group])['coordinators'][0]
    if found['error_code'] != 0:
        return None
    try:
        with wire.Connection(f'{found["host"]}:{found["port"]}') as connection:
            return connection.ask(api, **values)
    except (ConnectionError, wire.Closed):  # the metadata names a killed node for a while
        return None


def tell_coordinator(cluster, group, api, **values):
    """Repeats the request while the coordinator moves, as it does some time after a killed node has returned."""
    def attempt():
        answer = ask_coordinator(cluster, group, api, group_id=group, **values)
        return answer if answer and answer['error_code'] not in COORDINATOR_ERRORS else None
    return wait_until(f'an answer to {api}', HANG_SECONDS, attempt)


class Queue:
    """A topic and a share group of the same name, for a `with`. All workers append to one file, which orders them."""

    def __init__(self, suite, label, partitions=1, settings=None, topic_settings=None, replicas=3):
        self.cluster, self.name, self.partitions = suite.cluster, f'queue-{suite.tag}-{label}', partitions
        self.path = pathlib.Path(BUILD, self.name + '.txt')
        self.path.write_text('')
        self.workers = []
        addresses = self.cluster.bootstrap.split(',')
        replicas = min(replicas, len(addresses))
        self.topic_id = topics.create(self.cluster, self.name, partitions, replicas, topic_settings)
        settings = {'share.auto.offset.reset': 'earliest', **(settings or {})}
        millrace(self.cluster, 'config', 'set', 'group', self.name, *map('='.join, settings.items()))
        wait_until('all nodes to have the settings', HANG_SECONDS,
                   lambda: all(settings.items() <= group_settings(one, self.name).items() for one in addresses))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for worker in self.workers:
            worker.kill()
            worker.communicate()
        self.path.unlink()

    def send(self, values, *words):
        millrace(self.cluster, 'produce', self.name, *words, text=''.join(f'{value}\n' for value in values))

    def start(self, client, consumers=1, work_ms=0):
        with self.path.open('a') as file:
            self.workers.append(subprocess.Popen(
                [*clients.share_worker(client), self.cluster.bootstrap, self.name, self.name, str(consumers),
                 str(work_ms)], stdin=subprocess.PIPE, stdout=file))

    def stop_workers(self):
        """They leave the group."""
        while self.workers:
            self.workers[-1].communicate(timeout=HANG_SECONDS)
            expect('exit code of a worker', 0, self.workers.pop().returncode)

    def kill_worker(self, index):
        worker = self.workers.pop(index)
        worker.kill()
        worker.communicate()

    def deliveries(self):
        expect('exit codes of the workers', [None] * len(self.workers), [worker.poll() for worker in self.workers])
        lines = self.path.read_text().split('\n')[:-1]  # the last one may be incomplete
        return [Delivery(consumer, int(time_ms), int(count), value.split(':')[0])
                for consumer, time_ms, count, value in map(str.split, lines)]

    def counts(self):
        """{name: the delivery counts with which it came}."""
        found = collections.defaultdict(list)
        for delivery in self.deliveries():
            found[delivery.name].append(delivery.count)
        return dict(sorted(found.items()))

    def await_records(self, count):
        wait_until(f'{count} different records of {self.name}', HANG_SECONDS, lambda: len(self.counts()) >= count)

    def lag(self):
        """None while it is not known for every partition."""
        answer = ask_coordinator(self.cluster, self.name, 'DescribeShareGroupOffsets',
                                 groups=[{'group_id': self.name, 'topics': None}])
        found = answer['groups'][0]['topics'] if answer else []
        lags = [row['lag'] for topic in found for row in topic['partitions']]
        return sum(lags) if len(lags) == self.partitions and min(lags) >= 0 else None

    def await_lag(self, lag):
        try:
            wait_until('lag', HANG_SECONDS, lambda: self.lag() == lag)
        except Failure:
            raise Failure(f'the lag of {self.name} stays at {self.lag()}, not {lag}') from None

    def await_members(self, count):
        """Each of them with its final assignment. A client may release the records of a partition that it loses
        without showing them, so a test that counts deliveries sends its records after this."""
        def assigned():
            answer = ask_coordinator(self.cluster, self.name, 'ShareGroupDescribe', group_ids=[self.name])
            group = answer['groups'][0] if answer else None
            return group and group['error_code'] == 0 and len(group['members']) == count and all(
                member['assignment']['topic_partitions'] and member['member_epoch'] == group['group_epoch']
                for member in group['members'])
        wait_until(f'{count} members of {self.name}', HANG_SECONDS, assigned)

    def expect_three_leaders(self):
        """Holds for a new topic of three partitions while all nodes run."""
        wanted = min(3, len(self.cluster.bootstrap.split(',')))
        expect('different leaders', wanted, len({self.leader(number) for number in range(self.partitions)}))

    def leader(self, partition=0):
        return wait_until(f'a leader of {self.name}', HANG_SECONDS, lambda: [
            row['leader_id'] for row in topics.describe(self.cluster, self.name)['partitions']
            if row['partition_index'] == partition and row['leader_id'] >= 0])[0]


class Member:
    """A member with a share session for partition 0, which acknowledges only when the test does."""

    def __init__(self, queue):
        self.queue, self.id, self.member_epoch, self.epoch = queue, uuid.uuid4().hex[:22], 0, 0
        wait_until('an assignment', HANG_SECONDS, self.heartbeat)
        self.connection = wire.Connection(topics.leader(queue.cluster, queue.name))

    def heartbeat(self):
        answer = ask_coordinator(self.queue.cluster, self.queue.name, 'ShareGroupHeartbeat', group_id=self.queue.name,
                                 member_id=self.id, member_epoch=self.member_epoch,
                                 subscribed_topic_names=[self.queue.name])
        if answer is None or answer['error_code'] != 0:
            self.member_epoch = 0  # the epoch may have advanced all the same
            return False
        self.member_epoch = answer['member_epoch']
        return answer['assignment'] and answer['assignment']['topic_partitions']

    def ask(self, api, batches=(), **values):
        """The partition's part of the response; or the error code of the whole."""
        row = {'partition_index': 0, 'acknowledgement_batches': [
            {'first_offset': first, 'last_offset': last, 'acknowledge_types': types} for first, last, types in batches]}
        answer = self.connection.ask(api, **{
            'group_id': self.queue.name, 'member_id': self.id, 'share_session_epoch': self.epoch,
            'topics': [{'topic_id': self.queue.topic_id, 'partitions': [row]}], **values})
        if answer['error_code'] != 0:
            return answer['error_code']
        self.epoch += 1
        return next((row for topic in answer['responses'] for row in topic['partitions']), {})

    def acquire(self, records):
        """Waits for at most that many records; returns [first, last, delivery count] of each range."""
        def fetch():
            row = self.ask('ShareFetch', max_wait_ms=200, min_bytes=1, max_bytes=1 << 20, max_records=records,
                           batch_size=records, share_acquire_mode=RECORD_LIMIT)
            if isinstance(row, int):
                raise Failure(f'ShareFetch failed with {row}')
            return [[one['first_offset'], one['last_offset'], one['delivery_count']]
                    for one in row.get('acquired_records', [])]
        return wait_until('records', HANG_SECONDS, fetch)

    def acknowledge(self, first, last, *types, **values):
        """The error code."""
        row = self.ask('ShareAcknowledge', [(first, last, list(types))], is_renew_ack=RENEW in types, **values)
        return row if isinstance(row, int) else row['error_code']
