#!/usr/bin/env python3
"""What the checks for damage cost: two builds in turn, and live clients with and without a scrub.

    tests/bench/integrity.py BEFORE AFTER [cpu] [backfill] [restart] [scrub]

BEFORE and AFTER are folders of binaries; AFTER also has millrace-load. Each runs one controller and one node, and needs
--bytes of disk. A restart lasts until every partition has acknowledged a write. The live clients write 2,000 records of
1 KiB a second with acks=all, and read them. A backfill reads an evicted log for a quarter of --seconds, and must not
reach its end. The defaults take about five minutes.
"""
import argparse
import contextlib
import glob
import os
import shutil
import signal
import statistics
import subprocess
import sys
import time

import backfill
import run

CASES = ("cpu", "backfill", "restart", "scrub")
CPU_GOAL, BACKFILL_GOAL, RESTART_GOAL, P99_GOAL = 1.03, 1.1, 1.2, 1.2
# Ten times the default rates: the minimum, which holds up to 1 TB, and 4 TB in 14 days.
SCRUB_RATES = (10 << 20, 33_000_000)
FETCHED_BYTES_MAX = 256 << 20


class Build(run.Bench):
    def __init__(self, options, name):
        super().__init__(argparse.Namespace(loops=options.loops, scratch=os.path.join(options.scratch, name)))
        self.options = options
        self.name = name

    def program(self, name):
        return os.path.join(getattr(self.options, "after" if name == "millrace-load" else self.name), name)


class Side(run.Ours):
    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()

    def load(self, mode, topic, *words, configs=run.WHOLE):
        result = self.bench.load(mode, [*self.arguments(configs), "--topic", topic, "--label",
                                        f"{topic}/{self.bench.name}", *map(str, words)])
        if result is None:
            raise RuntimeError(f"the generator failed in mode {mode}")
        return result

    def cli(self, *words):
        subprocess.run([self.bench.program("millrace"), *words, "--bootstrap", f"127.0.0.1:{self.port}"],
                       stdout=subprocess.DEVNULL, check=True)

    def restart(self, topic, partitions, number=signal.SIGTERM):
        """Seconds from the start of the process."""
        run.stop(self.node, number)
        since = time.monotonic_ns()
        self.start_node()
        result = self.bench.load("spread", ["--bootstrap", f"127.0.0.1:{self.port}", "--topic", topic, "--partitions",
                                            str(partitions), "--since", str(since), "--label", self.bench.name])
        if result is None:
            raise RuntimeError("the node did not come back")
        return result["all_acked_s"]

    def disk_bytes(self):
        with open(f"/proc/{self.node.pid}/io") as file:
            return int(dict(line.split(":") for line in file)["read_bytes"])


def interleave(options, sides, measure):
    """The results of measure(side), as a list for each side. The order is reversed in every other round."""
    results = {side: [] for side in sides}
    for pair in range(options.pairs):
        for side in sides[::1 if pair % 2 == 0 else -1]:
            os.sync()
            results[side].append(measure(side))
    return list(results.values())


def row(name, goal, before, after):
    ratios = [b / a for a, b in zip(before, after, strict=True)]
    ratio = statistics.median(ratios)
    return [name, f"{statistics.median(before):.3f}", f"{statistics.median(after):.3f}",
            f"**{ratio:.3f}** [{min(ratios):.2f} - {max(ratios):.2f}]", f"<= {goal}", "yes" if ratio <= goal else "no"]


def cpu_rows(options, sides):
    def fetch(side, warmup=0):
        return side.load("fetch", "fetched", "--seconds", options.seconds, "--warmup", warmup)[run.GB]

    def fetch_after_restart(side):
        side.restart("fetched", 8)
        return fetch(side, options.seconds / 2)  # the first pass verifies the checksums

    def produce(side):
        return side.load("produce", "produced", "--seconds", options.seconds, "--warmup", options.seconds / 2,
                         configs=run.WORKLOADS[0].configs)[run.GB]

    for side in sides:
        side.load("fill", "fetched", "--bytes", min(options.bytes, FETCHED_BYTES_MAX))
    for name, measure in (("fetch of fresh records", fetch), ("repeated fetch after a restart", fetch_after_restart),
                          ("produce", produce)):
        yield row(f"{name}, CPU s/GB", CPU_GOAL, *interleave(options, sides, measure))


