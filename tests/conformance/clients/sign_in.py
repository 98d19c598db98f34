#!/usr/bin/env python3
"""Signs in with one of Python's clients and writes a record: prints `in`, or `refused` and what the client was told.

    sign_in.py CLIENT BOOTSTRAP MECHANISM USER PASSWORD      CLIENT: librdkafka, kafka_python, aiokafka

With AUTHORITY, a file, in the environment it speaks TLS and trusts that authority; so do the programs of other clients.
For OAUTHBEARER (librdkafka only, here) PASSWORD is the URL of a token endpoint, and with WRITE_SECONDS in the
environment the client goes on writing for that long.
"""
# ruff: noqa: PLC0415  (a client is imported where it is used: the others need not be there)
import asyncio
import json
import logging
import os
import ssl
import sys
import time
import urllib.request

from aiokafka import AIOKafkaProducer
from aiokafka.errors import KafkaError as AioKafkaError
from confluent_kafka import Producer
from kafka import KafkaProducer
from kafka.errors import KafkaError

TOPIC = 'signed-in'
SECONDS = 20
AUTHORITY = os.environ.get('AUTHORITY')
# Of librdkafka: another try would end as this one.
FINAL = ('_AUTHENTICATION', '_SSL')
PROTOCOL = 'SASL_SSL' if AUTHORITY else 'SASL_PLAINTEXT'


def request_token(url):
    with urllib.request.urlopen(url, b'grant_type=client_credentials', SECONDS) as response:
        answer = json.load(response)
    return answer['access_token'], time.time() + answer['expires_in'] - 1, '', {'trace': '1'}


def librdkafka(bootstrap, mechanism, user, password):
    errors, delivered = [], []
    tls = {'ssl.ca.location': AUTHORITY} if AUTHORITY else {}
    login = {'oauth_cb': lambda _: request_token(password)} if mechanism == 'OAUTHBEARER' else \
        {'sasl.username': user, 'sasl.password': password}
    producer = Producer({**tls, **login, 'bootstrap.servers': bootstrap, 'security.protocol': PROTOCOL,
                         'sasl.mechanism': mechanism,
                         'error_cb': lambda error: errors.append((error.name(), error.str())), 'log_level': 0})
    producer.produce(TOPIC, b'x', on_delivery=lambda error, _: delivered.append(error))
    end = time.monotonic() + SECONDS
    while not delivered and not any(name in FINAL for name, _ in errors) and time.monotonic() < end:
        producer.poll(0.1)
    end = time.monotonic() + int(os.environ.get('WRITE_SECONDS', '0'))
    while set(delivered) == {None} and time.monotonic() < end:
        producer.produce(TOPIC, b'x', on_delivery=lambda error, _: delivered.append(error))
        if producer.flush(SECONDS):
            delivered.append('timeout')
        time.sleep(0.1)
    producer.purge()
    return None if set(delivered) == {None} else ' '.join(text for _, text in errors) or 'nothing'


def kafka_python(bootstrap, mechanism, user, password):
    told = []
    handler = logging.Handler()
    handler.emit = lambda record: told.append(record.getMessage())
    logging.getLogger('kafka').addHandler(handler)
    try:
        producer = KafkaProducer(bootstrap_servers=bootstrap, security_protocol=PROTOCOL, ssl_cafile=AUTHORITY,
                                 sasl_mechanism=mechanism, sasl_plain_username=user, sasl_plain_password=password,
                                 max_block_ms=SECONDS * 1000)
        producer.send(TOPIC, b'x').get(SECONDS)
    except KafkaError as error:
        return ' '.join([repr(error), *told])
    return None


def aiokafka(bootstrap, mechanism, user, password):
    told = []
    handler = logging.Handler()
    handler.emit = lambda record: told.append(record.getMessage())
    logging.getLogger('aiokafka').addHandler(handler)

    async def write():
        context = ssl.create_default_context(cafile=AUTHORITY) if AUTHORITY else None
        producer = AIOKafkaProducer(bootstrap_servers=bootstrap, security_protocol=PROTOCOL, ssl_context=context,
                                    sasl_mechanism=mechanism, sasl_plain_username=user, sasl_plain_password=password)
        try:
            await producer.start()
            await producer.send_and_wait(TOPIC, b'x')
        except AioKafkaError as error:
            return ' '.join([repr(error), *told])
        finally:
            await producer.stop()
        return None

    return asyncio.run(write())


if __name__ == '__main__':
    REFUSED = globals()[sys.argv[1]](*sys.argv[2:])
    print('in' if REFUSED is None else f'refused {REFUSED}')
