"""A cluster of three nodes and three controllers gets one fault after the other, of a dozen kinds, while the Java
client and librdkafka produce (idempotent, acks=all) and read. Afterwards nothing that was acknowledged is lost, doubled
or in another order, nobody was shown what is not there, and all replicas are the same, byte for byte.

HOSTILE_FAULTS says how many (default 6, the long form 100), HOSTILE_SEED which."""
import contextlib
import errno
import glob
import os
import random
import shutil
import signal
import subprocess
import time

import clients
import drills
import topics
from cluster import wait_until
from network import Network
from pauses import Frozen
from processes import Cluster
from replicas import digest, partition_rows
from shim import SYNC, WRITE, Shim
from suite import BUILD, HANG_SECONDS, Failure, Skip, command, expect
from suite import HERE as CONFORMANCE

FAULTS_SMALL, FAULTS_FULL = 6, 100
PARTITIONS = drills.PARTITIONS
SESSION_SECONDS = 9  # broker.session.timeout.ms
TOPIC = 'faults'


class Reader:
    """Follows the topic by one of the clients."""

    def __init__(self, name, words, cluster, path):
        self.name, self.path = name, path
        self.process = subprocess.Popen([*words, cluster.bootstrap, TOPIC, str(PARTITIONS), path],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                        text=True)

    def stop(self):
        output, _ = self.process.communicate('', timeout=HANG_SECONDS)
        print(f'    {self.name}, reading: {output.strip()[-300:]}')
        expect(f'code of {self.name}', 0, self.process.returncode)

    def check(self, stored):
        """It saw every record up to where it came, each once, as it is now."""
        next_offsets = {}
        with open(self.path, encoding='utf-8') as file:
            for line in file:
                partition, offset, value = line.rstrip('\n').split(' ', 2)
                if stored.get((partition, int(offset))) != value:
                    raise Failure(f'{self.name} was shown {value} at {partition}/{offset}; there is '
                                  f'{stored.get((partition, int(offset)))}')
                if int(offset) != next_offsets.get(partition, 0):
                    raise Failure(f'{self.name} read {partition}/{offset}, next was {next_offsets.get(partition, 0)}')
                next_offsets[partition] = int(offset) + 1
        print(f'    {self.name} has read {sum(next_offsets.values())} of {len(stored)}')


def fetch_clients():
    """While there is a network to get them from."""
    for fetch in (clients.venv_python, lambda: clients.java('client')):
        with contextlib.suppress(Skip):
            fetch()


def start_readers(cluster, directory):
    script = os.path.join(CONFORMANCE, 'clients', 'load_librdkafka.py')
    ways = (('librdkafka', lambda: [clients.venv_python(), '-B', script, 'follow']),
            ('java', lambda: clients.java('client') + ['Follow']))
    found = []
    for name, find in ways:
        try:
            found.append(Reader(name, find(), cluster, os.path.join(directory, f'read-{name}.txt')))
        except Skip as skip:
            print(f'    no reader by {name}: {skip}')
    return found


