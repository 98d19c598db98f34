#!/usr/bin/env python3
"""How long clients with default settings pause when one machine of three goes silent. Its node and its controller are
stopped by SIGSTOP. Each client uses six partitions, and its figure is the longest pause of any of them. The active
controller and the clients' coordinators are on other machines, unless a row says otherwise. The consumers are fed by a
producer with short timeouts."""
import argparse
import collections
import contextlib
import importlib
import itertools
import json
import os
import shutil
import signal
import subprocess
import threading
import time

import kafka_fleet
import replicas
import run

PARTITIONS = 6
# Library, role, and whether the coordinator is on the silent machine.
CLIENTS = (("Java", "consume", False), ("librdkafka", "consume", False), ("franz-go", "consume", False),
           ("Java", "consume", True), ("librdkafka", "consume", True), ("franz-go", "consume", True),
           ("Java", "produce", False), ("librdkafka", "produce", False), ("franz-go", "produce", False),
           ("librdkafka", "idempotent", False), ("librdkafka", "transact", False))


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default=os.path.join(run.ROOT, "build", "release"))
    parser.add_argument("--kafka", action="store_true", help="measures Kafka instead")
    parser.add_argument("--seconds", type=float, default=75, help="for how long the machine is silent")
    parser.add_argument("--instances", type=int, default=3, help="of each client")
    parser.add_argument("--only", default="", help="the clients whose library or role is this")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of the nodes")
    parser.set_defaults(loops=None, scratch=None)
    return parser.parse_args()


class Client(threading.Thread):
    def __init__(self, stack, library, *words):
        super().__init__(daemon=True)
        programs = importlib.import_module("clients")
        script = os.path.join(run.CONFORMANCE, "clients", "pulse_librdkafka.py")
        program = {"Java": lambda: [*programs.java("client"), "Pulse"],
                   "franz-go": lambda: [programs.go_program(), "pulse"],
                   "librdkafka": lambda: [programs.venv_python(), "-B", script]}[library]()
        self.process = subprocess.Popen([*program, *words], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                        text=True)
        stack.callback(run.stop, self.process, signal.SIGKILL)
        self.times = collections.defaultdict(list)
        self.failed = False
        self.start()

    def run(self):
        for line in self.process.stdout:
            if line.strip().isdigit():
                self.times[int(line)].append(time.monotonic())
            else:
                self.failed = True

    def pause(self, began, ended):
        longest = max(later - earlier for times in list(self.times.values()) for earlier, later in
                      itertools.pairwise([began, *(when for when in times if when > began), ended]))
        return f"{longest:.1f}{', and it fails' if self.failed else ''}"


def name_with_coordinator(fleet, prefix, key_type, accepts):
    wire = importlib.import_module("wire")
    with wire.Connection(fleet.bootstrap) as connection:
        for name in (f"{prefix}-{number}" for number in range(1000)):
            found = connection.ask("FindCoordinator", 1, key=name, key_type=key_type)
            if found["error_code"] == 0 and accepts(found["node_id"]):
                return name
            time.sleep(0.05)
    raise RuntimeError("no name has a suitable coordinator")


def choose_victim(fleet):
    """Returns the id of a node, and the processes of its machine."""
    active = json.loads(subprocess.check_output([fleet.bench.program("millrace"), "quorum", "--bootstrap",
                                                 fleet.bootstrap, "-o", "json"]))["leader"]
    index = (active - replicas.NODES) % replicas.NODES  # the machine after the active controller's
    return index + 1 + (replicas.NODES if fleet.name == "kafka" else 0), fleet.processes[index::replicas.NODES]


def measure(fleet, stack, options):
    victim, processes = choose_victim(fleet)
    for topic in ("read", "written"):
        fleet.create(topic, PARTITIONS, ["min.insync.replicas=2"])
    feed = Client(stack, "librdkafka", "feed", fleet.bootstrap, "read", "feed")
    clients = []
    kinds = [kind for kind in CLIENTS if options.only in ("", *kind) for _ in range(options.instances)]
    for number, (library, role, lost) in enumerate(kinds):
        name = name_with_coordinator(fleet, f"client{number}", int(role == "transact"),
                                     lambda node, lost=lost: (node == victim) == lost)
        clients.append(Client(stack, library, role, fleet.bootstrap, "read" if role == "consume" else "written", name))
    until = time.monotonic() + 180
    while any(len(client.times) < PARTITIONS for client in clients):
        if time.monotonic() > until:
            raise RuntimeError("some clients have not reached all partitions")
        time.sleep(0.5)
    time.sleep(10)
    began = time.monotonic()
    for process in processes:
        process.send_signal(signal.SIGSTOP)
        stack.callback(process.send_signal, signal.SIGCONT)
    time.sleep(options.seconds)
    ended = time.monotonic()
    print(f"{'the feeding producer':<50}{feed.pause(began, ended)}")
    for (library, role, lost), pairs in itertools.groupby(zip(kinds, clients, strict=True), lambda pair: pair[0]):
        title = f"{library}, {role}{', coordinator on that machine' if lost else ''}"
        print(f"{title:<50}{'; '.join(client.pause(began, ended) for _, client in pairs)}")


def main():
    options = parse()
    bench = run.Bench(options)
    with contextlib.ExitStack() as stack:
        stack.callback(shutil.rmtree, bench.scratch)
        fleet = kafka_fleet.KafkaFleet(bench) if options.kafka else replicas.Fleet(bench, options.set, replicas.NODES)
        measure(stack.enter_context(fleet), stack, options)


if __name__ == "__main__":
    main()
