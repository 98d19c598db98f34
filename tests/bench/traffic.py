"""The librdkafka clients of disks.py and queues.py, run by a Python that has confluent-kafka.

    traffic.py await BOOTSTRAP BROKERS                  waits until the cluster has that many brokers
    traffic.py fill BOOTSTRAP TOPIC RECORDS             writes that many records to each partition
    traffic.py flood BOOTSTRAP TOPIC SECONDS            writes keyed records at full speed, with default settings
    traffic.py share BOOTSTRAP TOPIC GROUP CONSUMERS RECORDS     accepts that many records as a share group

share prints the records accepted so far twice: after the first, and at the end.
"""
import contextlib
import os
import sys
import threading
import time

from confluent_kafka import KafkaException, Producer, ShareConsumer
from end_to_end import SIZE

TIMEOUT_S = 60


def wait_for(what, probe):
    until = time.monotonic() + TIMEOUT_S
    while not (found := probe()):
        if time.monotonic() > until:
            raise SystemExit(f"no {what} after {TIMEOUT_S} s")
        time.sleep(0.05)
    return found


def partitions_of(client, topic):
    """The partition numbers, once all replicas are in sync."""
    def probe():
        found = client.list_topics(timeout=TIMEOUT_S).topics.get(topic)
        partitions = found.partitions if found else {}
        return all(len(one.isrs) == len(one.replicas) for one in partitions.values()) and sorted(partitions)
    return wait_for(f"topic {topic} with all replicas in sync", probe)


class Writer:
    def __init__(self, bootstrap, topic):
        self.topic = topic
        # Five requests in flight is the Java producer's default. With librdkafka's, a million, a run would begin with
        # thousands of tiny batches in the socket buffers, and a slow server would never get past them.
        self.producer = Producer({"bootstrap.servers": bootstrap, "acks": "all", "max.in.flight": 5,
                                  "on_delivery": self.on_delivery})

    def on_delivery(self, error, _record):
        if error is not None:
            raise KafkaException(error)

    def write(self, value, partition):
        while True:
            try:
                return self.producer.produce(self.topic, value, partition=partition)
            except BufferError:
                self.producer.poll(0.01)

    def fill(self, records):
        """Afterwards every leader and follower is known to work. The records are zeros, which end_to_end.py skips."""
        for partition in partitions_of(self.producer, self.topic):
            for _ in range(records):
                self.write(bytes(SIZE), partition=partition)
        if self.producer.flush(TIMEOUT_S) > 0:
            raise SystemExit(f"{self.topic}: records are not acknowledged after {TIMEOUT_S} s")


def flood(bootstrap, topic, seconds):
    """Prints a line when it is ready, and the number of records when all are acknowledged."""
    errors, value, count = [], os.urandom(SIZE), 0
    producer = Producer({"bootstrap.servers": bootstrap, "delivery.report.only.error": True,
                         "on_delivery": lambda error, _: errors.append(error)})
    partitions_of(producer, topic)
    print("ready", flush=True)
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        try:
            producer.produce(topic, value, b"%d" % count)
            count += 1
        except BufferError:
            producer.poll(0.005)
    if producer.flush(TIMEOUT_S) > 0 or errors:
        raise SystemExit(f"{topic}: records are not acknowledged: {errors[:1]}")
    print(count, flush=True)


def share(bootstrap, topic, group, consumers, records):
    """Each poll accepts the records of the previous one."""
    counts, begun = [0] * consumers, threading.Event()
    ended = threading.Barrier(consumers + 1)

    def work(number):
        with ShareConsumer({"bootstrap.servers": bootstrap, "group.id": group, "fetch.wait.max.ms": 50,
                            "log_level": 3}) as consumer:
            consumer.subscribe([topic])
            while sum(counts) < records:
                counts[number] += len(consumer.poll(0.05))
                if counts[number] > 0:
                    begun.set()
            if any(consumer.commit_sync().values()):
                ended.abort()
            ended.wait()

    for number in range(consumers):
        threading.Thread(target=work, args=(number,)).start()
    with contextlib.suppress(threading.BrokenBarrierError):
        if begun.wait(TIMEOUT_S):
            print(sum(counts), flush=True)
            ended.wait(TIMEOUT_S)
            print(sum(counts), flush=True)
            return
    print(f"{group}: {sum(counts)} of {records} records arrived, or an acknowledgement failed", file=sys.stderr)
    os._exit(1)  # the consumers would poll for ever


def main(mode, bootstrap, *words):
    if mode == "await":
        client = Producer({"bootstrap.servers": bootstrap})
        wait_for(f"{words[0]} brokers", lambda: len(client.list_topics(timeout=TIMEOUT_S).brokers) == int(words[0]))
    elif mode == "fill":
        Writer(bootstrap, words[0]).fill(int(words[1]))
    elif mode == "flood":
        flood(bootstrap, words[0], float(words[1]))
    elif mode == "share":
        share(bootstrap, words[0], words[1], int(words[2]), int(words[3]))
    else:
        raise SystemExit(__doc__)


if __name__ == "__main__":
    main(*sys.argv[1:])
