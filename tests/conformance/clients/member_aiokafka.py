#!/usr/bin/env python3
"""A member of a group with aiokafka: see groups.py for what it prints.

    member_aiokafka.py BOOTSTRAP GROUP TOPIC ASSIGNOR [INSTANCE]      TOPIC may be a pattern, ^...
"""
import asyncio
import os
import signal
import sys

from aiokafka import AIOKafkaConsumer, ConsumerRebalanceListener
from aiokafka.coordinator.assignors.range import RangePartitionAssignor
from aiokafka.coordinator.assignors.roundrobin import RoundRobinPartitionAssignor
from aiokafka.errors import KafkaError

ASSIGNORS = {'range': RangePartitionAssignor, 'roundrobin': RoundRobinPartitionAssignor}


class Listener(ConsumerRebalanceListener):
    def on_partitions_revoked(self, revoked):
        pass

    def on_partitions_assigned(self, assigned):
        print('A', *sorted(f'{part.topic}/{part.partition}' for part in assigned), flush=True)


async def run(bootstrap, group, topic, assignor, instance=''):
    ended = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, ended.set)
    consumer = AIOKafkaConsumer(bootstrap_servers=bootstrap, group_id=group, auto_offset_reset='earliest',
                                enable_auto_commit=False, session_timeout_ms=int(os.environ['SESSION_MS']),
                                heartbeat_interval_ms=500,
                                metadata_max_age_ms=1000, group_instance_id=instance or None,
                                partition_assignment_strategy=[ASSIGNORS[assignor]])
    if topic.startswith('^'):
        consumer.subscribe(pattern=topic, listener=Listener())
    else:
        consumer.subscribe([topic], listener=Listener())
    await consumer.start()
    while not ended.is_set():
        for records in (await consumer.getmany(timeout_ms=100)).values():
            for record in records:
                print('R', record.value.decode(), flush=True)
            try:
                await consumer.commit()
            except KafkaError as error:
                print('E', type(error).__name__, flush=True)
    await consumer.stop()


if __name__ == '__main__':
    asyncio.run(run(*sys.argv[1:]))
