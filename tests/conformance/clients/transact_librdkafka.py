"""Transactions by librdkafka, with the words of java/Transact.java:

    transact_librdkafka.py BOOTSTRAP write TOPIC PARTITIONS ID WORD...
    transact_librdkafka.py BOOTSTRAP read TOPIC PARTITIONS ISOLATION
    transact_librdkafka.py BOOTSTRAP copy FROM TO GROUP ID
"""
import faulthandler
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition

COPIES_PER_TRANSACTION = 10
SECONDS = 30
STUCK_SECONDS = 15


def write(bootstrap, topic, partitions, name, *words):
    producer = Producer({'bootstrap.servers': bootstrap, 'transactional.id': name, 'linger.ms': 0})
    producer.init_transactions(SECONDS)
    for word in words:
        producer.begin_transaction()
        for partition in range(int(partitions)):
            producer.produce(topic, word, partition=partition)
        if word.startswith('-'):
            producer.flush(SECONDS)
            producer.abort_transaction(SECONDS)
        else:
            producer.commit_transaction(SECONDS)


def consumer(bootstrap, isolation, group):
    return Consumer({'bootstrap.servers': bootstrap, 'isolation.level': isolation, 'group.id': group,
                     'auto.offset.reset': 'earliest', 'enable.auto.commit': False, 'enable.partition.eof': True,
                     'session.timeout.ms': 6000})


def read(bootstrap, topic, partitions, isolation):
    reader = consumer(bootstrap, isolation, 'none')
    reader.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in range(int(partitions))])
    ended = set()
    while len(ended) < int(partitions):
        message = reader.poll(SECONDS)
        if message is None:
            sys.exit('nothing comes')
        if message.error() and message.error().code() == KafkaError._PARTITION_EOF:
            ended.add(message.partition())
        elif message.error():
            raise KafkaException(message.error())
        else:
            print(message.partition(), message.value().decode())
    reader.close()


def copy(bootstrap, source, target, group, name):
    """Whatever goes wrong ends the program: the next one fences this one."""
    producer = Producer({'bootstrap.servers': bootstrap, 'transactional.id': name, 'linger.ms': 0})
    reader = consumer(bootstrap, 'read_committed', group)
    producer.init_transactions(SECONDS)
    reader.subscribe([source])
    while True:
        # librdkafka 2.16 can wait for ever, whatever its timeout, for a group's coordinator that has left the metadata.
        faulthandler.dump_traceback_later(STUCK_SECONDS, exit=True)
        messages = [one for one in reader.consume(COPIES_PER_TRANSACTION, 0.2) if not one.error()]
        if not messages:
            continue
        producer.begin_transaction()
        for message in messages:
            producer.produce(target, message.value(), message.key(), partition=message.partition())
        producer.send_offsets_to_transaction(reader.position(reader.assignment()), reader.consumer_group_metadata(),
                                             SECONDS)
        producer.commit_transaction(SECONDS)


if __name__ == '__main__':
    {'write': write, 'read': read, 'copy': copy}[sys.argv[2]](sys.argv[1], *sys.argv[3:])
