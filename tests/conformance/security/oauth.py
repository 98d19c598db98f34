"""SASL/OAUTHBEARER against an issuer on loopback: clients with good and bad tokens, re-authentication, key rotation,
and issuers that fail."""
import contextlib
import hmac
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import urllib.parse
import urllib.request

import clients
from api_client import Api
from cluster import MILLRACE, UP_SECONDS, wait_until
from issuer import AUDIENCE, NAME, SHORT_SECONDS, Issuer, Key, encode, openssl, token, unsigned
from logins import programs
from ports import cluster_port, free_port
from suite import BUILD, HANG_SECONDS, Failure, ServerProcess, command, expect, expect_in
from wire import Closed, Connection

SECURITY = 'org.apache.kafka.common.security.'
MEMBER = f'{SECURITY}scram.ScramLoginModule required username="member" password="hidden-7f3a";'
SETTINGS = ('listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
            f'sasl.jaas.config={MEMBER}', 'sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER',
            f'sasl.oauthbearer.expected.issuer={NAME}', f'sasl.oauthbearer.expected.audience={AUDIENCE}')
ERROR = '{"status":"invalid_token"}'
AUTHENTICATION_FAILED = 58
# What each client says of the error challenge. kafkajs ignores it, sends a request and is disconnected.
REFUSED = {'java': 'invalid_token', 'librdkafka': 'invalid_token', 'go': 'invalid_token', 'kafkajs': 'onnection'}
# No proxy may come between the programs and loopback.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.lower().endswith('_proxy')}


def read(path):
    with open(path, encoding='utf-8', errors='replace') as file:
        return file.read()


def write(path, text):
    """Atomically, and for the owner only."""
    with open(os.open(path + '.new', os.O_WRONLY | os.O_CREAT, 0o600), 'w', encoding='utf-8') as file:
        file.write(text)
    os.replace(path + '.new', path)


def present(connection, bearer):
    """The response to the first message."""
    connection.send('SaslHandshake', 1, mechanism='OAUTHBEARER')
    expect('handshake', 0, connection.receive()['error_code'])
    connection.send('SaslAuthenticate', 2, auth_bytes=f'n,,\1auth=Bearer {bearer}\1trace=1\1\1'.encode())
    return connection.receive()


def is_accepted(address, bearer):
    """A refusal must have both rounds of RFC 7628."""
    with Connection(address) as connection:
        answer = present(connection, bearer)
        expect('error of the first round', 0, answer['error_code'])
        if not answer['auth_bytes']:
            return True
        expect('challenge', ERROR.encode(), answer['auth_bytes'])
        connection.send('SaslAuthenticate', 2, auth_bytes=b'\1')
        answer = connection.receive()
        expect('second round', (AUTHENTICATION_FAILED, ERROR), (answer['error_code'], answer['error_message']))
        return False


def expect_closed(what, function, *arguments):
    with contextlib.suppress(Closed):
        function(*arguments)
        raise Failure(f'{what}: the connection stayed open')


def describe_cluster(connection):
    connection.send('DescribeCluster', 0)
    return connection.receive()


