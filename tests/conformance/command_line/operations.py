"""The commands for trouble: top, doctor, bundle, bench, log-level, log scrub and node restart-check."""
import contextlib
import glob
import http.client
import json
import os
import pty
import random
import signal
import socket
import stat
import subprocess
import tempfile
import threading

import operations_doctor
import operations_server
from cluster import MILLRACE, UP_SECONDS, Cluster, wait_until
from guarded_cluster import ACL_CLUSTER, ACL_TOPIC, DESCRIBE, MEMBER_PASSWORD, NODE, GuardedCluster, grant
from ports import cluster_port, free_port
from suite import BUILD, HANG_SECONDS, Failure, command, expect, expect_in

READ, BROKER_LOGGER = 3, 8
INVALID_CONFIG, INVALID_REQUEST = 40, 42
EXIT_USAGE, EXIT_UNSAFE, EXIT_INTERRUPTED = 2, 3, 130
HOT_KEY = 'hot-planted\x1b[2J'
VALUE = 'value-planted'
NAMED_WITHIN_SECONDS = 10
USER_PASSWORD = 'user-planted'
SECRET_SETTINGS = ('delegation.token.secret.key=token-planted', 'ssl.key.password=key-planted',
                   'listener.name.ssl.ssl.truststore.password=store-planted',
                   'sasl.oauthbearer.jwks.endpoint.url=https://127.0.0.1:1/keys?key=query-planted')


def parsed(done):
    expect(f'exit code of {done.args[-4:]} ({done.stderr})', 0, done.returncode)
    return json.loads(done.stdout)


class SkewedLoad:
    """Produces ten times a second, compressed; HOT_KEY has 30 % of the records. `seconds` counts the load that was
    offered, which on a busy machine lags behind the clock."""

    def __init__(self, words):
        self.process = subprocess.Popen([*words, '-K', ':', '-z', 'zstd', '-X', 'client.id=skewed'], text=True,
                                        stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.seconds = 0
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.feed)

    def feed(self):
        draw = random.Random(1)
        while not self.ended.wait(0.1):
            keys = (HOT_KEY if draw.random() < 0.3 else f'{draw.getrandbits(60):015x}' for _ in range(500))
            self.process.stdin.write(''.join(f'{key}:{VALUE}{draw.getrandbits(128):032x}\n' for key in keys))
            self.process.stdin.flush()
            self.seconds += 0.1

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()
        self.process.stdin.close()
        self.process.wait(HANG_SECONDS)


class Guarded(GuardedCluster):
    """Its node also has secrets in its settings, a low open file limit, and two listeners that advertise nonsense."""

    def __init__(self, directory, closed_port):
        super().__init__(directory, 1, SECRET_SETTINGS)
        self.closed_port = closed_port
        self.odd_ports = {'PORT': free_port(), 'NAME': free_port()}

    def address(self, listener):
        return f'127.0.0.1:{self.odd_ports[listener]}'

    def words(self, server, *settings):
        if server != NODE:
            return super().words(server, *settings)
        good = f'SASL://127.0.0.1:{self.port(NODE)},SSL://127.0.0.1:{self.port(NODE, 2)}'
        return ['prlimit', '--nofile=4096', *super().words(
            server, f'listeners={good},PORT://{self.address("PORT")},NAME://{self.address("NAME")}',
            f'advertised.listeners={good},PORT://127.0.0.1:{self.closed_port},'
            f'NAME://{operations_doctor.UNRESOLVABLE}:1',
            'listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,SASL:SASL_PLAINTEXT,SSL:SSL,PORT:PLAINTEXT,'
            'NAME:PLAINTEXT', *settings)]

    def tls_properties(self, name):
        return ('security.protocol=SSL', f'ssl.truststore.location={self.path("ca.pem")}',
                f'ssl.keystore.location={self.path(name + ".pem")}')

    def command_line(self, *words):
        return [MILLRACE, '-b', f'127.0.0.1:{self.port(NODE)}', '-X', 'security.protocol=SASL_PLAINTEXT',
                '-X', 'sasl.mechanism=SCRAM-SHA-512', '-X', 'sasl.username=member',
                '-X', 'sasl.password=' + MEMBER_PASSWORD, *words]

    def with_controller(self, *words, **login):
        return self.run('-C', f'127.0.0.1:{self.port(1)}', *words, **login)

    def allow(self, user, resource_type, name, operation):
        with self.login() as member:
            results = member.ask('CreateAcls', creations=[grant(user, resource_type, name, operation)])['results']
        expect('errors of the new ACL', [0], [result['error_code'] for result in results])

    def topics(self):
        return [topic['name'] for topic in parsed(self.run('topic', 'ls', '-o', 'json'))['topics']]

    def metrics(self):
        with contextlib.closing(http.client.HTTPConnection('127.0.0.1', self.port(NODE, 1), HANG_SECONDS)) as page:
            page.request('GET', '/metrics')
            return page.getresponse().read().decode()

    def top(self, **login):
        done = self.run('top', '-o', 'json', **login)
        return json.loads(done.stdout)['partitions'] if done.returncode == 0 else None


