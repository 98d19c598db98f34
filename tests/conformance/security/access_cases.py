"""The requests of the access matrix. Every API that a node or a controller lists must have a case here."""
import dataclasses
import uuid
from collections.abc import Callable

import batch
from access_world import EVERY_ACL, LONG_MS, MISSING_ID, World, acl, poll

CASES = []
TOPIC, MISSING, SCRATCH, MIXED = ['m-topic'], ['m-missing'], ['m-scratch'], ['x-topic', 'm-topic']
NO_BROKER = 999
METADATA_TOPIC = '__cluster_metadata'


@dataclasses.dataclass
class Case:
    api: str
    name: str
    needs: tuple                    # the least rights with which Kafka serves the request, such as 'Read Topic'
    request: Callable               # of the World: the fields of all versions
    versions: tuple = (0, 99)       # of which the oldest and the newest that a server has are sent
    before: Callable | None = None  # of the World: prepares the resources anew
    writes: bool = False            # World.state changes if, and only if, the request is allowed
    listing: bool = False           # the response also lists what other cases leave behind, which is ignored
    by_id: bool = False             # it matters whether the response reveals the topic's name
    members: bool = False           # Millrace reserves the request for cluster members
    only: str = ''                  # 'node' or 'controller', if the other serves something else under this API
    unrecorded: str = ''            # the outcome with its one right on the cluster, if access_kafka.txt lacks it


def case(api, name, needs, request, **options):
    CASES.append(Case(api, name, tuple(needs.split(', ')) if needs else (),
                      request if callable(request) else lambda _: request, **options))


def variants(api, needs, request, existing='topic', writes=False, **options):
    """Cases for an existing resource, a missing one, and an allowed next to a forbidden one in one request."""
    for name, names in (('existing', [f'm-{existing}']), ('missing', MISSING),
                        ('mixed', [f'x-{existing}', f'm-{existing}'])):
        case(api, name, needs, lambda world, names=names: request(world, names), writes=writes and name == 'existing',
             **options)


def topics(world, names, **fields):
    """For APIs that name topics in old versions and use their ids in new ones."""
    return [{'name': name, 'topic_id': world.topic_id(name), **fields} for name in names]


def named(names, key='name', **fields):
    return [{key: name, **fields} for name in names]


# --- records ---

def produce(world, names, records=None):
    return {'acks': -1, 'timeout_ms': LONG_MS, 'topic_data': topics(
        world, names, partition_data=[{'records': records or batch.build([b'record'])}])}


def fetch(world, names):
    return {'topics': [{'topic': name, 'topic_id': world.topic_id(name), 'partitions': [
        {'fetch_offset': world.offset(name, -2) if name in world.ids else 0, 'partition_max_bytes': 1000}]}
                       for name in names]}


def begin(world):
    world.init_producer()
    world.admin('AddPartitionsToTxn', 3, **add_partitions(world, TOPIC))


def add_partitions(world, names):
    return {f'v3_and_below_{key}': value
            for key, value in (world.producer | {'topics': named(names, partitions=[0])}).items()}


variants('Produce', 'Write Topic', produce, writes=True)
case('Produce', 'transactional', 'Write TransactionalId, Write Topic',
     lambda w: produce(w, TOPIC, batch.build([b'record'], producer_id=w.producer['producer_id'], attributes=0x10,
                                             epoch=w.producer['producer_epoch'], sequence=0))
     | {'transactional_id': 'm-txn'}, before=begin, writes=True)
variants('Fetch', 'Read Topic', fetch, only='node')
case('Fetch', 'replica', 'ClusterAction Cluster',
     lambda w: fetch(w, TOPIC) | {'replica_id': NO_BROKER, 'replica_state': {'replica_id': NO_BROKER}}, members=True,
     only='node')
variants('ListOffsets', 'Describe Topic',
         lambda _, names: {'replica_id': -1, 'topics': named(names, partitions=[{'timestamp': -1}])})
