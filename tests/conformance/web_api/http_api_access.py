"""Who may do what through the HTTP API: logins, ACLs, quotas and audit, and listeners without authentication."""
import json
import os
import re
import shutil
import signal
import tempfile
from concurrent.futures import ThreadPoolExecutor

import http_api_groups
import http_api_records as records
from api_client import Api
from cluster import await_equal, wait_until
from freezing import freeze
from guarded_cluster import MEMBER_PASSWORD, NODE, GuardedCluster
from http_api import World
from suite import BUILD, HANG_SECONDS, expect, expect_in

PASSWORD = 'hidden 7e1f'
NO_ACL_SETTINGS = ('authorizer.class.name=', 'super.users=')
CLUSTER_AUTHORIZATION_FAILED = 31


def api_of(cluster, user=None, controller=1, **options):
    return Api(cluster.port(controller, 1), user, MEMBER_PASSWORD if user == 'member' else PASSWORD, **options)


def acl(user, operation, resource_type, name, host='*'):
    return {'principal': 'User:' + user, 'host': host, 'permission': 'Allow', 'operation': operation,
            'resource_type': resource_type, 'pattern_type': 'Literal', 'resource_name': name}


def allow(cluster, *rule):
    api_of(cluster, 'admin').must('POST', '/acls', acl(*rule))


def await_status(api, code, method, path, body=None, /, **query):
    """A node learns of a change a moment after the controllers."""
    wait_until(f'{code} for {method} {path}', HANG_SECONDS, lambda: api.ask(method, path, body, **query)[0] == code)


def every_operation_needs_a_login(cluster):
    anonymous = api_of(cluster)
    await_status(anonymous, 200, 'GET', '/session')
    session = anonymous.get('/session')
    expect('the session', (True, 'none', None), (session['login_required'], session['access'], session['cluster_id']))
    for path, operations in anonymous.get('/openapi.json')['paths'].items():
        for method in operations if not path.endswith(('/session', '.json')) else ():
            anonymous.refuses(401, 'LOGIN_REQUIRED', method.upper(), re.sub(r'\{.*\}', '1', path[len('/api/v1'):]))
    await_status(api_of(cluster, 'member'), 200, 'GET', '/users')
    for user in ('admin', 'alice', 'bob'):
        api_of(cluster, 'member').must('PUT', '/users', {'name': user, 'password': PASSWORD})
    wait_until('the node to know the user', HANG_SECONDS, lambda: cluster.accepts('bob', PASSWORD))
    expect('users', ['admin', 'alice', 'bob'], api_of(cluster, 'admin').column('/users', 'name'))
    api_of(cluster, 'admin').refuses(403, 'CLUSTER_AUTHORIZATION_FAILED', 'PUT', '/users',
                                     {'name': 'member', 'password': 'taken over'})


