#!/usr/bin/env python3
"""What a silent node costs, and that a busy one is not mistaken for silent. Three controllers and three nodes with
default settings hold a topic with three replicas and min.insync.replicas=2. Needs root: it runs in a network namespace
of its own, and node 3 in a second one behind a bridge.

    silence.py rounds     node 3 is `stopped` (SIGSTOP), `cut` from the bridge, or stopped with the active controller
                          (`machine`). Prints the longest wait of an acks=all write to a partition that it followed,
                          and the time until both other nodes name new leaders for all partitions that it led.
    silence.py busy       saturates cores and disk and pauses one server after another for 500 ms. Fails if a
                          partition has changed its leader or a node was fenced.
    silence.py idle       the CPU time of the idle servers; compare with --set broker.silence.timeout.ms=0.
"""
import argparse
import contextlib
import importlib
import os
import random
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import types
from pathlib import Path

import failover

HOST, INNER_HOST = "192.168.213.1", "192.168.213.2"
TOPIC, VICTIM = "silence", 3
PAUSE_S = 0.5
RECOVERY_S = 120
LIMITS_MS = {"followed": 1500, "led": 2500}


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("mode", choices=["rounds", "busy", "idle"])
    parser.add_argument("--build", default=os.path.join(failover.ROOT, "build", "release"))
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--events", nargs="*", choices=["stopped", "cut", "machine"], default=["stopped", "cut"])
    parser.add_argument("--partitions", type=int, default=300)
    parser.add_argument("--seconds", type=float, help="duration of busy (600) or idle (20)")
    parser.add_argument("--no-cpu-load", action="store_true", help="busy: other work saturates the cores")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of the nodes")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    return parser.parse_args()


def run(line):
    subprocess.run(line.split(), check=True)


def end(process):
    process.kill()
    process.wait()


