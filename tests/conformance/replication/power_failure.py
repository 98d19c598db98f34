"""A power failure of the whole cluster under acks=all load. All servers are killed at once, and each segment loses the
bytes that only a write-ahead log had made durable. After the next start every acknowledged record is there."""
import glob
import json
import os
import pathlib
import signal
import struct
import tempfile
import threading

import batch
import topics
import wire
from cluster import Cluster, await_equal, wait_until
from ports import cluster_port
from replicas import PARTITIONS, REPLICAS, in_sync, replicas_agree
from suite import BUILD, HANG_SECONDS

TOPIC = 'power'
RECORDS = 300  # that each partition acknowledges before the power fails
BLOCK = 4096
FRAME_HEADER = struct.Struct('>IQI')
ENTRY_HEADER = struct.Struct('>qQIIH')


def wal_entries(path):
    """Yields (segment's path, start, end) for each entry: storage-node/log/wal/wal_format.h."""
    with open(path, 'rb') as file:
        data = file.read()
    frame = BLOCK
    while frame + BLOCK <= len(data) and data[frame + 4:frame + 12] == data[4:12]:
        crc, _, size = FRAME_HEADER.unpack_from(data, frame)
        at = frame + FRAME_HEADER.size
        end = at + size
        if batch.crc32c(data[frame + 4:end]) != crc:
            return
        while at < end:
            segment, _, position, size, length = ENTRY_HEADER.unpack_from(data, at)
            at += ENTRY_HEADER.size + length
            partition = data[at - length:at].decode()
            yield os.path.join(os.path.dirname(path), partition, f'{segment:020}.log'), position, position + size
            at += size
        frame = (end + BLOCK - 1) // BLOCK * BLOCK


def unsynced_tails(node):
    """The (start, end) of the bytes at the end of each segment that only a write-ahead log has made durable."""
    runs = {}
    for segment, start, end in sorted(entry for path in glob.glob(os.path.join(node, '.millrace_wal.*'))
                                      for entry in wal_entries(path)):
        first, last = runs.get(segment, (start, start))
        runs[segment] = (first if last == start else start, end)
    return runs


def depends_on_wal(node):
    sizes = {pathlib.Path(path).parent.name: end - start for path, (start, end) in unsynced_tails(node).items()}
    return min(sizes.get(f'{TOPIC}-{index}', 0) for index in range(PARTITIONS)) >= 10 * batch.OVERHEAD


def lose_page_cache(node):
    """Cuts each segment back to its last write that had a sync of its own."""
    os.unlink(os.path.join(node, '.millrace_life'))
    for segment, (start, _) in unsynced_tails(node).items():
        os.truncate(segment, start)


def send_all(pids, number):
    for pid in pids:
        os.kill(pid, number)


def is_stopped(pid):
    states = [pathlib.Path(path).read_text().rpartition(') ')[2][0] for path in glob.glob(f'/proc/{pid}/task/*/stat')]
    return set(states) == {'T'}


def freeze_between_checkpoints(cluster, servers):
    """Freezes all servers, so that none reacts to the end of another. Right after a checkpoint, a power failure would
    not test the write-ahead log: then the servers continue and the result is False."""
    send_all(servers, signal.SIGSTOP)
    wait_until('frozen servers', HANG_SECONDS, lambda: all(map(is_stopped, servers)))
    if all(map(depends_on_wal, cluster.data)):
        return True
    send_all(servers, signal.SIGCONT)
    return False


def produce(address, topic_id, partition, acknowledged):
    """Writes one record at a time until the leader is gone; `acknowledged` gets the batches by their offsets."""
    try:
        with wire.Connection(address) as connection:
            while True:
                data = batch.build([f'{partition}:{len(acknowledged)}'.encode()])
                answer = connection.ask('Produce', acks=-1, timeout_ms=HANG_SECONDS * 1000, topic_data=[{
                    'topic_id': topic_id, 'partition_data': [{'index': partition, 'records': data}]}])
                got = answer['responses'][0]['partition_responses'][0]
                if got['error_code'] == 0:
                    acknowledged[got['base_offset']] = data
    except (OSError, wire.Closed):
        pass


def fetch_all(cluster, topic_id, partition):
    """The committed batches by their offsets, from the magic byte on: the leader changes what is before it."""
    with wire.Connection(topics.leader(cluster, TOPIC, partition)) as connection:
        answer = connection.ask('Fetch', max_bytes=1 << 24, topics=[{'topic_id': topic_id, 'partitions': [
            {'partition': partition, 'fetch_offset': 0, 'partition_max_bytes': 1 << 24}]}])
    records = answer['responses'][0]['partitions'][0]['records'] or b''
    return {found[0]: found[-1][16:] for found in batch.split(records)}


def count_missing(found, batches):
    return sum(found.get(offset) != data[16:] for offset, data in batches.items())


def fail_power(cluster):
    """Returns the topic's id, and what each partition has acknowledged."""
    topic_id = topics.create(cluster, TOPIC, PARTITIONS, REPLICAS)
    servers = [member['pid'] for member in json.loads(cluster.dev('status', '-o', 'json'))['members']]
    acknowledged = [{} for _ in range(PARTITIONS)]
    producers = [threading.Thread(target=produce, daemon=True,
                                  args=(topics.leader(cluster, TOPIC, index), topic_id, index, acknowledged[index]))
                 for index in range(PARTITIONS)]
    for producer in producers:
        producer.start()
    wait_until('acknowledgments', HANG_SECONDS, lambda: min(map(len, acknowledged)) >= RECORDS)
    wait_until('records that depend on the write-ahead logs', HANG_SECONDS,
               lambda: freeze_between_checkpoints(cluster, servers))
    send_all(servers, signal.SIGKILL)
    for producer in producers:
        producer.join()
    wait_until('the end of all servers', HANG_SECONDS, lambda: not any(map(has_open_files, servers)))
    return topic_id, acknowledged


def has_open_files(pid):
    return bool(glob.glob(f'/proc/{pid}/task/*/fd/*'))


def nothing_acknowledged_is_lost(cluster):
    # Four loops share a write-ahead log.
    cluster.dev('up', '--port', str(cluster_port()), '--set', 'log.flush.offset.checkpoint.interval.ms=200',
                '--set', 'num.loops=4')
    topic_id, acknowledged = fail_power(cluster)
    for node in cluster.data:
        lose_page_cache(node)
    cluster.dev('up', '--timeout', str(HANG_SECONDS), seconds=2 * HANG_SECONDS)
    wait_until('all replicas in sync', HANG_SECONDS, lambda: in_sync(cluster, TOPIC))
    wait_until('equal replicas', HANG_SECONDS, lambda: replicas_agree(cluster, TOPIC))
    for index, batches in enumerate(acknowledged):
        wait_until(f'the latest offset of {index}', HANG_SECONDS,
                   lambda index=index: topics.led(topics.leader(cluster, TOPIC, index), TOPIC, index))
        # The leadership can still move between the look-up and the fetch.
        await_equal(f'acknowledged records that partition {index} lacks', 0,
                    lambda index=index, batches=batches: count_missing(fetch_all(cluster, topic_id, index), batches))
    print(f'    {sum(map(len, acknowledged))} acknowledged records')


def run(suite):
    cluster = Cluster(directory=tempfile.mkdtemp(prefix='power-', dir=BUILD))
    cluster.own = True
    try:
        suite.test('every acknowledged record survives', nothing_acknowledged_is_lost, cluster)
    finally:
        cluster.stop(keep=False)
