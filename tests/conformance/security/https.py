"""The HTTP listener with TLS and Basic authentication, on a node and a controller."""
import base64
import http.client
import json
import shutil
import signal
import ssl
import subprocess
import tempfile
from pathlib import Path

from cluster import await_equal, wait_until
from guarded_cluster import ACL_CLUSTER, DESCRIBE, MEMBER_PASSWORD, NODE, GuardedCluster, grant
from suite import BUILD, HANG_SECONDS, expect, expect_in

PASSWORD = 'scraper: hidden 51c2'
SERVERS = (NODE, 1)
CLUSTER_AUTHORIZATION_FAILED = 31
NOT_CONTROLLER = 41
RAFT_PREAMBLE = b'MLRAFT\0\1'


def get(cluster, server, path, user=None, password=PASSWORD, header=None):
    """The status code, the headers and the body."""
    if user is not None:
        header = 'Basic ' + base64.b64encode(f'{user}:{password}'.encode()).decode()
    connection = http.client.HTTPSConnection('127.0.0.1', cluster.port(server, 1), timeout=HANG_SECONDS,
                                             context=cluster.tls_context())
    try:
        connection.request('GET', path, headers={'Authorization': header} if header else {})
        response = connection.getresponse()
        return response.status, response.headers, response.read().decode()
    finally:
        connection.close()


def await_code(cluster, server, code, *credentials):
    wait_until(f'status {code} from server {server}', HANG_SECONDS,
               lambda: get(cluster, server, '/metrics', *credentials)[0] == code)


def probes_are_open(cluster):
    for server in SERVERS:
        for path in ('/livez', '/startupz', '/readyz', '/health'):
            wait_until(f'{path} of server {server}', HANG_SECONDS,
                       lambda s=server, p=path: get(cluster, s, p)[0] == 200)
    for method, path, code, text in (('GET', '/livez', 200, 'ok\n'), ('GET', '/readyz?verbose', 200, '"checks"'),
                                     ('HEAD', '/health', 200, ''), ('GET', '/metrics', 400, 'HTTPS'),
                                     ('GET', '/livez/x', 400, 'HTTPS'), ('DELETE', '/livez', 400, 'HTTPS')):
        connection = http.client.HTTPConnection('127.0.0.1', cluster.port(NODE, 1), timeout=HANG_SECONDS)
        connection.request(method, path)
        response = connection.getresponse()
        expect(f'status of {method} {path} in plain HTTP', code, response.status)
        expect_in('the body', text, response.read().decode())
        connection.close()


def metrics_need_a_password(cluster):
    for server, path in ((NODE, '/metrics'), (NODE, '/metrics/partitions'), (1, '/metrics')):
        for header in (None, 'Bearer x', 'Basic', 'Basic ???', 'Basic eA=='):
            code, headers, _ = get(cluster, server, path, header=header)
            expect(f'{path} with {header}', 401, code)
            expect_in('the challenge', 'Basic realm=', headers['WWW-Authenticate'])
        expect(path + ' for the member', 200, get(cluster, server, path, 'member', MEMBER_PASSWORD)[0])
    expect_in('metrics', 'millrace_certificate_expiry_timestamp_seconds{listener="HTTP"}',
              get(cluster, 1, '/metrics', 'member', MEMBER_PASSWORD)[2])


def metrics_need_describe(cluster):
    cluster.set_password('scraper', PASSWORD)
    cluster.set_password('admin', PASSWORD)
    for server in SERVERS:
        await_code(cluster, server, 403, 'scraper')
        await_code(cluster, server, 200, 'admin')
    with cluster.login() as member:
        member.ask('CreateAcls', creations=[grant('scraper', ACL_CLUSTER, 'kafka-cluster', DESCRIBE)])
    for server in SERVERS:
        await_code(cluster, server, 200, 'scraper')
    for _ in range(5):
        expect('status', 200, get(cluster, NODE, '/metrics', 'scraper')[0])
    cluster.await_record(NODE, event='denial', principal='User:scraper', api='HTTP metrics')
    expect('times that the password was hashed', 1,
           len(cluster.records(NODE, event='authentication', principal='User:scraper', mechanism='HTTP Basic')))


