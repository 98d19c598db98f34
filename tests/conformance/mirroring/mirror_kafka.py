"""Mirrors of the current Kafka, over TLS and SCRAM. The links' users have only the rights of docs/mirroring.md."""
import mirror_redirect
import mirror_walk
from cluster import await_equal
from guarded_cluster import ACL_CLUSTER, ACL_TOPIC, DESCRIBE, grant
from kafka_broker import Kafka, new_address
from mirror_pair import Pair, numbers, run_common
from suite import expect, expect_in

ACL_GROUP, ACL_TRANSACTIONAL_ID = 3, 5
ANY, DENY, READ, WRITE, DESCRIBE_CONFIGS = 1, 2, 3, 4, 10
# `mirror` has the password of docs/migration.md. `inspector` may also read ACLs, and `stranger` may only see topics.
USERS = {'mirror': 'secret', 'inspector': 'inspector-hidden-7d1e', 'stranger': 'stranger-hidden-90ab'}
RIGHTS = ((ACL_TOPIC, '*', READ), (ACL_TOPIC, '*', DESCRIBE), (ACL_TOPIC, '*', DESCRIBE_CONFIGS),
          (ACL_GROUP, '*', DESCRIBE), (ACL_GROUP, '*', DESCRIBE_CONFIGS))
GRANTS = (*(grant(user, *right) for user in ('mirror', 'inspector') for right in RIGHTS),
          grant('mirror', ACL_GROUP, mirror_walk.RETURNING_GROUP, READ),
          grant('stranger', ACL_TOPIC, '*', DESCRIBE), grant('inspector', ACL_CLUSTER, 'kafka-cluster', DESCRIBE))


def login(user):
    return {'sasl.username': user, 'sasl.password': USERS[user]}


def acls(side, user=None):
    """(resource type, name, operation, permission) of the user's ACLs, or of all."""
    response = side.ask('DescribeAcls', 1, resource_type_filter=ANY, resource_name_filter=None, pattern_type_filter=ANY,
                        principal_filter=user and 'User:' + user, host_filter=None, operation=ANY, permission_type=ANY)
    return sorted((one['resource_type'], one['resource_name'], acl['operation'], acl['permission_type'])
                  for one in response['resources'] for acl in one['acls'])


def create_acls(side, creations):
    before = len(acls(side))
    side.ask('CreateAcls', 1, creations=list(creations))
    await_equal('number of ACLs', before + len(creations), lambda: len(acls(side)))


def check_names_what_is_wrong(pair):
    pair.source.create('checked')
    for link, settings, message in (('password', {'sasl.password': 'wrong-hidden-33c1'}, 'user name or password'),
                                    ('rights', login('stranger'), 'Read')):
        pair.write_link(link, **settings)
        output = pair.refusal('check', link, 'checked')
        expect_in('output', message, output)
        expect('a password is shown', False, '-hidden-' in output)


def begin_following(pair):
    """Changes the source after the link's first look at it."""
    source = pair.source
    source.create('follow-old', configs={'max.message.bytes': 2_000_000, 'min.insync.replicas': 1})
    create_acls(source, [grant('alice', ACL_TOPIC, 'follow-old', READ), grant('alice', ACL_GROUP, 'readers', READ),
                         grant('alice', ACL_CLUSTER, 'kafka-cluster', DESCRIBE)])
    pair.write_link('following', **login('inspector'))
    pair.mirror('add', 'following', 'follow-*', '--acls')
    await_equal('max.message.bytes', '2000000', lambda: pair.target.config('follow-old', 'max.message.bytes'))
    await_equal('number of ACLs', 2, lambda: len(acls(pair.target, 'alice')))
    source.configure('follow-old', {'retention.ms': 123_456_789})
    source.millrace('topic', 'grow', 'follow-old', '--partitions', '3')
    source.write('follow-old', numbers(1, 3), partition=2)
    source.create('follow-new')
    source.write('follow-new', numbers(1, 3))
    create_acls(source, [grant('alice', ACL_TRANSACTIONAL_ID, 'writer', WRITE),
                         {**grant('alice', ACL_TOPIC, 'follow-new', READ), 'permission_type': DENY}])


def changes_have_followed(pair):
    source, target = pair.source, pair.target
    pair.expect_copied('follow-old')
    pair.expect_copied('follow-new')
    for name in ('retention.ms', 'max.message.bytes'):
        await_equal(name, source.config('follow-old', name), lambda name=name: target.config('follow-old', name))
    await_equal('ACLs', [acl for acl in acls(source, 'alice') if acl[0] != ACL_CLUSTER], lambda: acls(target, 'alice'))


def run(suite):
    with Kafka(users=USERS, fronts=(new_address(), new_address())) as kafka:
        settings = {'bootstrap.servers': kafka.secure, 'security.protocol': 'SASL_SSL', **login('mirror'),
                    'ssl.truststore.location': kafka.certificate, 'sasl.mechanism': 'SCRAM-SHA-512'}
        with Pair(kafka, settings) as pair:
            create_acls(pair.source, GRANTS)
            suite.test('check names a wrong password and missing rights', check_names_what_is_wrong, pair)
            following = suite.test('a link copies configs and ACLs', begin_following, pair)
            run_common(suite, pair, '4.3', ('recreated',))
            if following:
                suite.test('new topics, partitions, configs and ACLs follow', changes_have_followed, pair)
            suite.test('running clients continue at a new address', mirror_redirect.redirect, pair)
        kafka.grow(mirror_walk.REPLICAS)
        with Pair(kafka, settings, defaults=()) as pair:
            suite.test('the commands of docs/migration.md move running applications', mirror_walk.walk, pair)
