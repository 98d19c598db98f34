"""What the access matrix runs in: users, their ACLs and the resources that requests name. The same code prepares
Millrace and Apache Kafka, through the protocol alone.

ACLs are given for names that begin with `m-`. Names that begin with `x-` are reached only by a wildcard."""
import itertools
import time
import uuid

import batch
import wire
from suite import HANG_SECONDS, Failure, expect

OPERATIONS = {'All': 2, 'Read': 3, 'Write': 4, 'Create': 5, 'Delete': 6, 'Alter': 7, 'Describe': 8, 'ClusterAction': 9,
              'DescribeConfigs': 10, 'AlterConfigs': 11, 'IdempotentWrite': 12, 'CreateTokens': 13,
              'DescribeTokens': 14}
TYPES = {'Topic': 2, 'Group': 3, 'Cluster': 4, 'TransactionalId': 5, 'User': 7}
NAMES = {'Topic': ('m-topic', 'm-missing', 'm-scratch'),
         'Group': ('m-group', 'm-missing', 'm-scratch', 'm-consumer', 'm-streams', 'm-streams-described',
                   'm-share', 'm-share-empty'),
         'Cluster': ('kafka-cluster',), 'TransactionalId': ('m-txn', 'm-missing'), 'User': ('User:m-owner',)}
ANY, DENY, ALLOW, LITERAL, PREFIXED = 1, 2, 3, 3, 4
EVERY_ACL = {'resource_type_filter': ANY, 'resource_name_filter': None, 'pattern_type_filter': ANY,
             'principal_filter': None, 'host_filter': None, 'operation': ANY, 'permission_type': ANY}
MISSING_ID = uuid.UUID(int=0x1234567890abcdef1234567890abcdef)
TOPIC_AUTHORIZATION_FAILED = 29
# Errors of a partition or coordinator that is not ready yet.
TRANSIENT = {3, 5, 6, 14, 15, 16, 51, 100}
LONG_MS = 900000

# Each state of rights is a user of that name. `without-N` has all needed rights but the Nth.
REFUSED_STATES = ('none', 'describe', 'denied', 'other-host', 'without-1', 'without-2', 'without-3')
ALLOWED_STATES = ('exact', 'prefix', 'wildcard', 'own-host', 'all', 'super')
EVERYONE = 'everyone'
# Users with OAuth tokens, and the states whose outcomes they must have. Each is in the group of its name. The first is
# allowed by that group alone, and the second is denied by it despite its own ACLs.
GROUP_STATES = {'group-exact': 'exact', 'group-denied': 'denied'}
PASSWORD = 'access-matrix'
USERS = (*REFUSED_STATES, *ALLOWED_STATES, EVERYONE, 'marker', 'member')
JAAS = (f'org.apache.kafka.common.security.plain.PlainLoginModule required username="member" password="{PASSWORD}" '
        + ' '.join(f'user_{user}="{PASSWORD}"' for user in USERS) + ';')
SETTINGS = ('listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
            'sasl.enabled.mechanisms=PLAIN', 'sasl.mechanism.controller.protocol=PLAIN',
            f'listener.name.controller.plain.sasl.jaas.config={JAAS}',
            'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
            'delegation.token.secret.key=access-matrix-token-key-0123456789')
NODE_SETTINGS = (f'listener.name.plaintext.plain.sasl.jaas.config={JAAS}', 'sasl.mechanism.inter.broker.protocol=PLAIN',
                 'auto.create.topics.enable=true', 'offsets.topic.num.partitions=2',
                 'transaction.state.log.num.partitions=2', 'group.streams.initial.rebalance.delay.ms=0',
                 'share.coordinator.state.topic.num.partitions=2',
                 *(f'group.{kind}.{bound}session.timeout.ms={LONG_MS}'
                   for kind in ('consumer', 'share', 'streams') for bound in ('', 'max.')))


def acl(user, need, name, permission=ALLOW, host='*', pattern=LITERAL):
    """`need`: such as 'Read Topic'."""
    operation, kind = need.split()
    return {'resource_type': TYPES[kind], 'resource_name': name, 'resource_pattern_type': pattern,
            'principal': user if ':' in user else f'User:{user}', 'host': host, 'operation': OPERATIONS[operation],
            'permission_type': permission}


def literal(user, needs, **options):
    return [acl(user, need, name, **options) for need in needs for name in NAMES[need.split()[1]]]


