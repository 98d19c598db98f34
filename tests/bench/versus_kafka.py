#!/usr/bin/env python3
"""Runs the same clients against Millrace and Apache Kafka, prints a table, stores the results and draws a chart.

    tests/bench/versus_kafka.py --build build/release       measures; about ten minutes after the downloads
    tests/bench/versus_kafka.py --redraw RESULTS.json       prints the table and draws the chart of an earlier run

Each system has three controllers and three brokers on this machine, with default settings; kafka_fleet.py has the
exceptions. Topics have three replicas and min.insync.replicas=2, and producers use acks=all. The client is librdkafka:
it needs less CPU time per record than the Java producer, which leaves more to the servers. Kafka comes from Maven
Central and librdkafka from PyPI. The run needs a JDK, Maven, 6 GB of memory and at most 20 GB of disk space.
"""
import argparse
import dataclasses
import datetime
import itertools
import json
import os
import pathlib
import platform
import shutil
import signal
import subprocess
import sys
import time

import end_to_end
import kafka_fleet
import replicas
import run
import versus_report
from durable import RATE

TRAFFIC = os.path.join(os.path.dirname(os.path.abspath(__file__)), "traffic.py")
# Partitions by workload, in the order of the run. The workloads that gain most from warm JVMs come last.
WORKLOADS = {"produce-3": 3, "catch-up": 3, "latency": end_to_end.PARTITIONS, "produce-300": 300}
# Kafka takes many seconds to create 300 partitions, so such a topic serves several runs, until it holds this much.
TOPIC_BYTES_MAX = 1_200_000_000
# With five requests in flight, as in traffic.py, a server that falls behind gets larger batches and catches up.
LATENCY_PRODUCER = {"linger.ms": 0, "max.in.flight": 5}
# A run begins once all servers together use less than this share of a core, or after the timeout.
IDLE_CORES, IDLE_SAMPLE_S, IDLE_TIMEOUT_S = 0.25, 0.2, 1
# Of Kafka's warm-up, this share comes before each workload's rounds, and the rest before the first workload.
WARMUP_SHARE, WARMUP_RUN_S = 0.1, 7


@dataclasses.dataclass
class Setup:
    """One column of the table: a system and the configs of its topics. It has at most one topic at a time."""
    name: str
    fleet: replicas.Fleet
    configs: tuple = ()
    topic: str | None = None
    topic_bytes: int = 0

    def delete_topic(self):
        if self.topic is not None:
            self.fleet.delete(self.topic)
        self.topic, self.topic_bytes = None, 0


def cpu_seconds(processes):
    """By the clocks that clock_getcpuclockid(3) names: the ticks in /proc are too coarse for a consumer's run."""
    return sum(time.clock_gettime(~process.pid << 3 | 2) for process in processes)


def resident_mb(processes):
    pages = sum(int(pathlib.Path(f"/proc/{one.pid}/statm").read_text().split()[1]) for one in processes)
    return pages * os.sysconf("SC_PAGE_SIZE") / 1e6


class Comparison:
    def __init__(self, bench, python, millrace, kafka):
        self.bench, self.options, self.python = bench, bench.options, python
        self.fleets = (millrace, kafka)
        self.kafka_setups = [Setup("kafka-flush", kafka, ("flush.messages=1",)), Setup("kafka-default", kafka)]
        # The systems take turns, and the setups that promise the same run next to each other.
        self.setups = [Setup("millrace-default", millrace), self.kafka_setups[0],
                       Setup("millrace-memory", millrace, ("durability=memory",)), self.kafka_setups[1]]
        self.topic_numbers = itertools.count()

    def client(self, mode, fleet, *words):
        return [self.python, "-B", TRAFFIC, mode, fleet.bootstrap, *map(str, words)]

    def create_topic(self, setup, workload):
        setup.topic, partitions = f"run{next(self.topic_numbers)}", WORKLOADS[workload]
        setup.fleet.create(setup.topic, partitions, ["min.insync.replicas=2", *setup.configs])
        backlog = self.options.backlog_mb * 1_000_000 // end_to_end.SIZE // partitions
        records = backlog if workload == "catch-up" else 1
        subprocess.run(self.client("fill", setup.fleet, setup.topic, records), check=True)

    def settle(self):
        """Waits for the disk, and for what the servers still do after the last run, such as compiling."""
        os.sync()
        processes = [process for fleet in self.fleets for process in fleet.processes]
        until = time.monotonic() + IDLE_TIMEOUT_S
        while time.monotonic() < until:
            before = cpu_seconds(processes)
            time.sleep(IDLE_SAMPLE_S)
            if cpu_seconds(processes) - before < IDLE_CORES * IDLE_SAMPLE_S:
                return

    def transfer(self, mode, setup, seconds):
        """Samples the servers at both ends of the client's window."""
        others = next(fleet for fleet in self.fleets if fleet is not setup.fleet).processes
        words = self.client(mode, setup.fleet, setup.topic, self.options.warmup, seconds)
        with subprocess.Popen(words, stdout=subprocess.PIPE) as client:
            samples = [(int(line), time.monotonic(), cpu_seconds(setup.fleet.processes), cpu_seconds(others))
                       for line in client.stdout]
        if client.returncode != 0:
            raise SystemExit(f"{mode} failed on {setup.name}")
        setup.topic_bytes += samples[-1][0] if mode == "produce" else 0
        moved, elapsed, cpu, other_cpu = (end - begin for begin, end in zip(*samples, strict=True))
        return {"mb_per_s": moved / 1e6 / elapsed, "cpu_s_per_gb": cpu / (moved / 1e9),
                "resident_mb": resident_mb(setup.fleet.processes), "other_system_cores": other_cpu / elapsed}

    def run_clients(self, workload, setup, seconds):
        if workload == "latency":
            return end_to_end.run_clients(self.python, setup.fleet, setup.topic, LATENCY_PRODUCER, RATE,
                                          (self.options.warmup, seconds))
        if workload == "catch-up":
            return self.transfer("consume", setup, seconds / 2)
        return self.transfer("produce", setup, seconds)

    def run_once(self, label, workload, setup, seconds):
        began = time.monotonic()
        if setup.topic is None:
            self.create_topic(setup, workload)
        if label != "warm-up":
            self.settle()
        result = self.run_clients(workload, setup, seconds)
        if workload in ("produce-3", "latency") or setup.topic_bytes > TOPIC_BYTES_MAX:
            setup.delete_topic()
        for fleet in self.fleets:
            fleet.check_running()
        figures = " ".join(f"{key}={versus_report.number(value)}" for key, value in result.items())
        run.say(f"{label}, {workload}, {setup.name} ({time.monotonic() - began:.1f} s): {figures}")
        return result

    def warm_up(self, workloads, share):
        """Runs the workloads on Kafka, so that its JVMs compile them."""
        until = time.monotonic() + share * self.options.kafka_warmup
        for setup, workload in itertools.cycle(itertools.product(self.kafka_setups, workloads)):
            if (left := until - time.monotonic()) <= 0:
                return
            self.run_once("warm-up", workload, setup, min(left, WARMUP_RUN_S))

    def run_rounds(self, workload, deadline):
        """Returns a list of {setup: result}. After the first, begins no round that would end after the deadline."""
        for setup in self.setups:
            setup.delete_topic()
        for setup in self.setups:
            self.create_topic(setup, workload)
        self.warm_up([workload], WARMUP_SHARE)
        rounds, last_s = [], 0
        for number in range(self.options.rounds):
            began = time.monotonic()
            if rounds and began + last_s > deadline:
                run.say(f"{workload}: only {number} of {self.options.rounds} rounds fit into --time-limit")
                break
            rounds.append({setup.name: self.run_once(f"round {number + 1}", workload, setup, self.options.seconds)
                           for setup in (self.setups if number % 2 == 0 else self.setups[::-1])})
            last_s = time.monotonic() - began
        return rounds

    def run_all(self, deadline):
        for fleet in self.fleets:
            subprocess.run(self.client("await", fleet, replicas.NODES), check=True)
        # Between them these two produce and fetch both single records and large batches.
        self.warm_up(["latency", "produce-3"], 1 - WARMUP_SHARE * len(WORKLOADS))
        return {workload: self.run_rounds(workload, deadline) for workload in WORKLOADS}


