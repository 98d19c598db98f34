"""A node comes back without records that it had, because somebody has been at its files, before the others do: it leads
nothing of that, and gets everything back from those who have it."""
import glob
import os
import pathlib
import shutil
import time

import topics
import wire
from cluster import wait_until
from load import Load
from processes import Cluster
from replicas import digest, in_sync
from suite import HANG_SECONDS, Failure, expect

# By partition: what is done to the replica of a node that is down.
DELETED, ANONYMOUS, CUT, WHOLE = range(4)
HARMS = 4
ALONE_SECONDS = 12  # what nobody can say the owner of is set aside after five


def harm(folder):
    """The directories of the topic's partitions are below `folder`."""
    places = [os.path.join(folder, f'lost-{index}') for index in range(HARMS)]
    shutil.rmtree(places[DELETED])
    os.unlink(os.path.join(places[ANONYMOUS], 'partition.metadata'))
    log = sorted(glob.glob(os.path.join(places[CUT], '*.log')))[-1]
    os.truncate(log, os.path.getsize(log) // 2)


def leads(node, partition):
    """Whether it does, and knows."""
    try:
        return topics.led(node.address, 'lost', partition)
    except (OSError, wire.Closed):
        return False  # it starts


def who_lost_records_does_not_lead(suite):
    cluster = Cluster(suite, 'lost-records', nodes=3)
    try:
        cluster.start()
        load = Load(cluster, 'lost', HARMS, {}, replicas=3).start()
        load.progress()
        wait_until('records', HANG_SECONDS, lambda: all(len(line.offsets) > 50 for line in load.lines))
        load.stop()
        wait_until('all in sync', HANG_SECONDS, lambda: in_sync(cluster, 'lost'))
        # The last one that stops is the first that may lead.
        first, *others = cluster.nodes
        for node in others + [first]:
            node.stop()
        harm(first.directory)
        first.start()
        wait_until('the unharmed partition to have a leader', HANG_SECONDS, lambda: leads(first, WHOLE))
        end = time.monotonic() + ALONE_SECONDS
        while time.monotonic() < end:
            serving = [index for index in (DELETED, ANONYMOUS, CUT) if leads(first, index)]
            if serving:
                raise Failure(f'node 1 serves {serving} with less than it had')
            time.sleep(0.2)
        for node in others:
            node.start()
        wait_until('all in sync again', HANG_SECONDS, lambda: in_sync(cluster, 'lost'))
        print(f'    {load.check()} records are there, once and in order')
        for index in range(HARMS):
            wait_until(f'equal replicas of {index}', HANG_SECONDS, lambda index=index: len(
                {digest(os.path.join(node.directory, f'lost-{index}')) for node in cluster.nodes}) == 1)
    finally:
        cluster.stop()


def a_copy_with_the_registration_of_a_stopped_node_is_outdated(suite):
    """The copy has no epoch, so only the shutdown of its incarnation shows that it is outdated."""
    cluster = Cluster(suite, 'copied-registration', nodes=3)
    first, *others = cluster.nodes
    registration = pathlib.Path(first.directory, '.millrace_registration')
    try:
        first.start()
        wait_until('a pending registration', HANG_SECONDS, lambda: registration.exists() and registration.read_bytes())
        pending = registration.read_bytes()
        for server in cluster.controller_servers + others:
            server.start()
        cluster.wait_ready()
        load = Load(cluster, 'lost', HARMS, {'min.insync.replicas': '1'}, replicas=3).start()
        load.progress()
        load.stop()
        wait_until('all in sync', HANG_SECONDS, lambda: in_sync(cluster, 'lost'))
        for node in [*others, first]:
            node.stop()
        registration.write_bytes(pending)
        for name in ('.millrace_epoch', '.kafka_cleanshutdown'):
            os.unlink(os.path.join(first.directory, name))
        first.start()
        expect('the exit code and the advice', (1, True), (first.code(), bool(first.says('start the node again'))))
        for node in cluster.nodes:
            node.start()
        cluster.wait_ready()
        wait_until('the copy to be found outdated', HANG_SECONDS, lambda: first.says('log_directory_outdated'))
        wait_until('all in sync again', HANG_SECONDS, lambda: in_sync(cluster, 'lost'))
        load.check()
    finally:
        cluster.stop()


def run(suite):
    suite.test('a copy with the registration of a stopped node is outdated',
               a_copy_with_the_registration_of_a_stopped_node_is_outdated, suite)
    suite.test('who has lost records does not lead', who_lost_records_does_not_lead, suite)
