"""The millrace command as scripts use it: JSON results, exit codes, and plans of kafka-reassign-partitions.sh."""
import contextlib
import glob
import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import threading

import wire
from cluster import MILLRACE, UP_SECONDS, Cluster, wait_until
from freezing import freeze
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, command, expect, expect_in

SECONDS = HANG_SECONDS


class Commands:
    """A cluster of two nodes, of which the first has two log directories."""

    def __init__(self, folder):
        self.log_dirs = [os.path.join(folder, 'second'), os.path.join(folder, 'cluster', 'data', 'node-1')]
        self.cluster = Cluster(directory=os.path.join(folder, 'cluster'))

    def files(self, pattern):
        """In all log directories. Path.glob would fail if a node removes a deleted partition meanwhile."""
        root = pathlib.Path(self.log_dirs[0]).parent
        return [root / name for name in glob.glob(f'**/{pattern}', root_dir=root, recursive=True)]

    def start(self):
        command([MILLRACE, 'dev', 'up', '--dir', self.cluster.directory, '--controllers', '1', '--nodes', '2',
                 '--port', str(cluster_port())], UP_SECONDS)
        path = pathlib.Path(self.cluster.directory, 'node-1.properties')
        path.write_text(re.sub(r'(?m)^log.dirs=.*$', 'log.dirs=' + ','.join(self.log_dirs), path.read_text()))
        self.cluster.restart('node', 1)
        self.result('topic', 'create', 'orders', '--partitions', '4', '--replicas', '1')
        for partition in range(4):
            expect('exit code of produce', 0, self.call('produce', 'orders', '-p', str(partition), text='a').returncode)

    def call(self, *words, text=''):
        servers = ['--bootstrap', self.cluster.bootstrap, '--controllers', self.cluster.controllers]
        where = ['--dir', self.cluster.directory] if words[0] == 'dev' else servers
        return subprocess.run([MILLRACE, *words, *where, '--output', 'json'], input=text, capture_output=True,
                              text=True, timeout=SECONDS, check=False)

    def result(self, *words, text='', code=0):
        """The members of the command's JSON result, without the envelope."""
        done = self.call(*words, text=text)
        expect(f'exit code of {words}: {done.stderr}', code, done.returncode)
        return {key: value for key, value in json.loads(done.stdout).items() if not key.startswith('_')}

    def refused(self, reason, *words, text=''):
        done = self.call(*words, text=text)
        expect(f'exit code of {words}', 1, done.returncode)
        expect_in('error', reason, done.stderr)

    def unknown_names_fail(self):
        self.refused('missing', 'move', 'plan', 'orders', 'missing')
        self.refused('missing', 'move', 'cancel', 'missing')
        self.refused('no node 9', 'move', 'plan', '--from', '9')

    def errors_name_their_cause(self):
        self.refused('No such file', 'move', 'apply', os.path.join(self.cluster.directory, 'missing'))
        self.refused('that --from excludes', 'move', 'plan', '--from', '2', '--replicas', '2')
        self.refused('config get --help', 'config', 'set', 'group', 'billing', 'consumer.session.timeout.ms=1')
        self.refused("each controller's file", 'config', 'set', 'cluster', 'auto.leader.rebalance.enable=false')
        self.refused('move plan TOPIC --replicas N', 'topic', 'set', 'orders', 'replication.factor=2')
        self.refused('new topic --replicas N', 'topic', 'create', 'doubled', '-c', 'replication.factor=2')
        self.refused('collides with another topic', 'topic', 'create', 'a.b', 'a_b')
        self.refused('there is no such user', 'user', 'delete', 'al', '--yes')
        self.result('topic', 'delete', 'a.b', '--yes')
        done = subprocess.run([MILLRACE, 'dev', 'run', '--set', 'foo=1'], input='', capture_output=True, text=True,
                              timeout=SECONDS, check=False)
        expect_in('hint of dev run', 'a value of --set', done.stderr)

    def advice_fits_the_command(self):
        self.refused('choose a lower offset', 'topic', 'trim', 'orders', '--before', '99999', '--yes')
        self.refused('choose a partition below 4', 'produce', 'orders', '-p', '5', text='a')
        self.refused('nested too deeply', 'produce', 'orders', '-J', text='{"value":' + '[' * 99 + ']' * 99 + '}')
        self.refused('it is a directory', 'log', 'verify', self.cluster.directory)

    def added_replicas_do_not_raise_the_minimum(self):
        def described():
            return subprocess.run([MILLRACE, 'topic', 'describe', 'big', '--bootstrap', self.cluster.bootstrap],
                                  capture_output=True, timeout=SECONDS, check=True, text=True)

        self.result('topic', 'create', 'big', '-p', '1', '-r', '1', '--config', 'min.insync.replicas=2')
        self.result('produce', 'big', text=('a' * 999 + '\n') * 20000)
        self.result('topic', 'set', 'big', 'leader.replication.throttled.replicas=*')
        for node in '12':
            self.result('config', 'set', 'node', node, 'leader.replication.throttled.rate=1024')
        self.result('move', 'apply', '-', text=self.call('move', 'plan', 'big', '--replicas', '2').stdout)
        wait_until('a second replica', SECONDS, lambda: re.search(r' \d,\d +\d ', described().stdout))
        self.result('produce', 'big', text='a')
        expect('warning', '', described().stderr)
        status = self.result('status')
        expect('status during the move', (True, 1), (status['healthy'], status['partitions_adding_replicas']))
        self.refused('waiting for reassignments', 'status', '--wait', '--timeout', '1')
        self.result('move', 'cancel', 'big')
        self.result('topic', 'delete', 'big', '--yes')

    def plan_with_log_dirs(self):
        def plan(log_dirs):
            rows = [{'topic': 'orders', 'partition': i, 'replicas': [1], 'log_dirs': log_dirs} for i in range(4)]
            return json.dumps({'version': 1, 'partitions': rows})

        for path in self.log_dirs:
            expect('result', {'accepted': 4, 'refused': 0, 'log_dirs_accepted': 4, 'log_dirs_refused': 0},
                   self.result('move', 'apply', '-', text=plan([path])))
            wait_until(f'all replicas in {path}', SECONDS,
                       lambda p=path: all(os.path.isdir(f'{p}/orders-{i}') for i in range(4)))
        expect('moves for "any"', 0, self.result('move', 'apply', '-', text=plan(['any']))['log_dirs_accepted'])
        self.refused('LOG_DIR_NOT_FOUND', 'move', 'apply', '-', text=plan(['/no/such/directory']))
        for malformed in ([], ['any', 'any'], ['relative'], [1], 'any'):
            self.refused('log_dirs', 'move', 'apply', '-', text=plan(malformed))
        for replicas in ([1, 99], [1, 1]):
            rows = [{'topic': 'orders', 'partition': i, 'replicas': each} for i, each in enumerate(([2], replicas))]
            self.refused('nothing was started', 'move', 'apply', '-', text=json.dumps({'partitions': rows}))

    def aborted_transaction(self):
        def begin():
            with wire.Connection(self.cluster.bootstrap.split(',')[0]) as connection:
                found = connection.ask('FindCoordinator', 3, key='stuck', key_type=1)
            if found['error_code'] != 0:
                return False
            with wire.Connection(f'{found["host"]}:{found["port"]}') as connection:
                producer = connection.ask('InitProducerId', 4, transactional_id='stuck', transaction_timeout_ms=600000)
                return producer['error_code'] == 0 and connection.ask(
                    'AddOffsetsToTxn', 3, transactional_id='stuck', producer_id=producer['producer_id'],
                    producer_epoch=producer['producer_epoch'], group_id='readers')['error_code'] == 0

        self.call('consume', 'orders', '--group', 'readers', '--exit')
        wait_until('an open transaction', SECONDS, begin)
        expect('result', {'transactions': [{'id': 'stuck', 'aborted': True}, {'id': 'other', 'aborted': False}]},
               self.result('txn', 'abort', 'stuck', 'other', '--yes', code=1))
        self.refused('transaction other', 'txn', 'abort', 'other', '--yes')

        def markers():
            paths = self.files('__consumer_offsets-*/*.log')
            files = self.result('log', 'dump', '--records', *map(str, paths))['files']
            return {record.get('marker') for file in files for batch in file['batches'] for record in batch['records']}

        wait_until('an abort marker among other records', SECONDS, lambda: markers() == {None, 'ABORT'})

    def drained_node_gets_no_replicas(self):
        def planned(address):
            done = subprocess.run([MILLRACE, 'move', 'plan', '--bootstrap', address], capture_output=True,
                                  timeout=SECONDS, check=True)
            return json.loads(done.stdout)['partitions']

        def states():
            done = subprocess.run([MILLRACE, 'node', 'ls', '--bootstrap', self.cluster.bootstrap], capture_output=True,
                                  timeout=SECONDS, check=True, text=True)
            return [line.split()[2] for line in done.stdout.splitlines()[1:]]

        self.result('node', 'drain', '2')
        for address in self.cluster.bootstrap.split(','):
            wait_until('a balancing plan without moves', SECONDS, lambda a=address: not planned(a))
        wait_until('node 2 is listed as drained', SECONDS, lambda: states() == ['online', 'drained'])
        expect('cordoned', [False, True], [node['cordoned'] for node in self.result('node', 'ls')['nodes']])
        self.refused('not enough available nodes', 'move', 'plan', '--replicas', '2')
        self.refused('not enough other nodes', 'node', 'drain', '1')
        self.result('node', 'undrain', '2')
        wait_until('a plan that uses the node again', SECONDS, lambda: self.result('move', 'plan')['partitions'])

    def scrape_targets(self):
        config = json.loads(self.call('generate', 'prometheus', '--partitions').stdout)
        expect('members of the configuration', ['global', 'scrape_configs'], list(config))
        return [[member['targets'][0] for member in job['static_configs']] for job in config['scrape_configs']]

    def one_kind_of_address(self):
        """Either the nodes' or the controllers' addresses are enough."""
        def result(*words):
            return json.loads(command([MILLRACE, *words, '--output', 'json'], SECONDS))

        expect('features through a node', self.result('upgrade', '--dry-run')['features'],
               result('upgrade', '--bootstrap', self.cluster.bootstrap)['features'])
        expect('server that api describes', self.cluster.controllers,
               result('api', '--controllers', self.cluster.controllers)['server'])

    def produce_awaits_a_leader(self):
        """The producer starts when the metadata names neither a leader nor an unreachable node."""
        address = self.cluster.bootstrap.split(',')[0]
        rows = self.result('topic', 'describe', 'orders')['topics'][0]['partitions']
        partition = next(row['partition'] for row in rows if row['replicas'] == [2])
        self.cluster.kill('node', 2)
        with wire.Connection(address) as connection:
            wait_until('one node', SECONDS, lambda: len(connection.ask('Metadata', topics=[])['brokers']) == 1)
        with subprocess.Popen([MILLRACE, '-v', '-b', address, 'produce', 'orders', '-p', str(partition)], text=True,
                              stdin=subprocess.PIPE, stderr=subprocess.PIPE) as producer:
            try:
                expect_in('the first response', 'leader_id=-1', producer.stderr.readline())
                self.cluster.restart('node', 2)
                expect_in('the result', '1 record delivered', producer.communicate('b\n', SECONDS)[1])
            finally:
                producer.kill()

    def describe_tells_no_leader_from_too_few_replicas(self):
        def notes(topic):
            return subprocess.run([MILLRACE, '-b', self.cluster.bootstrap, 'topic', 'describe', topic],
                                  capture_output=True, text=True, timeout=SECONDS, check=False).stderr

        self.result('topic', 'create', 'single', '--partitions', '2', '--replicas', '1')
        self.result('topic', 'create', 'pair', '--partitions', '1', '--replicas', '2', '-c', 'min.insync.replicas=2')
        self.cluster.kill('node', 2)
        try:
            wait_until('too few replicas', SECONDS, lambda: 'min.insync.replicas (2)' in notes('pair'))
            said = wait_until('a note', SECONDS, lambda: notes('single'))
            expect_in('the note', '1 partition of single has no leader', said)
            expect('whether the note blames the minimum', False, 'min.insync.replicas' in said)
        finally:
            self.cluster.restart('node', 2)
            self.result('topic', 'delete', 'single', 'pair', '--yes')

    def move_without_a_source_is_not_complete(self):
        def move_to(*replicas):
            rows = [{'topic': 'stuck', 'partition': 0, 'replicas': replicas}]
            self.result('move', 'apply', '--force', '-', text=json.dumps({'version': 1, 'partitions': rows}))

        self.result('topic', 'create', 'stuck', '--partitions', '1', '--replicas', '1')
        move_to(2)
        wait_until('the end of the move', SECONDS, lambda: not self.result('move', 'status')['moves'])
        self.cluster.kill('node', 2)
        try:
            move_to(2, 1)
            expect('total_known', [False], [row['total_known'] for row in self.result('move', 'status')['moves']])
            done = subprocess.run([MILLRACE, '-b', self.cluster.bootstrap, 'move', 'status'],
                                  capture_output=True, text=True, timeout=SECONDS, check=True)
            expect_in('the heading', 'REPLICATED', done.stdout)
            expect_in('the row', 'unknown', done.stdout)
            expect_in('the note', 'no available replica to copy from', done.stderr)
        finally:
            self.cluster.restart('node', 2)
            self.result('topic', 'delete', 'stuck', '--yes')

    def consume_awaits_a_known_end(self):
        """A new leader cannot tell whether the records above its high watermark were acknowledged."""
        def consume(*words):
            return subprocess.run([MILLRACE, '-b', self.cluster.bootstrap, 'consume', 'tail', '--exit', *words],
                                  capture_output=True, text=True, timeout=SECONDS, check=False)

        self.result('topic', 'create', 'tail', '--partitions', '1', '--replicas', '2', '-c', 'min.insync.replicas=2')
        self.cluster.kill('node', 2)
        wait_until('node 1 is alone', SECONDS,
                   lambda: self.result('topic', 'describe', 'tail')['topics'][0]['partitions'][0]['isr'] == [1])
        expect('exit code of produce', 0, self.call('produce', 'tail', '--acks', '1', text='a').returncode)
        self.cluster.restart('node', 1)
        try:
            wait_until('the error', SECONDS, lambda: 'OFFSET_NOT_AVAILABLE' in consume('--timeout', '1').stderr)
            expect('exit code of consume', 1, consume('--timeout', '1').returncode)
        finally:
            self.cluster.restart('node', 2)
        expect('the records', 'a\n', consume().stdout)

    def pid(self, role):
        return int(pathlib.Path(self.cluster.directory, f'{role}.pid').read_text().split()[0])

    def while_exiting(self, role, *words):
        """Runs a dev command that finds a member's process, which exits afterwards, as one does soon after kill -9."""
        pid = self.pid(role)
        killer = threading.Timer(2, os.kill, (pid, signal.SIGKILL))
        freeze(pid)
        killer.start()
        try:
            return self.result('dev', *words)
        finally:
            killer.join()

    def members_exit_late(self):
        self.while_exiting('controller-101', 'up')
        self.result('dev', 'status')
        expect('dev restart', {'restarted': 1}, self.while_exiting('node-2', 'restart', 'node', '1'))
        self.result('dev', 'up')

    def damaged_log_is_salvaged(self):
        self.result('topic', 'create', 'lone', '--partitions', '1', '--replicas', '1')
        for value in ('first', 'second', 'third'):
            expect('exit code of produce', 0, self.call('produce', 'lone', text=value).returncode)
        segment, = self.files('lone-0/*.log')
        node, directory = '2' if 'node-2' in segment.parts else '1', str(segment.parent)
        self.refused('stop the node', 'log', 'salvage', directory, '--yes')
        self.refused('not a readable partition', 'log', 'salvage', self.cluster.directory)
        self.result('dev', 'kill', 'node', node)
        self.refused('stop it cleanly', 'log', 'salvage', directory, '--yes')
        self.cluster.restart('node', int(node))
        self.result('dev', 'down')
        self.result('log', 'verify', str(segment))
        damaged = segment.read_bytes().replace(b'second', b'secant')
        segment.write_bytes(damaged[:damaged.index(b'first') + 6])
        self.refused('offsets 1..2 are missing', 'log', 'verify', str(segment))
        segment.write_bytes(damaged)
        self.refused('offsets 1..1 are corrupt and will be lost', 'log', 'salvage', directory)
        expect('the segment without --yes', damaged, segment.read_bytes())
        lost = self.result('log', 'salvage', directory, '--yes')['lost']
        expect('lost offsets', [{'start_offset': 1, 'end_offset': 2}], lost)
        self.result('log', 'verify', str(segment))
        self.result('dev', 'up')
        lines = self.call('consume', 'lone', '--from', 'beginning', '--exit', '-J').stdout.splitlines()
        expect('records', ['first', 'third'], [json.loads(line)['payload'] for line in lines])
        self.result('topic', 'trim', 'lone', '--before', '1', '--yes')
        self.result('dev', 'down')
        segment.write_bytes(segment.read_bytes().replace(b'first', b'frost'))
        self.result('log', 'verify', str(segment))
        self.result('dev', 'up')

    def replicated_log_is_not_salvaged(self):
        self.result('topic', 'create', 'pair', '--partitions', '1', '--replicas', '2')
        for value in ('first', 'second', 'third'):
            expect('exit code of produce', 0, self.call('produce', 'pair', text=value).returncode)
        self.result('dev', 'down')
        segment, = pathlib.Path(self.cluster.directory).glob('data/node-2/pair-0/*.log')
        damaged = segment.read_bytes().replace(b'second', b'secant')
        segment.write_bytes(damaged)
        self.refused('is not a segment', 'log', 'verify', str(segment.with_name('partition.metadata')))
        self.refused('has other replicas', 'log', 'salvage', str(segment.parent), '--yes')
        expect('the segment without --force', damaged, segment.read_bytes())
        expect('changed', True, self.result('log', 'salvage', str(segment.parent), '--yes', '--force')['changed'])
        self.result('dev', 'up')
        self.result('topic', 'delete', 'pair', '--yes')

    def status_names_an_unopened_replica(self):
        own, = self.files('lone-0/partition.metadata')
        self.result('topic', 'create', 'other', '--partitions', '1', '--replicas', '2')
        expect('exit code of produce', 0, self.call('produce', 'other', text='a').returncode)
        self.result('dev', 'down')
        original = own.read_bytes()
        own.write_bytes(self.files('other-0/partition.metadata')[0].read_bytes())
        self.result('dev', 'up')
        wait_until('the problem', SECONDS, lambda: 'lone-0 cannot be opened' in self.call('status').stdout)
        self.result('dev', 'down')
        own.write_bytes(original)
        self.result('dev', 'up')
        expect_in('records', 'third', self.call('consume', 'lone', '--from', 'beginning', '--exit').stdout)
        self.result('topic', 'delete', 'other', '--yes')

    def node_commands(self):
        targets = self.scrape_targets()
        expect('targets of each job', [3, 2], [len(set(job)) for job in targets])
        expect('move cancel', {'cancelled': 0, 'refused': 0}, self.result('move', 'cancel', 'orders'))
        expect('node undrain', {'node': 1, 'state': 'undrained'}, self.result('node', 'undrain', '1'))
        expect('dev restart', {'restarted': 1}, self.result('dev', 'restart', 'node', '2'))
        killed = self.result('dev', 'kill', 'node', '2')
        expect('dev kill', ('node', 2), (killed['role'], killed['id']))
        expect('targets while a node is down', targets, self.scrape_targets())
        removed = wait_until('the node is removed', SECONDS,
                             lambda: self.call('node', 'remove', '2', '--force', '--yes').stdout)
        expect('node remove', 'removed', json.loads(removed)['state'])


