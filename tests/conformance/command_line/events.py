"""The cluster's history of changes, and the resets of offsets that it can undo."""
import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile

import clients
import wire
from api_client import Api
from cluster import MILLRACE, UP_SECONDS, Cluster, await_equal, wait_until
from guarded_cluster import ACL_TOPIC, DESCRIBE, NODE, GuardedCluster, grant
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, command, expect, expect_in

TOPIC_TOOL = 'org.apache.kafka.tools.TopicCommand'
GROUP_TOOL = 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand'
CANARY = 'canary-hidden-51c2'
CLUSTER_AUTHORIZATION_FAILED = 31


class Site:
    def __init__(self, cluster):
        self.cluster = cluster
        log = next(pathlib.Path(cluster.directory).glob('controller-*.log')).read_text()
        self.api = Api(int(re.search(r'event=http_listening .*port=(\d+)', log)[1]))

    def run(self, *words, text=''):
        return command([MILLRACE, '-b', self.cluster.bootstrap, *words], HANG_SECONDS, input=text)

    def events(self, *options):
        return json.loads(self.run('events', *options, '-o', 'json'))['events']

    def await_last(self, text, *options):
        await_equal('the last event', [text], lambda: [event['text'] for event in self.events(*options)
                                                      if event['principal']][-1:])

    def fill(self, topic, partitions, records):
        self.run('topic', 'create', topic, '-p', str(partitions))
        for partition in range(min(partitions, 3)):
            self.run('produce', topic, '-p', str(partition), text='x\n' * records)

    def offsets(self, group):
        rows = self.api.get('/group/offsets', id=group, limit=1000)['items']
        return {row['partition']: row['committed'] for row in rows if row['committed'] is not None}

    def reset(self, group, **body):
        return self.api.must('POST', '/group/offsets', body, id=group)

    def apply(self, group, **body):
        self.reset(group, **body, apply=True, previewed=previewed(self.reset(group, **body)))

    def await_undoable(self, group):
        wait_until('the reset in the history', HANG_SECONDS,
                   lambda: self.api.get('/group/last-reset', id=group)['undoable'])


def previewed(result):
    return [{name: item[name] for name in ('topic', 'partition', 'committed', 'new_offset')}
            for item in result['items']]


def changes_name_their_resources_and_former_values(site):
    site.fill('orders', 2, 10)
    for words, text in (
            ('topic set orders retention.ms=5000000 --yes',
             'the settings of topic orders changed: retention.ms from unset to 5000000'),
            ('topic set orders retention.ms=7000000 --yes',
             'the settings of topic orders changed: retention.ms from 5000000 to 7000000'),
            ('topic grow orders -p 3 --yes', 'topic orders grew from 2 to 3 partitions'),
            ('quota set user:alice producer_byte_rate=1000',
             'the quota of user alice changed: producer_byte_rate from unset to 1000'),
            ('quota set user:alice producer_byte_rate=2000',
             'the quota of user alice changed: producer_byte_rate from 1000 to 2000'),
            ('group seek billing orders --offsets 0=4 --yes',
             'group billing was reset in partition 0 of orders from no offset to offset 4'),
            ('topic trim orders -p 1 --before 3 --yes',
             'records of partition 1 of orders were deleted before offset 3'),
            ('group delete billing --yes', 'group billing was deleted'),
            ('topic delete orders --yes', 'topic orders was deleted')):
        site.run(*words.split())
        site.await_last(text)
    deleted = site.events('--topic', 'orders')[-1]
    expect('the deleted topic', (3, [('retention.ms', '7000000')]),
           (deleted['details'][0]['former_partitions'],
            [(config['name'], config['former']) for config in deleted['details'][0]['configs']]))
    expect('the kinds of the group', ['offsets_reset', 'group_deleted'],
           [event['kind'] for event in site.events('--group', 'billing')])
    expect('the events of a prefix', site.events('--topic', 'orders'), site.events('--topic', 'ord*'))
    expect('the events of an hour ago', [], site.events('--until', '1h'))
    expect('the events of the last hour', site.events('--topic', 'orders'),
           site.events('--topic', 'orders', '--from', '1h'))


def a_reset_applies_its_preview_once(site):
    site.fill('clicks', 1, 10)
    site.run('group', 'seek', 'counter', 'clicks', '--to', '5', '--yes')
    preview = site.reset('counter', to='latest')
    site.run('produce', 'clicks', text='x\n' * 1000)
    site.reset('counter', to='latest', apply=True, previewed=previewed(preview))
    expect('the offsets', {0: 10}, site.offsets('counter'))
    shift = {'to': 'shift', 'value': 10, 'apply': True,
             'previewed': previewed(site.reset('counter', to='shift', value=10))}
    for _ in range(2):
        site.reset('counter', **shift)
        expect('the offsets', {0: 20}, site.offsets('counter'))
    site.run('group', 'seek', 'counter', 'clicks', '--to', '7', '--yes')
    site.api.refuses(409, 'OFFSETS_CHANGED', 'POST', '/group/offsets', shift, id='counter')
    expect('the offsets', {0: 7}, site.offsets('counter'))


