#!/usr/bin/env python3
"""Measures mirroring against its goals, and exits with 1 if one is missed.

    tests/bench/mirror.py          all parts; about seven minutes after the downloads
    tests/bench/mirror.py copy     the first copy from Kafka, beside MirrorMaker 2
    tests/bench/mirror.py lag      from a producer on Kafka to a consumer of the mirror, at 2,000 records/s
    tests/bench/mirror.py idle     the CPU time of 10,000 mirrored partitions without traffic
    tests/bench/mirror.py compare  the CPU time and the requests of comparing 1,000 topics and 1,000 groups at rest

copy and lag have one Kafka broker as the source, and three nodes with default settings and three replicas as the
target. A mirror and MirrorMaker copy the same topic to them in turn. Each is measured from 10 % to 90 % of the records,
so that its start does not count. CPU time is that of the target's servers, plus MirrorMaker's in its turn; the source's
is shown beside it. idle and compare have one node on each side.
"""
import argparse
import collections
import contextlib
import importlib
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import time
import urllib.request

import end_to_end
import kafka_fleet
import replicas
import run
from end_to_end import PARTITIONS, SIZE
from measuring import cpu_seconds
from versus_report import spread

# From tests/conformance. The first import adds its subfolders to the path.
clients, apps, kafka_broker, mirror_pair, wire = map(importlib.import_module,
                                                     ("clients", "apps", "kafka_broker", "mirror_pair", "wire"))

PARTS = ("copy", "lag", "idle", "compare")
LINK = "source"
WINDOW = (0.1, 0.9)
SAMPLE_S = 0.02
TIMEOUT_S = 180
RATE = 2000  # records a second
JVM_OPTIONS = [*kafka_fleet.JVM_OPTIONS, "-Xms1g", "-Xmx1g"]
IDLE_TOPICS, IDLE_PARTITIONS = 10, 1000
COMPARED, COMPARED_PARTITIONS = 1000, (1, 4)
IDLE_S = 30  # one period of the link's slowest work
# MirrorMaker copies records only, with a task for each core and large batches. Its session outlasts the other turns.
MIRRORMAKER = {
    "clusters": "source,target", "source->target.enabled": "true", "topics": "copy-.*",
    "tasks.max": len(os.sched_getaffinity(0)), "replication.factor": replicas.NODES,
    "offset-syncs.topic.replication.factor": 1, "refresh.topics.interval.seconds": 1,
    "source->target.producer.override.batch.size": 512 << 10, "source->target.producer.override.linger.ms": 20,
    "source.consumer.receive.buffer.bytes": -1, "source.consumer.max.poll.records": 5000,
    "source->target.producer.override.send.buffer.bytes": -1, "target.session.timeout.ms": TIMEOUT_S * 1000,
    "plugin.discovery": "service_load", "target.offset.storage.partitions": 1, "target.status.storage.partitions": 1,
    **{f"{name}.enabled": "false" for name in ("emit.heartbeats", "emit.checkpoints", "sync.topic.acls",
                                               "sync.topic.configs", "target->source.emit.heartbeats")}}


def millrace(bench, bootstrap, *words):
    done = subprocess.run([bench.program("millrace"), *words, "--bootstrap", bootstrap, "--timeout", f"{TIMEOUT_S}s"],
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"millrace {' '.join(words)} failed:\n{done.stdout[-2000:]}{done.stderr}")


def write_link(directory, bootstrap):
    """Returns the nodes' setting."""
    os.makedirs(directory)
    apps.properties(os.path.join(directory, LINK + ".properties"), bootstrap_servers=bootstrap)
    return f"mirror.links.dir={directory}"


def wait_for(what, probe):
    until = time.monotonic() + TIMEOUT_S
    while not (found := probe()):
        if time.monotonic() > until:
            raise SystemExit(f"no {what} after {TIMEOUT_S} s")
        time.sleep(SAMPLE_S)
    return found


@contextlib.contextmanager
def record_counter(bootstrap, topic):
    """A function that returns the sum of the topic's high watermarks."""
    side = mirror_pair.Side(bootstrap)
    leaders = wait_for(f"leaders of {topic}", lambda: all(found := side.leaders(topic)) and found)
    with contextlib.ExitStack() as stack:
        requests = {stack.enter_context(wire.Connection(address)): [{"name": topic, "partitions": [
            {"partition_index": index, "timestamp": -1} for index, one in enumerate(leaders) if one == address]}]
                    for address in set(leaders)}

        def count():
            for connection, topics in requests.items():
                connection.send("ListOffsets", 1, replica_id=-1, topics=topics)
            return sum(max(partition["offset"], 0) for connection in requests
                       for partition in connection.receive()["topics"][0]["partitions"])
        yield count


