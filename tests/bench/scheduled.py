#!/usr/bin/env python3
"""Measures what waiting scheduled records cost a node in memory, and how late a share group gets those that come due.

    tests/bench/scheduled.py [--records 10000000] [--probes 1000]

One partition on one node of $MILLRACE (default: build/release/bin/millrace) is filled with records that are due in
one to two hours: first a tenth of --records, then all. Each time, --probes further records come due within ten
seconds, and a consumer in a long poll notes how late they arrive. Exits with 1 if the node's resident memory grows by
more than 32 MB between the two, if the p99 is more than 100 ms late, or if a record is early or missing."""
import argparse
import json
import os
import pathlib
import random
import re
import struct
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), 'conformance'))
import batch
import topics
import wire
from cluster import MILLRACE, UP_SECONDS, Cluster, wait_until
from ports import cluster_port
from suite import HANG_SECONDS, command, expect

NAME = 'scheduled'
BATCH_RECORDS = 1000
DIFFERENT_BATCHES = 50
PIPELINE = 20
HOUR_MS = 3_600_000
LEAD_MS = 3000  # before the first probe is due
SPREAD_MS = 10_000
ACCEPT = 1
GROWTH_GOAL_MB = 32
LATENESS_GOAL_MS = 100


def now_ms():
    return time.time() * 1000


