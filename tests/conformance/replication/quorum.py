"""The controllers change while a producer writes, and no acknowledged record is lost: three become five and three
again, with Kafka's tool and with ours; all move to other hosts; the quorum is recovered from one survivor, and restored
from a backup."""
import glob
import json
import os
import random
import shutil
import time

import clients
import wire
from cluster import MILLRACE, UP_SECONDS, wait_until
from ports import free_port
from suite import HANG_SECONDS, ServerProcess, command, expect, expect_in
from upgrade import LoadedCluster

CONTROLLER = os.path.join(os.path.dirname(MILLRACE), 'millrace-controller')
TOOL = 'org.apache.kafka.tools.MetadataQuorumCommand'
NODES = (1, 2, 3)
NOT_CONTROLLER = 41


def properties(path):
    with open(path, encoding='utf-8') as file:
        return dict(line.strip().split('=', 1) for line in file if '=' in line and not line.startswith('#'))


class Controller:
    """One that joins through `bootstrap`, outside of `millrace dev`."""

    def __init__(self, home, number, host, bootstrap, suffix=''):
        cluster_id = properties(os.path.join(home, '.local', 'profile'))['cluster.id']
        self.number = number
        self.address = f'{host}:{free_port(host)}'
        self.directory = os.path.join(home, f'controller-{number}{suffix}')
        self.config = self.directory + '.properties'
        self.process = None
        with open(self.config, 'w', encoding='utf-8') as file:
            file.write(f'process.roles=controller\nnode.id={number}\nlisteners=CONTROLLER://{self.address}\n'
                       f'controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers={bootstrap}\n'
                       f'metadata.log.dir={self.directory}\ncluster.id={cluster_id}\nhttp.port=0\n')

    def start(self):
        with open(self.directory + '.log', 'a', encoding='utf-8') as log:
            self.process = ServerProcess([CONTROLLER, '--config', self.config], stdout=log, stderr=log)

    def kill(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def has_logged(self, event):
        with open(self.directory + '.log', encoding='utf-8') as log:
            return event in log.read()

    def offline(self, *words):
        return command([CONTROLLER, '--config', self.config, *words], HANG_SECONDS)


class Quorum(LoadedCluster):
    def __init__(self):
        super().__init__()
        self.own = {}
        self.next_number = 201

    def describe(self):
        return json.loads(self.run('quorum', '-o', 'json'))

    def voters(self):
        return sorted(member['id'] for member in self.describe()['members'] if member['role'] != 'observer')

    def node_address(self):
        return properties(os.path.join(self.home, '.local', 'profile'))['bootstrap'].split(',')[0]

    def join(self, host):
        running = [other.address for other in self.own.values() if other.process.poll() is None]
        bootstrap = ','.join(running) or properties(os.path.join(self.home, '.local', 'profile'))['controllers']
        controller = self.own[self.next_number] = Controller(self.home, self.next_number, host, bootstrap)
        self.next_number += 1
        controller.start()
        return controller

    def kill(self, number):
        if number in self.own:
            self.own[number].kill()
        else:
            self.run('dev', 'kill', 'controller', str(number))

    def add(self, host):
        """Also waits for the heartbeat with which each node learns the address."""
        new = self.join(host)
        self.run('quorum', 'add', str(new.number))
        for number in NODES:
            path = os.path.join(self.home, '.local', 'data', f'node-{number}', '.millrace_controllers')
            wait_until(f'node {number} stores {new.address}', HANG_SECONDS,
                       lambda path=path: os.path.exists(path) and new.address in properties(path)['controllers'])

    def retire(self, number):
        self.run('quorum', 'remove', str(number), '--yes')
        self.kill(number)
        self.run('status', '--wait', '--timeout', str(UP_SECONDS))

    def restart_nodes(self):
        for number in NODES:
            self.run('dev', 'kill', 'node', str(number))
        for number in NODES:
            self.run('dev', 'restart', 'node', str(number))

    def takes_changes(self):
        name = f'probe-{random.randrange(1 << 30)}'
        self.run('topic', 'create', name)
        self.run('produce', name, input='1\n')
        self.run('topic', 'delete', name, '--yes')

    def start(self):
        self.up(MILLRACE)
        self.begin_load()

    def with_kafkas_tool(self):
        tools = clients.ToolRunner()
        where = ('--bootstrap-server', self.node_address())

        def tool(*words):
            code, output = tools.run(TOOL, *where, *words)
            expect(f'the exit code of {words}, which printed {output}', 0, code)
            return output

        try:
            added = [self.join('127.0.0.1') for _ in range(2)]
            wait_until('two observers', HANG_SECONDS,
                       lambda: {new.number for new in added} <= {row['id'] for row in self.describe()['members']})
            for new in added:
                tool('--command-config', new.config, 'add-controller')
            expect('the voters', [101, 102, 103, 201, 202], self.voters())
            expect_in('adding a voter twice', 'DuplicateVoter',
                      tools.run(TOOL, *where, '--command-config', added[0].config, 'add-controller')[1])
            self.run('quorum', 'transfer', '202')
            for new in added:
                directory = properties(os.path.join(new.directory, 'meta.properties'))['directory.id']
                expect_in('describe --status', directory, tool('describe', '--status'))
                tool('remove-controller', '--controller-id', str(new.number), '--controller-directory-id', directory)
                new.kill()
                self.run('quorum', 'unregister', str(new.number))
        finally:
            tools.stop()
        expect('the voters', [101, 102, 103], self.voters())
        self.takes_changes()

    def leader_removed_through_a_node(self, rounds=8):
        """The node changes controllers meanwhile. If it lost the response, a retry would get VOTER_NOT_FOUND."""
        with wire.Connection(self.node_address()) as node:
            for _ in range(rounds):
                leader = self.describe()['leader']
                deadline = time.monotonic() + HANG_SECONDS
                error = NOT_CONTROLLER
                while error == NOT_CONTROLLER and time.monotonic() < deadline:
                    error = node.ask('RemoveRaftVoter', cluster_id=None, voter_id=leader)['error_code']
                expect(f'the error of removing controller {leader}', 0, error)
                expect('the voters', sorted({101, 102, 103} - {leader}), self.voters())
                self.run('quorum', 'add', str(leader))

    def with_our_commands(self):
        for _ in range(2):
            self.run('dev', 'add', 'controller')
        expect('the voters', [101, 102, 103, 104, 105], self.voters())
        expect_in('millrace status', 'a second quorum', self.problems())
        first = properties(os.path.join(self.home, '.local', 'controller-101.properties'))
        expect('the list of voters in an older file', None, first.get('controller.quorum.voters'))
        expect('its bootstrap addresses', 5, len(first['controller.quorum.bootstrap.servers'].split(',')))
        self.run('quorum', 'transfer', '105')
        expect('the leader', 105, self.describe()['leader'])
        # Five voters outlast the loss of two, and then none of the other three can be spared.
        self.kill(101)
        self.kill(105)
        self.takes_changes()
        expect_in('a removal that leaves no majority', 'majority', self.refusal('quorum', 'remove', '102', '--yes'))
        for number in (101, 105):
            self.run('quorum', 'remove', str(number), '--yes')
            self.run('quorum', 'unregister', str(number))
        expect('the voters', [102, 103, 104], self.voters())
        self.run('status', '--wait', '--timeout', str(UP_SECONDS))

    def on_other_hosts(self):
        for host, old in enumerate(self.voters(), 2):
            self.add(f'127.0.0.{host}')
            self.retire(old)
        expect('the voters', [203, 204, 205], self.voters())
        # The files of the nodes and the profile of the CLI name none of these.
        for number in NODES:
            self.restart('node', number)
        self.takes_changes()

    def with_a_voters_id(self):
        voters = [self.own[number] for number in self.voters()]
        bootstrap = ','.join(voter.address for voter in voters)
        twin = Controller(self.home, voters[0].number, '127.0.0.7', bootstrap, '-twin')

        twin.start()
        try:
            wait_until('the other voters to refuse it', HANG_SECONDS,
                       lambda: all(voter.has_logged('controller_id_in_use') for voter in voters[1:]))
            self.run('quorum', 'transfer', str(twin.number))
            self.takes_changes()
        finally:
            twin.kill()

    def two_new_disks_beside_an_outdated_voter(self):
        """The empty controllers are a majority of the outdated one's list, but a minority of the voters."""
        outdated, *emptied = first = self.voters()
        self.kill(outdated)
        for host in ('127.0.0.8', '127.0.0.9'):
            self.add(host)
        added = sorted(set(self.voters()) - set(first))
        self.run('topic', 'create', 'missed', '--partitions', '1', '--replicas', '1')
        for number in (*emptied, *added):
            self.kill(number)
        for number in emptied:
            shutil.rmtree(self.own[number].directory)
        for number in first:
            self.own[number].start()
        wait_until('all three to say why they elect no leader', HANG_SECONDS,
                   lambda: all(self.own[number].has_logged('election_waits') for number in first))
        for number in added:
            self.own[number].start()
        self.run('status', '--wait', '--timeout', str(UP_SECONDS))
        expect_in('the topics', 'missed', self.run('topic', 'ls'))
        for number in added:
            self.retire(number)

    def comes_back(self, controller):
        """After a restore: the nodes, and two more voters."""
        controller.start()
        self.restart_nodes()
        self.takes_changes()
        expect('the voters', [controller.number], self.voters())
        for host in ('127.0.0.5', '127.0.0.6'):
            self.add(host)
        expect_in('millrace status', 'log.deletion.paused', self.problems())
        self.run('config', 'unset', 'cluster', 'log.deletion.paused')

    def from_a_survivor(self):
        voters = self.voters()
        survivor = self.own[random.choice(voters)]
        for number in voters:
            self.kill(number)
        expect_in('--recover', 'The metadata is unchanged', survivor.offline('--recover'))
        expect_in('--recover --yes', 'may be lost', survivor.offline('--recover', '--yes'))
        self.comes_back(survivor)
        self.run('status', '--wait', '--timeout', str(UP_SECONDS))

    def from_a_backup(self):
        backup = os.path.join(self.home, 'metadata.backup')
        self.run('topic', 'create', 'grown', '--partitions', '1', '--replicas', '1')
        self.run('quorum', 'backup', backup)
        self.run('topic', 'grow', 'grown', '--partitions', '3')
        self.run('topic', 'create', 'later', '--partitions', '1')
        for topic, partition in (('grown', 0), ('grown', 1), ('grown', 2), ('later', 0)):
            self.run('produce', topic, '-p', str(partition), input=f'{topic}-{partition}\n')
        voters = self.voters()
        for number in voters:
            self.kill(number)
            shutil.rmtree(self.own[number].directory)
        expect_in('--restore --yes', 'may be lost', self.own[voters[0]].offline('--restore', backup, '--yes'))
        self.comes_back(self.own[voters[0]])
        expect('the records of partitions that the backup lacks', ['grown-0', 'grown-1', 'grown-2'],
               sorted(self.run('consume', 'grown', '--exit').split()))
        kept = 0
        for path in glob.glob(os.path.join(self.home, '.local', 'data', 'node-*', 'later-0*', '*.log')):
            with open(path, 'rb') as file:
                kept += b'later-0' in file.read()
        expect('copies of the record of a topic that the backup lacks', len(NODES), kept)

    def stop(self):
        for controller in self.own.values():
            controller.kill()
        super().stop()


def run(suite):
    quorum = Quorum()
    recoveries = [(f'recovery {turn + 1} from one survivor', quorum.from_a_survivor)
                  for turn in range(10 if suite.full else 1)]
    try:
        for name, step in (('a cluster under load', quorum.start),
                           ("3, 5 and 3 voters with Kafka's tool", quorum.with_kafkas_tool),
                           ('the leader is removed through a node', quorum.leader_removed_through_a_node),
                           ('3, 5 and 3 voters with millrace quorum', quorum.with_our_commands),
                           ('all controllers move to other hosts', quorum.on_other_hosts),
                           ("a new controller with a voter's id", quorum.with_a_voters_id),
                           ('two new disks beside an outdated voter', quorum.two_new_disks_beside_an_outdated_voter),
                           *recoveries,
                           ('restore from a backup', quorum.from_a_backup),
                           ('every record is there once', quorum.nothing_is_lost)):
            if not suite.test(name, step):
                break
    finally:
        quorum.stop()