class Cluster:
    """One node and one controller, which get the key set over HTTPS."""

    def __init__(self, directory, issuer, node=(), controller=()):
        self.directory, self.issuer = os.path.join(directory, 'cluster'), issuer
        self.token_file = os.path.join(directory, 'token')
        self.member = os.path.join(directory, 'member.conf')
        port = cluster_port()
        self.bootstrap = f'127.0.0.1:{port}'
        write(self.member, f'security.protocol=SASL_PLAINTEXT\nsasl.jaas.config={MEMBER}\n')
        words = ['dev', 'up', '--port', str(port), '--nodes', '1', '--controllers', '1', '--dir', self.directory]
        for setting in (*SETTINGS, f'sasl.oauthbearer.jwks.endpoint.url={issuer.https}/keys',
                        f'oauthbearer.sasl.jaas.config={SECURITY}oauthbearer.OAuthBearerLoginModule required '
                        f'ssl.truststore.location="{issuer.certificate}";'):
            words += ['--set', setting, '--set-controller', setting]
        words += [word for setting in node for word in ('--set', setting)]
        words += [word for setting in controller for word in ('--set-controller', setting)]
        self.audit = os.path.join(directory, 'audit.jsonl')
        report = self.as_member(*words, '--set-controller', f'audit.log.file={self.audit}', '-o', 'json')
        self.controllers = json.loads(report)['controllers']
        self.api_port = urllib.parse.urlsplit(json.loads(report)['console']).port
        self.as_member('-b', self.bootstrap, 'topic', 'create', 'signed-in')
        shown = json.loads(self.as_member('-b', self.bootstrap, 'config', 'get', 'node', '1', '--all', '-o', 'json'))
        self.http_port = next(row['value'] for row in shown['configs'] if row['key'] == 'http.port')

    def as_member(self, *words):
        return command([MILLRACE, *words, '-X', '@' + self.member], UP_SECONDS, env=ENVIRONMENT)

    def bearer_command(self, *words):
        return [MILLRACE, '-b', self.bootstrap, '-X', 'security.protocol=SASL_PLAINTEXT', '-X',
                'sasl.mechanism=OAUTHBEARER', '-X', f'sasl.oauthbearer.token.endpoint.url=file:{self.token_file}',
                *words]

    def sign_in(self, find, kind, subject, seconds=0):
        return command([*find(), self.bootstrap, 'OAUTHBEARER', subject, f'{self.issuer.http}/token/{kind}/{subject}'],
                       HANG_SECONDS, env={**ENVIRONMENT, 'WRITE_SECONDS': str(seconds)})

    def api(self, bearer):
        return Api(self.api_port, Authorization='Bearer ' + bearer)

    def counts(self):
        """Handshakes and accepted connections of the node so far."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f'http://127.0.0.1:{self.http_port}/metrics', timeout=HANG_SECONDS) as page:
            text = page.read().decode()
        return [sum(int(number) for number in re.findall(pattern + r' (\d+)', text))
                for pattern in (r'requests_total\{request="SaslHandshake"\}', r'\nmillrace_connections_accepted_total')]

    def logs(self):
        return ''.join(read(os.path.join(self.directory, name)) for name in os.listdir(self.directory)
                       if name.endswith('.log'))

    def stop(self):
        command([MILLRACE, 'dev', 'down', '--purge', '--dir', self.directory], UP_SECONDS)


def client_needs_a_valid_token(cluster, name, find):
    expect('with a valid token', 'in\n', cluster.sign_in(find, 'valid', name))
    for kind in ('expired', 'forged', 'none'):
        before = cluster.counts()[0]
        told = cluster.sign_in(find, kind, name)
        expect_in(f'with the token "{kind}"', 'refused', told)
        expect_in(f'what is said of the token "{kind}"', REFUSED[name], told)
        wait_until('the refusal to be the server\'s', HANG_SECONDS, lambda before=before: cluster.counts()[0] > before)


@contextlib.contextmanager
def reauthenticating(cluster):
    """What runs inside must authenticate more often than it connects, and no session of it may expire."""
    handshakes, connections = cluster.counts()
    yield
    wait_until('a re-authentication', 10, lambda: int.__sub__(*cluster.counts()) > handshakes - connections)
    expect('expired sessions', 0, cluster.logs().count('the session has expired'))


def client_reauthenticates(cluster, name, find):
    with reauthenticating(cluster):
        expect('for longer than a token lasts', 'in\n', cluster.sign_in(find, 'short', name, SHORT_SECONDS + 1))


def command_uses_a_token_file(cluster):
    write(cluster.token_file, cluster.issuer.token('expired') + '\n')
    done = subprocess.run(cluster.bearer_command('topic', 'ls'), check=False, capture_output=True, text=True,
                          timeout=UP_SECONDS)
    expect('code with an expired token', 1, done.returncode)
    expect_in('the hint', 'check the bearer token', done.stderr)
    command(cluster.bearer_command('-X', 'sasl.oauthbearer.token=' + cluster.issuer.token(), 'topic', 'create', 'mine'),
            UP_SECONDS)
    write(cluster.token_file, cluster.issuer.token('short') + '\n')
    with reauthenticating(cluster), subprocess.Popen(cluster.bearer_command('produce', 'mine'), stdin=subprocess.PIPE,
                                                     stderr=subprocess.DEVNULL, text=True) as producer:
        for second in range(SHORT_SECONDS + 1):
            print(second, file=producer.stdin, flush=True)
            time.sleep(1)
            write(cluster.token_file, cluster.issuer.token('short') + '\n')
        producer.stdin.close()
        expect('code of the producer', 0, producer.wait(UP_SECONDS))
    write(cluster.token_file, cluster.issuer.token())
    expect('records', SHORT_SECONDS + 1,
           len(command(cluster.bearer_command('consume', 'mine', '--from', 'beginning', '--exit'), UP_SECONDS).split()))


def session_ends_with_its_token(cluster):
    key = cluster.issuer.keys[0]
    with contextlib.ExitStack() as stack:
        lapsing, renewing, changing = (stack.enter_context(Connection(cluster.bootstrap)) for _ in range(3))
        for connection in (lapsing, renewing, changing):
            lifetime_ms = present(connection, token(key, seconds=3))['session_lifetime_ms']
            expect(f'a lifetime of {lifetime_ms} ms is the token\'s', True, 2000 <= lifetime_ms <= 3000)
        time.sleep(3.1)
        expect('a new token', 0, present(renewing, token(key))['error_code'])
        expect('a request of the renewed session', 0, describe_cluster(renewing)['error_code'])
        expect('another subject', AUTHENTICATION_FAILED, present(changing, token(key, subject='bob'))['error_code'])
        expect_closed('after the expiry', describe_cluster, lapsing)
    with Connection(cluster.bootstrap) as connection:
        present(connection, cluster.issuer.token('forged'))
        expect_closed('after the challenge', describe_cluster, connection)


def a_token_cannot_have_the_name_of_a_user(cluster):
    bearer, password = cluster.issuer.token(subject='carol'), cluster.token_file + '.password'
    write(password, 'secret\n')
    wait_until('the key set', HANG_SECONDS, lambda: cluster.api(bearer).ask('GET', '/session')[0] == 200)
    headers = Api(cluster.api_port).raw('POST', '/api/v1/session', json.dumps({'token': bearer}),
                                        {'Content-Type': 'application/json'})[1]
    browser = Api(cluster.api_port, Cookie=headers['Set-Cookie'].split(';')[0])
    expect('the session', 'carol', browser.get('/session')['user'])
    with Connection(cluster.bootstrap) as carol, Connection(cluster.bootstrap) as dave:
        present(carol, bearer)
        present(dave, cluster.issuer.token(subject='dave'))
        expect('while there is no such user', 0, describe_cluster(carol)['error_code'])
        cluster.as_member('-b', cluster.bootstrap, 'user', 'create', 'carol', '--password-file', password)
        wait_until('the revocation', HANG_SECONDS, lambda: 'session_revoked' in read(f'{cluster.directory}/node-1.log'))
        expect_closed('the connection from before', describe_cluster, carol)
        expect('another token', 0, describe_cluster(dave)['error_code'])
    expect('the name of a user', False, is_accepted(cluster.bootstrap, bearer))
    expect_in('the API', 'user with a password', cluster.api(bearer).refuses(401, 'LOGIN_FAILED', 'GET', '/topics'))
    Api(cluster.api_port).refuses(401, 'LOGIN_FAILED', 'POST', '/session', {'token': bearer})
    expect('the session from before', 401, browser.ask('GET', '/topics')[0])


def the_http_api_takes_tokens(cluster):
    issuer, anonymous = cluster.issuer, Api(cluster.api_port)
    api = cluster.api(issuer.token(subject='web'))
    wait_until('the key set', HANG_SECONDS, lambda: api.ask('GET', '/session')[0] == 200)
    expect('the user', 'web', api.get('/session')['user'])
    api.must('POST', '/topics/signed-in/messages', {'value': 'by token'})
    expect_in('the advice', 'Bearer', anonymous.refuses(401, 'LOGIN_REQUIRED', 'GET', '/topics'))
    for bearer in (*map(issuer.token, ('expired', 'forged', 'none')), issuer.token(subject='member'),
                   issuer.token(subject='ANONYMOUS'), token(issuer.keys[0], aud='other'), 'x'):
        cluster.api(bearer).refuses(401, 'LOGIN_FAILED', 'GET', '/topics')
        anonymous.refuses(401, 'LOGIN_FAILED', 'POST', '/session', {'token': bearer})
    anonymous.refuses(400, 'INVALID_REQUEST', 'POST', '/session', {'token': issuer.token(), 'user': 'member'})
    cluster.api(token(issuer.keys[0], groups='g' * 30000)).get('/topics')
    # Within the clock skew a token that has just expired still begins a session, of two seconds.
    code, headers, _ = anonymous.raw('POST', '/api/v1/session', json.dumps({'token': token(issuer.keys[0], seconds=1)}),
                                     {'Content-Type': 'application/json'})
    expect('a short session', (200, True), (code, 'Max-Age=2;' in headers['Set-Cookie']))
    browser = Api(cluster.api_port, Cookie=headers['Set-Cookie'].split(';')[0])
    wait_until('the end of the session', HANG_SECONDS, lambda: browser.ask('GET', '/topics')[0] == 401)

    def audited():
        return [line for line in read(cluster.audit).splitlines() if 'HTTP Bearer' in line]

    wait_until('the failures in the audit log', HANG_SECONDS, lambda: 'invalid credentials' in ''.join(audited()))
    expect('logins for many requests with one token', 1, sum('User:web' in line for line in audited()))


def keys_rotate(cluster, directory):
    issuer, old = cluster.issuer, cluster.issuer.keys[0]
    issuer.keys = [Key(directory, 'second')]
    expect('the HTTP API with the new key', 'alice', cluster.api(issuer.token()).get('/session')['user'])
    for name, find in bearer_programs():
        expect(f'{name} with the new key', 'in\n', cluster.sign_in(find, 'valid', name))
    before, began = issuer.requests['/keys'], time.monotonic()
    issuer.status = 500
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(Connection(cluster.bootstrap)) for _ in range(20)]
        retired = token(old)
        for connection in connections:
            connection.send('SaslHandshake', 1, mechanism='OAUTHBEARER')
            connection.send('SaslAuthenticate', 2, auth_bytes=f'n,,\1auth=Bearer {retired}\1\1'.encode())
        for connection in connections:
            connection.receive()
            expect('with the retired key', ERROR.encode(), connection.receive()['auth_bytes'])
    expect('while the issuer fails', True, is_accepted(cluster.bootstrap, issuer.token()))
    issuer.status = 200
    loads = issuer.requests['/keys'] - before
    expect(f'{loads} loads for 20 tokens are few', True, 1 <= loads <= 7 + (time.monotonic() - began) / 5)
    cluster.api(retired).refuses(401, 'LOGIN_FAILED', 'GET', '/session')


def no_token_is_logged(cluster):
    logs = cluster.logs() + read(cluster.audit)
    expect_in('the log', 'the token has expired', logs)
    expect('tokens in the log', [], [made for made in cluster.issuer.issued if made.split('.')[1] in logs])


class Controller:
    """A controller by itself, with the key set at `url`. It must stop cleanly, whatever it is loading."""

    def __init__(self, directory, url, *more):
        folder = tempfile.mkdtemp(dir=directory)
        self.address, self.log = f'127.0.0.1:{free_port()}', os.path.join(folder, 'log')
        settings = (*SETTINGS, *more, 'node.id=1', f'controller.quorum.voters=1@{self.address}', 'http.port=0',
                    f'listeners=CONTROLLER://{self.address}', f'metadata.log.dir={folder}/data',
                    f'listener.name.controller.oauthbearer.sasl.oauthbearer.jwks.endpoint.url={url}')
        with open(self.log, 'w', encoding='utf-8') as log:
            self.process = ServerProcess([MILLRACE + '-controller', *(word for setting in settings
                                                                      for word in ('--set', setting))],
                                         stderr=log, env=ENVIRONMENT)

    def wait_for(self, text):
        wait_until(f'"{text}" in {self.log}', HANG_SECONDS, lambda: text in read(self.log))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        expect('exit code', 0, self.process.wait(HANG_SECONDS))


def algorithms_and_claims(issuer, directory):
    rsa, path = issuer.keys[0], os.path.join(directory, 'my keys.json')
    keys = {kind + bits: rsa for kind in ('RS', 'PS') for bits in ('256', '384', '512')}
    keys |= {name: Key(directory, name, curve) for name, curve in (('ES256', 'P-256'), ('ES384', 'P-384'),
                                                                   ('ES512', 'P-521'))}
    write(path, '\ufeff' + json.dumps({'keys': [key.public for key in set(keys.values())]}))
    text = unsigned({'alg': 'HS256', 'kid': rsa.name})
    confused = text + '.' + encode(hmac.digest(openssl('pkey', '-in', rsa.path, '-pubout'), text.encode(), 'sha256'))
    with Controller(directory, 'file://' + path.replace(' ', '%20')) as server:
        server.wait_for('controller_started')
        for algorithm, key in keys.items():
            expect(algorithm, True, is_accepted(server.address, token(key, algorithm)))
        expect('a token of 40 kB', True, is_accepted(server.address, token(rsa, groups='g' * 30000)))
        for why, bearer in (('algorithm', unsigned({'alg': 'none'}) + '.'), ('algorithm', confused),
                            ('signature', issuer.token('forged')), ('expired', token(rsa, seconds=-31)),
                            ('not yet valid', token(rsa, nbf=time.time() + 600)), ('issuer', token(rsa, iss='other')),
                            ('audience', token(rsa, aud=['other'])), ('member', token(rsa, subject='member')),
                            ('ANONYMOUS', token(rsa, subject='ANONYMOUS')), ('longer', token(rsa, groups='g' * 60000))):
            expect(why, False, is_accepted(server.address, bearer))
            wait_until(f'"{why}" in the log', HANG_SECONDS,
                       lambda why=why: why in ''.join(re.findall('bearer_token_refused.*', read(server.log))[-1:]))
        write(path, json.dumps({'keys': [keys['ES256'].public]}))
        server.process.send_signal(signal.SIGHUP)
        server.wait_for('keys=1')
    write(path, '{}')
    server = Controller(directory, 'file:' + path)
    expect('exit code with a file that has no keys', 1, server.process.wait(HANG_SECONDS))
    expect_in('the reason', 'the key set is not', read(server.log))


def issuers_fail(issuer, directory):
    for url, why in ((issuer.https + '/keys', 'certificate'), (issuer.http + '/moved', 'HTTP status 302'),
                     (issuer.http + '/large', 'larger than'), (issuer.http + '/silent', 'timed out')):
        with Controller(directory, url) as server:
            server.wait_for(why)
    issuer.status = 503
    with Controller(directory, issuer.http + '/keys') as server:
        server.wait_for('HTTP status 503')
        expect_closed('without keys', is_accepted, server.address, issuer.token())
        issuer.status = 200
        server.wait_for('jwks_loaded')
        expect('once the issuer is back', True, is_accepted(server.address, issuer.token()))


def a_lost_key_set_is_reported(issuer, directory):
    """A notice while the previous keys serve, and a problem once tokens are refused, on nodes and controllers."""
    folder = tempfile.mkdtemp(dir=directory)
    prefix = 'sasl.oauthbearer.jwks.endpoint'
    often = (f'{prefix}.refresh.ms=100', f'{prefix}.retry.backoff.max.ms=200')
    cluster = Cluster(folder, issuer, node=(*often, f'{prefix}.outage.max.ms=1000'), controller=often)

    def status():
        done = subprocess.run([MILLRACE, '-b', cluster.bootstrap, '--controllers', cluster.controllers, 'status', '-o',
                               'json', '-X', '@' + cluster.member], capture_output=True, text=True,
                              timeout=HANG_SECONDS, check=False, env=ENVIRONMENT)
        return done.returncode, sorted((problem['name'], problem['severity'], problem['servers'][0].split()[0])
                                       for problem in json.loads(done.stdout)['problems']
                                       if problem['name'].startswith('key_set'))

    try:
        wait_until('the key sets', HANG_SECONDS, lambda: cluster.logs().count('jwks_loaded') >= 2)
        issuer.status = 503
        lost = (1, [('key_set_missing', 'unhealthy', 'node'), ('key_set_stale', 'notice', 'controller')])
        wait_until(f'the status {lost}', HANG_SECONDS, lambda: status() == lost)
        issuer.status = 200
        wait_until('a healthy cluster', HANG_SECONDS, lambda: status() == (0, []))
    finally:
        issuer.status = 200
        cluster.stop()


def a_key_set_needs_a_token(issuer, directory):
    path = os.path.join(directory, 'reader-token')
    with Controller(directory, issuer.https + '/guarded', f'sasl.oauthbearer.jwks.endpoint.token.file={path}',
                    'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms=100',
                    f'oauthbearer.sasl.jaas.config={SECURITY}oauthbearer.OAuthBearerLoginModule required '
                    f'ssl.truststore.location="{issuer.certificate}";') as server:
        server.wait_for(path)
        for text, logged in (('two\nlines', 'expected one token'), ('hidden-former', 'HTTP status 401'),
                             (issuer.reader_token + '\n', 'jwks_loaded')):
            write(path, text)
            server.wait_for(logged)
        expect('a token', True, is_accepted(server.address, issuer.token()))
        expect('a secret is in the log', False, 'hidden-' in read(server.log))


def bearer_programs():
    # Java's login handler needs Jackson and jose4j, which come with Kafka's tools but not with the client alone.
    found = {**dict(programs()), 'java': lambda: [*clients.java('tools'), 'SignIn']}
    return [(name, found[name]) for name in REFUSED]


def run(suite):
    with contextlib.ExitStack() as stack:
        directory = tempfile.mkdtemp(prefix='oauth-', dir=BUILD)
        stack.callback(shutil.rmtree, directory, ignore_errors=True)
        issuer = Issuer(directory)
        stack.callback(issuer.stop)
        suite.test('algorithms and claims', algorithms_and_claims, issuer, directory)
        suite.test('issuers that fail', issuers_fail, issuer, directory)
        suite.test('a key set needs a token', a_key_set_needs_a_token, issuer, directory)
        suite.test('a lost key set is reported', a_lost_key_set_is_reported, issuer, directory)
        cluster = Cluster(directory, issuer)
        stack.callback(cluster.stop)
        for name, find in bearer_programs():
            suite.test(f'{name} needs a valid token', client_needs_a_valid_token, cluster, name, find)
            suite.test(f'{name} re-authenticates', client_reauthenticates, cluster, name, find)
        suite.test('the command uses a token file', command_uses_a_token_file, cluster)
        suite.test('a session ends with its token', session_ends_with_its_token, cluster)
        suite.test('a token cannot have the name of a user', a_token_cannot_have_the_name_of_a_user, cluster)
        suite.test('the HTTP API takes tokens', the_http_api_takes_tokens, cluster)
        suite.test('keys rotate', keys_rotate, cluster, directory)
        suite.test('no token is logged', no_token_is_logged, cluster)