def a_user_without_rights_sees_nothing(cluster):
    admin, alice = api_of(cluster, 'admin'), api_of(cluster, 'alice')
    for topic in ('open', 'secret'):
        admin.must('POST', '/topics', {'name': topic})
        admin.must('POST', f'/topics/{topic}/messages', {'value': f'text of {topic}'})
        for group in (topic + '-readers', 'shared'):
            admin.must('POST', '/group/offsets', {'topic': topic, 'to': 'earliest', 'apply': True}, id=group)
    expect('the topics of alice', 0, alice.get('/topics')['total'])
    allow(cluster, 'alice', 'Describe', 'Topic', 'open')
    allow(cluster, 'alice', 'Describe', 'Group', 'shared')
    await_status(alice, 200, 'GET', '/group', id='shared')
    expect('her topics', [('open', None, None)],
           [(row['name'], row['size'], row['retention_ms']) for row in alice.get('/topics')['items']])
    await_equal('her groups', ['shared'], lambda: alice.column('/groups', 'id'))
    expect('groups by a hidden topic', [], alice.column('/groups', 'id', topic='secret'))
    expect('her offsets', ['open'], alice.column('/group/offsets', 'topic', id='shared'))
    for path, operations in alice.get('/openapi.json')['paths'].items():
        for group in ('shared', 'secret-readers') if 'get' in operations and 'openapi' not in path else ():
            concrete = path[len('/api/v1'):].replace('{topic}', 'secret').replace('{node}', str(NODE))
            code, result = alice.ask('GET', concrete, id=group)
            expect(f'{concrete}: {code} {result}', True, code == 403 or 'secret' not in json.dumps(result))
    expect('the subjects of her events', {'open'}, set(alice.column('/events', 'target')) - {'shared'})
    for path in ('/series', '/disks', '/clients', '/users', '/acls', '/quotas', '/quorum', '/reassignments',
                 f'/nodes/{NODE}/settings', '/mirrors', '/mirrors/old', '/mirrors/old/topics',
                 '/mirrors/old/partitions', '/acls/export'):
        alice.refuses(403, 'CLUSTER_AUTHORIZATION_FAILED', 'GET', path)
    for method, path, body in (('GET', '/topics/open/messages', None), ('GET', '/topics/missing', None),
                               ('POST', '/topics/open/messages', {}), ('DELETE', '/topics/open', None),
                               ('POST', '/topics/open/search', {}), ('DELETE', '/topics/open/messages', None),
                               ('POST', '/topics', {'name': 'hers'}), ('POST', '/topics/open/partitions', {'count': 2}),
                               ('PATCH', '/topics/open/settings', {'settings': {'retention.ms': '1'}})):
        alice.refuses(403, 'TOPIC_AUTHORIZATION_FAILED', method, path, body)
    for change in ('pause', 'resume', 'promote', 'failover'):
        alice.refuses(403, 'CLUSTER_AUTHORIZATION_FAILED', 'POST', f'/mirrors/old/{change}', {})
    alice.refuses(403, 'GROUP_AUTHORIZATION_FAILED', 'DELETE', '/group', id='shared')
    alice.refuses(403, 'CLUSTER_AUTHORIZATION_FAILED', 'POST', '/acls', acl('alice', 'All', 'Topic', '*'))
    alice.refuses(403, 'CLUSTER_AUTHORIZATION_FAILED', 'POST', '/acls/import', {'acls': []}, replace='true')
    alice.refuses(403, 'CLUSTER_AUTHORIZATION_FAILED', 'PATCH', '/balancer', {'paused': True})


def the_largest_file_of_acls_is_imported_by_who_may_alter(cluster):
    admin, bob = api_of(cluster, 'admin'), api_of(cluster, 'bob')
    saved = admin.get('/acls/export')
    many = [{'principal': 'User:application-1', 'permission': 'Allow', 'operation': 'Describe', 'host': '*',
             'resource_type': 'Topic', 'pattern_type': 'Literal', 'name': f'team.orders.{n}'} for n in range(10_001)]
    admin.refuses(413, 'TOO_LARGE', 'POST', '/acls/import', {'acls': many})
    allow(cluster, 'bob', 'Describe', 'Cluster', 'kafka-cluster')
    await_status(bob, 200, 'POST', '/acls/import', {'acls': many[:1]})
    bob.refuses(403, 'CLUSTER_AUTHORIZATION_FAILED', 'POST', '/acls/import', {'acls': many[:1]}, apply='true')
    bob.refuses(403, 'CLUSTER_AUTHORIZATION_FAILED', 'POST', '/acls/import', saved, apply='true', replace='true')
    admin.must('DELETE', '/acls', **acl('bob', 'Describe', 'Cluster', 'kafka-cluster'))
    expect('added', 10_000, len(admin.must('POST', '/acls/import', {'acls': many[1:]}, apply='true')['added']))
    await_equal('all ACLs', len(saved['acls']) + 10_000, lambda: admin.get('/acls', limit=1)['total'])
    admin.refuses(413, 'TOO_LARGE', 'GET', '/acls/export')
    admin.must('POST', '/acls/import', saved, apply='true', replace='true')
    await_equal('the previous ACLs', (200, saved), lambda: admin.ask('GET', '/acls/export'))


