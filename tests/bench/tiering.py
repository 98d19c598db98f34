#!/usr/bin/env python3
"""Measures tiered storage against its goals, and exits with 1 if one is missed.

    tests/bench/tiering.py            all parts; under four minutes after the downloads
    tests/bench/tiering.py produce    the servers' CPU time for a tiered topic, beside that for a local one
    tests/bench/tiering.py backfill   a consumer of uploaded records, beside curl on the same objects
    tests/bench/tiering.py objects    a node's memory and start time with 100 and with 100,000 objects

produce and backfill have three nodes, batches of 16 KB, and MinIO on the same machine. produce has three replicas,
acks=all and 45 requests in flight; its CPU time is that of Millrace's servers until the last record is uploaded. The
backfill reads one partition that is several times the node's cache. It and curl have one request in flight, and copy
what they receive once. objects has one partition, and a folder as the store.
"""
import argparse
import contextlib
import importlib
import os
import pathlib
import shutil
import signal
import statistics
import struct
import subprocess
import sys
import time

import mirror
import replicas
import run
from measuring import cpu_seconds, resident_mb
from versus_report import spread

# From tests/conformance.
clients, mirror_pair, stores, tiered_cluster, wire = map(
    importlib.import_module, ("clients", "mirror_pair", "stores", "tiered_cluster", "wire"))

PARTS = ("produce", "backfill", "objects")
PARTITIONS, CONNECTIONS = 3, 9
CACHE_MEGABYTES = 128
FETCH_BYTES = 1 << 20  # Kafka's default for a partition
BATCH_HEAD = struct.Struct(">qi11xi")  # base offset, length, last offset delta
BATCH_BYTES = 1094  # with one record of 1 KiB
FEW_OBJECTS = 100
STARTS = 15
# The tail is uploaded soon, and uploaded segments go as soon as the topic's local retention allows.
SETTINGS = ["remote.upload.interval.ms=2000", "remote.local.keep.ms=0", "remote.log.manager.task.interval.ms=500",
            "remote.delete.delay.ms=0", "log.segment.delete.delay.ms=0", f"remote.cache.bytes={CACHE_MEGABYTES << 20}"]
TIERED = "remote.storage.enable=true"


def store_lines(store):
    return [f"{key}={value}" for key, value in store.settings.items()]


def offsets(bootstrap, topic, timestamp):
    side = mirror_pair.Side(bootstrap)
    return [mirror_pair.Side(leader).ask("ListOffsets", 11, replica_id=-1, topics=[{"name": topic, "partitions": [
        {"partition_index": index, "timestamp": timestamp}]}])["topics"][0]["partitions"][0]["offset"]
            for index, leader in enumerate(side.leaders(topic))]


def await_uploaded(bootstrap, topic):
    ends = [end - 1 for end in offsets(bootstrap, topic, tiered_cluster.LATEST)]
    mirror.wait_for(f"upload of {topic}",
                    lambda: offsets(bootstrap, topic, tiered_cluster.LAST_TIERED) == ends or time.sleep(0.2))


def fill(bench, bootstrap, topic, *words):
    """Returns the bytes written."""
    result = bench.load("fill", ["--bootstrap", bootstrap, "--topic", topic, "--acks", "-1", "--timeout",
                                 str(mirror.TIMEOUT_S), *map(str, words)])
    if result is None:
        raise SystemExit(f"{topic} cannot be filled")
    return result["bytes"]


class FastConnection(wire.Connection):
    """Copies a response once, as curl does."""

    def __init__(self, address):
        super().__init__(address)
        self.buffer = memoryview(bytearray(2 * FETCH_BYTES))

    def receive_into(self, rest):
        while rest:
            if not (size := self.socket.recv_into(rest)):
                raise wire.Closed(self.address)
            rest = rest[size:]

    def read(self, topic, partition, end):
        """Fetches the offsets below `end`, and returns the bytes of their batches."""
        offset = total = 0
        # Correlation id, throttle time, one topic, one partition, its index; then its error code.
        error_at = 4 + 4 + 4 + 2 + len(topic) + 4 + 4
        # The error code, two offsets, no aborted transactions, and the size of the records.
        records_at = error_at + 2 + 8 + 8 + 4 + 4
        while offset < end:
            self.send("Fetch", 4, replica_id=-1, max_wait_ms=500, min_bytes=1, max_bytes=FETCH_BYTES, topics=[{
                "topic": topic,
                "partitions": [{"partition": partition, "fetch_offset": offset, "partition_max_bytes": FETCH_BYTES}]}])
            size = struct.unpack(">i", self.take(4))[0]
            self.receive_into(self.buffer[:size])
            if error := struct.unpack_from(">h", self.buffer, error_at)[0]:
                raise SystemExit(f"error {error} at offset {offset} of {topic} {partition}")
            at = records_at
            while offset < end and at + BATCH_HEAD.size <= size:
                base, length, last_delta = BATCH_HEAD.unpack_from(self.buffer, at)
                if (at := at + 12 + length) > size:
                    break
                if base != offset:
                    raise SystemExit(f"offset {base} came in place of {offset}")
                offset, total = base + last_delta + 1, total + 12 + length
        return total