def widened(user, needs, name, pattern=LITERAL):
    """The cluster has one name, and no pattern can stand for it."""
    return [acl(user, need, 'kafka-cluster') if need.endswith('Cluster') else
            acl(user, need, 'User:' + name if need.endswith('User') and pattern == PREFIXED else name, pattern=pattern)
            for need in needs]


def acls_of_states(needs):
    """The ACLs of all states but EVERYONE, whose ACLs would apply to the others too."""
    whole = sorted({'All ' + need.split()[1] for need in needs})
    acls = literal('describe', [f'Describe {kind}' for kind in TYPES if kind != 'User'])
    acls += widened('denied', whole, '*') + literal('denied', needs, permission=DENY)
    acls += literal('other-host', needs, host='192.0.2.1') + literal('own-host', needs, host='127.0.0.1')
    acls += literal('exact', needs) + literal('all', whole)
    acls += widened('prefix', needs, 'm-', PREFIXED) + widened('wildcard', needs, '*')
    acls += literal('Group:group-exact', needs)
    acls += widened('group-denied', whole, '*') + literal('Group:group-denied', needs, permission=DENY)
    for number, absent in enumerate(needs, 1):
        acls += literal(f'without-{number}', [need for need in needs if need != absent])
    return acls


def errors(value):
    """The error codes other than 0 anywhere in a response."""
    if isinstance(value, list):
        return {code for item in value for code in errors(item)}
    if not isinstance(value, dict):
        return set()
    return {code for name, item in value.items()
            for code in ({item} - {0} if name.endswith('error_code') else errors(item))}


def poll(what, test):
    """Like cluster.wait_until, for the hundreds of waits that take a few milliseconds."""
    end = time.monotonic() + HANG_SECONDS
    while not (found := test()):
        if time.monotonic() > end:
            raise Failure(f'{what}: not within {HANG_SECONDS} s')
        time.sleep(0.005)
    return found


