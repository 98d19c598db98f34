"""The audit log of three controllers and a node: what is recorded where, floods, an unwritable file and a crash."""
import glob
import os
import shutil
import signal
import ssl
import subprocess
import tempfile
import urllib.request

from cluster import wait_until
from guarded_cluster import ACL_TOPIC, DESCRIBE, LITERAL, MEMBER_PASSWORD, NODE, GuardedCluster, grant
from suite import BUILD, HANG_SECONDS, Failure, expect, expect_in
from wire import Closed

ADMIN, ALICE, CANARY = 'admin-hidden-51c2', 'alice-hidden-51c2', 'canary-hidden-51c2'
REQUEST_TIMED_OUT, POLICY_VIOLATION, KAFKA_STORAGE_ERROR = 7, 44, 56
TOPIC, BROKER, ANY, DELETE = 2, 4, 1, 6


def create_topics(connection, *names, **options):
    topics = [{'name': name, 'num_partitions': 1, 'replication_factor': 1, 'assignments': [],
               'configs': [{'name': 'retention.ms', 'value': '86400000'}]} for name in names]
    return [topic['error_code'] for topic in connection.ask('CreateTopics', topics=topics, **options)['topics']]


def changes_of(cluster, api, name):
    return [record for record in cluster.records(api=api)
            if any(resource['name'] == name for resource in record.get('resources', ()))]


def only_change(cluster, api, name):
    """Does not wait: a change is in the file before its client has the response."""
    records = changes_of(cluster, api, name)
    expect(f'records of {api} for {name}', 1, len(records))
    return records[0]


def metrics(cluster, server):
    with urllib.request.urlopen(f'http://127.0.0.1:{cluster.port(server, 1)}/metrics', timeout=HANG_SECONDS) as page:
        samples = (line.rsplit(' ', 1) for line in page.read().decode().splitlines() if not line.startswith('#'))
        return {name: float(value) for name, value in samples}


def authentications(cluster):
    record = cluster.await_record(NODE, event='authentication', principal='User:alice')
    expect('the login', ('127.0.0.1', 'conformance', 'PLAIN'),
           (record['address'], record['client_id'], record['mechanism']))
    expect('code with a wrong password', 1, cluster.run('topic', 'ls', user='alice', password=CANARY).returncode)
    cluster.await_record(NODE, event='authentication_failure', principal='User:alice', mechanism='SCRAM-SHA-512')
    expect('a password as the user name is accepted', False, cluster.accepts(CANARY, 'x'))
    cluster.await_record(NODE, event='authentication_failure', principal=None, mechanism='PLAIN')
    cluster.issue('carol')
    with cluster.connect_with('carol') as connection:
        connection.ask('ApiVersions', 0)
    cluster.await_record(NODE, event='authentication', principal='User:CN=carol', mechanism='certificate')
    cluster.issue('stranger', signed=False)
    try:
        with cluster.connect_with('stranger') as connection:
            connection.ask('ApiVersions', 0)
        raise Failure('a self-signed certificate was accepted')
    except (ssl.SSLError, ConnectionError, Closed):
        pass
    record = cluster.await_record(NODE, event='authentication_failure', mechanism='certificate')
    expect_in('the reason', 'not signed by a trusted CA', record['reason'])


