#!/usr/bin/env python3
"""Writes the standard input in transactions, with librdkafka and its default partitioner.

    write_changes.py BOOTSTRAP TOPIC

A line is [KEY, VALUE, TIMESTAMP] in JSON, or "commit" or "abort". Each record gets the header `at`, with its timestamp.
"""
import json
import sys

from confluent_kafka import Producer


def main():
    bootstrap, topic = sys.argv[1:]
    producer = Producer({'bootstrap.servers': bootstrap, 'transactional.id': 'changes', 'compression.type': 'lz4'})
    producer.init_transactions()
    producer.begin_transaction()
    for line in map(json.loads, sys.stdin):
        if isinstance(line, list):
            producer.produce(topic, key=line[0], value=line[1], timestamp=line[2], headers={'at': str(line[2])})
            continue
        producer.flush()
        (producer.commit_transaction if line == 'commit' else producer.abort_transaction)()
        producer.begin_transaction()
    producer.abort_transaction()


if __name__ == '__main__':
    main()
