#!/usr/bin/env python3
"""Compares Millrace with Apache Kafka, using Kafka's own tools. Prints a table, and writes it, a chart and the figures.

    tests/bench/versus_kafka.py                             all workloads, in about 15 minutes
    tests/bench/versus_kafka.py produce latency             only these
    sudo tests/bench/versus_kafka.py --cloud                on an emulated cloud disk
    tests/bench/versus_kafka.py --redraw RESULTS.json       the table and the chart of an earlier run

Both systems run on this machine, and each round measures them in turn. Servers and clients have their default settings,
apart from SETTINGS here and in kafka_fleet.py. Topics have six partitions and a replica on every broker. Records have
1 KiB and acks=all unless the workload says otherwise. If a tool reports an error or a record is missing, the command
fails and writes no results.

It needs the programs that ./start builds, a JDK, openssl, 4 GB of memory and 10 GB of disk space. Kafka's jars come
from Maven Central, or from the mirror in MAVEN_REPOSITORY. Nothing else should run meanwhile.
"""
import argparse
import contextlib
import datetime
import json
import os
import pathlib
import platform
import shutil
import signal
import subprocess
import sys
import time

import cloud_disk
import kafka_fleet
import kafka_tools
import measuring
import replicas
import run
import versus_report
from versus_workloads import WIDE, WORKLOADS, System, write_payloads

# Of both systems. The tools do not count this wait, but it would lengthen the comparison.
SETTINGS = ["group.initial.rebalance.delay.ms=0"]
# The data of a run with many partitions.
WIDE_RECORDS = 300_000
CLOUD_MEMORY_BYTES = 4 << 30


def make_fleet(bench, system):
    brokers, keystore = bench.options.brokers, os.path.join(bench.scratch, "server.pem")
    if system == "kafka":
        return kafka_fleet.KafkaFleet(bench, brokers, keystore, SETTINGS)
    fleet = replicas.Fleet(bench, SETTINGS, brokers, brokers, keystore)
    fleet.name = system
    return fleet


def system_of(setup):
    return setup.partition("-")[0]


def run_rounds(options, name, workload, run_once):
    """Every second round reverses the order of the setups."""
    rounds = [{} for _ in range(options.rounds)]
    for number, figures in enumerate(rounds):
        for setup in workload.setups[::-1 if number % 2 else 1]:
            figures[setup] = run_once(setup)
            text = " ".join(f"{key}={versus_report.number(value)}" for key, value in figures[setup].items())
            run.say(f"{name}, round {number + 1}, {setup}: {text}")
    return {"title": workload.title, "rounds": rounds}


def measure_warm(options, systems, name, workload):
    run.say(f"{name}: warming up")
    until = time.monotonic() + options.kafka_warmup
    records = {setup: systems[system_of(setup)].find_records(workload, setup, until * (setup == "kafka-default"))
               for setup in sorted(workload.setups)}
    return run_rounds(options, name, workload,
                      lambda setup: systems[system_of(setup)].run(workload, setup, records[setup]))


def measure_fresh(bench, runner, name, workload):
    """Each run has new servers."""
    def run_once(setup):
        with make_fleet(bench, system_of(setup)) as fleet:
            system = System(fleet, runner)
            if workload.kind != "start":
                for _ in range(2):
                    system.run(WORKLOADS["produce-keyed"], setup, WIDE_RECORDS)
            return system.run(workload, setup, WIDE_RECORDS)

    return run_rounds(bench.options, name, workload, run_once)


def measure(bench, runner):
    wanted = {name: (WORKLOADS | WIDE)[name] for name in bench.options.workloads or WORKLOADS}
    warm = {name: workload for name, workload in wanted.items() if workload.kind not in ("start", "crash")}
    results = {}
    if warm:
        with make_fleet(bench, "millrace") as millrace, make_fleet(bench, "kafka") as kafka:
            systems = {"millrace": System(millrace, runner), "kafka": System(kafka, runner)}
            # The first workload would otherwise pay for most of the JVMs' compiling.
            until = time.monotonic() + 4 * bench.options.kafka_warmup
            while time.monotonic() < until:
                systems["kafka"].run(WORKLOADS["produce"], "kafka-default", WIDE_RECORDS)
            results = {name: measure_warm(bench.options, systems, name, workload) for name, workload in warm.items()}
    return {name: results.get(name) or measure_fresh(bench, runner, name, wanted[name]) for name in wanted}


