#!/usr/bin/env python3
"""What it costs that clients reconnect when a node goes silent. A crowd of idle TLS connections to the healthy nodes
reconnects at once when it is closed. Meanwhile a bystander, whose connection stays open, measures the latency of its
requests, and a plain librdkafka producer writes numbered records, whose duplicates are counted."""
import argparse
import collections
import contextlib
import importlib
import multiprocessing
import os
import resource
import selectors
import shutil
import signal
import ssl
import subprocess
import time

import measuring
import replicas
import run

BEFORE_S, AFTER_S = 5, 12
LEDGER = """
import sys, time
from confluent_kafka import Consumer, Producer, TopicPartition
settings = {'bootstrap.servers': sys.argv[1], 'log_level': 0}
producer, sent, until = Producer(settings), 0, time.monotonic() + float(sys.argv[2])
while time.monotonic() < until:
    for sent in range(sent + 1, sent + 7):
        producer.produce('ledger', str(sent), partition=sent % 6)
    time.sleep(0.003)
    producer.poll(0)
producer.flush()
consumer, values = Consumer(settings | {'group.id': 'ledger'}), []
consumer.assign([TopicPartition('ledger', partition, 0) for partition in range(6)])
while records := consumer.consume(10000, 5):
    values += [record.value() for record in records if not record.error()]
print(f'{sent} records, {sent - len(set(values))} missing, {len(values) - len(set(values))} duplicates')
"""


def parse():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default=os.path.join(run.ROOT, "build", "release"))
    parser.add_argument("--connections", type=int, default=2000)
    parser.add_argument("--returns", action="store_true", help="the node continues after 12 s, instead of never")
    parser.set_defaults(loops=None, scratch=None)
    return parser.parse_args()


def listeners(fleet, number):
    """The plain and the TLS address of a node."""
    with open(os.path.join(fleet.directory, f"node-{number}.properties"), encoding="utf-8") as file:
        line = next(line for line in file if line.startswith("listeners="))
    return [listener.split("//")[1] for listener in line.strip().split(",")]


def hold_crowd(addresses, authority, seconds, results):
    """Puts 0 into the queue when all are connected, and `seconds` later the number of connections that were closed."""
    context, selector = ssl.create_default_context(cafile=authority), selectors.DefaultSelector()

    def connect(address):
        connection = importlib.import_module("wire").Connection(address)
        connection.socket = context.wrap_socket(connection.socket, server_hostname="127.0.0.1")
        connection.ask("ApiVersions", 3, client_software_name="crowd", client_software_version="1")
        connection.ask("Metadata", topics=None)
        selector.register(connection.socket, selectors.EVENT_READ, connection)

    for address in addresses:
        connect(address)
    until, closed = time.monotonic() + seconds, 0
    results.put(closed)
    while time.monotonic() < until:
        for key, _ in selector.select(0.1):
            selector.unregister(key.fileobj)
            key.data.close()
            connect(key.data.address)
            closed += 1
    results.put(closed)


def watch(address, silent):
    """Returns the bystander's 99th percentile in ms for each second. The node goes silent after BEFORE_S."""
    latencies = collections.defaultdict(list)
    with importlib.import_module("wire").Connection(address) as connection:
        began = time.monotonic()
        while (second := int((sent := time.monotonic()) - began)) < BEFORE_S + AFTER_S:
            if second >= BEFORE_S > max(latencies, default=0):
                silent.send_signal(signal.SIGSTOP)
            connection.ask("Metadata", topics=[])
            latencies[second].append(1000 * (time.monotonic() - sent))
            time.sleep(0.002)
    return [sorted(values)[len(values) * 99 // 100] for values in latencies.values()]


def measure(bench, enabled):
    def path(name):
        return os.path.join(bench.scratch, name)

    settle_s, count, results = 3, bench.options.connections, multiprocessing.Queue()
    fleet = replicas.Fleet(bench, [f"broker.silence.reconnect.enable={enabled}"], keystore=path("server.pem"))
    with fleet, contextlib.ExitStack() as stack:
        fleet.create("ledger", 6, ["min.insync.replicas=2"])
        healthy, silent = [listeners(fleet, number) for number in (1, 2)], fleet.processes[-1]
        seconds = settle_s + BEFORE_S + AFTER_S
        multiprocessing.Process(target=hold_crowd, daemon=True, args=(
            [healthy[i % 2][1] for i in range(count)], path("authority.pem"), seconds, results)).start()
        results.get(timeout=300)
        ledger = subprocess.Popen([run.python_with_clients(), "-c", LEDGER, healthy[0][0], str(seconds)],
                                  stdout=subprocess.PIPE, text=True)
        stack.callback(run.stop, ledger)
        stack.callback(silent.send_signal, signal.SIGCONT)
        time.sleep(settle_s)
        p99 = [f"{value:.1f}" for value in watch(healthy[0][0], silent)]
        if bench.options.returns:
            silent.send_signal(signal.SIGCONT)
        print(f"broker.silence.reconnect.enable={enabled}: {results.get(timeout=300)} of {count} were closed")
        print(f"  p99 of each second, ms: {' '.join(p99[:BEFORE_S])} | silent: {' '.join(p99[BEFORE_S:])}")
        print(f"  {ledger.communicate()[0].strip()}", flush=True)


def main():
    bench = run.Bench(parse())
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    try:
        measuring.make_certificate(lambda name: os.path.join(bench.scratch, name))
        for enabled in ("true", "false"):
            measure(bench, enabled)
    finally:
        shutil.rmtree(bench.scratch)


if __name__ == "__main__":
    main()
