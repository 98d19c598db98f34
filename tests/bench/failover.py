#!/usr/bin/env python3
"""How long an application waits when a member of the cluster goes: three controllers and three nodes, a topic of 1,000
partitions with three replicas each, and producers with their default settings, librdkafka and the Java client, that
write to 6 of them all the time. For each event the longest time in ms in which one partition acknowledged nothing.

    tests/bench/failover.py [--rounds N] [--build DIRECTORY]

A commit is a change of a setting, asked for every few milliseconds: how long after the active controller was killed the
next one succeeds. `slowest` and `p99` are of single writes to a partition of which the node that goes is a follower.
Each round begins with `quiet`, in which nothing happens: what the machine does by itself.
"""
import argparse
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import types

BENCH = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(BENCH))
PARTITIONS, WRITTEN, RATE = 1000, 6, 1200
SETTLE_S = 3
ISR_S = 60


def parse():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--build", default=os.path.join(ROOT, "build", "release"))
    parser.add_argument("--events", nargs="*", default=["killed", "returned", "planned", "controller"])
    return parser.parse_args()


class Commits(threading.Thread):
    """The longest time without one."""

    def __init__(self, wire, cluster, topic):
        super().__init__(daemon=True)
        self.wire, self.addresses, self.topic = wire, cluster.bootstrap.split(","), topic
        self.pause_ms, self.ended = 0.0, False

    def change(self, connection, value):
        answer = connection.ask("IncrementalAlterConfigs", resources=[{
            "resource_type": 2, "resource_name": self.topic,
            "configs": [{"name": "retention.ms", "config_operation": 0, "value": str(value)}]}])
        return answer["responses"][0]["error_code"] == 0

    def run(self):
        last, value, connection = time.monotonic(), 1_000_000_000, None
        while not self.ended:
            try:
                connection = connection or self.wire.Connection(random.choice(self.addresses))
                if self.change(connection, value):
                    now = time.monotonic()
                    self.pause_ms, last = max(self.pause_ms, (now - last) * 1000), now
                    value += 1
            except (OSError, self.wire.Closed):
                connection = None
            time.sleep(0.005)

    def take(self):
        pause, self.pause_ms = self.pause_ms, 0.0
        return pause


class Writes(threading.Thread):
    """One after the other, with acks=all, for as long as an event is watched."""

    def __init__(self, connection, request):
        super().__init__(daemon=True)
        self.connection, self.request = connection, request
        self.waits_ms, self.ended = [], False

    def run(self):
        with self.connection:
            while not self.ended:
                began = time.monotonic()
                while self.connection.ask("Produce", **self.request)["responses"][0]["partition_responses"][0][
                        "error_code"] != 0 and not self.ended:
                    time.sleep(0.005)
                self.waits_ms.append((time.monotonic() - began) * 1000)
                time.sleep(0.005)

    def take(self):
        self.ended = True
        self.join()
        found = summary(self.waits_ms)
        return {"slowest": found["longest"], "p99": found["p99"]}


