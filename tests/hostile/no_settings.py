"""Servers that have only ids, addresses and a store lose nothing to one disk, one mistake or one node's file."""
import json
import os
import shutil
import signal
import subprocess
import time

import wire
from cluster import await_equal, wait_until
from processes import BIN, Cluster
from suite import HANG_SECONDS, command, expect, expect_in

DAY_MS = 86_400_000
RECORDS = [str(number) for number in range(100)]
SAFE_DOWNGRADE = 2


class Plain(Cluster):
    """A controller and three nodes. Nothing runs yet."""

    def __init__(self, suite, name):
        store = os.path.join(suite.directory, f'{name}-store')
        os.mkdir(store)
        settings = {'remote.storage.url': f'file://{store}'}
        super().__init__(suite, name, 1, 3, settings, settings)

    def line(self, *words):
        return [os.path.join(BIN, 'millrace'), *map(str, words), '--bootstrap', self.bootstrap]

    def run(self, *words, **options):
        return command(self.line(*words), HANG_SECONDS, **options)

    def succeeds(self, *words, **options):
        return subprocess.run(self.line(*words), capture_output=True, text=True, check=False, timeout=HANG_SECONDS,
                              **options).returncode == 0

    def partitions(self, topic):
        with wire.Connection(next(node for node in self.nodes if node.process and node.runs()).address) as connection:
            return connection.ask('Metadata', topics=[{'name': topic}])['topics'][0]['partitions']

    def in_sync(self, topic):
        return {len(partition['isr_nodes']) for partition in self.partitions(topic)}

    def config(self, node, topic, key):
        with wire.Connection(node.address) as connection:
            answer = connection.ask('DescribeConfigs', resources=[
                {'resource_type': 2, 'resource_name': topic, 'configuration_keys': [key]}])
        return answer['results'][0]['configs'][0]['value']

    def records(self, topic):
        return sorted(self.run('consume', topic, '--exit').split(), key=int)

    def await_store(self):
        wait_until('the store', HANG_SECONDS, lambda: self.succeeds('store', 'backup'))


def kill(node):
    node.signal(signal.SIGKILL)
    node.code()


def nodes_that_start_one_after_the_other_survive_a_lost_disk(suite):
    cluster = Plain(suite, 'growing')
    first, *others = cluster.nodes
    cluster.controller_servers[0].start()
    first.start()
    wait_until('the topic', HANG_SECONDS, lambda: cluster.succeeds('topic', 'create', 'orders', '-p', 3))
    cluster.run('produce', 'orders', input='\n'.join(RECORDS))
    for count, node in enumerate(others, 2):
        node.start()
        await_equal('the replicas in sync', {count}, lambda: cluster.in_sync('orders'))
    await_equal('the minimum', '2', lambda: cluster.config(first, 'orders', 'min.insync.replicas'))
    for node in others:
        kill(node)
    expect('a write to one disk is acknowledged', False,
           cluster.succeeds('produce', 'orders', '-X', 'delivery.timeout.ms=3000', '-X', 'request.timeout.ms=1000',
                            input='100'))
    kill(first)
    shutil.rmtree(first.directory)
    for node in cluster.nodes:
        node.start()
    cluster.wait_ready()
    await_equal('the replicas in sync', {3}, lambda: cluster.in_sync('orders'))
    expect('the records', RECORDS, cluster.records('orders'))
    cluster.stop()


def an_emptied_topic_comes_back_from_the_store(suite):
    cluster = Plain(suite, 'emptied').start()
    cluster.await_store()
    cluster.run('topic', 'create', 'orders')
    cluster.run('produce', 'orders', input='\n'.join(RECORDS))
    cluster.run('topic', 'empty', 'orders', '--yes')
    expect('for how long backups stay', str(DAY_MS),
           cluster.config(cluster.nodes[0], 'orders', 'remote.backup.retention.ms'))
    cluster.run('topic', 'restore', 'orders', '--before', 'now', '--as', 'old')
    expect('the records', RECORDS, cluster.records('old'))
    cluster.stop()


def restored_and_undeleted_topics_grow_too(suite):
    cluster = Plain(suite, 'successors')
    first, *others = cluster.nodes
    cluster.controller_servers[0].start()
    first.start()
    cluster.await_store()
    cluster.run('topic', 'create', 'orders')
    cluster.run('produce', 'orders', input='\n'.join(RECORDS))
    cluster.run('store', 'backup')
    cluster.run('topic', 'restore', 'orders', '--before', 'now', '--as', 'old')
    cluster.run('topic', 'delete', 'orders', '--yes')
    cluster.run('topic', 'undelete', 'orders')
    for node in others:
        node.start()
    await_equal('the replicas in sync', [{3}, {3}], lambda: [*map(cluster.in_sync, ('orders', 'old'))])
    cluster.stop()


