#!/usr/bin/env python3
"""Operations on a cluster whose hosts are far apart, with TLS, SCRAM and steady acks=all writes. Needs root: each host
is a network namespace with a TUN device, and a process delays the packets between them, so netem is not needed.

For each round trip it restarts all servers in turn, moves a partition, and lets the balancer replace a killed node. It
fails if one of these does not finish, a write is not delivered, or a replica on a running node leaves the ISR. At the
longest round trip it also measures `millrace status` with 3 and 12 nodes.
"""
import argparse
import collections
import contextlib
import fcntl
import importlib
import json
import multiprocessing
import os
import re
import select
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
import types
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests" / name) for name in ("conformance", "hostile")]
network = importlib.import_module("network")
processes = importlib.import_module("processes")

TUNSETIFF, IFF_TUN_NO_PI = 0x400454CA, 0x1001
MTU = 9000
LIMIT_S = 180
LOGIN = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="member" password="distance";'
# A PartitionChangeRecord whose first tagged field is the ISR (metadata_records.kmsg). Unlike polling, the log misses
# no change.
ISR_CHANGE = re.compile(rb"\x01\x05[\x00-\x02]\x00\x00\x00.(.{16})[\x01-\x09]\x00.([\x01-\x05])", re.DOTALL)


class Host(network.Network):
    def __init__(self, number, stack):
        super().__init__()
        if not self.works:
            sys.exit("cannot create a network namespace")
        self.address = f"192.168.214.{number + 1}"
        self.own = os.open(network.OWN, os.O_RDONLY)
        self.device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        for descriptor in (self.before, self.own, self.device):
            stack.callback(os.close, descriptor)
        fcntl.ioctl(self.device, TUNSETIFF, struct.pack("16sH22x", b"far", IFF_TUN_NO_PI))
        network.ip("addr", "add", f"{self.address}/24", "dev", "far")
        network.ip("link", "set", "far", "mtu", str(MTU), "txqueuelen", "10000", "up")
        self.leave()

    def call(self, function, *arguments, **options):
        """The processes that `function` starts run on this host."""
        self.works = self.libc.setns(self.own, network.CLONE_NEWNET) == 0
        if not self.works:
            sys.exit("cannot enter a network namespace")
        try:
            return function(*arguments, **options)
        finally:
            self.leave()


def route(hosts, delay_s):
    devices = {socket.inet_aton(host.address): host.device for host in hosts}
    packets = collections.deque()
    while True:
        wait_s = max(0, packets[0][0] - time.monotonic()) if packets else None
        for device in select.select(devices.values(), [], [], wait_s)[0]:
            with contextlib.suppress(BlockingIOError):
                while True:
                    packets.append((time.monotonic() + delay_s, os.read(device, MTU)))
        while packets and packets[0][0] <= time.monotonic():
            packet = packets.popleft()[1]
            if packet[16:20] in devices:
                os.write(devices[packet[16:20]], packet)


def wait_until(what, reached):
    deadline = time.monotonic() + LIMIT_S
    while not reached():
        if time.monotonic() > deadline:
            sys.exit(f"no {what} within {LIMIT_S} s")
        time.sleep(0.1)


