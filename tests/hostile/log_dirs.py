"""Replicas go from one log directory of a node to another while they are written to, by Kafka's own tool."""
import json
import os
import time

from clients import ToolRunner
from cluster import wait_until
from load import Load
from processes import Cluster
from replicas import digest, in_sync
from suite import HANG_SECONDS, Failure, expect_in

REASSIGN = 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand'
LOG_DIRS = 'org.apache.kafka.tools.LogDirsCommand'
PARTITIONS = 4
ROUNDS = 2
PAUSE_SECONDS = 3.0


def where(node, topic, index):
    """Below which log directory the partition lies."""
    found = [part for part in ('one', 'two') if os.path.isdir(os.path.join(node.directory, part, f'{topic}-{index}'))]
    if len(found) != 1:
        return None
    return found[0]


def plan(cluster, target):
    """All replicas of all partitions to this one of each node's directories."""
    path = os.path.join(cluster.directory, 'moves.json')
    rows = [{'topic': 'moved', 'partition': index, 'replicas': [1, 2, 3],
             'log_dirs': [os.path.join(node.directory, target) for node in cluster.nodes]}
            for index in range(PARTITIONS)]
    with open(path, 'w', encoding='utf-8') as file:
        json.dump({'version': 1, 'partitions': rows}, file)
    return path


def run_tool(tools, name, *words):
    code, output = tools.run(name, *words)
    if code != 0:
        raise Failure(f'{name} {" ".join(words)} ended with {code}: {output[-1500:]}')
    return output


def move_all(cluster, tools, target):
    path = plan(cluster, target)
    begin = time.monotonic()
    run_tool(tools, REASSIGN, '--bootstrap-server', cluster.bootstrap, '--reassignment-json-file', path, '--execute')
    wait_until(f'all replicas in {target}', HANG_SECONDS, lambda: all(
        where(node, 'moved', index) == target for node in cluster.nodes for index in range(PARTITIONS)))
    print(f'    all in {target} after {time.monotonic() - begin:.1f} s')
    output = run_tool(tools, REASSIGN, '--bootstrap-server', cluster.bootstrap, '--reassignment-json-file', path,
                      '--verify')
    if 'still in progress' in output or 'not complete' in output:
        raise Failure(output)


def moves_between_directories(suite):
    cluster = Cluster(suite, 'log-dirs', nodes=3)
    for node in cluster.nodes:
        node.settings['log.dirs'] = ','.join(os.path.join(node.directory, part) for part in ('one', 'two'))
        node.settings['log.segment.bytes'] = 1 << 20
    tools = ToolRunner()
    try:
        cluster.start()
        load = Load(cluster, 'moved', PARTITIONS, {}, replicas=3).start()
        load.progress()
        for turn in range(ROUNDS):
            move_all(cluster, tools, ('one', 'two')[turn % 2])
            load.progress()
        expect_in('LogDirsCommand', '"isFuture":false', run_tool(
            tools, LOG_DIRS, '--bootstrap-server', cluster.bootstrap, '--describe', '--topic-list', 'moved').replace(
                ' ', ''))
        load.stop()
        slowest = max(line.slowest for line in load.lines)
        print(f'    {load.check()} records are there, once and in order; {load.told()}')
        if suite.full and slowest > PAUSE_SECONDS:
            raise Failure(f'a record took {slowest:.1f} s')
        wait_until('all in sync', HANG_SECONDS, lambda: in_sync(cluster, 'moved'))
        for index in range(PARTITIONS):
            wait_until(f'equal replicas of {index}', HANG_SECONDS, lambda index=index: len(
                {digest(os.path.join(node.directory, where(node, 'moved', index) or '', f'moved-{index}'))
                 for node in cluster.nodes}) == 1)
        # A start finds them where they are.
        for node in cluster.nodes:
            node.stop()
            node.start()
        cluster.wait_ready()
        wait_until('all in sync after a start', HANG_SECONDS, lambda: in_sync(cluster, 'moved'))
        load.check()
    finally:
        tools.stop()
        cluster.stop()


def run(suite):
    suite.test('replicas move between log directories', moves_between_directories, suite)
