"""Produces the lines of standard input, or prints a topic's records as a member of a group. See docs/clients.md."""
import os
import signal
import sys
import threading
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

# Callbacks only collect errors. An exception from a callback would also interrupt close().
failures: list[KafkaError] = []


def raise_first_failure() -> None:
    if failures:
        raise KafkaException(failures[0])


def check_connection(error: KafkaError) -> None:
    """librdkafka would retry a wrong password or certificate for ever. Only the text tells them from a lost node."""
    if error.fatal() or "Authentication failed" in error.str() or "certificate verify failed" in error.str():
        failures.append(error)
    else:
        print(error.str(), file=sys.stderr)


def connection() -> dict[str, Any]:
    return {
        "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP"],
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": os.environ["KAFKA_CA_FILE"],
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": os.environ["KAFKA_USER"],
        "sasl.password": os.environ["KAFKA_PASSWORD"],
        "error_cb": check_connection,
        # Give up on a silent node soon, and ask another for the new leader.
        "socket.timeout.ms": 3000,
        "socket.connection.setup.timeout.ms": 3000,
    }


def check_delivery(error: KafkaError | None, _message: Message) -> None:
    if error:
        failures.append(error)


def produce(topic: str) -> None:
    producer = Producer(connection() | {"acks": "all", "enable.idempotence": True})

    def poll(seconds: float) -> None:
        producer.poll(seconds)
        raise_first_failure()

    try:
        for line in sys.stdin.buffer:
            while True:
                try:
                    producer.produce(topic, line.removesuffix(b"\n"), on_delivery=check_delivery)
                    break
                except BufferError:  # the queue is full: wait for deliveries
                    poll(1)
            poll(0)
        while len(producer):  # flush() would keep waiting after a failure
            poll(0.1)
    finally:
        producer.purge()  # after a failure, close() would wait for the undelivered records
        producer.close()  # a client thread that still uses TLS can crash the process as it exits


def consume(topic: str, group: str) -> None:
    stop = threading.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stop.set())
    consumer = Consumer(connection() | {
        "group.id": group,
        "auto.offset.reset": "earliest",
        "check.crcs": True,
        # Commit only what store_offsets() has marked: periodically, before a rebalance and in close().
        "enable.auto.offset.store": False,
    })
    try:
        consumer.subscribe([topic])
        while not stop.is_set():
            message = consumer.poll(0.5)
            raise_first_failure()
            if message is None:
                continue
            if message.error():
                raise KafkaException(message.error())
            print((message.value() or b"").decode(errors="replace"), flush=True)  # process the record here
            try:
                consumer.store_offsets(message)
            except KafkaException as error:
                if error.args[0].code() != KafkaError._STATE:  # the partition has moved to another member
                    raise
    finally:
        consumer.close()


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["produce", topic]:
            produce(topic)
        case ["consume", topic, group]:
            consume(topic, group)
        case _:
            sys.exit("usage: client.py produce TOPIC | consume TOPIC GROUP")
