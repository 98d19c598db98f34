#!/usr/bin/env python3
"""Runs the same clients against Millrace and Apache Kafka, prints a table, stores the results and draws a chart.

    tests/bench/versus_kafka.py                             measures all workloads
    tests/bench/versus_kafka.py produce-3 consume-tls-1     measures these; the number is that of the brokers
    tests/bench/versus_kafka.py --redraw RESULTS.json       prints the table and draws the chart of an earlier run

Both systems run on this machine with default settings; kafka_fleet.py has the exceptions. Each round measures both, one
after the other, while the other is idle. Topics have a replica on every broker. Kafka's Java producer writes at full
speed with its defaults; librdkafka consumes and measures latency. Kafka comes from Maven Central, librdkafka from PyPI.

All workloads take about 25 minutes. The run needs a JDK, Maven, 6 GB of memory, and 10 GB of disk space.
"""
import argparse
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

TRAFFIC = os.path.join(os.path.dirname(os.path.abspath(__file__)), "traffic.py")
JAVA_TRAFFIC = os.path.join(os.path.dirname(TRAFFIC), "Traffic.java")
# Topic configs by column of the table, in the order of the even rounds. The first two are the defaults.
SETUPS = {"millrace-default": (), "kafka-default": (), "millrace-memory": ("durability=memory",),
          "kafka-flush": ("flush.messages=1",)}
RATE = 2000
# With five requests in flight, as in traffic.py, a server that falls behind gets larger batches and catches up.
LATENCY_PRODUCER = {"linger.ms": 0, "max.in.flight": 5}
# A run begins once all servers together use less than this share of a core, or after the timeout.
IDLE_CORES, IDLE_SAMPLE_S, IDLE_TIMEOUT_S = 0.25, 0.2, 1
# Before that, the disk must be rested: so many small syncs in a row each end in time.
REST_SYNCS, REST_SYNC_S, REST_PAUSE_S, REST_TIMEOUT_S = 40, 0.02, 0.01, 120


def cpu_seconds(processes):
    """By the clocks that clock_getcpuclockid(3) names: the ticks in /proc are too coarse for a consumer's run."""
    return sum(time.clock_gettime(~process.pid << 3 | 2) for process in processes)


def resident_mb(processes):
    pages = sum(int(pathlib.Path(f"/proc/{one.pid}/statm").read_text().split()[1]) for one in processes)
    return pages * os.sysconf("SC_PAGE_SIZE") / 1e6


def rest_disk(directory):
    """Writeback, and a file system that discards freed blocks, delay every sync for a while after a run."""
    os.sync()
    until, calm = time.monotonic() + REST_TIMEOUT_S, 0
    with open(os.path.join(directory, "probe"), "wb", buffering=0) as probe:
        while calm < REST_SYNCS:
            began = time.monotonic()
            if began > until:
                raise SystemExit(f"the disk is still busy after {REST_TIMEOUT_S} s")
            probe.write(bytes(4096))
            os.fdatasync(probe)
            calm = calm + 1 if time.monotonic() - began < REST_SYNC_S else 0
            time.sleep(REST_PAUSE_S)


def make_certificate(path):
    """Writes authority.pem for clients and server.pem for servers. `path` gives the path for a file's name."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", path("key.pem"),
                    "-out", path("authority.pem")], check=True, stderr=subprocess.DEVNULL)
    with open(path("server.pem"), "w") as server:
        for name in ("key.pem", "authority.pem"):
            with open(path(name)) as file:
                server.write(file.read())


class System:
    """Runs the workloads on one cluster. Every writer has a new topic, so that none pays for another's writeback."""

    def __init__(self, fleet, python, producer):
        self.fleet, self.python, self.producer, self.options = fleet, python, producer, fleet.bench.options
        self.authority = os.path.join(fleet.bench.scratch, "authority.pem")
        self.topic_numbers = itertools.count()
        self.backlog, self.warm = None, False

    def client(self, *words):
        return [self.python, "-B", TRAFFIC, *map(str, words)]

    def create_topic(self, setup, records):
        topic = f"run{next(self.topic_numbers)}"
        self.fleet.create(topic, end_to_end.PARTITIONS,
                          [f"min.insync.replicas={min(2, self.fleet.brokers)}", *SETUPS[setup]])
        subprocess.run(self.client("fill", self.fleet.bootstrap, topic, records), check=True)
        return topic

    def settle(self):
        """Waits for the disk, and for what the servers still do, such as compiling."""
        rest_disk(self.fleet.bench.scratch)
        until = time.monotonic() + IDLE_TIMEOUT_S
        while time.monotonic() < until:
            before = cpu_seconds(self.fleet.processes)
            time.sleep(IDLE_SAMPLE_S)
            if cpu_seconds(self.fleet.processes) - before < IDLE_CORES * IDLE_SAMPLE_S:
                return

    def sample(self, client):
        """Samples the servers at both ends of the client's window."""
        samples = [(int(line), time.monotonic(), cpu_seconds(self.fleet.processes))
                   for line in itertools.islice(client.stdout, 2)]
        if len(samples) < 2:
            raise SystemExit(f"the client failed on {self.fleet.name}")
        moved, elapsed, cpu = (end - begin for begin, end in zip(*samples, strict=True))
        return {"mb_per_s": moved / 1e6 / elapsed, "cpu_us": cpu * 1e6 / (moved / end_to_end.SIZE)}

    def produce(self, topic, tls, durations):
        settings = [f"bootstrap.servers={self.fleet.tls_bootstrap if tls else self.fleet.bootstrap}"]
        if tls:
            settings += ["security.protocol=SSL", "ssl.truststore.type=PEM",
                         f"ssl.truststore.location={self.authority}"]
        print(topic, *durations, *settings, sep="\t", file=self.producer.stdin, flush=True)
        result = self.sample(self.producer)
        self.producer.stdout.readline()
        return result if tls else {**result, "resident_mb": resident_mb(self.fleet.processes)}

    def consume(self, setup, tls, durations):
        records = self.options.backlog_mb * 1_000_000 // end_to_end.SIZE // end_to_end.PARTITIONS
        self.backlog = self.backlog or self.create_topic(setup, records)
        self.settle()
        words = ["consume", self.fleet.tls_bootstrap if tls else self.fleet.bootstrap, self.backlog, *durations]
        if tls:
            words += ["security.protocol=SSL", f"ssl.ca.location={self.authority}"]
        with subprocess.Popen(self.client(*words), stdout=subprocess.PIPE) as client:
            return self.sample(client)

    def run_once(self, label, workload, setup, seconds):
        began, tls, durations = time.monotonic(), "tls" in workload, (self.options.warmup, seconds)
        if workload.startswith("consume"):
            result = self.consume(setup, tls, durations)
        else:
            topic = self.create_topic(setup, 1)
            self.settle()
            result = (self.produce(topic, tls, durations) if workload.startswith("produce") else
                      end_to_end.run_clients(self.python, self.fleet, topic, LATENCY_PRODUCER, RATE, durations))
            self.fleet.delete(topic)
        self.fleet.check_running()
        figures = " ".join(f"{key}={versus_report.number(value)}" for key, value in result.items())
        run.say(f"{label}, {workload}, {setup} ({time.monotonic() - began:.1f} s): {figures}")
        return result


