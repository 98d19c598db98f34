"""Work that a node does later for a user stays subject to that user's rights and quotas."""
import subprocess
import tempfile
from typing import Any

import batch
from access_revocations import Session
from access_world import LONG_MS, PASSWORD, TOPIC_AUTHORIZATION_FAILED, World, acl, errors, poll
from cluster import MILLRACE
from suite import HANG_SECONDS, expect

GROUP_AUTHORIZATION_FAILED, UNKNOWN_TOPIC = 30, 3
GROUP_RESOURCE, SET, DELETE = 32, 0, 1
REJECT = 3
NOTICE = 'User:exact may no longer write to dlq.shared'
TOPIC_KEY = 'errors.deadletterqueue.topic.name'


def set_quota(world: World, key: str, value: float | None) -> None:
    world.admin('AlterClientQuotas', 1, entries=[{
        'entity': [{'entity_type': 'user', 'entity_name': 'exact'}],
        'ops': [{'key': key, 'value': value or 0, 'remove': value is None}]}])
    world.settle()


def a_waiting_fetch_loses_its_right(world: World, partitions: int) -> None:
    name = f'm-waiting-{partitions}'
    session = Session(world, name, partitions, 12)
    connection = world.connections['exact', 'node']
    connection.send('Fetch', 12, session_id=session.session_id, session_epoch=session.epoch, max_wait_ms=LONG_MS,
                    min_bytes=1)
    world.set_acls([])
    world.produce(name, partitions)
    expect('errors and records', {(TOPIC_AUTHORIZATION_FAILED, False)},
           {(row['error_code'], bool(row['records']))
            for topic in connection.receive()['responses'] for row in topic['partitions']})


