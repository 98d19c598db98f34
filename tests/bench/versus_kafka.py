#!/usr/bin/env python3
"""Compares Millrace with Apache Kafka, using Kafka's own tools. Prints a table, and writes it, a chart and the figures.

    tests/bench/versus_kafka.py                             all workloads, in about 15 minutes
    tests/bench/versus_kafka.py produce latency             only these
    sudo tests/bench/versus_kafka.py floods                 the servers' limits, with millrace-load as the client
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
import math
import os
import pathlib
import platform
import shutil
import signal
import subprocess
import sys
import time

import cloud_disk
import floods
import kafka_fleet
import kafka_tools
import measuring
import replicas
import run
import versus_report
from versus_workloads import FLOODS, WIDE, WORKLOADS, System, await_idle_machine, write_payloads

# Of both systems. The tools do not count this wait, but it would lengthen the comparison.
SETTINGS = ["group.initial.rebalance.delay.ms=0"]
# The data of a run with many partitions.
WIDE_RECORDS = 300_000
CLOUD_MEMORY_BYTES = 4 << 30
EMULATED = {"cloud": cloud_disk.USUAL, "fast": cloud_disk.Model(0.15, 100_000, 2400, 50)}
FREE_BYTES_MIN = 10_000_000_000
# A run that takes so many times as long as planned was disturbed.
SLOWDOWN_MAX = 8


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

    def run_once(setup):
        figures = systems[system_of(setup)].run(workload, setup, records[setup])
        if workload.kind != "consume" and figures["seconds"] > SLOWDOWN_MAX * max(1, options.seconds):
            raise RuntimeError(f"{name} took {figures['seconds']:.0f} s with {setup}: something has disturbed it")
        return figures

    return run_rounds(options, name, workload, run_once)


def measure_fresh(bench, runner, name, workload):
    """Each run has new servers."""
    def run_once(setup):
        await_idle_machine()
        with make_fleet(bench, system_of(setup)) as fleet:
            system = System(fleet, runner)
            until = time.monotonic() + 2 * bench.options.kafka_warmup * (workload.kind != "start")
            while time.monotonic() < until:
                system.run(WORKLOADS["produce-keyed"], setup, WIDE_RECORDS)
            return system.run(workload, setup, WIDE_RECORDS)

    return run_rounds(bench.options, name, workload, run_once)


def measure_floods(bench, runner, wanted):
    results = {}
    with (make_fleet(bench, "millrace") as millrace, make_fleet(bench, "kafka") as kafka,
          contextlib.ExitStack() as stack):
        systems = {"millrace": System(millrace, runner), "kafka": System(kafka, runner)}
        for system in systems.values():
            system.cache = stack.enter_context(floods.limited_cache(system.fleet))
        for name, workload in wanted.items():
            def run_once(setup, workload=workload):
                return systems[system_of(setup)].run(workload, setup, 0)

            run.say(f"{name}: warming up")
            run_once("millrace-default")
            warmup_s = bench.options.kafka_warmup * (1 if results else 4)
            for _ in range(math.ceil(warmup_s / (bench.options.seconds + floods.WARMUP_S))):
                run_once("kafka-default")
            results[name] = run_rounds(bench.options, name, workload, run_once)
    return results


def measure(bench, runner):
    wanted = {name: (WORKLOADS | WIDE | FLOODS)[name] for name in bench.options.workloads or WORKLOADS}
    warm = {name: workload for name, workload in wanted.items() if workload.kind not in ("start", "crash", "flood")}
    flooded = {name: workload for name, workload in wanted.items() if workload.kind == "flood"}
    results = measure_floods(bench, runner, flooded) if flooded else {}
    if warm:
        with make_fleet(bench, "millrace") as millrace, make_fleet(bench, "kafka") as kafka:
            systems = {"millrace": System(millrace, runner), "kafka": System(kafka, runner)}
            # The first workload would otherwise pay for most of the JVMs' compiling.
            until = time.monotonic() + 4 * bench.options.kafka_warmup
            while time.monotonic() < until:
                systems["kafka"].run(WORKLOADS["produce"], "kafka-default", WIDE_RECORDS)
            results |= {name: measure_warm(bench.options, systems, name, workload) for name, workload in warm.items()}
    return {name: results.get(name) or measure_fresh(bench, runner, name, wanted[name]) for name in wanted}


def describe(bench):
    millrace = subprocess.run([bench.program("millrace"), "--version"], stdout=subprocess.PIPE, text=True, check=True)
    return {"date": datetime.date.today().isoformat(), "millrace": millrace.stdout.split()[-1],
            "kafka": kafka_tools.version(), "cores": len(os.sched_getaffinity(0)), "kernel": platform.release(),
            "brokers": bench.options.brokers, "seconds": bench.options.seconds,
            "disk": f"an emulated {bench.options.cloud} disk that may have 100 MiB of dirty pages"
            if bench.options.cloud else "the local disk"}


def compare(options):
    began = time.monotonic()
    bench = run.Bench(options)
    home = bench.scratch
    try:
        results = describe(bench)
        if not options.cloud and shutil.disk_usage(home).free < FREE_BYTES_MIN:
            raise SystemExit(f"{home} has less than 10 GB of free space: name another folder with --scratch")
        kafka_tools.java()
        await_idle_machine()
    except BaseException:
        os.rmdir(home)
        raise
    with contextlib.ExitStack() as stack:
        if options.cloud:
            disk = stack.enter_context(
                cloud_disk.mounted(os.path.join(home, "disk"), "ext4", EMULATED[options.cloud], CLOUD_MEMORY_BYTES))
            disk.set_cache(options.cloud == "fast")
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
        help=f"{', '.join(WORKLOADS)}; only if they are named: {', '.join(WIDE | FLOODS)}, or floods for all of those")
    add("--build", default=os.path.join(run.ROOT, "build", "release"), help="default: build/release")
    add("--cloud", action="store_const", const="cloud",
        help="1 ms a write, 3,000 IOPS and 125 MB/s; needs root, Linux 6.2 and cc")
    add("--fast", action="store_const", const="fast", dest="cloud",
        help="an emulated disk with a write cache, 0.15 ms, 100,000 IOPS and 2,400 MB/s; needs the same")
    add("--brokers", type=int, default=1, choices=(1, 3), help="3 need about eight cores (default: %(default)s)")
    add("--rounds", type=int, default=3, help="default: %(default)s")
    add("--seconds", type=float, default=3, help="of each run, roughly (default: %(default)s)")
    add("--kafka-warmup", type=float, default=10, metavar="SECONDS",
        help="before each workload, and four times as long at first (default: %(default)s)")
    add("--backlog-mb", type=int, default=1000, help="the data that the consumer reads (default: %(default)s)")
    add("--scratch", help="directory for the data, whose disk is measured (default: build/bench)")
    add("--output", metavar="STEM",
        help="of the files STEM.md, STEM.svg and STEM.json (default: build/bench/versus-kafka, or that of --redraw)")
    add("--redraw", metavar="RESULTS.json", help="measure nothing")
    parser.set_defaults(loops=None)
    options = parser.parse_args()
    options.workloads = [name for word in options.workloads for name in (FLOODS if word == "floods" else [word])]
    if unknown := set(options.workloads) - {*WORKLOADS, *WIDE, *FLOODS}:
        parser.error(f"unknown workload {min(unknown)}: choose from {', '.join([*WORKLOADS, *WIDE, *FLOODS])}")
    options.floods = not FLOODS.keys().isdisjoint(options.workloads)
    if options.floods and os.geteuid() != 0:
        parser.error("floods need root, for a network namespace and control groups")
    if min(options.rounds, options.seconds, options.backlog_mb, options.kafka_warmup) <= 0:
        parser.error("--rounds, --seconds, --backlog-mb and --kafka-warmup must be positive")
    if options.cloud and os.geteuid() != 0:
        parser.error("an emulated disk needs root")
    default = options.redraw or os.path.join(run.ROOT, "build", "bench", "versus-kafka.json")
    options.output = options.output or default.removesuffix(".json")
    return options


def write(path, text):
    pathlib.Path(path).write_text(text, encoding="utf-8")
    run.say(f"written to {path}")


def report(results, stem):
    print(versus_report.table(results))
    write(f"{stem}.md", versus_report.table(results) + "\n")
    if chart := versus_report.chart(results):
        write(f"{stem}.svg", chart)


def main():
    options = parse()
    folder = os.path.dirname(os.path.abspath(options.output))
    os.makedirs(folder, exist_ok=True)
    if not os.access(folder, os.W_OK):
        sys.exit(f"cannot write to {folder}")
    if options.redraw:
        try:
            report(json.loads(pathlib.Path(options.redraw).read_text(encoding="utf-8")), options.output)
        except (ValueError, KeyError, TypeError):
            sys.exit(f"{options.redraw} does not have the results of this command")
        return
    if options.floods:
        kafka_tools.java()  # fetches the jars while there is a network
        measuring.enter_namespaces()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the servers are stopped
    for ending in ("json", "md", "svg"):
        pathlib.Path(f"{options.output}.{ending}").unlink(missing_ok=True)  # they must not pass for this run's
    results = compare(options)
    write(f"{options.output}.json", json.dumps(results, indent=1) + "\n")
    report(results, options.output)


if __name__ == "__main__":
    try:
        main()
    except (kafka_tools.BrokenRun, RuntimeError, OSError) as error:
        sys.exit(f"no results: {error}")
    except subprocess.CalledProcessError as error:
        sys.exit(f"no results: {error.cmd[0]} has exited with {error.returncode}\n{(error.stderr or b'').decode()}")
    except KeyboardInterrupt:
        sys.exit("interrupted")
