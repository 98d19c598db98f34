"""Healing and balancing with real processes and short timers: five nodes, of which one dies, and then a sixth."""
import collections
import json
import os
import subprocess
import tempfile
import time

import batch
import clients
import topics
import wire
from cluster import MILLRACE, UP_SECONDS, Cluster, wait_until
from drills import Producer, check_stored
from ports import cluster_port
from replicas import partition_rows
from suite import BUILD, HANG_SECONDS, HERE, command, expect, expect_in

PARTITIONS = 24
REPLICAS = 3
VICTIM = 5
CONTROLLER_SETTINGS = ('balance.heal.delay.ms=3s', 'balance.interval.ms=1s', 'balance.load.window.ms=2s',
                       'balance.cooldown.ms=2s', 'balance.load.min.rate=10000', 'balance.disk.max.percent=100',
                       'leader.imbalance.check.interval.seconds=3600')
NODE_SETTINGS = ('broker.heartbeat.interval.ms=500', 'replica.fetch.max.bytes=16384')


class Fleet:
    def __init__(self, folder):
        self.cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        self.producer = None
        self.old = []

    def start(self):
        words = [MILLRACE, 'dev', 'up', '--dir', self.cluster.directory, '--controllers', '1', '--nodes', '5',
                 '--port', str(cluster_port())]
        for option, settings in (('--set-controller', CONTROLLER_SETTINGS), ('--set', NODE_SETTINGS)):
            for setting in settings:
                words += [option, setting]
        command(words, UP_SECONDS)
        topics.create(self.cluster, 'busy', PARTITIONS, REPLICAS)
        topic_id = topics.create(self.cluster, 'old', 5, REPLICAS)
        records = batch.build([b'x' * 4000])
        for index in range(5):
            with wire.Connection(topics.leader(self.cluster, 'old', index)) as connection:
                for _ in range(100):
                    connection.ask('Produce', acks=-1, timeout_ms=HANG_SECONDS * 1000, topic_data=[
                        {'topic_id': topic_id, 'partition_data': [{'index': index, 'records': records}]}])

    def words(self, *words):
        return [MILLRACE, *words, '--bootstrap', topics.first(self.cluster.bootstrap)]

    def run(self, *words, **options):
        return command(self.words(*words), HANG_SECONDS, **options)

    def balancer(self, verb='status'):
        return json.loads(self.run('balance', verb, '-o', 'json'))

    def replicas(self, topic):
        rows = sorted(partition_rows(self.cluster, topic), key=lambda row: row['partition_index'])
        return [row['replica_nodes'] for row in rows]

    def is_whole(self):
        return all(len(row['isr_nodes']) == len(row['replica_nodes']) == REPLICAS
                   for topic in ('busy', 'old') for row in partition_rows(self.cluster, topic))

    def slow_steps(self):
        return [step for step in self.balancer()['steps'] if step['running'] and step['topic'] == 'old' and
                0 < step['copied_bytes'] < step['total_bytes']]

    def settings_are_checked_and_shown(self):
        expect('the default mode', 'heal', self.balancer()['mode'])
        for words in (('cluster', 'balance.mode=sometimes'), ('cluster', 'balance.maintenance.nodes=one'),
                      ('node', '1', 'balance.mode=off')):
            done = subprocess.run(self.words('config', 'set', *words), capture_output=True, text=True,
                                  timeout=HANG_SECONDS, check=False)
            expect(f'exit code for {words}', 1, done.returncode)
            expect_in('the error', words[-1].split('=')[0], done.stderr)
        self.run('config', 'set', 'cluster', 'balance.move.rate=16')
        wait_until('the setting', HANG_SECONDS, lambda: 'balance.move.rate' in self.run('config', 'get', 'cluster'))

    def steps_show_reason_and_progress(self):
        self.old = self.replicas('old')
        self.cluster.kill('node', VICTIM)
        step = wait_until('a move that the rate holds up', HANG_SECONDS, self.slow_steps)[0]
        expect('reason and source', ('heal', [VICTIM]), (step['reason'], step['from']))
        expect('whether time is left', True, step['seconds_left'] > 0)
        expect_in('balance status', 'heal: the node is dead', self.run('balance', 'status'))
        done = subprocess.run(self.words('status'), capture_output=True, text=True, timeout=HANG_SECONDS, check=False)
        expect_in('status', 'Balancer      mode heal, healing: ', done.stdout)

    def a_manual_reassignment_wins_and_is_not_throttled(self):
        index = self.slow_steps()[0]['partition']
        self.old[index] = [node for node in range(VICTIM - 1, 0, -1) if node not in self.old[index]][:1] + \
            [node for node in self.old[index] if node != VICTIM]
        self.run('move', 'apply', '-', input=json.dumps(
            {'version': 1, 'partitions': [{'topic': 'old', 'partition': index, 'replicas': self.old[index]}]}))
        wait_until('the replicas of the plan', HANG_SECONDS, lambda: self.replicas('old')[index] == self.old[index])

    def a_node_that_returns_keeps_its_replicas(self):
        self.cluster.restart('node', VICTIM)
        wait_until('the replicas of before', HANG_SECONDS, lambda: self.replicas('old') == self.old)
        self.run('config', 'unset', 'cluster', 'balance.move.rate')
        wait_until('an idle balancer', HANG_SECONDS, lambda: self.balancer()['state'] == 'idle' and self.is_whole())

    def a_dead_node_is_replaced_unattended(self):
        script = os.path.join(HERE, 'clients', 'load_librdkafka.py')
        self.producer = Producer('librdkafka', [clients.venv_python(), '-B', script, 'produce'], self.cluster, 'busy',
                                 PARTITIONS)
        self.cluster.kill('node', VICTIM - 1)
        wait_until('three replicas without the node', HANG_SECONDS, lambda: self.is_whole() and not any(
            VICTIM - 1 in nodes for topic in ('busy', 'old') for nodes in self.replicas(topic)))

    def a_plan_changes_nothing(self):
        self.cluster.restart('node', VICTIM - 1)
        expect('the new id', 6, json.loads(self.cluster.dev('add', 'node', '-o', 'json'))['id'])
        before = self.replicas('busy')
        self.run('balance', 'pause')
        self.run('config', 'set', 'cluster', 'balance.mode=full')
        wait_until('steps to the new node', HANG_SECONDS,
                   lambda: any(step['to'] == [6] for step in self.balancer('plan')['steps']))
        expect_in('balance plan', 'than the target', self.run('balance', 'plan'))
        expect('state', 'paused', self.balancer()['state'])
        expect('replicas', before, self.replicas('busy'))

    def new_node_has_its_share(self):
        """All partitions get the same traffic. A leader receives it once, and sends it to each follower."""
        loads = collections.Counter()
        for row in partition_rows(self.cluster, 'busy'):
            for node in row['replica_nodes']:
                loads[node] += REPLICAS if node == row['leader_id'] else 1
        return self.is_whole() and abs(loads[6] / (sum(loads.values()) / 6) - 1) <= 0.2

    def preferred_leaders_lead(self):
        return all(row['leader_id'] == row['replica_nodes'][0]
                   for topic in ('busy', 'old') for row in partition_rows(self.cluster, topic))

    def a_new_node_gets_its_share_of_the_load(self):
        self.run('balance', 'resume')
        wait_until('an idle balancer, and the new node within 20 % of the mean', HANG_SECONDS,
                   lambda: self.balancer()['state'] == 'idle' and self.new_node_has_its_share())
        self.producer.stop()
        check_stored(self.cluster, 'busy', [self.producer], PARTITIONS)

    def a_restarted_node_leads_again_before_the_periodic_election(self):
        self.run('config', 'set', 'cluster', 'balance.excluded.topics=busy,old', 'balance.heal.delay.ms=1h')
        wait_until('the end of all moves', HANG_SECONDS, lambda: not self.balancer()['steps'] and self.is_whole())
        node = max(replicas[0] for replicas in self.replicas('busy'))  # the requests go to node 1
        self.cluster.kill('node', node)
        wait_until('other leaders', HANG_SECONDS, lambda: not self.preferred_leaders_lead())
        self.cluster.restart('node', node)
        wait_until('all replicas in sync', HANG_SECONDS, self.is_whole)
        expect('whether the node leads before the balancer may act', False, self.preferred_leaders_lead())
        self.run('config', 'unset', 'cluster', 'balance.heal.delay.ms')  # the cluster counts as calm again
        wait_until('the preferred leaders', HANG_SECONDS, self.preferred_leaders_lead)

    def it_stands_still_when_half_of_the_nodes_are_down(self):
        self.run('config', 'set', 'cluster', 'balance.heal.delay.ms=1h')  # no node is replaced between the kills
        for node in (4, 5, 6):
            self.cluster.kill('node', node)
        wait_until('the reason', HANG_SECONDS, lambda: '3 of 6 nodes are fenced' in self.balancer()['summary'])
        expect('state', 'blocked', self.balancer()['state'])
        expect('the load of the stopped nodes', [0, 0, 0],
               [node['load_bytes_per_second'] for node in self.balancer()['nodes'] if node['id'] > 3])


