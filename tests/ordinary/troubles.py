"""Provokes the trouble behind each critical alert and each alert of queues and groups, and sees it fire and clear.
Meanwhile and afterwards the command, the console and Prometheus must agree, and the other site must stay quiet."""
import contextlib
import json
import pathlib
import re
import time

import confluent_kafka as kafka
from agreement import await_agreement
from cluster import await_equal, wait_until
from machines import kill, stop
from prometheus import generate
from shim import Shim
from suite import HANG_SECONDS, expect

# Backups and uploads are overdue after two minutes.
OVERDUE_SECONDS = 120 + HANG_SECONDS


@contextlib.contextmanager
def firing(team, site, *names, problems=(), meanwhile=lambda: None, seconds=HANG_SECONDS):
    """Waits for the alerts, runs the remedy in the body, and waits until no alert is left. `problems` make the site
    Unhealthy; without any, the trouble is one of applications and leaves it Healthy."""
    def silent():
        meanwhile()
        return {f'Millrace{name}' for name in names} - team.prometheus.firing(site)

    await_equal('alerts that do not fire', set(), silent, seconds)
    await_agreement(team.prometheus, site, problems, meanwhile)
    yield
    team.prometheus.await_quiet_now()
    await_agreement(team.prometheus, site)


def create_on_first_node(site, topic):
    site.run('topic', 'create', topic, '-p', 1, '-r', 1)
    plan = {'version': 1, 'partitions': [{'topic': topic, 'partition': 0, 'replicas': [1]}]}
    site.run('move', 'apply', '-', input=json.dumps(plan))
    site.run_until_done('move', 'status', accepts=lambda output: topic not in output)


def dead_nodes(team):
    site = team.primary
    site.run('topic', 'create', 'strict', '-c', 'min.insync.replicas=3')
    site.run('queue', 'create', 'fragile', '-p', 3, '-r', 1)
    kill(site.nodes[0])
    with firing(team, site, 'Down', 'UnderMinIsr', 'UnderReplicated', 'PartitionsOffline', 'QueueUnknown',
                problems=('node_fenced', 'under_min_isr', 'under_replicated', 'partition_offline')):
        await_equal('kafka_brokers', 2, lambda: team.prometheus.value('kafka_brokers{site="primary"}'))
        expect('the alerts of the other site', set(), team.prometheus.firing(team.standby))
        site.nodes[0].start()
    site.run('queue', 'delete', 'fragile', '--yes')


def no_quorum(team):
    site = team.primary
    for server in site.controller_servers[:2]:
        kill(server)
    with firing(team, site, 'ActiveController', problems=('no_controller', 'no_quorum')):
        for server in site.controller_servers[:2]:
            server.start()


def failed_directory(team):
    site, node = team.primary, team.primary.nodes[2]
    second = f'{node.settings["log.dirs"]}-second'
    stop(node)
    node.settings['log.dirs'] = f'{node.settings["log.dirs"]},{second}'
    shim = Shim(node)
    node.start()
    site.await_healthy()
    site.run('topic', 'create', 'spread', '-p', 6)
    shim.fail(second)
    site.run('produce', 'spread', '-K', ':', input=''.join(f'{key}:x\n' for key in range(60)))
    with firing(team, site, 'DirectoryOffline', problems=('log_directory_offline',)):
        shim.heal()
        node.stop()
        node.start()


def damaged_only_replica(team):
    site, node = team.primary, team.primary.nodes[0]
    create_on_first_node(site, 'single')
    for value in ('first', 'second', 'third'):
        site.run('produce', 'single', input=value)
    stop(node)
    for path in pathlib.Path(node.settings['log.dirs']).glob('single-0/*.log'):
        path.write_bytes(path.read_bytes().replace(b'second', b'SECOND'))
    node.start()
    with firing(team, site, 'NoIntactReplica', 'DamageFound', problems=('no_intact_replica',),
                meanwhile=lambda: site.poll('log', 'scrub', '--wait')):
        site.run('topic', 'delete', 'single', '--purge', '--yes')  # a damaged log gets no last backup
        await_equal('the alerts', False, lambda: 'MillraceNoIntactReplica' in team.prometheus.firing(site))
        stop(node)  # DamageFound would last for the shortened hour
        node.start()


