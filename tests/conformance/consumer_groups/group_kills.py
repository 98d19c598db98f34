"""Members and coordinators of groups are killed again and again while records come and the logs of the groups are
compacted. Every record is read, and again only where its reader had not committed it."""
import collections
import glob
import os
import random
import signal

import topics
from cluster import MILLRACE, wait_until
from groups import PARTITIONS, SHORT_SESSION_MS, Member, commit_start, coordinator, ended, produce
from suite import Failure, command, expect

ROUNDS_SMALL, ROUNDS_FULL = 4, 50
MEMBERS = 3
ASSIGNORS = ('range', 'cooperative', 'consumer')
RECORDS = 200
READ_SECONDS = 90
OFFSETS = '__consumer_offsets'
WORDS = ('-X', 'enable.idempotence=true')  # a record that is written twice would be read twice


def uncommitted(member):
    """What it has read last, and what it could not commit."""
    read, found = None, set()
    with open(member.path, encoding='utf-8') as file:
        for kind, *words in map(str.split, file):
            if kind == 'R':
                read = words[0]
            elif kind == 'E':
                found.add(read)
    return found | {read}


def compact_always(cluster):
    """What groups write is compacted a second later."""
    command([MILLRACE, 'config', 'set', 'topic', OFFSETS, 'segment.ms=1000', 'min.cleanable.dirty.ratio=0.01',
             '--bootstrap', cluster.bootstrap], 60)


def compactions(cluster):
    """How often logs of groups were compacted so far."""
    count = 0
    for path in glob.glob(os.path.join(cluster.directory, 'node-*.log')):
        with open(path, encoding='utf-8') as file:
            count += sum('log_compacted' in line and OFFSETS in line for line in file)
    return count


def members_and_coordinators(suite, assignor, rounds):
    cluster, name = suite.cluster, f'groups-{suite.tag}-kills-{assignor}'
    chance = random.Random(suite.tag)

    def member():
        return Member(suite, 'librdkafka', name, name, assignor, session_ms=SHORT_SESSION_MS)

    def read():
        return collections.Counter(value for one in suite.members for value in one.values())
    cluster.needs_processes()
    coordinator(cluster, name)  # who asks first has the log of the groups made
    compact_always(cluster)
    compacted = compactions(cluster)
    topics.create(cluster, name, PARTITIONS, min(3, len(cluster.members('node'))))
    commit_start(cluster, name)
    present = [member() for _ in range(MEMBERS)]
    produce(cluster, name, range(RECORDS), *WORDS)
    wait_until('the first records', READ_SECONDS, lambda: len(read()) == RECORDS)
    for turn in range(1, rounds + 1):
        node = coordinator(cluster, name) if turn % 2 == 0 else None
        present.pop(chance.randrange(MEMBERS)).end(chance.choice((signal.SIGKILL, signal.SIGTERM)))
        if node is not None:
            cluster.kill('node', node)
        present.append(member())
        produce(cluster, name, range(turn * RECORDS, (turn + 1) * RECORDS), *WORDS)
        if node is not None:
            cluster.restart('node', node)
        # Only then has the group come to an agreement again: without that the next death would keep it from one.
        wait_until(f'the records of turn {turn}', READ_SECONDS, lambda sent=turn + 1: len(read()) == sent * RECORDS)
    twice = {value for value, count in read().items() if count > 1}
    expect('read again though committed', set(), twice - set().union(*map(uncommitted, suite.members)))
    compacted = compactions(cluster) - compacted
    print(f'    {len(twice)} records read twice, {compacted} compactions meanwhile')
    if compacted < rounds:
        raise Failure(f'{compacted} compactions in {rounds} rounds')


def run(suite):
    rounds = int(os.environ.get('CONFORMANCE_ROUNDS', str(ROUNDS_FULL if suite.full else ROUNDS_SMALL)))
    for assignor in ASSIGNORS:
        suite.test(f'{assignor}: {rounds} members end, {rounds // 2} coordinators are killed', ended, suite,
                   members_and_coordinators, assignor, rounds)
