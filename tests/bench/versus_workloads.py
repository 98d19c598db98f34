"""The workloads of versus_kafka.py, and how one of them is run and measured on one cluster."""
import itertools
import json
import os
import random
import subprocess
import time
from typing import NamedTuple

import cloud_disk
import floods
import kafka_tools
from measuring import cpu_seconds, idle_seconds, resident_mb, rest_disk

# The topic configs of each setup. Its first word names the system.
SETUPS = {"millrace-memory": ["durability=memory"], "kafka-default": [], "millrace-default": [],
          "kafka-flush": ["flush.messages=1"]}
DEFAULTS = ("millrace-default", "kafka-default")
KEYS = ["--key-distribution", "random", "--record-key-range", 1_000_000]
# A run begins once the whole machine uses less than so many cores. Otherwise the comparison fails after the timeout.
BUSY_CORES_MAX, IDLE_SAMPLE_S, IDLE_TIMEOUT_S = 0.25, 0.2, 60
CORES = len(os.sched_getaffinity(0))
FIRST_RECORDS = 200
# A run that finds a setup's rate may be so many times larger than the one before it.
GROWTH_MAX = 20
RESTART_TIMEOUT_S = 600


class Workload(NamedTuple):
    title: str
    kind: str  # a method of System
    size: int = 1024
    partitions: int = 6
    acks: str = "all"
    tls: bool = False
    keyed: bool = False
    compression: str = ""
    setups: tuple[str, ...] = tuple(SETUPS)
    flood: floods.Flood | None = None


WORKLOADS = {
    "produce": Workload("produce 1 KiB", "produce"),
    "produce-small": Workload("produce 100 B", "produce", size=100),
    "produce-large": Workload("produce 10 KiB", "produce", size=10240),
    "produce-keyed": Workload("produce with keys, 60 partitions", "produce", partitions=60, keyed=True),
    "produce-acks-1": Workload("produce with acks=1, which waits for no sync", "produce", acks="1",
                               setups=("millrace-memory", "kafka-default", "millrace-default")),
    "produce-tls": Workload("produce with TLS", "produce", tls=True),
    "produce-lz4": Workload("produce JSON with lz4", "produce", compression="lz4"),
    "consume": Workload("consume from the page cache", "consume", setups=DEFAULTS),
    "consume-tls": Workload("consume with TLS", "consume", tls=True, setups=DEFAULTS),
    "latency": Workload("mean latency, end to end", "latency"),
    "start": Workload("start", "start", setups=DEFAULTS)}
# These take long, and run only if they are named.
WIDE = {f"partitions-{count}": Workload(f"{count:,} partitions with keys", "crash", partitions=count, keyed=True,
                                        setups=DEFAULTS) for count in (600, 6000)}
# These need root, and run only if they are named. "floods" names all.
FLOODS = {name: Workload(flood.title, "flood", partitions=flood.partitions, flood=flood,
                         setups=("millrace-memory", "kafka-default", "millrace-default"))
          for name, flood in floods.FLOODS.items()}