def an_undo_restores_the_former_state_or_is_refused(site):
    undo = {'to': 'undo', 'apply': True}
    site.fill('wide', 600, 100)
    site.run('group', 'seek', 'partial', 'wide', '--offsets', '1=40', '--yes')
    site.apply('partial', to='latest', topic='wide')
    expect('the partitions with offsets', 600, len(site.offsets('partial')))
    site.await_undoable('partial')
    site.apply('partial', to='undo')
    expect('the offsets', {1: 40}, site.offsets('partial'))

    site.run('group', 'seek', 'partial', 'wide', '--offsets', '1=70', '--yes')
    site.await_last('group partial was reset in partition 1 of wide from offset 40 to offset 70')
    site.run('topic', 'trim', 'wide', '-p', '1', '--before', '50', '--yes')
    item, = site.reset('partial', to='undo')['items']
    expect('an undo into deleted records', (40, 50, True),
           (item['wanted_offset'], item['new_offset'], bool(item['clamp'])))
    site.run('consume', 'wide', '--group', 'partial', '-e')
    site.api.refuses(409, 'OFFSETS_CHANGED', 'POST', '/group/offsets', undo, id='partial')

    site.run('group', 'delete', 'partial', '--yes')
    site.await_last('group partial was deleted')
    site.api.refuses(409, 'NO_RESET', 'POST', '/group/offsets', undo, id='partial')


def each_undo_goes_further_back_within_one_topic(site):
    site.fill('steps', 1, 100)
    for offset in ('50', '0', '100'):
        site.run('group', 'seek', 'walker', 'steps', '--offsets', '0=' + offset, '--yes')
    site.await_last('group walker was reset in partition 0 of steps from offset 0 to offset 100')
    for former, offset in ((100, 0), (0, 50)):
        site.apply('walker', to='undo')
        site.await_last(f'a reset of group walker was undone in partition 0 of steps from offset {former} to offset '
                        f'{offset}')
    site.await_undoable('walker')
    site.run('topic', 'delete', 'steps', '--yes')
    site.fill('steps', 1, 50)
    site.run('consume', 'steps', '--group', 'walker', '-e')
    site.api.refuses(409, 'NO_RESET', 'POST', '/group/offsets', {'to': 'undo'}, id='walker')


def only_the_first_commit_of_a_connection_may_be_a_reset(site):
    site.fill('cached', 1, 100)
    site.run('group', 'seek', 'cache', 'cached', '--to', '90', '--yes')
    for offsets in ((80, 70, 75, 60), (65, 50)):
        with wire.Connection(site.cluster.bootstrap) as connection:
            for offset in offsets:
                connection.ask('OffsetCommit', 2, group_id='cache', generation_id_or_member_epoch=-1, member_id='',
                               retention_time_ms=-1, topics=[{'name': 'cached', 'partitions': [
                                   {'partition_index': 0, 'committed_offset': offset, 'committed_metadata': ''}]}])
    site.run('group', 'seek', 'cache', 'cached', '--to', '1', '--yes')
    await_equal('the resets', [(None, 90), (90, 80), (50, 1)], lambda: [
        (event['details'][0].get('former_offset'), event['details'][0]['offset'])
        for event in site.events('--group', 'cache')])


def a_reset_of_a_queue_says_that_it_is_final(site):
    site.run('queue', 'create', 'jobs')
    site.run('produce', 'jobs', text='x\n')
    expect_in('the warning', 'cannot be undone', site.reset('jobs', to='earliest', topic='jobs')['warning'])
    done = subprocess.run([MILLRACE, '-b', site.cluster.bootstrap, 'queue', 'seek', 'jobs', '--to', 'end', '--dry-run'],
                          check=True, capture_output=True, text=True, timeout=HANG_SECONDS)
    expect_in("the command's warning", 'cannot be undone', done.stderr)
    site.reset('jobs', to='latest', topic='jobs', apply=True)
    site.await_last('share group jobs was reset in partition 0 of jobs from offset 0 to offset 1')
    site.api.refuses(409, 'NO_RESET', 'POST', '/group/offsets', {'to': 'undo'}, id='jobs')


def a_reset_without_controllers_is_recorded_later(site):
    site.fill('late', 1, 10)
    site.run('group', 'seek', 'patient', 'late', '--to', '2', '--yes')
    controller, = site.cluster.members('controller')
    site.cluster.kill('controller', controller)
    site.run('group', 'seek', 'patient', 'late', '--to', '8', '--yes')
    site.cluster.restart('controller', controller)
    site.await_last('group patient was reset in partition 0 of late from offset 2 to offset 8', '--group', 'patient')


def events_of(cluster, **login):
    done = cluster.run('events', '-o', 'json', **login)
    expect(f'the exit code ({done.stderr})', 0, done.returncode)
    return json.loads(done.stdout)['events']


