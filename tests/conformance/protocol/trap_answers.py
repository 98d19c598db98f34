"""Answers that are easily a little different from Kafka's: error codes, null or empty, which version knows what."""
import batch
import topics
from suite import HANG_SECONDS, expect
from trap_support import INVALID_REQUEST, INVALID_TOPIC, NONE, UNSUPPORTED_VERSION, Topic, versions

TOPIC, BROKER, GROUP = 2, 4, 32
SET, DELETE = 0, 1
POLICY_VIOLATION = 44
SECURITY_DISABLED = 54
TOKENS_NOT_ALLOWED = 64
# The first version that knows each special time of ListOffsets.
SINCE = {-1: 1, -2: 1, -3: 7, -4: 8, -5: 9, -6: 11, -7: 99, -100: 99}


def special_times_have_their_first_version(suite):
    with Topic(suite) as topic:
        topic.append(batch.build([b'a']))
        for version in versions(topic.connection, 'ListOffsets'):
            for time, since in SINCE.items():
                expect(f'error of {time} in version {version}', NONE if version >= since else UNSUPPORTED_VERSION,
                       topic.offset(time, version=version)[0])


def partitions_named_twice_are_refused(suite):
    with Topic(suite) as topic:
        rows = [{'partition_index': 0, 'timestamp': time} for time in (-1, -2)]
        answer = topic.connection.ask('ListOffsets', replica_id=-1, topics=[{'name': topic.name, 'partitions': rows}])
        expect('errors', [INVALID_REQUEST], [part['error_code'] for part in answer['topics'][0]['partitions']])


def alter(topic, kind, name, key, operation, value):
    answer = topic.connection.ask('IncrementalAlterConfigs', resources=[{
        'resource_type': kind, 'resource_name': name,
        'configs': [{'name': key, 'config_operation': operation, 'value': value}]}])
    return answer['responses'][0]['error_code']


def configs_that_are_not_set_can_be_deleted(suite):
    with Topic(suite) as topic:
        expect('a topic', NONE, alter(topic, TOPIC, topic.name, 'retention.ms', DELETE, None))
        expect('a node', NONE, alter(topic, BROKER, '1', 'log.retention.ms', DELETE, None))
        expect('no value', INVALID_REQUEST, alter(topic, TOPIC, topic.name, 'retention.ms', SET, None))
        expect('node.id', INVALID_REQUEST, alter(topic, BROKER, '1', 'node.id', SET, '7'))


def configs_are_null_where_nothing_is_set(suite):
    with Topic(suite) as topic:
        def describe(kind, name, keys):
            answer = topic.connection.ask('DescribeConfigs', resources=[{
                'resource_type': kind, 'resource_name': name, 'configuration_keys': keys}])
            return {row['name']: row['value'] for row in answer['results'][0]['configs']}

        node = str(topics.describe(suite.cluster, topic.name)['partitions'][0]['leader_id'])
        expect('all keys', describe(TOPIC, topic.name, None), describe(TOPIC, topic.name, []))
        expect('a key without a value', {'log.roll.ms': None}, describe(BROKER, node, ['log.roll.ms']))


def what_cannot_have_configs_is_told_why(suite):
    with Topic(suite) as topic:
        def describe(kind, name):
            answer = topic.connection.ask('DescribeConfigs', include_documentation=False, resources=[{
                'resource_type': kind, 'resource_name': name, 'configuration_keys': None}])
            return answer['results'][0]

        for name in ('a b', ''):
            expect(f'error of topic {name!r}', INVALID_TOPIC, describe(TOPIC, name)['error_code'])
        expect('error of a group without a name', INVALID_REQUEST, describe(GROUP, '')['error_code'])
        expect('documentation that nobody asked for', {None},
               {row['documentation'] for row in describe(TOPIC, topic.name)['configs']})


def compacted_records_are_not_deleted(suite):
    """User interfaces offer to empty any topic."""
    for policy, error in (('compact', POLICY_VIOLATION), ('compact,delete', NONE), ('delete', NONE)):
        with Topic(suite, configs={'cleanup.policy': policy}) as topic:
            answer = topic.connection.ask('DeleteRecords', timeout_ms=HANG_SECONDS * 1000, topics=[{
                'name': topic.name, 'partitions': [{'partition_index': 0, 'offset': -1}]}])
            expect(f'error with {policy}', error, answer['topics'][0]['partitions'][0]['error_code'])


def pages_of_topics_begin_at_a_partition(suite):
    with Topic(suite, partitions=2) as topic:
        def page(limit, cursor):
            answer = topic.connection.ask('DescribeTopicPartitions', topics=[{'name': topic.name}],
                                          response_partition_limit=limit, cursor=cursor)
            return [(row['error_code'], len(row['partitions'])) for row in answer['topics']]

        expect('no limit', [(NONE, 1)], page(0, None))
        for name, partition in ((topic.name, -1), ('another', 0)):
            expect(f'a page from {name} {partition}', [(INVALID_REQUEST, 0)],
                   page(10, {'topic_name': name, 'partition_index': partition}))


def rules_and_quotas_are_told_to_be_none(suite):
    with Topic(suite) as topic:
        any_rule = {'resource_type_filter': 1, 'operation': 1, 'permission_type': 1}
        answer = topic.connection.ask('DescribeAcls', **any_rule)
        expect('rules', (SECURITY_DISABLED, 'No Authorizer is configured on the broker'),
               (answer['error_code'], answer['error_message']))
        answer = topic.connection.ask('DeleteAcls', filters=[any_rule, any_rule])
        expect('deleted rules', [SECURITY_DISABLED] * 2, [row['error_code'] for row in answer['filter_results']])
        answer = topic.connection.ask('DescribeDelegationToken', owners=None)
        expect('tokens', TOKENS_NOT_ALLOWED, answer['error_code'])
        answer = topic.connection.ask('DescribeClientQuotas', components=[], strict=False)
        expect('quotas', (NONE, []), (answer['error_code'], answer['entries']))


TESTS = (special_times_have_their_first_version, partitions_named_twice_are_refused,
         configs_that_are_not_set_can_be_deleted, configs_are_null_where_nothing_is_set,
         what_cannot_have_configs_is_told_why, compacted_records_are_not_deleted,
         pages_of_topics_begin_at_a_partition, rules_and_quotas_are_told_to_be_none)
