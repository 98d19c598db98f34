"""A Kafka client that takes almost no CPU time, because it builds each record batch only once.

Its Produce requests have the shape of the Java producer's with default settings: acks=all, five in flight, and at most
one batch for each partition. It is not idempotent, and never retries: every error is a `Failure`.
"""
import collections
import functools
import os
import pathlib
import runpy
import select
import socket
import struct
import time
from collections.abc import Iterable, Sequence
from typing import NamedTuple

RECORD_BYTES = 1024
BATCH_RECORDS = 15  # batch.size is 16 KiB
REQUEST_BATCHES = 60  # max.request.size is 1 MiB
IN_FLIGHT, LINGER_S, TIMEOUT_S = 5, 0.005, 60
PRODUCE, METADATA, CREATE_TOPICS, DELETE_TOPICS, ALTER_PARTITION_REASSIGNMENTS = 0, 3, 19, 20, 45
TIMEOUT_MS = struct.pack('>i', TIMEOUT_S * 1000)
build_batch = runpy.run_path(str(pathlib.Path(__file__).parents[1] / 'conformance' / 'batch.py'))['build']


class Failure(Exception):
    pass


class Topic(NamedTuple):
    name: str
    partitions: int


class Ack(NamedTuple):
    """The records of one request, numbered from the start of the run, and two times in seconds since then."""
    records: range
    sent_s: float
    acked_s: float


def string(text: str) -> bytes:
    return struct.pack('>h', len(text)) + text.encode()


def array(items: Iterable[bytes]) -> bytes:
    parts = list(items)
    return b''.join([struct.pack('>i', len(parts)), *parts])


@functools.lru_cache(maxsize=256)
def batch_of(records: int, timestamp_ms: int) -> bytes:
    values = [os.urandom(RECORD_BYTES) for _ in range(records)]
    batch: bytes = build_batch(values, timestamp=timestamp_ms)
    return struct.pack('>i', len(batch)) + batch


def frame(key: int, version: int, *body: bytes) -> bytes:
    header = struct.pack('>hhi', key, version, 0) + string('bench')
    return b''.join([struct.pack('>i', len(header) + sum(map(len, body))), header, *body])


def produce_request(topic: Topic, first: int, sizes: Sequence[int]) -> bytes:
    """Batches with `sizes` records, for the partitions from `first` on."""
    parts = [struct.pack('>hh', -1, -1), TIMEOUT_MS, array([string(topic.name)]), struct.pack('>i', len(sizes))]
    # Batches are reused, but not for long: a node treats records that are a minute old as an import.
    timestamp_ms = int(time.time()) // 30 * 30_000
    for partition, records in enumerate(sizes, first):
        parts += [struct.pack('>i', partition % topic.partitions), batch_of(records, timestamp_ms)]
    return frame(PRODUCE, 3, *parts)