class FirstCopy:
    def __init__(self, bench, kafka, fleet):
        self.bench, self.kafka, self.fleet = bench, kafka, fleet
        self.source = mirror_pair.Side(kafka.bootstrap)
        settings = apps.properties(os.path.join(bench.scratch, "mirrormaker.properties"), **MIRRORMAKER, **{
            "source.bootstrap.servers": kafka.bootstrap, "target.bootstrap.servers": fleet.bootstrap})
        self.maker = apps.Application(["java", *JVM_OPTIONS, "-cp", clients.java_class_path("apps"),
                                       "org.apache.kafka.connect.mirror.MirrorMaker", settings],
                                      os.path.join(bench.scratch, "mirrormaker.log"))

    def fill(self, topic):
        """With batches of 16 KB, the default of the Java producer. Returns the number of records."""
        self.source.create(topic, PARTITIONS)
        if self.bench.load("fill", ["--bootstrap", self.kafka.bootstrap, "--topic", topic, "--partitions",
                                    str(PARTITIONS), "--connections", str(PARTITIONS), "--record-size", str(SIZE),
                                    "--bytes", str(self.bench.options.megabytes * 1_000_000), "--timeout",
                                    str(TIMEOUT_S)]) is None:
            raise SystemExit(f"{topic} cannot be filled")
        return sum(self.source.ends(topic))

    def measure(self, topic, records):
        groups = {"target": self.fleet.processes, "mirrormaker": [self.maker.process],
                  "source": [server.process for server in self.kafka.servers]}
        samples = []
        with record_counter(self.fleet.bootstrap, topic) as count:
            for share in (*WINDOW, 1):
                done = wait_for(f"copy of {topic}", lambda share=share: (now := count()) >= share * records and now)
                samples.append((done * SIZE, time.monotonic(), *map(cpu_seconds, groups.values())))
        copied, seconds, *cpu = (end - begin for begin, end in zip(*samples[:2], strict=True))
        if copied == 0:
            raise SystemExit("the copy is too short to be measured: raise --megabytes")
        result = {"mb_per_s": copied / 1e6 / seconds, **{name: one * 1e9 / copied
                                                        for name, one in zip(groups, cpu, strict=True)}}
        return {**result, "cpu": result["target"] + result["mirrormaker"]}

    def by_mirror(self, topic, records):
        millrace(self.bench, self.fleet.bootstrap, "mirror", "add", LINK, topic)
        result = self.measure(topic, records)
        self.fleet.delete(topic)
        return result

    def by_mirrormaker(self, topic, records):
        """MirrorMaker is suspended outside its turns, so that it neither copies early nor loses its compiled code."""
        self.maker.process.send_signal(signal.SIGCONT)
        result = self.measure(f"source.{topic}", records)
        self.maker.process.send_signal(signal.SIGSTOP)
        millrace(self.bench, self.fleet.bootstrap, "topic", "trim", f"source.{topic}", "--before", "end", "--yes")
        return result

    def run_round(self, number):
        topic, results = f"copy-{number}", {}
        records = self.fill(topic)
        for way in (self.by_mirror, self.by_mirrormaker)[::1 if number % 2 else -1]:
            os.sync()
            results[way.__name__] = way(topic, records)
            run.say(f"round {number}, {way.__name__}: " +
                    " ".join(f"{key}={value:.3g}" for key, value in results[way.__name__].items()))
        self.source.delete(topic)
        return results["by_mirror"], results["by_mirrormaker"]

    def run(self):
        options = self.bench.options
        try:
            self.maker.process.send_signal(signal.SIGSTOP)
            rounds = [self.run_round(number) for number in range(options.warm_rounds + options.rounds)]
        finally:
            self.maker.kill()
        rounds = rounds[options.warm_rounds:]
        print("| first copy | MB/s | CPU s/GB | of which the target's servers | the source's CPU s/GB |")
        print("|---" * 5 + "|")
        for index, name in enumerate(("mirror", "MirrorMaker 2")):
            print(f"| {name} | " + " | ".join(spread([one[index][key] for one in rounds])
                                              for key in ("mb_per_s", "cpu", "target", "source")) + " |")
        speed, cost = ([ours[key] / other[key] for ours, other in rounds] for key in ("mb_per_s", "cpu"))
        return [(f"throughput, mirror : MirrorMaker: {spread(speed)}", "at least 2", statistics.median(speed) >= 2),
                (f"CPU time, mirror : MirrorMaker: {spread(cost)}", "at most 0.2", statistics.median(cost) <= 0.2)]


