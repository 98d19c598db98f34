"""Delegation tokens with Kafka's tools and Java client, the end of a deleted user's sessions, and the salts of unknown
users, on a cluster with ACLs."""
import base64
import hashlib
import hmac
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time

import clients
import wire
from cluster import MILLRACE, UP_SECONDS, Cluster, wait_until
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, Failure, command, expect, expect_in

KEY = 'token-key-hidden-91c4'
PASSWORD = 'password-hidden-91c4'
MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule required'
SETTINGS = (
    'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    f'sasl.jaas.config={MODULE} username="member" password="{PASSWORD}";',
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    f'delegation.token.secret.key={KEY}',
    'delegation.token.expiry.check.interval.ms=500',
)
TOKEN_COMMAND = 'org.apache.kafka.tools.DelegationTokenCommand'
CONFIG_COMMAND = 'kafka.admin.ConfigCommand'
TOPIC = 'signed-in'
CLUSTER_AUTHORIZATION_FAILED, NOT_FOUND, OWNER_MISMATCH, NOT_ALLOWED, AUTHORIZATION_FAILED = 31, 62, 63, 64, 65
TOPICS, GROUPS, TOKENS, USERS = 2, 3, 6, 7
ALL, DESCRIBE, CREATE_TOKENS, DESCRIBE_TOKENS = 2, 8, 13, 14
LITERAL = ALLOW = 3
BROKER_LOGGER = 8


def begin_scram(address, first, bits=512):
    """The connection and the server's challenge."""
    connection = wire.Connection(address)
    connection.ask('SaslHandshake', mechanism=f'SCRAM-SHA-{bits}')
    response = connection.ask('SaslAuthenticate', auth_bytes=f'n,,{first}'.encode())
    return connection, response['auth_bytes'].decode()


def attempt(address, name, password, extensions=''):
    """An authenticated connection, or None."""
    first = f'n={name},r=nonce{extensions}'
    connection, challenge = begin_scram(address, first)
    nonce, salt, iterations = (item[2:] for item in challenge.split(','))
    salted = hashlib.pbkdf2_hmac('sha512', password.encode(), base64.b64decode(salt), int(iterations))
    key = hmac.digest(salted, b'Client Key', 'sha512')
    final = f'c=biws,r={nonce}'
    signature = hmac.digest(hashlib.sha512(key).digest(), f'{first},{challenge},{final}'.encode(), 'sha512')
    proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, signature, strict=True))).decode()
    if connection.ask('SaslAuthenticate', auth_bytes=f'{final},p={proof}'.encode())['error_code'] == 0:
        return connection
    connection.close()
    return None


def sign_in(address, name, password=PASSWORD, extensions=''):
    """Retries, because the server may not have the newest metadata yet."""
    return wait_until(f'{name} on {address}', HANG_SECONDS, lambda: attempt(address, name, password, extensions))


def login_of(token):
    return token['token_id'], base64.b64encode(token['hmac']).decode(), ',tokenauth=true'


def expect_closed(what, connection):
    with connection:
        try:
            connection.take(1)
        except wire.Closed:
            return
    raise Failure(f'{what}: the server sent a response instead of closing the connection')


def user(name):
    return {'principal_type': 'User', 'principal_name': name}


def create(connection, owner=None, **values):
    return connection.ask('CreateDelegationToken', owner_principal_type=owner and 'User', owner_principal_name=owner,
                          **values)


def visible(connection, owners=None):
    return [token['token_id'] for token in connection.ask('DescribeDelegationToken', owners=owners)['tokens']]


