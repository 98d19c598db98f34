"""The latency from one application to another: librdkafka writes records of 1 KiB at a fixed rate with acks=all, and
reads them. A record's time runs from the moment it was due until the reader has it."""
import json
import multiprocessing
import os
import struct
import subprocess
import sys
import time

RATE, SIZE, PARTITIONS = 20_000, 1024, 6
TICK_S = 0.0005
PATIENCE_S = 30
DUE = struct.Struct("d")


# --- the applications: this file again, in a process that has librdkafka ---

def write(bootstrap, topic, settings, begin, rate, count):
    from confluent_kafka import Producer  # noqa: PLC0415 (only that process has it)

    # Idempotence is off by default. With it and single records, librdkafka's threads spin whenever five requests are in
    # flight, which would take the nodes' processors.
    producer = Producer({"bootstrap.servers": bootstrap, "acks": "all", "enable.idempotence": rate == RATE,
                         "socket.nagle.disable": True, **settings})
    rest, sent = os.urandom(SIZE - DUE.size), 0
    while sent < count:
        while sent < count and (due := begin + sent / rate) <= time.monotonic():
            producer.produce(topic, DUE.pack(due) + rest)
            sent += 1
        producer.poll(0)
        time.sleep(TICK_S if rate == RATE else max(0, begin + sent / rate - time.monotonic()))
    producer.flush(PATIENCE_S)


def read(bootstrap, topic, counted_from, count):
    """Milliseconds that each record took, the shortest first."""
    from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition  # noqa: PLC0415

    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": topic, "enable.auto.commit": False,
                         "socket.nagle.disable": True})
    consumer.assign([TopicPartition(topic, number, OFFSET_BEGINNING) for number in range(PARTITIONS)])
    waits = []
    for _ in range(count):
        record = consumer.poll(PATIENCE_S)
        if record is None or record.error():
            raise SystemExit(f"{topic}: not all that was written can be read")
        if (due := DUE.unpack_from(record.value())[0]) >= counted_from:
            waits.append(1000 * (time.monotonic() - due))
    return sorted(waits)


def main(bootstrap, read_from, topic, settings, rate, warmup, seconds):
    begin, count = time.monotonic() + 0.5, int(int(rate) * (float(warmup) + float(seconds)))
    writer = multiprocessing.Process(target=write,
                                     args=(bootstrap, topic, json.loads(settings), begin, int(rate), count))
    writer.start()
    waits = read(read_from, topic, begin + float(warmup), count)
    writer.join()
    print(json.dumps({"p50_ms": waits[len(waits) // 2], "p99_ms": waits[len(waits) * 99 // 100]}))


# --- the measurement ---

def run_clients(python, fleet, topic, settings, rate, durations, read_from=None):
    """Returns p50_ms and p99_ms. `settings` are the producer's, and `durations` the seconds of warm-up and of
    measurement. The topic must exist, and may hold a few records of zeros, which are not timed. The consumer reads
    from the cluster `read_from`, if that is given."""
    words = [fleet.bootstrap, (read_from or fleet).bootstrap, topic, json.dumps(settings), rate, *durations]
    return json.loads(subprocess.run([python, os.path.abspath(__file__), *map(str, words)], stdout=subprocess.PIPE,
                                     check=True).stdout)


if __name__ == "__main__":
    main(*sys.argv[1:])