variants('OffsetForLeaderEpoch', 'Describe Topic', lambda _, names: {'topics': named(names, 'topic', partitions=[{}])})
case('OffsetForLeaderEpoch', 'cluster', 'ClusterAction Cluster', {'topics': named(TOPIC, 'topic', partitions=[{}])})
variants('DeleteRecords', 'Delete Topic', lambda _, names: {'timeout_ms': LONG_MS, 'topics': [
    {'name': name, 'partitions': [{'offset': 0 if name == 'x-topic' else -1}]} for name in names]},
         before=lambda w: w.produce('m-topic'), writes=True)
variants('DescribeProducers', 'Read Topic', lambda _, names: {'topics': named(names, partition_indexes=[0])})


# --- topics ---

def no_scratch(world):
    world.delete_topic('m-scratch')


def new_scratch(world):
    world.delete_topic('m-scratch')
    world.create_topic('m-scratch')


def create_topics(names):
    return {'topics': named(names, num_partitions=1, replication_factor=1)}


def delete_topics(names):
    return {'topics': named(names), 'topic_names': names, 'timeout_ms': LONG_MS}


NO_CREATION = {'allow_auto_topic_creation': False}
variants('Metadata', 'Describe Topic', lambda _, names: NO_CREATION | {'topics': named(names)}, versions=(4, 99))
case('Metadata', 'oldest', 'Describe Topic', {'topics': named(MIXED)}, versions=(0, 3))
case('Metadata', 'all', 'Describe Topic', {'topics': None}, versions=(1, 99), listing=True)
for title, wanted in (('id', TOPIC), ('missing-id', MISSING), ('mixed-ids', MIXED)):
    case('Metadata', title, 'Describe Topic', lambda w, names=wanted: NO_CREATION | {'topics': [
        {'name': None, 'topic_id': w.topic_id(name)} for name in names]}, versions=(12, 99), by_id=True)
case('Metadata', 'operations', 'Read Topic, Alter Cluster', NO_CREATION | {
    'topics': named(MIXED), 'include_topic_authorized_operations': True,
    'include_cluster_authorized_operations': True}, versions=(8, 99))
for title, right in (('create', 'Create Topic'), ('create-cluster', 'Create Cluster')):
    case('Metadata', title, f'Describe Topic, {right}', {'topics': named(SCRATCH)}, versions=(12, 12),
         before=no_scratch, writes=True)
    case('CreateTopics', title, right, create_topics(SCRATCH), before=no_scratch, writes=True)
case('CreateTopics', 'configs', 'Create Topic, DescribeConfigs Topic', create_topics(MISSING) | {'validate_only': True})
case('CreateTopics', 'mixed', 'Create Topic', create_topics(MIXED))
variants('DescribeTopicPartitions', 'Describe Topic', lambda _, names: {'topics': named(names)})
case('DescribeTopicPartitions', 'all', 'Write Topic', {}, listing=True)
case('DeleteTopics', 'existing', 'Delete Topic', delete_topics(SCRATCH), before=new_scratch, writes=True)
case('DeleteTopics', 'missing', 'Delete Topic', delete_topics(['x-missing', 'm-missing']))
case('DeleteTopics', 'cluster', 'Delete Cluster', delete_topics(MISSING))
for title, wanted in (('id', 'm-scratch'), ('missing-id', 'm-missing')):
    case('DeleteTopics', title, 'Delete Topic', lambda w, name=wanted: {
        'topics': [{'topic_id': w.topic_id(name)}], 'timeout_ms': LONG_MS}, versions=(6, 99), by_id=True,
         before=new_scratch if title == 'id' else None, writes=title == 'id')
case('CreatePartitions', 'existing', 'Alter Topic', {
    'topics': named(SCRATCH, count=2, assignments=None), 'timeout_ms': LONG_MS}, versions=(3, 99), before=new_scratch,
     writes=True)
case('CreatePartitions', 'mixed', 'Alter Topic', {
    'topics': named(MIXED + MISSING, count=2, assignments=None), 'timeout_ms': LONG_MS, 'validate_only': True})


