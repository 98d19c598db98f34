"""Machines lose their power under a mixed load. Each machine is a controller and a node on a real ext4 or XFS file
system. Afterwards the cluster must hold everything that the clients' ledgers say was acknowledged.

HOSTILE_CUTS says how many cuts a test makes (default 4, the long form 40), HOSTILE_SEED which."""
import contextlib
import os
import random
import signal
import subprocess
import time

from cluster import wait_until
from ledgers import Bulk, Compacted, Offsets, Topics, Transactions
from load import Load, Violation
from power_disk import PowerDisk
from processes import BIN, Cluster
from suite import HANG_SECONDS, Failure, expect

CUTS_SMALL, CUTS_FULL = 4, 40
# Checkpoints, segment rolls, compaction and deletion all happen between two cuts.
NODE_SETTINGS = {'broker.heartbeat.interval.ms': 250, 'log.flush.offset.checkpoint.interval.ms': 700,
                 'log.cleaner.backoff.ms': 200, 'offsets.topic.num.partitions': 2,
                 'transaction.state.log.num.partitions': 1}
CONTROLLER_SETTINGS = {'broker.session.timeout.ms': 2000}
ROLLING = {'segment.ms': '600'}
COMPACTED = ROLLING | {'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01'}


def is_frozen(server):
    with open(f'/proc/{server.pid}/stat', encoding='utf-8') as file:
        return file.read().rpartition(')')[2].split()[0] in 'TZ'


class Machines:
    """One machine for each of `kinds`, which are file systems. `cleanup` is an ExitStack that takes them down."""

    def __init__(self, suite, cleanup, name, kinds, chance):
        self.chance = chance
        self.disks = []
        for number, kind in enumerate(kinds):
            self.disks.append(PowerDisk(suite.memory, f'{name}-disk-{number}', kind))
            cleanup.callback(self.disks[-1].remove)
        self.all = range(len(kinds))
        self.cluster = Cluster(suite, name, len(kinds), len(kinds), NODE_SETTINGS, CONTROLLER_SETTINGS)
        cleanup.callback(self.kill, self.all)
        for number, disk in enumerate(self.disks):
            controller, node = self.servers([number])
            controller.settings['metadata.log.dir'] = os.path.join(disk.path, 'controller')
            node.settings['log.dirs'] = os.path.join(disk.path, 'node')
            self.vary(node)
        self.cluster.start()

    def servers(self, numbers):
        return [servers[number] for servers in (self.cluster.controller_servers, self.cluster.nodes)
                for number in numbers]

    def vary(self, node):
        """Recovery must not depend on the settings with which the data was written."""
        node.settings['num.loops'] = self.chance.randint(1, 3)
        node.settings['log.wal.file.bytes'] = self.chance.choice([1 << 19, 1 << 22])

    def start(self, numbers):
        for number in numbers:
            self.vary(self.cluster.nodes[number])
        for server in self.servers(numbers):
            server.start()

    def kill(self, numbers):
        running = [server for server in self.servers(numbers) if server.process]
        for server in running:
            server.signal(signal.SIGKILL)
        for server in running:
            server.code()

    def ended(self):
        """A report for each server that does not run."""
        return ['\n'.join([f'{server.name} has ended with {server.code()}:', *server.lines()[-8:]])
                for server in self.cluster.servers if not server.runs()]

    def check_running(self):
        if self.ended():
            raise Failure('a server has ended by itself')

    def cut(self, numbers):
        """The servers are frozen first, so that none sees an error of its disk or the end of another."""
        self.check_running()
        for server in self.servers(numbers):
            server.signal(signal.SIGSTOP)
        wait_until('frozen servers', HANG_SECONDS, lambda: all(map(is_frozen, self.servers(numbers))))
        for number in numbers:
            self.disks[number].cut()
        self.kill(numbers)
        for number in numbers:
            self.disks[number].unmount()
            self.disks[number].mount()
        self.start(numbers)

    def cut_again_during_recovery(self, numbers):
        self.cut(numbers)
        time.sleep(self.chance.uniform(0, 0.3))
        self.cut(numbers)

    def cut_after_a_kill(self, numbers):
        """The restarted servers find data in the page cache that their predecessors had not synced."""
        self.check_running()
        self.kill(numbers)
        self.start(numbers)
        time.sleep(self.chance.uniform(0, 0.5))
        self.cut(numbers)


