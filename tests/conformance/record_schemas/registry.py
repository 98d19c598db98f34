"""The built-in schema registry with real processes: its API, its access rules, its topic, and failures."""
import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import select
import shutil
import signal
import socket
import socketserver
import threading
import time

import registry_api
from cluster import UP_SECONDS, await_equal, wait_until
from registry_access import Secured
from registry_cluster import Error, RegistryCluster, record
from suite import HANG_SECONDS, expect, expect_in
from wire import Connection

POLICY_VIOLATION = 44
ID_GAP = 100000


def has_ended(pid):
    try:
        return ') Z ' in pathlib.Path(f'/proc/{pid}/stat').read_text()
    except OSError:
        return True


class Open(RegistryCluster):
    def reading_creates_no_topic(self):
        scope = {'clusters': {'kafka-cluster': self.profile('cluster.id')}}
        self.client().check(('GET /schemas/ids/1', Error(40403)), ('GET /v1/metadata/id', {'scope': scope}))
        expect('_schemas exists', False, '_schemas' in self.run('topic', 'ls', '-o', 'json'))

    def metrics_count(self):
        before = self.metrics()
        self.client().check(('POST /subjects/counted/versions', record('Counted'), {}), ('GET /schemas/ids/1', {}),
                            ('GET /schemas/ids/9999', Error(40403)), ('PUT /mode', {'mode': 'X'}, Error(42204)))
        grown = {name: value - before[name] for name, value in self.metrics().items() if value != before[name]}
        expect('the memory has grown', True, grown.pop('bytes') > 0)
        expect('the growth', {'schemas': 1, 'subjects': 1, 'changes_total': 1, 'requests_total{result="ok"}': 2,
                              'requests_total{result="not_found"}': 1, 'requests_total{result="refused"}': 1}, grown)

    def simultaneous_writers_agree(self):
        apis = [self.client(node) for node in self.nodes]

        def write(number):
            body = record('Race', f'f{number // 3}?')
            given = apis[number % 3].register('race', body)
            apis[(number + 1) % 3].check((f'GET /schemas/ids/{given}', body))
            return given

        with concurrent.futures.ThreadPoolExecutor(18) as pool:
            expect('distinct ids', 20, len(set(pool.map(write, range(60)))))
        apis[0].check(('GET /subjects/race/versions', list(range(1, 21))))

    def the_topic_is_guarded(self):
        pathlib.Path(self.home, 'line').write_text('key:value\n')
        for words in ('produce _schemas -K : line', 'topic trim _schemas --before end --yes',
                      'topic empty _schemas --yes', 'topic delete _schemas --yes', 'topic grow _schemas -p 2 --yes',
                      'config unset topic _schemas cleanup.policy',
                      *(f'topic set _schemas {setting} --yes' for setting in (
                          'cleanup.policy=compact,delete', 'durability=memory',
                          'unclean.leader.election.enable=true'))):
            expect_in(words, 'schema registry', self.refusal(*words.split()))
        with Connection(self.profile('controllers')) as connection:
            replaced = connection.ask('AlterConfigs', 2, resources=[{'resource_type': 2, 'resource_name': '_schemas'}])
        expect_in('a replacement of all configs', 'schema registry', str(replaced))

    def an_unmarked_topic_is_read_only(self):
        refused, highest = Error(42205, 'schema adopt'), self.client().register('marked', record('Marked'))
        plain = self.client().register('plain', registry_api.protobuf('message M { bool a = 1; }'))
        self.release()
        self.client().check(('POST /subjects/plain/versions',
                             registry_api.protobuf('message M { bool a = 1 [deprecated = true]; }'), {'id': plain}))
        self.client().check(('POST /subjects/marked/versions', record('Marked'), {'id': highest}),
                            ('POST /subjects/new/versions', record('New'), refused),
                            ('DELETE /subjects/marked', refused), ('PUT /mode', {'mode': 'READWRITE'}, refused),
                            ('PUT /config', {'compatibility': 'NONE'}, refused))
        rules = {'domainRules': [{'kind': 'TRANSFORM', 'name': 'r', 'type': 'ENCRYPT'}]}
        self.run('produce', '_schemas', '--json', input=json.dumps(
            {'key': {'keytype': 'CONFIG', 'subject': 'new', 'magic': 0}, 'value': {'overrideRuleSet': rules}}))
        self.adopt()
        self.client(2).check(('POST /subjects/new/versions', record('New'), {'id': plain + 1, 'ruleSet': rules}),
                             ('POST /subjects/new/versions', record('New', 'a?', ruleSet=rules), {'version': 2}))

    def produced_records_are_validated(self):
        self.run('topic', 'create', 'valid', '-p', '3', '-c', 'confluent.value.schema.validation=true')
        for partition in '012':
            self.client().register('valid-value', record('Valid', f'f{partition}?'))
            self.run('produce', 'valid', '-p', partition, '--encode', input=f'{{"f{partition}": 1}}\n')
        pathlib.Path(self.home, 'foreign').write_bytes(b'\0\0\0\0\1\2\n')
        expect_in('the id of another subject', 'not registered', self.refusal('produce', 'valid', 'foreign'))
        expect('records', 3, len(self.run('consume', 'valid', '--exit', '--decode').splitlines()))

    def a_killed_parser_is_replaced(self):
        children = self.children()
        expect('the node has parsers', True, bool(children))
        for child in children:
            os.kill(child, signal.SIGKILL)
        wait_until('their end', HANG_SECONDS, lambda: all(map(has_ended, children)))
        self.client().check(*(('POST /subjects/parsed/versions', record('P', f'f{n}?'), {}) for n in range(4)))

    def a_node_stops_cleanly_under_load(self):
        node, given = self.partition()['leader'], []
        api, pid = self.client(node), self.pid(node)

        def write(writer):
            with contextlib.suppress(OSError, http.client.HTTPException):
                for name in (f'L{writer}_{number}' for number in itertools.count()):
                    response, body = api.exchange(f'POST /subjects/{name}/versions', record(name))
                    if response.status != 503:
                        expect(f'the status of a registration ({body})', 200, response.status)
                        given.append((f'GET /schemas/ids/{body["id"]}', record(name)))

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            writers = pool.map(write, range(8))
            try:
                wait_until('some registrations', HANG_SECONDS, lambda: len(given) > 20)
                processes = [pid, *self.children(node)]
                os.kill(pid, signal.SIGTERM)
                wait_until('the end of the node and its parsers', HANG_SECONDS, lambda: all(map(has_ended, processes)))
            finally:
                if not has_ended(pid):
                    os.kill(pid, signal.SIGKILL)
            list(writers)
        expect_in('the last line of the log', 'stopped', self.log(node).splitlines()[-1])
        self.restart('node', node)
        self.client(node).check(*given)


