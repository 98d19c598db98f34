#!/usr/bin/env python3
"""Measures what 100,000 ACLs cost a node: the CPU time of produce and Metadata, as a ratio to a node without an
authorizer, in alternating pairs.

Half of the ACLs belong to 5,000 other users. The other half belong to the client that is measured: one for each topic,
and literal, prefixed and deny rules for names around them, so that no wildcard shortens the search.
"""
import argparse
import contextlib
import glob
import os
import shutil
import statistics
import sys
import time

import run

sys.path.insert(0, os.path.join(run.ROOT, "tests", "conformance"))
import wire

ACLS = 100_000
TOPICS = [f"orders.region-{number:04}" for number in range(2000)]
AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
TOPIC, LITERAL, PREFIXED, ALL, WRITE, DENY, ALLOW = 2, 3, 4, 2, 4, 2, 3
PIPELINE = 10


class Cluster(run.Ours):
    def __init__(self, bench, name, settings):
        super().__init__(bench)
        self.directory = os.path.join(bench.scratch, name)
        self.name = name
        self.settings = settings

    def write_properties(self, role, name, lines):
        # The controller lets the anonymous client administer; the node applies the ACLs to it.
        extra = ["allow.everyone.if.no.acl.found=true"] if role == "controller" and self.settings else []
        super().write_properties(role, name, lines + self.settings + extra)

    def connect(self):
        return wire.Connection(f"127.0.0.1:{self.port}")

    def cpu_ns(self):
        total = 0
        for path in glob.glob(f"/proc/{self.node.pid}/task/*/schedstat"):
            with open(path, encoding="ascii") as file:
                total += int(file.read().split()[0])
        return total


def acl(principal, name, pattern=LITERAL, operation=WRITE, permission=ALLOW):
    return {"resource_type": TOPIC, "resource_name": name, "resource_pattern_type": pattern,
            "principal": f"User:{principal}", "host": "*", "operation": operation, "permission_type": permission}


def all_acls():
    acls = [acl("ANONYMOUS", name, operation=ALL) for name in ["single", "batches", *TOPICS]]
    acls += [acl(f"user-{number % 5000}", f"orders.region-{number:05}") for number in range(ACLS // 2)]
    for number in range(ACLS - len(acls)):
        name = f"orders.region-{number % len(TOPICS):04}.{number}"
        acls.append(acl("ANONYMOUS", name, PREFIXED if number % 2 else LITERAL, WRITE, ALLOW if number % 5 else DENY))
    return acls[::-1]  # the topics become visible last, when the node has all ACLs


def prepare(cluster):
    with cluster.connect() as connection:
        # Topics first: created after the ACLs they would lie scattered in memory on one node only.
        topics = [{"name": name, "num_partitions": 3, "replication_factor": 1} for name in TOPICS]
        results = connection.ask("CreateTopics", 4, topics=topics, timeout_ms=60000)["topics"]
        assert not any(result["error_code"] for result in results), results[0]
        acls = all_acls() if cluster.settings else []
        for first in range(0, len(acls), 5000):
            results = connection.ask("CreateAcls", 3, creations=acls[first:first + 5000])["results"]
            assert not any(result["error_code"] for result in results), results[0]
        while len(connection.ask("Metadata", 12, topics=None)["topics"]) < len(TOPICS):
            time.sleep(0.2)


def metadata_cost(cluster, topics):
    """CPU nanoseconds per request."""
    message = wire.MESSAGES["MetadataRequest"]
    body = wire.Codec(message, 12).put_fields(message.fields, {"topics": topics})
    with cluster.connect() as connection:
        count, before, until = 0, cluster.cpu_ns(), time.monotonic() + cluster.bench.options.seconds
        while time.monotonic() < until:
            for _ in range(PIPELINE):
                connection.send_raw(message.key, 12, body, True)
            for _ in range(PIPELINE):
                connection.receive_raw()
            count += PIPELINE
        return (cluster.cpu_ns() - before) / count


def produce_cost(cluster, topic, records):
    """CPU seconds per GB."""
    window = ["--warmup", "0.5", "--seconds", str(cluster.bench.options.seconds)]
    result = cluster.bench.load("produce", [*cluster.arguments(run.MEMORY), "--topic", topic, "--records", str(records),
                                            "--label", f"{topic}/{cluster.name}", *window])
    if result is None:
        raise SystemExit(f"producing failed on the cluster {cluster.name}")
    return result["cpu_s_per_gb"]


WORKLOADS = {
    "produce, single records of 1 KiB": lambda cluster: produce_cost(cluster, "single", 1),
    "produce, 16 KB batches": lambda cluster: produce_cost(cluster, "batches", 15),
    "Metadata of one topic": lambda cluster: metadata_cost(cluster, [{"name": TOPICS[1234]}]),
    "Metadata of 2,000 topics": lambda cluster: metadata_cost(cluster, None),
}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pairs", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=1.5)
    parser.add_argument("--build", default=os.path.join(run.ROOT, "build", "release"))
    parser.add_argument("--scratch", help="directory for the nodes' data (default: build/bench)")
    parser.set_defaults(loops=1)
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        bench = run.Bench(options)
        stack.callback(shutil.rmtree, bench.scratch, ignore_errors=True)
        clusters = [Cluster(bench, "open", []), Cluster(bench, "acls", [AUTHORIZER])]
        for cluster in clusters:
            cluster.start()
            stack.callback(cluster.stop)
            prepare(cluster)
        print("| workload | CPU with ACLs over CPU without: median [range] |\n|---|---|")
        for title, cost in WORKLOADS.items():
            ratios = []
            for pair in range(options.pairs):
                costs = {cluster.name: cost(cluster) for cluster in (clusters if pair % 2 == 0 else clusters[::-1])}
                ratios.append(costs["acls"] / costs["open"])
            print(f"| {title} | {statistics.median(ratios):.2f} [{min(ratios):.2f} - {max(ratios):.2f}] |", flush=True)


if __name__ == "__main__":
    main()
