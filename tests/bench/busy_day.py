#!/usr/bin/env python3
"""Measures the latency of live writes while the disks of three nodes do other work.

    tests/bench/busy_day.py -s old=OLD/bin -s new=build/release/bin bulk new-disk

Each node has an emulated cloud disk (cloud_disk.py). A Java application with default settings writes keyed records at a
fixed rate to 60 partitions with three replicas, and reads them. Node 1 leads a large topic that is not cached.

    quiet      nothing else happens; this phase always runs first
    backfill   a consumer reads the large topic
    bulk       librdkafka writes 70 % of that size to another topic
    bulk-one   the same, but that topic has one replica, on node 1
    restart    node 3 returns after 15 s
    new-disk   node 3 returns with an empty disk
    compact    the large topic is compacted, until every replica has finished
    flood      the live producer writes as fast as it can

Sides are as in disks.py. Each has a new cluster in each round. If few cores are idle, the processors are the limit, and
--disk-speed should be lower. Needs root, Linux 6.2, a JDK, and 10 GB of memory.
"""
import argparse
import contextlib
import ctypes
import errno
import glob
import importlib.util
import os
import pathlib
import shutil
import signal
import statistics
import struct
import subprocess
import sys
import time

import cloud_disk
import disks
import kafka_tools
import run
from versus_report import number

if importlib.util.find_spec('confluent_kafka') is None:
    os.execv(run.python_with_clients(), [run.python_with_clients(), '-B', *sys.argv])

from confluent_kafka import Consumer, Producer, TopicPartition, admin

PHASES = ('quiet', 'backfill', 'bulk', 'bulk-one', 'restart', 'new-disk', 'compact', 'flood')
PHASES_WITH_LARGE_TOPIC = {'backfill', 'new-disk', 'compact'}
NODES = (1, 2, 3)
LIVE_PARTITIONS, LIVE_RECORD_BYTES = 60, 10_000
LARGE_PARTITIONS, LARGE_RECORD_BYTES, BULK_RECORDS_IN_FLIGHT = 6, 50_000, 1000
QUIET_S, ABSENCE_S, FLOOD_S, REST_S, TIMEOUT_S = 10, 15, 6, 2, 180
SETTINGS = ',min.insync.replicas=2,log.cleaner.backoff.ms=1000'
# The optimising compiler would take a third of a core for minutes.
JVM_OPTIONS = ('-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xms512m', '-Xmx512m')
# From linux/prctl.h and linux/seccomp.h. The system call has this number on all architectures.
PR_SET_SECCOMP, MODE_FILTER, RET_ERRNO, RET_ALLOW, IO_URING_SETUP = 22, 2, 0x50000, 0x7FFF0000, 425


def forbid_io_uring():
    """For this process and its children, as container runtimes do."""
    load_number, jump_if_equal, give_back = 0x20, 0x15, 0x06
    steps = [(load_number, 0, 0, 0), (jump_if_equal, 0, 1, IO_URING_SETUP), (give_back, 0, 0, RET_ERRNO | errno.EPERM),
             (give_back, 0, 0, RET_ALLOW)]
    program = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *step) for step in steps))
    if cloud_disk.LIBC.prctl(PR_SET_SECCOMP, MODE_FILTER, struct.pack('HP', len(steps), ctypes.addressof(program))):
        raise OSError(ctypes.get_errno(), 'cannot forbid io_uring')


def wait_until(condition):
    deadline = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline:
            raise SystemExit(f'the work has not ended after {TIMEOUT_S} s')
        time.sleep(0.2)


def release(disk):
    cloud_disk.call('sync', '--file-system', disk)
    cloud_disk.trim(disk)


def compacted_end(replica):
    """The offset up to which the log in this folder is compacted (docs/on-disk-format.md)."""
    with contextlib.suppress(FileNotFoundError):
        return int((replica / '.millrace_compacted').read_text().split()[0])
    return 0