class Bench:
    def __init__(self, options, stack):
        os.environ["MILLRACE_BIN"] = os.path.join(os.path.abspath(options.build), "bin")
        sys.path[:0] = [os.path.join(failover.ROOT, "tests", name) for name in ("conformance", "hostile")]
        self.lib = types.SimpleNamespace(**{name: importlib.import_module(name) for name in (
            "batch", "cluster", "processes", "topics", "wire")})
        self.options, self.stack = options, stack
        self.folder = tempfile.mkdtemp(prefix="silence-", dir=os.path.join(failover.ROOT, "build"))
        stack.callback(shutil.rmtree, self.folder, ignore_errors=True)
        self.cluster = self.lib.processes.Cluster(types.SimpleNamespace(clusters=[]), "cluster", 3, 3,
                                                  below=self.folder)
        self.victim = self.cluster.nodes[VICTIM - 1]
        self.build_network()
        for node in self.cluster.nodes:
            del node.settings["log.retention.check.interval.ms"]
            node.settings.update(setting.split("=", 1) for setting in options.set)
        stack.callback(self.end_servers)
        self.cluster.start()
        self.topic_id = self.lib.topics.create(self.cluster, TOPIC, options.partitions, 3, {"min.insync.replicas": "2"})

    def spawn(self, *words):
        process = subprocess.Popen(words)
        self.stack.callback(end, process)
        return process

    def build_network(self):
        holder = self.spawn("unshare", "-n", "sleep", "infinity")
        self.lib.cluster.wait_until("the second namespace", RECOVERY_S, lambda: os.readlink(
            f"/proc/{holder.pid}/ns/net") != os.readlink("/proc/self/ns/net"))
        inside = f"nsenter -t {holder.pid} -n"
        for line in ("ip link set lo up", "ip link add switch address 02:00:00:00:00:01 type bridge",
                     f"ip addr add {HOST}/24 dev switch", "ip link set switch up",
                     f"ip link add cable type veth peer name eth0 netns {holder.pid}",
                     "ip link set cable master switch up", f"{inside} ip addr add {INNER_HOST}/24 dev eth0",
                     f"{inside} ip link set eth0 up", f"{inside} ip link set lo up"):
            run(line)
        wrapper = Path(self.folder, "node-inside")
        wrapper.write_text(f'#!/bin/sh\nexec {inside} "{self.victim.program}" "$@"\n', encoding="utf-8")
        wrapper.chmod(0o700)
        self.victim.program = str(wrapper)
        for server in self.cluster.servers:
            own = INNER_HOST if server is self.victim else HOST
            server.address = f"{own}:{server.port}"
            server.settings = {key: str(value).replace("127.0.0.1", own if key.endswith("listeners") else HOST)
                               for key, value in server.settings.items()}

    def end_servers(self):
        for server in self.cluster.servers:
            if server.process is not None:
                end(server.process)

    def revive(self):
        run("ip link set cable master switch")
        for server in self.cluster.servers:
            server.signal(signal.SIGCONT)

    def rows(self, node=1):
        address = self.cluster.nodes[node - 1].address
        return self.lib.topics.describe(types.SimpleNamespace(bootstrap=address), TOPIC)["partitions"]

    def restore_leaders(self):
        """Waits until all replicas are in sync and the preferred ones lead."""
        def restored():
            with self.lib.wire.Connection(self.cluster.nodes[0].address) as connection:
                connection.ask("ElectLeaders", topic_partitions=None, timeout_ms=10000)
            return all(len(row["isr_nodes"]) == 3 and row["leader_id"] == row["replica_nodes"][0]
                       for node in (1, 2, 3) for row in self.rows(node))
        self.lib.cluster.wait_until("preferred leaders and whole ISRs", RECOVERY_S, restored)

    def writes(self, node, rows, value=b"record"):
        """Starts writing, in one request at a time, to all partitions that `node` leads."""
        batch = self.lib.batch.build([value])
        data = [{"index": row["partition_index"], "records": batch} for row in rows if row["leader_id"] == node]
        writes = failover.Writes(self.lib.wire.Connection(self.cluster.nodes[node - 1].address), {
            "acks": -1, "timeout_ms": 30000, "topic_data": [{"topic_id": self.topic_id, "partition_data": data}]})
        writes.start()
        return writes

    def active_controller(self):
        with self.lib.wire.Connection(self.cluster.controller_servers[0].address) as connection:
            number = connection.ask("DescribeCluster", endpoint_type=2)["controller_id"]
        return self.cluster.controller_servers[number - 1]

    def measure(self, event):
        self.restore_leaders()
        rows = self.rows()
        controller = self.active_controller()
        writers = [self.writes(node, rows) for node in (1, 2)]
        time.sleep(1 + random.random())
        began = time.monotonic()
        if event == "cut":
            run("ip link set cable nomaster")
        else:
            self.victim.signal(signal.SIGSTOP)
        if event == "machine":
            controller.signal(signal.SIGSTOP)
        self.lib.cluster.wait_until("new leaders", RECOVERY_S, lambda: all(
            row["leader_id"] in (1, 2) for node in (1, 2) for row in self.rows(node)))
        led_ms = (time.monotonic() - began) * 1000
        followed_ms = max(writer.take()["slowest"] for writer in writers)
        self.revive()
        return {"followed": followed_ms, "led": led_ms}

    def rounds(self):
        good = True
        for event in self.options.events:
            found = [self.measure(event) for _ in range(self.options.rounds)]
            for name, limit_ms in LIMITS_MS.items():
                values = [each[name] for each in found]
                print(f"{event}/{name}: median {statistics.median(values):.0f} ms of", *map(round, values), flush=True)
                good = good and (event == "machine" or statistics.median(values) <= limit_ms)
        return good

    def busy(self):
        self.restore_leaders()
        before = self.rows()
        if not self.options.no_cpu_load:
            for _ in range(2 * len(os.sched_getaffinity(0))):
                self.spawn(sys.executable, "-c", "while True: pass")
        self.spawn(sys.executable, "-c", "import os, sys\nfile = os.open(sys.argv[1], os.O_CREAT | os.O_WRONLY)\n"
                   "block = os.urandom(1 << 20)\nwhile True:\n for i in range(256): os.pwrite(file, block, i << 20)\n"
                   " os.fsync(file)", os.path.join(self.folder, "ballast"))
        writers = [self.writes(node, before) for node in (1, 2, 3)]
        until = time.monotonic() + (self.options.seconds or 600)
        pauses = 0
        while time.monotonic() < until:
            server = random.choice(self.cluster.servers)
            server.signal(signal.SIGSTOP)
            time.sleep(PAUSE_S)
            server.signal(signal.SIGCONT)
            pauses += 1
            time.sleep(PAUSE_S + random.random())
        slowest_ms = max(writer.take()["slowest"] for writer in writers)
        epochs = {row["partition_index"]: row["leader_epoch"] for row in before}
        elections = sum(row["leader_epoch"] != epochs[row["partition_index"]] for row in self.rows())
        fenced, silent, stalls = ([line for server in self.cluster.servers for line in server.says(event)]
                                  for event in ("broker_fenced", "node_silent", "loop_stalled"))
        print(f"{pauses} pauses: {elections} partitions with an election, {len(fenced)} nodes fenced, "
              f"{len(silent)} verdicts of silence, {len(stalls)} stalled loops, slowest write {slowest_ms:.0f} ms",
              *fenced, *silent, *stalls, sep="\n")
        return elections == 0 and not fenced

    def idle(self):
        def cpu_ms():
            return sum(int(path.read_text(encoding="ascii").split()[0]) for server in self.cluster.servers
                       for path in Path(f"/proc/{server.pid}/task").glob("*/schedstat")) / 1e6
        seconds = self.options.seconds or 20
        time.sleep(5)
        before = cpu_ms()
        time.sleep(seconds)
        print(f"six idle servers: {(cpu_ms() - before) / seconds:.2f} ms of CPU a second")
        return True


def main():
    options = parse()
    if not options.inside:
        os.execvp("unshare", ["unshare", "-n", sys.executable, "-B", *sys.argv, "--inside"])
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with contextlib.ExitStack() as stack:
        return 0 if getattr(Bench(options, stack), options.mode)() else 1


if __name__ == "__main__":
    sys.exit(main())