class TieredFleet(replicas.Fleet):
    def __init__(self, bench, store):
        super().__init__(bench, SETTINGS)
        self.store = store

    def spawn(self, program, name, lines):
        super().spawn(program, name, lines + store_lines(self.store))

    def create_topic(self, topic, partitions, copies, *configs):
        """A tiered topic is refused until the controller has marked the store."""
        words = [self.bench.program("millrace"), "topic", "create", topic, "-p", str(partitions), "-r", str(copies),
                 "-b", self.bootstrap, *(f"--config={config}" for config in configs)]
        mirror.wait_for(topic, lambda: subprocess.run(words, capture_output=True, check=False).returncode == 0)
        mirror.wait_for(f"leaders of {topic}", lambda: mirror_pair.Side(self.bootstrap).ends(topic))

    def purge(self, topic):
        mirror.millrace(self.bench, self.bootstrap, "topic", "delete", topic, "--purge", "--yes")
        mirror.wait_for(f"erasure of {topic}", lambda: not self.files(topic) and not self.data_objects())

    def files(self, topic):
        return list(pathlib.Path(self.directory).glob(f"node-*/{topic}-*/*.log*"))

    def data_objects(self):
        return [name for name in self.store.names() if "/data/" in name and "/cluster/" not in name]

    def produce(self, topic, tiered):
        """CPU seconds per GB."""
        self.create_topic(topic, PARTITIONS, replicas.NODES, *[TIERED] * tiered)
        os.sync()
        before = cpu_seconds(self.processes)
        size = fill(self.bench, self.bootstrap, topic, "--partitions", PARTITIONS, "--connections", CONNECTIONS,
                    "--bytes", self.bench.options.megabytes * 1_000_000)
        if tiered:
            await_uploaded(self.bootstrap, topic)
        cost = (cpu_seconds(self.processes) - before) * 1e9 / size
        self.purge(topic)
        return cost

    def fill_history(self):
        self.create_topic("history", 1, 1, TIERED, "durability=memory", "local.retention.bytes=1",
                          f"segment.bytes={32 << 20}")
        fill(self.bench, self.bootstrap, "history", "--partitions", 1, "--connections", 1, "--depth", 64, "--bytes",
             self.bench.options.backfill_megabytes * 1_000_000)
        await_uploaded(self.bootstrap, "history")
        mirror.wait_for("local deletion", lambda: len(self.files("history")) == 1)
        os.sync()

    def by_consumer(self):
        """MB/s, of the records that are on no disk."""
        end = offsets(self.bootstrap, "history", tiered_cluster.EARLIEST_LOCAL)[0]
        with FastConnection(mirror_pair.Side(self.bootstrap).leaders("history")[0]) as connection:
            begin = time.monotonic()
            return connection.read("history", 0, end) / 1e6 / (time.monotonic() - begin)

    def by_curl(self):
        """MB/s, of whole objects on one connection."""
        trust = ["--cacert", self.store.settings["remote.storage.s3.ca.file"]] if self.store.tls else []
        words = [word for name in self.data_objects()
                 for word in ("-o", os.devnull, f"{self.store.endpoint}/{stores.BUCKET}/{stores.PREFIX}/{name}")]
        output = subprocess.run([clients.needs("curl", "curl"), "-q", "-sSf", "--noproxy", "*", *trust, "--aws-sigv4",
                                 f"aws:amz:{stores.REGION}:s3", "-u", f"{stores.ACCESS_KEY}:{stores.SECRET_KEY}", "-H",
                                 "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-w", "%{size_download} %{time_total}\n",
                                 *words], stdout=subprocess.PIPE, text=True, check=True).stdout.split()
        return sum(map(int, output[::2])) / 1e6 / sum(map(float, output[1::2]))


def in_turns(rounds, **ways):
    """Calls each way once in a round, in alternating order, and returns the rounds' results by name."""
    results = []
    for number in range(rounds):
        results.append({name: way() for name, way in list(ways.items())[::-1 if number % 2 else 1]})
        run.say(f"round {number}: " + " ".join(f"{name}={value:.3g}" for name, value in results[-1].items()))
    return results


def compare(title, rounds, ours, other):
    """A line with both figures and their ratio, and the median ratio."""
    ratios = [one[ours] / one[other] for one in rounds]
    return (f"{title}: {spread([one[ours] for one in rounds])} : {spread([one[other] for one in rounds])} = "
            f"{spread(ratios)}", statistics.median(ratios))


def on_minio(bench, parts):
    rounds = bench.options.rounds
    with stores.Minio(bench.scratch, tls=bench.options.https) as store, TieredFleet(bench, store) as fleet:
        if "produce" in parts:
            costs = in_turns(rounds, tiered=lambda: fleet.produce("tiered", True),
                             local=lambda: fleet.produce("local", False))
            figure, ratio = compare("server CPU in s/GB, tiered : local", costs, "tiered", "local")
            yield figure, "at most 1.25", ratio <= 1.25
        if "backfill" in parts:
            fleet.fill_history()
            speeds = in_turns(rounds, consumer=fleet.by_consumer, curl=fleet.by_curl)
            figure, ratio = compare("backfill in MB/s, consumer : curl", speeds, "consumer", "curl")
            yield figure, "at least 0.7", ratio >= 0.7