def describe_machine():
    congestion_control = pathlib.Path("/proc/sys/net/ipv4/tcp_congestion_control").read_text().strip()
    return {"cores": len(os.sched_getaffinity(0)), "kernel": platform.release(), "architecture": platform.machine(),
            "congestion_control": congestion_control}


def compare(options):
    python = run.python_with_clients()
    kafka_fleet.java()
    began = time.monotonic()
    bench = run.Bench(options)
    with replicas.Fleet(bench, [], controllers=3) as millrace, kafka_fleet.KafkaFleet(bench) as kafka:
        run.say(f"both clusters are ready after {time.monotonic() - began:.0f} s; their logs are in {bench.scratch}")
        workloads = Comparison(bench, python, millrace, kafka).run_all(began + options.time_limit)
    shutil.rmtree(bench.scratch)  # after a failure the logs stay
    return {"date": datetime.date.today().isoformat(), "kafka": kafka_fleet.version(), "machine": describe_machine(),
            "seconds": options.seconds, "backlog_mb": options.backlog_mb, "kafka_warmup_s": options.kafka_warmup,
            "total_s": time.monotonic() - began, "workloads": workloads}


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--build", default=os.path.join(run.ROOT, "build", "release"), help="default: build/release")
    add("--rounds", type=int, default=5, help="default: %(default)s")
    add("--seconds", type=float, default=2, help="counted of each run; a consumer has half (default: %(default)s)")
    add("--ramp", dest="warmup", type=float, default=0.4, metavar="SECONDS",
        help="not counted at the start of each run (default: %(default)s)")
    add("--kafka-warmup", type=float, default=120, metavar="SECONDS", help="default: %(default)s")
    add("--time-limit", type=float, default=580, metavar="SECONDS",
        help="leave out the rounds that would end later (default: %(default)s)")
    add("--backlog-mb", type=int, default=200, help="the data that the consumer reads (default: %(default)s)")
    add("--scratch", help="directory for the data (default: build/bench)")
    add("--json", default=os.path.join(run.ROOT, "build", "bench", "versus-kafka.json"),
        help="default: build/bench/versus-kafka.json")
    add("--chart", default=os.path.join(run.ROOT, "docs", "images", "performance.svg"),
        help="default: docs/images/performance.svg")
    add("--redraw", metavar="RESULTS.json", help="measure nothing")
    parser.set_defaults(loops=None)
    options = parser.parse_args()
    if min(options.rounds, options.seconds, options.backlog_mb) <= 0:
        parser.error("--rounds, --seconds and --backlog-mb must be positive")
    return options


def write(path, text):
    os.makedirs(os.path.dirname(os.path.abspath(path)), exist_ok=True)
    pathlib.Path(path).write_text(text, encoding="utf-8")
    run.say(f"written to {path}")


def main():
    options = parse()
    if not options.redraw:
        signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the servers are stopped
        write(options.json, json.dumps(compare(options), indent=1) + "\n")
    results = json.loads(pathlib.Path(options.redraw or options.json).read_text(encoding="utf-8"))
    print(versus_report.table(results))
    write(options.chart, versus_report.chart(results))


if __name__ == "__main__":
    main()
