#!/usr/bin/env python3
"""Producers' p99 while the balancer heals and while it fills a new node, as multiples of the quiet p99 (goal: under 3).

    tests/bench/balance.py [--megabytes N] [--rate N] [--quiet SECONDS] [--build DIRECTORY]

Five nodes hold a topic of 30 partitions with three replicas, which is filled first. librdkafka then writes 1 KB records
with acks=all at a fixed rate. One node is killed for good; after healing, a sixth node is added in mode full. Each
phase counts the time in which the balancer is moving, so the failover is not in it (see failover.py). Only the
balancer's waiting times are shortened: its move rate is the default one.
"""
import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time

BENCH = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(BENCH))
TOPIC, PARTITIONS, RECORD_BYTES = "balance", 30, 1000
SETTINGS = ("balance.heal.delay.ms=6s", "balance.interval.ms=4s", "balance.load.window.ms=4s", "balance.cooldown.ms=4s",
            "balance.load.min.rate=100000", "balance.disk.max.percent=100")
PHASE_SECONDS, IDLE_SECONDS = 600, 10


def parse():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--megabytes", type=int, default=1500, help="written before the measurement")
    parser.add_argument("--rate", type=int, default=1000, help="records per second")
    parser.add_argument("--quiet", type=float, default=20, help="seconds")
    parser.add_argument("--build", default=os.path.join(ROOT, "build", "release"))
    parser.add_argument("--write", metavar="BOOTSTRAP", help=argparse.SUPPRESS)
    return parser.parse_args()


def write(options):
    """Runs in the clients' Python. Each line of input prints the latencies since the previous one, in ms."""
    from confluent_kafka import Producer  # noqa: PLC0415

    producer = Producer({"bootstrap.servers": options.write, "enable.idempotence": True,
                         "log_level": 0})
    value = os.urandom(RECORD_BYTES)
    latencies, failures, stop = [], [], threading.Event()

    def delivered(error, message):
        if error is not None:
            failures.append(error)
        else:
            latencies.append(message.latency() * 1000)

    def listen():
        for _ in sys.stdin:
            taken = latencies[:]
            del latencies[:len(taken)]
            print(json.dumps(taken), flush=True)
        stop.set()

    for number in range(options.megabytes * 10):
        producer.produce(TOPIC, value=value * 100, partition=number % PARTITIONS)
        if number % 100 == 99:
            producer.flush()
    producer.flush()
    threading.Thread(target=listen, daemon=True).start()
    began, sent = time.monotonic(), 0
    while not stop.is_set():
        while sent < (time.monotonic() - began) * options.rate:
            producer.produce(TOPIC, value=value, partition=sent % PARTITIONS, on_delivery=delivered)
            sent += 1
        producer.poll(0.002)
    sys.exit(f"{len(failures)} records failed: {failures[0]}" if failures else producer.flush(60))


def measure(options, cluster, writer):
    from cluster import MILLRACE, wait_until  # noqa: PLC0415

    def millrace(*words):
        return subprocess.run([MILLRACE, *words, "--controllers", cluster.controllers], capture_output=True, text=True,
                              check=True).stdout

    def balancer():
        time.sleep(0.2)
        return json.loads(millrace("balance", "status", "-o", "json"))

    def take():
        writer.stdin.write("\n")
        writer.stdin.flush()
        return json.loads(writer.stdout.readline())

    def report(name, latencies, quiet_p99=None):
        latencies.sort()
        p99 = latencies[len(latencies) * 99 // 100]
        print(f"{name:10} {len(latencies) / options.rate:5.1f} s  p50 {latencies[len(latencies) // 2]:6.1f} ms  "
              f"p99 {p99:6.1f} ms" + (f"  {p99 / quiet_p99:.2f} times the quiet p99" if quiet_p99 else ""), flush=True)
        return p99

    def phase(name, quiet_p99):
        """Until the balancer has been idle for longer than a partition's cooldown and a plan take."""
        latencies, busy_at = [], time.monotonic()

        def has_ended():
            nonlocal busy_at
            state, taken = balancer()["state"], take()
            latencies.extend(taken if state == name else [])
            busy_at = busy_at if state == "idle" and latencies else time.monotonic()
            return time.monotonic() - busy_at > IDLE_SECONDS

        wait_until(f"the end of {name}", PHASE_SECONDS, has_ended)
        report(name, latencies, quiet_p99)

    take()
    time.sleep(options.quiet / 2)  # the disks and the nodes' usual latency recover from the filling
    take()
    time.sleep(options.quiet)
    quiet_p99 = report("quiet", take())
    cluster.kill("node", 5)
    phase("healing", quiet_p99)
    cluster.dev("add", "node")
    millrace("config", "set", "cluster", "balance.mode=full")
    phase("balancing", quiet_p99)
    loads = {node["id"]: node["load_bytes_per_second"] for node in balancer()["nodes"] if node["state"] == "up"}
    print(f"the new node has {loads[6] / (sum(loads.values()) / len(loads)):.2f} times the mean load")


def main():
    options = parse()
    if options.write:
        write(options)
    os.environ["MILLRACE"] = os.path.join(os.path.abspath(options.build), "bin", "millrace")
    sys.path.insert(0, os.path.join(os.path.dirname(BENCH), "conformance"))
    # These read the path and MILLRACE when they are imported.
    import clients  # noqa: PLC0415
    import topics  # noqa: PLC0415
    from cluster import MILLRACE, Cluster  # noqa: PLC0415
    from ports import cluster_port  # noqa: PLC0415

    folder = tempfile.mkdtemp(prefix="balance-", dir=os.path.join(ROOT, "build"))
    cluster = Cluster(directory=os.path.join(folder, ".local"))
    try:
        subprocess.run([MILLRACE, "dev", "up", "--dir", cluster.directory, "--nodes", "5", "--port",
                        str(cluster_port()),
                        *(word for setting in SETTINGS for word in ("--set-controller", setting))],
                       check=True, stdout=subprocess.DEVNULL)
        topics.create(cluster, TOPIC, PARTITIONS, 3)
        with subprocess.Popen([clients.venv_python(), "-B", __file__, *sys.argv[1:], "--write", cluster.bootstrap],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as writer:
            measure(options, cluster, writer)
        sys.exit(writer.returncode)
    finally:
        subprocess.run([MILLRACE, "dev", "down", "--purge", "--dir", cluster.directory], check=False,
                       stdout=subprocess.DEVNULL)
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    main()