def neglected_queue(team):
    site = team.primary
    site.run('queue', 'create', 'emails', '-p', 1, '--config', 'retention.bytes=100')  # spares the only segment
    site.produce_old('emails', 7, 100)
    with firing(team, site, 'QueueStuck', 'QueueNearRetention'):
        site.run('consume', 'emails', '--queue', '-c', 7)
    site.produce_old('emails', 1, 100)
    site.run('consume', 'emails', '--queue', '-c', 1, '--ack', 'reject')
    with firing(team, site, 'QueueDeadLetters'):
        site.run('topic', 'trim', 'dlq.emails', '--before', 'end', '--yes')
    site.produce_old('emails', 3, 100)
    site.run('topic', 'set', 'emails', 'retention.ms=1000', '--yes')
    with firing(team, site, 'QueueJobsDeleted'):
        expect('the deleted jobs', 3, team.prometheus.value('sum(millrace_queue_deleted_jobs)'))


def abandoned_topic(team):
    site = team.primary
    site.run('topic', 'create', 'old', 'new')
    site.produce_old('old', 2, 1)
    site.run('consume', 'old', '--group', 'billing', '-c', 1)
    with site.consumer('new', '--group', 'billing'), \
            firing(team, site, 'LagGrows', meanwhile=lambda: site.produce_old('old', 1, 1)):
        site.run_until_done('group', 'delete-offsets', 'billing', 'old', '--yes')


def dead_consumer(team):
    """The topic is quiet, so the lag does not grow."""
    site = team.primary
    site.run('topic', 'create', 'quiet', '-p', 1)
    site.produce_old('quiet', 4, 1)
    site.run('consume', 'quiet', '--group', 'dead', '-c', 1)
    with firing(team, site, 'GroupStalled'):
        site.run('consume', 'quiet', '--group', 'dead', '-c', 3)
    site.run('produce', 'quiet', input='one\ntwo\n')
    site.run('topic', 'trim', 'quiet', '--before', 'end', '--yes')
    with firing(team, site, 'GroupRecordsDeleted'):
        expect('the deleted records', 2, team.prometheus.value('millrace_group_deleted_records{group="dead"}'))
        (row,) = site.json('group', 'lag', 'dead')['groups']
        expect('the commit and the log start', (4, 6), (row['committed'], row['start_offset']))
        site.run('group', 'delete', 'dead', '--yes')


def caught_up_consumer(team):
    """A group has read all records of a compacted, transactional topic. Old markers and aborted records follow its
    offset, and are later deleted: neither is a trouble."""
    site, prometheus = team.primary, team.prometheus
    site.run('topic', 'create', 'ledger', '-p', 1, '-c', 'cleanup.policy=compact,delete')
    producer = kafka.Producer({'bootstrap.servers': site.bootstrap, 'transactional.id': 'ledger'})
    producer.init_transactions(HANG_SECONDS)
    for finish in (producer.commit_transaction, producer.abort_transaction):
        producer.begin_transaction()
        for key in 'ab':
            producer.produce('ledger', 'value', key, timestamp=int(time.time() - 3600) * 1000)
        producer.flush(HANG_SECONDS)
        finish(HANG_SECONDS)
    del producer, finish
    site.run('consume', 'ledger', '--group', 'auditor', '-c', 2)
    for metric, value in (('millrace_group_lag', 4), ('millrace_group_lag_seconds', 0)):
        await_equal(metric, value, lambda metric=metric: prometheus.value(f'{metric}{{group="auditor"}}'))
    prometheus.await_quiet_now()
    site.run('topic', 'trim', 'ledger', '--before', 'end', '--yes')
    await_equal('the lag', 0, lambda: prometheus.value('millrace_group_lag{group="auditor"}'))
    prometheus.await_quiet_now()


def mirror_troubles(team):
    source, site = team.sites
    source.run('topic', 'create', 'doomed', 'moved')
    site.run('mirror', 'add', 'primary', 'doomed', 'moved')
    site.run_until_done('mirror', 'status')
    for node in source.nodes:
        kill(node)
    with firing(team, site, 'MirrorStalled'):
        for node in source.nodes:
            node.start()
    source.run('topic', 'delete', 'doomed', '--yes')
    site.run_until_done('mirror', 'status', accepts=lambda output: 'deleted' in output)
    await_agreement(team.prometheus, site)
    source.run('topic', 'create', 'doomed')
    with firing(team, site, 'MirrorStopped', problems=('mirror_stopped',)):
        source.run('topic', 'delete', 'doomed', '--yes')
        site.run('mirror', 'failover', 'primary', '--yes')
    source.run('produce', 'moved', input='late')
    with firing(team, site, 'MirrorStranded', problems=('mirror_stranded',)):
        site.run('mirror', 'accept', 'primary', 'stranded:moved-*')