class World:
    """`servers`: addresses by 'node', 'controller' and, if there is one, 'follower'."""

    def __init__(self, servers):
        self.servers = servers
        self.connections = {}
        self.bearers = {}  # the OAuth tokens of the users that have one
        self.numbers = itertools.count(1)
        self.ids = {}
        self.producer = {}
        self.token = None
        self.versions = {server: {api['api_key']: (api['min_version'], api['max_version'])
                                  for api in self.ask('super', server, 'ApiVersions', 3, client_software_name='test',
                                                      client_software_version='1')['api_keys']} for server in servers}

    def close(self):
        for connection in self.connections.values():
            connection.close()

    def connect(self, user, server='node'):
        connection = wire.Connection(self.servers[server])
        mechanism, message = (('OAUTHBEARER', f'n,,\1auth=Bearer {self.bearers[user]}\1\1') if user in self.bearers else
                              ('PLAIN', f'\0{user}\0{PASSWORD}'))
        expect('SaslHandshake', 0, connection.ask('SaslHandshake', 1, mechanism=mechanism)['error_code'])
        expect(f'authentication of {user}', 0,
               connection.ask('SaslAuthenticate', 2, auth_bytes=message.encode())['error_code'])
        return connection

    def ask(self, user, server, api, version, /, **values):
        if (user, server) not in self.connections:
            self.connections[user, server] = self.connect(user, server)
        try:
            return self.connections[user, server].ask(api, version, **values)
        except wire.Closed:
            self.connections.pop((user, server)).close()
            raise

    def admin(self, api, version, tolerated=(), /, **values):
        """A request of the super user, repeated until it succeeds."""
        def attempt():
            response = self.ask('super', 'node', api, version, **values)
            codes = errors(response) - set(tolerated)
            if codes - TRANSIENT:
                raise Failure(f'{api} of the super user: {response}')
            return None if codes else response
        return poll(api, attempt)

    def settle(self):
        """Returns when every server has applied the metadata changes so far: it has applied a later one."""
        name = f'marker-{next(self.numbers)}'
        self.admin('CreateAcls', 3, creations=[acl('marker', 'DescribeConfigs Topic', name)])
        resources = [{'resource_type': 2, 'resource_name': name, 'configuration_keys': None}]
        for server in self.servers:
            poll(f'an ACL at the {server}', lambda server=server: TOPIC_AUTHORIZATION_FAILED not in errors(
                self.ask('marker', server, 'DescribeConfigs', 4, resources=resources)))

    def set_acls(self, acls):
        self.admin('DeleteAcls', 3, filters=[EVERY_ACL])
        if acls:
            self.admin('CreateAcls', 3, creations=acls)
        self.settle()

    def topic_id(self, name):
        return self.ids.get(name, MISSING_ID)

    def create_topic(self, name, partitions=1):
        self.ids[name] = self.admin('CreateTopics', 7, topics=[
            {'name': name, 'num_partitions': partitions, 'replication_factor': 1}])['topics'][0]['topic_id']
        self.settle()

    def delete_topic(self, name):
        self.admin('DeleteTopics', 5, (3,), topic_names=[name], timeout_ms=LONG_MS)
        self.ids.pop(name, None)
        self.settle()

    def produce(self, name, partitions=1):
        self.admin('Produce', 9, acks=-1, timeout_ms=LONG_MS, topic_data=[{'name': name, 'partition_data': [
            {'index': index, 'records': batch.build([b'record'])} for index in range(partitions)]}])

    def offset(self, name, timestamp=-1):
        return self.admin('ListOffsets', 5, replica_id=-1, topics=[{'name': name, 'partitions': [
            {'timestamp': timestamp}]}])['topics'][0]['partitions'][0]['offset']

    def commit(self, group):
        self.admin('OffsetCommit', 8, group_id=group, topics=[
            {'name': name, 'partitions': [{'committed_offset': 0}]} for name in ('m-topic', 'x-topic')])

    def init_producer(self, transactional_id='m-txn'):
        response = self.admin('InitProducerId', 2, transactional_id=transactional_id, transaction_timeout_ms=LONG_MS)
        self.producer = {'transactional_id': transactional_id, 'producer_id': response['producer_id'],
                         'producer_epoch': response['producer_epoch']}

    def populate(self):
        for name in ('m-topic', 'x-topic'):
            self.create_topic(name)
            self.produce(name)
        for key_type in (0, 1):
            self.admin('FindCoordinator', 3, key='m-group', key_type=key_type)
        for side in 'mx':
            self.commit(f'{side}-group')
            self.init_producer(f'{side}-txn')

    def links(self, user='super', server='node'):
        response = self.ask(user, server, 'DescribeCluster', 1, endpoint_type=1 if server == 'node' else 2,
                            mirror_query=[{'stored': True}])
        return [link for report in response.get('mirror_report') or [] for link in report['links']]

    def state(self):
        """Everything that a request of the matrix can change."""
        self.settle()
        topics = self.admin('Metadata', 12, topics=None)['topics']
        configs = [{'resource_type': kind, 'resource_name': name, 'configuration_keys': None}
                   for kind, name in ((2, 'm-topic'), (4, ''), (32, 'm-group'))]
        groups = sorted(group['group_id'] for group in self.admin('ListGroups', 4)['groups'])
        transaction = self.admin('DescribeTransactions', 0, transactional_ids=['m-txn'])['transaction_states'][0]
        shares = self.admin('DescribeShareGroupOffsets', 0, groups=[{'group_id': 'm-share-empty', 'topics': None}])
        partition = [{'name': 'm-topic', 'partition_indexes': [0]}]
        return {
            'topics': sorted((topic['name'], topic['topic_id'], len(topic['partitions'])) for topic in topics),
            'offsets': [self.offset('m-topic', timestamp) for timestamp in (-2, -1)],
            'configs': sorted((result['resource_name'], config['name'], config['value'] or '') for result in
                              self.admin('DescribeConfigs', 4, resources=configs)['results']
                              for config in result['configs']),
            'groups': groups,
            'commits': self.admin('OffsetFetch', 8, (88,), require_stable=True,
                                  groups=[{'group_id': 'm-group', 'topics': partition}])['groups'],
            'share offsets': [(topic['topic_name'], row['start_offset']) for topic in shares['groups'][0]['topics']
                              for row in topic['partitions']],
            'transaction': [transaction[name] for name in ('producer_epoch', 'transaction_state', 'topics')],
            'acls': self.admin('DescribeAcls', 3, **EVERY_ACL | {'principal_filter': 'User:m-owner'})['resources'],
            'users': self.admin('DescribeUserScramCredentials', 0, users=None)['results'],
            'quotas': self.admin('DescribeClientQuotas', 1)['entries'],
            'mirror links': self.links(),
            'tokens': sorted(token['token_id'] for token in
                             self.admin('DescribeDelegationToken', 3, (61,), owners=None)['tokens']),
        }
