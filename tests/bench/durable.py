#!/usr/bin/env python3
"""Measures what the default durability class costs beside class memory: three nodes with default settings on one disk,
three replicas, acks=all, in alternating pairs.

    tests/bench/durable.py                    both parts
    tests/bench/durable.py throughput         16 KB batches, 45 in flight, over 3, 30 and 300 partitions
    tests/bench/durable.py latency            librdkafka at 2,000 records/s, beside a bare sync of the same disk
"""
import argparse
import os
import shutil
import statistics
import time

import end_to_end
import replicas
import run

CLASSES = ("fsync", "memory")
LOAD = ["--records", "15", "--connections", "9", "--depth", "5", "--acks", "-1"]
RATE = 2000
BARE_SYNCS = 300


def spread(values):
    return f"{statistics.median(values):.3g} [{min(values):.3g} - {max(values):.3g}]"


def in_turn(pair):
    return CLASSES if pair % 2 == 0 else CLASSES[::-1]


def produce(bench, fleet, durability, partitions, pair):
    """Each run has a new topic, which is deleted so that its unsynced pages do not burden the next."""
    topic = f"{durability}-{partitions}-{pair}"
    fleet.create(topic, partitions, [f"durability={durability}"])
    os.sync()
    arguments = ["--bootstrap", fleet.bootstrap, "--topic", topic, "--partitions", str(partitions), "--label", topic,
                 "--warmup", str(bench.options.warmup), "--seconds", str(bench.options.seconds), *LOAD]
    result = bench.load("produce", arguments + [word for one in fleet.processes for word in ("--pid", str(one.pid))])
    if result is None:
        raise SystemExit(f"the load on {topic} failed")
    fleet.delete(topic)
    return result


def throughput(bench, fleet):
    counts = bench.options.partitions
    rounds = [{(durability, count): produce(bench, fleet, durability, count, pair)
               for count in counts for durability in in_turn(pair)} for pair in range(bench.options.pairs)]
    print(f"| partitions | fsync, MB/s | memory, MB/s | fsync : memory | fsync : fsync at {counts[0]} |"
          " fsync, cpu-s/GB | memory, cpu-s/GB |\n" + "|---" * 7 + "|")
    for count in counts:
        rates, costs = ([[one[durability, count][metric] for one in rounds] for durability in CLASSES]
                        for metric in ("mb_per_s", "cpu_s_per_gb"))
        fewest = [one["fsync", counts[0]]["mb_per_s"] for one in rounds]
        ratios = [spread([ours / other for ours, other in zip(rates[0], others, strict=True)])
                  for others in (rates[1], fewest)]
        medians = [f"{statistics.median(values):.3g}" for values in rates + costs]
        print("| " + " | ".join([str(count), *medians[:2], *ratios, *medians[2:]]) + " |")


def bare_sync_ms(directory):
    """The median time of one writer that appends 1 KiB to a file and syncs it, at the pace of the records."""
    times = []
    with open(os.path.join(directory, "bare"), "wb", buffering=0) as file:
        for _ in range(BARE_SYNCS):
            begin = time.perf_counter()
            file.write(bytes(end_to_end.SIZE))
            os.fdatasync(file.fileno())
            times.append(1000 * (time.perf_counter() - begin))
            time.sleep(1 / RATE)
    return statistics.median(times)


def latency(bench, fleet):
    python = run.python_with_clients()
    rounds = []
    for pair in range(bench.options.pairs):
        os.sync()
        one = {"bare": bare_sync_ms(bench.scratch)}
        for durability in in_turn(pair):
            topic = f"latency-{durability}-{pair}"
            one[durability] = end_to_end.measure(bench, fleet, python, topic, (durability, 0), RATE)
            fleet.delete(topic)
        rounds.append(one)
    rows = {f"{durability}: {name}, ms": [one[durability][f"{name}_ms"] for one in rounds]
            for durability in CLASSES for name in ("p50", "p99")}
    rows["a bare sync, ms"] = [one["bare"] for one in rounds]
    rows["p50 of fsync less that of memory, in bare syncs"] = [
        (one["fsync"]["p50_ms"] - one["memory"]["p50_ms"]) / one["bare"] for one in rounds]
    rows["fsync: p99 : p50"] = [one["fsync"]["p99_ms"] / one["fsync"]["p50_ms"] for one in rounds]
    print("| end to end | median [range] |\n|---|---|")
    for title, values in rows.items():
        print(f"| {title} | {spread(values)} |")


def main():
    parts = {"throughput": throughput, "latency": latency}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", nargs="?", choices=parts)
    parser.add_argument("--pairs", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=5)
    parser.add_argument("--warmup", type=float, default=1.5)
    parser.add_argument("--partitions", type=int, nargs="+", default=[3, 30, 300])
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of the nodes")
    parser.add_argument("--build", default=os.path.join(run.ROOT, "build", "release"))
    parser.add_argument("--scratch", help="directory for the data (default: build/bench)")
    parser.set_defaults(loops=None)
    bench = run.Bench(parser.parse_args())
    try:
        with replicas.Fleet(bench, bench.options.set) as fleet:
            for name, part in parts.items():
                if bench.options.part in (None, name):
                    part(bench, fleet)
    finally:
        shutil.rmtree(bench.scratch, ignore_errors=True)


if __name__ == "__main__":
    main()