def top_names_the_hot_key(cluster, load):
    def look():
        offered = load.seconds
        rows = cluster.top()
        if len(rows) == 4 and rows[0]['keys'] and rows[0]['keys'][0]['key'] == HOT_KEY:
            return rows
        if offered > NAMED_WITHIN_SECONDS:
            raise Failure(f'after {offered:.1f} s of load the key is not named: {rows}')
        return None

    rows = wait_until('the hot key', HANG_SECONDS, look)
    expect('its client', [('User:member', 'skewed')], [(c['principal'], c['client_id']) for c in rows[0]['clients']])
    share = rows[0]['keys'][0]['bytes_per_second'] / sum(row['bytes_in_per_second'] for row in rows)
    expect(f'whether {share:.2f} of the topic is near 0.3', True, 0.15 < share < 0.45)
    page = cluster.metrics()
    expect_in('the metrics', f'millrace_hot_key_bytes_per_second{{topic="skewed",partition="{rows[0]["partition"]}"}}',
              page)
    expect('whether the metrics have a key', False, 'planted' in page)


def top_refreshes_on_a_terminal_and_keys_stay_text(cluster):
    screen, terminal = pty.openpty()
    with subprocess.Popen(cluster.command_line('top', 'skewed'), stdout=terminal) as process:
        os.close(terminal)
        seen = b''
        try:
            while seen.count(b'\x1b[H\x1b[2J') < 2:
                seen += os.read(screen, 65536)
        finally:
            process.terminate()
            os.close(screen)
    expect_in('the screen', b'hot-planted\\x1b[2J', seen)
    expect('whether a key reaches the terminal as it is', False, HOT_KEY.encode() in seen)


def keys_need_read_on_the_topic(cluster):
    login = {'user': 'watcher', 'password': USER_PASSWORD}
    expect_in('the error', 'CLUSTER_AUTHORIZATION_FAILED', cluster.run('top', **login).stderr)
    cluster.allow('watcher', ACL_CLUSTER, 'kafka-cluster', DESCRIBE)
    wait_until('an empty list', HANG_SECONDS, lambda: cluster.top(**login) == [])
    cluster.allow('watcher', ACL_TOPIC, 'skewed', DESCRIBE)
    rows = wait_until('partitions', HANG_SECONDS, lambda: cluster.top(**login))
    expect('keys without Read', [None] * len(rows), [row['keys'] for row in rows])
    cluster.allow('watcher', ACL_TOPIC, 'skewed', READ)
    wait_until('keys', HANG_SECONDS, lambda: cluster.top(**login)[0]['keys'])


