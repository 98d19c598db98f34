"""A cluster with passwords, certificates, ACLs and audit logs, whose processes the test starts and stops itself."""
import hashlib
import json
import os
import signal
import ssl
import subprocess

import clients
from cluster import MILLRACE, wait_until
from ports import free_port
from suite import HANG_SECONDS, ServerProcess, command, expect
from wire import Connection

MEMBER_PASSWORD = 'member-hidden-51c2'
ACL_TOPIC, ACL_CLUSTER, LITERAL, DESCRIBE, ALLOW = 2, 4, 3, 8, 3
NODE = 10  # the node's id; the controllers have the ids from 1


def grant(user, resource_type, name, operation):
    """An element of CreateAcls."""
    return {'resource_type': resource_type, 'resource_name': name, 'resource_pattern_type': LITERAL,
            'principal': 'User:' + user, 'host': '*', 'operation': operation, 'permission_type': ALLOW}


class GuardedCluster:
    """Each server has three ports: SASL, HTTP, and on the node one that requires a client certificate."""

    def __init__(self, directory, controllers, settings=()):
        self.directory = directory
        self.controllers = list(range(1, controllers + 1))
        self.ports = {server: [free_port() for _ in range(3)] for server in (*self.controllers, NODE)}
        self.settings = list(settings)
        self.processes = {}
        self.openssl('req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout',
                     self.path('ca.key'), '-out', self.path('ca.pem'), '-subj', '/CN=authority', '-addext',
                     'keyUsage=keyCertSign')
        self.issue('server')

    def path(self, name):
        return os.path.join(self.directory, name)

    def port(self, server, index=0):
        return self.ports[server][index]

    @staticmethod
    def openssl(*words):
        return command([clients.needs('openssl', 'openssl'), *words], HANG_SECONDS)

    def issue(self, name, signed=True):
        """Writes a new key with its certificate to NAME.pem, and returns the certificate."""
        key = self.path('new.key')
        signer = ['-CA', self.path('ca.pem'), '-CAkey', self.path('ca.key')] if signed else []
        self.openssl('req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', key,
                     '-out', self.path('new.crt'), '-subj', '/CN=' + name, '-addext', 'subjectAltName=IP:127.0.0.1',
                     '-addext', 'basicConstraints=CA:FALSE', *signer)
        certificate = self.read('new.crt')
        with open(key, 'a', encoding='utf-8') as file:
            file.write(certificate)
        os.replace(key, self.path(name + '.pem'))
        return certificate

    def read(self, name):
        with open(self.path(name), encoding='utf-8') as file:
            return file.read()

    def words(self, server, *settings):
        voters = ','.join(f'{voter}@127.0.0.1:{self.port(voter)}' for voter in self.controllers)
        own = [f'node.id={server}', f'controller.quorum.voters={voters}', 'cluster.id=AAECAwQFBgcICQoLDA0ODw',
               'listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,SASL:SASL_PLAINTEXT,SSL:SSL',
               'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="member" '
               f'password="{MEMBER_PASSWORD}";',
               'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512',
               'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
               'super.users=User:admin', f'ssl.keystore.location={self.path("server.pem")}',
               f'ssl.truststore.location={self.path("ca.pem")}', 'ssl.client.auth=required',
               f'http.port={self.port(server, 1)}', f'audit.log.file={self.path(f"audit-{server}")}']
        if server == NODE:
            own += [f'listeners=SASL://127.0.0.1:{self.port(server)},SSL://127.0.0.1:{self.port(server, 2)}',
                    'inter.broker.listener.name=SASL', f'log.dirs={self.path("node")}']
        else:
            own += [f'listeners=CONTROLLER://127.0.0.1:{self.port(server)}',
                    f'metadata.log.dir={self.path(f"controller-{server}")}']
        program = MILLRACE + ('-node' if server == NODE else '-controller')
        return [program, *(word for setting in (*own, *self.settings, *settings) for word in ('--set', setting))]

    def start(self, *servers):
        """Starts these servers, or all, and waits until the node serves clients."""
        for server in servers or (*self.controllers, NODE):
            with open(self.path(f'log-{server}'), 'w', encoding='utf-8') as log:
                self.processes[server] = ServerProcess(self.words(server), stdout=log, stderr=log)
        wait_until('the node to be ready', HANG_SECONDS, self.is_ready)

    def await_http(self):
        """The node can be ready before a controller that the majority does not need has started."""
        wait_until('the HTTP listeners', HANG_SECONDS,
                   lambda: all('http_listening' in self.read(f'log-{server}') for server in self.processes))

    def is_ready(self):
        for server, process in self.processes.items():
            expect(f'exit code of server {server} ({self.read(f"log-{server}")[-300:]})', None, process.poll())
        return 'event=node_ready' in self.read(f'log-{NODE}')

    def stop(self, server, how=signal.SIGTERM):
        process = self.processes.pop(server)
        process.send_signal(how)
        return process.wait(HANG_SECONDS)

    def stop_all(self):
        for server in sorted(self.processes, key=lambda server: server != NODE):
            self.processes.pop(server).stop()

    def run(self, *words, user='member', password=MEMBER_PASSWORD):
        """Runs the command line against the node."""
        return subprocess.run([MILLRACE, '-b', f'127.0.0.1:{self.port(NODE)}', '-X', 'security.protocol=SASL_PLAINTEXT',
                               '-X', 'sasl.mechanism=SCRAM-SHA-512', '-X', 'sasl.username=' + user,
                               '-X', 'sasl.password=' + password, *words],
                              check=False, capture_output=True, text=True, timeout=HANG_SECONDS)

    def try_login(self, server, user, password):
        """A connection, and the error code of its authentication."""
        connection = Connection(f'127.0.0.1:{self.port(server)}', HANG_SECONDS)
        connection.ask('SaslHandshake', mechanism='PLAIN')
        return connection, connection.ask('SaslAuthenticate', auth_bytes=f'\0{user}\0{password}'.encode())['error_code']

    def login(self, user='member', password=MEMBER_PASSWORD, server=NODE):
        connection, error = self.try_login(server, user, password)
        expect(f'error of the login of {user}', 0, error)
        return connection

    def set_password(self, user, password):
        """Creates or changes a SCRAM user, and waits until the node knows it."""
        salt = os.urandom(16)
        upsertion = {'name': user, 'mechanism': 2, 'iterations': 4096, 'salt': salt,
                     'salted_password': hashlib.pbkdf2_hmac('sha512', password.encode(), salt, 4096)}
        with self.login() as member:
            results = member.ask('AlterUserScramCredentials', deletions=[], upsertions=[upsertion])['results']
        expect('errors of the new password', [0], [result['error_code'] for result in results])
        wait_until(f'the node to know {user}', HANG_SECONDS, lambda: self.accepts(user, password))

    def accepts(self, user, password, server=NODE):
        connection, error = self.try_login(server, user, password)
        connection.close()
        return error == 0

    def tls_context(self):
        return ssl.create_default_context(cafile=self.path('ca.pem'))

    def connect_with(self, certificate):
        context = self.tls_context()
        context.load_cert_chain(self.path(certificate + '.pem'))
        connection = Connection(f'127.0.0.1:{self.port(NODE, 2)}', HANG_SECONDS)
        connection.socket = context.wrap_socket(connection.socket, server_hostname='127.0.0.1')
        return connection

    def records(self, *servers, **members):
        """The audit records of these servers, or of all, that have these members."""
        found = []
        for server in servers or (*self.controllers, NODE):
            lines = self.read(f'audit-{server}').split('\n')[:-1]  # the last one may be incomplete
            found += [record for record in map(json.loads, lines) if members.items() <= record.items()]
        return found

    def await_record(self, *servers, **members):
        wait_until(f'an audit record with {members}', HANG_SECONDS, lambda: self.records(*servers, **members))
        return self.records(*servers, **members)[0]
