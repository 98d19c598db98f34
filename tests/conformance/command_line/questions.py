"""What operators ask: when a disk is full, how a topic is used, how old the backups are, and what has happened."""
import json
import os
import pathlib
import re
import tempfile
import time
import urllib.request

import wire
from cluster import MILLRACE, UP_SECONDS, Cluster, await_equal, wait_until
from guarded_cluster import ACL_CLUSTER, ACL_TOPIC, DESCRIBE, NODE, GuardedCluster, grant
from kafka_broker import Kafka
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, ServerProcess, command, expect, expect_in

ACL_GROUP, DESCRIBE_CONFIGS = 3, 10
YEAR_MS = 365 * 24 * 3600 * 1000
BACKUP_SECONDS = 1
GROUPS = 1200  # more than two requests take


class Site:
    def __init__(self, bootstrap):
        self.bootstrap = bootstrap

    def run(self, *words, text=''):
        return command([MILLRACE, '-b', self.bootstrap, *words], HANG_SECONDS, input=text)

    def result(self, *words):
        return json.loads(self.run(*words, '-o', 'json'))

    def topic(self, name):
        return self.result('topic', 'describe', name)['topics'][0]


def describe_shows_size_settings_and_groups(site):
    site.run('topic', 'create', 'orders', '-p', '3', '-c', 'retention.ms=86400000')
    site.run('topic', 'create', 'unread', '-p', '1')
    site.run('produce', 'orders', text=''.join(os.urandom(500).hex() + '\n' for _ in range(100)))
    site.run('group', 'seek', 'billing', 'orders', '--to', 'beginning', '--yes')
    await_equal('the groups', ['billing'], lambda: site.topic('orders').get('groups'))
    topic = site.topic('orders')
    factor = len(topic['partitions'][0]['replicas'])
    expect(f'whether {topic["bytes"]} bytes are those of one replica', True, 50000 < topic['bytes'] < 120000)
    expect('the size of all replicas', factor * topic['bytes'], topic['replica_bytes'])
    expect('the settings', ('86400000', None), tuple(map(topic['configs'].get, ('retention.ms', 'cleanup.policy'))))
    expect('whether groups may be missing', False, topic['groups_partial'])
    text = site.run('topic', 'describe', 'orders')
    for part in ('\nSize      ', 'KiB with all replicas\n', '\nGroups    billing\n', ' retention.ms=86400000\n'):
        expect_in('the description', part, text)
    expect_in('the description', '\nGroups    none\n', site.run('topic', 'describe', 'unread'))
    consumer = ServerProcess([MILLRACE, '-b', site.bootstrap, 'consume', 'unread', '--group', 'idle'])
    try:
        await_equal('a group that has only subscribed', ['idle'], lambda: site.topic('unread')['groups'])
    finally:
        consumer.stop()


def describe_finds_queues_and_many_groups(site):
    site.run('queue', 'create', 'jobs')
    expect('the groups of a queue', ['jobs'], site.topic('jobs')['groups'])
    site.run('topic', 'create', 'popular', '-p', '1')
    names = [f'reader-{number:04}' for number in range(GROUPS)]
    for node in site.result('node', 'ls')['nodes']:
        with wire.Connection(f'{node["host"]}:{node["port"]}') as connection:
            for name in names:  # only the coordinator accepts the commit
                connection.ask('OffsetCommit', 2, group_id=name, generation_id_or_member_epoch=-1, member_id='',
                               retention_time_ms=-1, topics=[{'name': 'popular', 'partitions': [
                                   {'partition_index': 0, 'committed_offset': 0, 'committed_metadata': ''}]}])
    expect('the groups', names, site.topic('popular')['groups'])
    expect_in('the description', f'reader-0009 and {GROUPS - 10} more\n', site.run('topic', 'describe', 'popular'))