# --- groups ---

def commit(world, names):
    return {'group_id': 'm-group', 'topics': topics(world, names,
                                                    partitions=[{'committed_offset': next(world.numbers)}])}


def offset_fetch(world, names, groups=('m-group',)):
    return {'group_id': groups[0], 'topics': names and named(names, partition_indexes=[0]),
            'groups': named(groups, 'group_id', topics=names and topics(world, names, partition_indexes=[0]))}


def consumer_join(names, group='m-consumer'):
    return {'group_id': group, 'member_id': 'member', 'rebalance_timeout_ms': LONG_MS,
            'subscribed_topic_names': names, 'topic_partitions': []}


def streams_join(source, group='m-streams'):
    return {'group_id': group, 'member_id': 'member', 'rebalance_timeout_ms': LONG_MS, 'process_id': 'process',
            'active_tasks': [], 'standby_tasks': [], 'warmup_tasks': [],
            'topology': {'subtopologies': [{'subtopology_id': '0', 'source_topics': source}]}}


def no_streams_group(world):
    """A group keeps the topology of its first member."""
    world.admin('StreamsGroupHeartbeat', 0, (25, 69), group_id='m-streams', member_id='member', member_epoch=-1)
    world.admin('DeleteGroups', 2, (69,), groups_names=['m-streams'])


def fresh_commits(world):
    """Also ends the open transaction, whose offsets would be pending."""
    world.init_producer()
    world.commit('m-group')


GROUP_AND_TOPIC = 'Read Group, Read Topic'
variants('OffsetCommit', GROUP_AND_TOPIC, commit, before=fresh_commits, writes=True)
variants('OffsetFetch', 'Describe Group, Describe Topic', offset_fetch)
case('OffsetFetch', 'all', 'Describe Group, Describe Topic', lambda w: offset_fetch(w, None), versions=(2, 99),
     before=lambda w: w.commit('m-group'))
case('OffsetFetch', 'groups', 'Describe Group, Describe Topic',
     lambda w: offset_fetch(w, TOPIC, ('x-group', 'm-group', 'm-missing')), versions=(8, 99))
variants('OffsetDelete', 'Delete Group, Read Topic',
         lambda _, names: {'group_id': 'm-group', 'topics': named(names, partitions=[{}])}, before=fresh_commits,
         writes=True)
variants('FindCoordinator', 'Describe Group', lambda _, names: {'key': names[0], 'coordinator_keys': names}, 'group')
case('FindCoordinator', 'transaction', 'Describe TransactionalId',
     {'key': 'm-txn', 'key_type': 1, 'coordinator_keys': ['x-txn', 'm-txn']}, versions=(1, 99))
for title, wanted in (('existing', 'm-group'), ('missing', 'm-missing')):
    stranger = {'group_id': wanted, 'member_id': 'stranger'}
    case('JoinGroup', title, 'Read Group', stranger | {
        'session_timeout_ms': 30000, 'protocol_type': 'consumer', 'protocols': [{'name': 'range'}]})
    case('SyncGroup', title, 'Read Group', stranger | {'protocol_type': 'consumer', 'protocol_name': 'range'})
    case('Heartbeat', title, 'Read Group', stranger)
    case('LeaveGroup', title, 'Read Group', stranger | {'members': [{'member_id': 'stranger'}]})
variants('DescribeGroups', 'Describe Group', lambda _, names: {'groups': names}, 'group')
case('DescribeGroups', 'operations', 'Read Group',
     {'groups': ['x-group', 'm-group'], 'include_authorized_operations': True}, versions=(3, 99))
case('ListGroups', 'groups', 'Describe Group', {}, listing=True)
case('ListGroups', 'cluster', 'Describe Cluster', {}, listing=True)
case('DeleteGroups', 'existing', 'Delete Group', {'groups_names': SCRATCH}, before=lambda w: w.commit('m-scratch'),
     writes=True)
