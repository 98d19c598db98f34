"""The librdkafka clients of versus_kafka.py and queues.py, run by a Python that has confluent-kafka.

    traffic.py await BOOTSTRAP BROKERS                  waits until the cluster has that many brokers
    traffic.py fill BOOTSTRAP TOPIC RECORDS             writes that many records to each partition
    traffic.py flood BOOTSTRAP TOPIC SECONDS            writes keyed records at full speed, with default settings
    traffic.py consume BOOTSTRAP TOPIC RAMP SECONDS [KEY=VALUE...]     reads the whole topic, over and over
    traffic.py share BOOTSTRAP TOPIC GROUP CONSUMERS RECORDS     accepts that many records as a share group

consume prints the bytes read so far twice: after RAMP seconds, and SECONDS later.
share prints the records accepted so far twice: after the first, and at the end.
"""
import contextlib
import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, ShareConsumer, TopicPartition
from end_to_end import SIZE

TIMEOUT_S = 60
STEP_RECORDS = 200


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


def consume(bootstrap, topic, settings):
    """Yields the bytes read so far."""
    # By default the client would pause for a second when its queue is full, and for half a second at the log end.
    # A short queue keeps it from polling the log end, at the servers' cost, while the application works the queue off.
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": topic, "enable.auto.commit": False,
                         "fetch.queue.backoff.ms": 1, "fetch.wait.max.ms": 5, "queued.min.messages": 10_000,
                         **settings})
    starts = [TopicPartition(topic, number, 0) for number in partitions_of(consumer, topic)]
    backlog = sum(consumer.get_watermark_offsets(start, TIMEOUT_S)[1] for start in starts)
    consumer.assign(starts)
    read = 0
    while True:
        wanted = min(STEP_RECORDS, backlog - read % backlog)
        records = consumer.consume(wanted, TIMEOUT_S)
        if len(records) < wanted or any(record.error() for record in records):
            raise SystemExit(f"{topic}: not all that was written can be read")
        read += wanted
        if read % backlog == 0:
            for start in starts:
                consumer.seek(start)
        yield read * SIZE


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


def report_windows(progress, durations):
    """A window lasts until there is progress, so that no rate is zero."""
    done = next(progress)
    for seconds in durations:
        before, until = done, time.monotonic() + float(seconds)
        while done == before or time.monotonic() < until:
            done = next(progress)
        print(done, flush=True)


def main(mode, bootstrap, *words):
    if mode == "await":
        client = Producer({"bootstrap.servers": bootstrap})
        wait_for(f"{words[0]} brokers", lambda: len(client.list_topics(timeout=TIMEOUT_S).brokers) == int(words[0]))
    elif mode == "fill":
        Writer(bootstrap, words[0]).fill(int(words[1]))
    elif mode == "flood":
        flood(bootstrap, words[0], float(words[1]))
    elif mode == "consume":
        report_windows(consume(bootstrap, words[0], dict(word.split("=", 1) for word in words[3:])), words[1:3])
    elif mode == "share":
        share(bootstrap, words[0], words[1], int(words[2]), int(words[3]))
    else:
        raise SystemExit(__doc__)


if __name__ == "__main__":
    main(*sys.argv[1:])