def run_rounds(options, systems, workload):
    """The JVMs warm up with the same workload. TLS and consumers are measured with the default setups only."""
    setups = list(SETUPS)[:2 if "tls" in workload or workload.startswith("consume") else None]
    kafka = systems["kafka"]
    # JVMs that share their cores compile slowly, so they need minutes after their start.
    for _ in range(1 if kafka.warm else kafka.fleet.brokers):
        kafka.run_once("warm-up", workload, "kafka-default", options.kafka_warmup * kafka.fleet.brokers)
    kafka.warm = True
    return [{setup: systems[setup.split("-")[0]].run_once(f"round {number + 1}", workload, setup, options.seconds)
             for setup in (setups if number % 2 == 0 else setups[::-1])} for number in range(options.rounds)]


def describe_machine():
    congestion_control = pathlib.Path("/proc/sys/net/ipv4/tcp_congestion_control").read_text().strip()
    return {"cores": len(os.sched_getaffinity(0)), "kernel": platform.release(), "architecture": platform.machine(),
            "congestion_control": congestion_control}


def compare(options):
    python = run.python_with_clients()
    java = [*kafka_fleet.java(), "-XX:+UseSerialGC", "-Xmx512m", JAVA_TRAFFIC]
    began = time.monotonic()
    bench = run.Bench(options)
    make_certificate(lambda name: os.path.join(bench.scratch, name))
    keystore, workloads = os.path.join(bench.scratch, "server.pem"), {}
    run.say(f"the servers' logs are in {bench.scratch}")
    wanted = [name for name in versus_report.WORKLOADS if name in options.workloads or not options.workloads]
    with subprocess.Popen(java, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as producer:
        for brokers, names in itertools.groupby(wanted, lambda name: int(name[-1])):
            with (replicas.Fleet(bench, [], brokers, brokers, keystore) as millrace,
                  kafka_fleet.KafkaFleet(bench, brokers, keystore) as kafka):
                systems = {"millrace": System(millrace, python, producer), "kafka": System(kafka, python, producer)}
                workloads |= {name: run_rounds(options, systems, name) for name in names}
    shutil.rmtree(bench.scratch)  # after a failure the logs stay
    return {"date": datetime.date.today().isoformat(), "kafka": kafka_fleet.version(), "machine": describe_machine(),
            "seconds": options.seconds, "backlog_mb": options.backlog_mb, "kafka_warmup_s": options.kafka_warmup,
            "total_s": time.monotonic() - began, "workloads": workloads}


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("workloads", nargs="*", metavar="WORKLOAD", help=", ".join(versus_report.WORKLOADS))
    add("--build", default=os.path.join(run.ROOT, "build", "release"), help="default: build/release")
    add("--rounds", type=int, default=5, help="default: %(default)s")
    add("--seconds", type=float, default=5, help="counted of each run (default: %(default)s)")
    add("--ramp", dest="warmup", type=float, default=1, metavar="SECONDS",
        help="not counted at the start of each run (default: %(default)s)")
    add("--kafka-warmup", type=float, default=20, metavar="SECONDS",
        help="for each workload and broker (default: %(default)s)")
    add("--backlog-mb", type=int, default=200, help="the data that the consumer reads (default: %(default)s)")
    add("--scratch", help="directory for the data (default: build/bench)")
    add("--json", default=os.path.join(run.ROOT, "build", "bench", "versus-kafka.json"),
        help="default: build/bench/versus-kafka.json")
    add("--chart", default=os.path.join(run.ROOT, "build", "bench", "versus-kafka.svg"),
        help="default: build/bench/versus-kafka.svg")
    add("--redraw", metavar="RESULTS.json", help="measure nothing")
    parser.set_defaults(loops=None)
    options = parser.parse_args()
    if unknown := set(options.workloads) - set(versus_report.WORKLOADS):
        parser.error(f"unknown workload {min(unknown)}: choose from {', '.join(versus_report.WORKLOADS)}")
    if min(options.rounds, options.seconds, options.backlog_mb, options.kafka_warmup) <= 0:
        parser.error("--rounds, --seconds, --backlog-mb and --kafka-warmup must be positive")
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
