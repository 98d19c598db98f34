"""ssl.principal.mapping.rules in a cluster whose members and clients authenticate by certificates, with ACLs on."""
import contextlib
import os
import ssl
import tempfile

import clients
import wire
from access_world import acl, errors
from cluster import MILLRACE, wait_until
from health import check_config
from ports import free_port
from suite import BUILD, HANG_SECONDS, ServerProcess, command, expect, expect_in

SUBJECTS = {'controller-101': '/OU=Servers/CN=c1', 'controller-102': '/OU=Servers/CN=c2', 'node-1': '/OU=Nodes/CN=n1',
            'admin': '/OU=People/CN=Admin', 'billing': '/OU=Services/CN=billing', 'stranger': '/OU=Other/CN=billing',
            'namesake': '/OU=People/CN=c1', 'long': '/OU=Services' + f'/CN={"a" * 60}' * 20}
# No rule matches the controllers' subjects: they know each other as voters. The node is listed by its mapped name.
SETTINGS = ('cluster.id=AQIDAAAAAAAAAAAAAAAAAA', 'controller.listener.names=CONTROLLER', 'http.port=0',
            'listener.security.protocol.map=CONTROLLER:SSL,SSL:SSL,SECOND:SSL', 'ssl.client.auth=requested',
            'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users=User:admin',
            'cluster.members=User:n1',
            'ssl.principal.mapping.rules=RULE:^CN=([^,]*),OU=People$/$1/L,RULE:^CN=(.*),OU=(Services|Nodes)$/$1/')
NODE_SETTINGS = ('listener.name.second.ssl.principal.mapping.rules=RULE:^CN=(.*),OU=Other$/$1/,DEFAULT',)


class Certified:
    """Two controllers, both needed for a majority, and a node with two listeners."""

    def __init__(self, directory, stack):
        self.directory = directory
        self.ports = {name: free_port() for name in ('controller-101', 'controller-102', 'SSL', 'SECOND')}
        self.certify('authority', '/CN=authority')
        for name, subject in SUBJECTS.items():
            self.certify(name, subject, '-CA', self.path('authority.crt'), '-CAkey', self.path('authority.key'),
                         '-addext', 'subjectAltName=IP:127.0.0.1')
        for name in ('controller-101', 'controller-102'):
            self.start(stack, name, f'listeners=CONTROLLER://127.0.0.1:{self.ports[name]}',
                       f'metadata.log.dir={self.path(name)}')
        self.start(stack, 'node-1',
                   f'listeners=SSL://127.0.0.1:{self.ports["SSL"]},SECOND://127.0.0.1:{self.ports["SECOND"]}',
                   f'log.dirs={self.path("node-1")}', *NODE_SETTINGS)

    def path(self, name):
        return os.path.join(self.directory, name)

    def read(self, name):
        with open(self.path(name), encoding='utf-8') as file:
            return file.read()

    def write(self, name, text):
        with open(os.open(self.path(name), os.O_WRONLY | os.O_CREAT, 0o600), 'w', encoding='utf-8') as file:
            file.write(text)

    def certify(self, name, subject, *options):
        command([clients.needs('openssl', 'openssl'), 'req', '-x509', '-newkey', 'ec', '-pkeyopt',
                 'ec_paramgen_curve:P-256', '-noenc', '-subj', subject, '-keyout', self.path(name + '.key'), '-out',
                 self.path(name + '.crt'), '-addext', 'keyUsage=keyCertSign,digitalSignature', *options],
                HANG_SECONDS)
        self.write(name + '.pem', self.read(name + '.key') + self.read(name + '.crt'))

    def start(self, stack, name, *settings):
        role, number = name.split('-')
        voters = ','.join(f'{voter}@127.0.0.1:{self.ports[f"controller-{voter}"]}' for voter in (101, 102))
        self.write(name + '.properties', '\n'.join([
            f'node.id={number}', f'controller.quorum.voters={voters}', *SETTINGS, *settings,
            f'ssl.keystore.location={self.path(name + ".pem")}',
            f'ssl.truststore.location={self.path("authority.crt")}', '']))
        log = stack.enter_context(open(self.path(name + '.log'), 'wb'))  # noqa: SIM115
        process = stack.enter_context(ServerProcess(
            [f'{MILLRACE}-{role}', '--config', self.path(name + '.properties')], stdout=log, stderr=log))
        stack.callback(process.stop)

    def ask(self, who, listener, api, version, **values):
        """The error codes of the response, or None if the server is not there or has closed the connection."""
        context = ssl.create_default_context(cafile=self.path('authority.crt'))
        context.load_cert_chain(self.path(who + '.pem'))
        try:
            with wire.Connection(f'127.0.0.1:{self.ports[listener]}') as connection:
                connection.socket = context.wrap_socket(connection.socket, server_hostname='127.0.0.1')
                return errors(connection.ask(api, version, **values))
        except (wire.Closed, OSError):
            return None

    def create(self, who, listener):
        return self.ask(who, listener, 'CreateTopics', 4, validate_only=True,
                        topics=[{'name': 'invoices', 'num_partitions': 1, 'replication_factor': 1}])