def scheduled_batch(due_times):
    """A due time of None stands for a record without the header."""
    records = b''
    for index, due in enumerate(due_times):
        fields = [] if due is None else [b'millrace-deliver-at', str(due).encode()]
        body = b'\0' + b''.join(map(batch.zigzag, (0, index, -1, 10))) + bytes(10) + batch.zigzag(len(fields) // 2)
        body += b''.join(batch.zigzag(len(field)) + field for field in fields)
        records += batch.zigzag(len(body)) + body
    count, timestamp = len(due_times), int(now_ms())
    tail = struct.pack('>hiqqqhii', 0, count - 1, timestamp, timestamp, -1, -1, -1, count) + records
    return struct.pack('>qiibI', 0, len(tail) + 9, 0, 2, batch.crc32c(tail)) + tail


def produce(connection, batches):
    """Returns their base offsets."""
    offsets = []
    for at in range(0, len(batches), PIPELINE):
        for records in batches[at:at + PIPELINE]:
            connection.send('Produce', 9, acks=-1, timeout_ms=1000 * HANG_SECONDS, topic_data=[
                {'name': NAME, 'partition_data': [{'index': 0, 'records': records}]}])
        for _ in batches[at:at + PIPELINE]:
            answer = connection.receive()['responses'][0]['partition_responses'][0]
            expect('error of Produce', 0, answer['error_code'])
            offsets.append(answer['base_offset'])
    return offsets


class Consumer:
    """Joins the group once, so that its share-partition exists, and then only fetches."""

    def __init__(self, connection):
        self.connection = connection
        self.member_epoch = self.epoch = 0
        self.topic_id = None
        self.acquired = []
        connection.ask('IncrementalAlterConfigs', resources=[{'resource_type': 32, 'resource_name': NAME, 'configs': [
            {'name': 'share.auto.offset.reset', 'config_operation': 0, 'value': 'earliest'}]}])
        wait_until('an assignment', HANG_SECONDS, self.join)

    def join(self):
        self.connection.ask('FindCoordinator', 3, key=NAME)
        answer = self.connection.ask('ShareGroupHeartbeat', group_id=NAME, member_id=NAME,
                                     member_epoch=self.member_epoch, subscribed_topic_names=[NAME])
        self.member_epoch = answer['member_epoch'] if answer['error_code'] == 0 else 0
        for topic in (answer['assignment'] or {}).get('topic_partitions', []):
            self.topic_id = topic['topic_id']
        return self.topic_id is not None

    def poll(self):
        """Accepts what it has, and returns the offsets that it acquires."""
        acks = [{'first_offset': row['first_offset'], 'last_offset': row['last_offset'], 'acknowledge_types': [ACCEPT]}
                for row in self.acquired]
        answer = self.connection.ask(
            'ShareFetch', group_id=NAME, member_id=NAME, share_session_epoch=self.epoch, max_wait_ms=500, min_bytes=1,
            max_bytes=50 << 20, max_records=500, batch_size=500, topics=[
                {'topic_id': self.topic_id, 'partitions': [{'partition_index': 0, 'acknowledgement_batches': acks}]}])
        expect('error of ShareFetch', 0, answer['error_code'])
        self.epoch += 1
        self.acquired = [row for topic in answer['responses'] for partition in topic['partitions']
                         for row in partition['acquired_records']]
        return [offset for row in self.acquired for offset in range(row['first_offset'], row['last_offset'] + 1)]


def catch_up(producer, consumer):
    """Waits until the group has passed all records so far."""
    marker = produce(producer, [scheduled_batch([None])])
    until = time.monotonic() + HANG_SECONDS
    while not (offsets := consumer.poll()) and time.monotonic() < until:
        pass
    expect('the offsets that are due', marker, offsets)


def lateness_ms(producer, consumer, count, filler):
    """Sorted. Each probe is a batch, and `filler` follows them, so that they move on into the index's files."""
    due_times = [int(now_ms()) + LEAD_MS + random.randrange(SPREAD_MS) for _ in range(count)]
    waiting = dict(zip(produce(producer, [scheduled_batch([due]) for due in due_times]), due_times, strict=True))
    produce(producer, filler)
    late = []
    while waiting and now_ms() < max(due_times) + 1000 * HANG_SECONDS:
        offsets = consumer.poll()
        arrived = now_ms()
        late += [arrived - waiting.pop(offset) for offset in offsets]
    expect('probes that never came', 0, len(waiting))
    return sorted(late)


def memory_mb(pid, field):
    status = pathlib.Path(f'/proc/{pid}/status').read_text(encoding='ascii')
    return int(re.search(rf'{field}:\s*(\d+)', status).group(1)) * 1024 / 1e6


def measure(cluster, arguments):
    topics.create(cluster, NAME, configs={'delivery.headers.enable': 'true'})
    members = json.loads(cluster.dev('status', '-o', 'json'))['members']
    pid = next(member['pid'] for member in members if member['role'] == 'node')
    batches = [scheduled_batch([int(now_ms()) + HOUR_MS + random.randrange(HOUR_MS) for _ in range(BATCH_RECORDS)])
               for _ in range(DIFFERENT_BATCHES)]
    resident, punctual, stored = [], True, 0
    with wire.Connection(cluster.bootstrap) as producer, wire.Connection(cluster.bootstrap) as connection:
        consumer = Consumer(connection)
        for total in (arguments.records // 10, arguments.records):
            more = random.choices(batches, k=(total - stored) // BATCH_RECORDS)
            last = min(len(more), 20)
            stored = total
            produce(producer, more[last:])
            catch_up(producer, consumer)
            late = lateness_ms(producer, consumer, arguments.probes, more[:last])
            p99 = late[len(late) * 99 // 100]
            resident.append(memory_mb(pid, 'VmRSS'))
            punctual = punctual and late[0] >= 0 and p99 <= LATENESS_GOAL_MS
            print(f'{total:,} records: {resident[-1]:.1f} MB resident, peak {memory_mb(pid, "VmHWM"):.1f} MB; late by '
                  f'{late[0]:.1f} ms at least, p50 {late[len(late) // 2]:.1f}, p99 {p99:.1f}, at most {late[-1]:.1f}',
                  flush=True)
    print(f'growth of resident memory: {resident[1] - resident[0]:.1f} MB')
    return punctual and resident[1] - resident[0] <= GROWTH_GOAL_MB


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--records', type=int, default=10_000_000, help='that wait in the end')
    parser.add_argument('--probes', type=int, default=1000, help='records whose lateness is measured, each time')
    arguments = parser.parse_args()
    if arguments.records < 10 * BATCH_RECORDS or arguments.probes < 1:
        parser.error(f'at least {10 * BATCH_RECORDS} records and one probe are needed')
    with tempfile.TemporaryDirectory(prefix='scheduled-') as folder:
        cluster = Cluster(directory=os.path.join(folder, 'cluster'))
        try:
            command([MILLRACE, 'dev', 'up', '--dir', cluster.directory, '--controllers', '1', '--nodes', '1',
                     '--port', str(cluster_port())], UP_SECONDS)
            return 0 if measure(cluster, arguments) else 1
        finally:
            cluster.dev('down')


if __name__ == '__main__':
    sys.exit(main())