def use_kafka_tools(cluster):
    config = pathlib.Path(cluster.path('java.conf'))
    config.write_text('security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config='
                      'org.apache.kafka.common.security.plain.PlainLoginModule required '
                      f'username="admin" password="{CANARY}";\n')
    server = ('--bootstrap-server', f'127.0.0.1:{cluster.port(NODE)}', '--command-config', str(config))
    runner = clients.ToolRunner()
    try:
        for tool, words in ((GROUP_TOOL, '--reset-offsets --group billing --topic secret --to-latest --execute'),
                            (TOPIC_TOOL, '--delete --topic orders')):
            code, output = runner.run(tool, *server, *words.split())
            expect(f'the exit code of {words} ({output[:1000]})', 0, code)
    finally:
        runner.stop()


def kafka_tools_are_remembered_after_a_restart(cluster):
    cluster.set_password('admin', CANARY)
    for topic in ('orders', 'secret'):
        cluster.run('topic', 'create', topic).check_returncode()
    use_kafka_tools(cluster)
    wait_until('the reset', HANG_SECONDS, lambda: any(event['kind'] == 'offsets_reset' for event in events_of(cluster)))
    before = [event for event in events_of(cluster) if event['principal'] == 'User:admin']
    expect('the changes', {'group billing was reset in partition 0 of secret from no offset to offset 0',
                           'topic orders was deleted'}, {event['text'] for event in before})
    for server in (NODE, *cluster.controllers):
        cluster.stop(server, signal.SIGKILL)
    cluster.start()
    cluster.await_http()
    expect('the changes after the restart', before,
           [event for event in events_of(cluster) if event['principal'] == 'User:admin'])
    expect('the table', True, bool(re.search(r'(?m)^\d{4}-\S+Z +admin +127\.0\.0\.1 +adminclient-\d+ +topic orders was '
                                             r'deleted$', cluster.run('events', '--by', 'admin').stdout)))
    deleted = next(event for event in before if event['kind'] == 'topic_deleted')
    api = Api(cluster.port(1, 1), 'admin', CANARY)
    await_equal("the console's event", [('User:admin', deleted['time_ms'])], lambda: [
        (row['user'], row['time'])
        for row in api.ask('GET', '/events', search='orders was deleted')[1].get('items', ())])


def a_user_sees_its_own_topics_and_no_secret(cluster):
    cluster.set_password('alice', CANARY)
    alice = {'user': 'alice', 'password': CANARY}
    expect('the events of a user without rights', [], events_of(cluster, **alice))
    with cluster.login() as connection:
        connection.ask('CreateAcls', creations=[grant('alice', ACL_TOPIC, 'orders', DESCRIBE)])
    await_equal('her events', [('topic_created', None), ('topic_deleted', None)], lambda: [
        (event['kind'], event['details']) for event in events_of(cluster, **alice) if event['principal']])
    await_equal('her events in the console', {'topic orders was created', 'topic orders was deleted'}, lambda: {
        row['text'] for row in Api(cluster.port(1, 1), 'alice', CANARY).get('/events')['items'] if row['user']})
    everything = json.dumps(events_of(cluster))
    for text in ('the password of user alice was set (SCRAM-SHA-512)',
                 'an ACL was created on Topic orders: Allow User:alice Describe (Literal)'):
        expect_in('the events', text, everything)
    expect('whether an event has the password', False, CANARY in everything)
    for server in (NODE, *cluster.controllers):
        with cluster.login('alice', CANARY, server) as connection:
            response = connection.ask('IncrementalAlterConfigs', 1, resources=[],
                                      events=[{'kind': 'topic_deleted', 'text': 'invented'}])
        expect('the error for a user who reports an event', [CLUSTER_AUTHORIZATION_FAILED],
               [result['error_code'] for result in response['responses']])


def events_expire():
    with tempfile.TemporaryDirectory(prefix='events-', dir=BUILD) as folder:
        cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        try:
            command([MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--controllers', '1', '--nodes', '1', '--port',
                     str(cluster_port()), '--set-controller', 'event.retention.ms=2000'], UP_SECONDS)
            site = Site(cluster)
            site.run('topic', 'create', 'brief')
            await_equal('the events of an idle cluster', [], site.events)
        finally:
            cluster.dev('down')


def run(suite):
    with tempfile.TemporaryDirectory(prefix='events-', dir=BUILD) as folder:
        cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        try:
            command([MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--controllers', '1', '--nodes', '1', '--port',
                     str(cluster_port())], UP_SECONDS)
            site = Site(cluster)
            for test in (changes_name_their_resources_and_former_values, a_reset_applies_its_preview_once,
                         an_undo_restores_the_former_state_or_is_refused, each_undo_goes_further_back_within_one_topic,
                         only_the_first_commit_of_a_connection_may_be_a_reset,
                         a_reset_of_a_queue_says_that_it_is_final, a_reset_without_controllers_is_recorded_later):
                suite.test(test.__name__, lambda test=test: test(site))
        finally:
            cluster.dev('down')
    with tempfile.TemporaryDirectory(prefix='events-', dir=BUILD) as folder:
        guarded = GuardedCluster(folder, 3)
        try:
            guarded.start()
            for test in (kafka_tools_are_remembered_after_a_restart, a_user_sees_its_own_topics_and_no_secret):
                suite.test(test.__name__, lambda test=test: test(guarded))
        finally:
            guarded.stop_all()
    suite.test(events_expire.__name__, events_expire)
