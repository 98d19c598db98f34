"""OAuth groups in ACLs, beyond the matrix: claims, re-authentication, the command and the HTTP API."""
import json
import pathlib
import re
import subprocess
import time
import urllib.parse

from access_world import DENY, GROUP_STATES, SETTINGS, TOPIC_AUTHORIZATION_FAILED, acl, errors, poll
from api_client import Api
from cluster import MILLRACE, await_equal
from issuer import AUDIENCE, NAME, token
from oauth import describe_cluster, expect_closed, is_accepted, present
from suite import HANG_SECONDS, expect, expect_in
from wire import Connection

CLAIM_KEY = 'sasl.oauthbearer.groups.claim.name'


def settings(key):
    path = pathlib.Path(key.path + '.json')
    path.write_text(json.dumps({'keys': [key.public]}), encoding='utf-8')
    return (*(setting.replace('mechanisms=PLAIN', 'mechanisms=PLAIN,OAUTHBEARER') for setting in SETTINGS),
            f'sasl.oauthbearer.expected.issuer={NAME}',
            f'sasl.oauthbearer.expected.audience={AUDIENCE}',
            f'sasl.oauthbearer.jwks.endpoint.url=file:{urllib.parse.quote(str(path))}')


def set_claim(world, claim):
    world.admin('IncrementalAlterConfigs', 1, resources=[
        {'resource_type': 4, 'resource_name': '', 'configs': [{'name': CLAIM_KEY, 'value': claim}]}])
    world.settle()


def enable(world, key):
    set_claim(world, 'groups')
    world.bearers = {user: token(key, subject=user, seconds=7200, groups=['other', user]) for user in GROUP_STATES}


def sees_topic(connection):
    return TOPIC_AUTHORIZATION_FAILED not in errors(connection.ask('Metadata', 12, topics=[{'name': 'm-topic'}]))


def allow_and_deny(world, allowed):
    world.set_acls([*(acl(f'Group:{name}', 'All Topic', '*') for name in allowed),
                    acl('Group:interns', 'All Topic', 'm-topic', DENY)])


def tokens_name_the_groups(world, key):
    node, many = world.servers['node'], [f'g{number}' for number in range(255)]
    allow_and_deny(world, many)
    for claim, claims, sees in (('', {'groups': ['g0']}, False), ('realm.roles', {'realm': {'roles': ['g0']}}, True),
                                ('https://a.example/g', {'https://a.example/g': 'g0'}, True), ('groups', {}, False),
                                ('groups', {'groups': many}, True), ('groups', {'groups': [*many, 'interns']}, False)):
        set_claim(world, claim)
        with Connection(node) as connection:
            present(connection, token(key, **claims))
            expect(f'{claim} of {claims}', sees, sees_topic(connection))
    for claims in ({'groups': [*many, 'a', 'b']}, {'groups': ['g' * 1000] * 17}, {'groups': ['a\nGroup:g0']},
                   {'groups': [1]}, {'_claim_names': {'groups': 'elsewhere'}}):
        expect(f'a token with {str(claims)[:50]}', False, is_accepted(node, token(key, **claims)))


def open_connections_follow_changes(world, key):
    allow_and_deny(world, ['staff'])
    with Connection(world.servers['node']) as connection:
        present(connection, token(key, groups=['staff']))
        expect('with the first token', True, sees_topic(connection))
        connection.ask('Metadata', 12, topics=[{'name': 'by-group'}], allow_auto_topic_creation=True)
        poll('the automatic creation', lambda: 'by-group' in str(world.admin('Metadata', 12, topics=None)))
        time.sleep(1.1)  # a server refuses an earlier re-authentication
        present(connection, token(key, groups=['staff', 'interns']))
        expect('with the second token', False, sees_topic(connection))
        set_claim(world, 'roles')
        expect_closed('after a change of the claim', describe_cluster, connection)
    set_claim(world, 'groups')