def dead_letters_need_their_rights(cluster):
    http_api_groups.dead_letters_need_their_rights(cluster, api_of(cluster, 'admin'), api_of(cluster, 'alice'),
                                                   lambda *right: allow(cluster, 'alice', *right))


def acls_that_cannot_match_are_refused(cluster):
    rule = acl('alice', 'Write', 'Topic', 'orders')
    for mistake in ({'resource_name': 'orders '}, {'resource_name': 'orders,payroll'}, {'principal': 'User:ali*'},
                    {'principal': 'user:alice'}, {'principal': 'Group:staff'}, {'host': '127.0.0.0/8'},
                    {'principal': 'User: alice'}, {'principal': 'User:alice '},
                    {'resource_type': 'Group'}, {'resource_name': '*', 'pattern_type': 'Prefixed'}):
        api_of(cluster, 'admin').refuses(400, 'INVALID_REQUEST', 'POST', '/acls', rule | mistake)


def acls_and_audit_see_the_clients_address(cluster):
    admin = api_of(cluster, 'admin')
    rule = acl('alice', 'Read', 'Topic', 'open', '127.0.0.2')
    admin.must('POST', '/acls', rule)
    allow(cluster, 'alice', 'Read', 'Topic', 'secret', '127.0.0.1')  # the controller's address
    there = api_of(cluster, 'alice', source='127.0.0.2')
    wait_until('the message', HANG_SECONDS, lambda: there.ask('GET', '/topics/open/messages')[1].get('items'))
    there.refuses(403, 'TOPIC_AUTHORIZATION_FAILED', 'GET', '/topics/secret/messages')
    api_of(cluster, 'alice').refuses(403, 'TOPIC_AUTHORIZATION_FAILED', 'GET', '/topics/open/messages')
    there.refuses(403, 'GROUP_AUTHORIZATION_FAILED', 'GET', '/group', id='secret-readers')
    cluster.await_record(1, event='denial', principal='User:alice', address='127.0.0.2', resource='secret')
    cluster.await_record(NODE, event='denial', principal='User:alice', address='127.0.0.2', resource='secret-readers')
    for controller in cluster.controllers:
        await_status(api_of(cluster, 'admin', controller), 200, 'GET', '/users')
        api_of(cluster, 'admin', controller, source=f'127.0.1.{controller}').must('POST', '/topics',
                                                                                  {'name': f'by-{controller}'})
        cluster.await_record(api='CreateTopics', principal='User:admin', address=f'127.0.1.{controller}')
    question = {key: rule[key] for key in ('principal', 'operation', 'resource_type', 'resource_name')}
    expect('the deciding ACL', [rule], admin.get('/acls/test', **question, host='127.0.0.2')['rules'])
    expect('the verdict for another host', False, admin.get('/acls/test', **question)['allowed'])
    admin.must('DELETE', '/acls', **rule)
    await_status(there, 403, 'GET', '/topics/open/messages')
    there.refuses(403, 'TOPIC_AUTHORIZATION_FAILED', 'GET', '/topics/open/messages')
    admin.refuses(404, 'NOT_FOUND', 'DELETE', '/acls', **rule)


def quotas_slow_only_their_user(cluster):
    admin, bob = api_of(cluster, 'admin'), api_of(cluster, 'bob')
    message = {'value': 'x' * 500_000}
    allow(cluster, 'bob', 'All', 'Topic', 'open')
    admin.must('PATCH', '/quotas', {'user': 'bob', 'producer_byte_rate': 1000, 'consumer_byte_rate': 1000})
    expect('quotas', [1000], admin.column('/quotas', 'producer_byte_rate'))
    await_status(bob, 429, 'POST', '/topics/open/messages', message)
    await_status(bob, 429, 'GET', '/topics/open/messages')
    for _ in range(10):
        admin.must('POST', '/topics/open/messages', message)
    expect('messages of the others', 10, len(admin.get('/topics/open/messages', limit=10)['items']))
    expect('his topics', ['open'], bob.column('/topics', 'name'))


