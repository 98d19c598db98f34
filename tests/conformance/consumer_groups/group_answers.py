"""What a coordinator answers to odd requests. The expected codes are those of Kafka 4.3.1, which passes this too."""
import topics
import wire
from cluster import wait_until
from suite import HANG_SECONDS, expect
from trap_support import Topic

NO_MEMBER = {'generation_id_or_member_epoch': -1, 'member_id': ''}
GROUP = 32  # as a resource that has settings
UNAVAILABLE = {14, 15, 16}  # it is loading, or another node has just taken over


def errors(answer):
    """All codes in an answer, each once."""
    if isinstance(answer, dict):
        return set().union({answer['error_code']} if 'error_code' in answer else (), *map(errors, answer.values()))
    return set().union(*map(errors, answer)) if isinstance(answer, list) else set()


class Group:
    """A group without members yet, and a way to ask its coordinator."""

    def __init__(self, suite, topic):
        self.bootstrap = topics.first(suite.cluster.bootstrap)
        self.name = topic
        self.topic = topic

    def ask(self, name, version, **values):
        values = values if name.endswith('Groups') else {'group_id': self.name, **values}

        def answered():
            with wire.Connection(self.bootstrap) as connection:
                found = connection.ask('FindCoordinator', 3, key=self.name, key_type=0)
            if found['error_code'] != 0:
                return None
            with wire.Connection(f"{found['host']}:{found['port']}") as connection:
                answer = connection.ask(name, version, **values)
            return None if errors(answer) & UNAVAILABLE else answer
        return wait_until(f'an answer to {name}', HANG_SECONDS, answered)

    def codes(self, what, expected, name, version, **values):
        expect(what, set(expected), errors(self.ask(name, version, **values)))

    def join(self, version=9, **values):
        return {'name': 'JoinGroup', 'version': version, 'session_timeout_ms': 60000, 'rebalance_timeout_ms': 60000,
                'member_id': '', 'protocol_type': 'consumer', 'protocols': [{'name': 'range', 'metadata': b''}],
                **values}

    def commit(self, partition=0, metadata=None, **values):
        row = {'partition_index': partition, 'committed_offset': 7, 'committed_metadata': metadata}
        return {'name': 'OffsetCommit', 'version': 8, 'topics': [{'name': self.topic, 'partitions': [row]}], **values}


def refused_joins(group):
    group.codes('without a group', {24}, **group.join(group_id=''))
    group.codes('a short session', {26}, **group.join(session_timeout_ms=10))
    group.codes('a long session', {26}, **group.join(session_timeout_ms=99999999))
    group.codes('an unknown member', {25}, **group.join(member_id='x'))
    group.codes('no protocol', {23}, **group.join(protocols=[]))
    group.codes('no type', {23}, **group.join(protocol_type=''))


def member_requests(group, member, generation):
    """Of a member whose group waits for its assignments, then has them."""
    me = {'member_id': member, 'generation_id': generation}
    range_ = {'protocol_type': 'consumer', 'protocol_name': 'range'}
    mine = {'member_id': member, 'generation_id_or_member_epoch': generation}
    group.codes('another protocol', {23}, **group.join(protocols=[{'name': 'odd', 'metadata': b''}]))
    group.codes('a commit too early', {27}, **group.commit(**mine))
    group.codes('no protocol in v5', {23}, 'SyncGroup', 5, **me, assignments=[])
    group.codes('another generation', {22}, 'SyncGroup', 5, **{**me, **range_, 'generation_id': 9}, assignments=[])
    group.codes('an unknown member syncs', {25}, 'SyncGroup', 5, **{**me, **range_, 'member_id': 'x'}, assignments=[])
    group.codes('sync', {0}, 'SyncGroup', 5, **me, **range_, assignments=[{'member_id': member, 'assignment': b'a'}])
    group.codes('heartbeat', {0}, 'Heartbeat', 4, **me)
    group.codes('heartbeat of another generation', {22}, 'Heartbeat', 4, **{**me, 'generation_id': 9})
    group.codes('heartbeat of a stranger', {25}, 'Heartbeat', 4, **{**me, 'member_id': 'x'})
    group.codes('heartbeat of an instance', {25}, 'Heartbeat', 4, **me, group_instance_id='i')
    group.codes('commit', {0}, **group.commit(**mine))
    group.codes('no such partition', {3}, **group.commit(9, **mine))
    group.codes('much metadata', {12}, **group.commit(metadata='x' * 4097, **mine))
    group.codes('a commit from outside', {25}, **group.commit(**NO_MEMBER))
    group.codes('a group with members', {68}, 'DeleteGroups', 2, groups_names=[group.name])
    group.codes('leave', {0}, 'LeaveGroup', 5, members=[{'member_id': member}])


def answers(suite):
    with Topic(suite) as topic:
        group = Group(suite, topic.name)
        refused_joins(group)
        member = group.ask(**group.join())['member_id']
        member_requests(group, member, group.ask(**group.join(member_id=member))['generation_id'])
        group.codes('a left member', {25}, 'Heartbeat', 4, member_id=member, generation_id=1)
        group.codes('a commit to an empty group', {0}, **group.commit(**NO_MEMBER))
        row = {'name': topic.name, 'partitions': [{'partition_index': 0}]}
        group.codes('delete an offset', {0}, 'OffsetDelete', 0, topics=[row])
        group.codes('delete', {0}, 'DeleteGroups', 2, groups_names=[group.name])
        group.codes('delete again', {69}, 'DeleteGroups', 2, groups_names=[group.name])
        group.codes('an unknown assignor', {112}, 'ConsumerGroupHeartbeat', 1, member_id='A' * 22, member_epoch=0,
                    rebalance_timeout_ms=60000, subscribed_topic_names=[topic.name], server_assignor='x',
                    topic_partitions=[])
        group.codes('a commit of nothing', set(), 'OffsetCommit', 8, topics=[], **NO_MEMBER)
        for version, error in ((5, 0), (6, 69)):
            gone = group.ask('DescribeGroups', version, groups=[group.name], include_authorized_operations=True)
            expect(f'a group that is gone, in version {version}', (error, 'Dead', error == 0),
                   (gone['groups'][0]['error_code'], gone['groups'][0]['group_state'],
                    gone['groups'][0]['authorized_operations'] > 0))


def limits(suite):
    """Each resource of a request has a result of its own."""
    wishes = {'short': ('consumer.session.timeout.ms', '1000'), 'right': ('consumer.session.timeout.ms', '50000'),
              'many': ('streams.num.standby.replicas', '5')}
    with Topic(suite) as topic, wire.Connection(topics.first(suite.cluster.bootstrap)) as connection:
        for names in (list(wishes), ['short']):
            answer = connection.ask('IncrementalAlterConfigs', resources=[
                {'resource_type': GROUP, 'resource_name': topic.name + name,
                 'configs': [{'name': wishes[name][0], 'config_operation': 0, 'value': wishes[name][1]}]}
                for name in names])
            results = {row['resource_name'].removeprefix(topic.name): row for row in answer['responses']}
            expect('errors', {name: 0 if name == 'right' else 40 for name in names},
                   {name: row['error_code'] for name, row in results.items()})
            expect('the reason', 'consumer.session.timeout.ms must be greater than or equal to '
                   'group.consumer.min.session.timeout.ms', results['short']['error_message'])