class Client:
    """One connection to a node on this machine."""

    def __init__(self, port: int) -> None:
        self.link = socket.create_connection(('127.0.0.1', port), TIMEOUT_S)
        self.link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def read(self, size: int) -> bytes:
        data = b''
        while len(data) < size:
            if not (more := self.link.recv(size - len(data))):
                raise Failure('the node has closed the connection')
            data += more
        return data

    def response(self) -> bytes:
        return self.read(int.from_bytes(self.read(4)))[4:]

    def call(self, key: int, version: int, *body: bytes) -> bytes:
        self.link.sendall(frame(key, version, *body))
        return self.response()

    def create(self, topic: Topic, node: int) -> int:
        """Returns the error code. The topic's files will be removed as soon as it is deleted."""
        places = array(struct.pack('>iii', partition, 1, node) for partition in range(topic.partitions))
        configs = array([string('file.delete.delay.ms') + string('0')])
        entry = string(topic.name) + struct.pack('>ih', -1, -1) + places + configs
        response = self.call(CREATE_TOPICS, 2, array([entry]), TIMEOUT_MS, b'\0')
        return int.from_bytes(response[10 + len(topic.name):][:2], signed=True)

    def delete(self, topic: Topic) -> None:
        if error := int.from_bytes(self.call(DELETE_TOPICS, 1, array([string(topic.name)]), TIMEOUT_MS)[-2:]):
            raise Failure(f'DeleteTopics for {topic.name} has failed with error {error}')

    def reassign(self, topic: Topic, nodes: Sequence[int]) -> None:
        """For a topic of fewer than 127 partitions, so that each compact length is one byte."""
        replicas = struct.pack(f'>B{len(nodes)}ix', len(nodes) + 1, *nodes)
        head = bytes([2, len(topic.name) + 1]) + topic.name.encode() + bytes([topic.partitions + 1])
        partitions = [struct.pack('>i', partition) for partition in range(topic.partitions)]
        response = self.call(ALTER_PARTITION_REASSIGNMENTS, 0, b'\0', TIMEOUT_MS, head,
                             *(partition + replicas for partition in partitions), b'\0\0')
        errors, at = [response[5:7]], 8 + len(head)
        while not any(errors[-1]) and len(errors) <= topic.partitions:
            # A partition without an error may still have a message, whose length takes one or two bytes.
            error, low, high = struct.unpack_from('>4x2sBB', response, at)
            errors.append(error)
            at += 7 + (max(low, 1) if low < 128 else (low & 127 | high << 7) + 1)
        if any(errors[-1]):
            raise Failure(f'AlterPartitionReassignments for {topic.name} has failed: {response!r}')

    def is_in_sync(self, topic: Topic, replicas: int) -> bool:
        """Whether each partition has a leader and exactly so many in-sync replicas."""
        response = self.call(METADATA, 1, array([string(topic.name)]))
        at = response.index(string(topic.name)) + len(string(topic.name)) + 1
        partitions, at = int.from_bytes(response[at:at + 4]), at + 4
        for _ in range(partitions):
            leader, assigned = struct.unpack_from('>6xii', response, at)
            at += 14 + 4 * assigned
            if leader < 0 or int.from_bytes(response[at:at + 4]) != replicas:
                return False
            at += 4 + 4 * replicas
        return partitions == topic.partitions

    def check_produced(self, topic: Topic) -> None:
        for partition, error in struct.iter_unpack('>ih16x', self.response()[10 + len(topic.name):-4]):
            if error:
                raise Failure(f'Produce to {topic.name}-{partition} has failed with error {error}')

    def produce(self, topic: Topic, seconds: float, *, batch_records: int = BATCH_RECORDS, in_flight: int = IN_FLIGHT,
                rate: float = 0, records_min: int = 1) -> list[Ack]:
        """Writes for `seconds` and at least `records_min` records, and waits for all acknowledgements.

        Without `rate`, every batch is full. With it, record N is due after N / rate seconds, and a request takes what
        has become due, spread evenly over the partitions, once the oldest record has lingered.
        """
        width = min(topic.partitions, REQUEST_BATCHES)
        full = width * batch_records
        acks: list[Ack] = []
        waiting: collections.deque[tuple[range, float]] = collections.deque()
        unsent, written, partition, began = memoryview(b''), 0, 0, time.monotonic()
        while (now := time.monotonic() - began) < seconds or written < records_min or waiting:
            timeout_s: float = TIMEOUT_S
            if not unsent and len(waiting) < in_flight and (now < seconds or written < records_min):
                ready_s = min(written / rate + LINGER_S, (written + full) / rate) if rate else 0
                if now < ready_s:
                    timeout_s = ready_s - now
                else:
                    count = min(int(now * rate) + 1 - written, full) if rate else full
                    sizes = [(count + width - 1 - place) // width for place in range(min(count, width))]
                    unsent = memoryview(produce_request(topic, partition, sizes))
                    waiting.append((range(written, written + count), now))
                    written, partition = written + count, partition + (count % width or width)
            readable, writable, _ = select.select([self.link], [self.link] if unsent else [], [], timeout_s)
            if readable:
                self.check_produced(topic)
                acks.append(Ack(*waiting.popleft(), time.monotonic() - began))
            if writable:
                unsent = unsent[self.link.send(unsent):]
            if not readable and not writable and timeout_s == TIMEOUT_S:
                raise Failure(f'Produce to {topic.name} has no response after {TIMEOUT_S} s')
        return acks