def failures_are_slowed(cluster):
    expect('a wrong password', 401, get(cluster, NODE, '/metrics', 'scraper', 'wrong')[0])
    wait_until('a guess to be turned away', HANG_SECONDS,
               lambda: get(cluster, NODE, '/metrics', 'scraper', 'wrong')[0] == 429)
    expect('a probe meanwhile', 200, get(cluster, NODE, '/livez')[0])
    await_code(cluster, NODE, 200, 'scraper')
    cluster.await_record(NODE, event='authentication_failure', principal='User:scraper', mechanism='HTTP Basic')
    cluster.set_password('scraper', 'another')
    expect('the previous password', 401,
           wait_until('a status other than 429', HANG_SECONDS,
                      lambda: (code := get(cluster, NODE, '/metrics', 'scraper')[0]) != 429 and code))
    await_code(cluster, NODE, 200, 'scraper', 'another')


def certificate_is_renewed(cluster):
    certificate = ssl.PEM_cert_to_DER_cert(cluster.issue('server'))

    def presented():
        try:
            return ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(('127.0.0.1', cluster.port(NODE, 1))))
        except OSError:  # the renewal closes connections
            return None

    wait_until('the new certificate', HANG_SECONDS, lambda: presented() == certificate)
    expect('a probe', 200, get(cluster, NODE, '/livez')[0])


def a_request_reloads_the_certificate(cluster):
    store = Path(cluster.path('server.pem'))

    def alter(api, path, *login):
        change = {'name': 'listener.name.ssl.ssl.keystore.location', 'value': str(path)}
        with cluster.login(*login) as connection:
            result = connection.ask(api, resources=[
                {'resource_type': 4, 'resource_name': str(NODE), 'configs': [change]}])['responses'][0]
        return result['error_code'], result['error_message']

    for api in ('IncrementalAlterConfigs', 'AlterConfigs'):
        store.write_text('no certificate')
        expect_in('an unusable file', 'previous certificate stays', alter(api, store)[1])
        expect('without the right', CLUSTER_AUTHORIZATION_FAILED, alter(api, store, 'scraper', 'another')[0])
        certificate = cluster.issue('server')
        expect_in('another path', 'reloads by itself', alter(api, cluster.path('ca.pem'))[1])
        expect('the same path', 0, alter(api, store)[0])
        expect('the certificate', certificate, ssl.get_server_certificate(('127.0.0.1', cluster.port(NODE, 2))))
        for event in ('change_failure', 'change'):
            expect_in('the audit record', 'ssl.keystore.location',
                      str(cluster.await_record(NODE, event=event, api=api, principal='User:member')))


def a_refused_certificate_is_a_problem_until_it_is_mended(cluster):
    def reporters():
        done = cluster.run('status', '-o', 'json', '--controllers', f'127.0.0.1:{cluster.port(1)}')
        return sorted(server.split()[0] for problem in json.loads(done.stdout)['problems']
                      for server in problem['servers']
                      if (problem['name'], problem['severity']) == ('certificate_refused', 'unhealthy'))

    store = Path(cluster.path('server.pem'))
    for text, expected in (('no certificate', ['controller', 'node']), (store.read_text(), [])):
        store.write_text(text)
        for server in SERVERS:
            cluster.processes[server].send_signal(signal.SIGHUP)
        await_equal('the servers with the problem', expected, reporters)
        findings = json.loads(cluster.run('doctor', '--production', '-o', 'json').stdout)['findings']
        expect("the doctor's findings", ['error'] * len(expected),
               [each['severity'] for each in findings if 'previous certificate' in each['message']])
        done = cluster.run('node', 'restart-check', str(NODE), '--ignore-unavoidable')
        expect(f'the restart check with {done.stdout!r}', (3, True) if expected else (0, False),
               (done.returncode, 'previous certificate' in done.stdout))


def generate_says_what_to_set(cluster):
    done = cluster.run('generate', 'prometheus')
    expect('exit code', 0, done.returncode)
    for key in ('scheme: https', 'basic_auth'):
        expect_in('the notes', key, done.stderr)
        expect_in('the configuration', key, done.stdout)