def members_form_a_cluster(cluster):
    wait_until('an ACL of the super user', HANG_SECONDS, lambda: cluster.ask(
        'admin', 'SSL', 'CreateAcls', 3, creations=[acl('billing', 'Create Topic', 'invoices')]) == set())
    wait_until('the ACL to apply', HANG_SECONDS, lambda: cluster.create('billing', 'SSL') == set())


def each_listener_has_its_rules(cluster):
    expect('mapped by the second listener', set(), cluster.create('stranger', 'SECOND'))
    expect('kept by DEFAULT', {29}, cluster.create('billing', 'SECOND'))


def is_refused(cluster, who, listener, why):
    expect('the response', None, cluster.ask(who, listener, 'ApiVersions', 0))
    log = 'node-1.log' if listener.isupper() else listener + '.log'
    wait_until(f'{why!r} in the log', HANG_SECONDS,
               lambda: any('principal_refused' in line and why in line for line in cluster.read(log).splitlines()))


def a_name_is_no_subject(cluster):
    """One of the two controllers forwards the request to the other."""
    for who, expected in (('namesake', True), ('controller-101', False)):
        for server in ('controller-101', 'controller-102'):
            expect(f'whether {server} refuses {who} a request of members', expected,
                   31 in cluster.ask(who, server, 'AllocateProducerIds', 0, broker_id=999))


def invalid_rules_stop_the_start():
    for role in ('node', 'controller'):
        code, text = check_config(role, ['ssl.principal.mapping.rules=DEFAULT,RULE:(/x/'])
        expect(f'the {role} fails', True, code != 0)
        expect_in('its message', 'ssl.principal.mapping.rules: rule 2: missing )', text)


def run(suite):
    suite.test('invalid rules stop the start', invalid_rules_stop_the_start)
    with tempfile.TemporaryDirectory(prefix='principals-', dir=BUILD) as directory, contextlib.ExitStack() as stack:
        cluster = Certified(directory, stack)
        if not suite.test('members form a cluster, and ACLs apply to mapped names', members_form_a_cluster, cluster):
            print(*(cluster.read(name + '.log')[-1000:] for name in list(SUBJECTS)[:3]), sep='\n')
            return
        suite.test('each listener has its rules', each_listener_has_its_rules, cluster)
        for listener in ('SSL', 'controller-101'):
            suite.test(f'no rule matches at {listener}', is_refused, cluster, 'stranger', listener, 'no rule')
        suite.test('an overlong subject does not reach DEFAULT', is_refused, cluster, 'long', 'SECOND', '1,024 bytes')
        suite.test("a server's common name does not make a member", a_name_is_no_subject, cluster)