def write_payloads(path, size):
    """Events as JSON, which compress as an application's do. The tool's own random letters would not."""
    chance = random.Random(1)
    with open(path, "w", encoding="ascii") as file:
        for _ in range(2000):
            items = [{"sku": f"item-{chance.randrange(10_000)}", "count": chance.randrange(10), "currency": "EUR",
                      "price": chance.randrange(100_000) / 100} for _ in range(size // 50)]
            print(json.dumps({"order": chance.getrandbits(64), "items": items})[:size], file=file)


def await_idle_machine(servers=()):
    """A JVM goes on compiling after a run, and other work would spoil the figures. Servers with many partitions may
    never rest, so they are waited for only briefly."""
    began = time.monotonic()
    while (waited := time.monotonic() - began) < IDLE_TIMEOUT_S:
        idle, own = idle_seconds(), cpu_seconds(servers)
        time.sleep(IDLE_SAMPLE_S)
        busy = CORES * IDLE_SAMPLE_S - (idle_seconds() - idle)
        if busy - (cpu_seconds(servers) - own) * (waited > IDLE_TIMEOUT_S / 20) < BUSY_CORES_MAX * IDLE_SAMPLE_S:
            return
    raise RuntimeError(f"other work has kept this machine busy for {IDLE_TIMEOUT_S} s")


class System:
    """A cluster and its tools. Each run that writes has a new topic, so that it pays for no other run's writeback."""

    def __init__(self, fleet, runner):
        self.fleet, self.runner, self.options = fleet, runner, fleet.bench.options
        self.names = (f"run{number}" for number in itertools.count())
        self.backlog = None
        self.cache = None  # a floods.PageCache, during floods

    def path(self, name):
        return os.path.join(self.fleet.bench.scratch, name)

    def tools(self, tls=False):
        if not tls:
            return kafka_tools.Tools(self.runner, self.fleet.bootstrap, (), self.fleet.processes)
        settings = ["security.protocol=SSL", "ssl.truststore.type=PEM",
                    f"ssl.truststore.location={self.path('authority.pem')}"]
        return kafka_tools.Tools(self.runner, self.fleet.tls_bootstrap, settings, self.fleet.processes)

    def create_topic(self, workload, setup):
        """Returns when every partition has a leader that serves."""
        topic = next(self.names)
        self.fleet.create(topic, workload.partitions,
                          [f"min.insync.replicas={min(2, self.fleet.brokers)}", *SETUPS[setup]])
        self.await_records(topic, 0)
        return topic

    def await_records(self, topic, records):
        """Kafka's admin client retries until every partition responds, for at most a minute."""
        until = time.monotonic() + RESTART_TIMEOUT_S
        while True:
            try:
                stored = self.tools().stored(topic)
                break
            except kafka_tools.BrokenRun:
                self.fleet.check_running()
                if time.monotonic() > until:
                    raise
                time.sleep(IDLE_SAMPLE_S)
        kafka_tools.expect_records(f"{self.fleet.name} has stored", stored, records)

    def delete_topic(self, topic):
        self.fleet.delete(topic)
        if self.options.cloud:
            cloud_disk.call("sync", "--file-system", self.fleet.directory)
            cloud_disk.trim(os.path.dirname(self.fleet.bench.scratch))

    def measure(self, records, action):
        """`action` returns the records per second. The tool's start and end count for the CPU time, but not for the
        seconds, in which they would look like idle time."""
        def clocks():
            return (cpu_seconds(self.fleet.processes), cpu_seconds([self.runner.process]),
                    CORES * time.monotonic() - idle_seconds())

        rest_disk(self.fleet.bench.scratch)
        await_idle_machine(self.fleet.processes)
        begin = clocks()
        seconds = records / action()
        servers, tool, busy = (end - start for start, end in zip(begin, clocks(), strict=True))
        self.fleet.check_running()
        return {"records": records, "seconds": seconds, "cpu_us": servers * 1e6 / records,
                "server_cores": servers / seconds, "tool_cores": tool / seconds,
                "idle_cores": max(0, CORES - busy / seconds)}

    def write(self, topic, workload, records):
        words = (["--payload-file", self.path("payloads.json")] if workload.compression else
                 ["--record-size", workload.size]) + (KEYS if workload.keyed else [])
        settings = [f"acks={workload.acks}", f"compression.type={workload.compression or 'none'}"]
        figures = self.measure(records, lambda: self.tools(workload.tls).produce(topic, records, words, settings))
        memory_mb = resident_mb(self.fleet.processes)
        self.await_durable(topic, workload, records)
        return figures | {"mb_per_s": records * workload.size / 1e6 / figures["seconds"], "resident_mb": memory_mb}

    def await_durable(self, topic, workload, records):
        """With acks=1, the last records are acknowledged before they are committed."""
        until = time.monotonic() + (RESTART_TIMEOUT_S / 10 if workload.acks == "1" else 0)
        while time.monotonic() < until and self.tools().stored(topic) < records:
            time.sleep(IDLE_SAMPLE_S)
        self.await_records(topic, records)

    def produce(self, workload, setup, records):
        topic = self.create_topic(workload, setup)
        figures = self.write(topic, workload, records)
        self.delete_topic(topic)
        return figures

    def flood(self, workload, setup, _records):
        topic = self.create_topic(workload, setup)
        rest_disk(self.fleet.bench.scratch)
        self.cache.fill()
        await_idle_machine(self.fleet.processes)
        figures = floods.run_flood(self.fleet, topic, workload.flood, self.options.seconds)
        if (stored := self.tools().stored(topic)) < figures["records"]:
            raise RuntimeError(f"{self.fleet.name} has stored {stored} of {figures['records']} acknowledged records")
        self.delete_topic(topic)
        return figures

    def consume(self, workload, setup, _records):
        """All runs read the same backlog from the page cache, each as a new group."""
        records = self.options.backlog_mb * 1_000_000 // workload.size
        if not self.backlog:
            self.backlog = self.create_topic(workload, setup)
            self.write(self.backlog, workload, records)
        group = next(self.names)
        figures = self.measure(records, lambda: self.tools(workload.tls).consume(self.backlog, group, records))
        return figures | {"mb_per_s": records * workload.size / 1e6 / figures["seconds"]}

    def latency(self, workload, setup, records):
        topic = self.create_topic(workload, setup)
        figures = self.measure(
            records, lambda: 1000 / self.tools().round_trips(topic, records, workload.size, workload.acks))
        self.await_records(topic, records)
        self.delete_topic(topic)
        return figures | {"mean_ms": figures["seconds"] * 1000 / records}

    def acknowledge(self, topic):
        subprocess.run([self.fleet.bench.program("millrace"), "produce", topic, "--bootstrap", self.fleet.bootstrap],
                       input=b"first\n", capture_output=True, check=True)

    def start(self, *_):
        """On a cluster that has just been started on empty directories. Kafka's formatting is not counted."""
        self.acknowledge("ready")
        return {"start_s": time.monotonic() - self.fleet.launched, "idle_mb": resident_mb(self.fleet.processes)}

    def crash(self, workload, setup, records):
        """Writes, kills all servers, and waits until each partition has all its records again."""
        topic = self.create_topic(workload, setup)
        figures = self.write(topic, workload, records)
        self.fleet.kill_and_restart()
        self.await_records(topic, records)
        return figures | {"restart_s": time.monotonic() - self.fleet.launched}

    def run(self, workload, setup, records):
        return getattr(self, workload.kind)(workload, setup, records)

    def find_records(self, workload, setup, warm_until):
        """How many records make a run last for --seconds. The search also warms the servers and the tool."""
        records = FIRST_RECORDS
        while True:
            seconds = self.run(workload, setup, records)["seconds"]
            records = max(FIRST_RECORDS, int(records * min(GROWTH_MAX, self.options.seconds / seconds)))
            if (seconds > self.options.seconds / 3 or workload.kind == "consume") and time.monotonic() >= warm_until:
                return records
