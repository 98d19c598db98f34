#!/usr/bin/env python3
"""Compares what a node downloads with what a consumer reads, and exits with 1 if that is more than 1.3 times as much.

The store takes 20 ms a request, and counts the bytes. The node has one loop and a cache of 64 MiB, and is restarted
before each run. The consumer reads a whole topic: at full speed, under fetch quotas, and with long pauses.
"""
import argparse
import contextlib
import os
import shutil
import signal
import subprocess
import sys
import threading
import time

import mirror
import run
import store_recovery
import tiering

GOAL = 1.3
NO_QUOTA = 1 << 40
PAUSES = 3
# A name, the quota in bytes a second, and the seconds of each pause.
SPEEDS = (("full speed", NO_QUOTA, 0), ("16 MiB/s", 16 << 20, 0), ("2 MiB/s", 2 << 20, 0),
          ("pauses of 35 s", NO_QUOTA, 35))


class CountingStore(store_recovery.SlowStore):
    downloaded = 0

    def read(self, name, wanted):
        status, body = super().read(name, wanted)
        self.downloaded += len(body)
        return status, body


def consume(node, topic, records, pause_s):
    words = [node.bench.program("millrace"), "consume", topic, "--from", "beginning", "--count", str(records),
             "--format", "%o" + " " * 100 + "\n", "-b", f"127.0.0.1:{node.port}"]  # long lines soon fill the pipe
    with subprocess.Popen(words, stdout=subprocess.PIPE) as consumer:
        for number, _ in enumerate(consumer.stdout, 1):
            if number % (records // (PAUSES + 1) + 1) == 0:
                time.sleep(pause_s)
    if consumer.returncode != 0:
        raise SystemExit(f"{topic} cannot be read")


def measure(node, partitions):
    """Yields the ratio at each speed."""
    bench, address, topic = node.bench, f"127.0.0.1:{node.port}", f"history-{partitions}"
    create = [bench.program("millrace"), "topic", "create", topic, "-p", str(partitions), "-b", address,
              "-c", tiering.TIERED, "-c", "local.retention.ms=1", "-c", "segment.ms=1000"]
    mirror.wait_for(topic, lambda: subprocess.run(create, capture_output=True, check=False).returncode == 0)
    size = tiering.fill(bench, address, topic, "--partitions", partitions, "--connections", partitions, "--depth", 8,
                        "--bytes", bench.options.megabytes * 1_000_000)
    ends = tiering.offsets(address, topic, tiering.tiered_cluster.LATEST)
    mirror.wait_for("local deletion", lambda: time.sleep(0.2) or
                    tiering.offsets(address, topic, tiering.tiered_cluster.EARLIEST_LOCAL) == ends)
    for name, quota, pause_s in SPEEDS:
        mirror.millrace(bench, address, "quota", "set", "user:ANONYMOUS", f"consumer_byte_rate={quota}")
        run.stop(node.node)
        node.start_node()
        mirror.millrace(bench, address, "status", "--wait")
        node.store.downloaded, begin = 0, time.monotonic()
        consume(node, topic, sum(ends), pause_s)
        print(f"{topic}, {name}: {size / 1e6:.0f} MB read in {time.monotonic() - begin:.1f} s, and "
              f"{node.store.downloaded / size:.2f} times that downloaded; goal: {GOAL}", flush=True)
        yield node.store.downloaded / size


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default=os.path.join(run.ROOT, "build", "release"), help="default: build/release")
    parser.add_argument("--partitions", type=int, nargs="+", default=[1, 32], help="default: %(default)s")
    parser.add_argument("--megabytes", type=int, default=256, help="of each topic (default: %(default)s)")
    parser.add_argument("--scratch", help="directory for the data (default: build/bench)")
    parser.set_defaults(loops=1)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the servers are stopped
    os.environ["no_proxy"] = "*"
    bench = run.Bench(parser.parse_args())
    with contextlib.ExitStack() as stack:
        store = CountingStore(stack.enter_context(tiering.stores.Folder(bench.scratch)))
        threading.Thread(target=store.serve_forever, daemon=True).start()
        node = tiering.SingleNode(bench, "node", store)
        node.node_extra = ["remote.upload.interval.ms=10000", "remote.local.keep.ms=0",
                           "remote.log.manager.task.interval.ms=500", f"remote.cache.bytes={64 << 20}"]
        stack.callback(node.stop)
        node.start()
        ratios = [ratio for partitions in bench.options.partitions for ratio in measure(node, partitions)]
    shutil.rmtree(bench.scratch)  # after a failure the logs stay
    sys.exit(0 if max(ratios) <= GOAL else "the goal is MISSED")


if __name__ == "__main__":
    main()
