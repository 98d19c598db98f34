"""Clients that use up quotas, for quotas.py."""
import struct
import time
from concurrent.futures import ThreadPoolExecutor

import batch
import wire
from cluster import wait_until
from suite import HANG_SECONDS, expect

PRODUCE_VERSION = 9
FETCH_VERSION = 11
RECORDS = batch.build([bytes(16_000)])
RATE = 400_000
# Each connection is served once before it is muted, and an unused quota has a second's worth. Neither is measured.
WARM_UP_SECONDS = 3


class Tenant(wire.Connection):
    """A connection with a client id of its own. It ignores throttle times, so the server must enforce them."""

    def __init__(self, address, client_id):
        super().__init__(address, HANG_SECONDS)
        self.client_id = client_id.encode()

    def send_raw(self, key, version, body, flexible, number=None):
        number = next(self.numbers) if number is None else number
        header = struct.pack('>hhih', key, version, number, len(self.client_id)) + self.client_id
        header += b'\0' if flexible else b''
        self.socket.sendall(struct.pack('>i', len(header) + len(body)) + header + body)
        return number

    def send_produce(self, topic, records=RECORDS, acks=1):
        self.send('Produce', PRODUCE_VERSION, acks=acks, timeout_ms=HANG_SECONDS * 1000,
                  topic_data=[{'name': topic, 'partition_data': [{'index': 0, 'records': records}]}])
        if acks == 0:
            self.waiting.pop()

    def produce(self, topic, records=RECORDS, acks=1):
        """Returns the bytes and the throttle time."""
        self.send_produce(topic, records, acks)
        response = self.receive()
        expect('error of Produce', 0, response['responses'][0]['partition_responses'][0]['error_code'])
        return len(records), response['throttle_time_ms']

    def fetch(self, topic):
        """Reads from the topic's beginning. Returns the bytes and the throttle time."""
        response = self.ask('Fetch', FETCH_VERSION, max_wait_ms=500, min_bytes=1, topics=[
            {'topic': topic, 'partitions': [{'partition': 0, 'fetch_offset': 0, 'partition_max_bytes': 1 << 20}]}])
        partition = response['responses'][0]['partitions'][0]
        expect('error of Fetch', 0, partition['error_code'])
        return len(partition['records']), response['throttle_time_ms']


def set_quotas(address, entity, **quotas):
    """Sets quotas, or removes those that are None, and waits until the server knows. `entity`: {type: name}."""
    components = [{'entity_type': kind, 'match_type': int(name is None), 'match': name}
                  for kind, name in entity.items()]

    def known():
        entries = connection.ask('DescribeClientQuotas', components=components, strict=True)['entries']
        values = {value['key']: value['value'] for entry in entries for value in entry['values']}
        return all(values.get(key) == value for key, value in quotas.items())

    with Tenant(address, 'operator') as connection:
        result = connection.ask('AlterClientQuotas', entries=[{
            'entity': [{'entity_type': kind, 'entity_name': name} for kind, name in entity.items()],
            'ops': [{'key': key, 'value': value or 0, 'remove': value is None} for key, value in quotas.items()]}])
        expect('error of AlterClientQuotas', 0, result['entries'][0]['error_code'])
        wait_until(f'quotas of {entity}', HANG_SECONDS, known)


def share_of_quota(address, topic, action, connections, seconds):
    """The rate that the connections of one client id reach together, divided by their quota. `action` is 'produce'
    or 'fetch'. Any error is a failure."""
    client_id = f'{action}-{connections}'
    set_quotas(address, {'client-id': client_id}, producer_byte_rate=RATE, consumer_byte_rate=RATE)
    begin = time.monotonic() + WARM_UP_SECONDS

    def work(_):
        total = 0
        with Tenant(address, client_id) as tenant:
            while time.monotonic() < begin + seconds:
                size = getattr(tenant, action)(topic)[0]
                total += size if begin <= time.monotonic() < begin + seconds else 0
        return total

    with ThreadPoolExecutor(connections) as pool:
        return sum(pool.map(work, range(connections))) / seconds / RATE


def shares_of_quotas(address, topic, seconds):
    """share_of_quota for producers and consumers with 1 and 50 connections, all at once: {description: share}."""
    cases = [(action, connections) for action in ('produce', 'fetch') for connections in (1, 50)]
    with Tenant(address, 'operator') as connection:
        for _ in range(100):
            connection.produce(topic)
    with ThreadPoolExecutor(len(cases)) as pool:
        shares = pool.map(lambda case: share_of_quota(address, topic, *case, seconds), cases)
        return {f'{action} on {count} connections': share for (action, count), share in zip(cases, shares, strict=True)}