def describe(bench):
    millrace = subprocess.run([bench.program("millrace"), "--version"], stdout=subprocess.PIPE, text=True, check=True)
    return {"date": datetime.date.today().isoformat(), "millrace": millrace.stdout.split()[-1],
            "kafka": kafka_tools.version(), "cores": len(os.sched_getaffinity(0)), "kernel": platform.release(),
            "brokers": bench.options.brokers, "seconds": bench.options.seconds,
            "disk": "an emulated cloud disk" if bench.options.cloud else "the local disk"}


def compare(options):
    began = time.monotonic()
    kafka_tools.java()
    with contextlib.ExitStack() as stack:
        bench = run.Bench(options)
        home, results = bench.scratch, describe(bench)
        if options.cloud:
            disk = stack.enter_context(
                cloud_disk.mounted(os.path.join(home, "disk"), "ext4", cloud_disk.USUAL, CLOUD_MEMORY_BYTES))
            bench.scratch = os.path.join(disk.folder, "data")
            os.mkdir(bench.scratch)
            stack.callback(lambda: [shutil.copy(log, home) for log in pathlib.Path(bench.scratch).glob("*.log")])
        run.say(f"after a failure, the servers' logs are in {home}")
        measuring.make_certificate(lambda name: os.path.join(bench.scratch, name))
        write_payloads(os.path.join(bench.scratch, "payloads.json"), WORKLOADS["produce-lz4"].size)
        runner = kafka_tools.start_runner()
        stack.callback(run.stop, runner.process, signal.SIGKILL)
        results["workloads"] = measure(bench, runner)
    shutil.rmtree(home)
    return results | {"total_s": time.monotonic() - began}


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("workloads", nargs="*", metavar="WORKLOAD",
        help=f"{', '.join(WORKLOADS)}; only if they are named: {', '.join(WIDE)}")
    add("--build", default=os.path.join(run.ROOT, "build", "release"), help="default: build/release")
    add("--cloud", action="store_true", help="1 ms a write, 3,000 IOPS and 125 MB/s; needs root, Linux 6.2 and cc")
    add("--brokers", type=int, default=1, choices=(1, 3), help="3 need about eight cores (default: %(default)s)")
    add("--rounds", type=int, default=3, help="default: %(default)s")
    add("--seconds", type=float, default=3, help="of each run, roughly (default: %(default)s)")
    add("--kafka-warmup", type=float, default=10, metavar="SECONDS",
        help="before each workload, and four times as long at first (default: %(default)s)")
    add("--backlog-mb", type=int, default=1000, help="the data that the consumer reads (default: %(default)s)")
    add("--scratch", help="directory for the data, whose disk is measured (default: build/bench)")
    add("--output", default=os.path.join(run.ROOT, "build", "bench", "versus-kafka"), metavar="STEM",
        help="of the files STEM.md, STEM.svg and STEM.json (default: build/bench/versus-kafka)")
    add("--redraw", metavar="RESULTS.json", help="measure nothing")
    parser.set_defaults(loops=None)
    options = parser.parse_args()
    if unknown := set(options.workloads) - {*WORKLOADS, *WIDE}:
        parser.error(f"unknown workload {min(unknown)}: choose from {', '.join([*WORKLOADS, *WIDE])}")
    if min(options.rounds, options.seconds, options.backlog_mb, options.kafka_warmup) <= 0:
        parser.error("--rounds, --seconds, --backlog-mb and --kafka-warmup must be positive")
    if options.cloud and os.geteuid() != 0:
        parser.error("--cloud needs root")
    return options


def write(path, text):
    os.makedirs(os.path.dirname(os.path.abspath(path)), exist_ok=True)
    pathlib.Path(path).write_text(text, encoding="utf-8")
    run.say(f"written to {path}")


def main():
    options = parse()
    if options.redraw:
        results = json.loads(pathlib.Path(options.redraw).read_text(encoding="utf-8"))
    else:
        signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the servers are stopped
        try:
            results = compare(options)
        except (kafka_tools.BrokenRun, RuntimeError) as error:
            sys.exit(f"the run is broken, and no results are written: {error}")
        except subprocess.CalledProcessError as error:
            sys.exit(f"the run is broken, and no results are written: {error.cmd[0]} has exited with "
                     f"{error.returncode}\n{(error.stderr or b'').decode()}")
        write(f"{options.output}.json", json.dumps(results, indent=1) + "\n")
    print(versus_report.table(results))
    write(f"{options.output}.md", versus_report.table(results) + "\n")
    write(f"{options.output}.svg", versus_report.chart(results))


if __name__ == "__main__":
    main()
