"""Floods of produce requests from millrace-load, which is light enough to leave the servers as the limit."""
import contextlib
import json
import os
import pathlib
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

import replicas

CACHE_BYTES = 600 << 20
WARMUP_S = 1


class Flood(NamedTuple):
    """Each connection has five requests in flight, with one batch each. Records have 1 KiB and acks=all."""
    title: str
    batch_records: int
    connections: int
    partitions: int
    codec: str = "none"


FLOODS = {"flood-single": Flood("one record a batch, 64 connections, 32 partitions", 1, 64, 32),
          "flood-six": Flood("16 KB batches, 1 connection, 6 partitions", 15, 1, 6),
          "flood-32": Flood("16 KB batches, 32 connections, 32 partitions", 15, 32, 32),
          "flood-300": Flood("16 KB batches, 300 connections, 300 partitions", 15, 300, 300),
          "flood-lz4": Flood("75 KB batches of lz4, 8 connections, 8 partitions", 140, 8, 8, "lz4"),
          "flood-large": Flood("900 KB batches, 8 connections, 8 partitions", 870, 8, 8)}


class PageCache:
    """A control group that limits the page cache of a cluster's servers. On a virtual machine, a page that was never
    used can cost several times as much as a reused one, so every run begins with a full cache."""

    def __init__(self, group: pathlib.Path, limit: str, filler: pathlib.Path) -> None:
        self.group, self.limit, self.filler = group, limit, filler

    def join(self, pid: int) -> None:
        (self.group / "cgroup.procs").write_text(str(pid))

    def fill(self) -> None:
        """The holes of a sparse file fill the cache without using the disk."""
        counts = dict(line.split() for line in (self.group / "memory.stat").read_text().splitlines())
        (self.group / self.limit).write_text(str(int(counts.get("anon", counts.get("rss", 0))) + CACHE_BYTES))
        with self.filler.open("wb") as file:
            file.truncate(CACHE_BYTES)
        subprocess.run(["sh", "-c", 'echo $$ > "$1" && exec dd if="$2" of=/dev/null bs=1M status=none', "fill",
                        self.group / "cgroup.procs", self.filler], check=True)


@contextlib.contextmanager
def limited_cache(fleet: replicas.Fleet) -> Iterator[PageCache]:
    """Moves the running servers into a control group of their own. Needs root."""
    groups = {fields[1]: fields[2] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines()
              if (fields := line.split(":"))}
    if "memory" in groups:
        home = parent = pathlib.Path(f"/sys/fs/cgroup/memory{groups['memory']}")
    else:  # in version 2, a group with processes can have no limited children
        home, parent = pathlib.Path(f"/sys/fs/cgroup{groups['']}"), pathlib.Path("/sys/fs/cgroup")
    cache = PageCache(parent / f"millrace-bench-{os.getpid()}-{fleet.name}",
                      "memory.limit_in_bytes" if "memory" in groups else "memory.max",
                      pathlib.Path(fleet.directory, "filler"))
    cache.group.mkdir()
    try:
        for process in fleet.processes:
            cache.join(process.pid)
        yield cache
    finally:
        for pid in (cache.group / "cgroup.procs").read_text().split():
            (home / "cgroup.procs").write_text(pid)
        cache.group.rmdir()


def run_flood(fleet: replicas.Fleet, topic: str, flood: Flood, seconds: float) -> dict[str, float]:
    """The CPU time is that of the whole machine without the client, so it includes the kernel's writeback."""
    done = subprocess.run(
        [fleet.bench.program("millrace-load"), "produce", "--bootstrap", fleet.bootstrap, "--topic", topic,
         "--acks", "-1", "--records", str(flood.batch_records), "--connections", str(flood.connections),
         "--partitions", str(flood.partitions), "--codec", flood.codec, "--warmup", str(WARMUP_S),
         "--seconds", str(seconds)], capture_output=True, check=True)
    result = json.loads(done.stdout)
    if result["errors"] or result["records"] == 0:
        raise RuntimeError(f"{fleet.name} has acknowledged {result['records']} records; errors: {result['errors']}")
    return {"records": result["records"], "seconds": result["seconds"], "mb_per_s": result["mb_per_s"],
            "machine_s_per_gb": result["foreign_cores"] * result["seconds"] * 1e9 / result["bytes"],
            "p99_ms": result["ack_p99_ms"]}