case('DeleteGroups', 'missing', 'Delete Group', {'groups_names': ['x-missing', 'm-missing']})
variants('ConsumerGroupHeartbeat', 'Read Group, Describe Topic', lambda _, names: consumer_join(names))
variants('StreamsGroupHeartbeat', 'Read Group, Describe Topic', lambda _, names: streams_join(names),
         before=no_streams_group)


def consumer_group(world):
    world.admin('ConsumerGroupHeartbeat', 1, **consumer_join(TOPIC))


def streams_group(world):
    world.admin('StreamsGroupHeartbeat', 0, **streams_join(TOPIC, 'm-streams-described'))


case('ConsumerGroupDescribe', 'mixed', 'Describe Group, Describe Topic',
     {'group_ids': ['x-missing', 'm-consumer', 'm-missing'], 'include_authorized_operations': True},
     before=consumer_group)
case('StreamsGroupDescribe', 'mixed', 'Describe Group, Describe Topic',
     {'group_ids': ['x-missing', 'm-streams-described', 'm-missing'], 'include_authorized_operations': True},
     before=streams_group)


# --- share groups ---

SHARE_MEMBER = {'group_id': 'm-share', 'member_id': 'AAAAAAAAAAAAAAAAAAAABw'}


def share_group(world):
    def assigned():
        answer = world.admin('ShareGroupHeartbeat', 1, **SHARE_MEMBER, subscribed_topic_names=TOPIC)['assignment']
        return answer and [topic['topic_id'] for topic in answer['topic_partitions']] == [world.topic_id('m-topic')]
    poll('the assignment of a share group', assigned)


def share_offsets(names, offset):
    return {'group_id': 'm-share-empty', 'topics': named(names, 'topic_name', partitions=[{'start_offset': offset}])}


def fresh_share_offsets(world):
    world.admin('AlterShareGroupOffsets', 0, **share_offsets(MIXED, 0))


variants('ShareGroupHeartbeat', 'Read Group, Describe Topic',
         lambda _, names: SHARE_MEMBER | {'subscribed_topic_names': names})
case('ShareGroupDescribe', 'mixed', 'Describe Group, Describe Topic',
     {'group_ids': ['x-missing', 'm-share', 'm-missing'], 'include_authorized_operations': True}, before=share_group)
# Whether a response lists an existing partition depends on how soon its state is loaded.
case('ShareFetch', 'missing-partition', GROUP_AND_TOPIC, lambda w: SHARE_MEMBER | {
    'max_records': 1, 'batch_size': 1,
    'topics': [{'topic_id': w.topic_id('m-topic'), 'partitions': [{'partition_index': 9}]}]}, before=share_group)
case('ShareAcknowledge', 'no-session', 'Read Group',
     SHARE_MEMBER | {'member_id': 'AAAAAAAAAAAAAAAAAAAACA', 'share_session_epoch': 1})
variants('AlterShareGroupOffsets', GROUP_AND_TOPIC, lambda _, names: share_offsets(names, 1),
         before=fresh_share_offsets, writes=True)
variants('DeleteShareGroupOffsets', 'Delete Group, Read Topic',
         lambda _, names: {'group_id': 'm-share-empty', 'topics': named(names, 'topic_name')},
         before=fresh_share_offsets, writes=True)
for title, wanted in (('all', None), ('named', named(MIXED + MISSING, 'topic_name', partitions=[0]))):
    case('DescribeShareGroupOffsets', title, 'Describe Group, Describe Topic',
         {'groups': named(['m-share-empty'], 'group_id', topics=wanted)}, before=fresh_share_offsets)
case('FindCoordinator', 'share', 'ClusterAction Cluster',
     {'key_type': 2, 'coordinator_keys': ['m-share:AAAAAAAAAAAAAAAAAAAABw:0']}, versions=(6, 99), before=share_group)
for api_name in ('InitializeShareGroupState', 'ReadShareGroupState', 'WriteShareGroupState', 'DeleteShareGroupState',
                 'ReadShareGroupStateSummary'):
    case(api_name, 'member', 'ClusterAction Cluster',
         {'group_id': 'm-missing', 'topics': [{'topic_id': MISSING_ID, 'partitions': [{}]}]}, members=True)