class PausedNode(Commands):
    """A cluster of three nodes, so that the internal topics stay writable without one."""

    def start(self):
        command([MILLRACE, 'dev', 'up', '--dir', self.cluster.directory, '--controllers', '1',
                 '--port', str(cluster_port())], UP_SECONDS)

    @contextlib.contextmanager
    def patient(self, node, *words):
        """Runs a command that bootstraps from one node and never times out. Yields it and its output file."""
        address = self.cluster.bootstrap.split(',')[node - 1]
        with tempfile.NamedTemporaryFile('r', dir=self.cluster.directory) as output, open(output.name, 'w') as sink:
            process = subprocess.Popen([MILLRACE, *words, '-b', address, '--timeout', '1h', '-X',
                                        'request.timeout.ms=3600000'], stdin=subprocess.PIPE, stdout=sink, text=True)
            try:
                yield process, pathlib.Path(output.name)
            finally:
                process.kill()
                process.wait()

    def clients_leave_a_paused_node(self):
        def expect_records(*values):
            for value in values:
                print(value, file=producer.stdin, flush=True)
            for name, path in (('consumer', consumed), ('queue', worked)):
                wait_until(f'the {name} has {values}', SECONDS,
                           lambda path=path: set(values) <= set(path.read_text().split()))

        self.result('queue', 'create', 'jobs')
        node = self.result('topic', 'describe', 'jobs')['topics'][0]['partitions'][0]['leader']
        with (self.patient(node, 'produce', 'jobs') as (producer, _),
              self.patient(node, 'consume', 'jobs', '--from', 'beginning') as (_, consumed),
              self.patient(node, 'consume', 'jobs', '--queue') as (_, worked)):
            expect_records('before')
            freeze(self.pid(f'node-{node}'))
            try:
                expect_records('after')
                members = self.result('dev', 'status', code=1)['members']
                expect('paused members', [node], [member['id'] for member in members if member['paused']])
                self.refused(f'node {node} is paused', 'dev', 'up', '--timeout', '1')
            finally:
                self.result('dev', 'restart', 'node', str(node))
            expect('records of the consumer', 'before\nafter\n', consumed.read_text())

    def log_tells_a_crash_from_a_pause(self):
        log = pathlib.Path(self.cluster.directory, 'controller-101.log')
        self.cluster.kill('node', 1)
        wait_until('the reason', SECONDS, lambda: 'fenced broker=1 why="its connection closed' in log.read_text())