def known_ids_are_served_without_a_leader():
    with RegistryCluster() as cluster:
        cluster.launch(4)
        cluster.client().register('s', record())
        replicas = cluster.partition()['replicas']
        api = cluster.client(min(set(cluster.nodes) - set(replicas)))
        api.ask('GET /subjects')
        for node in replicas:
            cluster.run('dev', 'kill', 'node', str(node))
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            list(pool.map(api.check, (('GET /schemas/ids/2', Error(50301)), ('GET /subjects', ['s']),
                                      ('POST /subjects/t/versions', record('T'), Error(50301)),
                                      ('POST /subjects/s/versions', record(), {'id': 1}))))
        api.check(('GET /schemas/ids/1', record()))
        with Connection(cluster.profile('controllers')) as connection:
            await_equal('the error of an unclean election', POLICY_VIOLATION, lambda: connection.ask(
                'ElectLeaders', 2, election_type=1, topic_partitions=[{'topic': '_schemas', 'partitions': [0]}],
            )['replica_election_results'][0]['partition_result'][0]['error_code'])
        cluster.run('dev', 'up')
        cluster.run('status', '--wait', '--timeout', str(UP_SECONDS))
        api.check(('POST /subjects/t/versions', record('T'), {'id': 2}))


def a_large_schema_crosses_a_slow_link():
    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), socket.create_connection(('127.0.0.1', port)) as node:
                while data := (source := select.select([node, self.request], [], [])[0][0]).recv(16384):
                    time.sleep(len(data) / 400e3 if source is node else 0)
                    (self.request if source is node else node).sendall(data)

    with socketserver.ThreadingTCPServer(('127.0.0.1', 0), Relay) as relay, RegistryCluster() as cluster:
        cluster.launch(1)
        cluster.client().register('large', {'schemaType': 'JSON', 'schema': json.dumps({'title': 'x' * 600000})})
        port, path = int(cluster.profile('bootstrap').split(':')[1]), cluster.local / 'node-1.properties'
        path.write_text(path.read_text().replace('advertised.listeners', '#') +
                        f'advertised.listeners=PLAINTEXT://127.0.0.1:{relay.server_address[1]}\n')
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        try:
            cluster.run('dev', 'restart', 'node', '1')
            await_equal('the status of a look-up', 200, lambda: cluster.client().status('GET /schemas/ids/1'))
        finally:
            relay.shutdown()


def expect_one_gap(cluster):
    """For a cluster that has the id 1, and may have lost the id 2."""
    cluster.client().check(('GET /schemas/ids/1', record('Kept')), ('GET /schemas/ids/2', Error(40403)),
                           ('POST /subjects/a/versions', record('A'), {'id': ID_GAP + 2}))
    cluster.run('dev', 'restart', 'node', '1')
    cluster.client().check(('POST /subjects/b/versions', record('B'), {'id': ID_GAP + 3}))