class SingleNode(run.Ours):
    """Each batch becomes an object."""

    def __init__(self, bench, name, store):
        super().__init__(bench, [*SETTINGS, "remote.upload.bytes=1024"], check_ms=300_000, pinned=False)
        self.directory = os.path.join(bench.scratch, name)
        self.store = store

    def write_properties(self, role, name, lines):
        super().write_properties(role, name, lines + store_lines(self.store))

    def fill(self, objects):
        """Returns the number of data objects."""
        address = f"127.0.0.1:{self.port}"
        create = [self.bench.program("millrace"), "topic", "create", "many", "-p", "1", "-b", address, "-c", TIERED,
                  "-c", "local.retention.bytes=1", "-c", f"segment.bytes={1 << 20}"]
        mirror.wait_for("topic", lambda: subprocess.run(create, capture_output=True, check=False).returncode == 0)
        fill(self.bench, address, "many", "--partitions", 1, "--connections", 1, "--records", 1,
             "--depth", min(64, 1 + objects // 1000), "--bytes", objects * BATCH_BYTES)
        await_uploaded(address, "many")
        mirror.wait_for("local deletion", lambda: len(list(pathlib.Path(self.path("node/many-0")).glob("*.log*"))) == 1)
        return sum("/data/" in name for name in self.store.names())

    def restart(self):
        """The ms until the node serves the partition, and its MB after it has read the oldest record."""
        address = f"127.0.0.1:{self.port}"
        run.stop(self.node)
        begin = time.monotonic_ns()
        self.start_node()
        if self.bench.load("spread", ["--bootstrap", address, "--topic", "many", "--partitions", "1", "--records", "1",
                                      "--record-size", "100"]) is None:
            raise SystemExit("the node does not start")
        milliseconds = (time.monotonic_ns() - begin) / 1e6
        mirror.millrace(self.bench, address, "consume", "many", "--count", "1", "--format", "%o")
        return milliseconds, resident_mb([self.node])


def fast_directory(bench):
    """In memory if possible: creating 100,000 durable files would take most of the time."""
    return "/dev/shm" if os.path.isdir("/dev/shm") and shutil.disk_usage("/dev/shm").free > 1 << 30 else bench.scratch


def many_objects(bench):
    parent = fast_directory(bench)
    with contextlib.ExitStack() as stack:
        nodes, counts = {}, {}
        for name, objects in (("few", FEW_OBJECTS), ("many", bench.options.objects)):
            nodes[name] = SingleNode(bench, name, stack.enter_context(stores.Folder(parent)))
            stack.callback(nodes[name].stop)
            nodes[name].start()
            counts[name] = nodes[name].fill(objects)
        starts = [{name: node.restart() for name, node in nodes.items()} for _ in range(STARTS)]
    for index, title in enumerate(("start in ms", "memory in MB")):
        figure, ratio = compare(f"{title}, {counts['many']} : {counts['few']} objects",
                                [{name: one[name][index] for name in nodes} for one in starts], "many", "few")
        yield figure, "the same within 10 %", ratio <= 1.1


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    add("--build", default=os.path.join(run.ROOT, "build", "release"), help="default: build/release")
    add("--megabytes", type=int, default=400, help="produced in each round (default: %(default)s)")
    add("--backfill-megabytes", type=int, default=1000, help="default: %(default)s")
    add("--rounds", type=int, default=3, help="default: %(default)s")
    add("--objects", type=int, default=100_000, help="default: %(default)s")
    add("--https", action="store_true", help="reach MinIO over HTTPS")
    add("--scratch", help="directory for the data (default: build/bench)")
    parser.set_defaults(loops=len(os.sched_getaffinity(0)))
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f"the parts are {', '.join(PARTS)}")
    if min(options.megabytes, options.rounds, options.objects) <= 0:
        parser.error("--megabytes, --rounds and --objects must be positive")
    if options.backfill_megabytes < 2 * CACHE_MEGABYTES:
        parser.error(f"--backfill-megabytes must be at least {2 * CACHE_MEGABYTES}, so that the cache does not help")
    return options


def main():
    options = parse()
    parts = set(options.parts or PARTS)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the servers are stopped
    os.makedirs(clients.BUILD, exist_ok=True)
    bench = run.Bench(options)
    results = [*(on_minio(bench, parts) if parts - {"objects"} else ()),
               *(many_objects(bench) if "objects" in parts else ())]
    shutil.rmtree(bench.scratch)  # after a failure the logs stay
    for figure, goal, met in results:
        print(f"{figure}; goal: {goal}, {'met' if met else 'MISSED'}")
    sys.exit(0 if all(met for _, _, met in results) else 1)


if __name__ == "__main__":
    main()