def a_throttled_read_advances(cluster):
    admin, carol = api_of(cluster, 'admin'), api_of(cluster, 'carol')
    admin.must('PUT', '/users', {'name': 'carol', 'password': PASSWORD})
    admin.must('PATCH', '/quotas', {'user': 'carol', 'consumer_byte_rate': 200_000})
    admin.must('POST', '/topics', {'name': 'large', 'partitions': 1})
    allow(cluster, 'carol', 'Read', 'Topic', 'large')
    for _ in range(50):
        admin.must('POST', '/topics/large/messages', {'value': 'x' * 100_000})
    page = {'cursor': ''}

    def advance():
        page.update(carol.ask('GET', '/topics/large/messages', cursor=page['cursor'])[1])
        return page.get('items')

    expect('the newest message', 49, wait_until('a message', HANG_SECONDS, advance)[0]['offset'])


def an_interrupted_read_says_so(cluster):
    admin, dave = api_of(cluster, 'admin'), api_of(cluster, 'dave')
    admin.must('PUT', '/users', {'name': 'dave', 'password': PASSWORD})
    admin.must('PATCH', '/quotas', {'user': 'dave', 'consumer_byte_rate': 100_000})
    allow(cluster, 'dave', 'Read', 'Topic', 'wide')  # first, so that a node that knows the topic knows the ACL
    admin.must('POST', '/topics', {'name': 'wide', 'partitions': 12})
    for partition in range(12):
        admin.must('POST', '/topics/wide/messages', {'value': 'x' * 500_000, 'partition': partition})
    page = dave.get('/topics/wide/messages', limit=1)
    expect('a full page with unread partitions', (1, 'time'), (len(page['items']), page['stopped']))
    expect('the partition to continue with', True, int(page['cursor'].split('_')[1]) > 0)
    page = admin.get('/topics/wide/messages', limit=1, cursor=page['cursor'])
    expect('the continuation', (11, 'limit'), (page['items'][0]['partition'], page['stopped']))


def one_user_leaves_reads_for_others(cluster):
    admin = api_of(cluster, 'admin')

    def statuses():
        with ThreadPoolExecutor(6) as pool:
            freeze(cluster.processes[NODE].pid)
            try:
                return sorted(pool.map(lambda _: admin.ask('GET', '/topics/open/messages')[0], range(6)))
            finally:
                cluster.processes[NODE].send_signal(signal.SIGCONT)

    await_equal('statuses', [200] * 3 + [429] * 3, statuses)  # a stall can keep the reads from overlapping


def schemas_need_read_on_their_topic(cluster):
    admin, erin = api_of(cluster, 'admin'), api_of(cluster, 'erin')
    admin.must('PUT', '/users', {'name': 'erin', 'password': PASSWORD})
    allow(cluster, 'erin', 'All', 'Topic', 'cities')  # first, so that a node that knows the topic knows the ACL
    records.create(admin, 'cities', records.city('Zürich', 4))
    records.create(admin, '_schemas')
    records.register(admin, 1, 'cities-value', records.CITY)
    expect('the record, which fills the cache', records.ZURICH, records.decoded(records.newest(admin, 'cities')))
    expect_in('her record', 'Read on the topic _schemas', records.decoded(records.newest(erin, 'cities')))
    expect('her search', [], records.offsets(erin, 'cities', where='size = 4'))
    erin.refuses(403, 'TOPIC_AUTHORIZATION_FAILED', 'POST', '/topics/cities/messages',
                 {'value': '{}', 'value_schema': {'id': 1}})
    allow(cluster, 'erin', 'Read', 'Topic', '_schemas')
    await_equal('with the right', records.ZURICH, lambda: records.decoded(records.newest(erin, 'cities')))


def every_login_is_audited(cluster):
    for _ in range(3):
        api_of(cluster, source='127.0.0.9').must('POST', '/session', {'user': 'admin', 'password': PASSWORD})
    wait_until('three records', HANG_SECONDS, lambda: len(cluster.records(1, address='127.0.0.9')) == 3)
    expect('warnings', 1, cluster.read('log-1').count('http_passwords_in_plaintext'))