def a_failover_keeps_imports_and_unfinished_jobs(suite):
    """The short intervals let retention run; the primary's retention differs from the standby's."""
    def site(name, retention_ms):
        cluster = Plain(suite, name)
        for server in cluster.controller_servers + cluster.nodes:
            server.settings['cluster.id'] = name.ljust(22, 'A')
        for node in cluster.nodes:
            node.settings.update({'log.retention.ms': retention_ms, 'log.retention.check.interval.ms': 100,
                                  'mirror.links.dir': links})
        return cluster.start()

    def await_retention(cluster):
        for _ in range(2):
            cluster.run('produce', 'brief', input='1')
            await_equal('the records of a short retention', [], lambda: cluster.records('brief'))

    links = os.path.join(suite.directory, 'links')
    os.mkdir(links)
    primary, standby = site('primary', 500), site('standby', 400)
    old_ms = int(time.time() * 1000) - 30 * DAY_MS
    primary.run('queue', 'create', 'jobs', '-p', 1)
    primary.run('topic', 'create', 'import', '--config', f'retention.ms={DAY_MS}')
    primary.run('topic', 'create', 'brief')
    primary.run('produce', 'jobs', input='\n'.join(RECORDS))
    primary.run('produce', 'import', '--json',
                input='\n'.join(json.dumps({'value': value, 'timestamp': old_ms}) for value in RECORDS))
    with open(os.path.join(links, 'main.properties'), 'w', encoding='utf-8') as link:
        link.write(f'bootstrap.servers={primary.bootstrap}\n')
    standby.run('mirror', 'add', 'main', '*')
    await_equal('the retention of the queue', '400', lambda: standby.config(standby.nodes[0], 'jobs', 'retention.ms'))
    await_equal('the copies', [RECORDS, RECORDS], lambda: [*map(standby.records, ('import', 'jobs'))])
    standby.run('mirror', 'failover', 'main', '--yes')
    await_retention(standby)
    expect('the records', [RECORDS, RECORDS], [*map(standby.records, ('import', 'jobs'))])
    standby.stop()
    primary.stop()


def the_longest_retention_counts_until_the_last_restart(suite):
    cluster = Plain(suite, 'retention')
    for node, hours in zip(cluster.nodes, (90 * 24, 1), strict=False):
        node.settings['log.retention.hours'] = hours
    cluster.start()
    cluster.run('topic', 'create', 'orders')

    def retentions():
        return {int(cluster.config(node, 'orders', 'retention.ms')) // DAY_MS for node in cluster.nodes}

    await_equal('the days on all nodes', {90}, retentions)
    for node, days in ((cluster.nodes[0], 7), (cluster.nodes[2], 2)):
        node.stop()
        node.settings['log.retention.hours'] = 48
        node.start()
        cluster.wait_ready()
        await_equal('the days on all nodes', {days}, retentions)
    cluster.stop()


def an_upgrade_does_what_its_dry_run_says(suite):
    cluster = Plain(suite, 'upgraded').start()
    node = cluster.nodes[0]
    with wire.Connection(node.address) as connection:
        expect('the error of the downgrade', 0, connection.ask(
            'UpdateFeatures', 1, timeout_ms=HANG_SECONDS * 1000, feature_updates=[
                {'feature': 'millrace.defaults.version', 'max_version_level': 0, 'upgrade_type': SAFE_DOWNGRADE}
            ])['error_code'])
    cluster.await_store()
    cluster.run('topic', 'create', 'single')
    cluster.run('topic', 'create', 'orders', '-p', 2, '--replicas', 3)
    cluster.run('produce', 'orders', input=''.join(os.urandom(500).hex() + '\n' for _ in range(1000)))

    def settings():
        return [cluster.config(node, 'orders', key) for key in ('min.insync.replicas', 'remote.backup.enable')]

    await_equal('the settings before', ['1', 'false'], settings)
    plan = json.loads(cluster.run('upgrade', '--dry-run', '-o', 'json'))
    topics = {change['name']: change['topics'] for change in plan['default_changes']}
    expect('the topics', [['single'], ['orders'], ['orders', 'single']],
           [topics[name] for name in ('replication.factor', 'min.insync.replicas', 'remote.backup.enable')])
    expect('the megabytes to upload', 1, round(plan['upload_bytes'] / 1e6))
    expect('the settings after the dry run', ['1', 'false'], settings())
    expect_in('the report', 'The first backups upload', cluster.run('upgrade'))
    await_equal('the settings after', ['2', 'true'], settings)
    expect('the replicas of the old topic', {1}, cluster.in_sync('single'))
    cluster.stop()


def run(suite):
    for step in (nodes_that_start_one_after_the_other_survive_a_lost_disk, an_emptied_topic_comes_back_from_the_store,
                 restored_and_undeleted_topics_grow_too, a_failover_keeps_imports_and_unfinished_jobs,
                 the_longest_retention_counts_until_the_last_restart, an_upgrade_does_what_its_dry_run_says):
        suite.test(step.__name__.replace('_', ' '), step, suite)