def a_team_works_under_its_prefix(world, key):
    def run_as(bearer, line, code=0):
        done = subprocess.run([MILLRACE, *line.split(), '-b', world.servers['node'], '-X', 'sasl.mechanism=OAUTHBEARER',
                               '-X', 'security.protocol=SASL_PLAINTEXT', '-X', f'sasl.oauthbearer.token={bearer}'],
                              input='job\n', check=False, capture_output=True, text=True, timeout=HANG_SECONDS)
        expect(f'the exit code of {line} ({done.stderr})', code, done.returncode)
        return done.stdout + done.stderr

    admin, ana = token(key, subject='super'), token(key, subject='ana', groups=['pay'])
    world.set_acls([acl('Group:interns', 'Write Topic', '*', DENY)])
    set_claim(world, '')
    run_as(admin, 'user create bob')
    for principal, warning in (('Group:pay', CLAIM_KEY), ('ana,bob', 'not a list'), ('group:pay', 'Group:NAME'),
                               ('bbo', 'no SCRAM user bbo')):
        expect_in('the warning', warning, run_as(admin, f'acl add {principal} Read topic:t --dry-run'))
    set_claim(world, 'groups')
    for principal in ('Group:pay', 'bob', 'CN=a,O=b'):
        expect(f'a warning of {principal}', False, 'warning' in run_as(admin, f'acl add {principal} team topic:pay.*'))
    run_as(admin, 'acl test ana Write topic:pay.eu --member-of pay')
    run_as(admin, 'acl test ana Write topic:pay.eu --member-of pay --member-of interns', 3)
    run_as(ana, 'topic create other', 1)
    for line in ('queue create pay.jobs', 'produce pay.jobs', 'consume pay.jobs --queue --ack reject -c 1',
                 'consume dlq.pay.jobs -c 1', 'queue redrive pay.jobs'):
        run_as(ana, line)
    expect_in('the refusal', 'The ACL of a group is not enough',
              run_as(ana, 'config set group pay.jobs errors.deadletterqueue.topic.name=dlq.pay.all', 1))


def the_console_applies_groups(world, key, ports):
    allow_and_deny(world, ['staff'])
    for groups, code in ((['staff'], 200), (['staff', 'interns'], 403)):
        bearer = token(key, groups=groups)
        headers = Api(ports[0]).raw('POST', '/api/v1/session', json.dumps({'token': bearer}),
                                    {'Content-Type': 'application/json'})[1]
        browsers = [Api(port, Cookie=headers['Set-Cookie'].split(';')[0]) for port in ports]
        for api in (*browsers, Api(ports[1], Authorization=f'Bearer {bearer}')):
            expect('the groups', [f'Group:{name}' for name in groups], api.get('/session')['groups'])
            await_equal('a listed topic', code == 200, lambda api=api: 'm-topic' in api.column('/topics', 'name'))
            for request in (('GET', '/topics/m-topic/messages'), ('POST', '/topics/m-topic/messages', {'value': 'v'}),
                            ('PATCH', '/topics/m-topic/settings', {'settings': {'retention.ms': '86400000'}})):
                expect(f'{request} with {groups}', code, api.ask(*request)[0])
        expect('the tester', code == 200, Api(ports[0], Authorization=f'Bearer {token(key, subject="super")}').get(
            '/acls/test', principal='User:a', member_of=groups, operation='Read', resource_type='Topic',
            resource_name='m-topic')['allowed'])


def sessions_are_shared_and_bounded(world, key, ports):
    def log_in(port):
        return Api(port).raw('POST', '/api/v1/session', body, {'Content-Type': 'application/json'})[1]['Set-Cookie']

    def users(cookie):
        return {Api(port, Cookie=cookie).get('/session')['user'] for port in ports}

    body = json.dumps({'token': token(key, subject='busy', seconds=100_000)})
    for _ in range(400):  # more than a controller has descriptors for, if it does not get them back
        last = log_in(ports[0]).split(';')[0]
    expect('after many logins', {'busy'}, users(last))
    first, second, third, *_ = [log_in(ports[number % 3]).split(';')[0] for number in range(17)]
    await_equal('the oldest of 17 sessions', {None}, lambda: users(first))
    expect('the next one', {'busy'}, users(second))
    Api(ports[0], Cookie=second).must('DELETE', '/session')
    await_equal('after a logout at another controller', {None}, lambda: users(second))
    set_claim(world, 'roles')
    await_equal('after a change of the claim', {None}, lambda: users(third))
    for server in world.servers:
        expect(f'a session from a client of the {server}', {31}, errors(
            world.ask('super', server, 'IncrementalAlterConfigs', 1, session_id='a', session_value='1 YQ== p ')))


def run(suite, world, key, directory):
    ports = [int(re.findall(r'http\.port=(\d+)', path.read_text())[-1])
             for path in pathlib.Path(directory, 'cluster').glob('controller-*.properties')]
    suite.test('tokens name the groups', tokens_name_the_groups, world, key)
    suite.test('open connections follow changes of groups', open_connections_follow_changes, world, key)
    suite.test('a team works under its prefix', a_team_works_under_its_prefix, world, key)
    suite.test('the console applies groups', the_console_applies_groups, world, key, ports)
    suite.test("the console's sessions are shared and bounded", sessions_are_shared_and_bounded, world, key, ports)
