"""Kafka's MirrorMaker 2 runs unchanged between two clusters, both ways: topics, their settings and records are copied,
and a group goes on in the other cluster. With exactly-once support no record is there twice, also when it is killed.

The other cluster is a local one of ours; MIRROR_BOOTSTRAP names another, as BOOTSTRAP does the first."""
import json
import os
import pathlib
import re
import shutil
import tempfile
import time
import zipfile

import clients
import topics
from apps import SECONDS, Application, properties
from cluster import MILLRACE, Cluster, wait_until
from suite import BUILD, ROOT, Failure, command, expect

PARTITIONS = 3
RECORDS = 2000
INTERNAL_TOPICS = ('checkpoints.topic', 'heartbeats.topic', 'offset-syncs.topic', 'config.storage', 'offset.storage',
                   'status.storage')
INTERVALS = ('sync.group.offsets', 'emit.checkpoints', 'refresh.topics', 'refresh.groups')


def millrace(cluster, *words, **options):
    return command([MILLRACE, *words, '--bootstrap', cluster.bootstrap], SECONDS, **options)


def produce(cluster, topic, numbers):
    millrace(cluster, 'produce', topic, '-K', ':', input=''.join(f'key-{i}:value {i}\n' for i in numbers))


def records(cluster, topic, *more):
    """`partition key value` of all committed records, in each partition's order."""
    lines = millrace(cluster, 'consume', topic, '--from', 'beginning', '--exit', '--format', '%p %k %s\\n', *more)
    return sorted(lines.splitlines(), key=lambda line: line.split(' ', 1)[0])


def config(cluster, topic, name):
    configs = json.loads(millrace(cluster, 'config', 'get', 'topic', topic, '-o', 'json'))['configs']
    return next((entry['value'] for entry in configs if entry['key'] == name), None)


def excluded_configs():
    """The patterns that the manual gives for mirroring to Kafka."""
    page = pathlib.Path(ROOT, 'docs', 'kafka-users.md').read_text(encoding='utf-8')
    return re.search(r'^config.properties.exclude = (.*?)```', page, re.MULTILINE | re.DOTALL)[1].replace(
        '\\', ' ').replace(',', ' ').split()


def kafka_knows_every_config_that_is_copied(suite):
    name = f'configs-{suite.tag}'
    topics.create(suite.cluster, name)
    with zipfile.ZipFile(clients.jar('apps', 'kafka-clients')) as jar:
        constants = jar.read('org/apache/kafka/common/config/TopicConfig.class')
    rows = json.loads(millrace(suite.cluster, 'config', 'get', 'topic', name, '--all', '-o', 'json'))['configs']
    copied = [row['key'] for row in rows if not re.fullmatch('|'.join(excluded_configs()), row['key'])]
    expect('retention.ms is copied', True, 'retention.ms' in copied)
    # A class file stores a string after its length.
    expect('unknown to Kafka', [], [key for key in copied if bytes([0, len(key)]) + key.encode() not in constants])


def committed(cluster, group):
    """{partition: offset} of a group, {} if there is none."""
    try:
        rows = json.loads(millrace(cluster, 'group', 'lag', group, '-o', 'json'))['groups']
    except Failure:
        return {}
    return {row['partition']: row['committed'] for row in rows}


def translated(cluster, alias, group):
    """The same by MirrorMaker's checkpoints, of a group in the cluster `alias`."""
    lines = command(clients.java('apps') + ['Translate', cluster.bootstrap, alias, group], SECONDS)
    return {int(line.split()[1]): int(line.split()[2]) for line in lines.splitlines()}


