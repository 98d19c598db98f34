"""Apache Kafka on loopback, as the source of mirrors. Its jars come from Maven Central."""
import os
import shutil
import tempfile

import clients
import wire
from apps import Application, properties
from cluster import wait_until
from ports import free_port
from suite import BUILD, HANG_SECONDS, command

START_SECONDS = 3 * HANG_SECONDS
SETTINGS = {'offsets.topic.replication.factor': 1, 'offsets.topic.num.partitions': 1,
            'transaction.state.log.replication.factor': 1, 'transaction.state.log.min.isr': 1,
            'transaction.state.log.num.partitions': 1, 'group.initial.rebalance.delay.ms': 0,
            'auto.create.topics.enable': 'false', 'log.cleaner.backoff.ms': 500,
            'log.cleaner.dedupe.buffer.size': 4 << 20, 'num.network.threads': 1, 'num.io.threads': 2,
            'log.retention.hours': 720}
RETENTION_MS = SETTINGS['log.retention.hours'] * 3600 * 1000  # differs from Millrace's default


def new_address():
    return f'127.0.0.1:{free_port()}'


class Broker:
    """For a `with`. `bootstrap` is a plaintext listener whose clients have all rights."""
    pom = None

    def __init__(self, java_options=clients.JAVA_OPTIONS, settings=None):
        self.settings = {**SETTINGS, **(settings or {})}
        self.java = [clients.needs('java'), *java_options,
                     '-cp', clients.java_jars(self.pom) + '/*']
        self.directory = tempfile.mkdtemp(prefix='kafka-', dir=BUILD)
        self.bootstrap = new_address()
        self.servers = []

    def __enter__(self):
        try:
            self.start()
            wait_until('Kafka is ready', START_SECONDS, self.is_ready)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for server in self.servers:
            server.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    def start(self):
        raise NotImplementedError

    def path(self, name):
        return os.path.join(self.directory, name)

    def write_settings(self, settings, node=1):
        return properties(self.path(f'server-{node}.properties'), log_dirs=self.path(f'data-{node}'), **self.settings,
                          **settings)

    def spawn(self, *words):
        self.servers.append(Application([*self.java, *words], self.path(f'{words[0]}-{len(self.servers)}.log')))

    def is_ready(self):
        """Whether both coordinators work. The first requests for them create their topics."""
        for server in self.servers:
            server.check()
        try:
            with wire.Connection(self.bootstrap) as connection:
                return not any(connection.ask('FindCoordinator', 1, key='ready', key_type=kind)['error_code']
                               for kind in (0, 1))
        except (OSError, wire.Closed):
            return False


class Kafka(Broker):
    """The current release, with an authorizer. The listener `secure` requires TLS and SCRAM-SHA-512 of `users`, a
    dictionary of passwords. `fronts` are addresses that further plaintext listeners advertise: `behind` maps each to
    the address on which it listens."""
    pom = 'tools'

    def __init__(self, *arguments, users=None, fronts=()):
        super().__init__(*arguments)
        self.users = users or {}
        self.secure = new_address()
        self.behind = {front: new_address() for front in fronts}
        self.controller = new_address()
        self.keystore = None
        self.certificate = self.path('certificate.pem')

    def write_keystore(self):
        key = self.path('keystore.pem')
        command([clients.needs('openssl', 'openssl'), 'req', '-x509', '-newkey', 'ec', '-pkeyopt',
                 'ec_paramgen_curve:P-256', '-nodes', '-keyout', key, '-out', self.certificate, '-subj', '/CN=kafka',
                 '-addext', 'subjectAltName=IP:127.0.0.1'], HANG_SECONDS)
        with open(key, 'a', encoding='utf-8') as file:
            file.write(clients.contents(self.certificate))
        return key

    def start(self):
        self.keystore = self.write_keystore()
        self.start_node(1, {'PLAINTEXT': self.bootstrap, 'SECURE': self.secure, 'CONTROLLER': self.controller,
                            **{f'FRONT{number}': front for number, front in enumerate(self.behind)}})

    def grow(self, brokers):
        """Adds brokers without fronts until there are so many."""
        def count():
            with wire.Connection(self.bootstrap) as connection:
                return len(connection.ask('Metadata', 7, topics=[], allow_auto_topic_creation=False)['brokers'])
        for node in range(len(self.servers) + 1, brokers + 1):
            self.start_node(node, {'PLAINTEXT': new_address(), 'SECURE': new_address()})
        wait_until(f'{brokers} brokers', START_SECONDS, lambda: self.is_ready() and count() == brokers)

    def start_node(self, node, advertised):
        settings = self.write_settings({
            'process.roles': 'broker,controller' if 'CONTROLLER' in advertised else 'broker', 'node.id': node,
            'controller.quorum.voters': f'1@{self.controller}',
            'controller.listener.names': 'CONTROLLER', 'broker.session.timeout.ms': HANG_SECONDS * 1000,
            'listeners': ','.join(f'{name}://{self.behind.get(at, at)}' for name, at in advertised.items()),
            'advertised.listeners': ','.join(f'{name}://{at}' for name, at in advertised.items()),
            'listener.security.protocol.map': ','.join(
                f'{name}:{"SASL_SSL" if name == "SECURE" else "PLAINTEXT"}' for name in {*advertised, 'CONTROLLER'}),
            'ssl.keystore.type': 'PEM', 'ssl.keystore.location': self.keystore,
            'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
            'listener.name.secure.scram-sha-512.sasl.jaas.config':
                'org.apache.kafka.common.security.scram.ScramLoginModule required;',
            'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
            'super.users': 'User:ANONYMOUS', 'group.consumer.min.heartbeat.interval.ms': 500,
            'group.consumer.heartbeat.interval.ms': 500}, node)
        users = [f'--add-scram=SCRAM-SHA-512=[name={name},password={password}]'
                 for name, password in self.users.items() if 'CONTROLLER' in advertised]
        command([*self.java, 'kafka.tools.StorageTool', 'format', '--cluster-id', 'kafkaAAAAAAAAAAAAAAAAA', '--config',
                 settings, *users], START_SECONDS)
        self.spawn('kafka.Kafka', settings)


class OldKafka(Broker):
    """A release that needs ZooKeeper: one of those in java/kafka-*."""

    def __init__(self, release):
        self.pom = f'kafka-{release}'
        super().__init__()

    def start(self):
        port = free_port()
        self.spawn('org.apache.zookeeper.server.ZooKeeperServerMain', properties(self.path('zookeeper.properties'), **{
            'dataDir': self.path('zookeeper'), 'clientPort': port, 'clientPortAddress': '127.0.0.1',
            'maxSessionTimeout': START_SECONDS * 1000, 'admin.enableServer': 'false', 'forceSync': 'no'}))
        self.spawn('kafka.Kafka', self.write_settings({
            'broker.id': 1, 'listeners': f'PLAINTEXT://{self.bootstrap}', 'zookeeper.connect': f'127.0.0.1:{port}',
            'zookeeper.connection.timeout.ms': START_SECONDS * 1000,
            'zookeeper.session.timeout.ms': HANG_SECONDS * 1000}))
