#!/usr/bin/env python3
"""The load generator against the null broker, a second in all: each mode ends well and counts what can be counted.
Also the table and the chart of versus_kafka.py, from made-up results."""
import json
import os
import socket
import subprocess
import sys
import tempfile
import time
import types
from xml.etree import ElementTree

import kafka_tools

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "conformance"))
from ports import free_port  # noqa: E402


def run(programs, port, pid, mode, *arguments):
    """A busy machine may complete no request in a short measurement: then a longer one follows."""
    for seconds in (0.2, 2, 20):
        command = [os.path.join(programs, "millrace-load"), mode, "--bootstrap", f"127.0.0.1:{port}", "--pid", str(pid),
                   "--warmup", "0.05", "--seconds", str(seconds), "--connections", "2", "--partitions", "2", *arguments]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, timeout=300)
        if done.returncode != 0:
            raise SystemExit(f"{' '.join(command)}: {done.returncode}\n{done.stdout}{done.stderr}")
        result = json.loads(done.stdout)
        if mode not in ("produce", "fetch") or (result["requests"] > 0 and result.get("end_count") != 0):
            break
    return result


def check(what, holds):
    if not holds:
        raise SystemExit(f"not so: {what}")


def check_modes(programs, port, pid):
    result = run(programs, port, pid, "produce", "--topic", "a")
    check("produce counts requests", result["requests"] > 0 and result["records"] == 15 * result["requests"])
    check("produce counts bytes", result["bytes"] == result["requests"] * result["batch_bytes"])
    check("produce has no errors", result["errors"] == {})
    result = run(programs, port, pid, "produce", "--topic", "b", "--codec", "zstd")
    check("compressed batches are smaller than records", 0 < result["batch_bytes"] < 15 * 1024)
    result = run(programs, port, pid, "produce", "--topic", "c", "--records", "1", "--rate", "500", "--tail", "2")
    check("what was acknowledged was read", result["unread"] == 0 and result["end_count"] > 0)
    check("an open loop is not faster than its rate", 0 < result["requests"] <= 750 * (result["seconds"] + 0.05))
    run(programs, port, pid, "fill", "--topic", "d", "--bytes", "4000000")
    result = run(programs, port, pid, "fetch", "--topic", "d", "--max-bytes", "65536")
    check("fetch counts whole batches", result["bytes"] > 0 and result["bytes"] % result["batch_bytes"] == 0)
    check("a reply of 64 KiB has 4 batches of 15 KiB", result["records"] == 60 * result["requests"])
    result = run(programs, port, pid, "storm")
    check("the storm was answered", result["connections"] == 2 and result["storm_s"] > 0)


def made_up_results():
    """Three rounds, in which every figure of a setup is 1, 4 and 2 times its base. In `latency`, Kafka's defaults have
    used up the machine."""
    bases = {"millrace-memory": 1234, "kafka-default": 50, "millrace-default": 100, "kafka-flush": 0.125}

    def workload(title, measures, starved):
        rounds = [{setup: dict.fromkeys(measures, base * factor) | {
            "idle_cores": 0, "tool_cores": 0.5 if setup == starved else 1.2, "server_cores": 1.5 * (setup == starved)}
            for setup, base in bases.items()} for factor in (1, 4, 2)]
        return {"title": title, "rounds": rounds}

    return {"millrace": "1", "kafka": "<4&3>", "cores": 2, "brokers": 1, "disk": "a disk", "workloads": {
        "produce": workload("produce", ("mb_per_s", "cpu_us", "resident_mb"), None),
        "latency": workload("end to end", ("mean_ms", "cpu_us"), "kafka-default")}}


def check_redraw(directory):
    results, stem = os.path.join(directory, "results.json"), os.path.join(directory, "images", "chart")
    with open(results, "w") as file:
        json.dump(made_up_results(), file)
    script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "versus_kafka.py")
    table = subprocess.run([sys.executable, "-B", script, "--redraw", results, "--output", stem],
                           stdout=subprocess.PIPE, text=True, check=True).stdout
    check("the table has the medians, and the range of their ratio",
          "| produce | 200 MB/s* | 100 MB/s* | 2 [0.455 - 8.8] | 200 | 100 | 2 [0.455 - 8.8] |\n" in table)
    check("a Kafka that lacks processors has no figure", table.count("ms | not measurable here |  |") == 2)
    svg = ElementTree.parse(stem + ".svg").getroot()
    labels = [text.text for text in svg.findall("{*}text")]
    check("text stays text in the chart", "<4&3>" in labels[0])
    check("each of four panels labels its bars", labels.count("2,470") == 3 and labels.count("0.25*") == 1)
    widths = [float(bar.get("width")) for bar in svg.findall("{*}rect")[1:]]
    check("bars are in proportion", len(widths) == 15 and abs(widths[0] / widths[2] - 12.34) < 0.2)


def check_broken_runs():
    """Kafka's tools exit with 0 in all these cases."""
    def breaks(output, action):
        runner = types.SimpleNamespace(run=lambda *_: (0, output))
        try:
            action(kafka_tools.Tools(runner, "node:9092"))
        except kafka_tools.BrokenRun:
            return True
        return False

    def produce(tools):
        tools.produce("topic", 10, [], [])

    def consume(tools):
        tools.consume("topic", "group", 10)

    sent = "{} records sent, 5.0 records/sec (0.1 MB/sec), 1 ms 99.9th.\n"
    read = "2027-01-04 14:05:27:206, 2027-01-04 14:05:32:391, 0.2, 0.1, {}, 5.0, 4, 5, 0.4, 5.2\n"
    check("complete runs count", not breaks(sent.format(10), produce) and not breaks(read.format(10), consume))
    check("a missing record breaks a run", breaks(sent.format(9), produce) and breaks(read.format(9), consume))
    check("so does an error", breaks("TimeoutException\n" + sent.format(10), produce) and breaks("", consume))


def main():
    programs = sys.argv[1]
    with tempfile.TemporaryDirectory() as directory:
        check_redraw(directory)
    check_broken_runs()
    port = free_port()
    with tempfile.TemporaryDirectory() as directory:
        null = subprocess.Popen([os.path.join(programs, "millrace-null-broker"), directory, str(port), "2"])
        try:
            until = time.monotonic() + 120
            while True:
                try:
                    socket.create_connection(("127.0.0.1", port), 1).close()
                    break
                except OSError:
                    check("the null broker listens", time.monotonic() < until and null.poll() is None)
                    time.sleep(0.02)
            check_modes(programs, port, null.pid)
            check("the null broker still runs", null.poll() is None)
        finally:
            null.terminate()
            null.wait()


if __name__ == "__main__":
    main()