def log_in(cluster, user):
    code, headers, _ = api_of(cluster).raw('POST', '/api/v1/session', json.dumps({'user': user, 'password': PASSWORD}),
                                           {'Content-Type': 'application/json'})
    expect('status of the login', 200, code)
    expect_in('the cookie', 'HttpOnly; SameSite=Strict', headers['Set-Cookie'])
    browser = api_of(cluster, Cookie=headers['Set-Cookie'].split(';')[0])
    expect('the user', user, browser.get('/session')['user'])
    return browser


def sessions_end(cluster):
    admin = api_of(cluster, 'admin')
    for user, end in (('alice', lambda browser: browser.must('DELETE', '/session')),
                      ('alice', lambda _: admin.must('PUT', '/users', {'name': 'alice', 'password': 'another'})),
                      ('bob', lambda _: admin.must('DELETE', '/users', name='bob'))):
        browser = log_in(cluster, user)
        browser.get('/topics')
        end(browser)
        await_status(browser, 401, 'GET', '/topics')
    guesser = api_of(cluster, source='127.0.0.3')
    guesser.refuses(401, 'LOGIN_FAILED', 'POST', '/session', {'user': 'admin', 'password': 'wrong'})
    await_status(guesser, 429, 'POST', '/session', {'user': 'admin', 'password': 'wrong'})
    admin.get('/topics')
    for server in (*cluster.controllers, NODE):
        expect(f'a password in the logs of {server}', False,
               PASSWORD in cluster.read(f'log-{server}') + cluster.read(f'audit-{server}'))


def restart_open(cluster, *settings):
    """Makes it a cluster without authentication, on every interface."""
    for server in (NODE, *cluster.controllers):
        expect(f'exit code of server {server}', 0, cluster.stop(server))
    cluster.settings = ['listener.security.protocol.map=CONTROLLER:PLAINTEXT,SASL:PLAINTEXT,SSL:PLAINTEXT',
                        'authorizer.class.name=', 'http.host=0.0.0.0', *settings]
    cluster.start()
    cluster.await_http()
    return api_of(cluster)


def an_open_listener_offers_what_is_set(cluster):
    api = restart_open(cluster)
    wait_until('anonymous access', HANG_SECONDS, lambda: api.ask('GET', '/session')[1].get('access') == 'metrics')
    row = wait_until('the topic', HANG_SECONDS, lambda: api.ask('GET', '/topics', search='open')[1].get('items'))[0]
    expect('what is shown of a topic', {'name', 'internal', 'partitions'}, {k for k in row if row[k] is not None})
    for path, operations in api.get('/openapi.json')['paths'].items():
        concrete = path[len('/api/v1'):].replace('{topic}', 'open').replace('{node}', str(NODE))
        for method in operations if concrete not in ('/session', '/openapi.json') else ():
            if (method, concrete) not in [('get', shown) for shown in ('/overview', '/topics', '/nodes', '/quorum')]:
                api.refuses(403, 'ACCESS_DISABLED', method.upper(), concrete)
    api = restart_open(cluster, 'console.anonymous.access=read', 'console.allowed.hosts=console.example')
    await_status(api, 200, 'GET', '/topics/open/messages')
    api.refuses(403, 'ACCESS_DISABLED', 'DELETE', '/topics/open')
    api_of(cluster, Host='Console.example:80').get('/topics')
    restart_open(cluster, 'http.authentication=basic')
    scraper = api_of(cluster, 'admin')
    wait_until('a limited user', HANG_SECONDS, lambda: scraper.ask('GET', '/session')[1].get('access') == 'metrics')
    for method, path in (('GET', '/topics/open/messages'), ('DELETE', '/topics/open')):
        scraper.refuses(403, 'ACCESS_DISABLED', method, path)
    api = restart_open(cluster, 'console.enable=false')
    expect('statuses', [404, 200], [api.raw('GET', path)[0] for path in ('/api/v1/topics', '/metrics')])


class AuthorizerOnTheNode(GuardedCluster):
    def words(self, server, *settings):
        return super().words(server, *settings, *(() if server == NODE else NO_ACL_SETTINGS))


