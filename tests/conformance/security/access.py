"""ACLs. Every API gives the responses that Apache Kafka gave in the same state of rights (access_kafka.txt), at a node,
the active controller and a follower. A refused request changes nothing, and a revocation reaches open sessions."""
import os
import re
import shutil
import tempfile

import access_behalf
import access_groups
import access_revocations
import access_shares
import wire
from access_cases import CASES, METADATA_TOPIC
from access_matrix import read_table, run_matrix
from access_world import GROUP_STATES, NODE_SETTINGS, PASSWORD, World, literal
from cluster import MILLRACE, UP_SECONDS, Cluster
from issuer import Key
from ports import cluster_port
from suite import BUILD, Failure, command, expect

EQUAL_MIN = 300
# A case that Kafka does not have is refused in the same states as one of these.
SAME_RIGHT = {('Alter Cluster',): ('UnregisterBroker', 'missing'),
              ('Describe Cluster',): ('DescribeQuorum', 'metadata')}
# Where Millrace differs on purpose. A case for members has in every state the outcome that Kafka gives without rights,
# because neither ClusterAction nor super.users makes a client a member (docs/security.md). Each further entry has a
# pattern for 'SERVER API CASE vVERSION STATE', Kafka's outcome, and a pattern for Millrace's.
DIFFERENCES = (
    # A topic that is created automatically is described, or has no leader yet. KafkaJS gives up at Kafka's error.
    # A name that an earlier case has just deleted gets Kafka's error.
    ('Metadata create', 'm-scratch=3', 'm-scratch=[035]'),
    # A replica's Fetch is refused like every other request of members, and not as a read of the topic.
    ('Fetch replica', 'm-topic=29', '(31 )?m-topic=31'),
    # Kafka lets ClusterAction stand in for Describe for the sake of followers. Here followers are members.
    ('OffsetForLeaderEpoch cluster v. (?!describe|super)', 'm-topic=0', 'm-topic=29'),
    # The command line finds the active controller by this request, also for users who may not alter the cluster.
    ('DescribeCluster controllers', '31', '0/[0-9a-f]+'),
    # The error of the whole request is not repeated for each partition. Clients read that one first.
    ('AlterPartitionReassignments', '31 m-topic=31 x-topic=31', '31'),
    # A super user may revoke the token of a user who has left.
    ('ExpireDelegationToken other v. super', '63', '0'),
)


def start(directory, key):
    """Returns the World of a new cluster with one node and three controllers."""
    credentials = os.path.join(directory, 'member.conf')
    with open(os.open(credentials, os.O_WRONLY | os.O_CREAT, 0o600), 'w', encoding='utf-8') as file:
        file.write('security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=member\n'
                   f'sasl.password={PASSWORD}\n')
    cluster = Cluster(directory=os.path.join(directory, 'cluster'))
    words = ['up', '--port', str(cluster_port()), '--nodes', '1', '--controllers', '3', '-X',
             '@' + credentials]
    # Of a repeated key, the last value counts.
    for setting in ('super.users=User:nobody', *access_groups.settings(key), 'super.users=User:super',
                    'sasl.oauthbearer.user.prefix='):  # tokens have the names of PLAIN users
        words += ['--set', setting, '--set-controller', setting]
    cluster.dev(*words, *(word for setting in NODE_SETTINGS for word in ('--set', setting)))
    controllers = cluster.controllers.split(',')
    world = World({'node': cluster.bootstrap})
    leader = world.admin('DescribeQuorum', 1, topics=[{'topic_name': METADATA_TOPIC, 'partitions': [{}]}])
    world.close()
    active = cluster.members('controller').index(leader['topics'][0]['partitions'][0]['leader_id'])
    return World({'node': cluster.bootstrap, 'controller': controllers[active], 'follower': controllers[active - 1]})