def backfill_rows(options, sides):
    def read_evicted(side, topic, partitions):
        for path in glob.glob(f"{side.directory}/**/{topic}-*/*.log", recursive=True):
            with open(path, "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        before = side.disk_bytes()
        result = side.load("fetch", topic, "--partitions", partitions, "--connections", partitions, "--seconds",
                           options.seconds / 4, "--warmup", 0)
        if not 0 < side.disk_bytes() - before < 0.95 * options.bytes / 2:
            raise RuntimeError("the backfill has read cached records: raise --bytes")
        return 1000 / max(result["mb_per_s"], 1)  # a busy disk can stall for a whole measurement

    for count in (1, 4):
        for side in sides:
            side.load("fill", f"cold{count}", "--bytes", options.bytes // 2, "--partitions", count, "--connections",
                      count, "--timeout", 170)
        times = interleave(options, sides, lambda side, count=count: read_evicted(side, f"cold{count}", count))
        yield row(f"backfill with {count} readers, s/GB", BACKFILL_GOAL, *times)


def restart_rows(options, sides):
    for number in (signal.SIGTERM, signal.SIGKILL):
        times = interleave(options, sides, lambda side, how=number: side.restart("stored", options.partitions, how))
        yield row(f"restart after {number.name}, s", RESTART_GOAL, *times)


def scrub_rows(options, side):
    speeds = {rate: [] for rate in (0, *SCRUB_RATES)}

    def live(rate):
        # With so short an interval the scrub never rests, and the limit sets its rate.
        settings = ["log.scrub.interval.ms=1", f"log.scrub.max.bytes.per.second={rate}"]
        side.cli("config", "set", "cluster", *(settings if rate else ["log.scrub.interval.ms=0"]), "--yes")
        began, before = time.monotonic(), side.disk_bytes()
        result = side.load("produce", "live", *backfill.LIVE, "--rate", 2000, "--seconds", 2 * options.seconds,
                           configs=options.config)
        speeds[rate].append((side.disk_bytes() - before) / (time.monotonic() - began) / 1e6)
        return result["end_p99_ms"]

    quiet, *scrubbed = interleave(options, list(speeds), live)
    for rate, latencies in zip(SCRUB_RATES, scrubbed, strict=True):
        yield row(f"live p99, ms, scrub at {rate / 1e6:.1f} MB/s (the disk gave {statistics.median(speeds[rate]):.1f})",
                  P99_GOAL, quiet, latencies)


def all_rows(options, builds):
    if "cpu" in options.cases:
        with Side(builds[0]) as before, Side(builds[1]) as after:
            yield from cpu_rows(options, [before, after])
    if "backfill" in options.cases:
        with Side(builds[0], check_ms=300000) as before, Side(builds[1], check_ms=300000) as after:
            yield from backfill_rows(options, [before, after])
    if not {"restart", "scrub"} & set(options.cases):
        return
    with Side(builds[0], check_ms=300000) as before, Side(builds[1], check_ms=300000) as after:
        for side in [before, after] if "restart" in options.cases else [after]:
            side.load("fill", "stored", "--bytes", options.bytes, "--partitions", options.partitions, "--timeout", 170)
            side.restart("stored", options.partitions)
        if "restart" in options.cases:
            yield from restart_rows(options, [before, after])
        if "scrub" in options.cases:
            yield from scrub_rows(options, after)


def parse():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("before")
    parser.add_argument("after")
    parser.add_argument("cases", nargs="*", help=f"{', '.join(CASES)}; all by default")
    parser.add_argument("--pairs", type=int, default=6)
    parser.add_argument("--seconds", type=float, default=2, help="of a CPU measurement; latencies take twice that")
    parser.add_argument("--bytes", type=int, default=5_000_000_000, help="stored, for all cases but cpu")
    parser.add_argument("--partitions", type=int, default=500)
    parser.add_argument("--config", action="append", default=[], metavar="KEY=VALUE", help="of the live topic")
    parser.add_argument("--loops", type=int, default=1)
    parser.add_argument("--scratch", default=os.path.join(run.ROOT, "build", "bench"), help="for the nodes' data")
    parser.add_argument("--no-tuning", action="store_true", help="leave priorities and congestion control alone")
    options = parser.parse_args()
    if not set(options.cases) <= set(CASES):
        parser.error(f"the cases are {', '.join(CASES)}")
    options.cases = options.cases or CASES
    return options


def main():
    options = parse()
    rows = []
    with contextlib.ExitStack() as stack:
        if not options.no_tuning:
            stack.callback(run.restore_machine, run.prepare_machine())
        builds = [Build(options, name) for name in ("before", "after")]
        for build in builds:
            stack.callback(shutil.rmtree, build.scratch, ignore_errors=True)
        stack.callback(backfill.print_table, ["measure", "without", "with", "ratio [least - most]", "goal", "met"],
                       rows)
        rows.extend(all_rows(options, builds))
    return 0


if __name__ == "__main__":
    sys.exit(main())
