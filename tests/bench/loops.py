#!/usr/bin/env python3
"""Measures what many loops cost: clusters with 2 and with 16 loops a node, side by side.

    tests/bench/loops.py BIN [rest] [round] [single] [groups] [--baseline BIN]

rest    The nodes' CPU time and wake-ups while nobody writes to a replicated topic.
round   librdkafka writes one record to each of 64 partitions with three replicas, and waits. The figures are the
        nodes' CPU time, wake-ups and syncs of their write-ahead logs.
single  The median time until one record is acknowledged.
groups  The nodes' CPU time at rest with 1,000 idle groups, against a cluster without them; both have 2 loops.

BIN is a folder of binaries. --baseline also compares each cluster with one of that build. Each ratio is the median of
the pairs. The data is in $TMPDIR. The defaults take under three minutes."""
import argparse
import contextlib
import glob
import importlib
import importlib.util
import json
import os
import pathlib
import random
import statistics
import sys
import tempfile
import time
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), 'conformance'))
import clients
import topics
import wire
from cluster import UP_SECONDS, wait_until
from ports import cluster_port
from suite import BUILD, HANG_SECONDS, command, expect

PARTS = ('rest', 'round', 'single', 'groups')
TOPIC, PARTITIONS = 'written', 64
GROUPS, GROUP_TOPICS, GROUP_PARTITIONS = 1000, 100, 50
HTTP_PORT_ABOVE = 552
GOALS = {'CPU ms/s at rest': 1.5, 'CPU ms a round': 1.4, 'syncs a round': 1.5}


class Side:
    """The nodes of one cluster."""

    def __init__(self, name, members):
        self.name = name
        self.nodes = [member for member in members if member['role'] == 'node']
        self.addresses = [f'127.0.0.1:{node["port"]}' for node in self.nodes]

    def usage(self):
        """CPU time in ms, and how often a thread was given a processor."""
        nanoseconds = wakeups = 0
        for node in self.nodes:
            # The process's CPU clock, as clock_getcpuclockid(3) encodes it. It includes threads that have ended.
            nanoseconds += time.clock_gettime_ns(~node['pid'] << 3 | 2)
            for path in glob.glob(f'/proc/{node["pid"]}/task/*/schedstat'):
                with contextlib.suppress(OSError):
                    wakeups += int(pathlib.Path(path).read_text(encoding='ascii').split()[2])
        return nanoseconds / 1e6, wakeups

    def syncs(self):
        total = 0
        for node in self.nodes:
            url = f'http://127.0.0.1:{node["port"] + HTTP_PORT_ABOVE}/metrics'
            with urllib.request.urlopen(url, timeout=HANG_SECONDS) as page:
                total += sum(float(line.split()[-1]) for line in page if line.startswith(b'millrace_wal_syncs_total'))
        return total

    def create(self, names, partitions):
        with wire.Connection(self.addresses[0]) as connection:
            connection.ask('CreateTopics', timeout_ms=1000 * HANG_SECONDS, topics=[
                {'name': name, 'num_partitions': partitions, 'replication_factor': 3} for name in names])
        wait_until('the topics have leaders', HANG_SECONDS,
                   lambda: all(topics.ready(address, names[-1], partitions) for address in self.addresses))

    def producer(self, linger_ms):
        """A producer that is connected to all leaders."""
        producer = importlib.import_module('confluent_kafka').Producer(
            {'bootstrap.servers': self.addresses[0], 'acks': 'all', 'linger.ms': linger_ms})
        for _ in range(5):
            write(producer, range(PARTITIONS))
        return producer

    def commit(self, count):
        """Commits offsets for `count` groups. Each request goes to every node, of which one is the coordinator."""
        left = set(range(count))

        def attempt():
            for address in self.addresses:
                with wire.Connection(address) as connection:
                    connection.ask('FindCoordinator', 3, key='idle-0', key_type=0)
                    left.difference_update([number for number in left if commit_group(connection, number)])
            return not left

        wait_until('the groups have committed', HANG_SECONDS, attempt)


def commit_group(connection, number):
    response = connection.ask('OffsetCommit', 8, group_id=f'idle-{number}', generation_id_or_member_epoch=-1, topics=[{
        'name': f'read-{number % GROUP_TOPICS}',
        'partitions': [{'partition_index': index, 'committed_offset': 0} for index in range(GROUP_PARTITIONS)]}])
    return response['topics'][0]['partitions'][0]['error_code'] == 0


def write(producer, partitions):
    """Writes a record to each partition and returns the ms until all were acknowledged."""
    errors = []
    began = time.monotonic()
    for partition in partitions:
        producer.produce(TOPIC, bytes(100), partition=partition, on_delivery=lambda error, _: errors.append(error))
    producer.flush(HANG_SECONDS)
    expect('errors of the records', [None] * len(partitions), errors)
    return 1000 * (time.monotonic() - began)


@contextlib.contextmanager
def started(options, name, folder, loops):
    millrace = os.path.join(folder, 'millrace')
    with tempfile.TemporaryDirectory(prefix='loops-') as scratch:
        where = ['--dir', os.path.join(scratch, 'cluster')]
        settings = [word for setting in (f'num.loops={loops}', *options.set) for word in ('--set', setting)]
        try:
            command([millrace, 'dev', 'up', *where, '--controllers', '1', '--nodes', str(options.nodes),
                     '--port', str(cluster_port()), *settings], UP_SECONDS)
            status = json.loads(command([millrace, 'dev', 'status', '-o', 'json', *where], UP_SECONDS))
            yield Side(name, status['members'])
        finally:
            command([millrace, 'dev', 'down', *where], UP_SECONDS)


