#!/usr/bin/env python3
"""How long an application waits when a member of the cluster goes: three controllers and three nodes, a topic of 1,000
partitions with three replicas each, and producers with their default settings, librdkafka and the Java client, that
write to 6 of them all the time. For each event the longest time in ms in which one partition acknowledged nothing.

    tests/bench/failover.py [--rounds N] [--build DIRECTORY]

A commit is a change of a setting, asked for every few milliseconds: how long after the active controller was killed the
next one succeeds.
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

BENCH = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(BENCH))
PARTITIONS, WRITTEN, RATE = 1000, 6, 1200
SETTLE_S = 4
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
    import clients  # noqa: PLC0415
    import topics  # noqa: PLC0415
    import wire  # noqa: PLC0415
    from cluster import MILLRACE, Cluster, wait_until  # noqa: PLC0415

    folder = tempfile.mkdtemp(prefix="failover-", dir=os.path.join(ROOT, "build"))
    directory = os.path.join(folder, ".local")
    subprocess.run([MILLRACE, "dev", "up", "--dir", directory, "--port", str(random.randrange(10000, 25000, 4))],
                   check=True, stdout=subprocess.DEVNULL)
    cluster = Cluster(directory=directory)
    found = {}
    script = os.path.join(os.path.dirname(BENCH), "conformance", "clients", "load_librdkafka.py")
    writers = {}
    try:
        topics.create(cluster, "failover", PARTITIONS, 3)
        writers = {"librdkafka": Writer([clients.venv_python(), "-B", script, "write"], cluster, "failover",
                                        "librdkafka", folder),
                   "java": Writer([*clients.java("client"), "Load"], cluster, "failover", "java", folder)}
        commits = Commits(wire, cluster, "failover")
        commits.start()
        time.sleep(SETTLE_S)

        def event(name, act, *arguments):
            for taker in (*writers.values(), commits):
                taker.take()
            act(*arguments)
            time.sleep(SETTLE_S)
            row = {**{writer: taker.take() for writer, taker in writers.items()}, "commit": commits.take()}
            for writer, pause_ms in row.items():
                found.setdefault(f"{name}/{writer}", []).append(pause_ms)
            print(name, " ".join(f"{writer} {pause_ms:.0f}" for writer, pause_ms in row.items()), flush=True)

        def prefer():
            subprocess.run([MILLRACE, "leader", "prefer"], cwd=folder, check=True, stdout=subprocess.DEVNULL)

        event("quiet", lambda: None)
        for turn in range(options.rounds):
            node = turn % 3 + 1
            if "killed" in options.events:
                prefer()
                time.sleep(SETTLE_S)
                event("killed", cluster.kill, "node", node)
                event("returned", cluster.restart, "node", node)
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