def log_level_is_authorized_and_audited(cluster):
    def levels(*words):
        servers = parsed(cluster.with_controller('log-level', '-o', 'json', *words))['servers']
        return [server['level'] for server in servers]

    def error_of(name, key, value, operation=0, **more):
        change = {'name': key, 'config_operation': operation, 'value': value}
        resource = {'resource_type': BROKER_LOGGER, 'resource_name': str(name), 'configs': [change]}
        with cluster.login() as member:
            return member.ask('IncrementalAlterConfigs', resources=[resource], **more)['responses'][0]['error_code']

    denied = cluster.with_controller('log-level', 'debug', user='watcher', password=USER_PASSWORD)
    expect('denials', 2, denied.stderr.count('CLUSTER_AUTHORIZATION_FAILED'))
    expect('errors', [INVALID_REQUEST, INVALID_CONFIG, INVALID_CONFIG, INVALID_REQUEST, 0],
           [error_of(1, 'root', 'DEBUG'), error_of(NODE, 'kafka', 'DEBUG'), error_of(NODE, 'root', None),
            error_of(NODE, 'root', None, 1), error_of(NODE, 'root', 'DEBUG', validate_only=True)])
    expect('levels', ['info', 'info'], levels())
    expect('exit code of an unknown level', EXIT_USAGE, cluster.run('log-level', 'loud').returncode)
    expect('the new level', ['debug'], levels('debug', '--controller', '1'))
    expect('levels', ['info', 'debug'], levels())
    expect('levels', ['debug', 'debug'], levels('debug'))
    for server in (1, NODE):
        wait_until('debug lines', HANG_SECONDS, lambda s=server: 'event=request_received' in cluster.read(f'log-{s}'))
        record = cluster.await_record(server, api='IncrementalAlterConfigs', outcome='success')
        expect('the audited change', [{'type': 'BrokerLogger', 'name': str(server), 'configs': [
            {'name': 'root', 'operation': 'set', 'value': 'DEBUG'}]}], record['resources'])


def bundle_has_no_planted_secret(cluster):
    """The servers log at debug, and the load goes on."""
    cluster.set_password('other', 'other-planted')
    cluster.accepts('name-planted', 'wrong-planted')
    cluster.run('config', 'set', 'cluster', 'ssl.keystore.password=dynamic-planted')
    expect('exit code', 0, cluster.run('topic', 'set', 'skewed', 'retention.ms=7654321', '--yes').returncode)
    wait_until('the setting', HANG_SECONDS, lambda: '7654321' in cluster.run('config', 'get', 'topic', 'skewed').stdout)
    path = cluster.path('bundle.jsonl')
    summary = parsed(cluster.with_controller('bundle', '-f', path, '-o', 'json', '--timeout', str(HANG_SECONDS)))
    text = cluster.read('bundle.jsonl')
    lines = [json.loads(line) for line in text.splitlines()]
    expect('missing parts', [], [line for line in lines if line.get('part') == 'missing' and line['what'] != 'metrics'])
    expect('its mode and size', (0o600, summary['bytes']), (stat.S_IMODE(os.stat(path).st_mode), os.stat(path).st_size))
    for part in ('event=node_ready', 'event=controller_started', '7654321', '127.0.0.1:1/keys?[hidden]',
                 '"_command":"top"', '"_command":"doctor"', '"_command":"topic describe"'):
        expect_in('the bundle', part, text)
    private_key = cluster.read('server.pem').splitlines()[1]
    for secret in ('planted', MEMBER_PASSWORD, private_key):
        if secret in text:
            raise Failure(f'the bundle has a secret: {text[max(0, text.index(secret) - 100):][:200]}')
    expect('whether a log has a key', False, 'hot-planted' in cluster.read(f'log-{NODE}'))
    expect('exit code for an existing file', 1, cluster.run('bundle', '-f', path).returncode)
    limited = cluster.run('bundle', '-f', '-', user='watcher', password=USER_PASSWORD).stdout
    expect_in('a bundle without Alter', '"what":"settings and log"', limited)
    expect('whether it has the log', False, 'event=node_ready' in limited)