def ids_stay_unique_through_lost_files():
    with RegistryCluster() as cluster:
        cluster.launch(1)
        with Connection(cluster.profile('bootstrap')) as node:  # a topic that this creates must be the registry's
            wait_until('the topic', HANG_SECONDS, lambda: node.ask('Metadata', 1, topics=[{'name': '_schemas'}])[
                'topics'][0]['partitions'])
        cluster.client().register('lost', record('Lost'))
        cluster.run('dev', 'down')
        shutil.rmtree(cluster.local / 'data/node-1/_schemas-0')
        cluster.run('dev', 'up')
        first, second = (cluster.client().register(name, record(name)) for name in 'AB')
        expect(f'{first} follows a gap, and the next id', (True, first + 1), (first > ID_GAP, second))


def ids_stay_unique_through_a_restore():
    def copies():
        topic_id = json.loads(old.run('topic', 'describe', '_schemas', '-o', 'json'))['topics'][0]['topic_id']
        return {name for folder, _, names in os.walk(store[1]) if topic_id in folder for name in names}

    with RegistryCluster() as old, RegistryCluster() as new:
        store = ('--store', os.path.join(old.home, 'store'))
        old.launch(1, *store, '--set=remote.backup.topic.interval.ms=3600000')
        old.client().ask('PUT /config', {'compatibility': 'FULL'})
        old.run('store', 'backup')
        before = copies()
        old.client().register('kept', record('Kept'))
        wait_until('a copy that nobody has asked for', HANG_SECONDS, lambda: copies() - before)
        old.run('store', 'backup')
        old.run('dev', 'kill', 'node', '1')
        old.run('dev', 'down')
        new.launch(1, *store, '--restore-from-store', old.profile('cluster.id'))
        expect_one_gap(new)


def ids_stay_unique_through_a_failover():
    with RegistryCluster() as source, RegistryCluster() as mirror:
        source.launch(1)
        mirror.launch(1)
        source.client().register('kept', record('Kept'))
        (mirror.local / 'links/source.properties').write_text(f'bootstrap.servers={source.profile("bootstrap")}\n')
        mirror.run('mirror', 'add', 'source', '_schemas')
        await_equal('the mirrored schema', 200, lambda: mirror.client().status('GET /schemas/ids/1'))
        mirror.client().check(('POST /subjects/a/versions', record('A'), Error(42205, 'is a mirror')))
        wait_until("the registry's mark", HANG_SECONDS,
                   lambda: 'schema.registry.managed' in mirror.run('config', 'get', 'topic', '_schemas'))
        mirror.run('mirror', 'failover', 'source', '--yes')
        expect('the id that the mirror lacks', 2, source.client().register('lost', record('Lost')))
        expect_one_gap(mirror)


def run(suite):
    def test(function, *arguments):
        suite.test(function.__name__.replace('_', ' '), function, *arguments)

    def with_logins():
        with Secured() as cluster:
            cluster.start_with_users()
            for step in (cluster.each_route_needs_its_right, cluster.lists_are_filtered_and_imports_shared,
                         cluster.tokens_and_their_groups, cluster.a_wrong_password_does_not_hinder_another_user,
                         cluster.changes_and_denials_are_audited, cluster.teams_keep_their_subjects,
                         cluster.only_readers_of_real_dead_letters_get_their_schemas,
                         cluster.restart_with_certificates_suites_and_a_prefix, cluster.certificates_log_in,
                         cluster.the_registry_names_its_authority,
                         cluster.only_listed_cipher_suites_work, cluster.a_prefix_separates_tokens_from_users,
                         cluster.a_new_prefix_ends_the_console_sessions_of_tokens):
                test(step)
            test(cluster.serializers_work_through_a_killed_node, suite.full)
            test(cluster.a_setting_requires_alter)

    def without_logins():
        with Open() as cluster:
            cluster.launch(3)
            test(cluster.reading_creates_no_topic)
            for step in registry_api.TESTS:
                test(step, cluster.client())
            for step in (cluster.metrics_count, cluster.simultaneous_writers_agree, cluster.the_topic_is_guarded,
                         cluster.an_unmarked_topic_is_read_only, cluster.produced_records_are_validated,
                         cluster.a_killed_parser_is_replaced, cluster.a_node_stops_cleanly_under_load):
                test(step)

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        for job in [pool.submit(with_logins), pool.submit(without_logins), *(pool.submit(test, each) for each in (
                known_ids_are_served_without_a_leader, ids_stay_unique_through_a_restore,
                ids_stay_unique_through_a_failover, ids_stay_unique_through_lost_files,
                a_large_schema_crosses_a_slow_link))]:
            job.result()
