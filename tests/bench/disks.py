#!/usr/bin/env python3
"""Measures durable writes on the local disk or on emulated cloud disks, for builds of Millrace and for Kafka.

    tests/bench/disks.py --cloud ext4 -s old=OLD/bin -s new=build/release/bin -s kafka keyed four

A side is `kafka` or NAME=PROGRAMS, which `,KEY=VALUE` may follow: a setting of the nodes, or without a dot a variable
of their environment. Rounds alternate the order of the sides, and ratios are to the first side within a round. Clients
have their defaults and write records of 1 KiB. Time and bytes include a final sync of the file system, so a server
gains nothing by leaving its writes in the page cache.

--cloud needs root, Linux 6.2, and 2 GB of memory for each node. It limits each disk's dirty pages, so that writeback
runs throughout a round. The local disk's limits are left alone: there, a server that does not sync leaves the disk idle
until the final sync, and its MB/s are too low unless --seconds is several minutes.
"""
import argparse
import contextlib
import itertools
import os
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import time

import cloud_disk
import kafka_fleet
import kafka_tools
import replicas
import run
from end_to_end import SIZE
from measuring import TRAFFIC, cpu_seconds, idle_seconds, resident_mb, rest_disk
from versus_report import number

WORKLOADS = {
    'plain': {'partitions': 6}, 'four': {'partitions': 6, 'producers': 4}, 'keyed': {'partitions': 60, 'keyed': 1},
    'wide': {'partitions': 300, 'keyed': 1}, 'lz4': {'partitions': 60, 'keyed': 1, 'compression.type': 'lz4'},
    'librdkafka': {'partitions': 60}, 'single': {'partitions': 1, 'single': 1},
    'light': {'partitions': 6, 'rate': 2000}, 'sparse': {'partitions': 300, 'keyed': 1, 'rate': 5000},
    'paced': {'partitions': 6, 'rate': 20_000}, 'stream': {'partitions': 1, 'rate': 12_000}}
TOPICS = (f'run{count}' for count in itertools.count())


class OnDisks:
    """A fleet whose nodes each keep their logs on one of `bench.disks`."""

    def spawn(self, program, name, lines):
        if program == 'millrace-node':
            folder = os.path.join(self.bench.disks[int(name[-1]) - 1], f'{self.name}-{name}')
            os.makedirs(folder)
            os.symlink(folder, os.path.join(self.directory, name))
        super().spawn(program, name, lines)


class Kafka(OnDisks, kafka_fleet.KafkaFleet):
    pass


class Millrace(OnDisks, replicas.Fleet):
    def __init__(self, bench, side):
        self.name, rest = side.split('=', 1)
        self.programs, *words = rest.split(',')
        self.variables = [word for word in words if '.' not in word.split('=')[0]]
        super().__init__(bench, [word for word in words if word not in self.variables], 1, len(bench.disks))

    def command(self, program, properties):
        return ['env', *self.variables, os.path.join(self.programs, program), '--config', properties]


def counters(fleet, sync=True):
    """Seconds, the servers' CPU seconds, idle CPU seconds, and requests and bytes of writes."""
    if sync:
        cloud_disk.call('sync', '--file-system', *fleet.bench.disks)
    rows = [pathlib.Path(f'/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat').read_text().split()
            for device in {os.stat(disk).st_dev for disk in fleet.bench.disks}]
    return (time.monotonic(), cpu_seconds(fleet.processes), idle_seconds(), sum(int(row[4]) for row in rows),
            sum(int(row[6]) for row in rows) * 512)


def follow(fleet, client):
    client.stdout.readline()
    before = counters(fleet)
    records, *latencies = map(float, client.stdout.readline().split())
    seconds, cpu, idle, writes, written = (end - begin for begin, end in zip(before, counters(fleet), strict=True))
    return {'MB/s': records * SIZE / 1e6 / seconds, 'CPU µs/record': cpu * 1e6 / records,
            'device bytes/byte': written / records / SIZE / fleet.brokers,
            'memory MB': resident_mb(fleet.processes),
            'IOPS': writes / seconds / fleet.brokers, 'idle cores': idle / seconds}, latencies


