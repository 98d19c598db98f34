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
from xml.etree import ElementTree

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
    """Three rounds, in which every figure of a setup is 1, 4 and 2 times its base."""
    bases = {"millrace-default": 100, "kafka-flush": 0.125, "millrace-memory": 1234, "kafka-default": 50}
    transfer = ("mb_per_s", "cpu_us", "resident_mb")
    latency = ("p50_ms", "p99_ms")
    workloads = {"produce-1": transfer, "latency-1": latency, "produce-3": transfer, "latency-3": latency}
    rounds = {workload: [{setup: dict.fromkeys(measures, base * factor) for setup, base in bases.items()}
                         for factor in (1, 4, 2)] for workload, measures in workloads.items()}
    return {"kafka": "<4&3>", "machine": {"cores": 2}, "kafka_warmup_s": 150, "seconds": 30, "workloads": rounds}


def check_redraw(directory):
    results, chart = os.path.join(directory, "results.json"), os.path.join(directory, "images", "chart.svg")
    with open(results, "w") as file:
        json.dump(made_up_results(), file)
    script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "versus_kafka.py")
    table = subprocess.run([sys.executable, "-B", script, "--redraw", results, "--chart", chart],
                           stdout=subprocess.PIPE, text=True, check=True).stdout
    cells = "| 200 [100 - 400] | 0.25 [0.125 - 0.5] | 2,470 [1,230 - 4,940] | 100 [50 - 200] |\n"
    check("the table has the median and range of each measure", table.count(cells) == 10 and "of 3 rounds" in table)
    svg = ElementTree.parse(chart).getroot()
    labels = [text.text for text in svg.findall("{*}text")]
    check("text stays text in the chart", "<4&3>" in labels[0])
    check("each of eight panels labels its bars", labels.count("2,470") == labels.count("0.25") == 8)
    widths = [float(bar.get("width")) for bar in svg.findall("{*}rect")[1:]]
    check("bars are in proportion", len(widths) == 32 and abs(widths[2] / widths[0] - 12.34) < 0.2)


def main():
    programs = sys.argv[1]
    with tempfile.TemporaryDirectory() as directory:
        check_redraw(directory)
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