def metadata_changes(cluster):
    with cluster.login('admin', ADMIN) as admin:
        expect('errors', [0], create_topics(admin, 'dry', validate_only=True))
        expect('errors', [0], create_topics(admin, 'orders'))
        record = only_change(cluster, 'CreateTopics', 'orders')
        expect('the sender', ('User:admin', '127.0.0.1', 'success'),
               (record['principal'], record['address'], record['outcome']))
        expect('the client id', 'conformance', record['client_id'])
        expect('the topic', [{'type': 'Topic', 'name': 'orders', 'partitions': 1, 'replication_factor': 1, 'configs': [
            {'name': 'retention.ms', 'operation': 'set', 'value': '86400000'}]}], record['resources'])
        expect('records of a validation', [], changes_of(cluster, 'CreateTopics', 'dry'))
        create_topics(admin, 'orders', 'payments')
        record = only_change(cluster, 'CreateTopics', 'payments')
        expect('a partial success', ('partial', ['TOPIC_ALREADY_EXISTS', None]),
               (record['outcome'], [resource.get('error') for resource in record['resources']]))
        admin.ask('IncrementalAlterConfigs', resources=[
            {'resource_type': TOPIC, 'resource_name': 'payments', 'configs': [{'name': 'retention.ms', 'value': '7'}]},
            {'resource_type': BROKER, 'resource_name': '', 'configs': [{'name': 'ssl.key.password', 'value': CANARY}]}])
        record = only_change(cluster, 'IncrementalAlterConfigs', 'payments')
        expect('values', ['7', '[hidden]'], [resource['configs'][0]['value'] for resource in record['resources']])
        admin.ask('DeleteTopics', 5, topic_names=['payments'], timeout_ms=30000)
        expect('outcome', 'success', only_change(cluster, 'DeleteTopics', 'payments')['outcome'])
        admin.ask('CreateAcls', creations=[grant('bob', ACL_TOPIC, 'orders', DESCRIBE)])
        admin.ask('DeleteAcls', filters=[{'resource_type_filter': ANY, 'resource_name_filter': None,
                                          'pattern_type_filter': LITERAL, 'principal_filter': 'User:bob',
                                          'host_filter': None, 'operation': ANY, 'permission_type': ANY}])
    acl = {'type': 'Topic', 'name': 'orders', 'pattern': 'Literal', 'principal': 'User:bob', 'host': '*',
           'operation': 'Describe', 'permission': 'Allow'}
    for api in ('CreateAcls', 'DeleteAcls'):
        expect(api, [acl], only_change(cluster, api, 'orders')['resources'])
    expect('the user', [{'type': 'User', 'name': 'alice', 'operation': 'set', 'mechanism': 'SCRAM-SHA-512'}],
           only_change(cluster, 'AlterUserScramCredentials', 'alice')['resources'])
    expect('metadata changes in the log of the node', [], cluster.records(NODE, event='change'))
    for controller in cluster.controllers:
        with cluster.login(server=controller) as member:
            expect('errors', [0], create_topics(member, f'through-{controller}'))
        only_change(cluster, 'CreateTopics', f'through-{controller}')


def changes_on_the_node(cluster):
    partitions = [{'name': 'orders', 'partitions': [{'partition_index': 0, 'offset': 0}]}]
    with cluster.login('admin', ADMIN) as admin:
        wait_until('DeleteRecords to succeed', HANG_SECONDS, lambda: admin.ask(
            'DeleteRecords', topics=partitions, timeout_ms=30000)['topics'][0]['partitions'][0]['error_code'] == 0)
        expect('records', [[{'type': 'Topic', 'name': 'orders', 'partition': 0, 'offset': 0}]],
               [record['resources'] for record in cluster.records(api='DeleteRecords', outcome='success')])
        admin.ask('DeleteGroups', groups_names=['billing'])
        admin.ask('OffsetDelete', group_id='billing', topics=[{'name': 'orders', 'partitions': [{}]}])
        admin.ask('AlterShareGroupOffsets', group_id='jobs',
                  topics=[{'topic_name': 'orders', 'partitions': [{'start_offset': 3}]}])
        admin.ask('DeleteShareGroupOffsets', group_id='jobs', topics=[{'topic_name': 'orders'}])
        admin.ask('AlterReplicaLogDirs', dirs=[{'path': '/none', 'topics': [{'name': 'orders', 'partitions': [0]}]}])
        admin.ask('WriteTxnMarkers', markers=[{'producer_id': 7, 'transaction_result': False,
                                               'topics': [{'name': 'orders', 'partition_indexes': [0]}]}])
    for api, key, value in (('DeleteGroups', 'name', 'billing'), ('OffsetDelete', 'group', 'billing'),
                            ('AlterShareGroupOffsets', 'offset', 3), ('DeleteShareGroupOffsets', 'group', 'jobs'),
                            ('AlterReplicaLogDirs', 'error', 'LOG_DIR_NOT_FOUND'),
                            ('WriteTxnMarkers', 'producer_id', 7)):
        expect(api, value, cluster.await_record(NODE, api=api, principal='User:admin')['resources'][0][key])
    for api in ('DeleteGroups', 'OffsetDelete', 'AlterShareGroupOffsets', 'DeleteShareGroupOffsets'):
        expect(f'{api} without a coordinator', 'change_failure', cluster.records(NODE, api=api)[0]['event'])