# --- transactions ---

def begin_with_offsets(world):
    world.init_producer()
    world.admin('AddOffsetsToTxn', 3, group_id='m-group', **world.producer)


def marker(commits):
    return {'markers': [{'producer_id': 123456, 'transaction_result': commits,
                         'topics': named(MISSING, partition_indexes=[0])}]}


case('InitProducerId', 'transactional', 'Write TransactionalId',
     {'transactional_id': 'm-txn', 'transaction_timeout_ms': LONG_MS}, before=World.init_producer, writes=True)
case('InitProducerId', 'cluster', 'IdempotentWrite Cluster', {'transactional_id': None})
case('InitProducerId', 'any-topic', 'Write Topic', {'transactional_id': None})
variants('AddPartitionsToTxn', 'Write TransactionalId, Write Topic', add_partitions, versions=(0, 3),
         before=World.init_producer, writes=True)
case('AddPartitionsToTxn', 'verify', 'ClusterAction Cluster', lambda w: {'transactions': [
    w.producer | {'verify_only': True, 'topics': named(TOPIC, partitions=[0])}]}, versions=(4, 99), members=True)
case('AddOffsetsToTxn', 'existing', 'Write TransactionalId, Read Group',
     lambda w: w.producer | {'group_id': 'm-group'}, before=World.init_producer, writes=True)
variants('TxnOffsetCommit', f'Write TransactionalId, {GROUP_AND_TOPIC}', lambda w, names: w.producer | commit(w, names),
         versions=(0, 5), before=begin_with_offsets, writes=True)
case('TxnOffsetCommit', 'newest', f'Write TransactionalId, {GROUP_AND_TOPIC}', lambda w: w.producer | commit(w, MIXED),
     versions=(5, 99), before=begin_with_offsets)
case('EndTxn', 'existing', 'Write TransactionalId', lambda w: w.producer | {'committed': True}, before=begin,
     writes=True)
case('EndTxn', 'missing', 'Write TransactionalId', {'transactional_id': 'm-missing'})
case('WriteTxnMarkers', 'abort', 'Alter Cluster', marker(False))
case('WriteTxnMarkers', 'commit', 'ClusterAction Cluster', marker(True), members=True)
variants('DescribeTransactions', 'Describe TransactionalId', lambda _, names: {'transactional_ids': names}, 'txn',
         before=World.init_producer)
case('DescribeTransactions', 'topics', 'Describe TransactionalId, Describe Topic', {'transactional_ids': ['m-txn']},
     before=begin)
case('ListTransactions', 'all', 'Describe TransactionalId', {}, listing=True)


# --- configuration ---

def alter_config(world, resource, key):
    """AlterConfigs replaces all configs, and Kafka does not let it remove the cluster's min.insync.replicas."""
    kept = [{'name': 'min.insync.replicas', 'value': '1'}] if resource['resource_name'] == '' else []
    return {'resources': [resource | {'configs': [*kept, {'name': key, 'value': str(LONG_MS - next(world.numbers))}]}]}


for kind, code, wanted, key in (('Topic', 2, 'm-topic', 'retention.ms'), ('Cluster', 4, '', 'log.retention.ms'),
                                ('Group', 32, 'm-group', 'consumer.session.timeout.ms')):
    resource = {'resource_type': code, 'resource_name': wanted}
    case('DescribeConfigs', kind.lower(), f'DescribeConfigs {kind}',
         {'resources': [resource | {'configuration_keys': None}]})
    for api_name in ('AlterConfigs', 'IncrementalAlterConfigs'):
        case(api_name, kind.lower(), f'AlterConfigs {kind}',
             lambda w, resource=resource, key=key: alter_config(w, resource, key), writes=True)
case('DescribeConfigs', 'mixed', 'AlterConfigs Topic',
     {'resources': named(MIXED + MISSING, 'resource_name', resource_type=2, configuration_keys=None)})
