"""Client quotas and `millrace client ls`, on a cluster of one controller and two nodes with four loops each."""
import contextlib
import json
import os
import re
import subprocess
import tempfile
import time
import urllib.request

import batch
import tools
import topics
import wire
from cluster import MILLRACE, UP_SECONDS, Cluster, wait_until
from ports import cluster_port
from quota_load import Tenant, set_quotas, shares_of_quotas
from suite import BUILD, HANG_SECONDS, command, expect, expect_in

INVALID_REQUEST = 42
THROTTLING_QUOTA_EXCEEDED = 89
CLUSTER_AUTHORIZATION_FAILED = 31
PRODUCER_PERFORMANCE = 'org.apache.kafka.tools.ProducerPerformance'
AUTHORIZER = ('authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
              'allow.everyone.if.no.acl.found=true')
RECEIVE_BYTES = 8 << 20
HOGS = 100  # more than there are receive blocks
LARGE = batch.build([bytes(100_000)])


def creation(*names, partitions=1):
    return {'topics': [{'name': name, 'num_partitions': partitions, 'replication_factor': 1} for name in names],
            'timeout_ms': HANG_SECONDS * 1000}


class Quotas:
    def __init__(self, suite, cluster):
        self.tag = suite.tag
        self.full = suite.full
        self.cluster = cluster
        topics.create(cluster, 'load')
        self.node = topics.leader(cluster, 'load', 0)

    @contextlib.contextmanager
    def quotas(self, entity, node=None, **quotas):
        set_quotas(node or self.node, entity, **quotas)
        try:
            yield
        finally:
            set_quotas(node or self.node, entity, **dict.fromkeys(quotas))

    def metrics(self, role):
        """The pages of all servers of this role."""
        pages = ''
        for member in self.cluster.members(role):
            with open(os.path.join(self.cluster.directory, f'{role}-{member}.properties'), encoding='utf-8') as file:
                port = re.findall(r'(?m)^http.port=(\d+)', file.read())[-1]
            with urllib.request.urlopen(f'http://127.0.0.1:{port}/metrics', timeout=HANG_SECONDS) as response:
                pages += response.read().decode()
        return pages

    def client_ls(self, *words):
        return subprocess.run([MILLRACE, 'client', 'ls', '--bootstrap', self.cluster.bootstrap, *words],
                              capture_output=True, text=True, timeout=HANG_SECONDS, check=False)

    def kafka_tools(self):
        kafka = tools.Tools(self)
        try:
            for server, entity, quota in (
                    (kafka.server, ('--user', 'alice', '--client', 'app'), 'producer_byte_rate=1024'),
                    (kafka.server, ('--user-defaults',), 'request_percentage=150.5'),
                    (kafka.server, ('--client', 'app'), 'controller_mutation_rate=2'),
                    (kafka.server, ('--ip', '192.0.2.1'), 'connection_creation_rate=7')):
                key = quota.split('=')[0]
                kafka.run(tools.CONFIG, *server, *entity, '--alter', '--add-config', quota)
                kafka.shows(quota, tools.CONFIG, *server, *entity, '--describe')
                kafka.run(tools.CONFIG, *server, *entity, '--alter', '--delete-config', key)
                kafka.shows(f'(?s)^(?!.*{key})', tools.CONFIG, *server, *entity, '--describe')
            expect_in('refusal', 'whole number', kafka.refused(tools.CONFIG, *kafka.server, '--user', 'alice',
                                                               '--alter', '--add-config', 'producer_byte_rate=1.5'))
            with self.quotas({'client-id': 'java'}, producer_byte_rate=100_000):
                output = kafka.run(PRODUCER_PERFORMANCE, '--topic', 'load', '--num-records', '400', '--record-size',
                                   '1000', '--throughput', '-1', '--print-metrics', *kafka.server,
                                   '--command-property', 'client.id=java')
            expect_in('output', '400 records sent', output)
            expect('whether the Java producer saw a throttle time', True,
                   float(re.search(r'produce-throttle-time-max\S*\s+: (\S+)', output)[1]) > 0)
        finally:
            kafka.runner.stop()

    def filters(self):
        def found(strict, *components):
            response = connection.ask('DescribeClientQuotas', strict=strict, components=[
                {'entity_type': kind, 'match_type': match, 'match': name} for kind, match, name in components])
            return response['error_code'] or sorted(entry['values'][0]['value'] for entry in response['entries'])

        with self.quotas({'user': 'a'}, producer_byte_rate=1), self.quotas({'user': None}, producer_byte_rate=2), \
                self.quotas({'user': 'a', 'client-id': 'b'}, producer_byte_rate=3), \
                wire.Connection(self.node) as connection:
            expect('all', [1, 2, 3], found(False))
            expect('nothing, strictly', [], found(True))
            expect('a name', [1, 3], found(False, ('user', 0, 'a')))
            expect('any user, strictly', [1, 2], found(True, ('user', 2, None)))
            expect('the default', [2], found(False, ('user', 1, None)))
            expect('a missing name', INVALID_REQUEST, found(False, ('user', 0, None)))
            expect('user and address', INVALID_REQUEST, found(False, ('user', 2, None), ('ip', 2, None)))
        for value in (5, None):
            set_quotas(self.cluster.controllers, {'user': 'direct'}, consumer_byte_rate=value)

    def rates_hold(self):
        """A busy machine can only lower a rate, so the lower bound is left to the long run."""
        lowest = 0.9 if self.full else 0
        shares = shares_of_quotas(self.node, 'load', 30)
        expect('rates that are not within 10 % of their quota', {},
               {case: share for case, share in shares.items() if not lowest < share < 1.1})

    def long_names_are_marked(self):
        with Tenant(self.node, 'x' + 'é' * 200) as tenant:
            tenant.ask('ApiVersions', 3, client_software_name='n' * 48, client_software_version='1' * 47)
            rows = json.loads(self.client_ls('-o', 'json').stdout)['connections']
        expect('the names', [('x' + 'é' * 125 + '...', 'n' * 44 + '...')],
               [(row['client_id'], row['software_name']) for row in rows if row['software_version'] == '1' * 47])

    def muted_without_response_and_listed(self):
        def listed():
            rows = json.loads(self.client_ls('-o', 'json').stdout)['connections']
            return next((row for row in rows if row['client_id'] == name and row['muted_ms'] > 0), None)

        name = 'no\x1b"acks'
        with Tenant(self.node, name) as tenant:
            tenant.ask('ApiVersions', 3, client_software_name='probe', client_software_version='1.2')
            with self.quotas({'client-id': name}, producer_byte_rate=100):
                tenant.send_produce('load', LARGE, acks=0)
                tenant.send('Metadata', 12, topics=[])
                row = wait_until('a muted connection', HANG_SECONDS, listed)
                port = tenant.socket.getsockname()[1]
                expect('the connection', ('User:ANONYMOUS', 'probe', '1.2', f'127.0.0.1:{port}'),
                       (row['principal'], row['software_name'], row['software_version'], row['address']))
                expect('whether it has a rate', True, row['bytes_in_per_second'] > 0)
                expect('its row in the table', True,
                       bool(re.search(r'no\?"acks +probe +1\.2 .* s, now\n', self.client_ls().stdout)))
                expect_in('metrics', 'millrace_quota_throttles_total{quota="producer_byte_rate",user="",client_id="no',
                          self.metrics('node'))
            expect('throttle time once the quota is gone', 0, tenant.receive()['throttle_time_ms'])

    def replication_is_exempt(self):
        topics.create(self.cluster, 'copied', replicas=2, configs={'min.insync.replicas': '2'})
        leader = topics.leader(self.cluster, 'copied', 0)
        with self.quotas({'user': None}, leader, consumer_byte_rate=1), Tenant(leader, 'app') as tenant:
            for _ in range(5):
                expect('throttle time of Produce', 0, tenant.produce('copied', LARGE, acks=-1)[1])
            expect('whether a consumer is throttled', True, tenant.fetch('copied')[1] > 0)

    def request_time(self):
        with self.quotas({'client-id': 'busy'}, request_percentage=0.001), Tenant(self.node, 'busy') as tenant:
            expect('whether the delay is between 0 and a second', True, 0 < wait_until(
                'a throttle time', HANG_SECONDS, lambda: tenant.ask('Metadata', 12)['throttle_time_ms']) <= 1000)

    def commands_wait(self):
        """Each delay is longer than all timeouts of the command."""
        words = [MILLRACE, '--bootstrap', self.cluster.bootstrap, '-X', 'client.id=slow', '--timeout', '2',
                 '-X', 'request.timeout.ms=2000']
        records = ('x' * 40_000 + '\n') * 2
        topics.create(self.cluster, 'slow')
        with self.quotas({'client-id': 'slow'}, topics.leader(self.cluster, 'slow', 0), producer_byte_rate=10_000,
                         consumer_byte_rate=10_000):
            command([*words, '-X', 'delivery.timeout.ms=2500', '-X', 'max.in.flight.requests.per.connection=1',
                     'produce', 'slow'], HANG_SECONDS, input=records + 'last\n')
            expect('the records', records + 'last\n', command([*words, 'consume', 'slow', '--exit'], HANG_SECONDS))

    def muted_connections_yield_memory(self):
        """They hold all receive memory with pipelined requests, which would take hours at their quota."""
        with contextlib.ExitStack() as stack, self.quotas({'client-id': 'hog'}, request_percentage=0.001):
            for _ in range(HOGS):
                hog = stack.enter_context(Tenant(self.node, 'hog'))
                for _ in range(300):
                    hog.send('Metadata', 12, topics=[])
            with Tenant(self.node, 'other') as other:
                other.produce('load', LARGE)
            stack.close()

    def mutations(self):
        def refused(name, field, address, **fields):
            with Tenant(address, 'creator') as tenant:
                response = tenant.ask(name, **fields)
            expect(f'error of {name}', THROTTLING_QUOTA_EXCEEDED, response[field][-1]['error_code'])
            expect('whether it is told to wait', True, response['throttle_time_ms'] > 0)

        with self.quotas({'client-id': 'creator'}, controller_mutation_rate=0.001):
            # More throttled requests than a node has places for forwarding.
            for _ in range(6):
                refused('CreateTopics', 'topics', self.node, **creation('first', 'second'))
            refused('CreateTopics', 'topics', self.cluster.controllers, **creation('second'))
            refused('CreatePartitions', 'results', self.node,
                    topics=[{'name': 'first', 'count': 2, 'assignments': None}])
            refused('DeleteTopics', 'responses', self.node, topics=[{'name': 'first'}])
            with (self.quotas({'client-id': 'old'}, controller_mutation_rate=0.001), Tenant(self.node, 'old') as old,
                  Tenant(self.node, 'other') as other):
                response = old.ask('CreateTopics', 5, **creation('old', 'older'))
                expect('error for a client before KIP-599', 0, response['topics'][-1]['error_code'])
                expect('whether it is told to wait', True, response['throttle_time_ms'] > 0)
                response = other.ask('CreateTopics', **creation('other'))
                expect('result for another client', (0, 0),
                       (response['topics'][0]['error_code'], response['throttle_time_ms']))
            expect_in('metrics', 'quota="controller_mutation_rate",user="",client_id="creator"',
                      self.metrics('controller'))

    def is_paced(self, rate):
        """Whether connections that come one after the other are delayed. None may be refused."""
        begin = time.monotonic()
        for _ in range(3 * rate):
            with wire.Connection(self.node) as connection:
                connection.ask('ApiVersions', 0)
        return time.monotonic() - begin >= 1.9

    def new_connections(self):
        with self.quotas({'ip': None}, connection_creation_rate=10):
            expect('whether the connections were paced', True, self.is_paced(10))
        expect_in('metrics', 'quota="connection_creation_rate",user="",client_id="",ip="127.0.0.1"',
                  self.metrics('node'))
        config = [MILLRACE, '--bootstrap', self.cluster.bootstrap, 'config']
        command([*config, 'set', 'cluster', 'max.connection.creation.rate=10'], HANG_SECONDS)
        wait_until('paced connections', HANG_SECONDS, lambda: self.is_paced(10))
        expect_in('metrics', 'quota="connection_creation_rate",user="",client_id="",ip=""', self.metrics('node'))
        command([*config, 'unset', 'cluster', 'max.connection.creation.rate'], HANG_SECONDS)

    def rights_are_needed(self):
        """Last: the first ACL on the cluster takes all rights on it from everybody else."""
        with wire.Connection(self.node) as connection:
            connection.ask('CreateAcls', creations=[{
                'resource_type': 4, 'resource_name': 'kafka-cluster', 'resource_pattern_type': 3,
                'principal': 'User:alice', 'host': '*', 'operation': 2, 'permission_type': 3}])
            wait_until('a denied DescribeClientQuotas', HANG_SECONDS, lambda: connection.ask(
                'DescribeClientQuotas')['error_code'] == CLUSTER_AUTHORIZATION_FAILED)
            response = connection.ask('AlterClientQuotas', entries=[{'entity': [{'entity_type': 'user'}]}])
            expect('error of AlterClientQuotas', CLUSTER_AUTHORIZATION_FAILED, response['entries'][0]['error_code'])
        done = self.client_ls()
        expect('result of client ls', (1, ''), (done.returncode, done.stdout))
        expect_in('its error', 'needs Describe on', done.stderr)


def run(suite):
    with tempfile.TemporaryDirectory(prefix='quotas-', dir=BUILD) as folder:
        cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        words = [MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--controllers', '1', '--nodes', '2',
                 '--port', str(cluster_port()), '--set', 'num.loops=4',
                 '--set', f'queued.max.request.bytes={RECEIVE_BYTES}']
        for setting in AUTHORIZER:
            words += ['--set', setting, '--set-controller', setting]
        try:
            command(words, UP_SECONDS)
            quotas = Quotas(suite, cluster)
            for test in (quotas.filters, quotas.rates_hold, quotas.muted_without_response_and_listed,
                         quotas.replication_is_exempt, quotas.request_time, quotas.commands_wait,
                         quotas.muted_connections_yield_memory, quotas.mutations, quotas.new_connections,
                         quotas.long_names_are_marked, quotas.kafka_tools, quotas.rights_are_needed):
                suite.test(test.__name__, test)
        finally:
            cluster.dev('down')