def bench_deletes_only_its_own_topic(cluster):
    small = ('bench', '-n', '2000', '-d', '500ms', '--rate', '100', '-o', 'json')
    cluster.issue('admin')
    expect('exit code', 0, cluster.run('acl', 'add', 'CN=admin', 'All', 'topic:skewed').returncode)
    wait_until('the ACL', HANG_SECONDS,
               lambda: cluster.run('acl', 'test', 'CN=admin', 'Write', 'topic:skewed').returncode == 0)
    by_tls = [word for text in cluster.tls_properties('admin') for word in ('-X', text)]
    expect('exit code without --yes', 1, cluster.run(*small, 'skewed').returncode)
    for result in (parsed(cluster.run(*small)),
                   json.loads(command([MILLRACE, '-b', f'127.0.0.1:{cluster.port(NODE, 2)}', *by_tls, *small, 'skewed',
                                       '--yes'], HANG_SECONDS))):
        expect('records read back', result['produce']['records'], result['consume']['records'])
        expect('timed records', (50, 50), (result['acknowledgement']['records'], result['end_to_end']['records']))
        expect('the order of percentiles', True, 0 < result['end_to_end']['p50_us'] <= result['end_to_end']['max_us'])
    expect('exit code for records that are too large', 1, cluster.run(*small, '--size', '2000000').returncode)
    with subprocess.Popen(cluster.command_line('bench', '-n', '10', '-d', '1h', '--rate', '10'), text=True,
                          stderr=subprocess.PIPE) as process:
        first = process.stderr.readline()
        process.send_signal(signal.SIGINT)
        expect_in('its first line', 'measuring on millrace-bench-', first)
        expect('exit code after an interrupt', EXIT_INTERRUPTED, process.wait(HANG_SECONDS))
    wait_until('only the existing topic', HANG_SECONDS, lambda: cluster.topics() == ['skewed'])


def scrub_needs_alter_on_the_cluster(cluster):
    denied = cluster.run('log', 'scrub', user='watcher', password=USER_PASSWORD)
    expect('exit code with only Describe', 1, denied.returncode)
    expect_in('the denial', 'Alter', denied.stderr)
    expect('the pass', [{'id': NODE, 'pass': 'started'}], parsed(cluster.run('log', 'scrub', '-o', 'json'))['nodes'])


def scrub_reports_damage_and_absent_nodes(folder):
    cluster = Cluster(directory=os.path.join(folder, 'scrubbed'))

    def call(*words, records=None):
        return subprocess.run([MILLRACE, *words, '-b', cluster.bootstrap, '--timeout', str(HANG_SECONDS)], check=False,
                              input=records, capture_output=True, text=True, timeout=2 * HANG_SECONDS)

    def scrub():
        done = call('log', 'scrub', '--wait', '-o', 'json')
        rows = json.loads(done.stdout)['nodes']
        return done.returncode, {(row['pass'], row['found'], row['repaired'], row['damaged']) for row in rows}

    def damage(topic):
        with open(glob.glob(f'{cluster.directory}/**/{topic}-0/*.log', recursive=True)[0], 'r+b') as file:
            file.seek(100)
            file.write(b'!')

    command([MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--controllers', '1',
             '--port', str(cluster_port())], UP_SECONDS)
    try:
        for topic, replicas in (('single', '1'), ('triple', '3')):
            parsed(call('topic', 'create', topic, '-p', '1', '-r', replicas, '-o', 'json'))
            expect('exit code', 0, call('produce', topic, '-z', 'none', records='x' * 200 + '\n').returncode)
        sound = ('complete', 0, 0, 0)
        expect('a sound cluster', (0, {sound}), scrub())
        damage('triple')
        expect('one damaged replica of three', (0, {sound, ('complete', 1, 1, 0)}), scrub())
        damage('single')
        expect('the only replica', (1, {sound, ('complete', 1, 0, 1)}), scrub())
        for done in (call('status'), call('doctor')):
            expect('exit code', 1, done.returncode)
            expect_in('the choices', 'topic trim single --partition 0 --before 1', done.stdout)
        parsed(call('topic', 'trim', 'single', '--partition', '0', '--before', '1', '--yes', '-o', 'json'))
        expect('damaged replicas', 0, parsed(call('status', '--wait', '-o', 'json'))['integrity']['damaged_replicas'])
        cluster.kill('node', 3)
        expect('without a node', (1, {sound, ('unknown', None, None, None)}), scrub())
        expect('exit codes for single nodes', [0, 1], [call('log', 'scrub', '--node', n).returncode for n in '19'])
    finally:
        cluster.dev('down')


