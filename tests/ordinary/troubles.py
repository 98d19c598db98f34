"""Provokes the trouble behind each critical alert and each alert of queues, and sees it fire and clear."""
import contextlib
import json
import pathlib

from cluster import await_equal, wait_until
from machines import kill, stop
from shim import Shim
from suite import HANG_SECONDS, expect

# Backups and uploads are overdue after two minutes.
OVERDUE_SECONDS = 120 + HANG_SECONDS


@contextlib.contextmanager
def firing(site, *names, meanwhile=lambda: None, seconds=HANG_SECONDS):
    """Waits for the alerts, runs the remedy in the body, and waits until no alert is left."""
    def silent():
        meanwhile()
        return {f'Millrace{name}' for name in names} - site.prometheus.firing()

    await_equal('alerts that do not fire', set(), silent, seconds)
    yield
    site.prometheus.await_quiet_now()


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
    with firing(site, 'Down', 'UnderMinIsr', 'UnderReplicated', 'PartitionsOffline', 'QueueUnknown'):
        await_equal('kafka_brokers', 2, lambda: site.prometheus.value('kafka_brokers'))
        site.nodes[0].start()
    site.run('queue', 'delete', 'fragile', '--yes')


def no_quorum(team):
    site = team.primary
    for server in site.controller_servers[:2]:
        kill(server)
    with firing(site, 'ActiveController'):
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
    with firing(site, 'DirectoryOffline'):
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
    with firing(site, 'NoIntactReplica', 'DamageFound', meanwhile=lambda: site.attempt('log', 'scrub', '--wait')):
        site.run('topic', 'delete', 'single', '--yes')
        await_equal('the alerts', False, lambda: 'MillraceNoIntactReplica' in site.prometheus.firing())
        stop(node)  # DamageFound would last for the shortened hour
        node.start()


def neglected_queue(team):
    site = team.primary
    site.run('queue', 'create', 'emails', '-p', 1)
    site.produce_old('emails', 7, 100)
    with firing(site, 'QueueStuck', 'QueueNearRetention'):
        site.run('consume', 'emails', '--queue', '-c', 7)
    site.produce_old('emails', 1, 100)
    site.run('consume', 'emails', '--queue', '-c', 1, '--ack', 'reject')
    with firing(site, 'QueueDeadLetters'):
        site.run('topic', 'trim', 'dlq.emails', '--before', 'end', '--yes')
    site.produce_old('emails', 3, 100)
    site.run('topic', 'set', 'emails', 'retention.ms=1000', '--yes')
    with firing(site, 'QueueJobsDeleted'):
        expect('the deleted jobs', 3, site.prometheus.value('sum(millrace_queue_deleted_jobs)'))


def abandoned_topic(team):
    site = team.primary
    site.run('topic', 'create', 'old', 'new')
    site.produce_old('old', 2, 1)
    site.run('consume', 'old', '--group', 'billing', '-c', 1)
    with site.consumer('new', '--group', 'billing'), \
            firing(site, 'LagGrows', meanwhile=lambda: site.produce_old('old', 1, 1)):
        site.run_until_done('group', 'delete-offsets', 'billing', 'old', '--yes')


def mirror_troubles(team):
    source, site = team.sites
    source.run('topic', 'create', 'doomed', 'moved')
    site.run('mirror', 'add', 'primary', 'doomed', 'moved')
    site.run_until_done('mirror', 'status')
    for node in source.nodes:
        kill(node)
    with firing(site, 'MirrorStalled'):
        for node in source.nodes:
            node.start()
    source.run('topic', 'delete', 'doomed', '--yes')
    with firing(site, 'MirrorStopped'):
        site.run('mirror', 'failover', 'primary', '--yes')
    source.run('produce', 'moved', input='late')
    with firing(site, 'MirrorStranded'):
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
               lambda: site.prometheus.query('sum(millrace_topic_bytes{topic="archive"}) == 0'))
    with site.consumer('archive', '--from', 'beginning'), firing(site, 'StoreDamaged'):
        store.put(name, intact)


def refused_credentials(team):
    site, store = team.primary, team.store
    site.run('topic', 'create', 'tiered', '-c', 'remote.storage.enable=true')
    store.write_credentials(store.access_key, 'wrong-secret')

    def work():
        """The servers keep the old credentials for some seconds, and need none while nothing changes."""
        site.run('produce', 'tiered', input='waits')
        site.run('consume', 'tiered', '--group', 'reader', '-c', 1)

    with firing(site, 'StoreDenied', 'StoreUnusable', 'UploadsOverdue', 'StoreBackupOverdue', meanwhile=work,
                seconds=OVERDUE_SECONDS):
        store.write_credentials()
        site.run_until_done('store', 'backup')


def all_were_provoked(team):
    wanted = {rule['alert'] for rule in team.primary.prometheus.rules
              if rule['labels']['severity'] == 'critical' or 'Queue' in rule['alert']}
    expect('alerts without a test', set(), wanted.difference(*(site.prometheus.ever_fired() for site in team.sites)))


ALL = [dead_nodes, no_quorum, failed_directory, damaged_only_replica, neglected_queue, abandoned_topic, mirror_troubles,
       damaged_object, refused_credentials, all_were_provoked]
BY_NAME = {trouble.__name__: trouble for trouble in ALL}
