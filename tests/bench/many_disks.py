#!/usr/bin/env python3
"""Compares builds on many disks, and lists the cells in which the last build is slower than the best of the others.

    tests/bench/many_disks.py -s old=OLD/bin -s new=build/release/bin --short
    tests/bench/many_disks.py -s old=OLD/bin -s new=build/release/bin --disks usual volume --workloads one keyed

A side is NAME=PROGRAMS, which `,KEY=VALUE` may follow: a setting of the nodes, or without a dot a variable of their
environment. Servers have their default settings. One producer writes records of 1 KiB with acks=all (light_client.py).

    disk        ms   IOPS     MB/s  keeps unused capacity for
    usual       1    3,000    125   50 ms
    strict      1    3,000    125   2 ms
    slow        5    3,000    125   2 ms
    slow-wide   5    20,000   250   2 ms
    fast        0.1  100,000  400   50 ms
    volume      30   any      20    0 ms; its latency varies by half, and its trials are twice as long
    local       the disk of --scratch, with the file system that it has
    usual-xfs, volume-xfs   with XFS in place of ext4; volume-xfs runs only if it is named
    usual-cache, fast-cache   with a volatile write cache, as many local disks have

    one         one partition, batches of 900 KB
    six         6 partitions, batches of 16 KB
    keyed       60 partitions, batches of 16 KB
    wide        600 partitions, batches of 16 KB
    steady      a third of the disk's bandwidth in 60 partitions
    twenty      20 MB/s in 60 partitions; it runs only if it is named
    lone        one record at a time
    catch-up    a second node copies a cached backlog of 6 partitions

Figures are medians of interleaved rounds. Those of a flood include a final sync of the file system. A ratio compares
the last side with the best of the others, and is above 1 if the last is better, also for a latency. Cells below 0.95
do not change the exit code, but any error of a request does. Needs root, Linux 6.2, 12 GB of memory and the
packages that `./check toolchains` installs.
"""
import argparse
import contextlib
import itertools
import math
import mmap
import os
import pathlib
import shutil
import signal
import statistics
import sys
import tempfile
import time
from collections.abc import Iterator

import cloud_disk
from cloud_disk import UNLIMITED, USUAL, Model
from disk_trials import WORKLOADS, Cluster, Figures, Pace, Side
from light_client import Failure
from measuring import enter_namespaces
from versus_report import number

FAST, VOLUME = Model(0.1, 100_000, 400, 50), Model(30, math.inf, 20, 0, spread=0.5)
DISKS = {'usual': ('ext4', USUAL), 'strict': ('ext4', Model(1, 3000, 125, 2)), 'slow': ('ext4', Model(5, 3000, 125, 2)),
         'slow-wide': ('ext4', Model(5, 20_000, 250, 2)), 'fast': ('ext4', FAST),
         'volume': ('ext4', VOLUME), 'local': ('', UNLIMITED), 'usual-xfs': ('xfs', USUAL),
         'volume-xfs': ('xfs', VOLUME), 'usual-cache': ('ext4', USUAL), 'fast-cache': ('ext4', FAST)}
ONLY_IF_NAMED = ('volume-xfs', 'twenty')
JUDGED, RATIO_MIN = ('MB/s', 'p50 ms', 'p99 ms'), 0.95
COLUMNS = (*JUDGED, 'CPU µs/KiB', 'bytes/byte', 'writes/s')
PRIMING_S, PRIMING_RECORDS = 1, 60
LOCAL_MB_PER_S_MAX = 400  # beyond that, two cores are the limit
MEMORY_BYTES_PER_SIDE, PAGE_CACHE_BYTES = 1 << 30, 3 << 30


def keep_free_memory() -> mmap.mmap:
    """A virtual machine may return large free blocks to its host, and touching them again costs more than a write.
    While one page of each MiB stays in use, the pages between are free for the page cache but are not returned."""
    memory = mmap.mmap(-1, PAGE_CACHE_BYTES, mmap.MAP_PRIVATE | mmap.MAP_POPULATE)
    for start in range(0, PAGE_CACHE_BYTES, 1 << 20):
        memory.madvise(mmap.MADV_DONTNEED, start, (1 << 20) - mmap.PAGESIZE)
    return memory