def a_reset_names_the_former_offsets(cluster):
    for position in ('beginning', 'end'):
        cluster.run('group', 'seek', 'auditors', 'orders', '-p', '0', '--to', position, '--yes')
    first, second = (record['resources'][-1] for record in cluster.records(NODE, api='OffsetCommit'))
    expect('the former offsets', (None, first['offset']), (first.get('former_offset'), second['former_offset']))


def denials(cluster):
    with cluster.login('alice', ALICE) as alice:
        create_topics(alice, 'forbidden')
        alice.ask('WriteTxnMarkers', markers=[{'producer_id': 7, 'transaction_result': True, 'topics': []}])
    cluster.await_record(NODE, event='denial', principal='User:alice', api='WriteTxnMarkers', reason='members_only')
    cluster.await_record(event='denial', principal='User:alice', reason='acl', operation='Create',
                         resource_type='Topic', resource='forbidden')
    record = cluster.await_record(event='change_failure', principal='User:alice')
    expect('the error', 'TOPIC_AUTHORIZATION_FAILED', record['resources'][0]['error'])


def floods(cluster):
    count = 20000
    cluster.set_password('mallory', ALICE)
    with cluster.login('mallory', ALICE) as mallory:
        mallory.ask('DeleteGroups', groups_names=[f'group-{number}' for number in range(count)])
    record = cluster.await_record(NODE, event='change_failure', principal='User:mallory')
    expect('few are listed', True, 0 < len(record['resources']) < 1000)
    expect('listed and omitted', count, len(record['resources']) + record['failures_omitted'])

    def counted():
        written = cluster.records(NODE, event='denial', principal='User:mallory')
        summaries = cluster.records(NODE, suppressed_event='denial', principal='User:mallory')
        return len(written) <= 20 and len(written) + sum(summary['count'] for summary in summaries) == count

    wait_until('each denial to be written or counted', HANG_SECONDS, counted)
    suppressed = metrics(cluster, NODE)['millrace_audit_events_suppressed_total{event="denial"}']
    expect(f'{suppressed} suppressed denials are nearly all', True, count - 20 <= suppressed < count)


def unwritable_file(cluster):
    with cluster.login('admin', ADMIN) as admin:
        create_topics(admin, 'before')
        active = int(only_change(cluster, 'CreateTopics', 'before')['server'].removeprefix('controller-'))
        path = cluster.path(f'audit-{active}')
        os.rename(path, path + '-aside')
        os.mkdir(path)
        expect('errors of the change that meets the failure', [0], create_topics(admin, 'delayed'))
        expect('errors of the next', [KAFKA_STORAGE_ERROR], create_topics(admin, 'refused'))
        samples = metrics(cluster, active)
        expect('stalled and refused', (1, 1),
               (samples['millrace_audit_stalled'], samples['millrace_audit_changes_refused_total']))
        wait_until('a copy in the log', HANG_SECONDS, lambda: 'audit_record_delayed' in cluster.read(f'log-{active}'))
        expect_in('millrace status', 'audit.log.file cannot be written',
                  cluster.run('-C', f'127.0.0.1:{cluster.port(active)}', 'status').stdout)
        os.rmdir(path)
        wait_until('the log to resume', HANG_SECONDS, lambda: metrics(cluster, active)['millrace_audit_stalled'] == 0)
        only_change(cluster, 'CreateTopics', 'delayed')
        expect('errors afterwards', [0], create_topics(admin, 'refused'))