def steady_lag(bench, kafka, fleet):
    """The time includes the producer's and the consumer's, so the mirror's own lag is less."""
    mirror_pair.Side(kafka.bootstrap).create("steady", PARTITIONS)
    millrace(bench, fleet.bootstrap, "mirror", "add", LINK, "steady")
    millrace(bench, fleet.bootstrap, "mirror", "status", "--wait")
    os.sync()
    result = end_to_end.run_clients(run.python_with_clients(), kafka, "steady", {"linger.ms": 5}, RATE,
                                    (bench.options.seconds / 2, bench.options.seconds), read_from=fleet)
    return [(f"lag at {RATE} records/s: p50 {result['p50_ms']:.1f} ms, p99 {result['p99_ms']:.1f} ms",
             "p99 below 100 ms", result["p99_ms"] < 100)]


def from_kafka(bench, parts):
    settings = dict(line.split("=") for line in kafka_fleet.SETTINGS)
    settings["log.retention.hours"] = "168"  # the target's default; a longer one fails `mirror status`
    with kafka_broker.Kafka(JVM_OPTIONS, settings) as kafka:
        setting = write_link(os.path.join(bench.scratch, "kafka-links"), kafka.bootstrap)
        with replicas.Fleet(bench, [setting, "log.segment.delete.delay.ms=0"]) as fleet:
            return [*(FirstCopy(bench, kafka, fleet).run() if "copy" in parts else ()),
                    *(steady_lag(bench, kafka, fleet) if "lag" in parts else ())]


def start_single_node(stack, bench, name, *settings):
    cluster = run.Ours(bench, settings, check_ms=300_000, pinned=False)
    cluster.directory = os.path.join(bench.scratch, name)
    stack.callback(cluster.stop)
    cluster.start()
    return cluster, f"127.0.0.1:{cluster.port}"


def percent_at_rest(*clusters):
    """The share of a core that each takes during IDLE_S."""
    groups = [(cluster.node, cluster.controller) for cluster in clusters]
    before = [cpu_seconds(group) for group in groups]
    time.sleep(IDLE_S)
    return [100 * (cpu_seconds(group) - one) / IDLE_S for group, one in zip(groups, before, strict=True)]


def idle_partitions(bench):
    with contextlib.ExitStack() as stack:
        source, source_address = start_single_node(stack, bench, "source")
        target, address = start_single_node(stack, bench, "target",
                                            write_link(os.path.join(bench.scratch, "links"), source_address))
        for number in range(IDLE_TOPICS):
            millrace(bench, source_address, "topic", "create", f"idle-{number}", "--partitions", str(IDLE_PARTITIONS))
        millrace(bench, address, "mirror", "add", LINK, "idle-*")
        wait_for("mirrors", lambda: all(mirror_pair.Side(address).leaders(f"idle-{number}")
                                        for number in range(IDLE_TOPICS)))
        millrace(bench, address, "mirror", "status", "--wait")
        time.sleep(bench.options.seconds / 2)
        ours, theirs = percent_at_rest(target, source)
        millrace(bench, address, "mirror", "status")  # fails unless the copying has gone on
    return [(f"{IDLE_TOPICS * IDLE_PARTITIONS} idle partitions: {ours:.1f} % of a core, {theirs:.1f} % at the source",
             "below 5 %", ours < 5)]


def requests_but_fetches(http_port):
    with urllib.request.urlopen(f"http://127.0.0.1:{http_port}/metrics", timeout=TIMEOUT_S) as page:
        rows = re.findall(r'requestmetrics_requests_total{request="(\w+)"} (\d+)', page.read().decode())
    return collections.Counter({name: int(count) for name, count in rows if not name.startswith("Fetch")})