def describe_asks_only_for_what_the_user_may_see():
    def described():
        done = cluster.run('topic', 'describe', 'orders', '-o', 'json', user='alice', password='alice-hidden')
        expect(f'the exit code ({done.stderr})', 0, done.returncode)
        topic = json.loads(done.stdout)['topics'][0]
        return topic['bytes'], topic['configs'] is not None, topic['groups'], topic['groups_partial']

    with tempfile.TemporaryDirectory(prefix='questions-', dir=BUILD) as folder:
        cluster = GuardedCluster(folder, 1)
        try:
            cluster.start()
            cluster.set_password('alice', 'alice-hidden')
            cluster.run('topic', 'create', 'orders').check_returncode()
            for group in ('billing', 'secret'):
                cluster.run('group', 'seek', group, 'orders', '--to', 'beginning', '--yes').check_returncode()
            for right, expected in (((ACL_TOPIC, 'orders', DESCRIBE), (None, False, [], True)),
                                    ((ACL_GROUP, 'billing', DESCRIBE), (None, False, ['billing'], True)),
                                    ((ACL_TOPIC, 'orders', DESCRIBE_CONFIGS), (None, True, ['billing'], True)),
                                    ((ACL_CLUSTER, 'kafka-cluster', DESCRIBE), (0, True, ['billing'], True)),
                                    ((ACL_GROUP, 'secret', DESCRIBE), (0, True, ['billing', 'secret'], False))):
                with cluster.login() as member:
                    member.ask('CreateAcls', creations=[grant('alice', *right)])
                wait_until('the first ACL', HANG_SECONDS, lambda: 'orders' in cluster.run('acl', 'ls').stdout)
                await_equal(f'the description after {right}', expected, described)
            # The log is written in order, so any earlier denial is there once this one is.
            cluster.run('topic', 'describe', 'last', user='alice', password='alice-hidden')
            wait_until('a denial', HANG_SECONDS, lambda: '"last"' in cluster.read(f'audit-{NODE}'))
            expect('other denials', [], [line for line in cluster.read(f'audit-{NODE}').splitlines()
                                         if '"denial"' in line and '"last"' not in line])
        finally:
            cluster.stop_all()


def kafka_is_described_and_has_no_forecast():
    with Kafka() as kafka:
        site = Site(kafka.bootstrap)
        describe_shows_size_settings_and_groups(site)
        expect('the forecasts', [None], [row['full_in_ms'] for row in site.result('disk')['directories']])
        expect_in('the table', ' unknown ', site.run('disk'))


def http_get(cluster, role, path):
    log = next(pathlib.Path(cluster.directory).glob(f'{role}-*.log')).read_text()
    port = re.search(r'event=http_listening .*port=(\d+)', log)[1]
    with urllib.request.urlopen(f'http://127.0.0.1:{port}{path}', timeout=HANG_SECONDS) as response:
        return response.read().decode()


def a_local_cluster_has_no_notice(site):
    await_equal('the problems', [], lambda: site.result('status')['problems'], 20)


def idle_backups_stay_recent(site):
    site.run('topic', 'create', 'ledger', '-p', '2')
    site.run('produce', 'ledger', text='one\n')
    await_equal('incomplete backups', 0, lambda: site.result('status')['backups']['incomplete'])
    idle_seconds = 10 * BACKUP_SECONDS
    time.sleep(idle_seconds)  # the age must stay below the time for which the topic has been idle
    wait_until('a recent backup', HANG_SECONDS,
               lambda: site.result('status')['backups']['oldest_age_ms'] < idle_seconds * 1000)
    text = site.run('status')
    expect_in('the status', '\nBackups       1 topic, the oldest N s ago\n', re.sub(r'\d+ s ago', 'N s ago', text))
    expect('whether tiering is mentioned', False, 'Tiered' in text)
    site.run('topic', 'set', 'ledger', 'remote.backup.enable=false', '--yes')
    await_equal('the backups that are no longer made', {'topics': 0, 'incomplete': 0, 'oldest_age_ms': None},
                lambda: site.result('status')['backups'])