def keystore_of_its_own(cluster):
    cluster.issue('web')
    cluster.openssl('pkcs12', '-export', '-in', cluster.path('web.pem'), '-out', cluster.path('web.p12'), '-passout',
                    'pass:secret')
    expect('exit code', 0, cluster.stop(NODE))
    cluster.settings += ['listener.name.http.ssl.keystore.location=' + cluster.path('web.p12'),
                         'listener.name.http.ssl.keystore.password=secret',
                         'listener.name.http.ssl.enabled.protocols=TLSv1.2']
    cluster.start(NODE)
    cluster.await_http()
    connection = http.client.HTTPSConnection('127.0.0.1', cluster.port(NODE, 1), context=cluster.tls_context())
    connection.connect()
    expect('subject and version', (((('commonName', 'web'),),), 'TLSv1.2'),
           (connection.sock.getpeercert()['subject'], connection.sock.version()))
    connection.close()


def bad_settings_refuse_the_start(cluster):
    for server in SERVERS:
        expect('exit code', 0, cluster.stop(server))
    for server in SERVERS:
        for setting in ('ssl.keystore.password=wrong', 'ssl.keystore.location=' + cluster.path('none'),
                        'ssl.client.auth=required'):
            for check in ([], ['--check-config']):
                done = subprocess.run(cluster.words(server, 'listener.name.http.' + setting) + check, check=False,
                                      capture_output=True, text=True, timeout=HANG_SECONDS)
                expect(f'refused with {setting}', True, done.returncode in (1, 2))
                expect_in('the reason', 'http', done.stderr.lower())


def await_snapshot(cluster, controller, user):
    def has_the_user():
        directory = Path(cluster.path(f'controller-{controller}'))
        try:
            return any(user.encode() in path.read_bytes() for path in directory.rglob('snapshot-*.snap'))
        except FileNotFoundError:  # the controller has just deleted it
            return False

    wait_until(f'a snapshot with the user {user}', HANG_SECONDS, has_the_user)


def expect_no_peer(cluster, user, why):
    """Controller 1 refuses a Raft connection of the user."""
    with cluster.login(user, PASSWORD, server=1) as connection:
        connection.socket.sendall(RAFT_PREAMBLE)
        wait_until(f'the refusal of {user} as a controller', HANG_SECONDS, lambda: why in cluster.read('log-1'))
        expect('what the controller sends', b'', connection.socket.recv(1))


class UserForEachController(GuardedCluster):
    own_users = False

    def words(self, server, *settings):
        own = ('sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required '
               f'username="voter{server}" password="{MEMBER_PASSWORD}";')
        return super().words(server, *settings, *((own,) if self.own_users and server != NODE else ()))


def controllers_that_are_stored_users_restart_together():
    """A member whose deletion is in a controller's log, but not in its snapshot, is no controller meanwhile."""
    members = 'cluster.members=User:voter1;User:voter2;User:voter3;User:member;User:leaver'
    snapshots = 'metadata.log.max.snapshot.interval.ms=100'
    cluster = UserForEachController(tempfile.mkdtemp(prefix='web-', dir=BUILD), 3, (members, snapshots))

    try:
        cluster.start()
        for user in ('voter1', 'voter2', 'voter3', 'member'):
            cluster.set_password(user, MEMBER_PASSWORD)
        cluster.set_password('leaver', PASSWORD)
        for controller in cluster.controllers:
            await_snapshot(cluster, controller, 'leaver')
        cluster.stop_all()
        cluster.settings.remove(snapshots)
        cluster.own_users = True
        cluster.start()
        cluster.await_http()
        wait_until('the deletion', HANG_SECONDS,
                   lambda: 'there is no such user' in cluster.run('user', 'delete', 'leaver', '--yes').stderr)
        wait_until('the deletion on controller 1', HANG_SECONDS, lambda: not cluster.accepts('leaver', PASSWORD, 1))
        cluster.stop(1)
        cluster.stop_all()
        cluster.start(1)
        cluster.await_http()
        expect_no_peer(cluster, 'leaver', 'user was deleted')
    finally:
        cluster.stop_all()
        shutil.rmtree(cluster.directory, ignore_errors=True)