def run_once(fleet, java, workload, seconds):
    topic, shape, bench = next(TOPICS), WORKLOADS[workload], fleet.bench
    fleet.create(topic, shape['partitions'], [])
    traffic = [bench.python, '-B', TRAFFIC]
    subprocess.run([*traffic, 'fill', fleet.bootstrap, topic, '1'], check=True)
    if not bench.options.cloud:
        rest_disk(bench.scratch)
    if workload == 'librdkafka':
        with subprocess.Popen([*traffic, 'flood', fleet.bootstrap, topic, str(seconds)], stdout=subprocess.PIPE) as one:
            result, latencies = follow(fleet, one)
    else:
        options = {'producers': 1, 'topic': topic, 'ms': int(seconds * 1000), 'bootstrap.servers': fleet.bootstrap}
        print(*(f'{key}={value}' for key, value in (options | shape).items()), sep='\t', file=java.stdin, flush=True)
        result, latencies = follow(fleet, java)
    if 'rate' in shape or 'single' in shape:
        result['p50 ms'], result['p99 ms'] = latencies
    fleet.delete(topic)
    for disk in bench.disks if bench.options.cloud else ():
        cloud_disk.call('sync', '--file-system', disk)
        cloud_disk.trim(disk)
    return result


def report(workload, results):
    first = next(iter(results.values()))
    print(f'== {workload}')
    for name, rounds in results.items():
        cells = []
        for key in rounds[0]:
            values = [one[key] for one in rounds]
            cells.append(f'{key} {number(statistics.median(values))}')
            if key not in ('device bytes/byte', 'memory MB', 'IOPS', 'idle cores'):
                ratio = statistics.median(one[key] / base[key] for one, base in zip(rounds, first, strict=True))
                cells[-1] += f' [{number(min(values))} - {number(max(values))}] x{ratio:.2f}'
        print(f'{name:8}', '; '.join(cells), flush=True)


def measure(options, fleets, java, workload):
    results = {}
    for round_number in range(options.rounds):
        time.sleep(options.idle)
        for fleet in fleets[::-1 if round_number % 2 else 1]:
            after_idle = run_once(fleet, java, workload, 5) if options.idle else None
            results.setdefault(fleet.name, []).append(run_once(fleet, java, workload, options.seconds))
            if after_idle:
                results.setdefault(f'{fleet.name}, after idling', []).append(after_idle)
    report(workload, results)


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add('workloads', nargs='+', choices=WORKLOADS)
    add('-s', '--side', action='append', required=True)
    add('--cloud', choices=cloud_disk.FORMAT, help='an emulated cloud disk with this file system for each node')
    add('--disk-scale', type=float, default=1, help='times its bandwidth and IOPS; lower it if no core is idle')
    add('--nodes', type=int, default=1, choices=(1, 2, 3), help='and replicas')
    add('--rounds', type=int, default=5)
    add('--seconds', type=float, default=10)
    add('--idle', type=float, default=0, help='seconds of rest before each round, whose first 5 s are measured too')
    add('--scratch', help='directory for the data (default: build/bench)')
    parser.set_defaults(loops=None, build=os.path.join(run.ROOT, 'build', 'release'))
    return parser.parse_args()


def main():
    options = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit('terminated'))  # so that the servers are stopped
    usual = cloud_disk.USUAL
    model = usual._replace(iops=usual.iops * options.disk_scale, mb_per_s=usual.mb_per_s * options.disk_scale)
    bench = run.Bench(options)
    bench.python = run.python_with_clients()
    with contextlib.ExitStack() as stack:
        bench.disks = [
            stack.enter_context(cloud_disk.mounted(f'{bench.scratch}/disk-{count}', options.cloud, model)).folder
            if options.cloud else bench.scratch for count in range(options.nodes)]
        java = stack.enter_context(subprocess.Popen(
            [*kafka_tools.java(), '-XX:+UseSerialGC', '-Xmx512m', pathlib.Path(__file__).with_name('Writers.java')],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        fleets = [stack.enter_context(Kafka(bench, options.nodes) if side == 'kafka' else Millrace(bench, side))
                  for side in options.side]
        for fleet in fleets:
            for _ in range(4 if fleet.name == 'kafka' else 1):
                run_once(fleet, java, options.workloads[0], options.seconds / 2)
        for workload in options.workloads:
            measure(options, fleets, java, workload)
    shutil.rmtree(bench.scratch)  # after a failure the logs stay


if __name__ == '__main__':
    main()
