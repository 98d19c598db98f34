"""The team's applications, on confluent-kafka. Both commands print JSON, for workload.py.

    applications.py run BOOTSTRAP          works until standard input ends, and prints calls of Ledger's methods
    applications.py read BOOTSTRAP ENDS    prints the committed records of [[TOPIC, PARTITION, MINIMUM END], ...]

A record's value begins with its stamp: the time of the machine's monotonic clock at which it was sent."""
import itertools
import json
import os
import signal
import sys
import threading
import time
import traceback

import confluent_kafka as kafka
from ledger import COMPACTED, GROUP, ONE_IN_SYNC, PARTITIONS, PLAIN, QUEUE, TIERED, TRANSACTIONAL

GAP_SECONDS = 0.5
KEYS = 5  # in each partition of the compacted topic
CLIENT = {'bootstrap.servers': sys.argv[2], 'log_level': 4, 'reconnect.backoff.max.ms': 500}
CLIENT |= json.loads(os.environ['CLIENT_SECURITY'])
CONSUMER = CLIENT | {'group.id': GROUP, 'enable.auto.commit': False, 'auto.offset.reset': 'earliest',
                     'check.crcs': True}
stopping = threading.Event()


def report(*words):
    os.write(1, json.dumps(words).encode() + b'\n')


def rounds():
    return itertools.takewhile(lambda _: not stopping.wait(GAP_SECONDS), itertools.count())


def stamp_of(record):
    return int(record.value().partition(b' ')[0])


def describe(record):
    return record.topic(), record.partition(), record.offset(), stamp_of(record), (record.key() or b'').decode()


def send(producer, topic, number, on_delivery):
    """Sends a record to each partition, and returns the stamp that they share."""
    stamp = time.monotonic_ns()
    for partition in range(PARTITIONS):
        producer.produce(topic, b'%d ' % stamp + bytes(number * 977 % 1500), partition=partition,
                         key=str(number % KEYS) if topic == COMPACTED else None, on_delivery=on_delivery)
    return stamp


def produce():
    def delivered(error, record):
        if error:
            raise kafka.KafkaException(error)
        report('acknowledge', *describe(record))

    producer = kafka.Producer(CLIENT | {'enable.idempotence': True, 'message.timeout.ms': 0})
    for number in rounds():
        for topic in (PLAIN, ONE_IN_SYNC, COMPACTED, TIERED, QUEUE):
            send(producer, topic, number, delivered)
        producer.poll(0)
    producer.flush()


def succeeds(call):
    """Repeats a transactional call as the client demands. False if the transaction must be aborted."""
    while True:
        try:
            call()
            return True
        except kafka.KafkaException as exception:
            if exception.args[0].txn_requires_abort():
                return False
            if not exception.args[0].retriable():
                raise


def transact():
    """Aborts every fourth transaction."""
    producer = kafka.Producer(CLIENT | {'transactional.id': 'cashier', 'transaction.timeout.ms': 600_000})
    succeeds(producer.init_transactions)
    records = []
    for number in rounds():
        records.clear()
        producer.begin_transaction()
        stamp = send(producer, TRANSACTIONAL, number, lambda _, record: records.append(record))
        producer.flush()
        if number % 4 != 3 and succeeds(producer.commit_transaction):
            for record in records:
                report('acknowledge', *describe(record))
        else:
            report('abort', stamp)
            succeeds(producer.abort_transaction)


def handle(records):
    for record in records:
        if record.error():
            print(record.error(), file=sys.stderr)
        else:
            report('handle', record.topic(), record.partition(), stamp_of(record))


def tolerate(exception):
    """Consumers report outages as errors. If one does not recover, the ledger misses its progress."""
    if exception.args[0].fatal():
        raise exception
    print(exception, file=sys.stderr)


def consume():
    """Fetches the group's offsets before each commit, which would otherwise hide their loss."""
    def report_offsets(method, offsets):
        for one in offsets:
            if not one.error:
                report(method, one.partition, one.offset)

    consumer = kafka.Consumer(CONSUMER | {'group.protocol': 'consumer'})
    consumer.subscribe([PLAIN])
    while not stopping.is_set():
        try:
            if records := consumer.consume(1000, GAP_SECONDS / 2):
                handle(records)
                report_offsets('compare_offset', consumer.committed(consumer.assignment(), 5))
                report_offsets('commit', consumer.commit(asynchronous=False))
        except kafka.KafkaException as exception:
            tolerate(exception)
    consumer.close()


def work():
    with kafka.ShareConsumer(CLIENT | {'group.id': QUEUE}) as consumer:
        consumer.subscribe([QUEUE])
        while not stopping.is_set():
            try:
                handle(consumer.poll(GAP_SECONDS))
            except kafka.KafkaException as exception:
                tolerate(exception)


def print_positions(*_):
    """Shows which call of the client, if any, does not return."""
    frames = sys._current_frames().values()
    print('the threads are in', *(f'{frame.f_code.co_name}:{frame.f_lineno}' for frame in frames), file=sys.stderr)


def run():
    signal.signal(signal.SIGUSR1, print_positions)
    threading.excepthook = lambda thread: report('fail', ''.join(traceback.format_exception(thread.exc_value)))
    threads = [threading.Thread(target=target, daemon=True) for target in (produce, transact, consume, work)]
    for thread in threads:
        thread.start()
    sys.stdin.read()
    stopping.set()
    for thread in threads:
        thread.join()


def read(ends):
    """A partition is complete when the consumer reaches its end, at or after the minimum."""
    waiting = {(topic, partition): end for topic, partition, end in json.loads(ends)}
    consumer = kafka.Consumer(CONSUMER | {'enable.partition.eof': True, 'fetch.wait.max.ms': 50})
    consumer.assign([kafka.TopicPartition(*name, kafka.OFFSET_BEGINNING) for name in waiting])
    found = []
    while waiting:
        print('waiting for', waiting, file=sys.stderr)  # shown after a timeout
        for record in consumer.consume(10_000, 0.1):
            if not record.error():
                found.append(describe(record))
            elif record.error().code() != kafka.KafkaError._PARTITION_EOF:
                print(record.error(), file=sys.stderr)
            elif record.offset() >= waiting.get((record.topic(), record.partition()), 0):
                waiting.pop((record.topic(), record.partition()), None)
    print(json.dumps(found))
    consumer.close()


if __name__ == '__main__':
    {'run': run, 'read': read}[sys.argv[1]](*sys.argv[3:])