def restarts(cluster):
    expect('exit code', 0, cluster.stop(NODE))
    cluster.start(NODE)
    cluster.stop(NODE, signal.SIGKILL)
    cluster.start(NODE)
    expect('previous runs', ['none', 'complete', 'incomplete'],
           [record['previous_run'] for record in cluster.records(NODE, event='audit_started')])
    for path, why in ((cluster.path(f'audit-{NODE}'), 'its own file'), (cluster.path('none/audit'), 'not found')):
        done = subprocess.run(cluster.words(NODE, 'audit.log.file=' + path), check=False, capture_output=True,
                              text=True, timeout=HANG_SECONDS)
        expect('exit code', 1, done.returncode)
        expect_in('the reason', why, done.stderr)
    done = subprocess.run([*cluster.words(NODE, 'audit.log.file=' + cluster.path('none/audit')), '--check-config'],
                          check=False, capture_output=True, text=True, timeout=HANG_SECONDS)
    expect_in('--check-config', 'audit.log.file: ', done.stderr)


def fair_parts(cluster):
    name = 'x' * 249

    def delete_records(connection):
        topics = [{'name': name, 'partitions': [{'partition_index': 0, 'offset': 0}]}]
        response = connection.ask('DeleteRecords', topics=topics, timeout_ms=30000)
        return response['topics'][0]['partitions'][0]['error_code']

    cluster.stop(NODE)
    cluster.settings += ['audit.log.file.bytes=262144', 'audit.log.backups=1']  # a part is 64 KiB
    cluster.start(NODE)
    with cluster.login('admin', ADMIN) as admin, cluster.login('alice', ALICE) as alice:
        create_topics(admin, name)
        admin.ask('CreateAcls', creations=[grant('alice', ACL_TOPIC, name, DELETE)])
        wait_until('DeleteRecords to succeed', HANG_SECONDS, lambda: delete_records(alice) == 0)
        errors = [delete_records(alice) for _ in range(160)]
        expect('the first errors', {0}, set(errors[:100]))
        expect_in('the last errors', POLICY_VIOLATION, errors[100:])
        expect('errors of a super user', {0}, {delete_records(admin) for _ in range(160)})


def unknown_outcome(cluster):
    with cluster.login() as member:
        create_topics(member, 'certain')
    active = int(only_change(cluster, 'CreateTopics', 'certain')['server'].removeprefix('controller-'))
    with cluster.login(server=active) as member:
        for controller in set(cluster.controllers) - {active}:
            cluster.stop(controller, signal.SIGKILL)
        expect('errors without a majority', [REQUEST_TIMED_OUT], create_topics(member, 'doubtful'))
    expect('outcome', 'unknown', only_change(cluster, 'CreateTopics', 'doubtful')['outcome'])


def no_secret(cluster):
    for path in glob.glob(cluster.path('audit-*')) + glob.glob(cluster.path('log-*')):
        for secret in (MEMBER_PASSWORD, ADMIN, ALICE, CANARY):
            expect(f'{path} has {secret}', False, secret in cluster.read(path))


def run(suite):
    directory = tempfile.mkdtemp(prefix='audit-', dir=BUILD)
    cluster = GuardedCluster(directory, 3)
    try:
        cluster.start()
        cluster.set_password('admin', ADMIN)
        cluster.set_password('alice', ALICE)
        for test in (authentications, metadata_changes, changes_on_the_node, denials, floods, unwritable_file,
                     a_reset_names_the_former_offsets, no_secret, restarts, fair_parts, unknown_outcome):
            suite.test(test.__name__.replace('_', ' '), test, cluster)
    finally:
        cluster.stop_all()
        shutil.rmtree(directory, ignore_errors=True)