def local_mb_per_s(folder: pathlib.Path) -> float:
    block, blocks, began = os.urandom(1 << 20), 200, time.monotonic()
    with tempfile.TemporaryFile(dir=folder, buffering=0) as file:
        for _ in range(blocks):
            file.write(block)
        os.fsync(file.fileno())
        return min(blocks * len(block) / 1e6 / (time.monotonic() - began), LOCAL_MB_PER_S_MAX)


def print_row(*cells: str) -> None:
    print(f'{cells[0]:20} {cells[1]:10}', *(f'{cell:>10}' for cell in cells[2:]), flush=True)


def ratios(medians: list[Figures]) -> Figures:
    *others, last = medians
    return {key: last[key] / max(one[key] for one in others) if key == 'MB/s'
            else min(one[key] for one in others) / last[key]
            for key in (*JUDGED, 'CPU µs/KiB') if others and key in last}


class Matrix:
    def __init__(self, options: argparse.Namespace, scratch: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.options, self.scratch, self.stack = options, scratch, stack
        self.emulated: dict[str, cloud_disk.Disk] = {}
        self.behind: list[str] = []
        # The controllers' logs are in memory, so that they neither use the local disk nor wait for it.
        self.homes = pathlib.Path(tempfile.mkdtemp(prefix='millrace-many-disks-', dir='/dev/shm'))

    def mount(self, file_system: str) -> cloud_disk.Disk:
        """One mount serves all models. The one before it ends first, and gives up its memory."""
        if file_system not in self.emulated:
            self.stack.close()
            folder = f'{tempfile.mkdtemp(dir=self.scratch)}/{file_system}'
            self.emulated = {file_system: self.stack.enter_context(
                cloud_disk.mounted(folder, file_system, UNLIMITED, MEMORY_BYTES_PER_SIDE * len(self.options.side)))}
        return self.emulated[file_system]

    @contextlib.contextmanager
    def clusters_on(self, name: str) -> Iterator[tuple[list[Cluster], Pace]]:
        """New servers for each disk. They are prepared while it has no limits, which takes a fraction of the time."""
        file_system, model = DISKS[name]
        disk = self.mount(file_system) if file_system else None
        folder = pathlib.Path(disk.folder) if disk else self.scratch
        pace = Pace(self.options.seconds * (2 if model is VOLUME else 1),
                    model.mb_per_s if disk else local_mb_per_s(folder))
        counts = {WORKLOADS[workload].partitions for workload in self.options.workloads}
        backlog_mb = pace.mb_per_s * pace.seconds / 2 if 'catch-up' in self.options.workloads else 0
        with contextlib.ExitStack() as stack:
            clusters = []
            for side in self.options.side:
                cluster = Cluster(side, self.homes / f'{name}-{side.name}', folder / side.name, disk)
                with self.blamed(f'{name}, preparing', cluster):
                    clusters.append(stack.enter_context(cluster.running()))
                    cluster.prepare(counts, backlog_mb)
            if disk:
                disk.set_cache(name.endswith('-cache'))
                disk.set_model(model)
                stack.callback(disk.set_model, UNLIMITED)
            for cluster in clusters:
                # A build that measures its disk must see the model before it is judged.
                with self.blamed(f'{name}, priming', cluster):
                    cluster.client.produce(cluster.pulse, 0, batch_records=1, in_flight=1, records_min=PRIMING_RECORDS)
                    cluster.client.produce(cluster.topics[min(counts)], PRIMING_S)
                    cluster.settle()
            yield clusters, pace
        if disk:
            cloud_disk.call('sync', '--file-system', disk.folder)
            cloud_disk.trim(disk.folder)

    @staticmethod
    @contextlib.contextmanager
    def blamed(step: str, cluster: Cluster) -> Iterator[None]:
        try:
            yield
        except (Failure, OSError) as error:
            sys.exit(f"FAILED: {step}, {cluster.side.name}: {error}. The servers' output is in {cluster.home}.")

    def measure(self, cell: str, workload: str, clusters: list[Cluster], pace: Pace) -> None:
        rounds: list[list[Figures]] = [[] for _ in clusters]
        # The order never changes, so that every side rests equally long before its trial.
        for _ in range(self.options.rounds):
            for cluster, trials in zip(clusters, rounds, strict=True):
                with self.blamed(cell, cluster):
                    cluster.rest()
                    began = time.monotonic()
                    trials.append(WORKLOADS[workload].measure(cluster, pace))
                    cluster.settle()
                if self.options.verbose:
                    print(f'  {cell}, {cluster.side.name}:', *(f'{key} {number(value)};' for key, value in
                                                               trials[-1].items()),
                          f'write-ahead log {cluster.wal_bytes() >> 20} MiB; {time.monotonic() - began:.1f} s',
                          file=sys.stderr)
            for step, cluster in itertools.product((Cluster.begin_removals, Cluster.end_removals), clusters):
                with self.blamed(cell, cluster):
                    step(cluster)
        medians = [{key: statistics.median(one[key] for one in trials) for key in trials[0]} for trials in rounds]
        for cluster, figures in zip(clusters, medians, strict=True):
            print_row(cell, cluster.side.name, *(number(figures[key]) if key in figures else '' for key in COLUMNS))
        if compared := ratios(medians):
            print_row(cell, 'ratio', *(f'x{compared[key]:.2f}' if key in compared else '' for key in COLUMNS))
        if low := [f'{key} x{compared[key]:.3f}' for key in JUDGED if compared.get(key, 1) < RATIO_MIN]:
            self.behind.append(f'{cell:20} {"; ".join(low)}')

    def run(self) -> None:
        print_row('cell', 'side', *COLUMNS)
        for name in self.options.disks:
            with self.clusters_on(name) as (clusters, pace):
                print(f'== {name}, {pace.mb_per_s:.0f} MB/s', flush=True)
                for workload in self.options.workloads:
                    self.measure(f'{name} {workload}', workload, clusters, pace)
        shutil.rmtree(self.homes)  # after a failure the servers' output stays
        if len(self.options.side) > 1:
            print(f'== cells of {self.options.side[-1].name} below {RATIO_MIN}: {len(self.behind)}', *self.behind,
                  sep='\n')


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add('-s', '--side', action='append', required=True, type=Side.parse)
    for option, names in ('--disks', DISKS), ('--workloads', WORKLOADS):
        add(option, nargs='+', choices=names, metavar='NAME',
            default=[one for one in names if one not in ONLY_IF_NAMED])
    add('--rounds', type=int, default=3)
    add('--short', action='store_const', dest='rounds', const=1, help='one round')
    add('--seconds', type=float, default=1.5, help='of each trial (default: 1.5)')
    add('--scratch', type=pathlib.Path, default=pathlib.Path(__file__).resolve().parents[2] / 'build' / 'bench',
        help='a directory on the local disk (default: build/bench)')
    add('-v', '--verbose', action='store_true', help='prints every trial')
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds < 0.5:
        parser.error('a cell needs at least one round of half a second')
    if len({side.name for side in options.side}) < len(options.side):
        parser.error('each side needs a name of its own')
    for side in options.side:
        if not os.access(f'{side.programs}/millrace-node', os.X_OK):
            parser.error(f'{side.programs} has no millrace-node')
    if os.geteuid() != 0:
        parser.error('the namespaces and the emulated disks need root')
    return options


def main() -> None:
    options, began = parse(), time.monotonic()
    enter_namespaces()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit('terminated'))  # so that the servers are stopped
    options.scratch.mkdir(parents=True, exist_ok=True)
    with (tempfile.TemporaryDirectory(dir=options.scratch) as scratch, keep_free_memory(),
          contextlib.ExitStack() as stack):
        Matrix(options, pathlib.Path(scratch).resolve(), stack).run()
    print(f'== {(time.monotonic() - began) / 60:.1f} minutes')


if __name__ == '__main__':
    main()
