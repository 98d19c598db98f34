"""The ledger: an application that writes all the time, and knows what was acknowledged and how long that took."""
import contextlib
import itertools
import threading
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition
from release import HANG_SECONDS, wait_for

PARTITIONS = 6
INTERVAL_SECONDS = 0.05
LONGEST_WRITE_SECONDS = 8
# Those of docs/clients.md. By default a client waits 30 seconds for an address at which no pod is left.
TIMEOUTS = {"socket.timeout.ms": 3000, "socket.connection.setup.timeout.ms": 3000}


def create_topic(release, topic, *options):
    release.millrace("topic", "create", topic, f"--partitions={PARTITIONS}", *options)
    if release.values.get("auth"):
        release.add_user(topic)


def read_topic(release, topic):
    """Maps the partition and offset of every record to its value."""
    records, unfinished = {}, set(range(PARTITIONS))
    settings = {"group.id": "audit", "enable.auto.commit": False, "enable.partition.eof": True, "log_level": 0}
    with contextlib.closing(Consumer(release.client | TIMEOUTS | settings)) as consumer:
        consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in unfinished])
        while unfinished:
            record = consumer.poll(HANG_SECONDS)
            assert record is not None, f"partitions {unfinished} of {topic} cannot be read"
            if not record.error():
                records[record.partition(), record.offset()] = int(record.value())
            elif record.error().code() == KafkaError._PARTITION_EOF:
                unfinished.discard(record.partition())
    return records


class Writer:
    """Sends consecutive numbers to the partitions in turn, with acks=all. It starts at once."""

    def __init__(self, release, topic, first):
        self.first = self.next = first
        self.waits = {}  # seconds, by number
        self.errors = []
        self.stopping = threading.Event()
        self.log = open(release.folder / f"logs/producer-{topic}.txt", "a", encoding="utf-8")  # noqa: SIM115
        self.thread = threading.Thread(target=self.write, args=(release.client, topic), daemon=True)
        self.thread.start()

    def note(self, text):
        print(time.strftime("%T", time.gmtime()), text, file=self.log, flush=True)

    def write(self, client, topic):
        def on_delivery(error, record):
            if error:
                self.errors.append(str(error))
                return
            self.waits[int(record.value())] = record.latency()
            if record.latency() > 1:
                self.note(f"a write to partition {record.partition()} took {record.latency():.1f} s")

        producer = Producer(client | TIMEOUTS | {"enable.idempotence": True, "on_delivery": on_delivery,
                                                 "error_cb": self.note, "log_level": 0})
        with self.log:
            for number in itertools.count(self.first):
                producer.produce(topic, str(number), partition=number % PARTITIONS)
                self.next = number + 1
                producer.poll(0)
                if self.stopping.wait(INTERVAL_SECONDS):
                    break
            producer.flush()

    def wait_for_writes(self):
        """Returns when every partition has acknowledged a record that was sent after this call."""
        numbers = range(self.next, self.next + PARTITIONS)
        wait_for("writes to all partitions", lambda: self.errors or all(number in self.waits for number in numbers))
        assert not self.errors, f"{len(self.errors)} writes failed: {self.errors[0]}"


@contextlib.contextmanager
def ledger(release, topic, longest_write=LONGEST_WRITE_SECONDS):
    """Writes throughout the block. Afterwards the topic must have what it had before and each new record, once and in
    order, and no write may have waited longer than `longest_write` seconds."""
    before = read_topic(release, topic)
    writer = Writer(release, topic, len(before))
    try:
        writer.wait_for_writes()
        yield writer
        writer.wait_for_writes()
    finally:
        writer.stopping.set()
    writer.thread.join()
    assert not writer.errors, f"{len(writer.errors)} writes failed: {writer.errors[0]}"
    after = read_topic(release, topic)
    slowest = max(writer.waits.values())
    lost = set(writer.waits) - set(after.values())
    print(f"    {release.namespace}: {len(writer.waits)} records acknowledged, {len(lost)} lost, "
          f"slowest write {slowest:.1f} s", flush=True)
    assert before.items() <= after.items(), "earlier records are lost or have moved"
    assert not lost, f"records are lost, from number {min(lost)}"
    assert len(after) == len(before) + len(writer.waits), "records are stored twice"
    new = [(place[0], after[place]) for place in sorted(after.keys() - before.keys())]
    assert new == sorted(new), "records are out of order"
    assert slowest <= longest_write, f"a write waited {slowest:.1f} s"
