"""Kafka's tools for replicas tell what is amiss while nodes are down, move replicas and give leaders back."""
import json
import os
import tempfile

from cluster import wait_until
from suite import Skip, expect_in
from tools import LOG_DIRS, SHOWS_SECONDS, TOPIC, Tools

REASSIGN = 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand'
ELECT = 'org.apache.kafka.tools.LeaderElectionCommand'
# What TopicCommand lists, and whether it names a topic of three replicas and one of one when a replica of each is down.
LISTS = (('--under-replicated-partitions', (True, True)), ('--unavailable-partitions', (False, True)),
         ('--at-min-isr-partitions', (True, False)), ('--under-min-isr-partitions', (False, True)))


class ReplicaTools(Tools):
    def __init__(self, suite):
        super().__init__(suite)
        self.nodes = self.cluster.members('node')[:3]
        if len(self.nodes) < 3:
            raise Skip(f'{len(self.nodes)} nodes')
        self.copied, self.single = f'{self.name}-three', f'{self.name}-one'

    def describe(self, option):
        """Which of the two topics the list has."""
        output = self.run(TOPIC, *self.server, '--describe', option)
        return tuple(f'Topic: {name}\t' in output for name in (self.copied, self.single))

    def lists(self):
        first, second, third = self.nodes
        self.run(TOPIC, *self.server, '--create', '--topic', self.copied, '--replica-assignment',
                 f'{first}:{second}:{third}', '--config', 'min.insync.replicas=2')
        self.run(TOPIC, *self.server, '--create', '--topic', self.single, '--replica-assignment', str(first))
        self.cluster.kill('node', first)
        try:
            for option, named in LISTS:
                wait_until(f'{option} to say {named}', SHOWS_SECONDS, lambda o=option, n=named: self.describe(o) == n)
        finally:
            self.cluster.restart('node', first)
        for option, _ in LISTS[:2]:
            wait_until(f'{option} to be empty', SHOWS_SECONDS, lambda o=option: self.describe(o) == (False, False))

    def leader_election(self):
        words = (*self.server, '--election-type', 'preferred', '--topic', self.copied, '--partition', '0')
        output = self.run(ELECT, *words)
        expect_in('output', f'{self.copied}-0', output)
        self.shows(f'Partition: 0\tLeader: {self.nodes[0]}\t', TOPIC, *self.server, '--describe', '--topic',
                   self.copied)
        expect_in('output of the second', 'already elected', self.run(ELECT, *words))

    def reassignment(self):
        wish = [self.nodes[2], self.nodes[1]]
        plan = {'version': 1, 'partitions': [{'topic': self.copied, 'partition': 0, 'replicas': wish}]}
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, 'plan.json')
            with open(path, 'w', encoding='utf-8') as file:
                json.dump(plan, file)
            words = (*self.server, '--reassignment-json-file', path)
            expect_in('output', 'Successfully started', self.run(REASSIGN, *words, '--execute'))
            self.shows(f'Reassignment of partition {self.copied}-0 is completed', REASSIGN, *words, '--verify')
        self.shows(f'Replicas: {wish[0]},{wish[1]}\t', TOPIC, *self.server, '--describe', '--topic', self.copied)

    def log_dirs(self):
        output = self.run(LOG_DIRS, *self.server, '--describe', '--topic-list', self.copied)
        report = json.loads(next(line for line in output.splitlines() if line.startswith('{')))
        holders = {row['broker'] for row in report['brokers'] if any(place['partitions'] for place in row['logDirs'])}
        expect_in('nodes with a replica', str(sorted(self.nodes[1:])), str(sorted(holders)))

    def clean_up(self):
        for name in (self.copied, self.single):
            self.run(TOPIC, *self.server, '--delete', '--topic', name)


def run(suite):
    suite.cluster.needs_processes()
    tools = ReplicaTools(suite)
    try:
        for test in (tools.lists, tools.leader_election, tools.reassignment, tools.log_dirs, tools.clean_up):
            suite.test(test.__name__, test)
    finally:
        tools.runner.stop()