def at_rest(options, sides):
    """Returns {side: [{figure: value} for each pair]}. All sides are measured in the same seconds."""
    results = {side: [] for side in sides}
    time.sleep(options.settle)
    for _ in range(options.pairs):
        before = {side: side.usage() for side in sides}
        time.sleep(options.seconds)
        for side in sides:
            cpu, wakeups = ((b - a) / options.seconds for a, b in zip(before[side], side.usage(), strict=True))
            results[side].append({'CPU ms/s at rest': cpu, 'wake-ups/s at rest': wakeups})
    return results


def rounds_in_turn(options, sides):
    """Like at_rest, with one side at a time. The order is reversed in every other pair."""
    results = {side: [] for side in sides}
    for pair in range(options.pairs):
        for side in sides[::-1 if pair % 2 else 1]:
            results[side].append(rounds(side, options.rounds))
    return results


def rounds(side, count):
    producer = side.producer(linger_ms=5)
    syncs, before = side.syncs(), side.usage()
    for _ in range(count):
        write(producer, range(PARTITIONS))
    cpu, wakeups = ((b - a) / count for a, b in zip(before, side.usage(), strict=True))
    return {'CPU ms a round': cpu, 'wake-ups a round': wakeups, 'syncs a round': (side.syncs() - syncs) / count}


def singles(options, sides):
    """Like at_rest. The sides alternate with every record, so that they meet the same disk."""
    producers = {side: side.producer(linger_ms=0) for side in sides}
    results = {side: [] for side in sides}
    for _ in range(options.pairs):
        times = {side: [] for side in sides}
        for number in range(2 * options.rounds):
            for side in random.sample(sides, len(sides)):
                times[side].append(write(producers[side], [number % PARTITIONS]))
        for side in sides:
            results[side].append({'ms for one record': statistics.median(times[side])})
    return results


def report(results, first, second, goals):
    for figure in results[first][0]:
        ones, others = ([pair[figure] for pair in results[side]] for side in (first, second))
        ratios = sorted(b / a if a else float('nan') for a, b in zip(ones, others, strict=True))
        ratio = statistics.median(ratios)
        goal = goals.get(figure)
        print(f'{figure}: {statistics.median(ones):.2f} ({first.name}), {statistics.median(others):.2f}',
              f'({second.name}); ratio {ratio:.2f} [{ratios[0]:.2f} - {ratios[-1]:.2f}]'
              + (f', goal {goal}: {"met" if ratio <= goal else "not met"}' if goal else ''), flush=True)


def compare_loops(options, parts):
    builds = {'': options.bin, **({'baseline, ': options.baseline} if options.baseline else {})}
    with contextlib.ExitStack() as stack:
        sides = [stack.enter_context(started(options, f'{label}{loops} loops', folder, loops))
                 for label, folder in builds.items() for loops in (2, options.loops)]
        for side in sides:
            side.create([TOPIC], PARTITIONS)
            side.producer(linger_ms=5)
        for part in parts:
            results = {'rest': at_rest, 'round': rounds_in_turn, 'single': singles}[part](options, sides)
            report(results, sides[0], sides[1], GOALS)
            for baseline, side in zip(sides[2:], sides, strict=False):
                report(results, baseline, side, {})


def compare_groups(options):
    with (started(options, 'one group', options.bin, 2) as one,
          started(options, f'{GROUPS} groups', options.bin, 2) as many):
        for side, count in ((one, 1), (many, GROUPS)):
            side.create([f'read-{number}' for number in range(GROUP_TOPICS)], GROUP_PARTITIONS)
            side.commit(count)
        report(at_rest(options, [one, many]), one, many, GOALS)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('bin')
    parser.add_argument('parts', nargs='*', help='all by default')
    parser.add_argument('--baseline', metavar='BIN')
    parser.add_argument('--pairs', type=int, default=3)
    parser.add_argument('--loops', type=int, default=16, help='of the larger nodes')
    parser.add_argument('--nodes', type=int, default=3)
    parser.add_argument('--rounds', type=int, default=100, help='of one measurement')
    parser.add_argument('--seconds', type=float, default=15, help='of one measurement at rest')
    parser.add_argument('--settle', type=float, default=15, help='seconds before the first measurement at rest')
    parser.add_argument('--set', action='append', default=[], metavar='KEY=VALUE', help='a setting of the nodes')
    options = parser.parse_intermixed_args()
    if set(options.parts) - set(PARTS):
        parser.error(f'the parts are {", ".join(PARTS)}')
    os.makedirs(BUILD, exist_ok=True)
    if importlib.util.find_spec('confluent_kafka') is None:
        python = clients.venv_python()
        os.execv(python, [python, *sys.argv])
    parts = [part for part in PARTS if part in (options.parts or PARTS)]
    if parts != ['groups']:
        compare_loops(options, [part for part in parts if part != 'groups'])
    if 'groups' in parts:
        compare_groups(options)


if __name__ == '__main__':
    main()