def start_clients(cleanup, cluster):
    replicas = len(cluster.nodes)
    clients = [Bulk(cluster, 'bulk', 4, ROLLING, replicas=replicas),
               Compacted(cluster, 'compacted', 1, COMPACTED, replicas=replicas),
               Transactions(cluster, 'transactions', ROLLING, replicas), Offsets(cluster, 'bulk'),
               Topics(cluster, replicas)]
    for client in clients:
        cleanup.callback(client.start().abandon)
    return clients


def nothing_acknowledged_is_lost(suite, name, kinds, chance):
    cuts = int(os.environ.get('HOSTILE_CUTS', CUTS_FULL if suite.full else CUTS_SMALL))
    with contextlib.ExitStack() as cleanup:
        machines = Machines(suite, cleanup, name, kinds, chance)
        clients = start_clients(cleanup, machines.cluster)
        ways = [machines.cut, machines.cut_after_a_kill, machines.cut, machines.cut_again_during_recovery]
        try:
            for number in range(cuts):
                for client in clients:
                    client.progress()
                time.sleep(chance.uniform(0.2, 3 if suite.full else 1))
                some = chance.sample(machines.all, chance.randint(1, len(kinds)))
                ways[number % len(ways)](machines.all if number == 0 or chance.random() < 0.5 else some)
            for client in clients:
                client.progress()
            for client in clients:
                client.stop()
            for client in clients:
                client.check()
                print(f'    {type(client).__name__.lower()}: {client.told()}')
            machines.check_running()
        except Failure as failure:
            raise Failure('\n'.join([str(failure), *machines.ended()])) from None


def a_loss_is_noticed(suite, kind, chance):
    """The other tests would prove nothing if a cut lost no unsynced data, or if the ledger overlooked it."""
    with contextlib.ExitStack() as cleanup:
        machines = Machines(suite, cleanup, f'power-loss-{kind}', [kind], chance)
        load = Load(machines.cluster, 'unsynced', 1, {'durability': 'memory'}).start()
        cleanup.callback(load.abandon)
        load.stop()
        machines.cut(machines.all)
        machines.cluster.wait_ready()
        try:
            load.check()
        except Violation as violation:
            print(f'    {violation}')
            return
        raise Failure('records that were never synced have survived a power cut')


def doctor_asks_for_a_journal(suite, journal):
    name = f'journal-{journal}'
    with contextlib.ExitStack() as stack:
        disk = PowerDisk(suite.directory, f'{name}-disk', 'ext4', [] if journal else ['-O', '^has_journal'])
        stack.callback(disk.remove)
        cluster = Cluster(suite, name, settings={'log.dirs': f'{disk.path}/node'},
                          controller_settings={'metadata.log.dir': f'{disk.path}/controller'})
        stack.callback(cluster.stop)
        cluster.start()
        lines = subprocess.run(
            [f'{BIN}/millrace', 'doctor', '--production', '-b', cluster.bootstrap, '--timeout', str(HANG_SECONDS)],
            check=False, capture_output=True, text=True, timeout=2 * HANG_SECONDS).stdout.splitlines()
        named = ''.join(line for line in lines if line.startswith('error') and line.endswith('[journal]'))
        expect('the servers without a journal', [] if journal else ['node', 'controller'],
               [role for role in ('node', 'controller') if f'directory {disk.path}/{role}' in named])
        expect('lines of checks that have passed', [], [line for line in lines if line.startswith('ok')])
        expect('the last line counts them', True, ' ok: not ready' in lines[-1])


def run(suite):
    seed = int(os.environ.get('HOSTILE_SEED', random.randrange(1 << 32)))
    print(f'    seed {seed}')
    suite.test('doctor accepts ext4 with a journal', doctor_asks_for_a_journal, suite, True)
    suite.test('doctor refuses ext4 without a journal', doctor_asks_for_a_journal, suite, False)
    for kind in ('ext4', 'xfs'):
        suite.test(f'{kind}: a cut loses unsynced records', a_loss_is_noticed, suite, kind, random.Random(seed))
        suite.test(f'{kind}: one machine', nothing_acknowledged_is_lost, suite, f'power-{kind}', [kind],
                   random.Random(f'{seed} {kind}'))
    suite.test('ext4 and xfs: three machines', nothing_acknowledged_is_lost, suite, 'power-three',
               ['ext4', 'xfs', 'ext4'], random.Random(seed))
