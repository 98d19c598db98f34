"""W20, a log of 10 GB that is compacted while others write: its memory, and what the others notice. Ours alone.
Called by run.py, which owns the processes' handling."""
import glob
import os
import re
import subprocess
import threading
import time

import lives
import run

KEYS = 1_000_000
RATE = 1000  # requests per second of the others, a record of 1 KiB each
CHUNK_S = 10
DONE_S = 600
SETTLE_S = 40  # until closed segments are synced: those of class memory are not at once
NOT_YET = "min.compaction.lag.ms=9000000000000"
CONFIGS = ["cleanup.policy=compact", "segment.bytes=268435456", "durability=memory", NOT_YET]
ENDED = re.compile(r"event=log_compacted .*/keyed-0 .*bytes_before=(\d+) bytes_after=(\d+)")


class Watch(threading.Thread):
    """The most resident memory that the node has of its own; what it has of files is the system's to take back."""

    def __init__(self, pid):
        super().__init__(daemon=True)
        self.pid, self.most, self.ended = pid, 0, False

    def run(self):
        while not self.ended:
            with open(f"/proc/{self.pid}/status", encoding="utf-8") as file:
                facts = dict(line.split(":", 1) for line in file)
            self.most = max(self.most, int(facts["VmRSS"].split()[0]) * 1024)
            time.sleep(0.1)


def ended(bench):
    """(bytes before, bytes after) of the compactions so far."""
    found = []
    for path in glob.glob(os.path.join(bench.scratch, "ours.log")):
        with open(path, encoding="utf-8", errors="replace") as file:
            found += [tuple(map(int, match.groups())) for match in map(ENDED.search, file) if match]
    return found


def steady(bench, ours, label):
    """Others' acknowledgements at a steady rate for a while: p50, p99, p99.9 in ms."""
    result = bench.load("produce", ours.arguments(run.FSYNC) + [
        "--topic", "steady", "--rate", str(RATE), "--records", "1", "--connections", "8", "--depth", "64", "--sleep",
        "--warmup", "1", "--seconds", str(CHUNK_S), "--label", label])
    return {name: result[f"ack_{name}_ms"] for name in ("p50", "p99", "p999")}


def fill(bench, ours):
    size = int(bench.options.gigabytes * 1e9)
    if bench.load("fill", ours.arguments(CONFIGS) + [
            "--topic", "keyed", "--partitions", "1", "--connections", "1", "--records", "60", "--bytes", str(size),
            "--keys", str(KEYS), "--label", "W20-fill"], 600) is None:
        raise RuntimeError("the topic could not be filled")
    os.sync()
    time.sleep(SETTLE_S)


def measure(bench, ours):
    pid = ours.node.pid
    watch = Watch(pid)
    result = {"quiet": [steady(bench, ours, "W20-quiet") for _ in range(2)], "compacting": []}
    watch.start()
    cpu, began = lives.processes(pid)["cpu_s"], time.monotonic()
    subprocess.run([bench.program("millrace"), "config", "set", "topic", "keyed", "min.compaction.lag.ms=0",
                    "--bootstrap", f"127.0.0.1:{ours.port}"], check=True, stdout=subprocess.DEVNULL)
    while not ended(bench) and time.monotonic() - began < DONE_S:
        result["compacting"].append(steady(bench, ours, "W20-compacting"))
    watch.ended = True
    result.update(seconds=time.monotonic() - began, cpu_s=lives.processes(pid)["cpu_s"] - cpu, rss_bytes=watch.most,
                  bytes=ended(bench))
    return result


def compacted_log(bench):
    ours = run.Ours(bench, check_ms=1000, pinned=False)
    try:
        ours.start()
        fill(bench, ours)
        return measure(bench, ours)
    finally:
        ours.stop()