def blocked_healing_is_never_reported_as_progress():
    """The balancer plans when a node counts as dead, and again after four heal delays."""
    with tempfile.TemporaryDirectory(prefix='balance-', dir=BUILD) as folder:
        fleet = Fleet(folder)

        def report():
            status = fleet.balancer()
            return status['state'], status['unhealed_total']

        def is_blocked():
            state, _ = report()
            expect('whether healing is reported without a spare node', False, state == 'healing')
            return state == 'blocked'

        try:
            command([MILLRACE, 'dev', 'up', '--dir', fleet.cluster.directory, '--controllers', '1', '--nodes', '3',
                     '--port', str(cluster_port()), '--set-controller', 'balance.heal.delay.ms=1s'], UP_SECONDS)
            topics.create(fleet.cluster, 'orders', 2, REPLICAS)
            fleet.cluster.kill('node', 3)
            wait_until('a blocked balancer', HANG_SECONDS, is_blocked)
            overdue = time.monotonic() + 4
            while time.monotonic() < overdue:
                expect('state and unhealed partitions', ('blocked', 2), report())
        finally:
            fleet.cluster.dev('down')


def run(suite):
    suite.test('blocked_healing_is_never_reported_as_progress', blocked_healing_is_never_reported_as_progress)
    with tempfile.TemporaryDirectory(prefix='balance-', dir=BUILD) as folder:
        fleet = Fleet(folder)
        try:
            fleet.start()
            for test in (fleet.settings_are_checked_and_shown, fleet.steps_show_reason_and_progress,
                         fleet.a_manual_reassignment_wins_and_is_not_throttled,
                         fleet.a_node_that_returns_keeps_its_replicas, fleet.a_dead_node_is_replaced_unattended,
                         fleet.a_plan_changes_nothing, fleet.a_new_node_gets_its_share_of_the_load,
                         fleet.a_restarted_node_leads_again_before_the_periodic_election,
                         fleet.it_stands_still_when_half_of_the_nodes_are_down):
                if not suite.test(test.__name__, test):
                    print(fleet.run('balance', 'status'))
                    break  # each test starts where the previous one has ended
        finally:
            if fleet.producer is not None:
                fleet.producer.process.kill()
                fleet.producer.process.wait()
                os.unlink(fleet.producer.path)
            fleet.cluster.dev('down')