def damaged_object(team):
    site, store = team.primary, team.store
    site.run('topic', 'create', 'archive', '-p', 1, '-c', 'remote.storage.enable=true', '-c', 'local.retention.ms=1000')
    site.run('produce', 'archive', input='precious')
    name = wait_until('the upload', HANG_SECONDS,
                      lambda: [one for one in store.names() if b'precious' in (store.get(one) or b'')])[0]
    intact = store.get(name)
    store.put(name, intact.replace(b'precious', b'PRECIOUS'))
    wait_until('the deletion of the local records', HANG_SECONDS,
               lambda: team.prometheus.query('sum(millrace_topic_bytes{topic="archive"}) == 0'))
    with site.consumer('archive', '--from', 'beginning'), \
            firing(team, site, 'StoreDamaged', problems=('remote_unreadable',)):
        store.put(name, intact)


def lost_backup(team):
    """The leader replaces the backup by itself, so the site stays Healthy. A notice explains the alert."""
    site, store = team.primary, team.store

    def notices():
        problems = site.json('status')['problems']
        return [one['message'] for one in problems if one['name'] == 'backup_damaged']

    site.run('topic', 'create', 'receipts', '-p', 1, '-c', 'remote.backup.enable=true')
    site.run('produce', 'receipts', input='irreplaceable')
    site.run_until_done('store', 'backup')
    expect('the notices', [], notices())
    for name in store.names():
        if '/copy/' in name and b'irreplaceable' in (store.get(name) or b''):
            store.delete(name)
    site.run_until_done('store', 'backup')
    with firing(team, site, 'StoreDamaged'):
        expect('the notices that name the partition', [True], ['receipts-0' in message for message in notices()])
        site.run_until_done('store', 'repair')
    expect('the notices', [], notices())


def refused_credentials(team):
    site, store = team.primary, team.store
    site.run('topic', 'create', 'tiered', '-c', 'remote.storage.enable=true')
    store.write_credentials(store.access_key, 'wrong-secret')

    def work():
        """The servers keep the old credentials for some seconds, and need none while nothing changes."""
        site.run('produce', 'tiered', input='waits')
        site.run('consume', 'tiered', '--group', 'reader', '-c', 1)

    with firing(team, site, 'StoreDenied', 'StoreUnusable', 'UploadsOverdue', 'StoreBackupOverdue',
                problems=('backup_overdue',), meanwhile=work, seconds=OVERDUE_SECONDS):
        store.write_credentials()
        site.run_until_done('store', 'backup')


def vanished_pods(team):
    """Only Prometheus loses the cluster, so the command and the console have nothing to report."""
    def discover(servers):
        team.prometheus.discover_pods(servers, namespace='shop', kafka_cluster='orders')

    def gone():
        rows = team.prometheus.query('ALERTS{alertname="MillraceClusterGone"}')
        return [row['metric']['millrace_cluster'] for row in rows]

    discover(team.standby.nodes[:1])
    wait_until('a scrape', HANG_SECONDS, lambda: team.prometheus.query('millrace_build_info{namespace="shop"}'))
    expect('the clusters that are gone', [], gone())
    discover([])
    await_equal('the clusters that are gone', ['orders.shop'], gone)
    discover(team.standby.nodes[:1])
    await_equal('the clusters that are gone', [], gone)


def all_were_provoked(team):
    """The alerts for problems are all made alike, and rule_tests.py tries each."""
    wanted = {rule['alert'] for rule in team.prometheus.rules if 'problem' not in rule['labels']
              and (rule['labels']['severity'] == 'critical' or re.search('^Millrace(Queue|Group)', rule['alert']))}
    expect('alerts without a test', set(), wanted - team.prometheus.ever_fired())


def each_panel_shows_one_cluster(team):
    """Grafana's variables are replaced as Grafana does it."""
    dashboard = json.loads(generate('grafana'))
    menu = dashboard['templating']['list'][1]['query'].removeprefix('query_result').replace('$__range', '1m')
    choices = {row['metric']['millrace_cluster']: row['metric']['millrace_cluster_id']
               for row in team.prometheus.query(menu)}
    expect('the clusters', {site.name: site.id for site in team.sites}, choices)
    for cluster in choices.values():
        counts = {}
        for panel in dashboard['panels']:
            query = panel['targets'][0]['expr'].replace('$cluster', cluster).replace('$__rate_interval', '1m')
            counts[panel['title']] = [row['value'][1] for row in team.prometheus.query(query)]
        expect('the active controllers', ['1'], counts['Active controllers'])
        expect('the servers with memory', 6, len(counts['Memory']))


ALL = [each_panel_shows_one_cluster, dead_nodes, no_quorum, failed_directory, damaged_only_replica, neglected_queue,
       abandoned_topic, dead_consumer, caught_up_consumer, mirror_troubles, damaged_object, lost_backup,
       refused_credentials, vanished_pods, all_were_provoked]
BY_NAME = {trouble.__name__: trouble for trouble in ALL}