def an_authorizer_on_the_nodes_alone_applies():
    """On both listeners of the controller, without any ACL, and also while the node is down."""
    cluster = AuthorizerOnTheNode(tempfile.mkdtemp(prefix='api-', dir=BUILD), 1)
    member, alice = api_of(cluster, 'member'), api_of(cluster, 'alice')

    def check():
        expect('her topics', [], alice.column('/topics', 'name'))
        alice.refuses(403, 'TOPIC_AUTHORIZATION_FAILED', 'GET', '/topics/secret/messages')
        alice.refuses(403, 'TOPIC_AUTHORIZATION_FAILED', 'POST', '/topics', {'name': 'hers'})
        alice.refuses(403, 'TOPIC_AUTHORIZATION_FAILED', 'DELETE', '/topics/secret')
        alice.refuses(403, 'CLUSTER_AUTHORIZATION_FAILED', 'PUT', '/users', {'name': 'admin', 'password': 'hers'})
        expect('topics', ['secret'], member.column('/topics', 'name'))
        for user, error in (('alice', CLUSTER_AUTHORIZATION_FAILED), ('admin', 0)):
            with cluster.login(user, PASSWORD, server=1) as connection:
                expect(f'error for {user} on the Kafka listener', error,
                       connection.ask('DescribeUserScramCredentials', users=None)['error_code'])

    try:
        cluster.start()
        cluster.await_http()
        await_status(member, 200, 'GET', '/users')
        member.must('PUT', '/users', {'name': 'alice', 'password': PASSWORD})
        member.must('PUT', '/users', {'name': 'admin', 'password': PASSWORD})
        member.must('POST', '/topics', {'name': 'secret'})
        check()
        expect_in('status', 'authorizer.class.name is not set on controller 1', cluster.run('status').stdout)
        cluster.stop(NODE)
        cluster.stop(1)
        cluster.start(1)
        cluster.await_http()
        await_status(member, 200, 'GET', '/topics/secret')
        check()
    finally:
        cluster.stop_all()
        shutil.rmtree(cluster.directory, ignore_errors=True)


def the_secure_local_cluster_admits_its_client():
    """Its servers use TLS, and its user is a PLAIN user of their configuration."""
    world = World('--secure', '--controllers', '1', '--nodes', '1')
    try:
        with open(os.path.join(world.directory, 'client.properties'), encoding='utf-8') as file:
            api = Api(world.api.port, 'client', re.search(r'password="(.*)"', file.read())[1])
        world.api.refuses(401, 'LOGIN_REQUIRED', 'GET', '/topics')
        api.must('POST', '/topics', {'name': 'sealed'})
        api.must('POST', '/topics/sealed/messages', {'value': 'x'})
        await_equal('offsets', [0], lambda: api.column('/topics/sealed/messages', 'offset'))
        await_equal('the verdict', 'Healthy', lambda: api.get('/overview')['verdict'])
    finally:
        world.stop(keep=False)


def run(suite):
    suite.test('the secure local cluster admits its client', the_secure_local_cluster_admits_its_client)
    suite.test('an authorizer on the nodes alone applies', an_authorizer_on_the_nodes_alone_applies)
    directory = tempfile.mkdtemp(prefix='api-', dir=BUILD)
    cluster = GuardedCluster(directory, 3, ('offsets.topic.num.partitions=2',))
    try:
        cluster.start()
        cluster.await_http()
        for test in (every_operation_needs_a_login, a_user_without_rights_sees_nothing,
                     dead_letters_need_their_rights,
                     acls_that_cannot_match_are_refused,
                     acls_and_audit_see_the_clients_address, quotas_slow_only_their_user, a_throttled_read_advances,
                     an_interrupted_read_says_so, one_user_leaves_reads_for_others, every_login_is_audited,
                     the_largest_file_of_acls_is_imported_by_who_may_alter,
                     schemas_need_read_on_their_topic, sessions_end, an_open_listener_offers_what_is_set):
            suite.test(test.__name__.replace('_', ' '), test, cluster)
    finally:
        cluster.stop_all()
        shutil.rmtree(directory, ignore_errors=True)
