"""Commands and reads that the checks of several releases use."""

import hashlib
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .batches import CONTROL, Record, batch_of, canonical
from .cluster import Nodes
from .failures import NotYet, patiently

CENTURY_MS = 100 * 365 * 86400000
FOR_EVER = ("offsets.topic.num.partitions=2", "log.retention.ms=-1", "offsets.retention.minutes=2000000000")
PATIENT = ("--timeout", "60")

POLICY_VIOLATION, INVALID_RECORD = 44, 87
# The topics of the fixtures that are compacted, and those that have transactions.
COMPACTED = ("table", "_schemas")
WITH_TRANSACTIONS = ("events", "ledger")


def options_of(flag: str, *pairs: str) -> list[str]:
    return [word for pair in pairs for word in (flag, pair)]


def write(cluster: Nodes, topic: str, *values: str) -> None:
    cluster.run("produce", topic, "-K", ":", input="".join(f"{value[0]}:{value}\n" for value in values).encode())


def tiering(cluster: Nodes, topic: str) -> Any:
    return cluster.json("topic", "describe", topic, "--offsets")["topics"][0]["partitions"][0]["tiering"]


def succeed(cluster: Nodes, *arguments: str) -> bytes:
    """The output of a command, which is repeated until it succeeds."""

    def attempt() -> bytes:
        done = cluster.run(*arguments, check=False)
        if done.returncode != 0:
            said = " ".join((done.stdout + done.stderr).decode(errors="replace").split())
            raise NotYet(f"`millrace {' '.join(arguments)}` ends with {done.returncode}: {said[:1000]}")
        return bytes(done.stdout)

    return patiently(attempt)


def visible(
    cluster: Nodes, topic: str, partition: int = 0, node: int | None = None, committed: bool = False
) -> list[Record]:
    """The records that a consumer gets. Of a compacted topic, only those that every compaction must keep."""
    start, end = cluster.offset(topic, partition, -2), cluster.offset(topic, partition, -1)
    batches = cluster.batches(topic, partition, start, end, node, committed)
    data = (batch for batch in batches if not batch.attributes & CONTROL)
    found = [record for batch in data for record in batch.records() if record[0] >= start]
    if topic in COMPACTED:
        found = sorted(each for each in {record[3]: record for record in found}.values() if each[4] is not None)
    return found


def summary(records: list[Record]) -> str:
    short = ((*each[:4], each[4] and hashlib.sha256(each[4]).digest(), each[5]) for each in records)
    digest = hashlib.sha256(b"".join(map(canonical, short))).hexdigest()[:16]
    return f"{len(records)} at offsets {records[0][0]} to {records[-1][0]} ({digest})" if records else "none"


def contents(cluster: Nodes, topic: str, partition: int = 0, node: int | None = None) -> str:
    levels = (False, True) if topic in WITH_TRANSACTIONS else (False,)
    return "; committed: ".join(summary(visible(cluster, topic, partition, node, each)) for each in levels)


def partitions_of(cluster: Nodes, topic: str) -> list[str]:
    return [contents(cluster, topic, number) for number in range(len(cluster.partitions(topic)))]


def committed_records(cluster: Nodes, topic: str) -> list[str]:
    """The summary of what `read_committed` gives, for each partition."""
    count = len(cluster.partitions(topic))
    return [summary(visible(cluster, topic, number, committed=True)) for number in range(count)]


def copies(cluster: Nodes, topic: str) -> list[dict[str, int]]:
    """As `topic describe` lists them, the newest first."""
    (described,) = json.loads(succeed(cluster, "topic", "describe", topic, "-o", "json"))["topics"]
    return list((described.get("backup") or {}).get("copies", ()))


def values(cluster: Nodes, topic: str, committed: bool = False) -> list[str]:
    return [(record[4] or b"").decode() for record in visible(cluster, topic, committed=committed)]


def error_of(cluster: Nodes, topic: str, value: bytes = b"afterwards") -> int:
    return cluster.produce(topic, 0, batch_of([(b"key", value)]))[0]


def undelete_gone(cluster: Nodes) -> Iterator[str]:
    """Several fixtures have a deleted topic `gone` with the same two records."""
    succeed(cluster, "topic", "undelete", "gone")
    if (got := cluster.run("consume", "gone", "--exit", "--quiet").split()) != [b"first", b"second"]:
        yield f"the undeleted topic has {got}"


def restored_from_store(binary: str, work: Path, identity: str, port: int, *options: str) -> Nodes:
    """Starts a new cluster from `store-alone`, the copy of the archive's store that no server has changed."""
    cluster = Nodes(binary, str(work / "restored"))
    Path(cluster.directory).mkdir()
    source = ("--store", str(work / "store-alone"), "--restore-from-store", identity)
    cluster.up("--port", str(port), *source, *options_of("--set", *FOR_EVER), *options)
    return cluster