def a_waiting_fetch_runs_into_debt(world: World, partitions: int) -> None:
    name = f'm-indebted-{partitions}'
    session = Session(world, name, partitions, 12)
    connection = world.connections.pop(('exact', 'node'))
    set_quota(world, 'consumer_byte_rate', 1 + partitions // 40)
    try:
        with connection, world.connect('exact') as other:
            connection.send('Fetch', 12, session_id=session.session_id, session_epoch=session.epoch,
                            max_wait_ms=LONG_MS, min_bytes=1)
            world.settle()
            response = other.ask('Fetch', 12, topics=[{'topic': name, 'partitions': [{'partition_max_bytes': 1000}]}])
            expect('the other connection is in debt', True, response['throttle_time_ms'] > 0)
            world.produce(name, partitions)
            expect('records', {False},
                   {bool(row['records']) for topic in connection.receive()['responses'] for row in topic['partitions']})
    finally:
        set_quota(world, 'consumer_byte_rate', None)


def a_waiting_join_loses_its_right(world: World) -> None:
    join = {'group_id': 'm-waiting', 'session_timeout_ms': LONG_MS, 'rebalance_timeout_ms': LONG_MS,
            'protocol_type': 'test', 'protocols': [{'name': 'test', 'metadata': b''}]}
    world.set_acls([acl('exact', 'Read Group', 'm-waiting')])
    first = world.admin('JoinGroup', 3, **join)['member_id']
    with world.connect('exact') as connection:
        connection.send('JoinGroup', 3, **join)
        poll('the second member', lambda: len(
            world.admin('DescribeGroups', 0, groups=['m-waiting'])['groups'][0]['members']) > 1)
        world.set_acls([])
        world.admin('JoinGroup', 3, **join, member_id=first)
        response = connection.receive()
    expect('error and generation', (GROUP_AUTHORIZATION_FAILED, -1),
           (response['error_code'], response['generation_id']))


def automatic_topics_are_charged(world: World) -> None:
    def exists(name: str, user: str = 'super') -> bool:
        with world.connect(user) as connection:
            return UNKNOWN_TOPIC not in errors(connection.ask(
                'Metadata', 9, topics=[{'name': name}], allow_auto_topic_creation=user != 'super'))

    world.set_acls([acl(user, 'All ' + kind, '*') for user in ('exact', 'all') for kind in ('Topic', 'Group')])
    world.create_topic('m-charged-source')
    set_quota(world, 'controller_mutation_rate', 0.0001)
    poll('the topic that uses up the quota', lambda: exists('m-charged-first', 'exact'))
    exists('m-charged-second', 'exact')
    with world.connect('exact') as connection:
        expect('error of the heartbeat', 0, connection.ask(
            'StreamsGroupHeartbeat', 0, group_id='m-charged', member_id='member', rebalance_timeout_ms=LONG_MS,
            process_id='process', active_tasks=[], standby_tasks=[], warmup_tasks=[], topology={'subtopologies': [{
                'subtopology_id': '0', 'source_topics': ['m-charged-source'],
                'state_changelog_topics': [{'name': 'm-charged-changelog'}]}]})['error_code'])
    # The controller decides a node's requests in order.
    poll("another user's topic", lambda: exists('m-charged-other', 'all'))
    expect('topics beyond the quota', [False, False], [exists('m-charged-second'), exists('m-charged-changelog')])
    set_quota(world, 'controller_mutation_rate', None)


class Queue:
    """A share group, a topic of the same name, and a dead-letter topic that the user `exact` has named."""

    def __init__(self, world: World, name: str, target: str = '') -> None:
        self.world, self.name, self.target, self.epoch = world, name, target or f'dlq.{name}', 0
        self.member = {'group_id': name, 'member_id': 'AAAAAAAAAAAAAAAAAAAABw'}
        self.may_configure = acl('exact', 'AlterConfigs Group', name)
        self.may_write = acl('exact', 'Write Topic', self.target)
        world.create_topic(name)
        world.admin('CreateTopics', 7, topics=[{
            'name': self.target, 'num_partitions': 1, 'replication_factor': 1,
            'configs': [{'name': 'errors.deadletterqueue.group.enable', 'value': 'true'}]}])
        world.set_acls([self.may_configure, self.may_write])
        self.configure('exact', {TOPIC_KEY: self.target, 'share.auto.offset.reset': 'earliest',
                                 'errors.deadletterqueue.copy.record.enable': 'true'})
        poll('an assignment', lambda: (world.admin('ShareGroupHeartbeat', 1, **self.member, subscribed_topic_names=[
            name])['assignment'] or {}).get('topic_partitions'))

    def configure(self, user: str, configs: dict[str, str | None]) -> None:
        expect('errors of the change', set(), errors(self.world.ask(
            user, 'node', 'IncrementalAlterConfigs', 1, resources=[{
                'resource_type': GROUP_RESOURCE, 'resource_name': self.name, 'configs': [
                    {'name': key, 'value': value, 'config_operation': DELETE if value is None else SET}
                    for key, value in configs.items()]}])))
        self.world.settle()

    def ask(self, api: str, batches: list[dict[str, Any]], **values: int) -> list[dict[str, Any]]:
        topics = [{'topic_id': self.world.ids[self.name], 'partitions': [{'acknowledgement_batches': batches}]}]
        response = self.world.ask('super', 'node', api, 1, **self.member, share_session_epoch=self.epoch,
                                  topics=topics, **values)
        self.epoch += 1
        return [row for topic in response['responses'] for row in topic['partitions']]

    def reject(self, value: bytes) -> None:
        self.world.admin('Produce', 9, acks=-1, timeout_ms=LONG_MS, topic_data=[
            {'name': self.name, 'partition_data': [{'records': batch.build([value])}]}])
        offset = poll('the record', lambda: [
            run for row in self.ask('ShareFetch', [], max_wait_ms=200, min_bytes=1, max_records=1, batch_size=1)
            for run in row['acquired_records']])[0]['first_offset']
        expect('errors of the rejection', set(), errors(self.ask('ShareAcknowledge', [
            {'first_offset': offset, 'last_offset': offset, 'acknowledge_types': [REJECT]}])))

    def await_letters(self, count: int) -> None:
        poll(f'{count} dead letters', lambda: self.world.offset(self.target) == count)


def millrace(world: World, line: str) -> str:
    with tempfile.NamedTemporaryFile('w', encoding='utf-8') as login:
        login.write('security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=super\n'
                    f'sasl.password={PASSWORD}\n')
        login.flush()
        return subprocess.run([MILLRACE, *line.split(), '--bootstrap', world.servers['node'], '-X',
                               '@' + login.name], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              stdin=subprocess.DEVNULL, timeout=HANG_SECONDS, check=False).stdout


def dead_letters_wait_for_their_owners_right(world: World) -> None:
    queue = Queue(world, 'm-revoked', 'dlq.shared')
    for line, warns in (('acl rm exact --dry-run', True), ('acl add * Write topic:dlq.* --deny --dry-run', True),
                        ('user delete exact', True), ('user delete other', False),
                        ('acl add exact Read topic:dlq.* --deny --dry-run', False)):
        expect(f'{line} warns', warns, 'queue m-revoked writes dead letters to dlq.shared' in millrace(world, line))
    world.set_acls([queue.may_configure])
    queue.configure('exact', {'errors.deadletterqueue.topic.owner': None})
    queue.reject(b'first')
    expect('status names the cause', True, NOTICE in millrace(world, 'status'))
    expect('dead letters without the right', 0, world.offset(queue.target))
    world.set_acls([queue.may_write])
    queue.await_letters(1)
    world.set_acls([])
    queue.reject(b'second')
    queue.configure('super', {TOPIC_KEY: queue.target})
    queue.await_letters(2)
    expect('status names the cause', False, NOTICE in millrace(world, 'status'))


def a_queue_outlives_its_creator(world: World) -> None:
    queue = Queue(world, 'm-left')
    expect('a warning', False, 'm-left writes' in millrace(world, 'acl rm exact --dry-run'))
    world.set_acls([])
    queue.reject(b'first')
    queue.await_letters(1)
    expect('status names the queue', False, 'm-left' in millrace(world, 'status'))


def dead_letters_are_charged(world: World) -> None:
    queue = Queue(world, 'm-metered')
    set_quota(world, 'producer_byte_rate', 1000)
    produce = {'acks': 1, 'timeout_ms': LONG_MS,
               'topic_data': [{'name': queue.target, 'partition_data': [{'records': batch.build([b'small'])}]}]}
    with world.connect('exact') as connection:
        connection.ask('Produce', 9, **produce)  # a connection's first request would wait for the whole debt
        queue.reject(b'x' * 500000)
        queue.await_letters(2)
        response = connection.ask('Produce', 9, **produce)
    expect("the owner's own producer is throttled", True, response['throttle_time_ms'] > 100000)
    set_quota(world, 'producer_byte_rate', None)
    queue.reject(b'after the quota was removed')
    queue.await_letters(4)


def run(suite: Any, world: World) -> None:
    for partitions in (2, 40):
        suite.test(f'a waiting fetch of {partitions} partitions loses its right', a_waiting_fetch_loses_its_right,
                   world, partitions)
        suite.test(f'a waiting fetch of {partitions} partitions runs into debt', a_waiting_fetch_runs_into_debt,
                   world, partitions)
    for test in (a_waiting_join_loses_its_right, automatic_topics_are_charged,
                 dead_letters_wait_for_their_owners_right, a_queue_outlives_its_creator, dead_letters_are_charged):
        suite.test(test.__name__.replace('_', ' '), test, world)
