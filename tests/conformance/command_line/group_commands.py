"""The millrace commands for groups, and the lag metrics, with many groups and without a coordinator."""
import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import time
import urllib.request

import topics
import wire
from cluster import MILLRACE, UP_SECONDS, Cluster, wait_until
from ports import cluster_port, free_port
from suite import BUILD, HANG_SECONDS, command, expect, expect_in

SECONDS = HANG_SECONDS
GROUPS = 600
RECORDS = GROUPS // 2
# The groups whose names come first have no lag; each of the others stands at another record.
OFFSETS = [min(RECORDS, GROUPS - 1 - number) for number in range(GROUPS)]
REQUESTS_MAX = 60


class GroupCommands:
    """A cluster of two nodes; the groups are spread over both, without replicas."""

    def __init__(self, folder):
        self.cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        self.http_port = free_port()

    def start(self):
        command([MILLRACE, 'dev', 'up', '--dir', self.cluster.directory, '--controllers', '1', '--nodes', '2',
                 '--port', str(cluster_port()), '--set', 'offsets.topic.replication.factor=1',
                 '--set', 'transaction.state.log.replication.factor=1', '--set', 'transaction.state.log.min.isr=1',
                 '--set', 'transaction.state.log.num.partitions=2',
                 '--set', 'offsets.topic.num.partitions=2', '--set', 'group.consumer.session.timeout.ms=50000'],
                UP_SECONDS)
        path = pathlib.Path(self.cluster.directory, 'node-1.properties')
        path.write_text(re.sub(r'(?m)^http.port=.*$', '', path.read_text()) + f'\nhttp.port={self.http_port}\n')
        self.cluster.restart('node', 1)
        self.call('topic', 'create', 'orders', '--partitions', '1')
        self.call('produce', 'orders', text='a\n' * RECORDS)
        wait_until('all groups have committed', SECONDS, self.commit)

    def commit(self):
        """Sends every commit to both nodes; one of them is the coordinator."""
        accepted = set()
        for address in self.cluster.bootstrap.split(','):
            with wire.Connection(address) as connection:
                connection.ask('FindCoordinator', 3, key='any', key_type=0)
                for number, offset in enumerate(OFFSETS):
                    connection.send('OffsetCommit', 8, group_id=f'g{number}', generation_id_or_member_epoch=-1, topics=[
                        {'name': 'orders', 'partitions': [{'partition_index': 0, 'committed_offset': offset}]}])
                accepted |= {number for number in range(GROUPS)
                             if connection.receive()['topics'][0]['partitions'][0]['error_code'] == 0}
        return len(accepted) == GROUPS

    def call(self, *words, text='', code=0):
        done = subprocess.run([MILLRACE, *words, '--bootstrap', self.cluster.bootstrap, '--controllers',
                               self.cluster.controllers, '--output', 'json'],
                              input=text, capture_output=True, text=True, timeout=SECONDS, check=False)
        if code is not None:
            expect(f'exit code of {words}: {done.stderr[-500:]}', code, done.returncode)
        return done

    def lag_is_asked_for_in_batches(self):
        done = self.call('group', 'lag', '--trace')
        rows = json.loads(done.stdout)['groups']
        expect('lag', {f'g{number}': RECORDS - offset for number, offset in enumerate(OFFSETS)},
               {row['group']: row['lag'] for row in rows})
        expect('groups without a time', [], [row['group'] for row in rows if row['lag_ms'] is None])
        requests = done.stderr.count('trace: ')
        expect(f'whether {requests} requests are few', True, 0 < requests <= REQUESTS_MAX)

    def scrape(self, path):
        with urllib.request.urlopen(f'http://127.0.0.1:{self.http_port}{path}', timeout=SECONDS) as page:
            return page.read().decode()

    def a_scrape_measures_lag_and_nothing_else_does(self):
        def lag_connections():
            return self.call('client', 'ls', '--internal').stdout.count('"lag"')

        time.sleep(1)  # gives a node that polls the time to do so
        expect('connections for lag before the first scrape', 0, lag_connections())
        expect_in('the first page', '\nmillrace_omitted_groups{reason="unknown"} 0\n', self.scrape('/metrics'))
        expect('connections for lag after it', 1, lag_connections())

    def every_group_has_a_lag_in_seconds(self):
        def complete():
            text = self.scrape('/metrics')
            counts = [text.count(f'\nkafka_consumergroup_group_{name}{{') for name in ('sum_lag', 'max_lag_seconds')]
            return counts[0] == counts[1] > GROUPS // 4

        wait_until('as many lags in seconds as in records', SECONDS, complete)

    def await_lags(self, group, expected):
        """Waits until node 1 exports exactly these {partition: lag} for the group and the topic `moving`."""
        pattern = rf'\nkafka_consumergroup_lag{{consumergroup="{group}",topic="moving",partition="(\d+)"}} (\d+)'

        def exported():
            url = f'http://127.0.0.1:{self.http_port}/metrics/partitions'
            with urllib.request.urlopen(url, timeout=SECONDS) as page:
                return {int(index): int(lag) for index, lag in re.findall(pattern, page.read().decode())} == expected

        wait_until(f'lags {expected} of {group}', SECONDS, exported)

    def lag_follows_every_change(self):
        def commit(group, partition, offset):
            response = node.ask('OffsetCommit', 8, group_id=group, generation_id_or_member_epoch=-1, topics=[
                {'name': 'moving', 'partitions': [{'partition_index': partition, 'committed_offset': offset}]}])
            return response['topics'][0]['partitions'][0]['error_code'] == 0

        def step(partition, offset, expected):
            wait_until('the commit', SECONDS, lambda: commit(group, partition, offset))
            self.await_lags(group, expected)

        def move(broker):
            response = node.ask('AlterPartitionReassignments', 0, timeout_ms=1000 * SECONDS, topics=[
                {'name': 'moving', 'partitions': [{'partition_index': 0, 'replicas': [broker]}]}])
            expect('error of the reassignment', 0, response['responses'][0]['partitions'][0]['error_code'])
            wait_until('the new leader', SECONDS,
                       lambda: topics.describe(self.cluster, 'moving')['partitions'][0]['leader_id'] == broker)

        topics.create(self.cluster, 'moving')
        self.call('produce', 'moving', text='a\n' * 10)
        with wire.Connection(topics.first(self.cluster.bootstrap)) as node:
            group = next(name for name in ('m0', 'm1') if commit(name, 0, 4))  # one is coordinated by each node
            self.await_lags(group, {0: 6})
            step(0, 9, {0: 1})
            step(0, 2, {0: 8})
            move(3 - topics.describe(self.cluster, 'moving')['partitions'][0]['leader_id'])
            self.call('produce', 'moving', text='a\n' * 5)
            self.await_lags(group, {0: 13})
            node.ask('CreatePartitions', timeout_ms=1000 * SECONDS, topics=[
                {'name': 'moving', 'count': 2, 'assignments': None}])
            step(1, 0, {0: 13, 1: 0})
            step(1, -1, {0: 13})
            node.ask('OffsetDelete', group_id=group, topics=[
                {'name': 'moving', 'partitions': [{'partition_index': 0}]}])
            self.await_lags(group, {})
            step(0, 1, {0: 14})
            self.call('topic', 'delete', 'moving', '--yes')
            topics.create(self.cluster, 'moving')
            self.await_lags(group, {})
            step(0, 0, {0: 0})
            self.call('group', 'delete', group, '--yes')
            self.await_lags(group, {})

    def delete_prints_json(self):
        result = json.loads(self.call('group', 'delete', 'g0', 'missing', '--yes', code=1).stdout)
        expect('results', [('g0', None), ('missing', 'GROUP_ID_NOT_FOUND')],
               [(row['name'], row['error']) for row in result['groups']])

    def groups_are_sorted(self):
        names = [row['name'] for row in json.loads(self.call('group', 'ls').stdout)['groups']]
        expect('names', sorted(f'g{number}' for number in range(GROUPS)), names)

    def errors_name_the_item(self):
        expect_in('error', 'group missing', self.call('group', 'describe', 'g1', 'missing', code=1).stderr)
        expect_in('error', 'group missing', self.call('group', 'delete', 'missing', '--yes', code=1).stderr)

    def refused_seek_has_no_result(self):
        seek = ('group', 'seek', 'busy', 'orders', '--to', 'end')
        expect('result without --yes', '', self.call(*seek, code=1).stdout)
        expect('offset', RECORDS, json.loads(self.call(*seek, '--yes').stdout)['partitions'][0]['to'])
        with subprocess.Popen([MILLRACE, 'consume', 'orders', '--group', 'busy', '--bootstrap', self.cluster.bootstrap],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as member:
            try:
                wait_until('a member', SECONDS, lambda: '"Stable"' in self.call('group', 'describe', 'busy').stdout)
                done = self.call(*seek, '--yes', code=1)
            finally:
                member.terminate()
        expect('result with a member', '', done.stdout)
        expect_in('advice', 'stop its consumers', done.stderr)
        # Waiting for the whole --timeout would exceed the limit of `call`.
        self.call('group', 'seek', 'g1', 'missing', '--to', 'end', '--yes', '--timeout', '3600', code=1)

    def seek_warns_of_clamps(self):
        for position, offset, reason in (('999999', RECORDS, 'beyond the end'), ('-9999', 0, 'before the start'),
                                         ('s@9000000000000', RECORDS, 'no record is as late')):
            done = self.call('group', 'seek', 'g1', 'orders', f'--to={position}', '--dry-run')
            row = json.loads(done.stdout)['partitions'][0]
            expect('offset', offset, row['to'])
            expect_in('clamp', reason, row['clamp'])
            expect_in('warning', reason, done.stderr)
        expect_in('a time as an offset', '--to s@1700000000000',
                  self.call('group', 'seek', 'g1', 'orders', '--to=1700000000000', '--yes', code=1).stderr)
        expect('warning', False, 'warning' in self.call('group', 'seek', 'g1', 'orders', '--to=1', '--dry-run').stderr)

    def a_wrong_seek_is_undone_by_the_printed_command(self):
        def seek(*words):
            done = self.call('group', 'seek', *words, '--yes')
            return [row['to'] for row in json.loads(done.stdout)['partitions']], done.stderr

        seek('slipped', 'orders', '--to=2')
        offsets, notes = seek('slipped', 'orders', '--to=end')
        expect('the wrong offsets', [RECORDS], offsets)
        expect('the former offsets', [2], seek(*notes.split('group seek')[1].splitlines()[0].split())[0])
        self.call('group', 'delete', 'slipped', '--yes')

    def repeated_options_select_all(self):
        self.call('topic', 'create', 'three', '--partitions', '3')
        for words in (('group', 'seek', 'g1', 'three', '--to=end', '--dry-run'), ('topic', 'empty', 'three', '--yes')):
            rows = json.loads(self.call(*words, '-p2', '-p0', '-p2').stdout)['partitions']
            expect('partitions', [0, 2], sorted(row['partition'] for row in rows))
            self.call(*words, '-p3', '-p0', code=1)
        expect('servers', 2, len(json.loads(self.call('log-level', '--node=1', '--node=2').stdout)['servers']))
        expect_in('warning', '--output is repeated', self.call('topic', 'ls', '--output=table').stderr)

    def seek_says_that_it_creates_a_group(self):
        expect('warnings', [False, True], [
            'creates it' in self.call('group', 'seek', group, 'orders', '--to=1', '--dry-run').stderr
            for group in ('g1', 'mistyped')])

    def lag_counts_partitions_without_a_commit(self):
        subscription = b'\0\0\0\0\0\1\0\6orders\xff\xff\xff\xff'
        for address in self.cluster.bootstrap.split(','):
            with wire.Connection(address) as node:
                joined = node.ask('JoinGroup', 3, group_id='stuck', session_timeout_ms=60000,
                                  rebalance_timeout_ms=60000, protocol_type='consumer',
                                  protocols=[{'name': 'range', 'metadata': subscription}])
                if joined['error_code'] == 0:
                    node.ask('SyncGroup', 2, group_id='stuck', generation_id=joined['generation_id'],
                             member_id=joined['member_id'], assignments=[])
        done = self.call('group', 'lag', 'stuck')
        expect('rows', [(None, RECORDS)], [(row['committed'], row['lag']) for row in json.loads(done.stdout)['groups']])
        expect_in('note', 'no commit in 1 subscribed partition', done.stderr)

    def spawn(self, *words):
        return subprocess.Popen([MILLRACE, *words, '--bootstrap', self.cluster.bootstrap], stdin=subprocess.DEVNULL,
                                stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)

    def waits_end(self):
        """Node 2 is down, so one of the groups m0 and m1 has no coordinator and a partition of `split` no leader."""
        lost = next(name for name in ('m0', 'm1')
                    if self.call('group', 'lag', name, '--timeout', '1', code=None).stderr.count('COORDINATOR'))
        causes = {('consume', 'split', '--group', lost): 'COORDINATOR_NOT_AVAILABLE',
                  ('consume', 'split', '--group', lost, '--queue'): 'COORDINATOR_NOT_AVAILABLE',
                  ('consume', 'split', '--group', 'm1' if lost == 'm0' else 'm0'): 'LEADER_NOT_AVAILABLE',
                  ('consume', 'split', '--exit'): 'LEADER_NOT_AVAILABLE',
                  ('group', 'describe', lost): 'COORDINATOR_NOT_AVAILABLE',
                  ('group', 'delete', lost, '--yes'): 'COORDINATOR_NOT_AVAILABLE',
                  ('queue', 'describe', lost): 'COORDINATOR_NOT_AVAILABLE'}
        running = {words: self.spawn(*words, '--timeout', '4') for words in causes}
        patient = {number: self.spawn('consume', 'split', '--group', lost, '--timeout', '3600')
                   for number in (signal.SIGTERM, signal.SIGINT)}
        try:
            for words, process in running.items():
                expect_in(f'error of {words}', causes[words], process.communicate(timeout=SECONDS)[1])
                expect(f'exit code of {words}', 1, process.returncode)
            for number, process in patient.items():
                expect_in('note', f'waiting to join group {lost}: COORDINATOR_NOT_AVAILABLE', process.stderr.readline())
                process.send_signal(number)
                process.communicate(timeout=SECONDS)
                expect('exit code', 130 if number == signal.SIGINT else 0, process.returncode)
        finally:
            for process in (*running.values(), *patient.values()):
                process.kill()

    def settings_come_from_a_node(self):
        rows = json.loads(self.call('config', 'get', 'group', 'g1', '--all').stdout)['configs']
        expect('session timeout', ['50000'],
               [row['value'] for row in rows if row['key'] == 'consumer.session.timeout.ms'])

    def transactions_are_listed_with_all_coordinators(self):
        """Also creates __transaction_state, of which node 2 later takes one partition down."""
        expect('without the topic', [], json.loads(self.call('txn', 'ls').stdout)['transactions'])
        with wire.Connection(self.cluster.bootstrap.split(',')[0]) as node:
            wait_until('a coordinator', SECONDS,
                       lambda: node.ask('FindCoordinator', 3, key='payments', key_type=1)['error_code'] == 0)
        wait_until('a complete list', SECONDS, lambda: self.call('txn', 'ls', code=None).returncode == 0)

    def a_slow_scrape_is_current(self):
        """Suspends node 2, so that node 1 has to wait for a leader. The next test kills it."""
        self.call('group', 'ls')
        self.call('topic', 'create', 'split', '--partitions', '2', '-r', '1')
        self.scrape('/metrics')
        for group in ('s0', 's1'):  # one is coordinated by each node
            self.call('group', 'seek', group, 'split', '--to', 'end', '--yes')
        time.sleep(1)  # for so long, a node reuses the lag
        status = subprocess.run([MILLRACE, 'dev', 'status', '-o', 'json', '--dir', self.cluster.directory],
                                capture_output=True, text=True, timeout=SECONDS, check=True)
        os.kill(next(member['pid'] for member in json.loads(status.stdout)['members']
                     if (member['role'], member['id']) == ('node', 2)), signal.SIGSTOP)
        page = self.scrape('/metrics/partitions')
        expect_in('the page', '\nmillrace_scrape_stale_seconds 0\n', page)
        expect('offsets and lags', [2, 1], [len(re.findall(rf'_{name}{{consumergroup="s.",topic="split"', page))
                                            for name in ('current_offset', 'lag')])

    def missing_coordinator_fails(self):
        self.cluster.kill('node', 2)
        wait_until('the node is fenced', SECONDS,
                   lambda: json.loads(self.call('group', 'ls', '--timeout', '2', code=None).stdout or '{}'))
        for words in (('group', 'ls'), ('group', 'lag'), ('txn', 'ls')):
            expect_in('error', 'no coordinator', self.call(*words, code=1).stderr)


def run(suite):
    with tempfile.TemporaryDirectory(prefix='group-commands-', dir=BUILD) as folder:
        commands = GroupCommands(folder)
        try:
            commands.start()
            for test in (commands.a_scrape_measures_lag_and_nothing_else_does,
                         commands.lag_is_asked_for_in_batches, commands.every_group_has_a_lag_in_seconds,
                         commands.lag_follows_every_change, commands.groups_are_sorted, commands.errors_name_the_item,
                         commands.refused_seek_has_no_result, commands.delete_prints_json,
                         commands.seek_warns_of_clamps, commands.lag_counts_partitions_without_a_commit,
                         commands.a_wrong_seek_is_undone_by_the_printed_command,
                         commands.repeated_options_select_all, commands.seek_says_that_it_creates_a_group,
                         commands.transactions_are_listed_with_all_coordinators,
                         commands.settings_come_from_a_node, commands.a_slow_scrape_is_current,
                         commands.missing_coordinator_fails, commands.waits_end):
                suite.test(test.__name__, test)
        finally:
            commands.cluster.dev('down')