def run(suite):
    with tempfile.TemporaryDirectory(prefix='commands-', dir=BUILD) as folder:
        commands = Commands(folder)
        try:
            commands.start()
            for test in (commands.unknown_names_fail, commands.one_kind_of_address, commands.produce_awaits_a_leader,
                         commands.plan_with_log_dirs,
                         commands.advice_fits_the_command, commands.added_replicas_do_not_raise_the_minimum,
                         commands.drained_node_gets_no_replicas, commands.errors_name_their_cause,
                         commands.aborted_transaction, commands.consume_awaits_a_known_end,
                         commands.describe_tells_no_leader_from_too_few_replicas,
                         commands.move_without_a_source_is_not_complete,
                         commands.members_exit_late, commands.damaged_log_is_salvaged,
                         commands.replicated_log_is_not_salvaged, commands.status_names_an_unopened_replica,
                         commands.node_commands):
                suite.test(test.__name__, test)
        finally:
            commands.call('dev', 'down')
    with tempfile.TemporaryDirectory(prefix='commands-', dir=BUILD) as folder:
        paused = PausedNode(folder)
        try:
            paused.start()
            for test in (paused.clients_leave_a_paused_node, paused.log_tells_a_crash_from_a_pause):
                suite.test(test.__name__, test)
        finally:
            paused.call('dev', 'down')
