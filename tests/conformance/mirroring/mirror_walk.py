"""Runs the shell blocks of docs/migration.md under load. Groups of both protocols, an exactly-once Kafka Streams
application and a reader that keeps its own offsets move from Kafka, and each must end with every record once.
The topics must keep their replicas and retention, although the two clusters have different defaults."""
import collections
import contextlib
import os
import pathlib
import re
import shutil
import types

import clients
import drills
from apps import Application
from cluster import MILLRACE, await_equal, wait_until
from groups import Member
from kafka_broker import RETENTION_MS
from mirror_pair import numbers
from suite import HANG_SECONDS, HERE, ROOT, Failure, command, expect, expect_in

PARTITIONS = 2
REPLICAS = 3
RATE = 100  # records per second of each producer
MEMBERS = (('java', 'range'), ('java', 'consumer'), ('librdkafka', 'range'), ('librdkafka', 'consumer'))
# The page's patterns cover these topics, and the internal topics of the Streams application.
INPUT, COUNTS, APPLICATION_ID, PAYMENTS = 'orders-new', 'orders-counts', 'orders-counter', 'payments'
RETURNING_GROUP = 'billing'


def start_producer(stack, client, name, side, topic):
    script = os.path.join(HERE, 'clients', 'load_librdkafka.py')
    words = clients.java('client') + ['Load'] if client == 'java' else [clients.venv_python(), '-B', script, 'produce']
    producer = drills.Producer(name, words, side, topic, PARTITIONS, RATE)
    stack.callback(pathlib.Path(producer.path).unlink, missing_ok=True)
    stack.callback(producer.process.kill)
    return producer


def start_members(stack, kinds, side, topic):
    """{group: its only member}"""
    members = {}
    context = types.SimpleNamespace(cluster=side, members=[])  # what a member needs of a suite
    for client, assignor in kinds:
        group = f'{topic}-{client}-{assignor}'
        members[group] = Member(context, client, group, topic, assignor, records_per_commit=1000)
        stack.callback(os.unlink, members[group].path)
        stack.callback(members[group].stop)
    return members


def records_of(member):
    return [' '.join(words) for words in member.said('R')]


def await_commits(side, groups, topic, ends):
    """Waits until the groups have committed at least these offsets."""
    def behind():
        offsets = {group: side.committed(group, topic) or [] for group in groups}
        return {group: found for group, found in offsets.items()
                if len(found) < len(ends) or any(one < end for one, end in zip(found, ends, strict=True))}
    await_equal(f'groups that are behind {ends}', {}, behind, 3 * HANG_SECONDS)  # several JVMs may be starting


def expect_once(who, expected, got):
    missing, extra = collections.Counter(expected), collections.Counter(got)
    missing, extra = list((missing - extra).elements()), list((extra - missing).elements())
    if missing or extra:
        raise Failure(f'{who}: {len(missing)} records are missing ({missing[:3]}), {len(extra)} repeat ({extra[:3]})')


class Page:
    """The page's shell blocks, in its order. The first, which sets the variables, is replaced."""

    def __init__(self, pair):
        text = pathlib.Path(ROOT, 'docs', 'migration.md').read_text(encoding='utf-8')
        self.blocks = re.findall(r'^```sh\n(.*?)^```', text, re.MULTILINE | re.DOTALL)[1:]
        self.security = re.search(r'^```properties\n(.*?)^```', text, re.MULTILINE | re.DOTALL)[1]
        self.pair = pair
        self.environment = {**os.environ, 'KAFKA': pair.kafka.secure, 'LINKS': str(pair.links),
                            'MILLRACE_BOOTSTRAP': pair.target.bootstrap,
                            'PATH': os.path.dirname(MILLRACE) + os.pathsep + os.environ['PATH']}

    def run(self, part, index=0):
        """Runs the next block, or the last, which must contain `part`."""
        block = self.blocks.pop(index)
        expect(f'the block has {part!r}: {block}', True, part in block)
        command(['sh', '-e', '-c', block], 3 * HANG_SECONDS, env=self.environment, cwd=self.pair.directory)

    def add_security(self):
        shutil.copy(self.pair.kafka.certificate, self.pair.links / 'old-ca.pem')
        with open(self.pair.links / 'old.properties', 'a', encoding='utf-8') as file:
            file.write(self.security.replace('/etc/millrace/links', str(self.pair.links)))