class Tests:
    def __init__(self, directory):
        self.directory = directory
        self.cluster = Cluster(directory=os.path.join(directory, 'cluster'))
        self.runner = clients.ToolRunner()
        self.nodes, self.servers = [], []
        self.member = self.write('member.conf', f'sasl.username=member\nsasl.password={PASSWORD}\n')

    def start(self):
        words = ['up', '--port', str(cluster_port()), '--nodes', '2', '--controllers', '3']
        for setting in SETTINGS:
            words += ['--set', setting, '--set-controller', setting]
        self.cluster.dev(*words, '-X', '@' + self.member)
        self.nodes = self.cluster.bootstrap.split(',')
        self.servers = self.nodes + self.cluster.controllers.split(',')
        command([MILLRACE, '-b', self.nodes[0], '-X', '@' + self.member, 'topic', 'create', TOPIC], UP_SECONDS)
        for name in ('alice', 'bob', 'carol'):
            self.set_password(name)
        self.allow('*', ALL, TOPICS, TOPIC)
        self.allow('*', ALL, GROUPS, '*')

    def stop(self):
        self.runner.stop()
        self.cluster.dev('down', '--purge')

    def write(self, name, text):
        path = os.path.join(self.directory, name)
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), 'w', encoding='utf-8') as file:
            file.write('security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n' + text)
        return path

    def logs(self):
        return ''.join(path.read_text(errors='replace') for path in pathlib.Path(self.cluster.directory).glob('*.log'))

    def java_config(self, name, password=PASSWORD, options=''):
        return self.write('java.conf', f'sasl.jaas.config={MODULE} username="{name}" password="{password}"{options};\n')

    def tool(self, tool, config, *words, code=0):
        got, output = self.runner.run(tool, '--bootstrap-server', self.nodes[0], '--command-config', config, *words)
        expect(f'exit code of {tool} {words[0]}, which printed {output[:2000]}', code, got)
        return output

    def alter_user(self, name, *words):
        self.tool(CONFIG_COMMAND, self.java_config('member'), '--alter', '--entity-type', 'users', '--entity-name',
                  name, *words)

    def set_password(self, name, password=PASSWORD):
        self.alter_user(name, '--add-config', f'SCRAM-SHA-512=[password={password}]')
        for address in self.servers:
            sign_in(address, name, password).close()

    def allow(self, name, operation, resource_type, resource):
        acl = {'resource_type': resource_type, 'resource_name': resource, 'resource_pattern_type': LITERAL,
               'principal': 'User:' + name, 'host': '*', 'operation': operation, 'permission_type': ALLOW}
        with sign_in(self.nodes[0], 'member') as member:
            expect('CreateAcls', 0, member.ask('CreateAcls', creations=[acl])['results'][0]['error_code'])

    def token_command(self):
        output = self.tool(TOKEN_COMMAND, self.java_config('alice'), '--create', '--max-life-time-period', '-1',
                           '--renewer-principal', 'User:bob')
        token_id, secret = re.search(r'(?m)^(\S{22}) +(\S{88}) +User:alice +User:alice +\[User:bob\]', output).groups()
        expect('the HMAC', hmac.digest(KEY.encode(), token_id.encode(), 'sha512'), base64.b64decode(secret))
        sessions = [sign_in(address, token_id, secret, ',tokenauth=true') for address in self.servers]
        expect_in('--describe', secret,
                  self.tool(TOKEN_COMMAND, self.java_config('bob'), '--describe', '--owner-principal', 'User:alice'))
        renew = ('--renew', '--renew-time-period', '-1', '--hmac', secret)
        expect_in('--renew', 'Completed renew', self.tool(TOKEN_COMMAND, self.java_config('bob'), *renew))
        expect_in('--renew by another user', 'DelegationTokenOwnerMismatch',
                  self.tool(TOKEN_COMMAND, self.java_config('carol'), *renew, code=1))
        listing = ('org.apache.kafka.tools.TopicCommand', self.java_config(token_id, secret, ' tokenauth="true"'),
                   '--list')
        expect_in('a Java client with the token', TOPIC, self.tool(*listing))
        expect_in('millrace with the token', TOPIC,
                  command([MILLRACE, '-b', self.nodes[0], '-X', '@' + listing[1], 'topic', 'ls'], UP_SECONDS))
        expect_in('--expire', 'Completed expire', self.tool(TOKEN_COMMAND, self.java_config('alice'), '--expire',
                                                            '--expiry-time-period', '-1', '--hmac', secret))
        for session in sessions:
            expect_closed('a session of the removed token', session)
        self.java_config(token_id, secret, ' tokenauth="true"')
        expect_in('a Java client with the removed token', 'Authentication failed', self.tool(*listing, code=1))

    def rights(self):
        with sign_in(self.nodes[0], 'alice') as alice, sign_in(self.nodes[0], 'carol') as carol:
            for address in self.servers:
                with sign_in(address, 'carol') as connection:
                    expect('a token for another user', AUTHORIZATION_FAILED, create(connection, 'bob')['error_code'])
                    expect('a token for itself', 0, create(connection, 'carol')['error_code'])
            self.allow('carol', CREATE_TOKENS, USERS, 'User:bob')
            token = wait_until('CreateTokens', HANG_SECONDS,
                               lambda: (made := create(carol, 'bob'))['error_code'] == 0 and made)
            expect('owner and requester', ('bob', 'carol'),
                   (token['principal_name'], token['token_requester_principal_name']))
            wait_until('the requester sees it', HANG_SECONDS,
                       lambda: visible(carol, [user('bob')]) == [token['token_id']])
            expect('no owners', [], visible(carol, []))
            expect('renewal by the requester', OWNER_MISMATCH,
                   carol.ask('RenewDelegationToken', hmac=token['hmac'])['error_code'])
            expect('tokens that another user sees', [], visible(alice))
            self.allow('alice', DESCRIBE, TOKENS, token['token_id'])
            wait_until('Describe on the token', HANG_SECONDS, lambda: visible(alice) == [token['token_id']])
            self.allow('alice', DESCRIBE_TOKENS, USERS, 'User:carol')
            wait_until('DescribeTokens', HANG_SECONDS, lambda: len(visible(alice)) == len(self.servers) + 1)

    def revocation(self):
        def run_as(config, *words):
            return subprocess.run([MILLRACE, '-b', self.nodes[0], '-X', '@' + config, 'token', *words], check=False,
                                  capture_output=True, text=True, timeout=HANG_SECONDS)

        with sign_in(self.nodes[0], 'member') as member:
            tokens = [create(member, 'leaver') for _ in range(3)]
        sessions = [sign_in(address, *login_of(token)) for address in self.servers for token in tokens]
        listed = run_as(self.member, 'ls', '--user', 'leaver', '--user', 'absent').stdout.splitlines()[1:]
        expect('listed tokens', {token['token_id'] for token in tokens}, {line.split()[0] for line in listed})
        self.allow('bob', DESCRIBE_TOKENS, USERS, 'User:leaver')
        wait_until('a refusal without Alter on the cluster', HANG_SECONDS, lambda: 'Alter on the cluster' in run_as(
            self.java_config('bob'), 'revoke', '--user', 'leaver', '--yes').stderr)
        expect('exit code without a selection', 2, run_as(self.member, 'revoke', '--yes').returncode)
        expect('exit code for an unknown id', 1, run_as(self.member, 'revoke', 'unknown', '--yes').returncode)
        expect('exit code if one user has none', 1,
               run_as(self.member, 'revoke', '-u', 'absent', '-u', 'leaver', '--yes').returncode)
        expect_in('by id', '1 delegation token revoked',
                  run_as(self.member, 'revoke', tokens[0]['token_id'], '--yes').stderr)
        for session in sessions[::3]:
            expect_closed('a session of the revoked token', session)
        expect_in('by user', '2 delegation tokens revoked',
                  run_as(self.member, 'revoke', '--user', 'leaver', '--yes').stderr)
        for session in sessions[1::3] + sessions[2::3]:
            expect_closed("a session of the user's tokens", session)

    def holder_is_a_client(self):
        with sign_in(self.nodes[0], 'member') as member:
            token = create(member)
        for address in self.servers:
            with sign_in(address, *login_of(token)) as holder:
                for api in ('Create', 'Renew', 'Expire', 'Describe'):
                    expect(f'{api} with a token', NOT_ALLOWED, holder.ask(api + 'DelegationToken')['error_code'])
                expect('Envelope, which is for members', CLUSTER_AUTHORIZATION_FAILED,
                       holder.ask('Envelope')['error_code'])

    def expiry(self):
        with sign_in(self.nodes[1], 'bob') as bob:
            token = create(bob)
            sessions = [sign_in(address, *login_of(token)) for address in self.servers]
            end = bob.ask('ExpireDelegationToken', hmac=token['hmac'], expiry_time_period_ms=1000)
            for session in sessions:
                expect_closed('a session of the expired token', session)
                expect('closed after the expiry', True, time.time() * 1000 >= end['expiry_timestamp_ms'])
            wait_until('the controller removes it', HANG_SECONDS, lambda: token['token_id'] not in visible(bob))
            expect('renewal', NOT_FOUND, bob.ask('RenewDelegationToken', hmac=token['hmac'])['error_code'])

    def deleted_user(self):
        self.set_password('dave')
        sessions = [sign_in(address, 'dave') for address in self.servers]
        token = create(sessions[0])
        sessions += [sign_in(address, *login_of(token)) for address in self.servers]
        self.set_password('dave', 'another')
        for session in sessions:
            expect('a session after a new password', 0, session.ask('ApiVersions', 0)['error_code'])
        config = shutil.copy(self.java_config('dave', 'another'), os.path.join(self.directory, 'dave.conf'))
        expect('a producer', 'in\n', command([*clients.java('client'), 'SignIn', self.nodes[0], 'SCRAM-SHA-512', 'dave',
                                              'another'], HANG_SECONDS))
        words = ['org.apache.kafka.tools.consumer.ConsoleConsumer', '--bootstrap-server', self.nodes[0], '--topic',
                 TOPIC, '--from-beginning', '--command-config', config, '--timeout-ms', str(HANG_SECONDS * 1000)]
        with subprocess.Popen(clients.java('tools') + words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                              text=True) as consumer:
            try:
                expect('the consumer', 'x\n', consumer.stdout.readline())
                failures = self.logs().count('login_failed')
                self.park_fetches(sessions[:len(self.nodes)])
                self.alter_user('dave', '--delete-config', 'SCRAM-SHA-512')
                for session in sessions:
                    expect_closed('a session of the deleted user', session)
                # The tool prints nothing about the error, and may hang in its shutdown hook.
                wait_until('the consumer reconnects and is refused', HANG_SECONDS,
                           lambda: self.logs().count('login_failed') > failures)
            finally:
                consumer.kill()
        expect("the deleted user's token", None, attempt(self.nodes[0], *login_of(token)))

    def park_fetches(self, sessions):
        """Leaves a fetch waiting on each node that leads a partition."""
        topic = sessions[0].ask('Metadata', 9, topics=[{'name': TOPIC}])['topics'][0]
        for leader, index in {row['leader_id']: row['partition_index'] for row in topic['partitions']}.items():
            partition = {'partition': index, 'fetch_offset': 0, 'partition_max_bytes': 1 << 20}
            sessions[leader - 1].send('Fetch', 12, max_wait_ms=HANG_SECONDS * 2000, min_bytes=1 << 20,
                                      max_bytes=1 << 20, topics=[{'topic': TOPIC, 'partitions': [partition]}])

    def salts(self, name, bits=512):
        found = set()
        for address in self.servers:
            connection, challenge = begin_scram(address, f'n={name},r=nonce', bits)
            connection.close()
            found.add(challenge.split(',', 1)[1])
        return found

    def unknown_users(self):
        cases = (('nobody', 512), ('nobody', 256), ('somebody', 512), ('member', 512))
        before = [self.salts(*case) for case in cases]
        expect('challenges for each name', [1] * len(cases), [len(found) for found in before])
        expect('different challenges', len(cases), len(set.union(*before)))
        self.cluster.dev('down')
        self.cluster.dev('up', '-X', '@' + self.member)
        sign_in(self.servers[-1], 'alice').close()
        wait_until('the same challenges after a restart', HANG_SECONDS,
                   lambda: [self.salts(*case) for case in cases] == before)

    def no_secret_is_shown(self):
        shown = {}
        for address in self.servers:
            with sign_in(address, 'member') as member:
                resources = [{'resource_type': kind, 'resource_name': name, 'configuration_keys': None}
                             for kind in (4, BROKER_LOGGER) for name in ('', '1', '2')]
                shown[address] = repr(member.ask('DescribeConfigs', resources=resources))
        expect_in('the settings', 'delegation.token.secret.key', shown[self.nodes[0]])
        shown['a log'] = self.logs()
        expect_in('the logs', 'session_revoked', shown['a log'])
        for where, text in shown.items():
            for secret in (KEY, PASSWORD, 'scram.salt.secret'):
                if secret in text:
                    raise Failure(f'{where} shows {secret}')


def run(suite):
    directory = tempfile.mkdtemp(prefix='tokens-', dir=BUILD)
    tests = Tests(directory)
    try:
        tests.start()
        suite.test('DelegationTokenCommand', tests.token_command)
        suite.test('who may do what', tests.rights)
        suite.test('an administrator revokes tokens', tests.revocation)
        suite.test("a token's holder is a client", tests.holder_is_a_client)
        suite.test('expiry', tests.expiry)
        suite.test('a deleted user', tests.deleted_user)
        suite.test('no secret is shown', tests.no_secret_is_shown)
        suite.test('unknown users', tests.unknown_users)
    finally:
        tests.stop()
        shutil.rmtree(directory, ignore_errors=True)