def every_api_has_a_case(world):
    names = {message.key: message.name for message in wire.MESSAGES.values() if message.kind == 'request'}
    for server in ('node', 'controller'):
        covered = {case.api for case in CASES if case.only in ('', server)}
        expect(f'APIs of the {server} without a case in access_cases.py', [],
               [names.get(key, key) for key in world.versions[server] if names.get(key) not in covered])


def kafkas_outcomes(table, row):
    """Where Kafka lacks the API at this kind of server, or lists it without serving it, its other server counts."""
    if row.case.unrecorded:
        return table['node', *SAME_RIGHT[row.case.needs], 'newest'] | {'*': row.case.unrecorded}
    for server in ('node', 'controller') if row.server == 'node' else ('controller', 'node'):
        for age in (row.age, 'newest'):
            outcomes = table.get((server, row.case.api, row.case.name, age))
            if outcomes and outcomes != {'*': '-1'}:
                return outcomes
    raise Failure(f'{row}: access_kafka.txt lacks it; access_matrix.py says how to record the table')


def outcomes_are_kafkas(rows):
    table = read_table()
    equal, deliberate, used, wrong = 0, 0, set(), {}
    for row in rows:
        outcomes = kafkas_outcomes(table, row)
        for state, got in row.outcomes.items():
            kafkas = outcomes.get(GROUP_STATES.get(state, state), outcomes['*'])
            expected = outcomes.get('none', outcomes['*']) if row.case.members else kafkas
            if state in GROUP_STATES and row.case.api in ('CreateDelegationToken', 'RenewDelegationToken'):
                expected = '64'  # a delegation token would escape the denials of groups
            fits = got == expected
            for difference in DIFFERENCES:
                if re.search(difference[0], f'{row} {state}') and expected == difference[1]:
                    expected = difference[2]
                    fits = re.fullmatch(expected, got) is not None
                    used.add(difference)
            if not fits:
                wrong.setdefault(f'{row}: expected {expected!r}, got {got!r} for', []).append(state)
            equal += got == kafkas and not row.case.unrecorded
            deliberate += fits and got != kafkas
    print(f'access: {equal} outcomes equal Kafka\'s, {deliberate} differ on purpose')
    if wrong:
        raise Failure('\n'.join(' '.join([text, *states]) for text, states in wrong.items()))
    expect('differences that apply to no outcome', [], [each for each in DIFFERENCES if each not in used])
    expect(f'at least {EQUAL_MIN} equal outcomes', True, equal >= EQUAL_MIN)


def refusals_change_nothing(rows):
    problems = [problem for row in rows for problem in row.problems]
    if problems:
        raise Failure('\n'.join(problems))


def links_are_hidden(world):
    """Anybody may ask which of its topics are mirrors, but links need Describe on the cluster."""
    world.set_acls(literal('exact', ['Describe Cluster']))
    for server in world.servers:
        for user, names in (('none', []), ('exact', ['matrix'])):
            expect(f'links for {user} at the {server}', names, [link['name'] for link in world.links(user, server)])


def run(suite):
    directory = tempfile.mkdtemp(prefix='access-', dir=BUILD)
    try:
        key = Key(directory, 'issuer')
        world = start(directory, key)
        access_groups.enable(world, key)
        rows = []
        suite.test('every API has a case', every_api_has_a_case, world)
        if suite.test('the matrix runs', lambda: rows.extend(run_matrix(world))):
            suite.test("the outcomes are Kafka's", outcomes_are_kafkas, rows)
            suite.test('refused requests change nothing', refusals_change_nothing, rows)
            suite.test('mirror links are hidden', links_are_hidden, world)
        access_revocations.run(suite, world)
        access_behalf.run(suite, world)
        access_shares.run(suite, world)
        access_groups.run(suite, world, key, directory)
        world.close()
    finally:
        command([MILLRACE, 'dev', 'down', '--purge', '--dir', os.path.join(directory, 'cluster')], UP_SECONDS)
        shutil.rmtree(directory, ignore_errors=True)