class Bench:
    """Host 0 is the client's. Host N has node N, and up to 3 also controller N."""

    def __init__(self, options, stack, round_trip_ms, nodes, protocol):
        self.options, self.round_trip_ms, self.good = options, round_trip_ms, True
        self.unwatched = set()  # the id of the topic that is moved, which has one replica
        self.folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="distance-", dir=options.build)))
        self.hosts = [Host(number, stack) for number in range(nodes + 1)]
        router = multiprocessing.get_context("fork").Process(target=route, args=(self.hosts, round_trip_ms / 2000))
        router.start()
        stack.callback(router.kill)
        common = {"http.port": 0, "listener.security.protocol.map": f"CONTROLLER:{protocol},NODE:{protocol}"}
        self.client = {"security.protocol": protocol}
        if protocol != "PLAINTEXT":
            common |= {"ssl.keystore.location": self.make_key(), "ssl.truststore.location": self.folder / "trust.pem"}
            self.client["ssl.truststore.location"] = self.folder / "trust.pem"
        if protocol == "SASL_SSL":
            common |= {"sasl.enabled.mechanisms": "SCRAM-SHA-512", "sasl.jaas.config": LOGIN}
            self.client |= {"sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": LOGIN}
        self.cluster = self.hosts[0].call(processes.Cluster, types.SimpleNamespace(clusters=[]), "cluster", 3, nodes,
                                          common, common, self.folder)
        stack.callback(self.end)
        self.nodes, self.controllers = self.cluster.nodes, self.cluster.controller_servers
        for server in self.cluster.servers:
            server.program = str(options.build / "bin" / Path(server.program).name)
            server.host = self.hosts[server.settings["node.id"]]
            server.address = f"{server.host.address}:{server.port}"
        voters = ",".join(f"{number}@{server.address}" for number, server in enumerate(self.controllers, 1))
        for server in self.cluster.servers:
            listener = f"{'NODE' if server in self.nodes else 'CONTROLLER'}://{server.address}"
            server.settings |= {"listeners": listener, "advertised.listeners": listener,
                                "controller.quorum.voters": voters}

    def make_key(self):
        key, trust = self.folder / "key.pem", self.folder / "trust.pem"
        names = ",".join(f"IP:{host.address}" for host in self.hosts)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=distance", "-addext", f"subjectAltName={names}", "-keyout", key, "-out", trust],
                       check=True, capture_output=True)
        key.write_bytes(key.read_bytes() + trust.read_bytes())
        return key

    def end(self):
        for server in self.cluster.servers:
            if server.process is not None:
                server.process.kill()
                server.process.wait()
                if self.options.logs:
                    with open(self.options.logs / f"{self.round_trip_ms}ms-{server.name}.log", "ab") as file:
                        file.write(Path(server.log).read_bytes())

    def words(self, line, listed=3):
        return [self.options.build / "bin" / "millrace", *line.split(), "--timeout", str(LIMIT_S),
                "--bootstrap", ",".join(node.address for node in self.nodes[:listed]),
                "--controllers", self.cluster.controllers, *(f"-X{key}={value}" for key, value in self.client.items())]

    def millrace(self, line, host=0, listed=3, **options):
        done = self.hosts[host].call(subprocess.run, self.words(line, listed), capture_output=True, text=True,
                                     check=False, **options)
        if done.returncode != 0:
            sys.exit(f"millrace {line}:\n{done.stdout}{done.stderr}")
        return done.stdout

    def start(self, servers, nodes):
        for server in servers:
            server.host.call(server.start)
        wait_until("healthy cluster", lambda: json.loads(self.millrace("status --wait -o json"))["nodes_up"] == nodes)

    @contextlib.contextmanager
    def writes(self, topic):
        """200 records of 1 KB a second."""
        ended = threading.Event()
        producer = self.hosts[0].call(subprocess.Popen, self.words(f"produce {topic} -K : -X acks=all"), bufsize=0,
                                      stdin=subprocess.PIPE)

        def feed():
            with contextlib.suppress(BrokenPipeError), producer.stdin:
                while not ended.wait(0.005):
                    producer.stdin.write(f"{time.monotonic_ns()}:{'x' * 1000}\n".encode())
        threading.Thread(target=feed, daemon=True).start()
        try:
            yield
            ended.set()
            self.good &= producer.wait(LIMIT_S) == 0
        finally:
            producer.kill()

    def isrs(self):
        """How often each (topic id, ISR) has been recorded."""
        found = collections.Counter()
        for path in Path(self.controllers[0].directory, "quorum").glob("*"):
            data = path.read_bytes() if path.is_file() else b""
            found.update((match[1], frozenset(struct.unpack_from(f">{match[2][0] - 1}i", data, match.end())))
                         for match in ISR_CHANGE.finditer(data))
        return found

    @contextlib.contextmanager
    def step(self, name, down=None):
        before, began = self.isrs(), time.monotonic()
        yield
        changes = [isr for topic, isr in (self.isrs() - before).elements() if topic not in self.unwatched]
        wrong = sum(not isr | {down} >= {1, 2, 3} for isr in changes)
        self.good &= wrong == 0 and (down is None or len(changes) > 0)
        print(f"{self.round_trip_ms} ms: {name} in {time.monotonic() - began:.1f} s; {len(changes)} ISR changes, "
              f"{wrong} without a healthy replica", flush=True)

    def reassign(self, replicas):
        plan = {"version": 1, "partitions": [{"topic": "moved", "partition": 0, "replicas": replicas}]}
        self.millrace("move apply - --force", input=json.dumps(plan))

    def await_moves(self):
        wait_until("end of the moves", lambda: not json.loads(self.millrace("move status -o json"))["moves"])

    def move(self):
        def copied_mb():
            return sum(path.stat().st_size for path in Path(self.nodes[3].directory).glob("moved-0/*.log")) / 1e6
        with self.step("backlog written"):
            self.start(self.nodes[3:], 4)
            self.millrace("produce moved -X batch.size=500000", 1, input=f"{'x' * 100000}\n" * 10 * self.options.mb)
        with self.writes("moved"), self.step("partition moved"):
            self.reassign([4])
            began = time.monotonic()
            wait_until("copy", lambda: copied_mb() >= self.options.mb)
            print(f"{self.round_trip_ms} ms: {self.options.mb} MB copied at "
                  f"{self.options.mb / (time.monotonic() - began):.1f} MB/s", flush=True)
            self.await_moves()

    def operate(self):
        def healed():
            state = json.loads(self.hosts[0].call(subprocess.run, self.words("status -o json", 2), check=False,
                                                  capture_output=True).stdout)
            return (state["partitions"] > 0 and state["partitions_under_replicated"] == 0 and
                    any(Path(self.nodes[3].directory).glob("steady-*")))
        self.start(self.controllers + self.nodes[:3], 3)
        self.millrace("topic create moved -p 1 -r 3")
        self.reassign([1])
        self.await_moves()
        self.unwatched = {topic for topic, _ in self.isrs()}
        self.millrace("topic create steady -p 6 -r 3 -c min.insync.replicas=2")
        with self.writes("steady"):
            for server in self.controllers + self.nodes[:3]:
                down = server.settings["node.id"] if server in self.nodes else None
                with self.step(f"{server.name} restarted", down):
                    server.stop()
                    self.start([server], 3)
            self.move()
            with self.step("node-3 killed and healed", 3):
                self.millrace("config set cluster balance.heal.delay.ms=3000 --yes")
                self.nodes[2].process.kill()
                wait_until("healing", healed)
        return self.good

    def time_status(self, listed):
        began = time.monotonic()
        self.millrace("status", listed=listed)
        return (time.monotonic() - began) * 1000 / self.round_trip_ms

    def measure_status(self):
        for servers, nodes in ((self.controllers + self.nodes[:3], 3), (self.nodes[3:], 12)):
            self.start(servers, nodes)
            one, every = (min(self.time_status(listed) for _ in range(3)) for listed in (1, nodes))
            print(f"{self.round_trip_ms} ms: status of {nodes} nodes, {self.client['security.protocol']}: {one:.1f} "
                  f"round trips with one bootstrap address, {every:.1f} with all", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=lambda text: Path(text).resolve(), default=ROOT / "build" / "release")
    parser.add_argument("--round-trips", type=int, nargs="+", default=[2, 30, 100], metavar="MS")
    parser.add_argument("--mb", type=int, default=400, help="size of the moved partition")
    parser.add_argument("--only", choices=["operations", "status"])
    parser.add_argument("--logs", type=Path, help="an existing directory for the servers' logs")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    good = True
    for round_trip_ms in options.round_trips if options.only != "status" else []:
        with contextlib.ExitStack() as stack:
            good &= Bench(options, stack, round_trip_ms, 4, "SASL_SSL").operate()
    for protocol in ("PLAINTEXT", "SSL", "SASL_SSL") if options.only != "operations" else []:
        with contextlib.ExitStack() as stack:
            Bench(options, stack, max(options.round_trips), 12, protocol).measure_status()
    return 0 if good else 1


if __name__ == "__main__":
    sys.exit(main())