class Mirror:
    """MirrorMaker between two clusters that have a topic and a group each."""

    def __init__(self, suite, exactly_once):
        self.folder = tempfile.mkdtemp(prefix='mirror-', dir=BUILD)
        self.clusters = {'one': suite.cluster, 'two': Cluster(os.environ.get('MIRROR_BOOTSTRAP'))}
        self.name = f'mirrored-{"once-" if exactly_once else ""}{suite.tag}'
        self.exactly_once = exactly_once
        self.maker = None

    def settings(self):
        lines = {'clusters': 'one,two', 'one->two.enabled': 'true', 'two->one.enabled': 'true',
                 'topics': f'{self.name}-.*', 'groups': f'{self.name}-.*', 'replication.factor': '1',
                 'sync.group.offsets.enabled': 'true', 'config.properties.exclude': ','.join(excluded_configs())}
        lines.update({f'{name}.replication.factor': '1' for name in INTERNAL_TOPICS})
        lines.update({f'{name}.interval.seconds': '1' for name in INTERVALS})
        lines.update({f'{alias}.bootstrap.servers': cluster.bootstrap for alias, cluster in self.clusters.items()})
        if self.exactly_once:
            lines.update({f'{alias}.exactly.once.source.support': 'enabled' for alias in self.clusters})
            lines.update({'dedicated.mode.enable.internal.rest': 'true', 'listeners': 'http://127.0.0.1:0'})
        return properties(os.path.join(self.folder, 'mm2.properties'), **lines)

    def start(self):
        words = clients.java('apps') + ['org.apache.kafka.connect.mirror.MirrorMaker', self.settings()]
        self.maker = Application(words, os.path.join(self.folder, 'log'))

    def stop(self):
        if self.maker:
            self.maker.kill()
        self.clusters['two'].stop(keep=False)
        shutil.rmtree(self.folder, ignore_errors=True)

    def ways(self):
        """(alias of the source, source, target), both ways."""
        (one, first), (two, second) = self.clusters.items()
        return (one, first, second), (two, second, first)

    def topic(self, alias):
        return f'{self.name}-{alias}'

    def write(self, numbers):
        for alias, source, _ in self.ways():
            produce(source, self.topic(alias), numbers)

    def is_copied(self, twice):
        """Whether both topics are there. `twice`: some records may be there more than once, for it was killed."""
        time.sleep(1)  # asking costs processes
        self.maker.check()
        for alias, source, target in self.ways():
            copy = f'{alias}.{self.topic(alias)}'
            if copy not in millrace(target, 'topic', 'ls').split():
                return False
            expected, got = records(source, self.topic(alias)), records(target, copy)
            if set(got) != set(expected):
                return False
            if got != expected and not twice:
                raise Failure(f'{copy} has {len(got)} records of {len(expected)}, or another order')
        return True

    def wait_copied(self, twice=False):
        wait_until('all is copied', SECONDS, lambda: self.is_copied(twice))


def wait_translated(alias, target, group):
    """Until the group of the other cluster, which has read all, is known in this one, and not at the beginning."""
    wait_until(f'offsets of {group}', SECONDS, lambda: sum(committed(target, group).values()) > RECORDS // 2)
    # They still move on, and may do so between the two looks.
    wait_until(f'the same offsets of {group} by RemoteClusterUtils', SECONDS,
               lambda: committed(target, group) == translated(target, alias, group))


def groups_go_on(mirror):
    """Who has read half in one cluster reads the rest in the other."""
    for alias, _, target in mirror.ways():
        topic = mirror.topic(alias)
        rest = millrace(target, 'consume', f'{alias}.{topic}', '--group', topic, '--exit', '--format', '%k\\n').split()
        missing = {f'key-{i}' for i in range(RECORDS, 2 * RECORDS)} - set(rest)
        expect(f'records of {topic} that the group never sees', set(), missing)


def mirror_both_ways(suite, exactly_once):
    mirror = Mirror(suite, exactly_once)
    try:
        for alias, source, _ in mirror.ways():
            source.start()
            topics.create(source, mirror.topic(alias), PARTITIONS, configs={'retention.ms': '7200000'})
        if not os.environ.get('BOOTSTRAP'):
            millrace(suite.cluster, 'topic', 'set', mirror.topic('one'), 'delivery.headers.enable=true')
        mirror.write(range(RECORDS))
        for alias, source, _ in mirror.ways():
            name = mirror.topic(alias)
            millrace(source, 'consume', name, '--group', name, '--from', 'beginning', '--exit')
        mirror.start()
        mirror.wait_copied()
        for alias, _, target in mirror.ways():
            wait_translated(alias, target, mirror.topic(alias))
            expect('retention.ms', '7200000', config(target, f'{alias}.{mirror.topic(alias)}', 'retention.ms'))
        expect('a config that Kafka lacks is copied', False,
               config(mirror.clusters['two'], 'one.' + mirror.topic('one'), 'delivery.headers.enable') == 'true')
        mirror.write(range(RECORDS, 2 * RECORDS))
        mirror.maker.kill()
        mirror.start()
        mirror.wait_copied(twice=not exactly_once)
        groups_go_on(mirror)
    finally:
        mirror.stop()


def run(suite):
    suite.cluster.start()
    suite.test('MirrorMaker copies both ways, and groups move', mirror_both_ways, suite, False)
    suite.test('Kafka knows every topic config that is copied', kafka_knows_every_config_that_is_copied, suite)
    if suite.full:
        suite.test('MirrorMaker copies exactly once', mirror_both_ways, suite, True)