def a_restarted_controller_trusts_no_stored_user():
    """Its snapshot has a super user and member that was deleted while the controller was down."""
    cluster = GuardedCluster(tempfile.mkdtemp(prefix='web-', dir=BUILD), 3,
                             ('http.ssl.enable=true', 'http.authentication=basic',
                              'metadata.log.max.snapshot.interval.ms=100', 'cluster.members=User:admin'))

    def is_deleted():
        done = cluster.run('user', 'delete', 'admin', '--yes')
        return done.returncode == 0 or 'there is no such user' in done.stderr  # a failed attempt may have taken effect

    try:
        cluster.start()
        cluster.set_password('admin', PASSWORD)
        cluster.set_password('created-next', PASSWORD)  # The name admin is also in the recorded super.users.
        await_snapshot(cluster, 1, 'created-next')
        cluster.stop(1)
        wait_until('the deletion', HANG_SECONDS, is_deleted)
        cluster.stop_all()
        cluster.start(1)
        cluster.await_http()
        with cluster.login('admin', PASSWORD, server=1) as connection:
            response = connection.ask('DescribeUserScramCredentials', users=None)
            producer_ids = connection.ask('AllocateProducerIds', broker_id=NODE, broker_epoch=0)
            change = connection.ask('AlterUserScramCredentials', deletions=[{'name': 'admin', 'mechanism': 2}],
                                    upsertions=[])['results'][0]
        expect("error of a member's request", NOT_CONTROLLER, producer_ids['error_code'])
        expect_in("refusal to change a member's password", 'has not loaded the current users', change['error_message'])
        expect('error and users', (NOT_CONTROLLER, []), (response['error_code'], response['results']))
        expect('statuses', [401, 503], [get(cluster, 1, path, 'admin')[0] for path in ('/metrics', '/api/v1/topics')])
        expect_no_peer(cluster, 'admin', 'has not loaded the current users')
    finally:
        cluster.stop_all()
        shutil.rmtree(cluster.directory, ignore_errors=True)


def a_controller_that_has_caught_up_keeps_its_users():
    """No client asks it before it loses the quorum."""
    cluster = GuardedCluster(tempfile.mkdtemp(prefix='web-', dir=BUILD), 3,
                             ('http.ssl.enable=true', 'http.authentication=basic'))

    try:
        cluster.start()
        cluster.set_password('admin', PASSWORD)
        cluster.stop(1)
        cluster.start(1)
        cluster.await_http()
        cluster.stop(2)
        wait_until('a commit, which needs controller 1', HANG_SECONDS,
                   lambda: cluster.run('topic', 'create', 'first', '--if-not-exists').returncode == 0)
        cluster.set_password('other', PASSWORD)  # Controller 1 learns of the first commit with this one.
        cluster.stop(3, signal.SIGKILL)
        await_code(cluster, 1, 200, 'admin')
    finally:
        cluster.stop_all()
        shutil.rmtree(cluster.directory, ignore_errors=True)


def run(suite):
    suite.test('a controller that has caught up keeps its users', a_controller_that_has_caught_up_keeps_its_users)
    suite.test('a restarted controller trusts no stored user', a_restarted_controller_trusts_no_stored_user)
    suite.test('controllers that are stored users restart together', controllers_that_are_stored_users_restart_together)
    directory = tempfile.mkdtemp(prefix='web-', dir=BUILD)
    cluster = GuardedCluster(directory, 1, ('http.ssl.enable=true', 'http.authentication=basic'))
    try:
        cluster.start()
        cluster.await_http()
        for test in (probes_are_open, metrics_need_a_password, metrics_need_describe, failures_are_slowed,
                     certificate_is_renewed, generate_says_what_to_set, keystore_of_its_own,
                     a_request_reloads_the_certificate, a_refused_certificate_is_a_problem_until_it_is_mended,
                     bad_settings_refuse_the_start):
            suite.test(test.__name__.replace('_', ' '), test, cluster)
    finally:
        cluster.stop_all()
        shutil.rmtree(directory, ignore_errors=True)
