"""One build's cluster on one disk, and the workloads that many_disks.py measures on it."""
import contextlib
import itertools
import os
import pathlib
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import cloud_disk
from light_client import BATCH_RECORDS, RECORD_BYTES, TIMEOUT_S, Ack, Client, Failure, Topic

Figures = dict[str, float]
LEADER, FOLLOWER, CONTROLLER = 1, 2, 3
WIDE_PARTITIONS, BACKLOG_PARTITIONS = 600, 6
WAL_GROWN_BYTES, WAL_GROWTH_S = 240 << 20, 3  # by default it has two files of up to 128 MiB
# A topic serves many trials, because creating one takes long on a slow disk. These bound the emulator's memory.
TOPIC_BYTES_MAX, PARTITION_BYTES_MAX, BACKLOG_MB_MAX = 450e6, 2e6, 400
CACHED_TAIL_BYTES = 1 << 16  # an append to an uncached page would have to read it
RAMP_SHARE = 0.2  # of a trial's length precedes it, and is not counted
LIGHT_WRITER_S = 2  # for so long after a small write a node slows large ones down, to protect the next
PORTS, TOPIC_NUMBERS = itertools.count(20000), itertools.count()  # the network namespace is ours alone


class Side(NamedTuple):
    name: str
    programs: str
    settings: list[str]
    variables: dict[str, str]

    @classmethod
    def parse(cls, text: str) -> Side:
        name, rest = text.split('=', 1)
        programs, *words = rest.split(',')
        pairs = dict(word.split('=', 1) for word in words)
        return cls(name, os.path.abspath(programs), [f'{key}={value}' for key, value in pairs.items() if '.' in key],
                   {key: value for key, value in pairs.items() if '.' not in key})


class Pace(NamedTuple):
    """How long a trial lasts, and the bandwidth of its disk."""
    seconds: float
    mb_per_s: float


def sync(folder: pathlib.Path) -> None:
    descriptor = os.open(folder, os.O_RDONLY)
    failed = cloud_disk.LIBC.syncfs(descriptor)
    os.close(descriptor)
    if failed:
        raise Failure(f'the file system of {folder} cannot be synced')


def records_of(acks: Sequence[Ack]) -> int:
    return sum(len(ack.records) for ack in acks)