def log_level_and_bundle_work_without_a_controller(cluster):
    cluster.stop(1, signal.SIGKILL)
    expect('the level', 'warn', parsed(cluster.run('log-level', 'warn', '-o', 'json'))['servers'][0]['level'])
    done = cluster.run('bundle', '-f', '-')
    expect('exit code', 0, done.returncode)
    expect_in('the bundle', 'event=log_level_changed', done.stdout)
    expect_in('the bundle', '"healthy":false', done.stdout)


def restart_check_names_the_partitions(folder):
    cluster = Cluster(directory=os.path.join(folder, 'three'))

    def check(node, *words):
        done = subprocess.run([MILLRACE, 'node', 'restart-check', str(node), '-b', cluster.bootstrap, '-o', 'json',
                               *words], check=False, capture_output=True, text=True, timeout=2 * HANG_SECONDS)
        blockers = json.loads(done.stdout or '{}').get('blockers', [])
        return done.returncode, sorted((blocker['topic'], blocker['unavoidable']) for blocker in blockers)

    def exit_code(*words):
        return subprocess.run([MILLRACE, *words, '-b', cluster.bootstrap], check=False, capture_output=True,
                              timeout=2 * HANG_SECONDS).returncode

    command([MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--controllers', '1',
             '--port', str(cluster_port())], UP_SECONDS)
    try:
        create = [MILLRACE, 'topic', 'create', '-b', cluster.bootstrap, '-r', '3']
        patiently = ('--wait', '--timeout', str(HANG_SECONDS))
        command([*create, 'two', '-p', '2', '-c', 'min.insync.replicas=2'], HANG_SECONDS)
        command([*create, 'one', '-c', 'min.insync.replicas=1'], HANG_SECONDS)
        expect('with all nodes', (0, []), check(1, *patiently))
        expect('an unknown node', (1, []), check(9))
        command([*create, 'three', '-c', 'min.insync.replicas=3'], HANG_SECONDS)
        wait_until('an unavoidable blocker', HANG_SECONDS, lambda: check(1) == (EXIT_UNSAFE, [('three', True)]))
        expect('waiting in vain', (EXIT_UNSAFE, [('three', True)]), check(1, '--wait', '--timeout', '1h'))
        cluster.kill('node', 3)
        expect('right after a crash', (EXIT_UNSAFE, [('three', False), ('two', False), ('two', False)]),
               check(1, '--ignore-unavoidable'))
        restart = threading.Thread(target=cluster.restart, args=('node', 3))
        restart.start()
        waited = check(1, '--ignore-unavoidable', *patiently)
        restart.join()
        expect('after waiting', (0, []), waited)
        controller = cluster.members('controller')[0]
        spare = ('quorum', 'restart-check', str(controller))
        expect('the only controller', EXIT_UNSAFE, exit_code(*spare, '--wait', '--timeout', '1h'))
        expect('the only controller, with its outage accepted', 0, exit_code(*spare, '--ignore-unavoidable'))
        expect('an unknown controller', 1, exit_code('quorum', 'restart-check', '9'))
        cluster.kill('controller', controller)
        expect('this release, without a controller', 0, exit_code('upgrade', '--check'))
        expect('without a controller', (EXIT_UNSAFE, []), check(1, '--ignore-unavoidable', '--timeout', '5'))
    finally:
        for node in cluster.members('node'):
            with contextlib.suppress(Failure):
                cluster.kill('node', node)  # without a controller, an orderly stop waits for its timeout
        cluster.dev('down')


def restart_check_covers_the_machine(folder):
    cluster = Cluster(directory=os.path.join(folder, 'machine'))

    def verdict():
        done = subprocess.run([MILLRACE, 'node', 'restart-check', '1', '-b', cluster.bootstrap, '-o', 'json',
                               '--ignore-unavoidable'], check=False, capture_output=True, text=True,
                              timeout=2 * HANG_SECONDS)
        return done.returncode, json.loads(done.stdout or '{}').get('controller_needed')

    cluster.dev('up', '--controllers', '3', '--nodes', '1', '--port', str(cluster_port()))
    try:
        wait_until('a quorum that can spare a voter', HANG_SECONDS, lambda: verdict() == (0, False))
        cluster.kill('controller', 103)
        wait_until('the refusal', HANG_SECONDS, lambda: verdict() == (EXIT_UNSAFE, True))
    finally:
        cluster.dev('down')


