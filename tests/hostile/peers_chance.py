"""Requests that chance writes: each well-formed, in any version, about things that are there and things that are not,
with numbers at the ends of their ranges. Every one gets an answer of its form, or its connection is closed."""
import random
import uuid

import batch
import wire
from peers_frames import FEW_MIB
from suite import Failure

SEED = 1
COUNT_SMALL, COUNT_FULL = 3000, 100000
TOPICS = [f'chance-{index}' for index in range(6)]
NAMES = TOPICS * 4 + ['', 'absent', '__consumer_offsets', '__cluster_metadata', '..', 'x' * 249, 'x' * 250, '1', '0']
ENDS = {'int8': (-128, -1, 0, 1, 2, 127), 'int16': (-32768, -2, -1, 0, 1, 2, 3, 32767), 'uint16': (0, 1, 65535),
        'uint32': (0, 1, 4294967295), 'int32': (-2147483648, -2, -1, 0, 1, 2, 3, 100, 65536, 2147483647),
        'int64': (-9223372036854775808, -5, -4, -3, -2, -1, 0, 1, 2, 5, 100, 1 << 31, 1 << 62, 9223372036854775807),
        'float64': (0.0, -1.0, 1e308, float('inf'), float('nan'))}
SETTINGS = ('cleanup.policy compression.type durability file.delete.delay.ms flush.messages flush.ms '
            'index.interval.bytes max.decompressed.message.bytes max.message.bytes message.timestamp.after.max.ms '
            'message.timestamp.before.max.ms message.timestamp.type min.insync.replicas preallocate retention.bytes '
            'retention.ms segment.bytes segment.index.bytes segment.jitter.ms segment.ms absent log.level '
            'unclean.leader.election.enable message.max.bytes log.retention.ms').split()
VALUES = ('-1 0 1 4 8 12 1000 1048576 2147483647 2147483648 9223372036854775807 -9223372036854775808 true false delete '
          'compact delete,compact gzip snappy lz4 zstd none producer CreateTime LogAppendTime fsync interval memory x '
          '1e3').split() + ['', ' ', ',', None]
# What takes a member out of the cluster, which whoever reaches a controller may do in this version: no fault of its.
MEMBERS = {'BrokerRegistration', 'BrokerHeartbeat', 'ControllerRegistration', 'UnregisterBroker', 'AlterPartition'}


class Writer:
    """Makes up requests; the same seed makes the same ones for the same topics."""

    def __init__(self, seed, ids):
        self.chance = random.Random(seed)
        self.ids = list(ids) * 4 + [uuid.UUID(int=0), uuid.UUID(int=1), uuid.UUID(int=(1 << 128) - 1)]

    def records(self):
        chance = self.chance
        data = batch.build([bytes(chance.randrange(100)) for _ in range(chance.choice((1, 1, 2, 50)))],
                           chance.choice((None, None, 0, 1, -1, 1 << 62)), chance.choice((-1, -1, 1, 2, 1 << 62)),
                           chance.choice((-1, 0, 1, 32767)), chance.choice((-1, 0, 1, 2, 2147483647)))
        if chance.random() < 0.05:
            data = data[:chance.randrange(len(data))]
        return data + (data if chance.random() < 0.02 else b'')

    def one(self, field, path):
        chance = self.chance
        if field.kind == 'struct':
            return self.values(field.fields, path + (field.name,))
        if field.kind == 'records':
            return self.records()
        if field.kind == 'uuid':
            return chance.choice(self.ids)
        if field.kind == 'bytes':
            return bytes(chance.randrange(256) for _ in range(chance.randrange(20)))
        if field.kind == 'string':
            if field.name == 'value':
                return chance.choice(VALUES)
            inside = any('config' in name for name in path)
            return chance.choice(SETTINGS if inside or 'config' in field.name else NAMES)
        if field.kind == 'bool':
            return chance.random() < 0.5
        if field.name == 'acks':
            return chance.choice((1, -1, 1, -1, 2, -2))  # 0 has no answer
        if field.name in ('max_wait_ms', 'timeout_ms'):
            return chance.choice((-1, 0, 1, 50))
        if field.name in ('count', 'num_partitions'):
            return chance.choice((-2, -1, 0, 1, 2, 5, 100001, 2147483647))
        if field.name in ('partition', 'index', 'partition_index', 'resource_type') and chance.random() < 0.8:
            return chance.choice((0, 1, 2, 4))
        return chance.choice(ENDS[field.kind])

    def values(self, fields, path=()):
        chance = self.chance
        made = {}
        for field in fields:
            if field.tag is not None and chance.random() < 0.7:
                continue
            if field.nullable is not None and chance.random() < 0.15:
                made[field.name] = None
            elif field.array:
                made[field.name] = [self.one(field, path) for _ in range(chance.choice((0, 1, 1, 1, 2, 3, 12)))]
            else:
                made[field.name] = self.one(field, path)
        return made


def offered(connection):
    """{name: (first version, last)} of what this server answers."""
    keys = {item['api_key']: (item['min_version'], item['max_version'])
            for item in connection.ask('ApiVersions', 3, client_software_name='chance',
                                       client_software_version='1')['api_keys']}
    return {name[:-len('Request')]: keys[message.key] for name, message in wire.MESSAGES.items()
            if name.endswith('Request') and message.key in keys}


def topics_there(lab, connection):
    """Makes those that are not there (any more); their ids."""
    connection.ask('CreateTopics', topics=[{'name': name, 'num_partitions': 3, 'replication_factor': 1}
                                           for name in TOPICS], timeout_ms=wire.ANSWER_SECONDS * 1000)
    answer = connection.ask('DescribeTopicPartitions', topics=[{'name': name} for name in sorted(TOPICS)],
                            response_partition_limit=2000, cursor=None)
    return [topic['topic_id'] for topic in answer['topics'] if topic['error_code'] == 0]


def requests_that_chance_writes_are_answered(lab, seed=SEED, count=None):
    count = count or (COUNT_FULL if lab.suite.full else COUNT_SMALL)
    connection = wire.Connection(lab.address)
    apis = offered(connection)
    names = sorted(set(apis) - MEMBERS)
    writer = Writer(seed, topics_there(lab, connection))
    closed = 0
    errors = set()
    for number in range(count):
        name = writer.chance.choice(names)
        if name == 'DeleteTopics' and writer.chance.random() < 0.8:
            continue  # else there would seldom be any
        if number % 100 == 99:
            writer.ids[:-3] = topics_there(lab, connection) * 4
        version = writer.chance.randint(*apis[name])
        message = wire.MESSAGES[name + 'Request']
        values = writer.values([field for field in message.fields
                                if field.versions[0] <= version <= field.versions[1]])
        try:
            errors.update(errors_in(connection.ask(name, version, **values)))
        except wire.Closed:
            closed += 1
            connection = wire.Connection(lab.address)
        except Failure as failure:
            raise Failure(f'request {number} of seed {seed}, {name} version {version} {values}: {failure}') from None
    connection.ask('DeleteTopics', topics=[{'name': name} for name in TOPICS], timeout_ms=10000)
    connection.close()
    lab.note = f'; {count} requests of {len(names)} kinds, {closed} closed, {len(errors)} different errors'


def errors_in(answer):
    """All error codes in it."""
    if isinstance(answer, dict):
        for name, value in answer.items():
            if name == 'error_code':
                yield value
            else:
                yield from errors_in(value)
    elif isinstance(answer, list):
        for value in answer:
            yield from errors_in(value)


def tests(_kind):
    return [(requests_that_chance_writes_are_answered, 32 + FEW_MIB)]