class Applications:
    """The programs on one side. Each run of the producer counts from 0, so the word counts of both sides add up."""

    def __init__(self, stack, pair, side, name):
        self.side = side
        self.streams = Application([*clients.java('apps'), 'WordCount', side.bootstrap, APPLICATION_ID, INPUT, COUNTS,
                                    'exactly_once_v2', os.path.join(pair.directory, 'state'), 'classic'],
                                   os.path.join(pair.directory, f'streams-{name}.log'))
        stack.callback(self.streams.kill)
        self.members = start_members(stack, MEMBERS, side, INPUT)
        begin = side.ends(INPUT)
        self.producer = start_producer(stack, 'librdkafka', name, side, INPUT)
        await_commits(side, [*self.members, APPLICATION_ID], INPUT, [end + RATE for end in begin])
        wait_until('a count of new records', HANG_SECONDS, lambda: name in self.counts())

    def counts(self):
        self.streams.check()
        return {word: int(count) for word, count in map(str.split, self.side.read(COUNTS, '%k %s'))}

    def stop_readers(self):
        self.streams.end()
        for member in self.members.values():
            member.end()


class OwnOffsets:
    """A reader that is in no group."""

    def __init__(self):
        self.offsets = [0] * PARTITIONS
        self.values = []

    def read(self, side):
        for partition, offset in enumerate(self.offsets):
            for line in side.read(INPUT, '%o %s', '-p', str(partition), '-o', str(offset)):
                at, value = line.split(' ', 1)
                self.offsets[partition] = int(at) + 1
                self.values.append(value)


def move_a_group_and_return(pair, page):
    await_equal('copied offsets', [3], lambda: pair.target.committed(RETURNING_GROUP, PAYMENTS))
    expect('payments on the mirror', numbers(4, 6), pair.target.consume(PAYMENTS, RETURNING_GROUP, 3))
    page.run('--to-source', -1)
    expect('payments back on Kafka', numbers(7, 9), pair.source.consume(PAYMENTS, RETURNING_GROUP, 3))
    await_equal('offsets that are copied again', [9], lambda: pair.target.committed(RETURNING_GROUP, PAYMENTS))


def check_results(pair, before, after, reader):
    drills.check_stored(pair.target, INPUT, [before.producer, after.producer], PARTITIONS)
    values = pair.target.read(INPUT)
    await_commits(pair.target, [*after.members, APPLICATION_ID], INPUT, pair.target.ends(INPUT))
    words = dict(collections.Counter(' '.join(values).split()))
    await_equal('counts that differ', [], lambda: sorted(after.counts().items() ^ words.items())[:6])
    after.stop_readers()
    for group, member in after.members.items():
        expect_once(group, values, records_of(before.members[group]) + records_of(member))
    reader.read(pair.target)
    expect_once('the reader with its own offsets', values, reader.values)


def check_safety(pair):
    source, target = pair.source, pair.target
    for topic in (INPUT, COUNTS, PAYMENTS):
        expect(f'replicas of {topic}', [REPLICAS] * len(source.leaders(topic)), target.replica_counts(topic))
        for name in ('min.insync.replicas', 'retention.ms'):
            expect(f'{name} of {topic}', source.config(topic, name), target.config(topic, name))
    target.configure(PAYMENTS, {})  # as a tool does that manages topics
    await_equal('min.insync.replicas without settings', '2', lambda: target.config(PAYMENTS, 'min.insync.replicas'))
    expect('retention.ms without settings', str(RETENTION_MS), target.config(PAYMENTS, 'retention.ms'))


def walk(pair):
    page, reader = Page(pair), OwnOffsets()
    for topic, partitions in ((INPUT, PARTITIONS), (COUNTS, PARTITIONS), (PAYMENTS, 1)):
        pair.source.create(topic, partitions, {'min.insync.replicas': 2}, REPLICAS)
    pair.source.write(PAYMENTS, numbers(1, 9))
    expect('payments on Kafka', numbers(1, 3), pair.source.consume(PAYMENTS, RETURNING_GROUP, 3))
    with contextlib.ExitStack() as stack:
        before = Applications(stack, pair, pair.source, 'before')
        page.run('old.properties')
        page.add_security()
        expect_in('the first check', f'log.retention.ms={RETENTION_MS}', pair.refusal('check', 'old', PAYMENTS))
        page.run('config set cluster')
        page.run('mirror add')
        move_a_group_and_return(pair, page)
        before.producer.stop()
        reader.read(pair.source)
        before.stop_readers()
        page.run('mirror promote')
        # One task keeps its state directory, and the other restores its state from the mirrored changelog.
        shutil.rmtree(os.path.join(pair.directory, 'state', APPLICATION_ID, '1_0'))
        after = Applications(stack, pair, pair.target, 'after')
        after.producer.stop()
        check_results(pair, before, after, reader)
    page.run('mirror check')
    page.run('mirror rm')
    check_safety(pair)
    expect('blocks that did not run', [], page.blocks)