def a_removed_controller_and_a_restore(folder):
    cluster = Cluster(directory=os.path.join(folder, 'shrinking'))

    def call(*words):
        return subprocess.run([MILLRACE, *words, '-b', cluster.bootstrap, '--controllers', cluster.controllers,
                               '--timeout', str(HANG_SECONDS)], check=False, capture_output=True, text=True,
                              timeout=2 * HANG_SECONDS)

    cluster.dev('up', '--controllers', '2', '--nodes', '2', '--port', str(cluster_port()))
    try:
        expect('exit code of the removal', 0, call('quorum', 'remove', '102', '--yes').returncode)
        # After a stall the controller counts as stopped and is unregistered, but it registers again.
        wait_until('the refusal', HANG_SECONDS, lambda: 'still running' in call('quorum', 'unregister', '102').stderr)
        cluster.kill('controller', 102)
        expect('exit code once it is stopped', 0, call('quorum', 'unregister', '102').returncode)
        expect_in('doctor', 'no voter has this address', call('doctor').stdout)
        wait_until('doctor to find no error', HANG_SECONDS, lambda: call('doctor').returncode == 0)

        cluster.kill('controller', 101)
        expect('exit code of doctor without a voter', 1, call('doctor').returncode)
        command([MILLRACE + '-controller', '--config', os.path.join(cluster.directory, 'controller-101.properties'),
                 '--recover', '--yes'], HANG_SECONDS)
        cluster.kill('node', 1)
        cluster.restart('controller', 101)
        with subprocess.Popen([MILLRACE, 'dev', 'restart', 'node', '1', '--dir', cluster.directory,
                               '--timeout', str(HANG_SECONDS)], stderr=subprocess.PIPE, text=True) as restart:
            line = restart.stderr.readline()
            restart.terminate()
        expect_in('what dev restart waits for', 'waiting: the metadata was restored', line)
    finally:
        for node in cluster.members('node'):
            with contextlib.suppress(Failure):
                cluster.kill('node', node)
        cluster.dev('down')


def run_guarded(suite, cluster):
    cluster.start()
    cluster.set_password('watcher', USER_PASSWORD)
    expect('exit code', 0, cluster.run('topic', 'create', 'skewed', '-p', '4').returncode)
    with SkewedLoad(cluster.command_line('produce', 'skewed')) as load:
        suite.test('top_names_the_hot_key', top_names_the_hot_key, cluster, load)
        for test in (top_refreshes_on_a_terminal_and_keys_stay_text, keys_need_read_on_the_topic,
                     log_level_is_authorized_and_audited, bundle_has_no_planted_secret,
                     bench_deletes_only_its_own_topic, scrub_needs_alter_on_the_cluster):
            suite.test(test.__name__, test, cluster)
    for test in (operations_doctor.names_wrong_client_settings, operations_doctor.names_wrong_advertised_addresses,
                 operations_doctor.warns_of_limits_and_expiry, operations_doctor.judges_listeners_for_production):
        suite.test('doctor_' + test.__name__, test, cluster)
    suite.test('log_level_and_bundle_work_without_a_controller', log_level_and_bundle_work_without_a_controller,
               cluster)


def run(suite):
    with tempfile.TemporaryDirectory(prefix='operations-', dir=BUILD) as folder, socket.socket() as closed:
        closed.bind(('127.0.0.1', 0))  # bound but not listening, so connections are refused
        cluster = Guarded(folder, closed.getsockname()[1])
        try:
            run_guarded(suite, cluster)
        finally:
            cluster.stop_all()
        suite.test('doctor_names_clocks_disks_and_identities', operations_doctor.names_clocks_disks_and_identities)
        suite.test('restart_check_names_the_partitions', restart_check_names_the_partitions, folder)
        suite.test('restart_check_covers_the_machine', restart_check_covers_the_machine, folder)
        suite.test('scrub_reports_damage_and_absent_nodes', scrub_reports_damage_and_absent_nodes, folder)
        suite.test('a_removed_controller_and_a_restore', a_removed_controller_and_a_restore, folder)
        operations_server.run(suite, folder)
