#!/usr/bin/env python3
"""Times each feature through the command, once on a small input and once on a large one.

    tests/bench/every_feature.py build/release/bin                  all families, in about two minutes
    tests/bench/every_feature.py build/release/bin records queues   only these

A row has the wall time, the CPU time of the command and of the servers, and the requests that the nodes have answered.
If kcat is installed, it runs beside the rows that it can do. Cost should grow no faster than the input, and requests
with the number of nodes, not of items. Each family has its own cluster, in a network namespace. A command that fails
ends the run. Give every new feature its two rows. Needs root.
"""
import argparse
import contextlib
import json
import os
import pathlib
import random
import re
import resource
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator

from measuring import enter_namespaces

RECORD_COUNTS = (10_000, 1_000_000)
SHIPMENT = {"id": "long", "depot": "string", "weight": "double", "remark": "string"}
SCHEMA = {"type": "record", "name": "Shipment",
          "fields": [{"name": name, "type": kind} for name, kind in SHIPMENT.items()]}
REQUESTS = re.compile(r"^kafka_network_requestmetrics_requests_total\S* (\d+)$", re.MULTILINE)


class LocalCluster:
    """A cluster of `millrace dev up`. Commands are shell lines that run in its folder."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder

    def run(self, line: str) -> None:
        done = subprocess.run(line, shell=True, cwd=self.folder, check=False, text=True, stdin=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        if done.returncode != 0:
            sys.exit(f"FAILED: {line[:200]}\n{done.stderr}")

    def write(self, name: str, text: str) -> str:
        (self.folder / name).write_text(text, encoding="utf-8")
        return name

    def shipments(self, count: int, line: Callable[[int, str], str] = lambda _, value: value, remark: int = 100) -> str:
        """Writes a file with `count` lines, and returns its name. `line` gets a number and a shipment as JSON."""
        chance = random.Random(count)
        values = [json.dumps({"id": number, "depot": f"depot-{chance.randrange(50)}", "weight": chance.random() * 1000,
                              "remark": chance.randbytes(remark // 2).hex()}) for number in range(min(count, 1000))]
        return self.write("input", "".join(f"{line(number, values[number % 1000])}\n" for number in range(count)))

    def keyed_shipments(self, count: int) -> str:
        """Each key occurs twice."""
        return self.shipments(count, lambda number, value: f"key-{number // 2}|{value}")

    def server_seconds(self) -> dict[int, float]:
        seconds = {}
        for file in self.folder.glob(".local/*.pid"):
            pid = int(file.read_text().split()[0])
            with contextlib.suppress(OSError):  # the server is stopped
                seconds[pid] = time.clock_gettime(~pid << 3 | 2)
        return seconds

    def requests(self) -> int:
        total = 0
        for file in self.folder.glob(".local/node-*.properties"):
            port = re.findall(r"^http\.port=(\d+)", file.read_text(), re.MULTILINE)[0]
            with contextlib.suppress(OSError), urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as page:
                total += sum(map(int, REQUESTS.findall(page.read().decode())))
        return total

    def measure(self, title: str, size: str, line: str) -> None:
        def client_seconds() -> float:
            return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

        requests, servers, client, began = self.requests(), self.server_seconds(), client_seconds(), time.monotonic()
        self.run(line)
        wall, client = time.monotonic() - began, client_seconds() - client
        used = sum(seconds - servers.get(pid, 0) for pid, seconds in self.server_seconds().items())
        answered = self.requests() - requests  # unknown after a restart, or if the metrics need TLS
        print(f"{title:44}{size:>20}{wall:9.2f}{client:9.2f}{used:9.2f}{answered if answered > 0 else '-':>10}",
              flush=True)

    def row(self, size: str, words: str, title: str = "", kcat: str = "") -> None:
        """Measures `millrace WORDS`, and then `kcat KCAT`."""
        self.measure(title or words, size, f"millrace {words}")
        if kcat and shutil.which("kcat"):
            self.measure("  kcat", size, f"kcat -q -b 127.0.0.1:9092 {kcat}")


@contextlib.contextmanager
def local_cluster(options: str) -> Iterator[LocalCluster]:
    with tempfile.TemporaryDirectory(dir=os.environ["HOME"]) as folder:
        cluster = LocalCluster(pathlib.Path(folder))
        try:
            cluster.run(f"millrace dev up {options}")
            yield cluster
        finally:
            cluster.run("millrace dev down --timeout 120")


def numbered(prefix: str, numbers: range) -> str:
    return " ".join(f"{prefix}{number}" for number in numbers)


def records(cluster: LocalCluster) -> None:
    for count in RECORD_COUNTS:
        size, topic = f"{count:,} records", f"plain-{count}"
        cluster.run(f"millrace topic create -p 6 {topic} avro-{count} other-{count}")
        cluster.run(f"millrace schema add avro-{count}-value {cluster.write('shipment.avsc', json.dumps(SCHEMA))}")
        file = cluster.shipments(count)
        cluster.row(size, f"produce {topic} {file}", "produce", f"-P -t other-{count} -l {file}")
        cluster.row(size, f"produce other-{count} -z zstd {file}", "produce -z zstd",
                    f"-P -t other-{count} -z zstd -l {file}")
        cluster.row(size, f"produce avro-{count} --encode {file}", "produce --encode")
        file = cluster.shipments(count, lambda number, value: json.dumps({"key": str(number), "value": value}))
        cluster.row(size, f"produce other-{count} --json {file}", "produce --json")
        for options, kcat in (("", " "), ("--json", "-J"), ("-o -10", "-o -10"), (f"-G group-{count}", ""),
                              ("--contains nowhere", ""), ("--where 'weight > 999'", "")):
            cluster.row(size, f"consume {topic} -e {options}", f"consume {options}",
                        kcat and f"-C -e -t {topic} {kcat}")
        for options in ("--decode", "--csv --columns depot,weight"):
            cluster.row(size, f"consume avro-{count} -e {options}", f"consume {options}")
    for record_bytes in (1000, 10_000, 100_000):
        file = cluster.shipments(100_000_000 // record_bytes, remark=record_bytes)
        cluster.run(f"millrace topic create -p 6 large-{record_bytes}")
        cluster.row(f"{record_bytes:,} bytes each", f"produce large-{record_bytes} {file}", "produce 100 MB",
                    f"-P -t large-{record_bytes} -l {file}")


def admin(cluster: LocalCluster) -> None:
    for numbers in (range(10), range(10, 1000)):
        size, topics = f"{numbers.stop:,} of each", numbered("topic-", range(numbers.stop))
        cluster.row(size, f"topic create -p 5 --timeout 120 {numbered('topic-', numbers)}", "topic create")
        cluster.row(size, "status --wait --timeout 120", "status --wait")
        for number in numbers:
            cluster.run(f"millrace group seek group-{number} topic-{number} --to beginning --yes")
        for words in ("topic ls", "group ls", "group lag", "status", "doctor", "disk --topics", "balance plan"):
            cluster.row(size, words)
        cluster.row(size, f"topic describe --offsets {topics}", "topic describe --offsets")
    cluster.row(size, "dev restart node 1 --timeout 120", "dev restart node")
    cluster.row(size, f"group delete --yes {numbered('group-', range(numbers.stop))}", "group delete")
    cluster.row(size, f"topic delete --yes --timeout 120 {topics}", "topic delete")


def dev(cluster: LocalCluster) -> None:
    cluster.run(f"millrace topic create first && millrace produce first {cluster.shipments(1)}")
    for words in ("consume first -e -G readers", "quorum transfer", "dev restart", "dev down", "dev up"):
        cluster.row("6 servers", words)


def queues(cluster: LocalCluster) -> None:
    for count in (1000, 100_000):
        size, queue = f"{count:,} jobs", f"jobs-{count}"
        cluster.run(f"millrace queue create {queue} -p 3 && millrace produce {queue} {cluster.shipments(count)}")
        cluster.row(size, f"consume {queue} --queue --ack reject -c {count}", "consume --queue --ack reject")
        cluster.row(size, f"queue describe {queue}", "queue describe")
        cluster.row(size, f"queue redrive {queue}", "queue redrive")
        cluster.row(size, f"consume {queue} --queue -c {count}", "consume --queue")
    for numbers in (range(2, 20), range(20, 200)):
        for number in numbers:
            cluster.run(f"millrace queue create queue-{number} -p 3")
        cluster.row(f"{numbers.stop} queues", "queue ls")


def backups(cluster: LocalCluster) -> None:
    for count, partitions in ((10_000, 6), (1_000_000, 6), (10_000, 300)):
        size, topic = f"{count:,} in {partitions}", f"orders-{count}-{partitions}"
        cluster.run(f"millrace topic create {topic} -p {partitions} -c remote.backup.enable=true && "
                    f"millrace produce {topic} -K '|' {cluster.keyed_shipments(count)}")
        for words in ("store backup", f"topic restore {topic} --before now --as {topic}-copy",
                      f"topic delete {topic} --yes", f"topic undelete {topic}", f"topic empty {topic} --yes"):
            cluster.row(size, f"{words} --timeout 200", " ".join(words.split()[:2]))


def mirrors(cluster: LocalCluster) -> None:
    source = "--bootstrap 127.0.0.1:19092"
    with local_cluster("--nodes 1 --controllers 1 --port 19092"):
        for count in RECORD_COUNTS:
            name = f"source-{count}"
            cluster.run(f"millrace topic create {name} -p 6 {source} && "
                        f"millrace produce {name} {cluster.shipments(count)} {source}")
            cluster.write(f".local/links/{name}.properties", "bootstrap.servers=127.0.0.1:19092\n")
            for verb, rest in (("add", name), ("status", "--wait"), ("check", ""), ("failover", "--yes")):
                cluster.row(f"{count:,} records", f"mirror {verb} {name} {rest} --timeout 120", f"mirror {verb}")


def replicas(cluster: LocalCluster) -> None:
    for count in RECORD_COUNTS:
        cluster.run(f"millrace topic create kept-{count} -p 6 && millrace dev kill node 3 && "
                    f"millrace produce kept-{count} {cluster.shipments(count)}")
        cluster.row(f"{count:,} records", "dev restart node 3 && millrace status --wait --timeout 120",
                    "a replica's catch-up")


def secure(cluster: LocalCluster) -> None:
    for count in RECORD_COUNTS:
        cluster.run(f"millrace topic create secret-{count} -p 6")
        cluster.row(f"{count:,} records", f"produce secret-{count} {cluster.shipments(count)}", "produce with TLS")
        cluster.row(f"{count:,} records", f"consume secret-{count} -e", "consume with TLS")


ONE_NODE = "--nodes 1 --controllers 1"
# The options of each family's `dev up`.
FAMILIES = {records: f"{ONE_NODE} --registry", admin: "--nodes 3 --controllers 1", dev: "--nodes 3 --controllers 3",
            queues: ONE_NODE, backups: f"{ONE_NODE} --tiered", mirrors: ONE_NODE,
            replicas: "--nodes 3 --controllers 1", secure: f"{ONE_NODE} --secure"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=pathlib.Path, help="the folder with millrace and the servers")
    parser.add_argument("families", nargs="*", choices=[family.__name__ for family in FAMILIES], help="default: all")
    options = parser.parse_args()
    if not os.access(options.programs / "millrace", os.X_OK):
        parser.error(f"{options.programs} has no millrace")
    if os.geteuid() != 0:
        parser.error("the network namespace needs root")
    enter_namespaces()
    with tempfile.TemporaryDirectory() as home:
        os.environ.update(HOME=home, PATH=f"{options.programs.resolve()}{os.pathsep}{os.environ['PATH']}")
        print(f"{'feature':44}{'size':>20}{'wall s':>9}{'client':>9}{'servers':>9}{'requests':>10}")
        for family, up_options in FAMILIES.items():
            if not options.families or family.__name__ in options.families:
                with local_cluster(up_options) as cluster:
                    family(cluster)


if __name__ == "__main__":
    main()
