"""Reassignments onto small file systems, and partitions that lack a rack: the millrace command against real servers."""
import json
import os
import subprocess

import wire
from cluster import wait_until
from full_disk import SmallDisk
from processes import BIN, MIB, Cluster
from suite import HANG_SECONDS, expect, expect_in

POLICY_VIOLATION = 44
DISK_MIB = 64
PARTITION_MIB = 10


def call(cluster, *words, text=''):
    return subprocess.run([os.path.join(BIN, 'millrace'), *words, '--bootstrap', cluster.bootstrap], input=text,
                          capture_output=True, text=True, timeout=HANG_SECONDS, check=False)


def succeed(cluster, *words, text=''):
    done = call(cluster, *words, text=text)
    expect(f'exit code of {" ".join(words)} ({done.stderr})', 0, done.returncode)
    return done


def plan(*rows):
    """Each row has the members of one partition of the topic `big`."""
    return json.dumps({'version': 1, 'partitions': [{'topic': 'big', **row} for row in rows]})


def replicas(cluster):
    with wire.Connection(cluster.nodes[0].address) as connection:
        rows = connection.ask('Metadata', topics=[{'name': 'big'}])['topics'][0]['partitions']
    return [row['replica_nodes'] for row in sorted(rows, key=lambda row: row['partition_index'])]


def refuse(cluster, directory, *words, text=''):
    done = call(cluster, *words, text=text)
    expect(f'exit code of {" ".join(words)} ({done.stderr})', 1, done.returncode)
    expect_in('the refusal', 'no room for big-', done.stderr)
    expect_in('the refusal', directory, done.stderr)
    expect('replicas after the refusal', [[1], [1]], replicas(cluster))


def refused_by_controller(cluster):
    """Asks as Kafka's tools do. A move that starts before the controller has heard of the space is taken back."""
    with wire.Connection(cluster.nodes[0].address) as connection:
        response = connection.ask('AlterPartitionReassignments', timeout_ms=60000, topics=[
            {'name': 'big', 'partitions': [{'partition_index': 0, 'replicas': [1, 2]}]}])
    if response['responses'][0]['partitions'][0]['error_code'] == POLICY_VIOLATION:
        return True
    succeed(cluster, 'move', 'apply', '-', text=plan({'partition': 0, 'replicas': [1]}))
    return False


def check_refusals(cluster, disk):
    """The two directories of node 2 share a file system, which has room for one partition but not for both."""
    succeed(cluster, 'topic', 'create', 'big', '--partitions', '2', '--replicas', '1')
    succeed(cluster, 'node', 'drain', '2')
    succeed(cluster, 'node', 'undrain', '2')
    for partition in ('0', '1'):
        succeed(cluster, 'produce', 'big', '-p', partition, text=('x' * 1023 + '\n') * 1024 * PARTITION_MIB)
    disk.fill(leave=(DISK_MIB // 5 + PARTITION_MIB * 3 // 2) * MIB)
    refuse(cluster, disk.path, 'node', 'drain', '1')
    planned = succeed(cluster, 'move', 'plan', '--from', '1')
    expect_in('the warning of move plan', 'does not fit', planned.stderr)
    refuse(cluster, disk.path, 'move', 'apply', '-', text=planned.stdout)

    disk.fill(leave=(DISK_MIB // 5 + PARTITION_MIB // 2) * MIB)
    wait_until('the controller to refuse a move', HANG_SECONDS, lambda: refused_by_controller(cluster))
    disk.make_room()
    succeed(cluster, 'config', 'set', 'cluster', 'balance.disk.max.percent=10')
    wait_until('the limit to apply', HANG_SECONDS,
               lambda: 'percent is 10' in succeed(cluster, 'move', 'plan', '--from', '1').stderr)
    succeed(cluster, 'node', 'drain', '1', '--force')
    expect('replicas after a forced drain', [[2], [2]], replicas(cluster))


def moves_that_do_not_fit_are_refused(suite):
    disk = SmallDisk(suite, 'moves-disk', DISK_MIB)
    cluster = Cluster(suite, 'moves', nodes=2,
                      settings={'log.wal.file.bytes': '1MiB', 'broker.heartbeat.interval.ms': 200, 'num.loops': 1})
    cluster.nodes[1].settings['log.dirs'] = f'{disk.path}/a,{disk.path}/b'
    try:
        check_refusals(cluster.start(), disk)
    finally:
        cluster.stop()
        disk.unmount()


def a_shared_rack_is_reported_and_repaired(suite):
    cluster = Cluster(suite, 'racks', nodes=3, settings={'num.loops': 1})
    for node, rack in zip(cluster.nodes, 'aab', strict=True):
        node.settings['broker.rack'] = rack
    cluster.start()
    succeed(cluster, 'topic', 'create', 'big', '--partitions', '1', '--replicas', '2')
    succeed(cluster, 'move', 'apply', '-', text=plan({'partition': 0, 'replicas': [1, 2]}))
    for command in ('status', 'doctor'):
        wait_until(f'{command} to report the partition', HANG_SECONDS,
                   lambda c=command: 'several replicas in one rack' in call(cluster, c).stdout)
    wait_until("the operator's placement", HANG_SECONDS, lambda: replicas(cluster) == [[1, 2]])
    succeed(cluster, 'move', 'apply', '-', text=succeed(cluster, 'move', 'plan').stdout)
    wait_until('the repair', HANG_SECONDS, lambda: replicas(cluster) == [[1, 3]])
    wait_until('the report to end', HANG_SECONDS, lambda: 'one rack' not in call(cluster, 'status').stdout)


def run(suite):
    suite.test('moves that do not fit are refused before they start', moves_that_do_not_fit_are_refused, suite)
    suite.test('a shared rack is reported, and move plan repairs it', a_shared_rack_is_reported_and_repaired, suite)
