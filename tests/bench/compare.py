#!/usr/bin/env python3
"""Runs the same loads against two builds of Millrace, in alternating pairs, and prints a table of ratios.

    tests/bench/compare.py --baseline-build OTHER/build/release

Each cluster has three nodes and one controller. Results go to build/bench. versus_kafka.py compares with Apache Kafka.
"""
import argparse
import contextlib
import dataclasses
import json
import os
import shutil
import statistics
import time

import replicas
import run

# Bounds the disk space of a run.
RETENTION = [f"segment.bytes={64 << 20}", f"retention.bytes={64 << 20}", "file.delete.delay.ms=0"]
# Seconds of each workload before the first counted run, so that retention has begun.
WARMUP_S = 10
METRICS = ("cpu_s_per_gb", "mb_per_s")


@dataclasses.dataclass(frozen=True)
class Workload:
    title: str
    mode: str
    arguments: str
    replicas: int = 1
    synced: bool = False


WORKLOADS = {
    "produce": Workload("produce, 16 KB batches, one replica", "produce", "--records 15"),
    "single": Workload("produce, single records of 1 KiB, one replica", "produce", "--records 1"),
    "fetch": Workload("fetch, 64 KB responses", "fetch", f"--max-bytes {64 << 10}"),
    "replicated": Workload("produce, 16 KB batches, three replicas", "produce", "--records 15 --acks -1", 3),
    "synced": Workload("produce, 16 KB batches, three replicas, synced", "produce", "--records 15 --acks -1", 3, True),
}


@dataclasses.dataclass(frozen=True)
class Cluster:
    name: str
    bootstrap: str
    pids: list


def start_millrace(stack, name, options, build):
    """Starts a cluster of the programs in `build`, which `stack` stops."""
    scratch = os.path.join(options.scratch or os.path.join(run.ROOT, "build", "bench"), name)
    bench = run.Bench(argparse.Namespace(loops=options.loops, scratch=scratch, build=build))
    stack.callback(shutil.rmtree, scratch, ignore_errors=True)
    fleet = stack.enter_context(replicas.Fleet(bench))
    return Cluster(name, fleet.bootstrap, [process.pid for process in fleet.processes])


def load(bench, cluster, name, mode, more):
    workload = WORKLOADS[name]
    configs = (run.FSYNC if workload.synced else run.WHOLE) + (RETENTION if mode == "produce" else [])
    arguments = ["--bootstrap", cluster.bootstrap, "--topic", name, "--create", "--replicas", str(workload.replicas),
                 "--label", f"{name}/{cluster.name}", *more]
    arguments += [word for config in configs for word in ("--config", config)]
    arguments += [word for pid in cluster.pids for word in ("--pid", str(pid))]
    os.sync()
    result = bench.load(mode, arguments)
    if result is None:
        raise SystemExit(f"{name} failed on {cluster.name}")
    return result


def measure(bench, clusters, name):
    """Returns a list of pairs, each with one result for each cluster."""
    workload = WORKLOADS[name]

    def once(cluster, warmup, seconds):
        window = ["--warmup", str(warmup), "--seconds", str(seconds)]
        return load(bench, cluster, name, workload.mode, workload.arguments.split() + window)

    for cluster in clusters:
        if workload.mode == "fetch":
            load(bench, cluster, name, "fill", ["--bytes", str(run.FILL // 4)])
        once(cluster, WARMUP_S, 1)
    pairs = []
    for pair in range(bench.options.pairs):
        order = clusters if pair % 2 == 0 else clusters[::-1]
        results = {cluster.name: once(cluster, 1, bench.options.seconds) for cluster in order}
        pairs.append([results[cluster.name] for cluster in clusters])
    return pairs


def cells(pairs, metric, unit=1):
    """The medians of the baseline and of Millrace, and the median, minimum and maximum of their ratio."""
    medians = [f"{statistics.median(pair[side][metric] for pair in pairs) / unit:.4g}" for side in (0, 1)]
    ratios = [ours[metric] / baseline[metric] for baseline, ours in pairs]
    return [*medians, f"{statistics.median(ratios):.2f} [{min(ratios):.2f} - {max(ratios):.2f}]"]


def print_table(results):
    print("| workload | cpu-s/GB: baseline | Millrace | ratio | MB/s: baseline | Millrace | ratio |"
          " resident MB: baseline | Millrace |")
    print("|---" * 9 + "|")
    for name, pairs in results.items():
        row = [cell for metric in METRICS for cell in cells(pairs, metric)] + cells(pairs, "rss_bytes", 1e6)[:2]
        print(f"| {WORKLOADS[name].title} | " + " | ".join(row) + " |")


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--baseline-build", metavar="DIRECTORY", required=True)
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=list(WORKLOADS))
    parser.add_argument("--pairs", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=3)
    parser.add_argument("--loops", type=int, default=1, help="num.loops of each node")
    parser.add_argument("--build", default=os.path.join(run.ROOT, "build", "release"))
    parser.add_argument("--scratch", help="directory for Millrace's data (default: build/bench)")
    return parser.parse_args()


def main():
    options = parse()
    with contextlib.ExitStack() as stack:
        bench = run.Bench(options)
        stack.callback(shutil.rmtree, bench.scratch, ignore_errors=True)
        clusters = [start_millrace(stack, "baseline", options, options.baseline_build),
                    start_millrace(stack, "millrace", options, options.build)]
        results = {name: measure(bench, clusters, name) for name in options.workloads}
    os.makedirs(bench.out, exist_ok=True)
    path = os.path.join(bench.out, f"comparison-{time.strftime('%Y%m%d-%H%M%S', time.gmtime())}.json")
    with open(path, "w", encoding="utf-8") as file:
        json.dump({"options": vars(options), "results": results}, file, indent=1)
    print_table(results)
    print(f"written to {path}")


if __name__ == "__main__":
    main()
