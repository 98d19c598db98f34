"""What the command, the HTTP API and the metrics show of tiered storage, on a cluster of `dev up --tiered`."""
import json
import os
import pathlib
import re
import subprocess

from cluster import MILLRACE, await_equal, wait_until
from suite import HANG_SECONDS, expect, expect_in

FIGURES = ('remote_bytes', 'local_bytes', 'pending_bytes', 'pending_age_ms')


def report(world, *words):
    """The JSON of a command whose exit code may be 1."""
    return json.loads(subprocess.run([MILLRACE, '-b', world.bootstrap, *words, '-o', 'json'], capture_output=True,
                                     text=True, timeout=HANG_SECONDS, check=False).stdout or '{}')


def described(world, topic='kept'):
    return next(iter(report(world, 'topic', 'describe', topic).get('topics', [])), {})


def metric(world, name):
    """The sum over both nodes; None if one omits it."""
    found = [re.search(rf'^{name} (\S+)$', world.api_of(node, 'node').raw('GET', '/metrics')[2].decode(), re.MULTILINE)
             for node in (1, 2)]
    return sum(float(each[1]) for each in found) if all(found) else None


def store_findings(world):
    return [each['severity'] for each in report(world, 'doctor')['findings'] if each['check'] == 'store']


def newest_file(folder):
    """Empty if there is none, or if it has just been deleted."""
    try:
        return pathlib.Path(folder, max(os.listdir(folder))).read_bytes()
    except (FileNotFoundError, ValueError):
        return b''


def await_uploads(world, records, name='kept'):
    def uploaded():
        topic = described(world, name)
        ends = [each.get('tiering', {}).get('remote_end_offset') or 0 for each in topic.get('partitions', [])]
        return sum(ends) == records and topic['tiering']['pending_bytes'] == 0 and topic['tiering']
    return wait_until('the uploads', HANG_SECONDS, uploaded)


def all_tools_agree(world):
    world.run('topic', 'create', 'kept', '-p', '2', '--replicas', '1', '--config', 'remote.storage.enable=true')
    world.run('topic', 'create', 'plain', '--config', 'remote.backup.enable=false')
    for partition in '01':
        world.run('produce', 'kept', '-p', partition, input='a\nb\nc\n')
    totals = await_uploads(world, 6)
    figures = [totals[name] for name in FIGURES]
    expect('everything is in both places', [True, figures[0], 0, 0], [figures[0] > 0, *figures[1:]])
    await_equal('the status', figures, lambda: [report(world, 'status').get('tiering', {}).get(n) for n in FIGURES])
    await_equal('the overview', figures,
                lambda: [world.api.get('/overview').get('tiering', {}).get(n) for n in FIGURES])
    await_equal('the metric', figures[0], lambda: metric(world, 'millrace_tier_remote_bytes'))
    await_equal('the ends', [3, 3], lambda: world.api.column('/topics/kept/partitions', 'remote_end_offset'))
    expect('a topic that is not tiered', (False, 0),
           ('tiering' in described(world, 'plain'), world.api.get('/topics/plain')['undelete_ms']))
    await_equal('the probes', ['ok'] * 3, lambda: store_findings(world))


def estimates_count_remote_records(world):
    world.run('topic', 'create', 'far', '--config', 'remote.storage.enable=true', '--config', 'local.retention.ms=1')
    world.run('produce', 'far', input='a\nb\nc\nd\n')
    limit = await_uploads(world, 4, 'far')['remote_bytes'] // 2
    await_equal('the local bytes', 0, lambda: described(world, 'far').get('tiering', {}).get('local_bytes'))
    await_equal('the estimate of the command', 2, lambda: report(
        world, 'topic', 'set', 'far', f'retention.bytes={limit}', '--dry-run').get('estimated_deleted_records'))
    await_equal('the local bytes in the sample', [0], lambda: world.api.column('/topics/far/partitions', 'size'))
    await_equal('the estimate of the API', 2, lambda: world.api.must('PATCH', '/topics/far/settings', {
        'settings': {'retention.bytes': str(limit)}, 'validate_only': True}).get('estimated_deleted_records'))
    world.run('topic', 'delete', 'far', '--purge', '--yes')


def a_lost_store_is_named(world):
    store = os.path.join(world.directory, 'store')
    os.rename(store, store + '.away')
    world.run('produce', 'kept', '-p', '0', input='d\n')
    await_equal('the probes', ['error'] * 3, lambda: store_findings(world))
    problem = wait_until('the notice', HANG_SECONDS, lambda: [
        each for each in report(world, 'status')['problems'] if each['name'] == 'uploads_behind'])[0]
    expect('its severity', 'notice', problem['severity'])
    expect_in('its text', 'uploads of kept-0 fail: ', problem['message'])
    wait_until('the problem of the topic', HANG_SECONDS, lambda: world.api.get('/topics/kept')['upload_problem'])
    wait_until('the age', HANG_SECONDS, lambda: metric(world, 'millrace_tier_pending_age_seconds'))
    os.rename(store + '.away', store)
    await_uploads(world, 7)