for api_name in ('AlterConfigs', 'IncrementalAlterConfigs'):
    case(api_name, 'mixed', 'AlterConfigs Topic', {'validate_only': True, 'resources': named(
        MIXED + MISSING, 'resource_name', resource_type=2, configs=[{'name': 'retention.ms', 'value': '-1'}])})
case('ListConfigResources', 'topics', 'DescribeConfigs Cluster', {'resource_types': [2]}, listing=True)


# --- security ---

def owner_acl(world):
    return acl('m-owner', 'Read Topic', f'acl-{next(world.numbers)}')


def token(world):
    world.token = world.token or world.admin('CreateDelegationToken', 3, max_lifetime_ms=-1, **OWNER)['hmac']
    world.settle()


OWNER = {'owner_principal_type': 'User', 'owner_principal_name': 'm-owner'}
OWNERS_ACLS = EVERY_ACL | {'principal_filter': 'User:m-owner'}
case('DescribeAcls', 'owner', 'Describe Cluster', OWNERS_ACLS)
case('CreateAcls', 'owner', 'Alter Cluster', lambda w: {'creations': [owner_acl(w)]}, writes=True)
case('DeleteAcls', 'owner', 'Alter Cluster', {'filters': [OWNERS_ACLS]},
     before=lambda w: (w.admin('CreateAcls', 3, creations=[owner_acl(w)]), w.settle()), writes=True)
case('DescribeUserScramCredentials', 'missing', 'Describe Cluster', {'users': named(MISSING)})
case('AlterUserScramCredentials', 'upsert', 'Alter Cluster', lambda w: {'upsertions': [
    {'name': 'm-owner', 'mechanism': 1, 'iterations': 4096 + next(w.numbers), 'salt': b'salt' * 4,
     'salted_password': bytes(32)}]}, writes=True)
case('DescribeClientQuotas', 'missing', 'DescribeConfigs Cluster',
     {'components': [{'entity_type': 'user', 'match': 'm-missing'}]})
case('AlterClientQuotas', 'user', 'AlterConfigs Cluster', lambda w: {'entries': [
    {'entity': [{'entity_type': 'user', 'entity_name': 'm-owner'}],
     'ops': [{'key': 'producer_byte_rate', 'value': 1e6 + next(w.numbers)}]}]}, writes=True)
case('DescribeDelegationToken', 'other', 'DescribeTokens User',
     {'owners': [{'principal_type': 'User', 'principal_name': 'm-owner'}]}, before=token)
case('CreateDelegationToken', 'own', '',
     {'max_lifetime_ms': -1, 'owner_principal_type': None, 'owner_principal_name': None})
case('CreateDelegationToken', 'other', 'CreateTokens User', OWNER | {'max_lifetime_ms': -1}, versions=(3, 99),
     writes=True)
for title, find in (('other', lambda w: w.token), ('missing', lambda _: bytes(64))):
    case('RenewDelegationToken', title, '', lambda w, find=find: {'hmac': find(w), 'renew_period_ms': LONG_MS},
         before=token)
    case('ExpireDelegationToken', title, '', lambda w, find=find: {'hmac': find(w), 'expiry_time_period_ms': LONG_MS},
         before=token)
case('ApiVersions', 'any', '', {'client_software_name': 'test', 'client_software_version': '1'})
case('SaslHandshake', 'again', '', {'mechanism': 'PLAIN'}, versions=(1, 99))
case('SaslAuthenticate', 'again', '', {})

# --- mirroring, in tagged fields that Kafka does not have ---

MIRROR_ADD, MIRROR_FAILOVER = 1, 8
case('IncrementalAlterConfigs', 'mirror-add', 'Alter Cluster', lambda w: {'mirror_changes': [
    {'operation': MIRROR_ADD, 'link': 'matrix', 'topics': [{'text': 'mirrored'}], 'rate': next(w.numbers)}]},
     versions=(1, 99), writes=True, unrecorded='0')
