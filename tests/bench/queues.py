#!/usr/bin/env python3
"""Share groups on Millrace and on Apache Kafka in one run: records per second and server CPU time per record.

    tests/bench/queues.py --build build/release         about four minutes after the downloads

Each system has three controllers and three brokers with default settings, so Millrace syncs
every acknowledgement to disk and Kafka does not. The topic has three partitions, three replicas and records of 1 KiB.
In each round a new share group of librdkafka consumers accepts the whole topic. A round is measured from its first
record until the last acknowledgement is confirmed.
"""
import argparse
import os
import shutil
import signal
import statistics
import subprocess
import sys
import time

import kafka_fleet
import kafka_tools
import replicas
import run
from measuring import TRAFFIC, cpu_seconds

TOPIC, PARTITIONS = "jobs", 3


def traffic(python, mode, fleet, *words):
    return [python, "-B", TRAFFIC, mode, fleet.bootstrap, *map(str, words)]


def drain(bench, python, fleet, group):
    """Returns records per second, and microseconds of the servers' CPU time per record."""
    subprocess.run([bench.program("millrace"), "config", "set", "group", group, "share.auto.offset.reset=earliest",
                    "--bootstrap", fleet.bootstrap], capture_output=True, check=True)
    time.sleep(0.5)  # every broker must have the setting before the group first reads
    words = traffic(python, "share", fleet, TOPIC, group, bench.options.consumers, bench.options.records)
    with subprocess.Popen(words, stdout=subprocess.PIPE) as client:
        samples = [(int(line), time.monotonic(), cpu_seconds(fleet.processes)) for line in client.stdout]
    if client.returncode != 0:
        raise SystemExit(f"the consumers failed on {fleet.name}")
    records, elapsed, cpu = (end - begin for begin, end in zip(*samples, strict=True))
    run.say(f"{group}: {records / elapsed:.0f} records/s, {cpu * 1e6 / records:.2f} us of server CPU per record")
    return records / elapsed, cpu * 1e6 / records


def measure(bench, python, fleets):
    """Returns {system: the result of each round}."""
    options, results = bench.options, {name: [] for name in fleets}
    for fleet in fleets.values():
        subprocess.run(traffic(python, "await", fleet, replicas.NODES), check=True)
        fleet.create(TOPIC, PARTITIONS, ["min.insync.replicas=2"])
        subprocess.run(traffic(python, "fill", fleet, TOPIC, options.records // PARTITIONS), check=True)
    os.sync()
    drain(bench, python, fleets["millrace"], "millrace-warm-up")
    until = time.monotonic() + options.kafka_warmup
    while True:
        drain(bench, python, fleets["kafka"], f"kafka-warm-up-{time.monotonic_ns()}")
        if time.monotonic() >= until:
            break
    for number in range(options.rounds):
        for name in sorted(fleets, reverse=number % 2 == 1):
            results[name].append(drain(bench, python, fleets[name], f"{name}-round-{number + 1}"))
    return results


def report(results):
    def spread(values, digits):
        return f"{statistics.median(values):,.{digits}f} ({min(values):,.{digits}f} to {max(values):,.{digits}f})"

    print(f"| median (range) | Millrace | Apache Kafka {kafka_tools.version()} | ratio |\n|---|---|---|---|")
    for column, (title, digits) in enumerate((("records per second", 0), ("server CPU per record, microseconds", 2))):
        ours, theirs = ([row[column] for row in results[name]] for name in ("millrace", "kafka"))
        ratios = [one / other for one, other in zip(ours, theirs, strict=True)]
        print(f"| {title} | {spread(ours, digits)} | {spread(theirs, digits)} | {spread(ratios, 2)} |")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--build", default=os.path.join(run.ROOT, "build", "release"), help="default: build/release")
    add("--rounds", type=int, default=5, help="default: %(default)s")
    add("--records", type=int, default=450_000, help="in the topic (default: %(default)s)")
    add("--consumers", type=int, default=6, help="default: %(default)s")
    add("--kafka-warmup", type=float, default=60, metavar="SECONDS", help="default: %(default)s")
    add("--scratch", help="directory for the data (default: build/bench)")
    parser.set_defaults(loops=None)
    options = parser.parse_args()
    if min(options.rounds, options.consumers) <= 0 or options.records < 30_000:
        parser.error("--rounds and --consumers must be positive, and --records at least 30000")
    options.records -= options.records % PARTITIONS
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the servers are stopped
    python = run.python_with_clients()
    kafka_tools.java()
    bench = run.Bench(options)
    with replicas.Fleet(bench, [], controllers=3) as millrace, kafka_fleet.KafkaFleet(bench) as kafka:
        results = measure(bench, python, {"millrace": millrace, "kafka": kafka})
    shutil.rmtree(bench.scratch)  # after a failure the logs stay
    report(results)


if __name__ == "__main__":
    main()