def commit_groups(address, names, partitions):
    """Gives each topic a group of its name."""
    wait_for("coordinator", lambda: mirror_pair.Side(address).committed(names[0], names[0]) is not None)
    offsets = [{"partition_index": index, "committed_offset": 0} for index in range(partitions)]
    with wire.Connection(address) as connection:
        for name in names:
            wait_for(f"commit of {name}", lambda name=name: not any(row["error_code"] for row in connection.ask(
                "OffsetCommit", 5, group_id=name, generation_id_or_member_epoch=-1, member_id="",
                topics=[{"name": name, "partitions": offsets}])["topics"][0]["partitions"]))


def compare_at_rest(bench, partitions):
    """Returns the target's share of a core, idle fetching included, and the link's requests in IDLE_S. A tenth of the
    topics is promoted, because those are compared in another way."""
    names, http_port = [f"compared-{number}" for number in range(COMPARED)], run.free_port()
    with contextlib.ExitStack() as stack:
        _, source = start_single_node(stack, bench, "source", f"http.port={http_port}")
        target, address = start_single_node(stack, bench, "target",
                                            write_link(os.path.join(bench.scratch, f"links-{partitions}"), source))
        millrace(bench, source, "topic", "create", *names, "--partitions", str(partitions))
        commit_groups(source, names, partitions)
        before = requests_but_fetches(http_port)
        time.sleep(IDLE_S)
        unlinked = requests_but_fetches(http_port) - before  # the source polls its own offsets, for its groups' lag
        millrace(bench, address, "mirror", "add", LINK, "compared-*")
        for name in names:
            wait_for(f"offsets of {name}", lambda name=name: mirror_pair.Side(address).committed(name, name))
        millrace(bench, address, "mirror", "promote", LINK, "compared-*0")
        time.sleep(bench.options.seconds)
        before = requests_but_fetches(http_port)
        percent, = percent_at_rest(target)
        requests = requests_but_fetches(http_port) - before
        millrace(bench, address, "mirror", "status")
    run.say(f"{partitions} partitions: {dict(requests)}; without the link: {dict(unlinked)}")
    return percent, (requests - unlinked).total()


def comparison(bench):
    percents, requests = zip(*(compare_at_rest(bench, count) for count in COMPARED_PARTITIONS), strict=True)
    sizes = f"{COMPARED} groups and topics of {COMPARED_PARTITIONS[0]} and {COMPARED_PARTITIONS[1]} partitions"
    # The window may cut one of the six rounds of group offsets.
    return [(f"{sizes}: {percents[0]:.1f} and {percents[1]:.1f} % of a core", "at most 5 %", max(percents) <= 5),
            (f"{sizes}: {requests[0]} and {requests[1]} requests to the source in {IDLE_S} s", "no growth",
             0 < requests[1] <= 1.2 * requests[0])]


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    add("--build", default=os.path.join(run.ROOT, "build", "release"), help="default: build/release")
    add("--megabytes", type=int, default=400, help="copied in each round (default: %(default)s)")
    add("--rounds", type=int, default=3, help="default: %(default)s")
    add("--warm-rounds", type=int, default=2, help="rounds before those, for the JVMs (default: %(default)s)")
    add("--seconds", type=float, default=8, help="of the lag's measurement (default: %(default)s)")
    add("--scratch", help="directory for the target's data (default: build/bench)")
    parser.set_defaults(loops=len(os.sched_getaffinity(0)))
    options = parser.parse_args()
    if not set(options.parts) <= set(PARTS):
        parser.error(f"the parts are {', '.join(PARTS)}")
    if min(options.megabytes, options.rounds, options.seconds) <= 0 or options.warm_rounds < 0:
        parser.error("--megabytes, --rounds and --seconds must be positive, and --warm-rounds not negative")
    return options


def main():
    options = parse()
    parts = set(options.parts or PARTS)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the servers are stopped
    os.makedirs(clients.BUILD, exist_ok=True)
    bench = run.Bench(options)
    results = [*(from_kafka(bench, parts) if parts & {"copy", "lag"} else ()),
               *(idle_partitions(bench) if "idle" in parts else ()),
               *(comparison(bench) if "compare" in parts else ())]
    shutil.rmtree(bench.scratch)  # after a failure the logs stay
    for figure, goal, met in results:
        print(f"{figure}; goal: {goal}, {'met' if met else 'MISSED'}")
    sys.exit(0 if all(met for _, _, met in results) else 1)


if __name__ == "__main__":
    main()