class Writer:
    def __init__(self, words, cluster, topic, name, folder):
        path = os.path.join(folder, name + ".acks")
        self.process = subprocess.Popen([*words, cluster.bootstrap, topic, str(WRITTEN), str(RATE), name, path],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def take(self):
        self.process.stdin.write("\n")
        self.process.stdin.flush()
        return float(self.process.stdout.readline())

    def stop(self):
        output, _ = self.process.communicate(timeout=240)
        print(output.strip(), flush=True)


def active_controller(millrace, directory):
    done = subprocess.run([millrace, "quorum", "-o", "json"], cwd=os.path.dirname(directory), capture_output=True,
                          text=True, check=True)
    return json.loads(done.stdout)["leader"]


def whole(topics, cluster, topic):
    described = topics.describe(cluster, topic)
    return all(len(row["isr_nodes"]) == 3 for row in described["partitions"])


def summary(values):
    values = sorted(values)
    return {"p50": values[len(values) // 2], "p99": values[min(len(values) - 1, len(values) * 99 // 100)],
            "longest": values[-1]}


def main():
    options = parse()
    os.environ["MILLRACE"] = os.path.join(os.path.abspath(options.build), "bin", "millrace")
    sys.path.insert(0, os.path.join(os.path.dirname(BENCH), "conformance"))
    # Behind the path that they are on, and the program that they are to use.
    import batch  # noqa: PLC0415
    import clients  # noqa: PLC0415
    import topics  # noqa: PLC0415
    import wire  # noqa: PLC0415
    from cluster import MILLRACE, Cluster, wait_until  # noqa: PLC0415
    from ports import cluster_port  # noqa: PLC0415

    folder = tempfile.mkdtemp(prefix="failover-", dir=os.path.join(ROOT, "build"))
    directory = os.path.join(folder, ".local")
    subprocess.run([MILLRACE, "dev", "up", "--dir", directory, "--port", str(cluster_port())],
                   check=True, stdout=subprocess.DEVNULL)
    cluster = Cluster(directory=directory)
    found = {}
    script = os.path.join(os.path.dirname(BENCH), "conformance", "clients", "load_librdkafka.py")
    writers = {}
    try:
        topics.create(cluster, "failover", PARTITIONS, 3)
        topics.create(cluster, "beside", 3, 3)
        writers = {"librdkafka": Writer([clients.venv_python(), "-B", script, "write"], cluster, "failover",
                                        "librdkafka", folder),
                   "java": Writer([*clients.java("client"), "Load"], cluster, "failover", "java", folder)}
        commits = Commits(wire, cluster, "failover")
        commits.start()
        time.sleep(SETTLE_S)

        def writes_beside(node):
            other = types.SimpleNamespace(bootstrap=cluster.bootstrap.split(",")[node % 3])  # that is up
            described = topics.describe(other, "beside")
            index = next(row["partition_index"] for row in described["partitions"] if row["leader_id"] != node)
            return Writes(wire.Connection(topics.leader(other, "beside", index)), {
                "acks": -1, "timeout_ms": 10000, "topic_data": [{"topic_id": described["topic_id"], "partition_data": [
                    {"index": index, "records": batch.build([b"beside"])}]}]})

        def event(name, act, *arguments, follower=None):
            writes = writes_beside(follower) if follower else None
            for taker in (*writers.values(), commits):
                taker.take()
            if writes:
                writes.start()
            act(*arguments)
            time.sleep(SETTLE_S)
            row = {**{writer: taker.take() for writer, taker in writers.items()}, "commit": commits.take(),
                   **(writes.take() if writes else {})}
            for writer, pause_ms in row.items():
                found.setdefault(f"{name}/{writer}", []).append(pause_ms)
            print(name, " ".join(f"{writer} {pause_ms:.0f}" for writer, pause_ms in row.items()), flush=True)

        def prefer():
            subprocess.run([MILLRACE, "leader", "prefer"], cwd=folder, check=True, stdout=subprocess.DEVNULL)

        for turn in range(options.rounds):
            node = turn % 3 + 1
            event("quiet", lambda: None, follower=node)
            if "killed" in options.events:
                prefer()
                time.sleep(SETTLE_S)
                event("killed", cluster.kill, "node", node, follower=node)
                event("returned", cluster.restart, "node", node, follower=node)
                wait_until("all replicas in sync", ISR_S, lambda: whole(topics, cluster, "failover"))
            if "planned" in options.events:
                event("planned", prefer)
                event("restarted", cluster.restart, "node", node)
                wait_until("all replicas in sync", ISR_S, lambda: whole(topics, cluster, "failover"))
            if "controller" in options.events:
                number = active_controller(MILLRACE, directory)
                event("controller", cluster.kill, "controller", number)
                cluster.restart("controller", number)
                time.sleep(SETTLE_S)
    finally:
        for writer in writers.values():
            writer.stop()
        subprocess.run([MILLRACE, "dev", "down", "--purge", "--dir", directory], check=False, stdout=subprocess.DEVNULL)
        shutil.rmtree(folder, ignore_errors=True)
    for name, values in found.items():
        print(name, json.dumps({key: round(value, 1) for key, value in summary(values).items()}))


if __name__ == "__main__":
    main()