case('IncrementalAlterConfigs', 'mirror-missing', 'Alter Cluster',
     {'mirror_changes': [{'operation': MIRROR_FAILOVER, 'link': 'missing', 'topic': 'missing'}]}, versions=(1, 99),
     unrecorded='91')
# A node that allows a task finds no link file, or no link. Controllers have no tasks.
for title, task, outcome in (('check', 1, '40'), ('offsets', 2, '91'), ('reverse', 3, '40')):
    fields = {'mirror_task': [{'kind': task, 'link': 'missing'}]}
    for server, allowed in (('node', outcome), ('controller', '42')):
        case('IncrementalAlterConfigs', f'mirror-{title}', 'Alter Cluster', fields, versions=(1, 99), only=server,
             unrecorded=allowed)
case('DescribeCluster', 'mirror-status', 'Describe Cluster', {'mirror_query': [{'live': True}]}, only='node',
     unrecorded='0')
case('DescribeCluster', 'mirror-status', 'Describe Cluster', {'mirror_query': [{'live': True}], 'endpoint_type': 2},
     versions=(1, 99), only='controller', unrecorded='0')

# --- the cluster ---

case('DescribeCluster', 'operations', 'Alter Cluster', {'include_cluster_authorized_operations': True}, only='node')
case('DescribeCluster', 'controllers', 'Alter Cluster',
     {'include_cluster_authorized_operations': True, 'endpoint_type': 2}, versions=(1, 99), only='controller')
case('DescribeQuorum', 'metadata', 'Describe Cluster', {'topics': [{'topic_name': METADATA_TOPIC, 'partitions': [{}]}]})
case('DescribeLogDirs', 'all', 'Describe Cluster', {'topics': None}, listing=True)
case('AlterReplicaLogDirs', 'missing', 'Alter Cluster',
     {'dirs': [{'path': '/missing', 'topics': named(TOPIC, partitions=[0])}]})
case('ElectLeaders', 'preferred', 'Alter Cluster', {'topic_partitions': named(MIXED, 'topic', partitions=[0])})
case('AlterPartitionReassignments', 'cancel', 'Alter Cluster', {'topics': named(MIXED, partitions=[{}])})
case('ListPartitionReassignments', 'all', 'Describe Cluster', {'topics': None})
case('UpdateFeatures', 'unknown', 'Alter Cluster', {'feature_updates': [{'feature': 'none', 'max_version_level': 1}]})
case('UnregisterBroker', 'missing', 'Alter Cluster', {'broker_id': NO_BROKER})
case('AddRaftVoter', 'missing', 'Alter Cluster', {'voter_id': NO_BROKER, 'cluster_id': 'other'}, unrecorded='104')
case('RemoveRaftVoter', 'missing', 'Alter Cluster', {'voter_id': NO_BROKER, 'cluster_id': None}, unrecorded='127')
case('UnregisterController', 'missing', 'Alter Cluster', {'controller_id': NO_BROKER}, unrecorded='116')

# The broker does not exist, so that Kafka changes nothing where it allows these.
for api_name, fields in (
        ('AllocateProducerIds', {'broker_id': NO_BROKER}), ('AlterPartition', {'broker_id': NO_BROKER}),
        ('AssignReplicasToDirs', {'broker_id': NO_BROKER}), ('BrokerHeartbeat', {'broker_id': NO_BROKER}),
        ('BrokerRegistration', {'broker_id': NO_BROKER, 'cluster_id': 'another', 'incarnation_id': MISSING_ID}),
        ('FetchSnapshot', {'topics': named([METADATA_TOPIC], partitions=[{}])}),
        ('Envelope', {'request_principal': b'', 'client_host_address': bytes([127, 0, 0, 1])})):
    case(api_name, 'member', 'ClusterAction Cluster', fields, members=True)
case('Fetch', 'metadata', 'ClusterAction Cluster', {'topics': [
    {'topic': METADATA_TOPIC, 'topic_id': uuid.UUID(int=1), 'partitions': [{'partition_max_bytes': 1000}]}]},
     versions=(13, 99), members=True, only='controller')