def deletions_are_undone(world):
    api = world.api
    expect('the promise', 86400000, api.get('/topics/kept')['undelete_ms'])
    expect('the result', 86400000, api.must('DELETE', '/topics/kept')['undelete_ms'])
    expect('a topic that is not tiered', {'ok': True}, api.must('DELETE', '/topics/plain'))
    deleted, = api.get('/deleted-topics')['items']
    expect('the tombstone', ('kept', 7, False), (deleted['name'], deleted['messages'], deleted['erasing']))
    api.refuses(404, 'UNKNOWN_TOPIC_ID', 'DELETE', '/deleted-topics/kept')
    expect('the undelete', {'ok': True},
           api.must('POST', f'/deleted-topics/{deleted["id"]}/undelete', {'name': 'back'}))
    await_equal('the ends', [4, 3], lambda: api.column('/topics/back/partitions', 'end_offset'))
    expect('an erased topic', {'ok': True}, api.must('DELETE', '/topics/back', purge='true'))
    world.run('topic', 'create', 'spare', '--config', 'remote.storage.enable=true')
    api.must('DELETE', '/topics/spare')
    api.must('DELETE', '/deleted-topics/' + api.column('/deleted-topics', 'id', search='spare')[0])
    expect('tombstones that are not being erased', False, False in api.column('/deleted-topics', 'erasing'))


def an_undelete_names_empty_partitions(world):
    def manifests(partition):
        return list(pathlib.Path(world.directory).glob(f'store/*/cluster/copy/{topic_id}/{partition}/manifest/*'))

    def undelete():
        result = world.api.must('POST', f'/deleted-topics/{topic_id}/undelete', {})
        expect_in('the warning', 'complete backup', result.get('warning', ''))
        return result.get('partitions_without_copy')

    world.run('topic', 'create', 'copied', '-p', '2', '--config', 'remote.backup.enable=true',
              '--config', 'remote.backup.retention.ms=86400000')
    topic_id = described(world, 'copied')['topic_id']
    wait_until('the copies', HANG_SECONDS, lambda: manifests(0) and manifests(1))
    world.run('produce', 'copied', input='one\n')
    removal = world.api.must('DELETE', '/topics/copied/messages')['removal']
    world.api.must('POST', '/topics/copied/restore', {'name': 'copied-old', 'removal': removal})
    backup = world.api.get('/topics/copied')['backup']
    expect('the removals', [(removal, 1)], [(one['name'], one['offsets']) for one in backup['removals']])
    before_ms = backup['copies'][0]['before_ms']
    await_equal('the restored records', 'one\n', lambda: world.run('consume', 'copied-old', '--from=beginning', '-e'))
    world.api.refuses(409, 'TOPIC_ALREADY_EXISTS', 'POST', '/topics/copied/restore',
                      {'name': 'copied-old', 'before_ms': before_ms})
    world.run('topic', 'delete', 'copied-old', '--purge', '--yes')
    expect('the backup before the deletion', True, world.api.must('DELETE', '/topics/copied')['backed_up'])
    for path in manifests(1):
        path.unlink()
    await_equal('the empty partitions', [1], undelete)
    expect('those of a repeated request', [1], undelete())
    world.run('topic', 'delete', 'copied', '--purge', '--yes')


def a_stopped_node_makes_figures_unknown(world):
    world.run('topic', 'create', 'halved', '-p', '2', '--replicas', '1', '--config', 'remote.storage.enable=true')
    world.run('produce', 'halved', input='one\n')
    await_uploads(world, 1, 'halved')
    world.dev('kill', 'node', '2')
    await_equal('the totals', [None] * 4, lambda: [described(world, 'halved').get('tiering', {}).get(name, 0)
                                                   for name in FIGURES])


def a_local_cluster_is_restored(world):
    store = os.path.join(world.directory, 'store')
    cluster_id, = [name for name in os.listdir(store) if not name.startswith('.')]
    backups = os.path.join(store, cluster_id, 'cluster', 'metadata')
    wait_until('a backup with the topic', HANG_SECONDS, lambda: b'halved' in newest_file(backups))
    world.dev('down')
    restored = type(world)('--store', store, '--restore-from-store', cluster_id, '--nodes', '1')
    try:
        restored.run('status', '--wait', '--timeout', str(HANG_SECONDS))
        expect('the records', 'one\n', restored.run('consume', 'halved', '--exit'))
    finally:
        restored.stop(keep=False)
    expect_in('a store that is not its own outlives a cluster', cluster_id, os.listdir(store))


def tiering_is_shown(world):
    tiered = type(world)('--tiered', '--nodes', '2', '--controllers', '1')
    try:
        for step in (all_tools_agree, a_lost_store_is_named, deletions_are_undone, estimates_count_remote_records,
                     an_undelete_names_empty_partitions, a_stopped_node_makes_figures_unknown,
                     a_local_cluster_is_restored):
            step(tiered)
    finally:
        tiered.stop(keep=False)
    expect('a cluster without a store', (False, []), ('tiering' in report(world, 'status'), store_findings(world)))