class Faults:
    """Each kind is a method without arguments that does its harm and takes it back."""

    def __init__(self, suite, chance):
        self.suite, self.chance = suite, chance
        self.network = Network()
        self.cluster = Cluster(suite, 'faults', controllers=3, nodes=3)
        for node in self.cluster.nodes:
            node.settings['log.dirs'] = ','.join(os.path.join(node.directory, part) for part in ('one', 'two'))
        self.shims = {node.name: Shim(node) for node in self.cluster.nodes}
        self.clients = []
        self.slowest = {}

    def start(self):
        self.cluster.start()
        topics.create(self.cluster, TOPIC, PARTITIONS, 3)
        self.clients = start_readers(self.cluster, self.suite.directory)
        for left in glob.glob(os.path.join(BUILD, f'acks-{TOPIC}-*')):
            os.unlink(left)
        self.producers = drills.start_producers(self, TOPIC)
        self.clients += self.producers
        self.await_producers(HANG_SECONDS)

    def stop(self):
        for client in self.clients:
            client.process.kill()
            client.process.wait()
        self.cluster.stop()
        self.network.close()

    def node(self):
        return self.chance.choice(self.cluster.nodes)

    def wait(self, least, most):
        time.sleep(self.chance.uniform(least, most))

    def out_for(self):
        """Seconds that somebody is away: mostly a moment, now and then long enough to be fenced."""
        return self.chance.choice((0.1, 0.5, 1.0, 2.0, 4.0, SESSION_SECONDS + 2))

    # --- the kinds ---

    def killed_node(self):
        node = self.node()
        node.signal(signal.SIGKILL)
        node.code()
        time.sleep(self.out_for())
        node.start()

    def two_killed_nodes(self):
        both = self.chance.sample(self.cluster.nodes, 2)
        for node in both:
            node.signal(signal.SIGKILL)
        self.wait(0.1, 3)
        for node in both:
            node.code()
            node.start()
            self.wait(0, 1)

    def frozen_node(self):
        with Frozen(self.node()):
            time.sleep(self.out_for())

    def one_way_loss(self):
        """What a node's listener receives, or what it answers, gets lost."""
        with self.network.loss(self.node().port, self.chance.choice(('sport', 'dport'))):
            time.sleep(self.out_for())

    def full_disk(self):
        node = self.node()
        self.shims[node.name].fail(os.path.join(node.directory, self.chance.choice(('one', 'two', ''))), WRITE,
                                   errno.ENOSPC)
        self.wait(0.5, 5)
        self.shims[node.name].heal()

    def dead_disk(self):
        """Its directory is offline until the node starts anew."""
        node = self.node()
        self.shims[node.name].fail(os.path.join(node.directory, self.chance.choice(('one', 'two'))),
                                   self.chance.choice((WRITE, SYNC)))
        self.wait(1, 4)
        self.shims[node.name].heal()
        node.stop()
        node.start()

    def slow_disk(self):
        node = self.node()
        self.shims[node.name].fail(node.directory, WRITE | SYNC, delay_ms=self.chance.choice((20, 200, 1000)))
        self.wait(2, 6)
        self.shims[node.name].heal()

    def killed_active_controller(self):
        number = wait_until('an active controller', HANG_SECONDS, lambda: drills.quorum_leader(self.cluster))
        self.kill_controller(self.cluster.controller_servers[number - 1])

    def killed_controller(self):
        self.kill_controller(self.chance.choice(self.cluster.controller_servers))

    def kill_controller(self, server):
        server.signal(signal.SIGKILL)
        server.code()
        self.wait(0.1, 4)
        server.start()

    def frozen_controller(self):
        with Frozen(self.chance.choice(self.cluster.controller_servers)):
            self.wait(0.5, 6)

    def rolling_restart(self):
        for node in self.cluster.nodes:
            node.stop()
            node.start()
            self.settle()

    def lost_replica(self):
        """Somebody deletes what a node has of a partition while it is down."""
        node = self.node()
        node.stop()
        shutil.rmtree(self.chance.choice(glob.glob(os.path.join(node.directory, '*', TOPIC + '-*[0-9]'))))
        node.start()

    # --- what holds after each ---

    def check_alive(self):
        for server in self.cluster.servers:
            if not server.runs():
                raise Failure(f'{server.name} has ended with {server.code()}: {server.lines()[-3:]}')

    def settled(self):
        self.check_alive()
        try:
            rows = partition_rows(self.cluster, TOPIC)
        except Failure:
            return False  # nobody answers yet
        return all(row['leader_id'] >= 0 and len(row['isr_nodes']) == 3 for row in rows)

    def settle(self):
        wait_until('all replicas to be in sync', HANG_SECONDS, self.settled)

    def await_producers(self, seconds):
        """Until each has got something more acknowledged."""
        def sizes():
            paths = [producer.path for producer in self.producers]
            return [os.path.getsize(path) if os.path.exists(path) else 0 for path in paths]

        before = sizes()
        wait_until('all producers to go on', seconds, lambda: all(
            size > was for size, was in zip(sizes(), before, strict=True)))

    def fault(self, number, kind):
        print(f"    {number} {kind}", flush=True)
        getattr(self, kind)()
        begin = time.monotonic()
        self.settle()
        settled = time.monotonic()
        self.await_producers(HANG_SECONDS)
        self.slowest[kind] = max(self.slowest.get(kind, 0), settled - begin)
        print(f'    {number} {kind}: in sync again after {settled - begin:.1f} s, producers went on after '
              f'{time.monotonic() - settled:.1f} s', flush=True)

    def check(self):
        for client in reversed(self.clients):
            client.stop()
        script = os.path.join(CONFORMANCE, 'clients', 'load_librdkafka.py')
        output = command([clients.venv_python(), '-B', script, 'read', self.cluster.bootstrap, TOPIC, str(PARTITIONS)],
                         drills.READ_SECONDS)
        drills.check_records(self.producers, output)
        rows = (line.split(' ', 2) for line in output.splitlines())
        stored = {(partition, int(offset)): value for partition, offset, value in rows}
        for client in self.clients:
            if isinstance(client, Reader):
                client.check(stored)
        wait_until('equal replicas', HANG_SECONDS, self.replicas_agree)

    def replicas_agree(self):
        for index in range(PARTITIONS):
            found = {digest(path) for node in self.cluster.nodes
                     for path in glob.glob(os.path.join(node.directory, '*', f'{TOPIC}-{index}'))}
            if len(found) != 1:
                return False
        return True


KINDS = ('killed_node', 'two_killed_nodes', 'frozen_node', 'one_way_loss', 'full_disk', 'dead_disk', 'slow_disk',
         'killed_active_controller', 'killed_controller', 'frozen_controller', 'rolling_restart', 'lost_replica')


def order(chance, count, kinds):
    """Each kind as often as the others, in no order."""
    found = []
    while len(found) < count:
        found += chance.sample(kinds, len(kinds))
    return found[:count]


def all_faults(suite, count, seed):
    chance = random.Random(seed)
    fetch_clients()
    faults = Faults(suite, chance)
    try:
        faults.start()
        for number, kind in enumerate(order(chance, count, [kind for kind in KINDS if kind != 'one_way_loss'
                                                           or faults.network.works])):
            faults.fault(number, kind)
            faults.wait(0, 1)
        faults.check()
    finally:
        faults.stop()


def run(suite):
    count = int(os.environ.get('HOSTILE_FAULTS', str(FAULTS_FULL if suite.full else FAULTS_SMALL)))
    seed = int(os.environ.get('HOSTILE_SEED', str(random.randrange(1000000))))
    suite.test(f'{count} faults, seed {seed}', all_faults, suite, count, seed)