class Day:
    """One side's cluster under the live load. The methods named after phases do the other work."""

    def __init__(self, fleet, stack):
        self.fleet, self.options, self.results = fleet, fleet.bench.options, {}
        self.client = {'bootstrap.servers': fleet.bootstrap, 'log_level': 0}
        self.admin = admin.AdminClient(self.client)
        self.create('live', LIVE_PARTITIONS)
        self.create('large', LARGE_PARTITIONS, spread=False, config={'segment.bytes': str(32 << 20)})
        if PHASES_WITH_LARGE_TOPIC & set(self.options.phases):
            self.fill('large', self.options.large_mb)
        self.live = stack.enter_context(subprocess.Popen(
            [*kafka_tools.java(), *JVM_OPTIONS, pathlib.Path(__file__).with_name('Live.java'), fleet.bootstrap, 'live',
             str(LIVE_RECORD_BYTES)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        print(self.options.rate, file=self.live.stdin)
        self.sample(self.options.rate)
        time.sleep(self.options.warmup)

    def create(self, topic, partitions, spread=True, config=None, replicas=None):
        leaders = [index % len(NODES) if spread else 0 for index in range(partitions)]
        rows = [[*NODES[leader:], *NODES[:leader]][:replicas] for leader in leaders]
        request = admin.NewTopic(topic, partitions, replica_assignment=rows, config=config or {})
        self.admin.create_topics([request])[topic].result()
        wait_until(lambda: topic in self.admin.list_topics(timeout=TIMEOUT_S).topics)

    def fill(self, topic, megabytes):
        """Each key occurs twice."""
        failures, value = [], os.urandom(LARGE_RECORD_BYTES)
        producer = Producer({**self.client, 'delivery.report.only.error': True,
                             'on_delivery': lambda error, _: failures.append(error)})
        for index in range(int(megabytes * 1e6) // LARGE_RECORD_BYTES):
            while len(producer) > BULK_RECORDS_IN_FLIGHT:
                producer.poll(0.005)
            producer.produce(topic, value, str(index // 2))
        if producer.flush(TIMEOUT_S) > 0 or failures:
            raise SystemExit(f'{topic}: records are not acknowledged: {failures[:1]}')

    def segments(self, topic):
        return glob.glob(f'{self.fleet.directory}/node-*/{topic}-*/*.log')

    def evict(self):
        for path in self.segments('large'):
            with contextlib.suppress(FileNotFoundError), open(path, 'rb') as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def sample(self, next_rate):
        print(next_rate, file=self.live.stdin, flush=True)
        return map(float, self.live.stdout.readline().split())

    @contextlib.contextmanager
    def measured(self, phase, rate=None):
        self.sample(self.options.rate if rate is None else rate)
        before = disks.counters(self.fleet, sync=False)
        yield
        seconds, cpu, idle, writes, written = (
            end - begin for begin, end in zip(before, disks.counters(self.fleet, sync=False), strict=True))
        records, failures, p50, p99, longest = self.sample(self.options.rate)
        if failures:
            raise SystemExit(f'{phase}: {failures:.0f} live records have failed')
        self.results[phase] = {
            'p50 ms': p50, 'p99 ms': p99, 'max ms': longest,
            'p99/quiet': p99 / self.results['quiet']['p99 ms'] if self.results else 1, 'seconds': seconds,
            'live MB/s': records * LIVE_RECORD_BYTES / 1e6 / seconds, 'disk MB/s': written / 1e6 / seconds / len(NODES),
            'IOPS': writes / seconds / len(NODES), 'cores': cpu / seconds, 'idle cores': idle / seconds}
        cells = (f'{key} {number(value)};' for key, value in self.results[phase].items())
        print(f'{self.fleet.name:8} {phase:8}', *cells, file=sys.stderr, flush=True)

    def quiet(self):
        with self.measured('quiet'):
            time.sleep(QUIET_S)

    def backfill(self):
        consumer = Consumer({**self.client, 'group.id': 'backfill', 'enable.partition.eof': True})
        with contextlib.closing(consumer), self.measured('backfill'):
            consumer.assign([TopicPartition('large', index, 0) for index in range(LARGE_PARTITIONS)])
            unfinished = set(range(LARGE_PARTITIONS))
            while unfinished:
                unfinished -= {event.partition() for event in consumer.consume(100, 0.1) if event.error()}

    def write_bulk(self, phase, **placement):
        self.create(phase, LARGE_PARTITIONS, **placement)
        with self.measured(phase):
            self.fill(phase, 0.7 * self.options.large_mb)
        self.fleet.delete(phase)
        for disk in self.fleet.bench.disks:
            release(disk)

    def bulk(self):
        self.write_bulk('bulk')

    def bulk_one(self):
        self.write_bulk('bulk-one', spread=False, replicas=1)

    def is_in_sync(self):
        topics = self.admin.list_topics(timeout=TIMEOUT_S).topics.values()
        return all(len(partition.isrs) == len(NODES) for topic in topics for partition in topic.partitions.values())

    def return_node(self, phase):
        with open(os.path.join(self.fleet.bench.scratch, f'{self.fleet.name}.log'), 'ab') as log:
            self.fleet.processes[-1] = run.spawn(self.fleet.processes[-1].args, log, None)
        with self.measured(phase):
            wait_until(self.is_in_sync)
            time.sleep(1)

    def restart(self):
        run.stop(self.fleet.processes[-1])
        time.sleep(ABSENCE_S)
        self.return_node('restart')

    def new_disk(self):
        run.stop(self.fleet.processes[-1])
        folder = os.path.realpath(f'{self.fleet.directory}/node-3')
        shutil.rmtree(folder)
        os.mkdir(folder)
        release(self.fleet.bench.disks[-1])
        self.return_node('new-disk')

    def compact(self):
        policy = admin.ConfigEntry('cleanup.policy', 'compact', incremental_operation=admin.AlterConfigOpType.SET)
        # Compaction leaves each replica's active segment alone, so it ends at that segment's base offset.
        ends = {path.parent: int(path.stem) for path in sorted(map(pathlib.Path, self.segments('large')))}
        if not any(ends.values()):
            sys.exit('The large topic has no closed segment to compact: raise --large-mb.')
        with self.measured('compact'):
            change = admin.ConfigResource('topic', 'large', incremental_configs=[policy])
            self.admin.incremental_alter_configs([change])[change].result()
            wait_until(lambda: all(compacted_end(replica) >= end for replica, end in ends.items()))

    def flood(self):
        with self.measured('flood', rate=0):
            time.sleep(FLOOD_S)


def run_day(bench, side):
    with contextlib.ExitStack() as stack:
        day = Day(stack.enter_context(disks.Millrace(bench, side + SETTINGS)), stack)
        for phase in PHASES:
            if phase == 'quiet' or phase in bench.options.phases:
                time.sleep(0 if phase == 'quiet' else REST_S)
                day.evict()
                getattr(day, phase.replace('-', '_'))()
    for disk in bench.disks:
        for folder in glob.glob(f'{disk}/*-node-*'):
            shutil.rmtree(folder)
        release(disk)
    return day.results


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add('phases', nargs='*', default=PHASES, help='default: all')
    add('-s', '--side', action='append', required=True)
    add('--file-system', choices=cloud_disk.FORMAT, default='ext4')
    add('--disk-speed', type=float, default=60, help='MB/s')
    add('--no-io-uring', action='store_true', help='forbids it, as in a container')
    add('--rate', type=int, default=300, help='live records of 10 KB per second')
    add('--large-mb', type=int, default=300)
    add('--warmup', type=float, default=8, help='seconds')
    add('--rounds', type=int, default=3)
    add('--scratch', help='directory for the mount points and logs (default: build/bench)')
    parser.set_defaults(loops=None, build=os.path.join(run.ROOT, 'build', 'release'))
    options = parser.parse_args()
    if set(options.phases) - set(PHASES):
        parser.error(f'the phases are {", ".join(PHASES)}')
    return options


def main():
    options = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit('terminated'))  # so that the servers are stopped
    model = cloud_disk.USUAL._replace(mb_per_s=options.disk_speed)
    bench, days = run.Bench(options), {side: [] for side in options.side}
    with contextlib.ExitStack() as stack:
        bench.disks = [
            stack.enter_context(cloud_disk.mounted(f'{bench.scratch}/disk-{node}', options.file_system, model)).folder
            for node in NODES]
        if options.no_io_uring:
            forbid_io_uring()
        for round_number in range(options.rounds):
            for side in options.side[::-1 if round_number % 2 else 1]:
                days[side].append(run_day(bench, side))
    for phase in days[options.side[0]][0]:
        print(f'== {phase}, medians')
        for side, rounds in days.items():
            print(f'{side.split("=")[0]:8}', *(f'{key} {number(statistics.median(one[phase][key] for one in rounds))};'
                                               for key in rounds[0][phase]))
    shutil.rmtree(bench.scratch)  # after a failure the logs stay


if __name__ == '__main__':
    main()
