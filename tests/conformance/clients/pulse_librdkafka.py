#!/usr/bin/env python3
"""As java/Pulse.java, with two more roles. NAME is also the transactional id, and the role `feed` has short timeouts.

    pulse_librdkafka.py consume|produce|idempotent|transact|feed BOOTSTRAP TOPIC NAME
"""
import itertools
import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer

PARTITIONS = 6


def consume(settings, topic, name):
    consumer = Consumer(settings | {'group.id': name})
    consumer.subscribe([topic])
    while True:
        if (record := consumer.poll(0.1)) is not None and not record.error():
            print(record.partition(), flush=True)


def delivered(error, record):
    print(f'failed {error}' if error else record.partition(), flush=True)


def produce(role, settings, topic, name):
    producer = Producer(settings | {'idempotent': {'enable.idempotence': True}, 'transact': {'transactional.id': name},
                                    'feed': {'socket.timeout.ms': 1000, 'topic.metadata.refresh.interval.ms': 200},
                                    'produce': {}}[role])
    if role == 'transact':
        producer.init_transactions()
    for number in itertools.count():
        if role == 'transact':
            producer.begin_transaction()
        for partition in range(PARTITIONS):
            producer.produce(topic, f'{name} {number}', partition=partition, on_delivery=delivered)
        if role == 'transact':
            producer.commit_transaction()
        until = time.monotonic() + 0.2
        while (rest := until - time.monotonic()) > 0:
            producer.poll(rest)


def main():
    role, bootstrap, topic, name = sys.argv[1:]
    settings = {'bootstrap.servers': bootstrap, 'log_level': 0}
    try:
        if role == 'consume':
            consume(settings, topic, name)
        else:
            produce(role, settings, topic, name)
    except KafkaException as error:
        print(f'failed {error}', flush=True)


if __name__ == '__main__':
    main()