def a_lower_replication_factor_is_no_loss(site, cluster):
    def events_after(text):
        """The texts of the events that followed the one with this text. The API lists the newest first."""
        texts = [row['text'] for row in json.loads(http_get(cluster, 'controller', '/api/v1/events'))['items']]
        return texts[:texts.index(text)] if text in texts else []

    def await_event(earlier, part):
        wait_until(part, HANG_SECONDS, lambda: any(part in text for text in events_after(earlier)))

    created, reassigned = 'topic shrunk was created with 12 partitions', '12 partitions of shrunk were reassigned'
    # The controller compares the metadata once a second, so it omits the changes of a node or topic that is new to it.
    # The event of the node's failure shows that a comparison has seen the topic.
    await_event('controller 101 became active', 'node 3 came online')
    site.run('topic', 'create', 'shrunk', '-p', '12', '-r', '3')
    cluster.kill('node', 3)
    await_event(created, 'node 3 was fenced')
    cluster.restart('node', 3)
    await_equal('the sizes of the ISRs', {3}, lambda: {len(one['isr']) for one in site.topic('shrunk')['partitions']})
    site.run('move', 'apply', '-', text=site.run('move', 'plan', 'shrunk', '--replicas', '2'))
    await_event(reassigned, 'shrunk now has 2 replicas')
    expect('events of lost replicas', [], [text for text in events_after(reassigned) if 'lost an in-sync' in text])
    cluster.kill('node', 3)
    await_event(reassigned, 'lost an in-sync')


def disk_says_when_it_is_full(site, cluster):
    def forecasts():
        return [row['full_in_ms'] for row in site.result('disk')['directories']]

    def fills():
        site.run('produce', 'growing', text=''.join(os.urandom(50000).hex() + '\n' for _ in range(50)))
        return all(ms is not None and ms < YEAR_MS for ms in forecasts())

    await_equal('the forecasts of idle disks', [YEAR_MS] * 3, forecasts)
    expect_in('the table', ' over a year ', site.run('disk'))
    site.run('topic', 'create', 'growing', '-p', '1', '-r', '3', '-c', 'retention.ms=-1', '-c',
             'remote.backup.enable=false')
    wait_until('disks that fill', HANG_SECONDS, lambda: fills() or time.sleep(1))
    expect_in('the metrics', '\nmillrace_disk_full_in_seconds{directory=', http_get(cluster, 'node', '/metrics'))
    wait_until('the forecast in the API', HANG_SECONDS, lambda: any(
        0 < (row['full_in_ms'] or 0) < YEAR_MS
        for row in json.loads(http_get(cluster, 'controller', '/api/v1/disks'))['items']))
    expect('the problems after one load', [], site.result('status')['problems'])
    site.run('topic', 'set', 'growing', 'retention.bytes=100000000', 'segment.bytes=10000000', '--yes')
    await_equal('the forecasts with a retention', [YEAR_MS] * 3, forecasts)


def run(suite):
    with tempfile.TemporaryDirectory(prefix='questions-', dir=BUILD) as folder:
        cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        try:
            command([MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--tiered', '--controllers', '1', '--port',
                     str(cluster_port()), '--set', f'remote.backup.topic.interval.ms={BACKUP_SECONDS * 1000}',
                     '--set-controller', 'balance.interval.ms=1000'], UP_SECONDS)
            site = Site(cluster.bootstrap)
            for test, *more in ((a_local_cluster_has_no_notice,), (idle_backups_stay_recent,),
                                (disk_says_when_it_is_full, cluster), (describe_shows_size_settings_and_groups,),
                                (describe_finds_queues_and_many_groups,),
                                (a_lower_replication_factor_is_no_loss, cluster)):
                suite.test(test.__name__, lambda test=test, more=more: test(site, *more))
        finally:
            cluster.dev('down')
    for test in (describe_asks_only_for_what_the_user_may_see, kafka_is_described_and_has_no_forecast):
        suite.test(test.__name__, test)