def percentiles(latencies_s: Sequence[float]) -> Figures:
    ordered = sorted(latencies_s)
    return {'p50 ms': statistics.median(ordered) * 1e3, 'p99 ms': ordered[len(ordered) * 99 // 100] * 1e3}


class Cluster:
    """A controller and a node, and for a catch-up a second node on the same disk, where the first then writes nothing.

    The nodes keep their logs in `data`. The controller's log and everything else is in `home`, off that disk.
    """

    def __init__(self, side: Side, home: pathlib.Path, data: pathlib.Path, disk: cloud_disk.Disk | None) -> None:
        self.side, self.home, self.data, self.disk = side, home, data, disk
        self.ports = {number: next(PORTS) for number in (LEADER, FOLLOWER, CONTROLLER)}
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.topics: dict[int, Topic] = {}  # by their number of partitions
        self.deleted: list[Topic] = []

    @contextlib.contextmanager
    def running(self) -> Iterator[Cluster]:
        self.home.mkdir()
        self.data.mkdir()
        try:
            self.spawn('controller', CONTROLLER, [
                'process.roles=controller', f'listeners=CONTROLLER://127.0.0.1:{self.ports[CONTROLLER]}',
                f'metadata.log.dir={self.home}/metadata'])
            self.client = self.start_node(LEADER)
            with self.client.link:
                self.pulse = self.create(1)
                yield self
        finally:
            for process in self.processes.values():
                process.kill()
                process.wait()
            shutil.rmtree(self.data)

    def spawn(self, role: str, number: int, lines: list[str]) -> None:
        properties = self.home / f'{role}-{number}.properties'
        properties.write_text('\n'.join([
            f'node.id={number}', 'cluster.id=benchAAAAAAAAAAAAAAAAA', 'controller.listener.names=CONTROLLER',
            f'controller.quorum.voters={CONTROLLER}@127.0.0.1:{self.ports[CONTROLLER]}', 'http.port=0', *lines, '']))
        with properties.with_suffix('.log').open('ab') as log:
            self.processes[number] = subprocess.Popen(
                [f'{self.side.programs}/millrace-{role}', '--config', properties], stdin=subprocess.DEVNULL,
                stdout=log, stderr=log, env=os.environ | self.side.variables)
        self.wait_until(f'the start of {role} {number}', lambda: self.listens(number))

    def listens(self, number: int) -> bool:
        with contextlib.suppress(ConnectionRefusedError), Client(self.ports[number]).link:
            return True
        return False

    def start_node(self, number: int) -> Client:
        self.spawn('node', number, ['process.roles=broker', f'listeners=PLAINTEXT://127.0.0.1:{self.ports[number]}',
                                    f'log.dirs={self.data}/node-{number}', *self.side.settings])
        client, probe = Client(self.ports[number]), Topic(f'registered-{number}', 1)
        self.wait_until(f'the registration of node {number}', lambda: client.create(probe, number) == 0)
        return client

    def start_follower(self) -> None:
        """Its first replica takes half a second longer than later ones, so it gets one that is not measured."""
        self.start_node(FOLLOWER).link.close()
        self.client.reassign(self.pulse, [LEADER, FOLLOWER])
        self.wait_until('the first copy', lambda: self.client.is_in_sync(self.pulse, 2))
        self.client.reassign(self.pulse, [LEADER])

    def wait_until(self, what: str, condition: Callable[[], bool]) -> None:
        deadline = time.monotonic() + TIMEOUT_S
        while not condition():
            if any(process.poll() is not None for process in self.processes.values()):
                raise Failure(f'a server has ended during {what}')
            if time.monotonic() > deadline:
                raise Failure(f'{what} has not ended after {TIMEOUT_S} s')
            time.sleep(0.01)

    def create(self, partitions: int) -> Topic:
        """Writes to each partition too, because that creates its files."""
        topic = Topic(f'topic{next(TOPIC_NUMBERS)}', partitions)
        if error := self.client.create(topic, LEADER):
            raise Failure(f'CreateTopics for {topic.name} has failed with error {error}')
        self.wait_until(f'the creation of {topic.name}', lambda: self.client.is_in_sync(topic, 1))
        self.write_lightly(topic)
        return topic

    def write_lightly(self, topic: Topic) -> None:
        self.client.produce(topic, 0, batch_records=1, records_min=topic.partitions)
        self.rested_at = time.monotonic() + LIGHT_WRITER_S

    def rest(self) -> None:
        time.sleep(max(self.rested_at - time.monotonic(), 0))

    def stored_bytes(self, pattern: str) -> int:
        total = 0
        for path in (self.data / f'node-{LEADER}').glob(pattern):
            with contextlib.suppress(FileNotFoundError):
                total += path.stat().st_size
        return total

    def wal_bytes(self) -> int:
        return self.stored_bytes('.millrace_wal.*')

    def prepare(self, partition_counts: set[int], backlog_mb: float) -> None:
        """Creates the topics, and grows the write-ahead log, which writes more and syncs more slowly while it grows."""
        self.topics = {count: self.create(count) for count in partition_counts | {WIDE_PARTITIONS}}
        if backlog_mb:
            self.backlog = self.create(BACKLOG_PARTITIONS)
            records = int(min(backlog_mb, BACKLOG_MB_MAX) * 1e6 / RECORD_BYTES)
            self.backlog_records = records_of(self.client.produce(self.backlog, 0, records_min=records))
        if self.disk:
            # The files reach their full size only while checkpoints are slow.
            self.disk.set_model(cloud_disk.UNLIMITED._replace(latency_ms=1))
        deadline = time.monotonic() + WAL_GROWTH_S
        while self.wal_bytes() < WAL_GROWN_BYTES and time.monotonic() < deadline:
            self.client.produce(self.topics[WIDE_PARTITIONS], 0.1)
        if self.disk:
            self.disk.set_model(cloud_disk.UNLIMITED)
        sync(self.data)

    def begin_removals(self) -> None:
        """A node takes seconds to remove a replica. This does not wait, so that all sides can do it at once."""
        for topic in self.topics.values():
            if self.stored_bytes(f'{topic.name}-*/*.log') > TOPIC_BYTES_MAX + topic.partitions * PARTITION_BYTES_MAX:
                self.client.delete(topic)
                self.deleted.append(topic)
        if FOLLOWER in self.processes and self.client.is_in_sync(self.backlog, 2):
            self.client.reassign(self.backlog, [LEADER])

    def end_removals(self) -> None:
        patterns = [f'node-{LEADER}/{topic.name}-*' for topic in self.deleted] + [f'node-{FOLLOWER}/topic*']
        self.wait_until('the removal of replicas', lambda: not any(any(self.data.glob(one)) for one in patterns))
        self.topics |= {topic.partitions: self.create(topic.partitions) for topic in self.deleted}
        self.deleted.clear()
        sync(self.data)
        if self.disk:
            cloud_disk.trim(self.disk.folder)

    def settle(self) -> None:
        """Ends this side's writes before another side is measured."""
        # A node removes a write-ahead log that it has not used for a while.
        self.write_lightly(self.pulse)
        sync(self.data)
        # Otherwise later sides would get memory that a virtual machine has not touched yet, which is much slower.
        for path in (path for topic in self.topics.values() for path in self.data.glob(f'*/{topic.name}-*/*.log')):
            if (size := path.stat().st_size) > CACHED_TAIL_BYTES:
                with path.open('rb') as file:
                    os.posix_fadvise(file.fileno(), 0, size - CACHED_TAIL_BYTES, os.POSIX_FADV_DONTNEED)

    def counters(self) -> tuple[float, float, int, int]:
        """After a sync, so that a build gains nothing by leaving its writes in the page cache."""
        sync(self.data)
        device = self.data.stat().st_dev
        columns = pathlib.Path(f'/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat').read_text().split()
        # These are the clocks of clock_getcpuclockid(3). The ticks in /proc are too coarse.
        cpu_s = sum(time.clock_gettime(~process.pid << 3 | 2) for process in self.processes.values())
        return time.monotonic(), cpu_s, int(columns[4]), int(columns[6]) * 512

    def figures(self, before: Sequence[float], records: int) -> Figures:
        seconds, cpu_s, writes, written = (end - begin for begin, end in zip(before, self.counters(), strict=True))
        size = records * RECORD_BYTES
        return {'MB/s': size / 1e6 / seconds, 'CPU µs/KiB': cpu_s * 1e6 / (size / 1024), 'bytes/byte': written / size,
                'writes/s': writes / seconds}


class Flood(NamedTuple):
    """A producer that writes as fast as it can."""
    partitions: int
    batch_records: int = BATCH_RECORDS

    def measure(self, cluster: Cluster, pace: Pace) -> Figures:
        topic = cluster.topics[self.partitions]
        cluster.client.produce(topic, pace.seconds * RAMP_SHARE, batch_records=self.batch_records)
        before = cluster.counters()
        acks = cluster.client.produce(topic, pace.seconds, batch_records=self.batch_records)
        return cluster.figures(before, records_of(acks))


class Steady(NamedTuple):
    """Records that arrive at a fixed rate. Latency counts from their arrival, so it grows if the node falls behind."""
    partitions: int
    mb_per_s: float = 0  # by default a third of the disk's bandwidth

    def measure(self, cluster: Cluster, pace: Pace) -> Figures:
        rate, ramp_s = (self.mb_per_s or pace.mb_per_s / 3) * 1e6 / RECORD_BYTES, pace.seconds * RAMP_SHARE
        before = cluster.counters()
        acks = cluster.client.produce(cluster.topics[self.partitions], ramp_s + pace.seconds, rate=rate)
        figures = cluster.figures(before, records_of(acks))
        counted = [ack for ack in acks if ack.acked_s >= ramp_s]
        # The slope is not thrown off by where the run begins and ends between two bursts of acknowledgements.
        slope = statistics.linear_regression([ack.records.stop for ack in counted], [ack.acked_s for ack in counted])[0]
        latencies = [ack.acked_s - record / rate for ack in counted for record in ack.records[::7]]
        return figures | {'MB/s': min(1 / slope, rate) * RECORD_BYTES / 1e6} | percentiles(latencies)


class Lone(NamedTuple):
    """A producer that waits for each record."""
    partitions: int = 1

    def measure(self, cluster: Cluster, pace: Pace) -> Figures:
        topic = cluster.topics[self.partitions]
        cluster.client.produce(topic, pace.seconds * RAMP_SHARE, batch_records=1, in_flight=1)
        before = cluster.counters()
        acks = cluster.client.produce(topic, pace.seconds * 2 / 3, batch_records=1, in_flight=1)
        figures = cluster.figures(before, len(acks))
        del figures['MB/s']
        return figures | percentiles([ack.acked_s - ack.sent_s for ack in acks])


class CatchUp(NamedTuple):
    """The second node gets empty replicas of the backlog, and copies it until they are in sync."""
    partitions: int = BACKLOG_PARTITIONS

    def measure(self, cluster: Cluster, _: Pace) -> Figures:
        client, topic = cluster.client, cluster.backlog
        if FOLLOWER not in cluster.processes:
            cluster.start_follower()
        # A virtual machine may empty its page cache, and the leader would then read from the follower's disk.
        for path in (cluster.data / f'node-{LEADER}').glob(f'{topic.name}-*/*.log'):
            path.read_bytes()
        before = cluster.counters()
        client.reassign(topic, [LEADER, FOLLOWER])
        cluster.wait_until('the catch-up', lambda: client.is_in_sync(topic, 2))
        return cluster.figures(before, cluster.backlog_records)


WORKLOADS: dict[str, Flood | Steady | Lone | CatchUp] = {
    'one': Flood(1, batch_records=870), 'six': Flood(6), 'keyed': Flood(60), 'wide': Flood(WIDE_PARTITIONS),
    'steady': Steady(60), 'twenty': Steady(60, mb_per_s=20), 'lone': Lone(), 'catch-up': CatchUp()}
